/**
 * The transport port on NATS. In addition to the port's guarantees:
 *
 * - While the broker is away, publications are dropped. A reconnect breaks their order anyway, and a
 *   burst of old messages does more harm than their loss.
 * - At most `pendingBytesMax` (64 MiB) wait to be sent. Beyond that, publications are dropped. The first
 *   drop is reported as status `lost`.
 * - It tries refused credentials a few times, because a broker that reloads also refuses valid ones.
 * - After the first success it reconnects forever, even if the broker refuses the login, because its list
 *   of users may be wrong for a moment. The reason is reported once as status `lost`.
 * - It gives up a silent broker after `pingIntervalMs` * (`pingsOutstandingMax` + 1), by default 6 s, even
 *   if data waits to be sent.
 * - It remembers the brokers that were announced, also when its own broker has lost touch with them.
 * - With a login of `meseta init`, it follows the servers, and refuses those that a restore has replaced.
 * - At the brokers of the user's own `meseta up`, it logs in with that cluster's present token.
 * - It repeats refused subscriptions at each reconnect and every `resubscribeMs`.
 * - If the login has a private inbox, subjects below `_INBOX` stand for that one (inboxes.ts).
 */
import { readFileSync } from 'node:fs'
import { isIP } from 'node:net'
import { setTimeout as pause } from 'node:timers/promises'
import { attempt } from '../../base/attempt.ts'
import { withTimeout } from '../../base/time.ts'
import {
  type Connection,
  type ConnectionStatus,
  type ConnectOptions,
  type Delivery,
  type Expiry,
  type Subscription,
  type Transport,
  TransportError,
} from '../../runtime/ports.ts'
import { addressProblem, demandsTls, hostOf, parseAddress, splitAddresses } from './address.ts'
import { BrokerSearch, type BrokerSearchOptions } from './broker-search.ts'
import { certificatesIn, fileExpiries } from './expiries.ts'
import {
  connectFailed,
  isTemporary,
  isUnreachable,
  mayBeBusy,
  mayBeReload,
  reasonOf,
  worstOf,
} from './failures.ts'
import { KnownBrokers } from './known-brokers.ts'
import { findLocalCluster } from './local-clusters.ts'
import type {
  Authenticator,
  Denial,
  NatsClient,
  NatsClientListener,
  NatsClientOptions,
} from './nats-client.ts'
import { RefusedSubscriptions } from './refused-subscriptions.ts'
import { checkPublication, checkSubscription } from './subject.ts'
import { readUserToken, tokenIn } from './user-token.ts'

export { isUnreachable }

export interface NatsTransportOptions {
  /**
   * Addresses such as `nats://127.0.0.1:4222` or `host:port`, tried in random order. A single
   * `tls://` requires TLS for all of them. One may contain credentials
   * (`nats://user:password@host`, `nats://token@host`), which are used for all. Default:
   * those of the user's `meseta up`, else `127.0.0.1:4222`.
   */
  readonly servers: readonly string[]
  /** Whether to use only `servers`, and not the others that they announce. Default false. */
  readonly ignoreClusterUpdates?: boolean
  /** Leaves a broker that has lost routes to others for a better one. Default: it stays. */
  readonly search?: BrokerSearchOptions
  /** The same as `search`, for a client of a leader. */
  readonly leader?: BrokerSearchOptions & { readonly subject: string }
  readonly user?: string
  readonly pass?: string
  readonly token?: string
  /** Content of a `.creds` file. */
  readonly credentials?: Uint8Array
  /**
   * Path of a `.creds` file, which is read at each login, so that it can be renewed during a
   * connection. If it also contains certificates, TLS is required, and only these authorities are
   * trusted.
   */
  readonly credentialsFile?: string
  /** Seed of an nkey user (`SU...`). */
  readonly nkeySeed?: Uint8Array
  /**
   * Requires TLS. Paths of PEM files, which are read at each login. Without `caFile`, the
   * authorities are those in the credentials file, or else the system's.
   */
  readonly tls?: { readonly caFile?: string; readonly certFile?: string; readonly keyFile?: string }
  /**
   * How long `connect` retries while no server answers, ms. Default 0: each server once, or twice if
   * one seems busy.
   */
  readonly connectTimeoutMs?: number
  /**
   * Maximum duration of one attempt to connect, ms. By default, a server has 2 s to answer and 20 s for
   * the login, or 5 s while others are untried. If none answers in time, `connect` waits 10 s for those
   * that accept the connection.
   */
  readonly attemptTimeoutMs?: number
  /**
   * Pause between attempts to reconnect, ms, plus a random time of up to the same length. Default
   * 250.
   */
  readonly reconnectWaitMs?: number
  /** Default 2,000. */
  readonly pingIntervalMs?: number
  /** Default 2. */
  readonly pingsOutstandingMax?: number
  /** Maximum number of bytes waiting to be sent. Default 64 MiB. */
  readonly pendingBytesMax?: number
  /** How often refused subscriptions are retried, ms. Default 5,000. */
  readonly resubscribeMs?: number
}

/** How long `close` waits for the broker to accept the rest. */
const closeFlushMs = 1_000
const defaultReconnectWaitMs = 250
const defaultTimeouts = { acceptMs: 2_000, greetingMs: 2_000, attemptMs: 20_000 }
const busyGreetingMs = 10_000
/** The brokers of `meseta init` reload whenever a task with a login starts or ends. */
const retriesAfterReload = 3
/** The default limit of a nats-server. */
const defaultMaxPayload = 1_048_576
/** Pauses between the questions to the servers while no broker answers. Thousands may ask. */
const searchMs = { first: 2_000, longest: 15_000 }
/** Number of different reasons reported during one absence of the broker. */
const reasonsToldMax = 5

/**
 * A NATS broker.
 *
 * @example
 * const transport = natsTransport({ servers: ['127.0.0.1:4222'] })
 * const connection = await transport.connect({ name: 'agent-1' })
 */
export function natsTransport(given: NatsTransportOptions): Transport {
  return {
    /** @throws TransportError `CONNECT_FAILED` with the addresses and advice */
    async connect(wanted: ConnectOptions): Promise<Connection> {
      const options = withDefaultServers(given)
      const problem = options.servers.map(addressProblem).find((each) => each !== undefined)
      if (problem !== undefined) throw new TransportError('CONNECT_FAILED', problem)
      const { connectTimeoutMs = 0, reconnectWaitMs = defaultReconnectWaitMs } = options
      // Loaded on demand, because not every command connects.
      const library = await import('./nats-client.ts')
      const ofClient = clientOptions(options, wanted, library)
      const { known } = ofClient
      const deadline = performance.now() + connectTimeoutMs
      let retries = options.credentials || options.credentialsFile ? retriesAfterReload : 0
      for (let isFirst = true; ; isFirst = false) {
        const greetingMs = options.attemptTimeoutMs ?? (isFirst ? undefined : busyGreetingMs)
        try {
          const client = await library.NatsClient.open(ofClient, greetingMs)
          const connection = new NatsTransportConnection(client, options, known)
          // A short command would end before it has noted a new generation.
          await connection.announced()
          await connection.search?.start()
          return connection
        } catch (error) {
          const cause = worstOf(error)
          const patient =
            (isFirst && mayBeBusy(cause)) || performance.now() + reconnectWaitMs < deadline
          if (isUnreachable(cause) && (await known?.search())) continue
          const triesAgain = mayBeReload(cause) ? retries-- > 0 : patient && isTemporary(cause)
          const isSecured = ofClient.tls?.ca !== undefined
          if (!triesAgain)
            throw expiredLogin(options, cause) ?? connectFailed(options.servers, cause, isSecured)
        }
        await pause(reconnectWaitMs)
      }
    },
  }
}

/** The brokers to pass on to a program with another login, which lacks what this one has learned. */
export function presentServers(options: NatsTransportOptions): readonly string[] {
  const learned = knownBrokersOf(options, tlsOf(options))?.learned ?? []
  return learned.length > 0 ? learned.map((address) => `tls://${address}`) : options.servers
}

function knownBrokersOf(
  { credentialsFile, servers, ignoreClusterUpdates }: NatsTransportOptions,
  tls: NatsClientOptions['tls'],
): KnownBrokers | undefined {
  const follows = credentialsFile && tls?.ca && servers.length > 0 && !ignoreClusterUpdates
  return follows ? new KnownBrokers(credentialsFile, servers, () => tls.ca!) : undefined
}

/** A broker refuses an expired login like any other. */
function expiredLogin({ credentialsFile }: NatsTransportOptions, cause: unknown) {
  if (credentialsFile === undefined || isUnreachable(cause)) return undefined
  const { exp } = readUserToken(tokenIn(attempt(() => readFileSync(credentialsFile, 'utf8')) ?? ''))
  if (!exp || exp * 1000 > Date.now()) return undefined
  const message = `the credentials in ${credentialsFile} have expired: get new ones`
  return new TransportError('CONNECT_FAILED', message, { cause })
}

function withDefaultServers(options: NatsTransportOptions): NatsTransportOptions {
  const { servers, user, token, credentials, credentialsFile, nkeySeed, tls } = options
  const hasLogin = [user, token, credentials, credentialsFile, nkeySeed, tls].some(Boolean)
  const local = servers.length > 0 || hasLogin ? undefined : findLocalCluster(undefined)
  if (local === undefined) return options
  const login = local.nats_credentials && { credentialsFile: local.nats_credentials }
  return { ...options, servers: splitAddresses(local.nats_url), ...login }
}

function clientOptions(
  options: NatsTransportOptions,
  { name, credentials: replacement }: ConnectOptions,
  { credsAuthenticator, nkeyAuthenticator }: typeof import('./nats-client.ts'),
): NatsClientOptions {
  const { servers, credentials, credentialsFile, nkeySeed, attemptTimeoutMs: ms } = options
  const addresses = servers.map(parseAddress)
  const given = addresses.find((each) => each.user !== undefined || each.token !== undefined)
  const { user = given?.user, pass = given?.pass, token = given?.token } = options
  const authenticators: Authenticator[] = []
  if (credentials) authenticators.push(credsAuthenticator(credentials))
  if (credentialsFile !== undefined) {
    authenticators.push(renewedCredentials(credentialsFile, credsAuthenticator))
  }
  if (nkeySeed) authenticators.push(nkeyAuthenticator(nkeySeed))
  const tls = tlsOf(options)
  return {
    name,
    servers: addresses.map(({ address }) => address),
    ignoreClusterUpdates: options.ignoreClusterUpdates ?? false,
    known: knownBrokersOf(options, tls),
    authenticators: replacement ? [credsAuthenticator(replacement)] : authenticators,
    user,
    pass,
    token,
    tls,
    hostNames: servers.map(hostOf).filter((host) => isIP(host) === 0),
    timeouts: ms === undefined ? defaultTimeouts : { acceptMs: ms, greetingMs: ms, attemptMs: ms },
    reconnectWaitMs: options.reconnectWaitMs ?? defaultReconnectWaitMs,
    pingIntervalMs: options.pingIntervalMs ?? 2_000,
    pingsOutstandingMax: options.pingsOutstandingMax ?? 2,
  }
}

/**
 * Reads the file at each login. If it is temporarily unusable, the previous credentials are used.
 * @throws TransportError `CONNECT_FAILED` if it cannot be used now
 */
function renewedCredentials(
  path: string,
  credsAuthenticator: (credentials: Uint8Array) => Authenticator,
): Authenticator {
  const read = () => {
    // Editors and stores of secrets change the ends of lines, on which the library depends.
    const text = `${readFileSync(path, 'utf8').replaceAll('\r\n', '\n')}\n`
    const credentials = credsAuthenticator(Buffer.from(text))
    // Checks whether it contains any.
    credentials()
    return credentials
  }
  let last: Authenticator
  try {
    last = read()
  } catch (cause) {
    const message = `the credentials file ${path} cannot be used (${reasonOf(cause)}): give one as "nsc generate creds" writes it`
    throw new TransportError('CONNECT_FAILED', message, { cause })
  }
  return (nonce) => {
    last = attempt(read) ?? last
    return last(nonce)
  }
}

/** Undefined if TLS is not required. `meseta security` puts its authority into credentials files. */
function tlsOf({ tls, credentialsFile, servers }: NatsTransportOptions): NatsClientOptions['tls'] {
  const read = () =>
    credentialsFile ? certificatesIn(readFileSync(credentialsFile, 'utf8')).join('\n') : ''
  let last = read()
  if (last === '') return tls ?? (servers.some(demandsTls) ? {} : undefined)
  return {
    ...tls,
    // Read for each connection, like the login: new credentials may come with a new authority.
    get ca() {
      last = attempt(read) || last
      return last
    },
  }
}

class NatsTransportConnection implements Connection, NatsClientListener {
  readonly search: BrokerSearch | undefined
  readonly #client: NatsClient
  readonly #options: NatsTransportOptions
  readonly #pendingBytesMax: number
  readonly #listeners: Array<(status: ConnectionStatus) => void> = []
  /** Reject the pending flushes. The client never settles them after it has closed. */
  readonly #flushes = new Set<() => void>()
  readonly #refused: RefusedSubscriptions
  readonly #known: KnownBrokers | undefined
  #searching: NodeJS.Timeout | undefined
  #maxPayload = defaultMaxPayload
  #connected = true
  #closing: Promise<void> | undefined
  #ended = false
  #overflowing = false
  /** Reasons reported since the broker went away. */
  readonly #reasonsTold = new Set<string>()

  constructor(client: NatsClient, options: NatsTransportOptions, known?: KnownBrokers) {
    this.#client = client
    this.#known = known
    this.#options = options
    this.#pendingBytesMax = options.pendingBytesMax ?? 64 * 1_048_576
    this.#refused = new RefusedSubscriptions(client, options.resubscribeMs ?? 5_000)
    const moving = (reason: string) => this.#emitLater({ type: 'lost', reason })
    const { search = options.leader } = options
    this.search = search && new BrokerSearch(client, search, moving)
    client.listener = this
    void client.closed.then((error) => this.#end(error ?? undefined))
  }

  /** Limit of the connected server, or of the last one. It may change after a reconnect. */
  get maxPayload(): number {
    this.#maxPayload = this.#client.info?.max_payload ?? this.#maxPayload
    return this.#maxPayload
  }

  get connected(): boolean {
    return this.#connected
  }

  publish(subject: string, data: Uint8Array, reply?: string): void {
    this.#requireOpen()
    checkPublication(subject, data, reply, this.maxPayload)
    if (!this.#connected || !this.#hasRoom(data.length)) return
    this.#client.publishTo(subject, data, reply)
  }

  subscribe(subject: string, handler: (delivery: Delivery) => void, queue?: string): Subscription {
    this.#requireOpen()
    checkSubscription(subject, queue)
    let open = true
    this.#refused.forget(subject)
    const subscription = this.#client.subscribeTo(subject, queue, (delivery) => {
      if (!open || this.#closing) return
      try {
        handler(delivery)
      } catch (thrown) {
        // An exception would end the client's reader, and so the connection.
        this.#emit({ type: 'lost', reason: `handler of ${subject} failed: ${reasonOf(thrown)}` })
      }
    })
    return {
      close() {
        if (!open) return
        open = false
        subscription.unsubscribe()
      },
    }
  }

  async flush(): Promise<void> {
    this.#requireOpen()
    await this.#flush()
  }

  onStatus(listener: (status: ConnectionStatus) => void): void {
    this.#listeners.push(listener)
  }

  pendingBytes(): number {
    return this.#client.pendingBytes()
  }

  stayWhile(isAnswered: (periodMs: number) => Promise<boolean>): void {
    this.search?.stayWhile(isAnswered)
  }

  expiries(): Expiry[] {
    return fileExpiries(this.#options.credentialsFile, this.#options.tls)
  }

  brokerExpiries(): Promise<Expiry[]> {
    return this.#client.brokerExpiries()
  }

  close(): Promise<void> {
    this.#closing ??= this.#ended ? Promise.resolve() : this.#close()
    return this.#closing
  }

  async #close(): Promise<void> {
    if (this.#connected)
      await withTimeout(this.#flush(), globalThis, closeFlushMs).catch(() => undefined)
    await this.#client.close()
    this.#end(undefined)
  }

  #flush(): Promise<void> {
    return new Promise((resolve, reject) => {
      const fail = () => {
        this.#flushes.delete(fail)
        const message = 'the connection was lost before the broker confirmed what was published'
        reject(new TransportError('CONNECTION_CLOSED', message))
      }
      this.#flushes.add(fail)
      this.#client.flush().then(() => {
        this.#flushes.delete(fail)
        resolve()
      }, fail)
    })
  }

  #requireOpen(): void {
    if (this.#closing || this.#client.isClosed()) {
      throw new TransportError('CONNECTION_CLOSED', 'the connection to the broker is closed')
    }
  }

  #hasRoom(bytes: number): boolean {
    const pending = this.pendingBytes()
    if (pending + bytes <= this.#pendingBytesMax) {
      this.#overflowing = false
      return true
    }
    if (!this.#overflowing) {
      this.#overflowing = true
      this.#emit({ type: 'lost', reason: `${pending} bytes wait to be sent: dropping` })
    }
    return false
  }

  // ---- events of the client

  disconnected(): void {
    if (!this.#connected) return
    this.#connected = false
    this.#emitLater({ type: 'disconnected' })
    if (this.#known !== undefined) this.#searchAfter(searchMs.first)
  }

  #searchAfter(ms: number): void {
    const search = async () => {
      this.#searchAfter(Math.min(1.5 * ms, searchMs.longest))
      if ((await this.#known?.search()) && !this.#ended) this.#client.addKnown()
    }
    this.#searching = setTimeout(search, ms * (1 + Math.random())).unref()
  }

  async announced(): Promise<void> {
    const { info } = this.#client
    // Before the login, anybody may have sent it.
    if (!this.#connected || info === undefined) return
    this.search?.changed()
    await this.#known?.learn(info)
  }

  reconnected(): void {
    if (this.#connected) return
    this.#connected = true
    this.#overflowing = false
    this.#reasonsTold.clear()
    clearTimeout(this.#searching)
    void this.announced()
    this.#emitLater({ type: 'reconnected' })
  }

  attemptFailed(error: Error): void {
    // `disconnected` has reported it.
    if (isUnreachable(error) || this.#closing) return
    const reason = reasonOf(error)
    if (this.#reasonsTold.has(reason) || this.#reasonsTold.size >= reasonsToldMax) return
    this.#reasonsTold.add(reason)
    const does = isTemporary(error) ? 'does not complete the login' : 'refuses the connection'
    const what = `the broker ${does} (${reason}): trying until it takes it`
    this.#emitLater({
      type: 'lost',
      reason: what,
      ...(!isTemporary(error) && { broker: 'refused' }),
    })
  }

  denied(denial: Denial): void {
    if (this.search?.takes(denial)) return
    if (denial.operation === 'subscribe' && !this.#refused.add(denial.subject)) return
    this.#emitLater({ type: 'denied', ...denial })
  }

  complained(error: string): void {
    this.#emitLater({ type: 'lost', reason: `the broker reported ${error}`, broker: 'complained' })
  }

  silent(): void {
    this.#emitLater({ type: 'lost', reason: 'the broker does not answer' })
  }

  #end(error: Error | undefined): void {
    if (this.#ended) return
    this.#ended = true
    this.#connected = false
    this.#refused.end()
    this.search?.end()
    clearTimeout(this.#searching)
    for (const fail of [...this.#flushes]) fail()
    this.#emitLater(error ? { type: 'closed', error } : { type: 'closed' })
  }

  /** An exception of a listener must not reach the client. */
  #emitLater(status: ConnectionStatus): void {
    queueMicrotask(() => this.#emit(status))
  }

  #emit(status: ConnectionStatus): void {
    for (const listener of this.#listeners) listener(status)
  }
}
