/** The contents of a state: its variables, and the positions of their values in the log. */
import { LRUCache } from 'lru-cache'
import { type Failure, failure } from '../../protocol/errors.ts'
import type { Context, Pid } from '../../src/runtime/index.ts'

export interface Variable {
  /** Empty once the variable is expunged. */
  version: string
  /** Positions of its last snapshot and of the later differences, in order, without pending ones. */
  positions: number[]
  /** Size in bytes of the snapshot and of its differences. */
  snapshotBytes: number
  diffBytes: number
  diffs: number
  /** The bytes of the log before its last snapshot, as `StateActor.written` counts them, and those of that entry. */
  offset: number
  entryBytes: number
  /** An append of this variable is under way. */
  inFlight: boolean
  /** Requests that wait for that append. */
  waiting: Operation[]
}

/** A request, and what to do if it cannot be served. */
export interface Operation {
  readonly run: () => void
  readonly fail: (error: Failure) => void
}

export interface StateArgs {
  readonly replica: Pid
  readonly writer: Pid
}

export interface StateActor extends StateArgs {
  /**
   * idle: another node may write. opening: this node is being elected and reads the log. open: it
   * writes.
   */
  phase: 'idle' | 'opening' | 'open'
  /** Counts openings. Results of an earlier one are ignored. */
  term: number
  epoch: number
  /** In the order of their last snapshots, oldest first. */
  readonly variables: Map<string, Variable>
  readonly values: LRUCache<string, Uint8Array>
  /** Requests that wait for the state to open. */
  queue: Operation[]
  /**
   * Requests that wait for a quorum to confirm that no other node writes: those of the current round, and of
   * the next.
   */
  confirming: Operation[] | undefined
  nextToConfirm: Operation[]
  /** Highest epoch of the entries read so far: see protocol/state-records.ts. */
  readEpoch: number
  /** First position of the log, and the last one known to be chosen. */
  begin: number
  chosen: number
  /** Bytes of all entries that this term has read or written, of those it has truncated, and of the last snapshots. */
  written: number
  truncated: number
  live: number
  shortening: boolean
  /** Monotonic time at which a quorum last confirmed that no other node writes. */
  heardMs: number
}

/** Maximum size of the values in memory, bytes. Others are read from the log on request. */
const CACHE_BYTES_MAX = 64 * 1024 * 1024
/** Maximum number of waiting requests. */
const QUEUE_MAX = 10_000

export function newState(args: StateArgs): StateActor {
  return {
    ...args,
    phase: 'idle',
    term: 0,
    epoch: 0,
    variables: new Map(),
    values: new LRUCache({ maxSize: CACHE_BYTES_MAX, sizeCalculation: ({ length }) => length + 1 }),
    queue: [],
    confirming: undefined,
    nextToConfirm: [],
    readEpoch: 0,
    begin: 0,
    chosen: -1,
    written: 0,
    truncated: 0,
    live: 0,
    shortening: false,
    heardMs: 0,
  }
}

export function newVariable(): Variable {
  return {
    version: '',
    positions: [],
    snapshotBytes: 0,
    diffBytes: 0,
    diffs: 0,
    offset: 0,
    entryBytes: 0,
    inFlight: false,
    waiting: [],
  }
}

/** Notes the entry that was counted last as its snapshot. That makes it the youngest variable. */
export function recordSnapshot(
  state: StateActor,
  name: string,
  variable: Variable,
  position: number,
  bytes: number,
): void {
  forget(state, name)
  variable.positions = [position]
  variable.offset = state.written - bytes
  variable.entryBytes = bytes
  state.live += bytes
  state.variables.set(name, variable)
}

export function forget(state: StateActor, name: string): void {
  state.live -= state.variables.get(name)?.entryBytes ?? 0
  state.variables.delete(name)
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

/** Closes the state, whose data may be wrong: all waiting requests fail, and the next request starts afresh. */
export function close(state: StateActor, error: Failure, cx: Context): void {
  const waiting = [...state.queue, ...(state.confirming ?? []), ...state.nextToConfirm]
  for (const variable of state.variables.values()) waiting.push(...variable.waiting)
  state.term++
  state.phase = 'idle'
  state.variables.clear()
  state.values.clear()
  Object.assign(state, { queue: [], confirming: undefined, nextToConfirm: [], shortening: false })
  for (const { fail } of waiting) fail(error)
  cx.log('info', 'closed the state', { why: error.message })
}
