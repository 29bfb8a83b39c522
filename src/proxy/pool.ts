/**
 * The reusable connections to one instance. This replaces only the bookkeeping of Node's agent,
 * which copies all options and builds the name of the address several times for each request.
 * That gains a quarter in the benchmark `proxy`.
 */
import { Agent, type ClientRequest } from 'node:http'
import type { Socket } from 'node:net'
import type { RouteTarget } from '../../protocol/network/routes.ts'
import type { Clock, TimerHandle } from '../runtime/ports.ts'
import { maskRepeatedLength } from './repairs.ts'
import { UploadSocket } from './upload-socket.ts'

/** Maximum number of idle connections. */
const IDLE_MAX = 256
/** Silence after which the kernel checks that the other end is still there. */
const KEEP_ALIVE_MS = 1000
/** Maximum idle time in a short-lived pool. Servers count theirs in seconds. */
const SHORT_IDLE_MS = 500

interface Connection {
  readonly socket: Socket
  /** `waiting`: for the first piece of an answer. */
  state: 'idle' | 'waiting' | 'reading'
  /** Ends the idle time. */
  timer: TimerHandle | undefined
}

export class ConnectionPool extends Agent {
  readonly target: RouteTarget
  /** The latest is used first, so that the instance can close those that are not needed. */
  readonly #idle: Connection[] = []
  #isClosed = false

  constructor(target: RouteTarget) {
    super({ keepAlive: true })
    this.target = target
  }

  /** Node calls this with each new request. */
  addRequest(request: ClientRequest): void {
    let connection = this.takeIdle()
    request.reusedSocket = connection !== undefined
    connection ??= this.connect()
    connection.state = 'waiting'
    request.onSocket(connection.socket)
  }

  /** Closes idle connections. Busy ones close after their request. */
  close(): void {
    this.#isClosed = true
    for (const { socket } of this.#idle.splice(0)) socket.destroy()
  }

  protected takeIdle(): Connection | undefined {
    let connection = this.#idle.pop()
    // A connection that has ended stays in the list until its `close`.
    while (connection?.socket.writable === false) connection = this.#idle.pop()
    return connection
  }

  protected connect(): Connection {
    const socket = new UploadSocket().setNoDelay().setKeepAlive(true, KEEP_ALIVE_MS).unref()
    const connection: Connection = { socket, state: 'waiting', timer: undefined }
    socket.on('data', (piece: Buffer) => {
      // What nobody has asked for must not become part of the next client's answer.
      if (connection.state === 'idle') socket.destroy()
      else if (connection.state === 'waiting') {
        connection.state = 'reading'
        maskRepeatedLength(piece)
      }
    })
    // Node emits this when the connection can take another request.
    socket.on('free', () => {
      connection.state = 'idle'
      // As Node's agent does. Otherwise the socket would keep the last exchange in memory.
      Object.assign(socket, { _httpMessage: null })
      const isWanted = !this.#isClosed && this.#idle.length < IDLE_MAX
      if (isWanted && socket.readyState === 'open') this.#idle.push(connection)
      else socket.destroy()
    })
    socket.on('close', () => {
      const index = this.#idle.indexOf(connection)
      if (index >= 0) this.#idle.splice(index, 1)
    })
    // `close` follows.
    socket.on('error', () => {})
    socket.connect(this.target.port, this.target.address)
    return connection
  }
}

/**
 * For requests that must not be sent twice. Such a request is lost if the instance closes the
 * connection at the same moment, so this pool closes idle connections first. Some servers close
 * after each answer without saying so. Therefore it reuses none until one, the probe, has lasted.
 */
export class ShortLivedPool extends ConnectionPool {
  readonly #clock: Clock
  #mayReuse = false
  #probe: Connection | undefined

  constructor(target: RouteTarget, clock: Clock) {
    super(target)
    this.#clock = clock
  }

  /** Meanwhile, it takes no request. */
  get isProbing(): boolean {
    return this.#probe !== undefined
  }

  protected override takeIdle(): Connection | undefined {
    const connection = this.#mayReuse ? super.takeIdle() : undefined
    if (connection !== undefined) this.#stopTimer(connection)
    return connection
  }

  protected override connect(): Connection {
    const connection = super.connect()
    const { socket } = connection
    if (!this.#mayReuse) this.#probe = connection
    const expire = () => {
      if (connection === this.#probe) this.#mayReuse = true
      socket.destroy()
    }
    const closedByInstance = () => {
      if (connection.state !== 'reading') this.#mayReuse = false
    }
    socket.on('free', () => {
      if (!socket.destroyed) connection.timer = this.#clock.setTimeout(expire, SHORT_IDLE_MS)
    })
    socket.on('end', closedByInstance).on('error', closedByInstance)
    socket.on('close', () => {
      this.#stopTimer(connection)
      if (connection === this.#probe) this.#probe = undefined
    })
    return connection
  }

  #stopTimer(connection: Connection): void {
    if (connection.timer !== undefined) this.#clock.clearTimeout(connection.timer)
    connection.timer = undefined
  }
}
