/**
 * Serves the *watchers* of one entity in memory: the callers that follow the entity's *view*, which
 * is what callers may see of its state.
 *
 * A watcher sends a *poll* with a *cursor*, which says what the watcher has seen. The *revision* in
 * the cursor is the stamp of a stored record, and rises with each write. The poll waits here until
 * a commit has news for it, or for about 5 s (`WATCH_HOLD_MS`). The watcher then sends its next
 * poll. So a node keeps nothing for a watcher that is slow or gone, and a poll follows its entity
 * to another node like any request.
 *
 * This copy of the entity may be out of date, if another node has taken the entity over. A
 * successful commit, even an empty one, proves that the copy is current. A poll is answered only
 * once it is *proven* in that way, so a watcher never goes back from revision 12 to revision 10.
 */
import { type Observation, WATCH_HOLD_MS } from '../../../../protocol/entities/index.ts'
import { failure } from '../../../../protocol/errors.ts'
import type { AskError, Context } from '../../../../src/runtime/index.ts'
import { reasonOf } from '../../define/messages.ts'
import { encodeData } from '../../store/data.ts'
import { type Cursor, parseCursor, RecentViews } from '../../store/recent-views.ts'
import type { EntityRecord } from '../../store/record.ts'
import { positionOf } from '../../store/state-index.ts'
import { decoded } from '../inspection/queries.ts'
import { type AnswerBudget, turnedAway } from './back-pressure.ts'
import type { Crashes } from './crashes.ts'
import type { Instance } from './instance.ts'
import type { Request } from './requests.ts'

/** The most polls that wait on one node, for all its entities together. */
const POLLS_MAX = 50_000
/**
 * Each answer earns the entity's watchers a pause of this length, so that many watchers leave time
 * for the entity's own work. See `flush`.
 */
const ANSWER_MS = 2
/** Up to this much pause is forgiven after a quiet time, which is a burst of 100 answers. */
const BURST_MS = 200
/**
 * A commit proves for this long that the copy is current. A poll that comes 3 s after the last
 * commit waits for a new commit.
 */
const PROOF_MS = 2_000

export interface WatchersHost {
  readonly cx: Context
  /** Limits the bytes of the answers that callers have not received yet (back-pressure.ts). */
  readonly answers: AnswerBudget
  readonly crashes: Crashes
  /** The number of waiting polls of all entities on this node. */
  polls: number
}

interface WaitingPoll {
  readonly request: Request
  readonly cursor: Cursor
  /** When the poll is answered even without news, by the monotonic clock. */
  readonly untilMs: number
  /** False until a commit has shown that this copy of the entity is not behind the watcher. */
  isProven: boolean
}

export class Watchers {
  readonly #instance: Instance
  readonly #host: WatchersHost
  readonly #recent = new RecentViews()
  readonly #polls = new Set<WaitingPoll>()
  /** Why the last commit has no view, as when the entity is unreadable or its `view` has thrown. */
  #problem: AskError | undefined
  /** When the last commit succeeded. This time and the next two are of the monotonic clock. */
  #committedMs = Number.NEGATIVE_INFINITY
  /** The end of the pause that the answers so far have earned. */
  #restsUntilMs = Number.NEGATIVE_INFINITY
  /** When the last poll arrived. */
  #polledMs = 0
  #isResting = false

  constructor(instance: Instance, host: WatchersHost) {
    this.#instance = instance
    this.#host = host
  }

  get size(): number {
    return this.#polls.size
  }

  get bytes(): number {
    return this.#recent.bytes
  }

  /** Whether all watchers seem to be gone: no poll waits, and none has arrived for 10 s. */
  get isDeserted(): boolean {
    return this.size === 0 && this.#host.cx.monotonic() > this.#polledMs + 2 * WATCH_HOLD_MS
  }

  /**
   * Takes a poll. The poll is proven at once if the last commit is less than 2 s old, and the
   * cursor is not ahead of this copy. Any other poll waits for a commit: a watcher's first poll,
   * which has no cursor, or a poll with revision 12 when this copy has revision 10.
   * @param revision of the last commit. A new watcher gets the events of all later commits
   * @param afterCommit runs its argument after a commit that has not begun yet
   */
  add(request: Request, revision: number, afterCommit: (effect: () => void) => void): void {
    const host = this.#host
    if (host.polls >= POLLS_MAX) return void this.#deny(request, 'its node has too many watchers')
    const nowMs = host.cx.monotonic()
    const cursor = parseCursor(decoded(request.attempt.body))
    const isRecent = nowMs < this.#committedMs + PROOF_MS
    const isProven = isRecent && cursor !== undefined && cursor.revision <= this.#recent.revision
    const untilMs = nowMs + WATCH_HOLD_MS
    const poll = { request, cursor: cursor ?? { revision }, untilMs, isProven }
    this.#polls.add(poll)
    this.#polledMs = nowMs
    host.polls++
    if (isProven) this.flush([poll])
    else afterCommit(() => (poll.isProven = true))
  }

  /**
   * Takes note of a successful commit, computes the view if the revision is new, and answers polls.
   * @param record the entity's stored value, as it was committed
   */
  committed(record: EntityRecord): void {
    this.#committedMs = this.#host.cx.monotonic()
    this.#problem = this.#instance.problem
    if (!this.#problem && record.stamp !== this.#recent.revision) this.#observe(record)
    this.flush()
  }

  /**
   * Answers the proven polls that have news or an error to report, or have waited long enough.
   *
   * The answers are then paid for with a pause, in which no poll is answered. After a quiet time,
   * 100 answers cost no pause, and 1,000 answers cost 1,000 × 2 ms − 200 ms = 1.8 s. A pause lasts
   * at most 5 s, so that polls do not time out.
   */
  flush(polls: Iterable<WaitingPoll> = this.#polls): void {
    if (this.#isResting) return
    const { cx } = this.#host
    const nowMs = cx.monotonic()
    // Most watchers have the same cursor, and share the encoding of their answer.
    const answers = new Map<string, Uint8Array>()
    for (const poll of polls) {
      const { cursor, isProven, untilMs } = poll
      if (!isProven || !(this.#problem || untilMs <= nowMs || this.#recent.hasNews(cursor)))
        continue
      const key = `${cursor.revision} ${cursor.checksum}`
      if (!answers.has(key)) answers.set(key, this.#answerTo(cursor))
      this.#answer(poll, answers.get(key)!)
      this.#restsUntilMs = Math.max(this.#restsUntilMs, nowMs - BURST_MS) + ANSWER_MS
    }
    if (this.#restsUntilMs <= nowMs) return
    this.#isResting = true
    this.#restsUntilMs = Math.min(this.#restsUntilMs, nowMs + WATCH_HOLD_MS)
    cx.after(`watchers ${this.#instance.name}`, this.#restsUntilMs - nowMs, () => {
      this.#isResting = false
      this.flush()
    })
  }

  /** Refuses all polls. Their watchers poll again, on the node where the entity runs next. */
  refuseAll(reason: string): void {
    for (const { request } of this.#polls) this.#deny(request, reason)
    this.#host.polls -= this.#polls.size
    this.#polls.clear()
  }

  /**
   * Computes the view of a record, and adds it to the recent views. `view` is the user's code, so
   * `crashes.during` notes whom to blame for a hang, and an exception becomes the answer to all
   * polls.
   */
  #observe(record: EntityRecord): void {
    const instance = this.#instance
    const entity = instance.name
    try {
      const view = () => instance.view(record)
      const state = this.#host.crashes.during(entity, `${record.stamp}`, 'its view', view)
      const seen: Observation = { state, ...positionOf(instance, record) }
      this.#recent.add(record, encodeData(seen), seen.isDone)
    } catch (error) {
      this.#problem = failure('ENTITY_FAILED', { entity, turn: 'view', reason: reasonOf(error) })
      this.#host.cx.log('error', this.#problem.message, { entity, stack: (error as Error)?.stack })
    }
  }

  #answerTo(cursor: Cursor): Uint8Array {
    if (this.#problem !== undefined) return encodeData({ ok: false, error: this.#problem })
    return encodeData({ ok: true, value: this.#recent.since(cursor) })
  }

  /** Ends a poll. A watcher that has too many unreceived answers is refused, and polls again. */
  #answer(poll: WaitingPoll, answer: Uint8Array): void {
    const { cx, answers } = this.#host
    const { request } = poll
    this.#polls.delete(poll)
    this.#host.polls--
    if (!answers.hasRoomFor(request.from))
      return void this.#deny(request, 'too many answers are under way')
    // The answer leaves at once, so it is reserved and marked as sent in one go. Its bytes count
    // until the watcher has confirmed that it received them.
    answers.reserve(request.from, answer.length)
    answers.release(request.from, answer.length)
    cx.answer(request.held, answer)
  }

  #deny({ held }: Request, reason: string): void {
    this.#host.cx.deny(held, turnedAway(this.#instance.name, reason))
  }
}
