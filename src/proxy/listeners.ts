/** The ports of a proxy, which it opens and closes as routes come and go, and their clients. */
import type { EventEmitter } from 'node:events'
import { closeSync } from 'node:fs'
import { type AddressInfo, Server, type Socket } from 'node:net'
import { hostPortText } from '../base/input/address.ts'
import { sleep } from '../base/time.ts'
import type { Clock } from '../runtime/ports.ts'

export interface ListenersOptions {
  readonly clock: Clock
  /** Address to listen on. */
  readonly host: string
  /** For each port. */
  readonly connectionsMax: number
  readonly log: (level: 'info' | 'warn', message: string) => void
}

/** A server of Node, or one for datagrams. */
export interface Listener extends EventEmitter {
  readonly listening: boolean
  listen(port: number, host: string): unknown
  address(): unknown
  close(): unknown
  closeIdleConnections?(): void
}

export interface WantedListener {
  /** What it serves, for the log. */
  readonly name: string
  /** 0: any free one. */
  readonly port: number
  /** Default: the address of the proxy. */
  readonly host?: string | undefined
  readonly create: () => Listener
}

/** How often to retry a port that is in use. */
const LISTEN_AGAIN_MS = 5000
const STOP_POLL_MS = 20

const problems: Readonly<Record<string, string>> = {
  EADDRINUSE: 'another program has that port; stop it, or choose another port',
  EACCES: 'the proxy may not open that port; choose one above 1023',
  EADDRNOTAVAIL: 'that host does not have the address of the route',
}

export class Listeners {
  readonly #options: ListenersOptions
  readonly #open = new Map<string, Listener>()
  readonly #clients = new Set<Socket>()
  readonly #errors = new WeakMap<Listener, NodeJS.ErrnoException>()
  /** The address that each listener was asked for. */
  readonly #addresses = new WeakMap<Listener, string>()
  /** By address: the sockets of an earlier process that no listener has taken yet. */
  #inherited = new Map<string, number>()
  #isStopped = false
  /** Connections of clients beyond the limit. */
  refused = 0

  constructor(options: ListenersOptions) {
    this.#options = options
  }

  /** Open connections of clients. */
  get clients(): number {
    return this.#clients.size
  }

  get isStopped(): boolean {
    return this.#isStopped
  }

  get(key: string): Listener | undefined {
    return this.#open.get(key)
  }

  /** The descriptors of its listening sockets of TCP, by address. */
  get sockets(): Map<string, number> {
    const sockets = new Map<string, number>()
    for (const listener of this.#open.values()) {
      // Node has no public way to the descriptor.
      const { fd } = (listener as { _handle?: { fd: number } })._handle ?? {}
      if (fd !== undefined) sockets.set(this.#addresses.get(listener)!, fd)
    }
    return sockets
  }

  /** Takes the `sockets` of another process. If the shared port has moved, they might only be in the way. */
  inherit(sockets: Map<string, number>, sharedPort: number): void {
    this.#inherited = sockets
    if (!sockets.has(hostPortText(this.#options.host, sharedPort))) this.closeInherited()
  }

  closeInherited(): void {
    for (const fd of this.#inherited.values()) closeSync(fd)
    this.#inherited.clear()
  }

  /** Undefined unless it listens. */
  portOf(key: string): number | undefined {
    const listener = this.#open.get(key)
    return listener?.listening ? (listener.address() as AddressInfo).port : undefined
  }

  /** Why it does not listen; undefined if it does, or has not tried yet. */
  problemOf(key: string): string | undefined {
    const listener = this.#open.get(key)
    const error = listener?.listening === false ? this.#errors.get(listener) : undefined
    return error && (problems[error.code ?? ''] ?? error.message)
  }

  /** Makes one attempt. Resolves with the port, or rejects with the error of the system. */
  open(key: string, { port, create }: WantedListener): Promise<number> {
    const listener = this.#add(key, create())
    return new Promise((resolve, reject) => {
      listener.on('error', reject)
      listener.once('listening', () => resolve((listener.address() as AddressInfo).port))
      this.#listen(listener, port, this.#options.host)
    })
  }

  /** Clients of a port that is closed keep their connections. */
  update(wanted: ReadonlyMap<string, WantedListener>): void {
    if (this.#isStopped) return
    // First, because a new listener may need the same port.
    for (const [key, listener] of this.#open) {
      if (wanted.has(key)) continue
      this.#open.delete(key)
      listener.close()
    }
    for (const [key, each] of wanted) if (!this.#open.has(key)) this.#keepOpening(key, each)
  }

  /** Resolves when all connections have ended. Idle ones are cut after `idleMs`, busy ones after `graceMs`. */
  async stop(graceMs: number, idleMs = 0): Promise<void> {
    this.#isStopped = true
    const { clock } = this.#options
    const listeners = [...this.#open.values()]
    const beganMs = clock.monotonic()
    // The `close` of an HTTP server would also cut its idle connections.
    for (const listener of listeners)
      if (listener instanceof Server && idleMs > 0) Server.prototype.close.call(listener)
      else listener.close()
    do {
      await sleep(clock, STOP_POLL_MS)
      const passedMs = clock.monotonic() - beganMs
      if (passedMs >= idleMs) for (const listener of listeners) listener.closeIdleConnections?.()
      if (passedMs > graceMs) for (const client of this.#clients) client.destroy()
    } while (this.#clients.size > 0)
  }

  #keepOpening(key: string, wanted: WantedListener): void {
    const { name, port, host = this.#options.host, create } = wanted
    const { clock, log } = this.#options
    const listener = this.#add(key, create())
    const noun = listener instanceof Server ? 'port' : 'UDP port'
    let isTold = false
    listener.on('error', (error: Error) => {
      const { message } = error
      this.#errors.set(listener, error)
      if (!isTold) log('warn', `${name} is not served on ${noun} ${port}: ${message}`)
      isTold = true
      clock.setTimeout(() => {
        // A listening server reports failures to accept a connection in the same way.
        if (this.#open.get(key) === listener && !this.#isStopped && !listener.listening)
          listener.listen(port, host)
      }, LISTEN_AGAIN_MS)
    })
    listener.on('listening', () => log('info', `serving ${name} on ${noun} ${this.portOf(key)}`))
    this.#listen(listener, port, host)
  }

  #listen(listener: Listener, port: number, host: string): void {
    const address = hostPortText(host, port)
    const fd = this.#inherited.get(address)
    this.#addresses.set(listener, address)
    if (fd !== undefined && listener instanceof Server) {
      this.#inherited.delete(address)
      listener.listen({ fd })
    } else listener.listen(port, host)
  }

  #add(key: string, listener: Listener): Listener {
    this.#open.set(key, listener)
    if (!(listener instanceof Server)) return listener
    listener.maxConnections = this.#options.connectionsMax
    listener.on('drop', () => this.refused++)
    listener.on('connection', (client: Socket) => {
      // A connection comes again after each declined offer of an upgrade.
      if (this.#clients.has(client)) return
      this.#clients.add(client)
      client.once('close', () => this.#clients.delete(client))
    })
    return listener
  }
}
