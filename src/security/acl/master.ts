/**
 * The teams and rules of the leading master, for components that decide in its place: the scheduler
 * of services and gateways. While no master answers, the last known ones apply. Before the first
 * answer there are none to apply, and logins are refused.
 */

import type { Policy } from '../../../protocol/access/teams.ts'
import { type Failure, fail } from '../../../protocol/errors.ts'
import type { GetAcls } from '../../../protocol/operator/index.ts'
import { ok, type Result } from '../../../protocol/result.ts'
import type { Reply } from '../../../protocol/schemas/message.ts'
import { type AclDocument, aclsOfPolicy } from './policy.ts'
import type { Acls } from './rules.ts'

type Answer = Result<Reply<typeof GetAcls>, Failure>
type Reader = (acls: Result<Acls, Failure>) => void

/** How long callers may wait for a master. Their own clients give up after a few seconds. */
export const aclsTimeoutMs = 2000
/** How long a change may take to apply, except for `readCurrent`. */
const keptMs = 500

export class MasterAcls {
  readonly #ask: (then: (answer: Answer) => void) => void
  readonly #nowMs: () => number
  readonly #own: AclDocument | undefined
  /** `isTooLate`: it came after the open request was sent, and needs a later answer. */
  #waiting: Array<{ readonly reader: Reader; readonly isTooLate: boolean }> = []
  #known: { readonly text: string; readonly acls: Acls } | undefined
  #last = { atMs: Number.NEGATIVE_INFINITY, ok: false }

  /**
   * @param ask sends GET_ACLS
   * @param nowMs monotonic
   * @param own the node's `--acls`
   */
  constructor(
    ask: (then: (answer: Answer) => void) => void,
    nowMs: () => number,
    own?: AclDocument,
  ) {
    this.#own = own
    this.#ask = ask
    this.#nowMs = nowMs
  }

  /** The same object as long as the document is the same. */
  get known(): Acls | undefined {
    return this.#known?.acls
  }

  /** Calls readers in the order in which they came, now or later. */
  read(reader: Reader): void {
    this.#read(reader, false)
  }

  /** Like `read`, but with every change that the master has confirmed so far. For decisions that are stored. */
  readCurrent(reader: Reader): void {
    this.#read(reader, true)
  }

  #read(reader: Reader, isCurrent: boolean): void {
    const { known } = this
    const isKept = this.#nowMs() - this.#last.atMs < keptMs && !(isCurrent && this.#last.ok)
    if (this.#waiting.length > 0) this.#waiting.push({ reader, isTooLate: isCurrent })
    else if (known !== undefined && isKept) reader(ok(known))
    else this.#askFor([reader])
  }

  #askFor(readers: readonly Reader[]): void {
    this.#waiting = readers.map((reader) => ({ reader, isTooLate: false }))
    if (readers.length > 0) this.#ask((answer) => this.#answered(answer))
  }

  #answered(answer: Answer): void {
    this.#last = { atMs: this.#nowMs(), ok: answer.ok }
    const acls = this.#aclsIn(answer)
    // Nobody waits twice for a master that does not answer.
    const late = answer.ok ? this.#waiting.findIndex(({ isTooLate }) => isTooLate) : -1
    const readers = this.#waiting.map(({ reader }) => reader)
    this.#askFor(late < 0 ? [] : readers.splice(late))
    for (const reader of readers) reader(acls)
  }

  #aclsIn(answer: Answer): Result<Acls, Failure> {
    if (answer.ok) return this.#adopt(answer.value.get_acls.policy)
    return this.#known === undefined ? answer : ok(this.#known.acls)
  }

  #adopt(policy: Policy): Result<Acls, Failure> {
    const text = JSON.stringify(policy)
    if (this.#known?.text === text) return ok(this.#known.acls)
    const acls = aclsOfPolicy(policy, this.#own)
    if (!acls.ok) return fail('INVALID_REPLY', { problem: `acls: ${acls.error}` })
    this.#known = { text, acls: acls.value }
    return acls
  }
}
