/** A host's requests to its state. Many entities share one request. */

import { type EntityAddress, TIMEOUT_MS_MAX } from '../../../protocol/entities.ts'
import {
  BATCH_BYTES,
  CommitVariables,
  FetchVariables,
  RESTORING,
  type Variable,
} from '../../../protocol/state.ts'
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
} from './record.ts'

/** Longer than a replicated state tries. */
export const stateOptions = { timeoutMs: 45_000 }
/** Numbers of requests under way. One is sent at once, and further ones when they are full. */
const FETCHES_MAX = 4
const COMMITS_MAX = 16
const NAMES_FULL = 256
const ENTITIES_FULL = 48

export interface Loaded {
  readonly version: string
  readonly record: EntityRecord
  readonly pages: Key[][]
  /** Why the record is an empty one in place of the stored one. */
  readonly error?: unknown
}

export interface Commit {
  readonly change: Change
  /** Whether it may add variables. */
  readonly mayGrow: boolean
  readonly done: (version: string) => void
  /** With a text, the change may or may not be stored. With an error, it is not, and a retry would fail too. */
  readonly failed: (why: string | AskError) => void
}

/** The text says why the state has not answered. */
type Fetched = (variable: Variable | string) => void

export class Storage {
  readonly #cx: Context
  readonly #state: Pid
  #wanted: Array<readonly [string, Fetched]> = []
  #fetches = 0
  /** Called when their commit is about to be sent, so that it has all turns until then. */
  readonly #offered = new Ring<() => Commit | undefined>()
  /** The next request. */
  #batch: Commit[] = []
  /** The state had no room for all of these together, so each gets a request of its own. */
  readonly #singles = new Ring<Commit>()
  #commits = 0

  constructor(cx: Context, state: Pid) {
    this.#cx = cx
    this.#state = state
  }

  /** The number of entities that wait for their load or commit to be sent. */
  get backlog(): number {
    return this.#wanted.length + this.#offered.size + this.#singles.size
  }

  /** Whether further commits would only wait. */
  get isCongested(): boolean {
    return this.#commits >= COMMITS_MAX && this.#offered.size >= NAMES_FULL
  }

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

  /** The pages may be of a later moment than the record, but then its first commit fails. */
  load(address: EntityAddress, then: (loaded: Loaded | string) => void): void {
    this.fetch([ENTITY_PREFIX + nameOf(address)], (found) => {
      if (typeof found === 'string') return then(found)
      const { version, value } = found[0]!
      const unreadable = (error: unknown) => ({ version, record: emptyRecord(0), pages: [], error })
      let record: EntityRecord
      try {
        record = value === undefined ? emptyRecord(0) : decodeRecord(value)
      } catch (error) {
        return then(unreadable(error))
      }
      const [first, next] = record.pages
      const names = Array.from({ length: next - first }, (_, at) => pageName(address, first + at))
      this.fetch(names, (stored) => {
        if (typeof stored === 'string') return then(stored)
        let pages: Key[][]
        try {
          pages = stored.map((page) => (page.value === undefined ? [] : decodePage(page.value)))
        } catch (error) {
          return then(unreadable(error))
        }
        then({ version, record, pages })
      })
    })
  }

  commit(take: () => Commit | undefined): void {
    this.#offered.push(take)
  }

  /** Called at the end of each turn of the host. */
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
    this.#cx.ask(this.#state, FetchVariables, { names }, stateOptions, (outcome) => {
      this.#fetches--
      const answered = wanted.splice(0, outcome.ok ? outcome.value.variables.length : names.length)
      this.#wanted = [...wanted, ...this.#wanted]
      for (const [index, [, then]] of answered.entries())
        then(outcome.ok ? outcome.value.variables[index]! : outcome.error.message)
    })
  }

  #nextBatch(): Commit[] {
    const batch: Commit[] = []
    let [bytes, names] = [0, 0]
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

  #sendCommit(batch: readonly Commit[]): void {
    if (batch.length === 0) return
    const changes = batch.map(({ change }) => change)
    invariant(changes.every(expectsRecord), 'each commit expects the version of its record')
    const growing = batch.filter(({ mayGrow }) => mayGrow)
    const excess = Math.min(EXCESS.removal, ...growing.map(({ change }) => change.excess))
    // Frozen, so that it is not copied on its way.
    const body = Object.freeze({
      expect: [{ name: RESTORING, version: '' }, ...changes.flatMap(({ expected }) => expected)],
      store: changes.flatMap(({ stored }) => [...stored].map(([name, value]) => ({ name, value }))),
      expunge: changes.flatMap(({ expunged }) => [...expunged]),
      // After a long freeze, an entity that this creates may have come and gone, together with its receipts.
      until_ms: Math.min(...changes.map(({ sinceMs }) => sinceMs)) + TIMEOUT_MS_MAX,
      excess,
    })
    this.#commits++
    this.#cx.ask(this.#state, CommitVariables, body, stateOptions, (outcome) => {
      this.#commits--
      if (!outcome.ok) {
        const { error } = outcome
        if (error.code === 'STATE_FULL' && growing.length > 0)
          for (const commit of batch) {
            if (!commit.mayGrow || commit.change.excess > excess) this.#batch.push(commit)
            else if (growing.length > 1) this.#singles.push(commit)
            else commit.failed(error)
          }
        // A large change is alone in its batch.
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

  /** The other commits are sent again. */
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

/** The record comes last, after the mail that the turns have taken. */
function expectsRecord({ expected }: Change): boolean {
  return expected.at(-1)?.name.startsWith(ENTITY_PREFIX) === true
}
