/**
 * Counts the traffic of one service, by version. Only reading it adds up the bytes of
 * open connections, so a request costs a few additions.
 */

/** Why an instance did not answer. `silent`: not in time. */
export type UpstreamError = 'unreachable' | 'broken' | 'silent'

/** A connection, or the exchange of datagrams with one client. */
type Socket = Readonly<Record<'bytesWritten' | 'bytesRead', number>>

/** Upper bounds of response times, s. */
export const latencyBuckets = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30] as const
/** Older versions are forgotten. */
const VERSIONS_MAX = 10

export class VersionMetrics {
  /** Answers to clients by status. */
  readonly answers = new Map<number, number>()
  readonly upstreamErrors = new Map<UpstreamError, number>()
  /** Number of answers up to each bound, without those up to the one before. */
  readonly times: number[] = latencyBuckets.map(() => 0)
  seconds = 0
  connections = 0
  readonly #open = new Set<Exchange>()
  #sent = 0
  #received = 0

  /** `seconds`: from the arrival of a request to the beginning of its answer. */
  answered(status: number, seconds: number): void {
    this.answers.set(status, (this.answers.get(status) ?? 0) + 1)
    this.seconds += seconds
    const bound = latencyBuckets.findIndex((each) => seconds <= each)
    if (bound >= 0) this.times[bound] = (this.times[bound] as number) + 1
  }

  failed(why: UpstreamError): void {
    this.upstreamErrors.set(why, (this.upstreamErrors.get(why) ?? 0) + 1)
  }

  /** The connection is used for this version until the result is called. */
  use(socket: Socket): () => void {
    const exchange = new Exchange(socket)
    this.#open.add(exchange)
    this.connections++
    return () => {
      if (!this.#open.delete(exchange)) return
      this.#sent += exchange.sent
      this.#received += exchange.received
    }
  }

  /** Connections to instances that are in use. */
  get open(): number {
    return this.#open.size
  }

  /** Bytes sent to instances. */
  get sent(): number {
    return [...this.#open].reduce((sum, { sent }) => sum + sent, this.#sent)
  }

  /** Bytes received from instances. */
  get received(): number {
    return [...this.#open].reduce((sum, { received }) => sum + received, this.#received)
  }
}

/** The part of a connection's bytes that belongs to one request. */
class Exchange {
  readonly #socket: Socket
  readonly #sentBefore: number
  readonly #receivedBefore: number

  constructor(socket: Socket) {
    this.#socket = socket
    this.#sentBefore = socket.bytesWritten
    this.#receivedBefore = socket.bytesRead
  }

  get sent(): number {
    return this.#socket.bytesWritten - this.#sentBefore
  }

  get received(): number {
    return this.#socket.bytesRead - this.#receivedBefore
  }
}

export class ServiceMetrics {
  /** By version; 0 for requests that no instance could take. */
  readonly versions = new Map<number, VersionMetrics>()

  of(version: number): VersionMetrics {
    let counts = this.versions.get(version)
    if (counts === undefined) {
      counts = new VersionMetrics()
      this.versions.set(version, counts)
      const [oldest = 0] = this.versions.keys()
      if (this.versions.size > VERSIONS_MAX) this.versions.delete(oldest)
    }
    return counts
  }
}
