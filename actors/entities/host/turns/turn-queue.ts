/**
 * Decides when the code of entities runs.
 *
 * Turns get a *slice* of 10 ms. Then the host *rests*, and the node serves all else that waits: its
 * replica of the replicated state, its callers' questions, and the replies to its commits. So 5,000
 * turns of 1 ms do not silence the node for 5 s, and a busy node is never taken for a dead one.
 *
 * Each kind of work has a *lane*, a queue of the entities that have such work. The slices go to the
 * lanes in rotation, so no kind of work can stop another. With 100,000 due timers and a stream of
 * requests, each of the two lanes gets every second slice.
 */
import { type Context, Ring } from '../../../../src/runtime/index.ts'

/** A turn is never interrupted, so a slice ends with the first turn that reaches this time. */
const SLICE_MS = 10
/**
 * After a long slice, the host rests for this share of the slice: 10 ms after a turn of 200 ms. A
 * commit takes many short steps, and without the rest each step would wait for another long turn.
 */
const REST_SHARE = 1 / 20
/** A slice of at least 14 ms counts as long. */
const LONG_SLICE_MS = 1.4 * SLICE_MS
/** A node counts as overloaded for this long after a request has timed out before its turn. */
const OVERLOAD_MS = 10_000

/** The lanes that share the slices, in the order of their rotation. */
const SHARING = ['requests', 'mail', 'timers', 'promises'] as const

/**
 * The lane `late` has the requests that are about to time out. It gets only the slices that
 * `requests` does not need, so that an overloaded node works on answers that can still arrive in
 * time.
 */
export type Lane = (typeof SHARING)[number] | 'late'

/** An entity that waits in a lane. */
export interface TurnTaker {
  /**
   * Takes at least one turn, and more while the queue `hasTime`. The taker has left the lane by
   * then, so it must add itself again if work remains.
   */
  takeTurns(lane: Lane): void
}

interface TurnQueueHost {
  readonly cx: Context
  /** `isCongested` says that the replicated state cannot take further commits at present. */
  readonly storage: { readonly isCongested: boolean }
}

export class TurnQueue {
  /** True if work was still waiting at the end of the last `run`. */
  isBehind = false
  readonly #host: TurnQueueHost
  readonly #lanes = {
    requests: new TakerQueue(),
    mail: new TakerQueue(),
    timers: new TakerQueue(),
    promises: new TakerQueue(),
    late: new TakerQueue(),
  }
  readonly #all = Object.values(this.#lanes)
  /** The work from `addFirst`, which runs before all lanes. */
  readonly #first = new Ring<() => void>()
  /** The position in the rotation. Modulo 4, it is the index of the lane that has the slice. */
  #slices = 0
  /** The used part of the present slice. One slice may be spread over several calls of `run`. */
  #spentMs = 0
  /** When the present slice ends, by the monotonic clock. */
  #untilMs = 0
  #isResting = false
  /** When the overload ends unless another request times out, by the monotonic clock. */
  #overloadEndMs = Number.NEGATIVE_INFINITY

  constructor(host: TurnQueueHost) {
    this.#host = host
  }

  /** Whether the present slice has time left. */
  get hasTime(): boolean {
    return this.#host.cx.monotonic() < this.#untilMs
  }

  /**
   * Whether requests have lately timed out before their turns. A node that is only behind may still
   * answer all its requests in time.
   */
  get isOverloaded(): boolean {
    return this.#host.cx.monotonic() < this.#overloadEndMs
  }

  /** Notes that a request has timed out before its turn. */
  noteTimeOut(): void {
    this.#overloadEndMs = this.#host.cx.monotonic() + OVERLOAD_MS
  }

  /** Puts a taker at the end of a lane. A taker that is in the lane already keeps its place. */
  add(lane: Lane, taker: TurnTaker): void {
    this.#lanes[lane].add(taker)
  }

  /** Takes a taker out of a lane. Returns whether the taker was in that lane. */
  remove(lane: Lane, taker: TurnTaker): boolean {
    return this.#lanes[lane].remove(taker)
  }

  /**
   * Queues what follows a commit, ahead of all lanes. The turns of that commit are stored already,
   * and only their effects, such as the answers, are missing.
   */
  addFirst(run: () => void): void {
    this.#first.push(run)
  }

  has(taker: TurnTaker): boolean {
    return this.#all.some(({ members }) => members.has(taker))
  }

  lengthOf(lane: Lane): number {
    return this.#lanes[lane].members.size
  }

  /**
   * Runs waiting work until the slice is used up or nothing can run. The host calls `run` after
   * each of its own messages. If earlier calls have used 7 ms of the slice, this call has 3 ms.
   */
  run(): void {
    if (!this.#isResting && !this.#isEmpty) {
      const { cx } = this.#host
      const startMs = cx.monotonic()
      this.#untilMs = startMs + SLICE_MS - this.#spentMs
      while (this.#runNext() && this.hasTime);
      this.#spentMs += cx.monotonic() - startMs
      if (this.#spentMs >= SLICE_MS) this.#rest()
    }
    this.isBehind = !this.#isEmpty
  }

  get #isEmpty(): boolean {
    return this.#first.size === 0 && this.#all.every(({ members }) => members.size === 0)
  }

  /** Runs one piece of work, and returns whether there was any that could run. */
  #runNext(): boolean {
    const first = this.#first.shift()
    first?.()
    if (first !== undefined) return true
    // No turn runs while its commit could not be sent. A request should wait before its turn, where
    // a time-out costs nothing, and not after the turn, when its work is already done.
    if (this.#host.storage.isCongested) return false
    for (let offset = 0; offset < SHARING.length; offset++) {
      const own = SHARING[(this.#slices + offset) % SHARING.length]!
      const lane = own === 'requests' && this.lengthOf(own) === 0 ? 'late' : own
      const taker = this.#lanes[lane].shift()
      if (taker === undefined) continue
      // The lanes that were skipped are empty, so the rest of the slice belongs to this lane.
      this.#slices += offset
      taker.takeTurns(lane)
      return true
    }
    return false
  }

  /**
   * Ends the slice, and moves the rotation on by one lane. A long slice is followed by a timer, and
   * any other slice by an empty job, which takes no time. Either way, the next slice comes after
   * the messages that have reached the host by then.
   */
  #rest(): void {
    const { cx } = this.#host
    const resume = () => {
      this.#isResting = false
      this.#spentMs = 0
      this.#slices++
    }
    this.#isResting = true
    if (this.#spentMs >= LONG_SLICE_MS) cx.after('rest', REST_SHARE * this.#spentMs, resume)
    else cx.job(async () => {}, resume)
  }
}

/** The takers of one lane: first come, first served, and each taker at most once. */
class TakerQueue {
  readonly members = new Set<TurnTaker>()
  /**
   * An iterator that stays just before the first member. A set keeps the places of deleted members
   * for a while, so after 10,000 shifts a new iterator might have to pass 10,000 empty places.
   */
  #first = this.members.values()

  add(taker: TurnTaker): void {
    this.members.add(taker)
  }

  remove(taker: TurnTaker): boolean {
    if (!this.members.delete(taker)) return false
    // An iterator that never moves keeps every former hash table of its set in memory. A lane that
    // only sees `add` and `remove` would leak, so the iterator is replaced.
    this.#first = this.members.values()
    return true
  }

  shift(): TurnTaker | undefined {
    if (this.members.size === 0) return undefined
    const taker = this.#first.next().value!
    this.members.delete(taker)
    return taker
  }
}
