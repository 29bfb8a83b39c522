/**
 * Keeps track of what is stuck among the entities of this node, for `meseta entity stuck`, which
 * lists it, and for `meseta status`, which counts it.
 * - A *trouble* is found in an entity's record: the record is unreadable, or a timer, message or
 *   promise is failing.
 * - An entity that is set aside gets no turns (crashes.ts).
 * - Mail is stuck if it is held, or if it has waited for a minute (mailbox.ts).
 *
 * This file also remembers the *holders*: the entities whose records hold deferred or failing
 * messages. All of this is only in memory. After a restart, record-sweep.ts finds it again.
 */
import type { EntityAddress, Stuck, Trouble } from '../../../../protocol/entities/index.ts'
import { HAS_READ_ALL } from '../../../../protocol/work/entity-versions.ts'
import { discardedKey } from '../../../../protocol/work/problems.ts'
import type { Context, Pid } from '../../../../src/runtime/index.ts'
import { reportProblems } from '../../../state/index.ts'
import type { Placement } from '../../client/placement.ts'
import { accessTo, reasonOfUnhosted, unhostedIn } from '../../store/listing.ts'
import { addressOf, messageIdOf, sentMsOfMail } from '../../store/record.ts'
import type { Mailbox } from '../mail/mailbox.ts'
import type { Overflow } from '../mail/overflow.ts'
import { type Crashes, reasonOfCrash } from '../turns/crashes.ts'

/**
 * Once a node remembers this many troubles, it ignores those of further entities. So an outage that
 * makes 1,000,000 entities fail shows about 20,000 on each node, and does not fill its memory.
 */
export const TROUBLES_MAX = 20_000
/** The same bound for the holders. */
const HOLDERS_MAX = 50_000
/** The most characters of a reason. */
const REASON_LENGTH_MAX = 400
/** A node's report must stay small, so it counts the discarded messages of only this many types. */
const DISCARDING_TYPES_MAX = 40
/**
 * A made-up address, for which exactly one node is responsible. That node reports the number of
 * given-up messages in the whole replicated state. If all of 3 nodes reported 10 messages, they
 * would add up to 30.
 */
const WHOLE_STATE = { entity: '@', id: '*' }

/**
 * Says that an entity is a holder. Deferred or failing messages alone are not a trouble, but the
 * search for sent messages (sent.ts) must find them.
 */
export const HOLDS_MESSAGES = 'holds messages'
export type Finding = Trouble | typeof HOLDS_MESSAGES

interface TroublesHost {
  readonly cx: Context
  readonly state: Pid
  readonly types: ReadonlyMap<string, unknown>
  readonly placement: Placement
  readonly overflow: Overflow
  readonly crashes: Crashes
  readonly mailboxes: ReadonlyMap<string, Mailbox>
  /** Whether this node, of all nodes, is responsible for reporting on the entity. */
  reportsOn(address: EntityAddress): boolean
}

export class Troubles {
  readonly #host: TroublesHost
  /** The troubles, by the name of their entity. They stay when the entity leaves memory. */
  readonly #known = new Map<string, readonly Trouble[]>()
  /** The number of troubles in `#known`. One entity may have several. */
  #count = 0
  readonly #holders = new Set<string>()
  /** The labels (type names) of stored entities that no node hosts. */
  #unhosted: ReadonlySet<string> = new Set()
  /** The last report, as JSON. */
  #reported = ''

  constructor(host: TroublesHost) {
    this.#host = host
  }

  /** The names of the entities that are unreadable or failing. */
  get names(): string[] {
    return [...this.#known.keys()]
  }

  /** Whether the limit on troubles is reached, so that some troubles may be missing. */
  get isFull(): boolean {
    return this.#count >= TROUBLES_MAX
  }

  /** The entities whose records may hold messages. The entities with troubles come first. */
  get holders(): string[] {
    return [...new Set([...this.#known.keys(), ...this.#holders])]
  }

  /** Whether the limit on holders is reached, so that some holders may be missing. */
  get lacksHolders(): boolean {
    return this.#holders.size >= HOLDERS_MAX
  }

  /** Says why an entity takes no mail at all, or returns undefined if nothing stops its mail. */
  obstacleOf(name: string): string | undefined {
    const crash = this.#host.crashes.setAside.get(name)
    if (crash !== undefined) return `${name} is set aside: ${reasonOfCrash(crash)}`
    const [first] = this.#known.get(name) ?? []
    return first?.kind === 'unreadable' ? `${name} cannot be loaded: ${first.reason}` : undefined
  }

  /** Replaces what is known about an entity. With no findings, the entity is forgotten. */
  note(name: string, findings: readonly Finding[]): void {
    const troubles = findings.filter((each) => each !== HOLDS_MESSAGES)
    if (troubles.length === findings.length) this.#holders.delete(name)
    else if (!this.lacksHolders) this.#holders.add(name)
    this.#count -= this.#known.get(name)?.length ?? 0
    if (troubles.length === 0 || this.isFull) return void this.#known.delete(name)
    this.#known.set(name, troubles.map(shortened))
    this.#count += troubles.length
  }

  /** Forgets the entities that have moved to other nodes. */
  release(): void {
    for (const name of this.holders) if (!this.#host.reportsOn(addressOf(name))) this.note(name, [])
  }

  /**
   * Yields everything that is stuck, except the given-up messages, which an operator reads from the
   * replicated state.
   *
   * Of held mail, only the messages with a reason of their own are listed. If 1 message cannot be
   * taken and 200 wait behind it, the list has 1 entry. Old mail without such a message gives one
   * entry for the whole mailbox.
   */
  *list(): Generator<Stuck> {
    const { cx, mailboxes } = this.#host
    yield* this.#setAside()
    for (const [name, troubles] of this.#known)
      for (const trouble of troubles) yield { to: addressOf(name), ...trouble }
    for (const mailbox of mailboxes.values()) {
      const { address: to, held, oldest } = mailbox
      const causes = [...held].filter(([, { reason }]) => reason !== undefined)
      for (const [variable, { type, sender, reason }] of causes)
        yield shortened({
          to,
          kind: 'old-mail',
          reason: `${type}${sender && ` from ${sender}`} waits: ${reason}`,
          since_ms: sentMsOfMail(variable),
          message: messageIdOf(variable),
          variable,
        })
      if (causes.length > 0 || !mailbox.isOld(cx.monotonic(), cx.now())) continue
      const reason = 'its mail waits, because the entity is stuck or too busy'
      yield { to, kind: 'old-mail', reason, since_ms: sentMsOfMail(oldest) }
    }
  }

  /**
   * Sends the numbers for `meseta status` to this node's actor of the replicated state. An entity
   * counts once, by its first trouble, so an entity with 3 failing timers adds 1 to
   * `entities-failing`.
   * @param hasReadAll the records of this node's share have all been read
   */
  report(hasReadAll: boolean): void {
    const { cx, mailboxes, overflow } = this.#host
    const discarded = [...overflow.discarded].slice(0, DISCARDING_TYPES_MAX)
    const kinds = [...this.#known.values()].map(([first]) => first?.kind)
    const old = [...mailboxes.values()].filter((each) => each.isOld(cx.monotonic(), cx.now()))
    const problems = {
      'entities-unreadable': kinds.filter((kind) => kind === 'unreadable').length,
      'entities-failing': kinds.filter((kind) => kind === 'failing').length,
      'entities-set-aside': this.#setAside().length,
      'entities-old-mail': old.length,
      'entities-given-up': this.#host.reportsOn(WHOLE_STATE) ? overflow.givenUp : 0,
      'entities-short-of-room': overflow.percent.kept,
      'entities-discarding': overflow.percent.yielding,
      'entities-unhosted': this.#unhosted.size,
      [HAS_READ_ALL]: Number(hasReadAll && !this.isFull && 'MESETA_SERVICE' in cx.host.env()),
      ...Object.fromEntries(discarded.map(([label, count]) => [discardedKey(label), count])),
    }
    const text = JSON.stringify(problems)
    // The receiving actor forgets the problems when it restarts. So a report with any problem is
    // sent every time, and only an unchanged report of all zeros is left out.
    if (text !== this.#reported || Object.values(problems).some(Boolean))
      reportProblems(cx, problems)
    this.#reported = text
  }

  /**
   * Looks for stored entities whose label no node hosts, as after `order` was renamed to
   * `purchase`. The timers of such entities do not fire, so each label that is newly found gets a
   * warning.
   */
  findUnhosted(): void {
    const { cx, state, types, placement } = this.#host
    const isHosted = (label: string) => types.has(label) || placement.hostsOf(label).length > 0
    cx.job(
      () => unhostedIn(accessTo(state, cx), isHosted),
      (outcome) => {
        if (!outcome.ok) return
        for (const [label, count] of outcome.value)
          if (!this.#unhosted.has(label)) cx.log('warn', reasonOfUnhosted(label, count))
        this.#unhosted = new Set(outcome.value.keys())
      },
    )
  }

  /** The entities that are set aside, and for which this node is responsible. */
  #setAside(): Stuck[] {
    return [...this.#host.crashes.setAside].flatMap(([name, crash]) => {
      const to = addressOf(name)
      if (!this.#host.reportsOn(to)) return []
      return { to, kind: 'set-aside', reason: reasonOfCrash(crash), since_ms: crash.at_ms }
    })
  }
}

function shortened<T extends Trouble>(trouble: T): T {
  return { ...trouble, reason: trouble.reason.slice(0, REASON_LENGTH_MAX) }
}
