/**
 * Forwards UDP. Each client gets a socket of its own towards one instance, so that answers find
 * their way back. The client moves to another instance when its own leaves the route.
 */
import { createSocket, type RemoteInfo, type Socket } from 'node:dgram'
import { EventEmitter } from 'node:events'
import { type AddressInfo, isIPv6 } from 'node:net'
import { LRUCache } from 'lru-cache'
import type { Path } from '../../protocol/network/client-addresses.ts'
import type { RouteTarget } from '../../protocol/network/routes.ts'
import type { Clock, TimerHandle } from '../runtime/ports.ts'
import { pathAsClient } from './addresses.ts'
import type { Listener } from './listeners.ts'
import type { ProxiedService } from './service.ts'
import { stickyTarget } from './streams.ts'

/** A client is forgotten after one to two such periods without a datagram in either direction. */
const IDLE_MS = 60_000
/** Datagrams that wait for the socket of a new client. Further ones are dropped. */
const WAITING_MAX = 64

interface Options {
  readonly clock: Clock
  /** Beyond this number of clients, the one that has been silent longest is forgotten. */
  readonly connectionsMax: number
}

/** For errors of single datagrams, which UDP may lose. */
const ignore = () => {}

export class DatagramServer extends EventEmitter implements Listener {
  readonly #service: () => ProxiedService | undefined
  readonly #clock: Clock
  /** By the address and port of the client. */
  readonly #sessions: LRUCache<string, Session>
  #socket: Socket | undefined
  #timer: TimerHandle | undefined
  listening = false

  constructor(service: () => ProxiedService | undefined, { clock, connectionsMax }: Options) {
    super()
    this.#service = service
    this.#clock = clock
    this.#sessions = new LRUCache({ max: connectionsMax, dispose: (session) => session.close() })
  }

  listen(port: number, host: string): void {
    this.close()
    const socket = socketFor(host)
    this.#socket = socket
    socket.on('error', (error) => this.emit('error', error))
    socket.on('message', (data, client) => this.#forward(data, client))
    socket.bind(port, host, () => {
      this.listening = true
      this.#forgetIdle()
      this.emit('listening')
    })
  }

  address(): AddressInfo | undefined {
    return this.#socket?.address()
  }

  close(): void {
    if (this.#timer !== undefined) this.#clock.clearTimeout(this.#timer)
    this.#sessions.clear()
    this.#socket?.close()
    this.#socket = undefined
    this.listening = false
  }

  #forward(data: Buffer, { address, port }: RemoteInfo): void {
    const service = this.#service()
    // Port 0 cannot be answered.
    if (service === undefined || port === 0) return
    const { sticky, targets } = service.route
    const key = `${address} ${port}`
    let session = this.#sessions.get(key)
    if (!session?.leadsToOneOf(targets)) {
      const target = service.choose({ taskId: sticky ? stickyTarget(targets, address) : undefined })
      if (target === undefined) return
      const asClient = pathAsClient(address, target, this.#clock.monotonic())
      session = new Session(service, target, asClient, (answer) => {
        this.#socket?.send(answer, port, address, ignore)
      })
      this.#sessions.set(key, session)
    }
    session.send(data)
  }

  #forgetIdle(): void {
    for (const [key, session] of [...this.#sessions.entries()]) {
      if (session.isIdle) this.#sessions.delete(key)
      session.isIdle = true
    }
    this.#timer = this.#clock.setTimeout(() => this.#forgetIdle(), IDLE_MS)
  }
}

/** The exchange between one client and its instance. */
class Session {
  readonly #target: RouteTarget
  #socket: Socket
  readonly #unused: () => void
  /** Undefined once the socket is connected. */
  #waiting: Buffer[] | undefined = []
  /** The first datagrams, until the instance has answered on the path as the client. */
  #unanswered: Buffer[] | undefined
  #hasFailed = false
  isIdle = false
  bytesWritten = 0
  bytesRead = 0

  constructor(
    service: ProxiedService,
    target: RouteTarget,
    asClient: Path | undefined,
    answer: (data: Buffer) => void,
  ) {
    const { balancer, clock } = service
    const counts = service.metrics.of(target.version)
    this.#target = target
    this.#unused = counts.use(this)
    const usual = { host: target.address, port: target.port }
    const open = (path: Path): Socket => {
      const socket = socketFor(path.host)
      // A connected socket learns that nothing listens on the other side.
      socket.on('error', () => {
        if (this.#hasFailed || socket !== this.#socket) return
        if (this.#unanswered !== undefined) {
          this.#waiting = [...this.#unanswered, ...(this.#waiting ?? [])]
          this.#unanswered = undefined
          socket.close()
          this.#socket = open(usual)
          return
        }
        this.#hasFailed = true
        counts.failed('unreachable')
        balancer.failed(target, clock.monotonic())
      })
      socket.on('message', (data) => {
        this.isIdle = false
        this.#unanswered = undefined
        this.bytesRead += data.length
        balancer.succeeded(target)
        answer(data)
      })
      socket.once('connect', () => {
        const waiting = this.#waiting ?? []
        this.#waiting = undefined
        for (const data of waiting) this.send(data)
      })
      if (path.localAddress !== undefined) socket.bind(0, path.localAddress)
      socket.connect(path.port, path.host)
      return socket
    }
    this.#unanswered = asClient && []
    this.#socket = open(asClient ?? usual)
  }

  leadsToOneOf(targets: readonly RouteTarget[]): boolean {
    const { task_id, port } = this.#target
    const isOwn = (each: RouteTarget) => each.task_id === task_id && each.port === port
    return !this.#hasFailed && targets.some((each) => isOwn(each) && each.weight > 0)
  }

  send(data: Buffer): void {
    this.isIdle = false
    if (this.#waiting === undefined) {
      this.bytesWritten += data.length
      if (this.#unanswered?.push(data) === WAITING_MAX) this.#unanswered = undefined
      // The refusal of one datagram may be reported for the next.
      const socket = this.#socket
      socket.send(data, (error) => error && this.#unanswered && socket.emit('error', error))
    } else if (this.#waiting.length < WAITING_MAX) this.#waiting.push(data)
  }

  close(): void {
    this.#unanswered = undefined
    this.#unused()
    this.#socket.close()
  }
}

function socketFor(host: string): Socket {
  return createSocket(isIPv6(host) ? 'udp6' : 'udp4')
}
