/** The cluster of one check: brokers, a master, a gateway, simulated agents and the user's program, and what can be done to them. */
import { setTimeout as sleep } from 'node:timers/promises'
import { encode } from '../../../protocol/encoding/codec.ts'
import type { GetTasks } from '../../../protocol/operator/index.ts'
import type { Reply } from '../../../protocol/schemas/message.ts'
import { defaultCluster, subjects } from '../../../protocol/subjects.ts'
import { isTerminal } from '../../../protocol/v1/status.ts'
import { askList, type Carrier } from '../../framework/operator-calls.ts'
import { connectBare, type NatsConnection } from '../bare-nats.ts'
import { BenchError } from '../failure.ts'
import { nodeArguments, simulatedAgentsModule } from '../hosts.ts'
import { type BenchProcess, Processes } from '../processes.ts'
import { countAgents } from '../testbed.ts'
import { Brokers } from './brokers.ts'
import { Conversation } from './conversation.ts'

/** How the cluster of a check differs from the usual one. */
export interface ClusterShape {
  readonly hasThreeBrokers?: boolean
  /** The master marks a silent agent as unreachable within seconds. */
  readonly givesUpOnAgents?: boolean
  readonly failsTasks?: boolean
}

/** One run of the user's program. */
export interface ProgramRun {
  /** Resolves with its exit code. */
  readonly ended: Promise<number>
  stop(): Promise<void>
  kill(): Promise<void>
}

export interface TrialOptions extends ClusterShape {
  /** @param urls the addresses of the brokers, separated by commas */
  readonly runProgram: (urls: string) => ProgramRun
  readonly agents: number
  readonly intervalMs: number
  /** How long a framework may take to react. */
  readonly timeoutMs: number
  readonly httpPort: number
  readonly signal: AbortSignal
}

const names = subjects(defaultCluster)
/** Short, so that a framework that waits for missing heartbeats needs little time. */
const heartbeatMs = 3000
const clusterMs = 120_000
const pollMs = 10
const impatience = {
  'agent-reregister-timeout-ms': 1000,
  'agent-ping-timeout-ms': 1000,
}

export class Trial {
  readonly conversation = new Conversation()
  readonly timeoutMs: number
  /** Set when the user's program has ended, after which no wait goes on. */
  exitCode: number | undefined
  readonly #options: TrialOptions
  readonly #processes = new Processes()
  readonly #masterDirectory = this.#processes.directory()
  readonly brokers = new Brokers(this.#processes, this.conversation)
  #master!: BenchProcess
  #nats: NatsConnection | undefined
  #program: ProgramRun | undefined
  readonly #agents: BenchProcess[] = []
  #failure: unknown
  #fleets = 0

  constructor(options: TrialOptions) {
    this.#options = options
    this.timeoutMs = options.timeoutMs
    this.#processes.failed.catch((error) => {
      this.#failure = error
    })
  }

  /** Starts the cluster, and then the program. */
  async start(): Promise<void> {
    await (this.#options.hasThreeBrokers ? this.brokers.startThree() : this.brokers.startOne())
    this.#nats = await connectBare(this.brokers.url)
    await this.#startMaster()
    // The gateway passes on the messages of frameworks that use HTTP.
    const listen = `127.0.0.1:${this.#options.httpPort}`
    const gateway = nodeArguments('gateway', 'gateway', { listen })
    await Promise.all([
      this.#processes.start('the gateway', gateway, this.brokers.urls),
      this.addAgents(),
    ])
    this.startProgram()
  }

  startProgram(): void {
    const program = this.#options.runProgram(this.brokers.urls)
    this.#program = program
    void program.ended.then((code) => {
      this.exitCode = code
    })
  }

  async killProgram(): Promise<void> {
    await this.#program?.kill()
    this.exitCode = undefined
  }

  async close(): Promise<void> {
    await this.#program?.stop()
    this.brokers.close()
    await this.#nats?.close()
    await this.#processes.close()
  }

  /** Resolves with what `find` finds, or with undefined after the time or the program's end. */
  async until<T>(find: () => T | undefined | false, ms = this.timeoutMs): Promise<T | undefined> {
    const found = await this.#poll(() => find() || this.exitCode !== undefined, ms)
    // Its last messages may still be in the relay.
    if (found === true && this.exitCode !== undefined) await this.#poll(find, 200)
    return find() || undefined
  }

  async #poll<T>(find: () => T, ms: number): Promise<T> {
    const { signal } = this.#options
    for (const endMs = performance.now() + ms; !find() && performance.now() < endMs;) {
      await sleep(pollMs, undefined, { signal })
      if (this.#failure !== undefined) throw this.#failure
    }
    return find()
  }

  async #awaitCluster(what: string, isDone: () => boolean): Promise<void> {
    if (!(await this.#poll(isDone, clusterMs)))
      throw new BenchError(`${what} within ${clusterMs / 1000} s`)
  }

  async #startMaster(): Promise<void> {
    const elections = this.#nats!.subscribe(names.events('leader'), { max: 1, callback() {} })
    await this.#nats!.flush()
    const args = nodeArguments('master', 'master', {
      'work-dir': this.#masterDirectory,
      'allocation-interval-ms': this.#options.intervalMs,
      'heartbeat-interval-ms': heartbeatMs,
      ...(this.#options.givesUpOnAgents && impatience),
    })
    this.#master = await this.#processes.start('the master', args, this.brokers.url)
    await this.#awaitCluster('no master was elected', () => elections.getReceived() > 0)
  }

  /** Their tasks run until they are killed, unless the check wants them to fail. */
  async addAgents(): Promise<void> {
    const { agents, failsTasks } = this.#options
    const { seen, stop } = await countAgents(this.#nats!)
    const args = nodeArguments(`simulated-${this.#fleets++}`, simulatedAgentsModule, {
      count: agents,
      ...(failsTasks ? { 'task-ms': 1000, 'fail-tasks': true } : { 'task-ms': -1 }),
      'ignore-sleep': true,
      'registration-backoff-ms': 0,
    })
    this.#agents.push(await this.#processes.start('the agents', args, this.brokers.url))
    await this.#awaitCluster('the agents did not register', () => seen.added >= agents)
    stop()
  }

  /** Resolves when the master has given up on all of them. */
  async killAgents(): Promise<void> {
    const { seen, stop } = await countAgents(this.#nats!, defaultCluster, 'AGENT_UNREACHABLE')
    const fleets = this.#agents.splice(0)
    for (const fleet of fleets) await fleet.kill()
    const count = fleets.length * this.#options.agents
    await this.#awaitCluster('the master did not miss its agents', () => seen.added >= count)
    stop()
  }

  /** Resolves when the next master leads. */
  async failOver(): Promise<void> {
    await this.#master.kill()
    await this.#startMaster()
  }

  async restartBroker(): Promise<void> {
    await this.brokers.restartMain()
    this.#nats = await connectBare(this.brokers.url)
  }

  async markGone(agentId: string): Promise<void> {
    const call = { type: 'MARK_AGENT_GONE', mark_agent_gone: { agent_id: { value: agentId } } }
    await this.#request(names.masterCall, encode(call))
  }

  /** The task may have ended already. */
  async killTask(frameworkId: string, taskId: string): Promise<void> {
    const kill_task = { framework_id: { value: frameworkId }, task_id: { value: taskId } }
    await this.#request(names.masterCall, encode({ type: 'KILL_TASK', kill_task }))
  }

  /** The ids of the framework's tasks that have not ended. */
  async tasksOf(frameworkId: string): Promise<string[]> {
    const carrier: Carrier = {
      request: (subject, data) => this.#request(subject, data),
      refused: (_code, message) => new BenchError(`cannot list the tasks: ${message}`),
    }
    const answer = await askList(carrier, names.masterCall, { type: 'GET_TASKS' })
    const { tasks = [] } = (answer as Reply<typeof GetTasks>).get_tasks
    return tasks
      .filter(({ framework_id, state }) => framework_id.value === frameworkId && !isTerminal(state))
      .map(({ task_id }) => task_id.value)
  }

  /** Calls the master in the framework's name, and waits for its answer. */
  async callAs(frameworkId: string, call: object): Promise<void> {
    const data = encode({ ...call, framework_id: { value: frameworkId } })
    await this.#request(names.frameworkCall(frameworkId), data)
  }

  async #request(subject: string, data: Uint8Array): Promise<Uint8Array> {
    return (await this.#nats!.request(subject, data, { timeout: clusterMs })).data
  }

  /** Sends an event in the master's name. */
  tell(frameworkId: string, data: Uint8Array): void {
    this.#nats!.publish(names.frameworkEvent(frameworkId), data)
  }
}
