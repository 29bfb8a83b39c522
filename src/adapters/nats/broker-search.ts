/**
 * Takes a connection away from a broker that is cut off from the leader. Such a broker still answers
 * pings, and brokers do not relay for each other, so nothing else would end the silence.
 *
 * A reconnect loses messages. So the connection stays until the leader has answered through another
 * broker, which never happens while there is no leader. After the first check, nothing is asked while
 * the broker announces all the others, because thousands of nodes would ask.
 */
import { randomUUID } from 'node:crypto'
import type { Denial, NatsClient } from './nats-client.ts'

export interface LeaderSearchOptions {
  /** Only a leader answers requests on it. Any answer counts. */
  readonly subject: string
  /** Shortest pause between two checks, ms, plus a random time of up to the same length. Default 5,000. */
  readonly pauseMs?: number
}

const answerMs = 2_000
/** The pause grows to this multiple while no broker has a leader, because each search costs logins. */
const slowest = 6
const question = new TextEncoder().encode('{}')

export class LeaderSearch {
  readonly #client: NatsClient
  readonly #options: LeaderSearchOptions
  readonly #moving: (reason: string) => void
  #timer: NodeJS.Timeout | undefined
  #failures = 0
  #isOver = false
  /** Ends the pending question to the connection's own broker. */
  #asking: AbortController | undefined

  constructor(client: NatsClient, options: LeaderSearchOptions, moving: (reason: string) => void) {
    this.#client = client
    this.#options = options
    this.#moving = moving
  }

  /** Checks now, and then regularly. Resolves after the first check. */
  async run(): Promise<void> {
    const isFine = await this.#check().catch(() => false)
    if (this.#isOver) return
    this.#failures = isFine ? 0 : this.#failures + 1
    const pauseMs = (this.#options.pauseMs ?? 5_000) * Math.min(1.5 ** this.#failures, slowest)
    this.#timer = setTimeout(() => void this.run(), pauseMs * (1 + Math.random())).unref()
  }

  /** Whether the broker has refused this search's question. Such a login stays where it is. */
  takes({ operation, subject }: Denial): boolean {
    if (!this.#asking || operation !== 'publish' || subject !== this.#options.subject) return false
    this.end()
    return true
  }

  end(): void {
    this.#isOver = true
    this.#asking?.abort()
    clearTimeout(this.#timer)
  }

  /** Rejects if no broker has a leader. */
  async #check(): Promise<true> {
    const client = this.#client
    // A new client may never have heard of the broker that its own has lost.
    const isFirst = this.#timer === undefined
    const hasCause = isFirst ? client.otherBrokers().length > 0 : client.missesBrokers()
    if (!hasCause || (await this.#mayStay())) return true
    const address = await Promise.any(client.otherBrokers().map((each) => this.#visit(each)))
    // An election may have ended meanwhile.
    if (await this.#mayStay()) return true
    this.#moving(`no leader answers through this broker: moving to ${address}`)
    await client.moveTo(address)
    return true
  }

  async #mayStay(): Promise<boolean> {
    const client = this.#client
    const { transport } = client
    const isUnchanged = () => !this.#isOver && client.connected && client.transport === transport
    if (!isUnchanged()) return true
    this.#asking = new AbortController()
    const hasLeader = await this.#ask(client, this.#asking.signal)
    this.#asking = undefined
    return hasLeader || !isUnchanged()
  }

  /** Resolves with the address if a leader answers there. */
  async #visit(address: string): Promise<string> {
    const visitor = await this.#client.visit(address)
    try {
      if (await this.#ask(visitor)) return address
      throw new Error(`no leader answers through ${address}`)
    } finally {
      void visitor.close()
    }
  }

  #ask(client: NatsClient, signal?: AbortSignal): Promise<boolean> {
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
      client.publishTo(this.#options.subject, question, inbox)
    })
  }
}
