/**
 * Finds the messages that one entity has sent to other entities, and that are not handled yet. A
 * sender stores nothing about its messages, so that sending stays cheap. The search therefore looks
 * in the three places where a message can be, in the order in which a message passes them
 * (store/stored-messages.ts):
 * - the mailboxes, in which new messages wait;
 * - the receiver's record, if the message is deferred or has failed;
 * - the given-up messages, which are kept for an operator.
 *
 * Reading all records would take too long. So each host names its *holders*: the entities whose
 * records may hold messages. Of 1,000,000 entities with 30 holders, the search reads 30 records.
 *
 * A *gap* is a sentence that tells the user why the result may be incomplete.
 */

import {
  type FindSent,
  ListHolders,
  SENT_LISTED_MAX,
  type SentMessage,
} from '../../../../protocol/entities/history.ts'
import type { EntityAddress } from '../../../../protocol/entities/index.ts'
import type { Payload, Reply } from '../../../../protocol/schemas/message.ts'
import { FetchVariables, ListVariables } from '../../../../protocol/state/index.ts'
import { defined } from '../../../../src/base/defined.ts'
import { type Context, type Outcome, type Pid, parsePid } from '../../../../src/runtime/index.ts'
import type { Placement } from '../../client/placement.ts'
import type { MessageEvent } from '../../define/messages.ts'
import { decodeGivenUp, GIVEN_UP_PREFIX, parseGivenUp } from '../../store/given-up.ts'
import { accessTo, type StateAccess } from '../../store/listing.ts'
import {
  addressOf,
  decodeRecord,
  ENTITY_PREFIX,
  MAIL_PREFIX,
  messageIdOf,
  nameOf,
  receiverOfMail,
  sentMsOfMail,
} from '../../store/record.ts'
import { isMessage } from '../../store/stored-messages.ts'
import type { Mailbox } from '../mail/mailbox.ts'
import { decoded } from './queries.ts'
import type { Troubles } from './troubles.ts'

/** The most variables in one read: few enough that requests hardly notice the search. */
const PAGE_LENGTH = 500
/** How long the search waits for another host. A host that takes longer becomes a gap. */
const HOST_MS = 3_000
/** The most characters of the reason why a message waits or was given up. */
const REASON_LENGTH_MAX = 400

export interface SentHost {
  readonly cx: Context
  readonly state: Pid
  readonly types: ReadonlyMap<string, unknown>
  readonly placement: Placement
  readonly troubles: Troubles
  readonly mailboxes: ReadonlyMap<string, Mailbox>
  /** The set of entities that this node runs has changed, and their records are not yet read. */
  readonly hasNewShare: boolean
  /** The pass that reads the records of all this node's entities (record-sweep.ts). */
  readonly records: { readonly isRunning: boolean }
}

/**
 * Answers a searching host with this node's holders, and with the reasons why the messages in
 * `mail`, a list of variable names, wait. A reason that stops all mail of the receiver, such as an
 * unreadable record, is preferred to the reason of the single message. The list of holders is
 * incomplete while this node has not read all its records, or has too many holders to remember.
 */
export function listHolders(
  { troubles, mailboxes, hasNewShare, records }: SentHost,
  { mail }: Payload<typeof ListHolders>,
): Reply<typeof ListHolders> {
  const reasons = mail.flatMap((variable): Array<[string, string]> => {
    const receiver = nameOf(receiverOfMail(variable))
    const hold = mailboxes.get(receiver)?.held.get(variable)
    const held = hold && (hold.reason ?? 'it waits behind an earlier message of its sender')
    const reason = troubles.obstacleOf(receiver) ?? held
    return reason === undefined ? [] : [[variable, reason.slice(0, REASON_LENGTH_MAX)]]
  })
  const is_incomplete = hasNewShare || records.isRunning || troubles.lacksHolders
  return { holders: troubles.holders, reasons, is_incomplete }
}

/** Searches for the messages of the entity `from`. Each of the three places gets `search_ms`. */
export function findSent(
  host: SentHost,
  { from, search_ms }: Payload<typeof FindSent>,
): Promise<Reply<typeof FindSent>> {
  return new Search(host, from, search_ms).run()
}

/** Returns the next page of names after the name `after`, or the first page for `''`. */
type Pages = (after: string) => Promise<readonly string[]> | readonly string[]

/** One search for the messages of one sender. */
class Search {
  readonly #host: SentHost
  readonly #state: StateAccess
  readonly #sender: string
  readonly #searchMs: number
  readonly #sent: SentMessage[] = []
  readonly #gaps = new Set<string>()
  /** The messages that were found in mailboxes, by their variables. */
  readonly #mail = new Map<string, SentMessage>()

  constructor(host: SentHost, from: EntityAddress, searchMs: number) {
    this.#host = host
    this.#state = accessTo(host.state, host.cx)
    this.#sender = nameOf(from)
    this.#searchMs = searchMs
  }

  async run(): Promise<Reply<typeof FindSent>> {
    const listed =
      (prefix: string): Pages =>
      async (after) =>
        (await this.#state.ask(ListVariables, { prefix, after, limit: PAGE_LENGTH })).names
    await this.#read('waiting messages', listed(MAIL_PREFIX), (name, value) =>
      this.#inMailbox(name, value),
    )
    const records = (await this.#askHosts()).map((name) => ENTITY_PREFIX + name)
    const next: Pages = (after) => records.slice(records.indexOf(after) + 1).slice(0, PAGE_LENGTH)
    await this.#read('entities that hold messages', next, (name, value) =>
      this.#inRecord(name, value),
    )
    await this.#read('given-up messages', listed(GIVEN_UP_PREFIX), (name, value) =>
      this.#givenUp(name, value),
    )
    return { sent: this.#sent, gaps: [...this.#gaps] }
  }

  /**
   * Reads the variables of one place page by page, and calls `visit` for each. The first page is
   * always read. If the time ends after 4 full pages, a gap says that only the first 2,000 were
   * searched. A variable that cannot be decoded becomes a gap too, and the search goes on.
   * @param what names the place in the gaps
   */
  async #read(
    what: string,
    pages: Pages,
    visit: (name: string, value: Uint8Array) => void,
  ): Promise<void> {
    const { cx } = this.#host
    const untilMs = cx.monotonic() + this.#searchMs
    let after = ''
    let count = 0
    for (;;) {
      const names = await pages(after)
      if (names.length === 0) return
      if (count > 0 && cx.monotonic() >= untilMs)
        return void this.#gaps.add(`there was only time to search the first ${count} ${what}`)
      const { variables } = await this.#state.ask(FetchVariables, { names: [...names] })
      for (const [index, { value }] of variables.entries()) {
        try {
          if (value !== undefined) visit(names[index]!, value)
        } catch {
          this.#gaps.add(`some ${what} cannot be read`)
        }
      }
      // A short page is the last page, unless large values have cut its read short.
      if (variables.length === names.length && names.length < PAGE_LENGTH) return
      after = names[variables.length - 1]!
      count += variables.length
    }
  }

  /**
   * Asks every host of this node's types, and returns the names of all their holders. A message in
   * a mailbox for which a host knows a reason changes its kind from `waiting` to `old-mail`.
   */
  async #askHosts(): Promise<string[]> {
    const { cx, types, placement } = this.#host
    const hosts = new Set([...types.keys()].flatMap((label) => placement.hostsOf(label)))
    const body = { mail: [...this.#mail.keys()] }
    const lists = [...hosts].map(async ({ pid }) => {
      const { node } = parsePid(pid)
      const outcome = await new Promise<Outcome<Reply<typeof ListHolders>>>((resolve) =>
        cx.ask(pid, ListHolders, body, { timeoutMs: HOST_MS }, resolve),
      )
      if (!outcome.ok) {
        this.#gaps.add(`${node} does not answer`)
        return []
      }
      const { holders, reasons, is_incomplete } = outcome.value
      if (is_incomplete) this.#gaps.add(`${node} has not checked all its entities`)
      for (const [variable, reason] of reasons)
        Object.assign(this.#mail.get(variable) ?? {}, { kind: 'old-mail', reason })
      return holders
    })
    return [...new Set((await Promise.all(lists)).flat())]
  }

  #inMailbox(name: string, event: Uint8Array): void {
    const added = this.#add(event, () => ({
      to: receiverOfMail(name),
      kind: 'waiting',
      reason: 'its receiver has not got to it yet',
      message: messageIdOf(name),
      since_ms: sentMsOfMail(name),
    }))
    if (added !== undefined) this.#mail.set(name, added)
  }

  /** Adds the messages in a receiver's record. A failed message waits among the record's timers. */
  #inRecord(name: string, value: Uint8Array): void {
    const to = addressOf(name.slice(ENTITY_PREFIX.length))
    const { timers, deferred } = decodeRecord(value)
    for (const timer of timers.filter(isMessage)) {
      const { event, error: reason = '', set_ms: since_ms, failures, at_ms: next_ms } = timer
      this.#add(event, () =>
        defined({
          to,
          kind: 'failing',
          reason,
          message: messageIdOf(timer),
          since_ms,
          failures,
          next_ms,
        }),
      )
    }
    for (const each of deferred) {
      const reason = 'the state of its receiver defers it'
      this.#add(each.event, () => ({ to, kind: 'deferred', reason, message: messageIdOf(each) }))
    }
  }

  #givenUp(name: string, value: Uint8Array): void {
    const { event, reason } = decodeGivenUp(value)
    this.#add(event, () => {
      const { to, stamp } = parseGivenUp(name)
      return {
        to,
        kind: 'given-up',
        reason: reason.slice(0, REASON_LENGTH_MAX),
        message: messageIdOf(name),
        since_ms: Math.floor(stamp / 1000),
      }
    })
  }

  /**
   * Adds an encoded message to the result and returns the new entry, unless the message has another
   * sender. The result has at most 1,000 messages (`SENT_LISTED_MAX`), and any more become a gap.
   */
  #add(event: Uint8Array, describe: () => Omit<SentMessage, 'event'>): SentMessage | undefined {
    const message = decoded(event) as MessageEvent | undefined
    if (message?.from === undefined || nameOf(message.from) !== this.#sender) return undefined
    if (this.#sent.length >= SENT_LISTED_MAX)
      return void this.#gaps.add(`it has more than these ${SENT_LISTED_MAX}`)
    this.#sent.push({ ...describe(), event: message.type })
    return this.#sent.at(-1)
  }
}
