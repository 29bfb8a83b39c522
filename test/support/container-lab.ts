/** Command tasks on real processes, with the test as their agent. No cluster, no broker. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import Type from 'typebox'
import Value from 'typebox/value'
import { usageIn } from '../../actors/agent/usage/processes.ts'
import {
  containerOptions,
  containerUsage,
  destroy,
  detectHostSupport,
  type HostSupport,
  type TeamSettings,
} from '../../actors/containers/index.ts'
import { type CommandArgs, commandExecutor, groupExecutor } from '../../actors/executor/index.ts'
import { EndTask, executorToAgent, SendEvent, StatusTaken } from '../../protocol/agent/container.ts'
import type { ContainerInfo } from '../../protocol/v1/container.ts'
import type { TaskStatus } from '../../protocol/v1/status.ts'
import { isTerminal } from '../../protocol/v1/status.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { type SystemPorts, systemClock, systemPorts } from '../../src/adapters/index.ts'
import { memoryBroker } from '../../src/adapters/memory/memory-broker.ts'
import {
  type Context,
  child,
  type Node,
  type Pid,
  type SpawnOptions,
  startNode,
  table,
} from '../../src/runtime/index.ts'
import { commandTask, testFramework } from './scripted-master.ts'
import { temporaryDirectory } from './temp.ts'
import { until } from './wait.ts'

type Options = Partial<Record<keyof typeof containerOptions, string | number | boolean>>

export interface LabTask {
  readonly sandbox: string
  readonly statuses: readonly TaskStatus[]
  /** Its last status, once there is one with that state, or any terminal one. */
  ended(): Promise<TaskStatus>
  running(): Promise<void>
  kill(graceMs?: number): void
}

interface Known extends LabTask {
  readonly statuses: TaskStatus[]
  readonly args: Omit<CommandArgs, 'owner'>
  pid: Pid
}

export class ContainerLab {
  readonly directory = temporaryDirectory('containers')
  readonly #broker = memoryBroker({ clock: systemClock })
  readonly #options: Options
  readonly #tasks = new Map<string, Known>()
  #ports: ReturnType<typeof systemPorts> | undefined
  #node: Node | undefined
  #agent: Context | undefined
  #support: HostSupport | undefined
  #lives = 0

  /**
   * Called before everything that the agent does to its host. A call that never resolves simulates
   * the agent's death.
   */
  before: (() => Promise<void>) | undefined
  /** Maximum size of the output files of tasks that start from now on. 0: unlimited. */
  outputBytesMax = 0
  /** Whether tasks may name a user, who can then enter the lab's directory. */
  switchUser = false
  /** For tasks that start from now on. */
  teams: TeamSettings | undefined
  /** The network namespace of the agent, if it differs from that of the test. */
  readonly #network: ChildProcess | undefined

  private constructor(options: Options, hasNetwork: boolean) {
    this.#options = options
    if (!hasNetwork) return
    const script = 'ip link set lo up && echo ready && exec sleep infinity'
    this.#network = spawn('unshare', ['--net', 'sh', '-c', script], {
      stdio: ['ignore', 'pipe', 'inherit'],
    })
  }

  /** @param hasNetwork the agent creates its networks in its own namespace */
  static async start(options: Options = {}, hasNetwork = false): Promise<ContainerLab> {
    const lab = new ContainerLab(options, hasNetwork)
    const said = lab.#network?.stdout
    if (said) await once(said, 'data')
    said?.destroy()
    await lab.#boot()
    return lab
  }

  async #boot(): Promise<void> {
    const transport = this.#broker.transport('a')
    this.#ports = this.#observed(systemPorts({ transport, log: { level: 'fatal' } }))
    const given = { work_dir: this.directory, ...this.#options }
    const schema = Type.Object({ work_dir: Type.String(), ...containerOptions })
    const support = await detectHostSupport(Value.Default(schema, given) as never, this.#ports)
    if (!support.ok) throw new Error(support.error)
    this.#support = support.value
    const behaviour = table({
      label: 'agent',
      messages: executorToAgent,
      init: (_args, cx) => {
        this.#agent = cx
      },
      handlers: {
        REPORT_STATUS: (_state, { status }, cx) => {
          const task = this.#tasks.get(status.task_id.value)
          task?.statuses.push(status)
          if (task === undefined || status.uuid === undefined) return
          cx.send(cx.from, StatusTaken, { task_id: status.task_id, uuid: status.uuid })
        },
        REPORT_DATA() {},
        EXECUTOR_IDLE() {},
        EXECUTOR_SUBSCRIBED() {},
        EXECUTOR_ENDED() {},
      },
    })
    const agent = child({ id: 'agent', behaviour, args: undefined })
    this.#node = await startNode({ name: 'a', ports: this.#ports, children: [agent] })
    await until(() => this.#agent !== undefined, { what: 'the agent' })
  }

  /** The output of a program on the agent's host. */
  onHost(...command: readonly [string, ...string[]]): string {
    const place = `--net=/proc/${this.#network?.pid ?? 'self'}/ns/net`
    return execFileSync('nsenter', [place, ...command], { encoding: 'utf8', timeout: 10_000 })
  }

  /** Pending actions of a dead agent are dropped. */
  #observed(ports: SystemPorts): SystemPorts {
    const life = this.#lives
    const turn = async () => {
      await this.before?.()
      if (life !== this.#lives) await new Promise(() => {})
    }
    const observe = <Port extends object>(port: Port): Port =>
      new Proxy(port, {
        get: (target, name) => {
          const own = Reflect.get(target, name)
          if (typeof own !== 'function') return own
          return async (...args: unknown[]) => {
            await turn()
            return Reflect.apply(own, target, args)
          }
        },
      })
    const { processes } = ports
    return {
      ...ports,
      disk: observe(ports.disk),
      processes: {
        ...processes,
        spawn: async (options) => {
          await turn()
          return processes.spawn(this.#onHost(options))
        },
        adopt: async (...args) => {
          await turn()
          return processes.adopt(...args)
        },
      },
    }
  }

  #onHost(options: SpawnOptions): SpawnOptions {
    const { command, args, namespaces } = options
    // It joins its own network from there.
    if (this.#network === undefined || namespaces !== undefined) return options
    const place = `--net=/proc/${this.#network.pid}/ns/net`
    return { ...options, command: 'nsenter', args: [place, command, ...args] }
  }

  /** What the control groups know of a task's usage. */
  usage({ sandbox }: LabTask) {
    return containerUsage({ sandbox, control: sandbox }, this.#ports!)
  }

  /** The sum of its processes. */
  async processes({ sandbox }: LabTask) {
    return (await usageIn(this.#ports!.disk, [sandbox])).get(sandbox)
  }

  /** Ends a task's container without its executor, as after a crash of that. */
  destroy({ sandbox }: LabTask): Promise<void> {
    return destroy({ sandbox, control: sandbox }, this.#ports!)
  }

  async run(id: string, command: string, more: Partial<TaskInfo> = {}): Promise<LabTask> {
    const sandbox = join(this.directory, 'runs', id)
    mkdirSync(sandbox, { recursive: true })
    const { outputBytesMax } = this
    const task = commandTask(id, command, more)
    const args = { task, outputBytesMax, ...this.#placeOf(id, sandbox) }
    const known = this.#enter(id, args)
    this.#begin(known)
    return known
  }

  /** A group of tasks, by their ids and commands, on one default executor. */
  group(
    id: string,
    container: ContainerInfo,
    commands: Readonly<Record<string, string>>,
  ): LabTask[] {
    const sandbox = join(this.directory, 'runs', id)
    mkdirSync(sandbox, { recursive: true })
    const own = this.#placeOf(id, sandbox)
    const infos = Object.entries(commands).map(([name, value]) => commandTask(name, value))
    const tasks = infos.map((task) =>
      this.#enter(task.task_id.value, { ...own, task }, join(sandbox, 'tasks', task.task_id.value)),
    )
    this.#turn((cx) => {
      const more = { container, outputBytesMax: 0, tasks: [] }
      const pid = cx.spawn(groupExecutor({ ...own, ...more, owner: cx.self }))
      const event = { type: 'LAUNCH_GROUP', launch_group: { task_group: { tasks: infos } } }
      cx.send(pid, SendEvent, { event })
    })
    return tasks
  }

  #placeOf(id: string, sandbox: string): Omit<Known['args'], 'task'> {
    return {
      container_id: id,
      run: { sandbox, control: sandbox },
      context: {
        agent_id: 'A1',
        framework: testFramework,
        switchUser: this.switchUser,
        teams: this.teams,
        executor_id: id,
        sandbox,
        shutdownGraceMs: 5000,
        recoveryTimeoutMs: 900_000,
        subscriptionBackoffMs: 2000,
        support: this.#support,
      },
    }
  }

  #enter(id: string, args: Known['args'], sandbox = args.run.sandbox): Known {
    const statuses: TaskStatus[] = []
    const task: Known = {
      args,
      sandbox,
      statuses,
      pid: '' as Pid,
      ended: () =>
        until(() => statuses.find(({ state }) => isTerminal(state)), { what: `the end of ${id}` }),
      running: async () => {
        const runs = () => statuses.some(({ state }) => state === 'TASK_RUNNING')
        await until(runs, { what: `the start of ${id}` })
      },
      kill: (graceMs = 0) =>
        this.#turn((cx) =>
          cx.send(task.pid, EndTask, {
            kill_policy: { grace_period: { nanoseconds: graceMs * 1e6 } },
          }),
        ),
    }
    this.#tasks.set(id, task)
    return task
  }

  /** kill -9 of the agent, and its restart once `meanwhile` has resolved. */
  async restart(meanwhile?: () => Promise<void>): Promise<void> {
    this.#lives++
    this.#node?.crash()
    this.#ports?.processes.close()
    this.#agent = undefined
    await meanwhile?.()
    await this.#boot()
    for (const task of this.#tasks.values()) {
      const last = task.statuses.at(-1)?.state
      if (last === undefined || !isTerminal(last)) this.#begin(task, last ?? 'NONE')
    }
  }

  async stop(): Promise<void> {
    for (const task of this.#tasks.values()) {
      if (task.statuses.some(({ state }) => isTerminal(state))) continue
      task.kill()
      await task.ended()
    }
    await this.#node?.stop()
    this.#ports?.processes.close()
    this.#network?.kill('SIGKILL')
  }

  #begin(task: Known, recovered?: NonNullable<CommandArgs['recovered']>): void {
    this.#turn((cx) => {
      const args = { ...task.args, owner: cx.self, ...(recovered && { recovered }) }
      task.pid = cx.spawn(commandExecutor(args))
    })
  }

  #turn(act: (cx: Context) => void): void {
    const cx = this.#agent
    const cell = this.#node?.cell('agent')
    if (cx === undefined || cell === undefined) throw new Error('the agent is not running')
    this.#node?.call(cell, () => act(cx))
  }
}
