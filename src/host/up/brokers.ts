/**
 * The brokers of `meseta up`: one nats-server on loopback, or several joined by routes. One that
 * dies is restarted on its ports, with back-off, while clients switch to another.
 */
import { type NatsCluster, startNatsCluster } from '../../adapters/nats/nats-cluster.ts'
import { type NatsServer, NatsServerError } from '../../adapters/nats/nats-server.ts'

export interface BrokersOptions {
  readonly count: number
  /** Port of the first broker, or another if that is in use. 0: any. */
  readonly port: number
  /** Additional lines for their configuration. */
  readonly config?: string
  /** Called at each end and before each restart. */
  readonly onChange: (line: string) => void
}

const backoffMinMs = 200
const backoffMaxMs = 5000
/** Answers to operators are not split, so the limit must fit the tasks of a busy day. */
const maxPayload = 8 * 1024 * 1024

export class Brokers {
  /** Addresses of all brokers, separated by commas. */
  readonly url: string
  readonly #cluster: NatsCluster
  readonly #onChange: (line: string) => void
  /** The brokers that are restarting. */
  readonly #down = new Set<number>()
  #stopped = false

  private constructor(cluster: NatsCluster, onChange: (line: string) => void) {
    this.#cluster = cluster
    this.#onChange = onChange
    this.url = cluster.urls.join(',')
    for (const [index, server] of cluster.servers.entries()) void this.#watch(index, server)
  }

  /** @throws NatsServerError NOT_FOUND, START_FAILED */
  static async start({ count, port, onChange, config }: BrokersOptions): Promise<Brokers> {
    const options = { count, maxPayload, ...(config !== undefined && { config }) }
    if (port === 0) return new Brokers(await startNatsCluster(options), onChange)
    try {
      return new Brokers(await startNatsCluster({ ...options, port }), onChange)
    } catch (error) {
      if (!(error instanceof NatsServerError) || error.code === 'NOT_FOUND') throw error
      return new Brokers(await startNatsCluster(options), onChange)
    }
  }

  /** Process ids by name, without the brokers that are down. */
  get pids(): ReadonlyArray<readonly [name: string, pid: number]> {
    return this.#cluster.servers.flatMap(({ pid }, index) =>
      this.#down.has(index) ? [] : [[this.#name(index), pid] as const],
    )
  }

  #name(index: number): string {
    return this.#cluster.servers.length === 1 ? 'nats-server' : `nats-server-${index + 1}`
  }

  async #watch(index: number, first: NatsServer): Promise<void> {
    let waitMs = backoffMinMs
    let current: NatsServer | undefined = first
    for (;;) {
      if (current !== undefined) {
        await current.exited
        this.#down.add(index)
        waitMs = backoffMinMs
      }
      if (this.#stopped) return
      this.#onChange(`${this.#name(index)} ended; restarting in ${waitMs} ms`)
      await new Promise((resolve) => setTimeout(resolve, waitMs))
      if (this.#stopped) return
      current = await this.#cluster.restart(index).catch(() => undefined)
      if (current !== undefined) this.#down.delete(index)
      waitMs = Math.min(waitMs * 2, backoffMaxMs)
      // The broker was stopped while it was starting, and nobody else would end it.
      if (this.#stopped) await current?.stop()
    }
  }

  /** Stops all brokers; none is left when this resolves. */
  async stop(): Promise<void> {
    this.#stopped = true
    await this.#cluster.stop()
  }

  /** Kills all brokers at once. */
  kill(): void {
    this.#stopped = true
    for (const server of this.#cluster.servers) void server.kill()
  }
}
