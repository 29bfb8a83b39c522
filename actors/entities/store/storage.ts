/**
 * Sends the loads and commits of a node's entities to the replicated state, and lets many entities
 * share one request.
 *
 * A *batch* is the commits that share a request.
 *
 * The replicated state applies a batch as a whole or not at all. If one entity's commit spoils a
 * batch, this class fails that commit, and sends the others again.
 */

import { type EntityAddress, TIMEOUT_MS_MAX } from '../../../protocol/entities/index.ts'
import {
  BATCH_BYTES,
  CommitVariables,
  FetchVariables,
  RESTORING,
  type Variable,
} from '../../../protocol/state/index.ts'
import { invariant } from '../../../src/base/invariant.ts'
import { type AskError, type Context, type Pid, Ring } from '../../../src/runtime/index.ts'
import { type Change, EXCESS } from './change.ts'
import {
  decodePage,
  decodeRecord,
  ENTITY_PREFIX,
  type EntityRecord,
  emptyRecord,
  type Key,
  nameOf,
  pageName,
  VALUE_IS_LOST,
} from './record.ts'

/** The time-out is longer than the replicated state keeps trying, so its own error comes first. */
export const stateOptions = { timeoutMs: 45_000 }
/** The most requests of each kind that are under way at once. */
const FETCHES_MAX = 4
const COMMITS_MAX = 16
/** The most names that one fetch reads, or that a batch of several commits expects. */
const NAMES_FULL = 256
/**
 * This many waiting commits are worth a further request, while another is under way (see `flush`).
 */
const ENTITIES_FULL = 48

export interface Loaded {
  /** The version of the record's variable. Empty if the variable does not exist. */
  readonly version: string
  readonly record: EntityRecord
  /** The pages of the entity's idempotency keys, oldest first. */
  readonly pages: Key[][]
  /** Set if the stored record or a page could not be decoded. `record` is then an empty record. */
  readonly error?: unknown
}

export interface Commit {
  readonly change: Change
  /**
   * Whether the commit may add variables. Only such a commit is blamed for a full replicated state.
   */
  readonly mayGrow: boolean
  /** Gets the new version of the stored variables. */
  readonly done: (version: string) => void
  /**
   * With a string, the change may or may not be stored. With an error, the change is not stored,
   * and sending it again would fail too.
   */
  readonly failed: (why: string | AskError) => void
}

/** Gets the variable, or a string that says why the replicated state has not answered. */
type Fetched = (variable: Variable | string) => void

export class Storage {
  readonly #cx: Context
  readonly #state: Pid
  /** The names that wait to be fetched, oldest first. */
  #wanted: Array<readonly [string, Fetched]> = []
  /** The number of fetches under way. */
  #fetches = 0
  /**
   * A function for each entity that wants to commit. The function is called only when its batch is
   * formed, so the commit includes all turns that the entity takes until then.
   */
  readonly #offered = new Ring<() => Commit | undefined>()
  /**
   * Finished commits that go first into the next batch: they did not fit, or must be sent again.
   */
  #batch: Commit[] = []
  /**
   * The replicated state had no room for these commits together, so each gets a request of its own.
   */
  readonly #singles = new Ring<Commit>()
  /** The number of batches under way. */
  #commits = 0

  constructor(cx: Context, state: Pid) {
    this.#cx = cx
    this.#state = state
  }

  /**
   * The number of fetches and commits that wait to be sent. Background work pauses while this is
   * high.
   */
  get backlog(): number {
    return this.#wanted.length + this.#offered.size + this.#singles.size
  }

  /**
   * Whether 16 batches are under way and 256 entities wait, so that further turns would only queue
   * up.
   */
  get isCongested(): boolean {
    return this.#commits >= COMMITS_MAX && this.#offered.size >= NAMES_FULL
  }

  /**
   * Reads variables. Calls `then` once: with all variables in the order of `names`, or with the
   * first failure.
   */
  fetch(names: readonly string[], then: (variables: Variable[] | string) => void): void {
    const variables: Variable[] = []
    let left = names.length
    if (left === 0) then(variables)
    for (const [index, name] of names.entries()) {
      const fetched: Fetched = (variable) => {
        if (left <= 0) return
        if (typeof variable === 'string') {
          left = 0
          then(variable)
        } else {
          variables[index] = variable
          if (--left === 0) then(variables)
        }
      }
      this.#wanted.push([name, fetched])
    }
  }

  /**
   * Reads an entity's record, and then its pages of keys. Another node may commit between the two
   * reads, so the pages may be newer than the record, or gone. That is safe: the record's version
   * is outdated then, so the first commit of this copy fails.
   */
  load(address: EntityAddress, then: (loaded: Loaded | string) => void): void {
    this.fetch([ENTITY_PREFIX + nameOf(address)], (found) => {
      if (typeof found === 'string') return then(found)
      const loaded = loadedOf(found[0]!)
      if (loaded.error !== undefined) return then(loaded)
      const { version, record } = loaded
      const [first, next] = record.pages
      const names = Array.from({ length: next - first }, (_, at) => pageName(address, first + at))
      this.fetch(names, (stored) => {
        if (typeof stored === 'string') return then(stored)
        let pages: Key[][]
        try {
          pages = stored.map(contentOf).map((page) => (page === undefined ? [] : decodePage(page)))
        } catch (error) {
          return then(unreadable(version, error))
        }
        then({ version, record, pages })
      })
    })
  }

  /**
   * Queues a commit. `take` is called when its batch is formed, and may return undefined to
   * withdraw.
   */
  commit(take: () => Commit | undefined): void {
    this.#offered.push(take)
  }

  /**
   * Sends what waits. The host calls this method at the end of each of its own turns.
   *
   * If no request of a kind is under way, even a single item is sent, so a quiet node adds no
   * delay. Otherwise only a full request is sent. Example: one batch is under way, and 10 entities
   * want to commit. They wait until that batch is answered, or until 48 entities wait.
   */
  flush(): void {
    const isWorthIt = (length: number, underWay: number, full: number) =>
      length >= (underWay === 0 ? 1 : full)
    while (this.#fetches < FETCHES_MAX && isWorthIt(this.#wanted.length, this.#fetches, NAMES_FULL))
      this.#sendFetch(this.#wanted.splice(0, NAMES_FULL))
    while (this.#commits < COMMITS_MAX && this.#singles.size > 0)
      this.#sendCommit([this.#singles.shift()!])
    while (this.#commits < COMMITS_MAX) {
      if (!isWorthIt(this.#batch.length + this.#offered.size, this.#commits, ENTITIES_FULL)) return
      this.#sendCommit(this.#nextBatch())
    }
  }

  #sendFetch(wanted: Array<readonly [string, Fetched]>): void {
    const names = wanted.map(([name]) => name)
    this.#fetches++
    const request = { names, allows_unreadable: true }
    this.#cx.ask(this.#state, FetchVariables, request, stateOptions, (outcome) => {
      this.#fetches--
      // The replicated state may answer only the first names, if their values are large. The other
      // names go back to the front of the queue. A failure goes to all names.
      const answered = wanted.splice(0, outcome.ok ? outcome.value.variables.length : names.length)
      this.#wanted = [...wanted, ...this.#wanted]
      for (const [index, [, then]] of answered.entries())
        then(outcome.ok ? outcome.value.variables[index]! : outcome.error.message)
    })
  }

  /**
   * Takes commits, oldest first, up to 64 KiB and 256 expected names. The first commit is always
   * taken, so a commit of 500 KiB is a batch of its own.
   */
  #nextBatch(): Commit[] {
    const batch: Commit[] = []
    let bytes = 0
    let names = 0
    while (this.#batch.length + this.#offered.size > 0) {
      const commit = this.#batch.shift() ?? this.#offered.shift()?.()
      if (commit === undefined) continue
      bytes += commit.change.bytes
      names += commit.change.expected.length
      if (batch.length > 0 && (bytes > BATCH_BYTES || names > NAMES_FULL)) {
        this.#batch.unshift(commit)
        break
      }
      batch.push(commit)
    }
    return batch
  }

  /** Sends one batch, and tells each commit its result or queues the commit again. */
  #sendCommit(batch: readonly Commit[]): void {
    if (batch.length === 0) return
    const changes = batch.map(({ change }) => change)
    invariant(changes.every(expectsRecord), 'each commit expects the version of its record')
    const growing = batch.filter(({ mayGrow }) => mayGrow)
    // `excess` is the share by which a commit may exceed the replicated state's limit of variables
    // (change.ts). A request has only one such number, so the strictest of the growing commits
    // decides.
    const excess = Math.min(EXCESS.removal, ...growing.map(({ change }) => change.excess))
    // The runtime copies a message within a node unless the message is frozen.
    const body = Object.freeze({
      // The variable RESTORING must not exist, because a replicated state that is being restored is
      // incomplete.
      expect: [{ name: RESTORING, version: '' }, ...changes.flatMap(({ expected }) => expected)],
      store: changes.flatMap(({ stored }) => [...stored].map(([name, value]) => ({ name, value }))),
      expunge: changes.flatMap(({ expunged }) => [...expunged]),
      // The replicated state ignores the request 5 minutes after its oldest turn. Suppose that this
      // node freezes while it creates an entity. Other nodes may create and remove that entity, and
      // 10 minutes later its record is gone. The expected version "absent" would then hold again.
      until_ms: Math.min(...changes.map(({ sinceMs }) => sinceMs)) + TIMEOUT_MS_MAX,
      excess,
    })
    this.#commits++
    this.#cx.ask(this.#state, CommitVariables, body, stateOptions, (outcome) => {
      this.#commits--
      if (!outcome.ok) {
        const { error } = outcome
        // A commit fails for lack of room only if it was the one growing commit of its batch.
        // Example: A and B grow with the excess 0, C grows with 0.1, and D does not grow. C and D
        // go into the next batch, while A and B are each sent alone.
        if (error.code === 'STATE_FULL' && growing.length > 0)
          for (const commit of batch) {
            if (!commit.mayGrow || commit.change.excess > excess) this.#batch.push(commit)
            else if (growing.length > 1) this.#singles.push(commit)
            else commit.failed(error)
          }
        // Any other error fails the whole batch. TOO_LARGE is final, and hits no other entity,
        // because a large change is alone in its batch.
        else this.#blame(batch, () => true, error.code === 'TOO_LARGE' ? error : error.message)
        return
      }
      const conflicts = new Set(outcome.value.conflicts)
      const hasConflict = ({ change }: Commit) =>
        change.expected.some(({ name }) => conflicts.has(name))
      if (conflicts.size === 0) for (const { done } of batch) done(outcome.value.version)
      else if (conflicts.has(RESTORING))
        this.#blame(batch, () => true, 'its state is being restored')
      else this.#blame(batch, hasConflict, 'another node has changed it')
    })
  }

  /** Fails the commits that are to blame, and queues the other commits of the batch again. */
  #blame(
    batch: readonly Commit[],
    isToBlame: (commit: Commit) => boolean,
    why: string | AskError,
  ): void {
    for (const commit of batch) {
      if (isToBlame(commit)) commit.failed(why)
      else this.#batch.push(commit)
    }
  }
}

/**
 * Whether a change expects its record. The record is expected last, after the messages that were
 * taken.
 */
function expectsRecord({ expected }: Change): boolean {
  return expected.at(-1)?.name.startsWith(ENTITY_PREFIX) === true
}

/** An entity's record as it was fetched, without its pages. */
export function loadedOf(variable: Variable): Loaded {
  const { version } = variable
  try {
    const value = contentOf(variable)
    return { version, record: value ? decodeRecord(value) : emptyRecord(0), pages: [] }
  } catch (error) {
    return unreadable(version, error)
  }
}

function unreadable(version: string, error: unknown): Loaded {
  return { version, record: emptyRecord(0), pages: [], error }
}

/** Undefined if the variable does not exist. @throws Error if it is unreadable */
function contentOf({ value, is_unreadable }: Variable): Uint8Array | undefined {
  if (is_unreadable) throw new Error(VALUE_IS_LOST)
  return value
}
