/**
 * Adapts the NATS client library to unreliable brokers. The library's successor has a different
 * interface, so nodes and clients connect only through this file. Besides it, nats-keys.ts uses the
 * library's keys, and a benchmark measures the bare library.
 *
 * On its own, the library gives up after two refused logins, forgets refused subscriptions and announced
 * brokers, waits for a frozen broker to accept unsent data, and stops reconnecting for an hour if the clock
 * is set back by one. It also does not tell how many bytes wait to be sent. No option changes this, so the
 * client extends the class behind the library's `connect`, whose version is therefore pinned. nats-socket.ts
 * opens the socket; the library logs in, pings, reconnects, and formats and parses all messages. Framing
 * them ourselves gains too little end to end.
 */
import { isIP, type Socket } from 'node:net'
import {
  type Authenticator,
  buildAuthenticator,
  type ConnectionOptions,
  type Deferred,
  Events,
  type Msg,
  type MsgImpl,
  ProtocolHandler,
  type Server,
  type Status,
  SubscriptionImpl,
  setTransportFactory,
} from 'nats/lib/nats-base-client/internal_mod.js'
import { NodeTransport, nodeResolveHost } from 'nats/lib/src/node_transport.js'
import type { Delivery, Expiry } from '../../runtime/ports.ts'
import { brokerExpiry } from './expiries.ts'
import { Inboxes, isInbox } from './inboxes.ts'
import type { KnownBrokers } from './known-brokers.ts'
import { type LocalClusterRecord, localClusterAt } from './local-clusters.ts'
import { NatsDelivery } from './nats-delivery.ts'
import {
  BrokerSocket,
  hungUp,
  infoIn,
  type SocketOptions,
  type Timeouts,
  type TlsSettings,
} from './nats-socket.ts'
import { issuedTag, readUserToken } from './user-token.ts'

export {
  credsAuthenticator,
  nkeyAuthenticator,
} from 'nats/lib/nats-base-client/internal_mod.js'

import { defined } from '../../base/defined.ts'

export type { Authenticator }

/** A key pair that identifies a client. The library has no type for it. */
export interface KeyPair {
  getPublicKey(): string
  getSeed(): Uint8Array
  sign(input: Uint8Array): Uint8Array
}

export interface NatsClientOptions {
  /** Shown in the broker's connection list. */
  readonly name: string
  /** `host:port` for each; tried in random order. */
  readonly servers: readonly string[]
  readonly ignoreClusterUpdates: boolean
  /** If present, its addresses replace `servers`. */
  readonly known: KnownBrokers | undefined
  /** Called at each login. An exception ends the first attempt to connect, or later the client. */
  readonly authenticators: readonly Authenticator[]
  readonly user: string | undefined
  readonly pass: string | undefined
  readonly token: string | undefined
  /** If present, a server without TLS is refused. */
  readonly tls: TlsSettings | undefined
  /** Host names that are also valid for servers that the cluster announced by IP address. */
  readonly hostNames: readonly string[]
  readonly timeouts: Timeouts
  /** Pause between attempts to reconnect, plus a random time of up to the same length. */
  readonly reconnectWaitMs: number
  readonly pingIntervalMs: number
  readonly pingsOutstandingMax: number
}

/** An operation that the broker denied. */
export interface Denial {
  readonly operation: 'publish' | 'subscribe'
  readonly subject: string
}

/** Events of a connected client. */
export interface NatsClientListener {
  disconnected(): void
  reconnected(): void
  /** The broker has said who it and the others are. */
  announced(): void
  /** An attempt to reconnect failed. */
  attemptFailed(error: Error): void
  denied(denial: Denial): void
  /** Any other error reported by the broker. */
  complained(error: string): void
  /** The broker does not answer pings. The client is about to reconnect. */
  silent(): void
}

/** Each may cost the time-out of an attempt while no other broker answers. */
const formerServersMax = 8
/** The limit for a first login while other brokers are untried. Its broker may just have been cut off. */
const hurriedAttemptMs = 5_000

/**
 * The library writes to the socket when the current task ends, or when this many bytes wait. Each write
 * wakes the broker, which with the library's 32 KiB costs more than copying the bytes.
 */
const writeBytes = 512 * 1024
/** Parts of this average size go to the socket as they are. Smaller ones are joined faster than it takes them. */
const uncopiedBytes = 2048

export class NatsClient extends ProtocolHandler {
  readonly #options: NatsClientOptions
  listener: NatsClientListener | undefined
  /** Why attempts before the first success failed. */
  readonly failures: Error[] = []
  /** Addresses tried before the first success. */
  readonly #tried = new Set<string>()
  /** Subjects as the subscribers gave them. */
  readonly #patterns = new WeakMap<object, string>()
  readonly #inboxes: Inboxes
  /** The last attempt to connect. */
  #attempt: BrokerSocket | undefined
  #timeouts: Timeouts
  /** It leaves a slow broker for one that it has not tried yet. */
  #isHurried = false
  /** The last broker outside its list that it was moved to. */
  #outsider: Server | undefined
  /** Ends the wait of `moveTo`. */
  #arrived: (() => void) | undefined
  /** The user's `meseta up` that it has last reached. */
  #local: LocalClusterRecord | undefined

  constructor(options: NatsClientOptions) {
    const inboxes = new Inboxes()
    super(libraryOptions(options, inboxes), { publish: () => {} })
    this.#options = options
    this.#inboxes = inboxes
    this.#timeouts = options.timeouts
    this.pendingLimit = writeBytes
    const authenticate = this.options.authenticator as Authenticator
    this.options.authenticator = (nonce) => {
      const token = this.#local?.token
      return token === undefined ? authenticate(nonce) : { auth_token: token }
    }
    const library = this as unknown as { prepare(): Deferred<void>; flushPending(): void }
    const prepare = library.prepare.bind(this)
    library.prepare = () => this.#adaptTransport(prepare())
    library.flushPending = () => this.#write()
    // Called before each attempt. The library then waits until the wall clock has passed the last.
    this.options.reconnectDelayHandler = () => {
      for (const server of this.servers.getServers())
        server.lastConnect = Math.min(server.lastConnect, Date.now())
      return options.reconnectWaitMs * (1 + Math.random())
    }
  }

  /**
   * Connects, trying each server once.
   * @param greetingMs replaces the usual time-out until the first success. Each login then gets its whole time
   * @throws the errors of all attempts
   */
  static async open(options: NatsClientOptions, greetingMs?: number): Promise<NatsClient> {
    // Global, and the same as in the library's own `connect`, which other code may use.
    setTransportFactory({ factory: () => new NodeTransport(), dnsResolveFn: nodeResolveHost })
    const client = new NatsClient(options)
    if (greetingMs !== undefined) client.#timeouts = { ...options.timeouts, greetingMs }
    client.#isHurried = greetingMs === undefined
    const given = [...client.servers.getServers()]
    try {
      await client.dialLoop()
      // The library forgets each server that fails before the first success.
      const kept = client.servers.getServers()
      const lost = given.filter(({ listen }) => !kept.some((each) => each.listen === listen))
      // The one in use is the last, and those that have not failed get their turn first.
      kept.splice(-1, 0, ...lost)
      client.#timeouts = options.timeouts
      client.#isHurried = false
    } catch (error) {
      const failures = client.failures.length > 0 ? client.failures : [error]
      throw new AggregateError(failures, 'no server took the connection')
    }
    return client
  }

  subscribeTo(
    subject: string,
    queue: string | undefined,
    handler: (delivery: Delivery) => void,
  ): { unsubscribe(): void } {
    const inboxes = this.#inboxes
    const translator = isInbox(subject) ? inboxes : undefined
    const subscription = new SubscriptionImpl(this, inboxes.toBroker(subject), {
      ...defined({ queue }),
      callback: (_, message) => handler(new NatsDelivery(message, rawHeaders(message), translator)),
    })
    this.subscribe(subscription)
    const { sid } = subscription
    this.#patterns.set(subscription, subject)
    inboxes.add(subject, sid)
    return {
      unsubscribe: () => {
        inboxes.remove(subject, sid)
        subscription.unsubscribe()
      },
    }
  }

  publishTo(subject: string, data: Uint8Array, reply: string | undefined): void {
    const inboxes = this.#inboxes
    const options = { reply: reply === undefined ? '' : inboxes.toBroker(reply) }
    this.publish(inboxes.destination(subject), data, options)
  }

  /**
   * Repeats all subscriptions. The broker ignores those that it already has. Resolves when the
   * broker has answered, and thus reported all refusals.
   */
  async repeatSubscriptions(): Promise<void> {
    this.sendSubscriptions()
    await this.flush()
  }

  /** Tries the known brokers next that it has not heard of so far. */
  addKnown(): void {
    const servers = this.servers.getServers()
    for (const address of this.#options.known?.addresses ?? []) {
      if (servers.some(({ listen }) => listen === address)) continue
      this.servers.addServer(address)
      servers.unshift(servers.pop()!)
    }
  }

  /** The addresses that it knows, except the one in use. */
  otherBrokers(): string[] {
    const all = new Set(this.servers.getServers().map(({ listen }) => listen))
    return [...all].filter((address) => address !== this.server.listen)
  }

  /** Whether it may use brokers that it was not given. */
  get discovers(): boolean {
    return !this.#options.ignoreClusterUpdates
  }

  /** Whether `moveTo` has taken it to a broker outside its list. Any reconnect ends that. */
  get isAway(): boolean {
    return this.server === this.#outsider
  }

  /** A second client with the same login, only for one other broker. It does not reconnect. */
  async visit(address: string): Promise<NatsClient> {
    const known = this.servers.getServers().find(({ listen }) => listen === address)
    const visitor = new NatsClient({ ...this.#options, ignoreClusterUpdates: true })
    visitor.options.reconnect = false
    // The first selection ignores changes of the list.
    visitor.servers.selectServer()
    visitor.servers.clear()
    visitor.servers.addServer(address, known?.gossiped ?? true)
    await visitor.dialLoop()
    return visitor
  }

  /** Reconnects, first to this broker. Waits no longer than one attempt may take. */
  async moveTo(address: string): Promise<void> {
    const servers = this.servers.getServers()
    const listed = servers.find(({ listen }) => listen === address)
    const isListed = listed !== undefined
    if (!isListed) this.servers.addServer(address, true)
    const server = listed ?? servers.at(-1)!
    this.#outsider = isListed ? undefined : server
    // The library skips a server that it has dialled a moment ago.
    server.lastConnect = 0
    servers.unshift(...servers.splice(servers.indexOf(server), 1))
    await new Promise<void>((resolve) => {
      this.#arrived = resolve
      setTimeout(resolve, this.#timeouts.attemptMs).unref()
      this.#socket?.destroy()
    })
    if (!isListed) servers.splice(servers.indexOf(server), 1)
  }

  /** Number of bytes waiting to be sent. */
  pendingBytes(): number {
    return this.outbound.size() + (this.#socket?.writableLength ?? 0)
  }

  /** Of the certificates of all known brokers. */
  async brokerExpiries(): Promise<Expiry[]> {
    const servers = this.servers.getServers().map((server) => this.#socketOptions(server))
    return (await Promise.all(servers.map(brokerExpiry))).flat()
  }

  get #socket(): NodeTransport['socket'] | undefined {
    return (this.transport as NodeTransport | undefined)?.socket
  }

  // ---- called by the library

  /** The library would allocate memory outside the heap for each line. `Buffer` takes it from a pool. */
  override sendCommand(line: string | Uint8Array, ...payloads: Uint8Array[]): void {
    super.sendCommand(typeof line === 'string' ? Buffer.from(line) : line, ...payloads)
  }

  /** The same for the bytes of each write, for which the library would also make two promises. */
  #write(): void {
    const { outbound } = this
    if (!this.infoReceived || !this.connected || outbound.size() === 0) return
    const { buffers } = outbound
    const size = outbound.size()
    const parts =
      size > uncopiedBytes * buffers.length ? [...buffers] : [Buffer.concat(buffers, size)]
    outbound.reset()
    const socket = this.#socket
    socket?.cork()
    for (const part of parts) socket?.write(part)
    socket?.uncork()
  }

  /** After each login, which may have another inbox than the last one. */
  override sendSubscriptions(): void {
    for (const subscription of this.subscriptions.all()) {
      const pattern = this.#patterns.get(subscription) ?? subscription.subject
      subscription.subject = this.#inboxes.toBroker(pattern)
    }
    super.sendSubscriptions()
  }

  /**
   * A broker that leaves its cluster or is cut off announces that the others are gone, and the library
   * forgets them just when it needs them. They stay in its list, behind the rest.
   */
  override processInfo(bytes: Uint8Array): void {
    const servers = this.servers.getServers()
    const before = [...servers]
    super.processInfo(bytes)
    const former = before.filter((server) => !servers.includes(server))
    servers.push(...former.slice(0, formerServersMax))
    this.listener?.announced()
  }

  override async dial(server: Server): Promise<void> {
    // Servers of a cluster announce each other, so without this check the library would try those
    // that refuse the login again and again. After the exception it forgets the server.
    if (!this.connectedOnce) {
      if (this.#tried.has(server.listen)) throw this.failures.at(-1)
      this.#tried.add(server.listen)
    }
    const hasUntried = this.servers.getServers().some(({ listen }) => !this.#tried.has(listen))
    const attemptMs = this.#isHurried && hasUntried ? hurriedAttemptMs : this.#timeouts.attemptMs
    this.options.timeout = attemptMs
    const timeouts = { ...this.#timeouts, attemptMs }
    const attempt = new BrokerSocket({ ...this.#socketOptions(server as DialledServer), timeouts })
    this.#attempt = attempt
    try {
      await super.dial(server)
    } catch (thrown) {
      // The library would leave the socket of a slow attempt open.
      attempt.close()
      const error = attempt.explain(thrown as Error)
      if (this.connectedOnce) this.listener?.attemptFailed(error)
      else this.failures.push(error)
      throw error
    }
  }

  /** Adapts the transport that the library has created for an attempt. */
  #adaptTransport(loggedIn: Deferred<void>): Deferred<void> {
    const transport = this.transport as NodeTransport
    const attempt = this.#attempt as BrokerSocket
    transport.connect = async (_, options) => {
      const { socket, greeting } = await attempt.open()
      this.#options.known?.admit(infoIn(greeting))
      this.#recognize(socket)
      // In TLS 1.3, a broker rejects a client's certificate only after the handshake.
      socket.on('error', loggedIn.reject).on('close', () => loggedIn.reject(hungUp(socket)))
      Object.assign(transport, { options, socket, connected: true })
      transport.setupHandlers()
      this.#read(socket, greeting)
    }
    return loggedIn
  }

  /**
   * The token of `meseta up` goes only to its own brokers, so it is looked up for each socket. When that
   * cluster has ended, another user may listen on its port, and must not get this client's messages.
   */
  #recognize({ remoteAddress, remotePort }: Socket): void {
    const local = localClusterAt(`${remoteAddress}:${remotePort}`)
    if (local === undefined && this.#local !== undefined)
      throw new Error('it does not belong to your "meseta up"')
    this.#local = local
  }

  /**
   * Parses bytes as they arrive. The library would pass them through several promises first. After an error it would
   * print that, stop reading and keep the connection.
   */
  #read(socket: Socket, greeting: Buffer): void {
    const { parser } = this
    const parse = (bytes: Buffer) => {
      try {
        if (socket.destroyed) return
        parser.parse(bytes)
        // The library would double its buffer for a message that spans several reads, and copy it each time.
        const { msgBuf, ma } = parser
        if (msgBuf !== undefined) msgBuf.grow(ma.size - msgBuf.length)
      } catch (error) {
        socket.destroy(error as Error)
      }
    }
    socket.removeAllListeners('data').on('data', parse)
    parse(greeting)
  }

  /**
   * A certificate must be valid for the dialled address. Servers that the cluster announced by IP
   * address may also use one for a host name given by the user, because servers of a cluster often
   * share a certificate.
   */
  #socketOptions({ hostname, port, gossiped }: DialledServer): SocketOptions {
    const { tls, hostNames } = this.#options
    const names = gossiped && isIP(hostname) !== 0 ? [hostname, ...hostNames] : [hostname]
    return { host: hostname, port, names, tls, timeouts: this.#timeouts }
  }

  override processError(bytes: Uint8Array): void {
    const text = new TextDecoder().decode(bytes).replace(/^'(.*)'$/s, '$1')
    const denial = parseDenial(text)
    // The library would forget the subscription.
    if (denial !== undefined) {
      this.listener?.denied({ ...denial, subject: this.#inboxes.fromBroker(denial.subject) })
      return
    }
    const error = ProtocolHandler.toError(text)
    if (this.connectError !== undefined) {
      // Ends the attempt at once instead of waiting for its time-out.
      this.connectError(error)
      return
    }
    this.listener?.complained(text)
    if (error.isAuthError()) this.#socket?.destroy()
  }

  /**
   * The library also calls this after each refused login. Every call would wait for the reconnection, and
   * keep the memory of its attempt until then: https://github.com/nats-io/nats.js/issues/433
   */
  override async disconnected(error?: Error): Promise<void> {
    const isReconnecting = this.connectedOnce && this.connectPromise !== null
    if (!isReconnecting) await super.disconnected(error)
  }

  /** Called when the broker does not answer pings. */
  override disconnect(): void {
    this.listener?.silent()
    // The library leaves the broker of its first attempt at the head of the list, and would wait for it again.
    const servers = this.servers.getServers()
    const index = servers.findIndex(({ listen }) => listen === this.server.listen)
    if (index >= 0) servers.push(...servers.splice(index, 1))
    // An orderly end would wait until the broker has accepted all data.
    this.#socket?.destroy()
  }

  override dispatchStatus({ type }: Status): void {
    if (type === Events.Disconnect) this.listener?.disconnected()
    else if (type === Events.Reconnect) {
      this.listener?.reconnected()
      this.#arrived?.()
    }
  }
}

/** The address that the library dials, with more fields than its type has. */
interface DialledServer extends Server {
  /** Announced by the cluster, not given by the user. */
  readonly gossiped: boolean
}

/**
 * The headers as the broker sent them. `message.headers` cannot tell who sent a message: it throws on
 * fields that a client has malformed, and loses the order that sets the broker's field apart from a
 * forged one (callers.ts).
 */
function rawHeaders(message: Msg): Buffer | undefined {
  const { _msg: head, _rdata: bytes } = message as MsgImpl
  return head.hdr > 0 ? Buffer.from(bytes.buffer, bytes.byteOffset, head.hdr) : undefined
}

function libraryOptions(options: NatsClientOptions, inboxes: Inboxes): ConnectionOptions {
  const { name, servers, authenticators, user, pass, token } = options
  const authenticate = buildAuthenticator(
    defined({ authenticator: [...authenticators], user, pass, token }),
  )
  return {
    name,
    servers: options.known?.addresses ?? [...servers],
    noRandomize: options.known !== undefined,
    ignoreClusterUpdates: options.ignoreClusterUpdates,
    authenticator(nonce) {
      const login = authenticate(nonce)
      if (!login || !('jwt' in login)) return login
      const token = readUserToken(login.jwt)
      inboxes.logIn(token)
      // The library also names the key. At each reload, a broker would look for it among the users
      // in its file, and end the connection. Brokers for other tokens may need it.
      const { nkey: _, ...withoutKey } = login
      return token.tags.includes(issuedTag) ? withoutKey : login
    },
    // The library's own resolver uses only name servers, and ignores /etc/hosts.
    resolve: false,
    reconnect: true,
    maxReconnectAttempts: -1,
    pingInterval: options.pingIntervalMs,
    maxPingOut: options.pingsOutstandingMax,
    noAsyncTraces: true,
    // Servers default to true for both, and then confirm each message with a line of its own.
    verbose: false,
    pedantic: false,
  }
}

/**
 * Parses `Permissions Violation for Publish to "a.b"`, `... for Publish with Reply of "a.b"` and
 * `... for Subscription to "a.b"`, which may be followed by a queue group or an id.
 */
function parseDenial(text: string): Denial | undefined {
  const pattern =
    /^Permissions Violation for (Publish|Subscription) (?:to|with Reply of) ("(?:[^"\\]|\\.)*")/i
  const [, operation, quoted] = pattern.exec(text) ?? []
  if (quoted === undefined) return undefined
  return {
    operation: operation?.toLowerCase() === 'publish' ? 'publish' : 'subscribe',
    subject: unquote(quoted),
  }
}

/** Servers quote like Go, which for valid subjects is the same as JSON. */
function unquote(quoted: string): string {
  try {
    return JSON.parse(quoted) as string
  } catch {
    return quoted.slice(1, -1)
  }
}
