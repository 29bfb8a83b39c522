/**
 * Takes a connection away from a broker that has lost routes to others. Such a broker still answers
 * pings, and brokers do not relay for each other, so nothing else would end the silence.
 *
 * A reconnect loses messages, so the connection stays until another broker has proved to be better:
 *
 * - For a client of a leader, the leader answers there and not here.
 * - For any other client, it reaches more brokers. A broker announces only those to which it has a
 *   route, so this works with every login. A client that only asks stays while it gets answers.
 *
 * After the first check, nothing is asked while the broker has all its routes, because thousands of
 * nodes would ask.
 */
import { randomUUID } from 'node:crypto'
import { withTimeout } from '../../base/time.ts'
import { type Announcement, BrokerCensus } from './broker-census.ts'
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
/** Brokers that are replaced leave their addresses behind. */
const siblingsMax = 64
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
  /** The last announcement of its broker. */
  #last: Announcement | undefined
  /** The most addresses that any of its brokers has announced. */
  #addressesMax: number
  /** Addresses that came or went with one route, the latest first. */
  #siblings: string[][] = []
  /** Whether its broker reaches at most half of all. The addresses give an estimate, and a census corrects it. */
  #isMinority = false
  #isAnswered: ((periodMs: number) => Promise<boolean>) | undefined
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
    this.#last = client.info
    this.#addressesMax = addressesOf(client.info)
    this.#noteAnnounced()
  }

  /** Checks now, and then regularly. Resolves after the first check. */
  start(): Promise<void> {
    // A new client may never have heard of the broker that its own has lost.
    const others = this.#others().length
    const addresses = addressesOf(this.#last)
    if (addresses <= others) this.#searchesLeft = 1
    // A majority waits with its search, because a visit to a dead broker would delay every start.
    const isCutOff = 2 * addresses <= others + 1
    const isUrgent = this.#subject !== undefined || isCutOff
    if (others > 0 && isCutOff) this.#beganCutOffMs = performance.now()
    if (others > 0 && isUrgent) return this.#run(true)
    this.#runAfter(settling)
    return Promise.resolve()
  }

  /** Call this when the broker has announced the others, and after a reconnect. */
  changed(): void {
    const before = this.#last
    const now = this.#client.info
    this.#last = now
    this.#noteAnnounced()
    const isSameBroker = before?.server_id === now?.server_id
    const addresses = addressesOf(now)
    if (isSameBroker && addresses === addressesOf(before)) return
    if (isSameBroker) this.#noteSiblings(before?.connect_urls, now?.connect_urls)
    this.#addressesMax = Math.max(this.#addressesMax, addresses)
    this.#isMinority = 2 * addresses <= this.#addressesMax
    this.#searchesLeft = addresses < this.#addressesMax ? searchesMax : 0
    if (this.#searchesLeft === 0) return
    this.#pace = hurried
    this.#cutMs = performance.now()
    if (!this.#isChecking)
      this.#runAfter((this.#isMinority ? 0 : settling) + spread * Math.random())
  }

  /** See `Connection`. A client of a leader asks that instead. */
  stayWhile(isAnswered: (periodMs: number) => Promise<boolean>): void {
    this.#isAnswered = isAnswered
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

  /** A broker sends a new announcement for each route that opens or closes. */
  #noteSiblings(before: readonly string[] = [], now: readonly string[] = []): void {
    const changed = [...before, ...now].filter(
      (address) => before.includes(address) !== now.includes(address),
    )
    // A broker that has never had a route announces nothing, not even itself.
    if (before.length === 0) return
    this.#siblings = [changed.sort(), ...this.#siblings].slice(0, siblingsMax)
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
    if (client.isAway && (await this.#returnHome())) return
    if (this.#subject === undefined) {
      if (this.#searchesLeft === 0 && !this.#isMinority) return
      this.#searchesLeft = Math.max(0, this.#searchesLeft - 1)
      await this.#leaveForMoreBrokers()
    } else {
      const others = this.#others()
      const missesBrokers = others.some((each) => !client.info?.connect_urls?.includes(each))
      if (!(isFirst || missesBrokers) || (await this.#mayStay())) return
      const address = await this.#find(others, (other) => this.#hasLeader(other))
      // An election may have ended meanwhile.
      if (!(await this.#mayStay()))
        await this.#move('no leader answers through this broker', address)
    }
  }

  /** Rejects if it has found no better broker. */
  async #leaveForMoreBrokers(): Promise<void> {
    const isUnchanged = this.#watchConnection()
    let address = await this.#reachingMore()
    const last = this.#last
    const getsAnswers = async () =>
      isUnchanged() && (await this.#isAnswered?.(performance.now() - this.#cutMs))
    if (await getsAnswers()) {
      // The loss of a further route, or its return, starts another check.
      while (this.#last === last && (await getsAnswers()));
      if (this.#last !== last) return
      if (isUnchanged()) address = await this.#reachingMore()
    }
    if (isUnchanged()) await this.#move('this broker has lost routes to others', address)
  }

  /** The address of a broker that reaches the most, if that is more than its own does. */
  async #reachingMore(): Promise<string> {
    const { own, reaches } = await this.#takeCensus()
    const most = Math.max(...reaches.values())
    const best = [...reaches].find(([, reach]) => reach > own && reach === most)
    if (best === undefined) throw new Error('no broker reaches more')
    return best[0]
  }

  /** The number of brokers that its own reaches, and the same for each other that it may use, the nearest first. */
  async #takeCensus(): Promise<{ own: number; reaches: Map<string, number> }> {
    const client = this.#client
    const others = this.#others()
    const tried = new Set<string>()
    const visited = new Map<string, Announcement>()
    const visit = async (address: string): Promise<void> => {
      if (tried.has(address) || this.#isOver) return
      tried.add(address)
      const visitor = await client.visit(address)
      const { info } = visitor
      void visitor.close()
      if (info !== undefined) visited.set(address, info)
      if (client.discovers || this.#fallsBack)
        await Promise.allSettled(info?.connect_urls?.map(visit) ?? [])
    }
    const visits = Promise.allSettled(others.map(visit))
    // A slow login is no reason to give up, but one slow broker must not hold up the client.
    await withTimeout(visits, globalThis, answerMs)
    if (visited.size === 0) await visits
    const { info } = client
    if (info === undefined) throw new Error('it is not connected')
    const census = new BrokerCensus(info, visited, this.#siblings)
    const own = census.reachOf(info)
    // The census also knows brokers that have been replaced.
    this.#isMinority = 2 * own <= Math.min(census.size, this.#addressesMax)
    const usable = [...visited].filter(
      ([address, { server_id }]) => others.includes(address) && server_id !== info.server_id,
    )
    return { own, reaches: new Map(usable.map(([at, broker]) => [at, census.reachOf(broker)])) }
  }

  /** Resolves with whether it has moved. */
  async #returnHome(): Promise<boolean> {
    const isUnchanged = this.#watchConnection()
    const { own, reaches } = await this.#takeCensus()
    const asGood = this.#client.otherBrokers().filter((home) => (reaches.get(home) ?? 0) >= own)
    const address = await this.#find(asGood, (home) => this.#hasLeader(home)).catch(() => undefined)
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

function addressesOf(broker: Announcement | undefined): number {
  return broker?.connect_urls?.length || 1
}
