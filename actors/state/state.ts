/** What the actor of a state knows: its catalog, its term as the log's writer, and the requests that wait. */
import { type Failure, failure } from '../../protocol/errors.ts'
import type { AskError, Context, Pid } from '../../src/runtime/index.ts'
import { Catalog, type KindOf, type Variable } from './catalog.ts'

/** A request, and what to do if it cannot be served. */
export interface Operation {
  readonly run: () => void
  readonly fail: (error: Failure) => void
}

export type Named = readonly [name: string, variable: Variable]

/** What a component tells its state about its variables. */
export interface Hints {
  readonly kindOf: KindOf
  /** The prefixes of committed variables that another node reads soon, so that the writer keeps them in memory. */
  readonly cached: readonly string[]
}

export interface StateArgs extends Hints {
  readonly replica: Pid
  readonly writer: Pid
  readonly follows: boolean
  readonly variablesMax: number
  readonly purgeMs: number
  /** Where its replica is, and how much it may use there. */
  readonly disk: { readonly path: string; readonly bytes: number } | undefined
}

export interface StateActor extends StateArgs {
  /**
   * idle: another node may write. opening: this node is being elected and reads the log. open: it
   * writes.
   */
  phase: 'idle' | 'opening' | 'open'
  /** Counts openings. Results of an earlier one are ignored. */
  term: number
  /** How many it has won. */
  elections: number
  epoch: number
  catalog: Catalog
  /** Whether the catalog has once reached the end of the log. */
  hasCaughtUp: boolean
  /** For how long the disk of its replica had hung when it last asked. */
  stalledMs: number
  /** The monotonic time at which that disk last hung. */
  stalledAtMs: number
  /** The monitor of the replica. */
  monitor: number | undefined
  /** The variables with an append under way, and the requests that wait for it. */
  readonly changing: Map<string, Operation[]>
  /** The number of variables that the appends under way will add. */
  adding: number
  /** The size of the variables that its disk can hold, as last measured. */
  bytesMax: number
  /** Those that read values from the log, each with the first position that it needs. */
  readonly readers: Map<object, number>
  /** By id: the variables of one moment, which somebody reads in pages. */
  readonly snapshots: Map<string, readonly Named[]>
  /** Requests that wait for the state to open. */
  queue: Operation[]
  /**
   * Requests that wait for a quorum to confirm that no other node writes: for the current round, and for
   * the next.
   */
  confirming: Operation[] | undefined
  nextToConfirm: Operation[]
  /** The step of compaction under way: the bytes that requests have written since it began, and those that wait for its end. */
  compacting: { writtenBytes: number; readonly waiting: Operation[] } | undefined
  /** While the log is purged: the position at which it must begin. */
  purgesTo: number | undefined
  /** The time of the timer for the next purge. */
  purgeTimerMs: number | undefined
  readonly startedMs: number
  /** Monotonic time at which a quorum last confirmed that no other node writes. */
  heardMs: number
}

/** The catalog of a writer may end this far before its log, because it takes no truncations. */
export const WRITER_LAG = 16

/** A writer can do without its own disk for so long. It must hand over before its replica stops taking entries. */
export const WRITER_STALLED_MS_MAX = 5_000
/** A disk that has hung must work for so long before its node takes over. It has a backlog, and may hang again. */
const RECOVERY_MS = 10_000

/** Whether the other nodes should choose this one. An election needs its disk. */
export function canServe(state: StateActor, cx: Context): boolean {
  if (!state.hasCaughtUp) return false
  if (state.phase === 'open') return state.stalledMs <= WRITER_STALLED_MS_MAX
  return cx.monotonic() - state.stalledAtMs > RECOVERY_MS
}

/** Maximum number of waiting requests. */
export const QUEUE_MAX = 10_000

export function newState(args: StateArgs, nowMs: number): StateActor {
  return {
    ...args,
    phase: 'idle',
    term: 0,
    elections: 0,
    epoch: 0,
    catalog: new Catalog(0, args.kindOf),
    hasCaughtUp: false,
    stalledMs: 0,
    stalledAtMs: Number.NEGATIVE_INFINITY,
    monitor: undefined,
    changing: new Map(),
    adding: 0,
    bytesMax: Number.POSITIVE_INFINITY,
    readers: new Map(),
    snapshots: new Map(),
    queue: [],
    confirming: undefined,
    nextToConfirm: [],
    compacting: undefined,
    purgesTo: undefined,
    purgeTimerMs: undefined,
    startedMs: nowMs,
    heardMs: 0,
  }
}

export function versionOf({ catalog }: StateActor, name: string): string {
  return catalog.variables.get(name)?.version ?? ''
}

/** Adds a request to a queue, or refuses it if the queue is full. */
export function enqueue(state: StateActor, queue: Operation[], operation: Operation): boolean {
  if (queue.length < QUEUE_MAX) {
    queue.push(operation)
    return true
  }
  const details = { log: state.writer, limit: QUEUE_MAX, what: 'requests from its state' }
  operation.fail(failure('LOG_BUSY', details))
  return false
}

/** Whether the state has been open ever since. */
export function inTerm(state: StateActor): () => boolean {
  const { term } = state
  return () => term === state.term
}

/** Ends the term as the writer: all waiting requests fail, and the next one starts an election. */
export function close(state: StateActor, error: Failure, cx: Context): void {
  const waiting = [...state.queue, ...(state.confirming ?? []), ...state.nextToConfirm]
  for (const operations of new Set(state.changing.values())) waiting.push(...operations)
  waiting.push(...(state.compacting?.waiting ?? []))
  state.term++
  state.phase = 'idle'
  for (const each of [state.changing, state.readers, state.snapshots]) each.clear()
  if (!state.follows) state.catalog = new Catalog(0, state.kindOf)
  Object.assign(state, {
    adding: 0,
    queue: [],
    confirming: undefined,
    nextToConfirm: [],
    compacting: undefined,
    purgesTo: undefined,
  })
  for (const { fail } of waiting) fail(error)
  cx.log('info', 'closed the state', { why: error.message })
}

export function failureOf({ code, message, details }: AskError): Failure {
  return { code, message, details } as Failure
}
