/** The cluster of one check: a broker, a master, a gateway and simulated agents, and what can be done to them. */
import { setTimeout as sleep } from 'node:timers/promises'
import { encode } from '../../../protocol/codec.ts'
import { defaultCluster, subjects } from '../../../protocol/subjects.ts'
import { connectBare, type NatsConnection } from '../bare-nats.ts'
import { BenchError } from '../failure.ts'
import { nodeArguments, simulatedAgentsModule } from '../hosts.ts'
import { type BenchProcess, Processes } from '../processes.ts'
import { countAgents } from '../testbed.ts'
import { Conversation } from './conversation.ts'
import { type Relay, startRelay } from './relay.ts'

export interface TrialOptions {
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

export class Trial {
  readonly conversation = new Conversation()
  readonly timeoutMs: number
  /** Set when the user's program has ended, after which no wait goes on. */
  exitCode: number | undefined
  readonly #options: TrialOptions
  readonly #processes = new Processes()
  readonly #masterDirectory = this.#processes.directory()
  #broker!: Awaited<ReturnType<Processes['broker']>>
  #master!: BenchProcess
  #nats: NatsConnection | undefined
  #relay: Relay | undefined
  #failure: unknown
  #fleets = 0

  constructor(options: TrialOptions) {
    this.#options = options
    this.timeoutMs = options.timeoutMs
    this.#processes.failed.catch((error) => {
      this.#failure = error
    })
  }

  /** Resolves with the address of the broker for the framework. */
  async start(): Promise<string> {
    this.#broker = await this.#processes.broker()
    this.#nats = await connectBare(this.#broker.url)
    const relay = await startRelay(this.#broker.port, this.conversation)
    this.#relay = relay
    await this.#startMaster()
    // The gateway passes on the messages of frameworks that use HTTP.
    const listen = `127.0.0.1:${this.#options.httpPort}`
    const gateway = nodeArguments('gateway', 'gateway', { listen })
    await Promise.all([this.#processes.start('the gateway', gateway, relay.url), this.addAgents()])
    return relay.url
  }

  async close(): Promise<void> {
    this.#relay?.close()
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
    })
    this.#master = await this.#processes.start('the master', args, this.#broker.url)
    await this.#awaitCluster('no master was elected', () => elections.getReceived() > 0)
  }

  /** Their tasks run until they are killed. */
  async addAgents(): Promise<void> {
    const { agents } = this.#options
    const { seen, stop } = await countAgents(this.#nats!)
    const args = nodeArguments(`simulated-${this.#fleets++}`, simulatedAgentsModule, {
      count: agents,
      'task-ms': -1,
      'ignore-sleep': true,
      'registration-backoff-ms': 0,
    })
    await this.#processes.start('the agents', args, this.#broker.url)
    await this.#awaitCluster('the agents did not register', () => seen.added >= agents)
    stop()
  }

  /** Resolves when the next master leads. */
  async failOver(): Promise<void> {
    await this.#master.kill()
    await this.#startMaster()
  }

  async restartBroker(): Promise<void> {
    await this.#broker.kill()
    this.#broker = await this.#processes.broker({ port: this.#broker.port })
    this.#nats = await connectBare(this.#broker.url)
  }

  cutConnection(): void {
    this.#relay?.cut()
  }

  async markGone(agentId: string): Promise<void> {
    const call = { type: 'MARK_AGENT_GONE', mark_agent_gone: { agent_id: { value: agentId } } }
    await this.#nats!.request(names.masterCall, encode(call), { timeout: clusterMs })
  }

  /** Calls the master in the framework's name, and waits for its answer. */
  async callAs(frameworkId: string, call: object): Promise<void> {
    const data = encode({ ...call, framework_id: { value: frameworkId } })
    await this.#nats!.request(names.frameworkCall(frameworkId), data, { timeout: clusterMs })
  }

  /** Sends an event in the master's name. */
  tell(frameworkId: string, data: Uint8Array): void {
    this.#nats!.publish(names.frameworkEvent(frameworkId), data)
  }
}
