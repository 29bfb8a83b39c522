/**
 * The caller's side of `watch` and `waitFor`, which follow the committed states of an entity.
 *
 * - Each watcher is one call of `watch`.
 * - A *cursor* marks the last update that a watcher has got.
 * - A *poll* is one request for the updates after a cursor. The entity answers as soon as it has
 *   news, or after 5 s (`WATCH_HOLD_MS`) without news.
 * - An *outage* is a time in which the entity does not answer, or cannot be loaded.
 *
 * A watcher polls only when the user's loop wants the next update, so a slow loop holds at most one
 * answer in memory. Watchers with the same cursor share a poll: 1,000 watchers of one entity that
 * all keep up cause one request for each update.
 */
import {
  type EntityAddress,
  type Observation,
  WATCH,
  WATCH_HOLD_MS,
  type WatchAnswer,
} from '../../../protocol/entities/index.ts'
import { failure } from '../../../protocol/errors.ts'
import { CallError } from '../../../src/runtime/index.ts'
import { decodeData } from '../store/data.ts'
import { nameOf } from '../store/record.ts'
import { type Caller, errorOf } from './caller.ts'
import type {
  Condition,
  EntityUpdate,
  OutageListeners,
  WaitOptions,
  WatchOptions,
} from './handles.ts'

/**
 * Each further watcher of a poll delays the next poll by this much, so that many watchers leave the
 * process time for other work. With 1,001 watchers, the pause between polls is 100 ms.
 */
const SHARE_MS = 0.1
/** The pause after a failed poll. */
const RETRY_MS = 1_000
/**
 * An entity answers each poll within about 5 s, even without news. So 10 s of silence is an outage.
 */
const SILENCE_MS = 2 * WATCH_HOLD_MS
/**
 * The errors that a watcher waits through, because an election, a restart or an update of the
 * service ends them. ENTITY_UNREADABLE is among them because, after a revert, the stored state may
 * be too new for the code until the next update.
 */
const outages = new Set([
  'TIMEOUT',
  'NO_ACTOR',
  'MAILBOX_FULL',
  'ENTITY_UNAVAILABLE',
  'ENTITY_UNREADABLE',
  'ENTITY_SET_ASIDE',
])

/** The answer to one poll, decoded once for all watchers that share the poll. */
interface PollResult {
  readonly updates: readonly EntityUpdate[]
  readonly cursor: string
  readonly isDone: boolean
  /** The pause before the next poll (see `SHARE_MS`). */
  readonly restMs: number
}

/** One watcher, while it waits for a poll. */
interface UpdateReader {
  resolve(news: PollResult): void
  reject(error: unknown): void
  report(outage: CallError): void
}

interface SharedPoll {
  readonly readers: Set<UpdateReader>
  /** Aborts the poll's request when the last reader has left. */
  readonly ended: AbortController
  /** The outage that this poll has reported, if any. A reader that joins later is told too. */
  outage?: CallError
}

/**
 * Runs a function with the caller, which sends the requests. If the caller's actor has started, the
 * function runs at once, so that requests are sent in the order of the user's calls.
 */
export type WithCaller = <T>(run: (caller: Caller) => Promise<T>) => Promise<T>

export class Watching {
  readonly #withCaller: WithCaller
  /** The polls under way that further watchers can join, by cursor and id of the entity. */
  readonly #polls = new Map<string, SharedPoll>()

  constructor(withCaller: WithCaller) {
    this.#withCaller = withCaller
  }

  /** Yields the entity's updates, until its machine has finished or the user leaves the loop. */
  watch(to: EntityAddress, options: WatchOptions = {}): AsyncIterableIterator<EntityUpdate> {
    const { signal, after, onOutage, onLive } = options
    let isClosed = false
    // Whether `onLive` was called since the start, or since the last outage.
    let isLive = false
    let leave = (_reason?: unknown): void => {}
    const abort = () => leave(signal?.reason)
    const poll = (last?: PollResult) =>
      new Promise<PollResult>((resolve, reject) => {
        signal?.throwIfAborted()
        signal?.addEventListener('abort', abort)
        const report = (outage: CallError) => {
          isLive = false
          try {
            onOutage?.(outage)
          } catch (error) {
            leave(error)
          }
        }
        const joined = this.#join(to, last, after, { resolve, reject, report })
        leave = joined.leave
        if (joined.outage !== undefined) report(joined.outage)
      }).finally(() => signal?.removeEventListener('abort', abort))
    // The first poll starts now, not when the user's loop begins. So if the user calls `watch` and
    // then sends PAY, the watcher sees the events that PAY emits.
    const first = poll()
    // The user may never read. A failure of the first poll must not be an unhandled rejection then.
    first.catch(() => {})
    async function* read(): AsyncGenerator<EntityUpdate, undefined> {
      try {
        for (let news = await first; ; news = await poll(news)) {
          if (!isLive) onLive?.()
          isLive = true
          for (const update of news.updates) {
            signal?.throwIfAborted()
            yield update
            if (update.isDone) return
          }
          if (news.isDone || isClosed) return
        }
      } catch (error) {
        if (!isClosed) throw error
      }
    }
    const updates = read()
    const end = updates.return.bind(updates)
    // A generator's own `return` would wait until the current poll has brought an update. Leaving
    // the poll first ends the watch at once.
    updates.return = () => {
      isClosed = true
      leave()
      return end(undefined)
    }
    return updates
  }

  /**
   * Resolves with the first view that meets the condition. Rejects with ENTITY_ENDED if the machine
   * finishes without meeting the condition, or if the entity is removed. An entity that does not
   * exist yet is waited for.
   */
  waitFor(
    to: EntityAddress,
    condition: Condition,
    options: WaitOptions & OutageListeners = {},
  ): Promise<unknown> {
    const { signal, onOutage, onLive, timeoutMs = Number.POSITIVE_INFINITY } = options
    const entity = nameOf(to)
    const ended = (how: string) => errorOf(failure('ENTITY_ENDED', { entity, how }))
    return this.#withCaller(async ({ clock }) => {
      if (!(timeoutMs >= 0)) throw new RangeError(`timeoutMs must be 0 or more, not ${timeoutMs}`)
      const updates = this.watch(to, { signal, onOutage, onLive })
      const stop = () => void updates.return?.()
      const timer = Number.isFinite(timeoutMs) ? clock.setTimeout(stop, timeoutMs) : undefined
      let hasExisted = false
      try {
        for await (const update of updates) {
          const exists = update.state !== undefined
          if (exists && meets(update, condition)) return update.state
          if (update.isDone) throw ended(`has finished in ${update.active.at(-1)}`)
          if (hasExisted && !exists) throw ended('was removed')
          hasExisted = exists
        }
      } finally {
        if (timer !== undefined) clock.clearTimeout(timer)
      }
      // Only the timer's `stop` ends the loop without a result or an error.
      throw new CallError('TIMEOUT', `${entity} has not met the condition in ${timeoutMs} ms`, '')
    })
  }

  /**
   * Adds a reader to the poll for its cursor, and starts that poll if none is under way. A
   * watcher's first poll is never shared: a poll that began earlier could miss a turn that the user
   * has already seen answered. The returned `leave` rejects the reader.
   * @param last the answer to the watcher's previous poll. Undefined for the first poll
   * @param after the cursor that the user has given, for the first poll
   */
  #join(
    to: EntityAddress,
    last: PollResult | undefined,
    after: string | undefined,
    reader: UpdateReader,
  ) {
    const key = `${last?.cursor} ${to.id}`
    const shared = this.#polls.get(key)
    const poll: SharedPoll = shared ?? { readers: new Set(), ended: new AbortController() }
    const forget = () => this.#polls.get(key) === poll && this.#polls.delete(key)
    poll.readers.add(reader)
    if (last !== undefined) this.#polls.set(key, poll)
    if (shared === undefined)
      this.#withCaller((caller) => ask(caller, to, last, after, poll))
        .finally(forget)
        .then(
          (news) => {
            for (const each of poll.readers) each.resolve(news)
          },
          (error) => {
            for (const each of poll.readers) each.reject(error)
          },
        )
    const leave = (reason?: unknown): void => {
      reader.reject(reason)
      poll.readers.delete(reader)
      if (poll.readers.size > 0) return
      forget()
      poll.ended.abort()
    }
    return { leave, outage: poll.outage }
  }
}

/**
 * Runs one poll, and repeats the request until the entity answers. A watcher that has reached its
 * entity once waits through any outage, and the readers hear of the outage once. A watcher's first
 * poll throws instead, so that a mistake such as a type that no node hosts is noticed.
 */
async function ask(
  caller: Caller,
  to: EntityAddress,
  last: PollResult | undefined,
  after: string | undefined,
  poll: SharedPoll,
): Promise<PollResult> {
  const { clock } = caller
  const { readers, ended } = poll
  const restMs = last?.restMs ?? 0
  const report = (outage: CallError) => {
    if (poll.outage !== undefined) return
    poll.outage = outage
    for (const reader of readers) reader.report(outage)
  }
  const reportSilence = () =>
    report(new CallError('TIMEOUT', `${nameOf(to)} has not answered for ${SILENCE_MS} ms`, ''))
  const silence = clock.setTimeout(reportSilence, restMs + SILENCE_MS)
  try {
    for (let pauseMs = restMs; ; pauseMs = RETRY_MS) {
      if (pauseMs >= 1) await new Promise<void>((resolve) => clock.setTimeout(resolve, pauseMs))
      try {
        const cursor = last?.cursor ?? after ?? null
        const answer = await caller.ask(to, WATCH, cursor, { signal: ended.signal })
        return newsOf(answer, SHARE_MS * (readers.size - 1))
      } catch (error) {
        if (last === undefined || !outages.has((error as CallError).code)) throw error
        report(error as CallError)
      }
    }
  } finally {
    clock.clearTimeout(silence)
  }
}

function newsOf(answer: WatchAnswer, restMs: number): PollResult {
  const updates = answer.updates.map(({ view, emitted, has_missed, cursor }) => ({
    ...(decodeData(view) as Observation),
    emitted: emitted.map((event) => decodeData(event) as { type: string }),
    hasMissed: has_missed,
    cursor,
  }))
  return { updates, cursor: answer.cursor, isDone: answer.is_done, restMs }
}

/** A string is the path of a state that must be active, such as `open.unpaid`. */
function meets({ state, active, emitted }: EntityUpdate, condition: Condition): boolean {
  return typeof condition === 'string' ? active.includes(condition) : condition(state, emitted)
}
