/**
 * The reusable connections to one instance. This replaces only the bookkeeping of Node's agent,
 * which copies all options and builds the name of the address several times for each request.
 * That gains a quarter in the benchmark `proxy`.
 */
import { Agent, type ClientRequest } from 'node:http'
import { Socket } from 'node:net'
import type { RouteTarget } from '../../protocol/routes.ts'
import { maskRepeatedLength } from './repairs.ts'

/** Maximum number of idle connections. */
const IDLE_MAX = 256
/** Silence after which the kernel checks that the other end is still there. */
const PROBE_MS = 1000

interface Connection {
  readonly socket: Socket
  /** `waiting`: for the first piece of an answer. */
  state: 'idle' | 'waiting' | 'reading'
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
    let connection = this.#idle.pop()
    // A connection that has ended stays in the list until its `close`.
    while (connection?.socket.writable === false) connection = this.#idle.pop()
    request.reusedSocket = connection !== undefined
    connection ??= this.#connect()
    connection.state = 'waiting'
    request.onSocket(connection.socket)
  }

  /** Closes idle connections. Busy ones close after their request. */
  close(): void {
    this.#isClosed = true
    for (const { socket } of this.#idle.splice(0)) socket.destroy()
  }

  #connect(): Connection {
    const socket = new Socket().setNoDelay().setKeepAlive(true, PROBE_MS).unref()
    const connection: Connection = { socket, state: 'waiting' }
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
