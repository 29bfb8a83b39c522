/** What is stuck among the entities of this node, for `meseta entity stuck` and `meseta status`. */
import type { EntityAddress, Stuck, Trouble } from '../../../protocol/entities.ts'
import { CommitVariables, ListVariables, NAMES_MAX } from '../../../protocol/state.ts'
import type { Context, Pid } from '../../../src/runtime/index.ts'
import { reportProblems } from '../../state/index.ts'
import { GIVEN_UP_PREFIX, parseGivenUp, surplusOf } from '../store/given-up.ts'
import { addressOf, messageIdOf, sentMsOfMail } from '../store/record.ts'
import { stateOptions } from '../store/storage.ts'
import { type Crashes, reasonOfCrash } from './crashes.ts'
import type { Mailbox } from './mailbox.ts'

/** A node remembers no further troubles beyond this number. */
const TROUBLES_MAX = 20_000
const REASON_LENGTH_MAX = 400
const LISTED_MAX = 20_000
const TRIM_MS = 1_000

interface Host {
  readonly cx: Context
  readonly state: Pid
  readonly crashes: Crashes
  readonly mailboxes: ReadonlyMap<string, Mailbox>
  reportsOn(address: EntityAddress): boolean
}

export class Troubles {
  readonly #host: Host
  readonly #givenUpMax: number
  /** By the name of their entity. They stay when it leaves memory. */
  readonly #known = new Map<string, readonly Trouble[]>()
  #count = 0
  #givenUp = 0
  #isTrimDue = false
  #reported = ''

  constructor(host: Host, givenUpMax: number) {
    this.#host = host
    this.#givenUpMax = givenUpMax
  }

  /** The entities that are unreadable or failing. */
  get names(): string[] {
    return [...this.#known.keys()]
  }

  /** Replaces what is known about an entity. */
  note(name: string, troubles: readonly Trouble[]): void {
    this.#count -= this.#known.get(name)?.length ?? 0
    if (troubles.length === 0 || this.#count >= TROUBLES_MAX) return void this.#known.delete(name)
    this.#known.set(name, troubles.map(shortened))
    this.#count += troubles.length
  }

  /** Forgets the entities that have moved to other nodes. */
  release(): void {
    for (const name of this.#known.keys())
      if (!this.#host.reportsOn(addressOf(name))) this.note(name, [])
  }

  /** Everything but the given-up messages, which an operator reads from the state. */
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

  report(): void {
    const { cx, mailboxes } = this.#host
    const kinds = [...this.#known.values()].map(([first]) => first?.kind)
    const old = [...mailboxes.values()].filter((each) => each.isOld(cx.monotonic(), cx.now()))
    const problems = {
      'entities-unreadable': kinds.filter((kind) => kind === 'unreadable').length,
      'entities-failing': kinds.filter((kind) => kind === 'failing').length,
      'entities-set-aside': this.#setAside().length,
      'entities-old-mail': old.length,
      'entities-given-up': this.#givenUp,
    }
    const text = JSON.stringify(problems)
    // A state that has restarted has forgotten the problems, so only "none" is not repeated.
    if (text !== this.#reported || Object.values(problems).some(Boolean))
      reportProblems(cx, problems)
    this.#reported = text
  }

  /** Soon counts the given-up messages, and removes the oldest if there are too many. */
  trimGivenUp(): void {
    const { cx, state } = this.#host
    if (this.#isTrimDue) return
    this.#isTrimDue = true
    const range = { prefix: GIVEN_UP_PREFIX, limit: LISTED_MAX }
    cx.after('trim', TRIM_MS, () => {
      this.#isTrimDue = false
      cx.ask(state, ListVariables, range, stateOptions, (listed) => {
        if (listed.ok) this.#trim(listed.value.names)
      })
    })
  }

  #trim(names: readonly string[]): void {
    const { cx, state } = this.#host
    this.#givenUp = names.filter((name) => this.#host.reportsOn(parseGivenUp(name).to)).length
    const surplus = surplusOf(names, this.#givenUpMax)
    if (surplus.length > 0)
      cx.log('warn', `the list of given-up messages is full: discarding ${surplus.length} old ones`)
    while (surplus.length > 0) {
      const expunge = surplus.splice(0, NAMES_MAX)
      cx.ask(state, CommitVariables, { expunge }, stateOptions, () => this.trimGivenUp())
    }
  }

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
