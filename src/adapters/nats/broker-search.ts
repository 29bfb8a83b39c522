/**
 * Takes a connection away from a broker that has lost routes to others. Such a broker still answers
 * pings, and brokers do not relay for each other, so nothing else would end the silence.
 *
 * A reconnect loses messages, so the connection stays until another broker has proved to be better:
 *
 * - For a client of a leader, the leader answers there and not here.
 * - For any other client, it reaches more brokers. A broker announces only those to which it has a
 *   route, so this works with every login.
 *
 * After the first check, nothing is asked while the broker has all its routes, because thousands of
 * nodes would ask.
 */
import { randomUUID } from 'node:crypto'
import type { Denial, NatsClient } from './nats-client.ts'

export interface BrokerSearchOptions {
  /** Only a leader answers requests on it. Any answer counts. */
  readonly subject?: string | undefined
  /** Shortest pause between two checks, ms, plus a random time of up to the same length. Default 5,000. */
  readonly pauseMs?: number
  /** With `ignoreClusterUpdates`: it uses an announced broker only while that is better than the given ones. */
  readonly fallsBack?: boolean
}

const answerMs = 2_000
/** The pause grows to this multiple while no broker has a leader, because each search costs logins. */
const slowest = 6
/** These three are fractions of the pause. Within the first, all brokers notice that one has died. */
const settling = 0.6
const spread = 0.2
const hurried = 0.25
/** A majority that finds nothing better this often stays, until its broker announces another change. */
const searchesMax = 3
/** A minority hurries for this long, in pauses. The others may need an election, and then a new lease for its login. */
const hurryPauses = 4
const question = new TextEncoder().encode('{}')

export class BrokerSearch {
  readonly #client: NatsClient
  readonly #moving: (reason: string) => void
  readonly #pauseMs: number
  readonly #fallsBack: boolean
  #subject: string | undefined
  #timer: NodeJS.Timeout | undefined
  /** The next pause, as a multiple of the usual one. */
  #pace = 1
  /** The number of brokers that its broker reaches, including itself, and the most that any has reached. */
  #reach: number
  #reachMax: number
  #searchesLeft = 0
  /** When its broker last lost a route, by `performance.now()`. */
  #cutMs = Number.NEGATIVE_INFINITY
  /** When it started on a broker that reaches at most half of the known ones. The others may still be electing. */
  #beganCutOffMs = Number.NEGATIVE_INFINITY
  /** The brokers that it may fall back on. */
  readonly #announced = new Set<string>()
  #isChecking = false
  #isOver = false
  /** Ends the pending question to the connection's own broker. */
  #asking: AbortController | undefined

  constructor(client: NatsClient, options: BrokerSearchOptions, moving: (reason: string) => void) {
    this.#client = client
    this.#moving = moving
    this.#subject = options.subject
    this.#pauseMs = options.pauseMs ?? 5_000
    this.#fallsBack = options.fallsBack === true
    this.#reach = reachOf(client)
    this.#reachMax = this.#reach
    this.#noteAnnounced()
  }

  /** Checks now, and then regularly. Resolves after the first check. */
  start(): Promise<void> {
    // A new client may never have heard of the broker that its own has lost.
    const others = this.#others().length
    if (this.#reach <= others) this.#searchesLeft = 1
    // A majority waits with its search, because a visit to a dead broker would delay every start.
    const isCutOff = 2 * this.#reach <= others + 1
    const isUrgent = this.#subject !== undefined || isCutOff
    if (others > 0 && isCutOff) this.#beganCutOffMs = performance.now()
    if (others > 0 && isUrgent) return this.#run(true)
    this.#runAfter(settling)
    return Promise.resolve()
  }

  /** Call this when the broker has announced the others, and after a reconnect. */
  changed(): void {
    const reach = reachOf(this.#client)
    this.#noteAnnounced()
    if (reach === this.#reach) return
    this.#reach = reach
    this.#reachMax = Math.max(this.#reachMax, reach)
    this.#searchesLeft = reach < this.#reachMax ? searchesMax : 0
    if (this.#searchesLeft === 0) return
    this.#pace = hurried
    this.#cutMs = performance.now()
    if (!this.#isChecking)
      this.#runAfter((this.#isMinority ? 0 : settling) + spread * Math.random())
  }

  /** Whether the broker has refused this search's question. Such a login counts brokers instead. */
  takes({ operation, subject }: Denial): boolean {
    if (!this.#asking || operation !== 'publish' || subject !== this.#subject) return false
    this.#subject = undefined
    this.#asking.abort()
    return true
  }

  end(): void {
    this.#isOver = true
    this.#asking?.abort()
    clearTimeout(this.#timer)
  }

  get #isMinority(): boolean {
    return 2 * this.#reach <= this.#reachMax
  }

  #noteAnnounced(): void {
    if (!this.#fallsBack) return
    for (const address of this.#client.info?.connect_urls ?? []) this.#announced.add(address)
  }

  #others(): string[] {
    const client = this.#client
    // A broker knows itself by the address that it announces, which need not be the given one.
    const own = [client.server.listen, `${client.info?.host}:${client.info?.port}`]
    const announced = [...this.#announced].filter((address) => !own.includes(address))
    return [...new Set([...client.otherBrokers(), ...announced])]
  }

  #runAfter(pauses: number): void {
    clearTimeout(this.#timer)
    if (!this.#isOver) this.#timer = setTimeout(() => this.#run(), pauses * this.#pauseMs).unref()
  }

  async #run(isFirst = false): Promise<void> {
    this.#isChecking = true
    const isFine = await this.#check(isFirst).then(
      () => true,
      () => false,
    )
    this.#isChecking = false
    const isRecent = (ms: number) => performance.now() - ms < hurryPauses * this.#pauseMs
    const awaitsElection = !isFine && this.#subject !== undefined && isRecent(this.#beganCutOffMs)
    if (awaitsElection || (isRecent(this.#cutMs) && this.#isMinority)) this.#pace = hurried
    else this.#pace = isFine ? 1 : Math.min(1.5 * this.#pace, slowest)
    this.#runAfter(this.#pace * (1 + Math.random()))
  }

  /** Rejects if it has found no better broker. */
  async #check(isFirst: boolean): Promise<void> {
    const client = this.#client
    const others = this.#others()
    if (client.isAway && (await this.#returnHome())) return
    if (this.#subject === undefined) {
      if (this.#searchesLeft === 0 && !this.#isMinority) return
      this.#searchesLeft = Math.max(0, this.#searchesLeft - 1)
      const reachesMore = async (other: NatsClient) => reachOf(other) > reachOf(client)
      const isUnchanged = this.#watchConnection()
      const address = await this.#find(others, reachesMore)
      if (isUnchanged()) await this.#move('this broker has lost routes to others', address)
    } else {
      const missesBrokers = others.some((each) => !client.info?.connect_urls?.includes(each))
      if (!(isFirst || missesBrokers) || (await this.#mayStay())) return
      const address = await this.#find(others, (other) => this.#hasLeader(other))
      // An election may have ended meanwhile.
      if (!(await this.#mayStay()))
        await this.#move('no leader answers through this broker', address)
    }
  }

  /** Resolves with whether it has moved. */
  async #returnHome(): Promise<boolean> {
    const client = this.#client
    const isAsGood = async (home: NatsClient) =>
      reachOf(home) >= reachOf(client) && (await this.#hasLeader(home))
    const isUnchanged = this.#watchConnection()
    const address = await this.#find(client.otherBrokers(), isAsGood).catch(() => undefined)
    if (address === undefined || !isUnchanged()) return false
    await this.#move('the given broker has its routes again', address)
    return true
  }

  #move(why: string, address: string): Promise<void> {
    this.#moving(`${why}: moving to ${address}`)
    return this.#client.moveTo(address)
  }

  /** Returns a function that tells whether the present connection still holds. */
  #watchConnection(): () => boolean {
    const client = this.#client
    const { transport } = client
    return () => !this.#isOver && client.connected && client.transport === transport
  }

  async #mayStay(): Promise<boolean> {
    const isUnchanged = this.#watchConnection()
    if (!isUnchanged()) return true
    this.#asking = new AbortController()
    const hasLeader = await this.#hasLeader(this.#client, this.#asking.signal)
    this.#asking = undefined
    return hasLeader || this.#subject === undefined || !isUnchanged()
  }

  /** Resolves with the first address whose broker accepts the login and passes the test. */
  #find(addresses: string[], test: (visitor: NatsClient) => Promise<boolean>): Promise<string> {
    const visit = async (address: string) => {
      const visitor = await this.#client.visit(address)
      try {
        if (await test(visitor)) return address
        throw new Error(`${address} is not better`)
      } finally {
        void visitor.close()
      }
    }
    return Promise.any(addresses.map(visit))
  }

  /** True for a client that needs none. */
  async #hasLeader(client: NatsClient, signal?: AbortSignal): Promise<boolean> {
    const subject = this.#subject
    if (subject === undefined) return true
    return new Promise((resolve) => {
      const end = (isAnswered: boolean) => {
        clearTimeout(timer)
        subscription.unsubscribe()
        resolve(isAnswered)
      }
      const inbox = `_INBOX.${randomUUID()}`
      const subscription = client.subscribeTo(inbox, undefined, (answer) =>
        end(!answer.noResponders),
      )
      const timer = setTimeout(end, answerMs, false)
      signal?.addEventListener('abort', () => end(false))
      client.publishTo(subject, question, inbox)
    })
  }
}

function reachOf({ info }: NatsClient): number {
  return info?.connect_urls?.length || 1
}
