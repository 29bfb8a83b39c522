/**
 * A whole cluster in memory, on the virtual clock: a master, agents with scripted programs, and
 * schedulers of services and jobs. Operators' calls take the same way as those of the command.
 */
import type { TObject } from 'typebox'
import Value from 'typebox/value'
import agentModule from '../../actors/agent/index.ts'
import masterModule from '../../actors/master/index.ts'
import schedulerModule from '../../actors/scheduler/index.ts'
import { decode, encode } from '../../protocol/encoding/codec.ts'
import type { Consent, WorkCall } from '../../protocol/work/index.ts'
import type { Node, NodeModule } from '../../src/runtime/index.ts'
import { type World, type WorldOptions, world } from './nodes.ts'

// biome-ignore lint/suspicious/noExplicitAny: answers, looked into by tests
type Answer = any

export interface WorkWorldOptions {
  readonly agents?: number
  readonly schedulers?: number
  /** For each agent. */
  readonly resources?: string | ((index: number) => string)
  readonly attributes?: (index: number) => string
  readonly seed?: number
  /** Options of the master, read at each of its starts. */
  readonly master?: object
  /** More options of the schedulers. */
  readonly scheduler?: object
  /** More options of the agents. */
  readonly agent?: object
  /** As for `world`. */
  readonly ioMs?: number
  readonly broker?: WorldOptions['broker']
}

export class WorkWorld {
  readonly world: World
  readonly nodes = new Map<string, Node>()
  readonly #options: WorkWorldOptions
  #requests = 0

  static async start(options: WorkWorldOptions = {}): Promise<WorkWorld> {
    const made = new WorkWorld(options)
    await made.boot('m')
    for (let index = 1; index <= (options.agents ?? 2); index++) await made.boot(`a${index}`)
    for (const name of made.#schedulers) await made.boot(name)
    await made.until(async () => (await made.call({ type: 'GET_SERVICES' })) !== undefined)
    return made
  }

  private constructor(options: WorkWorldOptions) {
    this.#options = options
    this.world = world({
      seed: options.seed ?? 1,
      ioMs: options.ioMs ?? 0,
      broker: options.broker ?? {},
    })
  }

  get #schedulers(): string[] {
    return Array.from({ length: this.#options.schedulers ?? 1 }, (_, index) => `s${index + 1}`)
  }

  /** Starts a node, or restarts it on its disk. */
  async boot(name: string): Promise<void> {
    const kind = name[0]
    if (kind === 'm')
      await this.#host(name, masterModule, { work_dir: '/m', ...this.#options.master })
    else if (kind === 's') {
      await this.#host(name, schedulerModule, {
        work_dir: '/s',
        replicas: this.#schedulers.join(','),
        ...this.#options.scheduler,
      })
    } else {
      const { resources = 'cpus:4;mem:4096;disk:1000;ports:[31000-31099]', attributes } =
        this.#options
      await this.#host(name, agentModule, {
        work_dir: '/a',
        resources: typeof resources === 'string' ? resources : resources(Number(name.slice(1))),
        hostname: name,
        ...this.#options.agent,
        attributes: attributes?.(Number(name.slice(1))) ?? '',
      })
    }
  }

  async #host<O extends TObject>(
    name: string,
    module: NodeModule<O>,
    given: object,
  ): Promise<void> {
    const ports = this.world.ports(name)
    const options = Value.Default(module.options, given) as Parameters<typeof module.children>[0]
    const context = { ports, cluster: 'meseta', node: name }
    const children = await this.world.run(Promise.resolve(module.children(options, context)))
    const { lanes = [], supervision } = module
    const rest = supervision === undefined ? {} : { supervision }
    this.nodes.set(name, await this.world.start(name, { children, lanes, ...rest }))
  }

  /** kill -9. An agent's programs continue to run. */
  async crash(name: string): Promise<void> {
    await this.world.crash(this.nodes.get(name) as Node)
    this.nodes.delete(name)
  }

  /** Names of the leading schedulers. */
  leaders(): string[] {
    return [...this.nodes]
      .filter(([, node]) => node.cell('scheduler') !== undefined)
      .map(([name]) => name)
  }

  /** Sends a call to the scheduler; undefined if there is no answer. */
  call(call: WorkCall, login?: string): Promise<Answer> {
    return this.request('meseta.work.call', call, login)
  }

  /** Sends a document as an operator, to the scheduler or the master. */
  async request(subject: string, call: object, login?: string): Promise<Answer> {
    const connection = await this.world.run(
      this.world.broker.transport('operator', login).connect({ name: 'o' }),
    )
    let answer: { readonly value: Answer } | undefined
    const inbox = `answer.${++this.#requests}`
    connection.subscribe(inbox, ({ noResponders, data }) => {
      const decoded = noResponders ? undefined : decode(data)
      answer = { value: decoded?.ok ? decoded.value.value : undefined }
    })
    connection.publish(subject, encode(call, 'json'), inbox)
    await this.world.until(() => answer !== undefined, 120_000)
    await this.world.run(connection.close())
    return answer?.value
  }

  /** Applies documents. A refusal fails the test. */
  async apply(work: object, consent: Consent = {}): Promise<Answer> {
    const answer = await this.call({
      type: 'APPLY_WORK',
      apply_work: { work: work as Record<string, unknown>, ...consent },
    })
    if (answer?.error !== undefined) throw new Error(answer.error.message)
    return answer.apply_work.changes
  }

  async service(name: string): Promise<Answer> {
    return (await this.call({ type: 'GET_SERVICE', get_service: { name } })).get_service?.service
  }

  async instances(name: string): Promise<Answer[]> {
    const answer = await this.call({ type: 'GET_INSTANCES', get_instances: { name } })
    return answer.get_instances.instances
  }

  /** Advances time until the condition holds. */
  async until(condition: () => Promise<boolean>, limitMs = 120_000): Promise<void> {
    const endMs = this.world.clock.monotonic() + limitMs
    while (!(await condition())) {
      if (this.world.clock.monotonic() > endMs)
        throw new Error(`not within ${limitMs} ms: ${condition}`)
      await this.world.advance(200)
    }
  }

  /** Advances time until the service is in this state. */
  async reaches(name: string, state: string, limitMs?: number): Promise<void> {
    await this.until(async () => (await this.service(name))?.state === state, limitMs)
  }

  /** Running commands, by host. */
  running(): string[] {
    const agents = Array.from({ length: this.#options.agents ?? 2 }, (_, index) => `a${index + 1}`)
    return agents.flatMap((name) =>
      this.world
        .ports(name)
        .processes.running()
        .map(({ options: { args } }) => `${name}: ${args.at(-1) ?? ''}`),
    )
  }

  /** Removes all jobs and waits for the end of their tasks, which would leave timers behind. */
  async removeJobs(): Promise<void> {
    const { jobs } = (await this.call({ type: 'GET_JOBS' })).get_jobs
    for (const { name } of jobs) await this.call({ type: 'REMOVE_JOB', remove_job: { name } })
    await this.until(async () => this.running().length === 0)
  }

  stop(): Promise<void> {
    return this.world.stop()
  }
}
