/**
 * A `Change` collects what some turns of one entity want to store, and what may happen once that is
 * stored. All turns that an entity takes while its previous commit is under way share the next
 * change, and so share one commit.
 *
 * A commit stores and removes (*expunges*) variables of the replicated state, all or none, provided
 * that the *expected* variables still have their versions.
 */
import type { Payload } from '../../../protocol/schemas/message.ts'
import { type CommitVariables, RESTORING } from '../../../protocol/state/index.ts'
import { mebibyte } from '../../../src/base/bytes.ts'

/**
 * A change with this many names or bytes takes no further turn. Both limits leave room in a commit,
 * which may have 4,096 names, because the last turn and the record are added after the check.
 */
const NAMES_MAX = 1_000
const BYTES_MAX = mebibyte
/** The same for emitted events, because the record keeps all events of its last commit. */
const EMITTED_BYTES_MAX = 64 * 1024

/**
 * The shares by which a commit that adds variables may exceed the replicated state's
 * `variablesMax`. An ordinary request has the share 0. With a `variablesMax` of 1,000:
 * - `unasked` work, which nobody waits for, stops at 900 variables, and so leaves room for
 *   requests.
 * - `background` work may go on to 1,100: timers, messages between entities, and requests that
 *   shrink an entity. Such work may be what empties a full replicated state, so it must not stop.
 * - A `removal` may go on to 2,500, and so always fits. A removed entity needs two variables until
 *   its receipts expire, so removing 1,100 entities can need 2,200.
 */
export const EXCESS = { unasked: -0.1, background: 0.1, removal: 1.5 } as const

export class Change {
  /**
   * The commit fails unless each of these variables has this version. An empty version means
   * absent.
   */
  readonly expected: Array<{ readonly name: string; readonly version: string }> = []
  readonly stored = new Map<string, Uint8Array>()
  readonly expunged = new Set<string>()
  /** These functions send the answers and messages of the turns. They run only after the commit. */
  readonly effects: Array<() => void> = []
  /** The encoded events that the turns have emitted, for watchers. */
  readonly emitted: Uint8Array[] = []
  #emittedBytes = 0
  #tallies: Map<string, { readonly name: string; readonly count: number }> | undefined
  /**
   * Whether the record must be written. Otherwise the commit only checks the record's version,
   * which proves that the answers come from the current copy of the entity.
   */
  isWrite = false
  /** The size of the names and values so far. A name that is stored twice counts twice. */
  bytes = 0
  /** The highest share of `EXCESS` that any turn of this change was allowed. */
  excess = 0
  /** When the first turn of this change began. A commit that arrives 5 minutes later is refused. */
  readonly sinceMs: number

  constructor(sinceMs: number) {
    this.sinceMs = sinceMs
  }

  /** Whether another turn may join this change. If not, the turn waits for the next change. */
  get hasRoom(): boolean {
    if (this.#emittedBytes >= EMITTED_BYTES_MAX) return false
    return this.stored.size + this.expunged.size < NAMES_MAX && this.bytes < BYTES_MAX
  }

  /** The variables that count the messages which this change discards, by `LABEL/CAUSE`. */
  get tallies(): Map<string, { readonly name: string; readonly count: number }> {
    this.#tallies ??= new Map()
    return this.#tallies
  }

  /**
   * The change as a request of its own, for a change that no entity makes, such as an operator's
   * retry. The request fails while the replicated state is being restored. storage.ts sends the
   * other changes.
   */
  get request(): Payload<typeof CommitVariables> {
    return {
      expect: [{ name: RESTORING, version: '' }, ...this.expected],
      store: [...this.stored].map(([name, value]) => ({ name, value })),
      expunge: [...this.expunged],
    }
  }

  /** Lets the whole change exceed `variablesMax` by at least this share. */
  allow(excess: number): void {
    this.excess = Math.max(this.excess, excess)
  }

  emit(events: readonly Uint8Array[], bytes: number): void {
    this.emitted.push(...events)
    this.#emittedBytes += bytes
  }

  /** Stores a variable. Of `store` and `expunge` for one name, the later call wins. */
  store(name: string, value: Uint8Array): void {
    this.expunged.delete(name)
    this.stored.set(name, value)
    this.bytes += name.length + value.length
  }

  /**
   * Takes back a `store` of this change. Unlike `expunge`, this removes nothing from the replicated
   * state.
   */
  unstore(name: string): void {
    this.bytes -= name.length + this.stored.get(name)!.length
    this.stored.delete(name)
  }

  expunge(name: string): void {
    this.stored.delete(name)
    this.expunged.add(name)
    this.bytes += name.length
  }
}
