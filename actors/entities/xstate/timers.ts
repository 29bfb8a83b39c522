/**
 * XState's scheduler for the time of one turn. XState calls `schedule`, `cancel` and `cancelAll`
 * for `after` transitions and for delayed events.
 *
 * No real timer starts here. restore.ts fills the scheduler from the entity's record, and save.ts
 * writes the timers back. So a timer survives a crash, and its entity need not stay in memory.
 *
 * A timer has a *source*, the actor that has set it, and a *target*, the actor that gets its event.
 * A *spent* timer belongs to an `after` that has fired while its state stayed active, and has no
 * deadline.
 *
 * *New code* is a changed definition of the machine. When it loads an entity, it sets a timer for
 * each `after` of an active state that has none, because it takes that `after` for a new one
 * (fit-timers.ts). A spent timer prevents that. The id of an `after`'s timer begins with `AFTER`.
 */

import { requireDelay, type Turn } from '../define/turn.ts'
import type { Timer } from '../store/record.ts'
import { type Actor, AFTER, activeStates, type Event } from './internals.ts'

export interface Scheduled {
  /**
   * The timer as it is stored. A change replaces this object and never modifies it, because the
   * record shares the object, and must be intact after a turn that throws.
   */
  timer: Timer
  readonly source: Actor
  readonly target: Actor
  /**
   * Present only if this turn has set the timer. save.ts then encodes the event into `timer.event`.
   * An older timer has its event encoded there already, and need not be decoded until it fires.
   */
  readonly event?: Event
}

const NO_BYTES = new Uint8Array()

export class Timers {
  readonly all = new Set<Scheduled>()
  readonly #turn: Turn
  readonly #ended: (actor: Actor) => void

  /** @param ended is called for each actor that ends, whether it finishes, fails or is stopped */
  constructor(turn: Turn, ended: (actor: Actor) => void) {
    this.#turn = turn
    this.#ended = ended
  }

  /**
   * @param delayMs undefined to add a spent timer
   * @param set_ms the time from which the delay counts
   */
  schedule(
    source: Actor,
    target: Actor,
    event: Event,
    delayMs: number | undefined,
    id = this.#turn.cx.newId(),
    set_ms = this.#turn.nowMs,
  ): void {
    this.#forgetId(source, id)
    const timer: Timer = { id, set_ms, event: NO_BYTES }
    // `requireDelay` throws for a delay such as NaN or Infinity, whose deadline could not be
    // stored.
    if (delayMs !== undefined) timer.at_ms = set_ms + requireDelay(delayMs)
    this.all.add({ timer, source, target, event })
  }

  cancel(source: Actor, id: string): void {
    for (const each of this.#cancellable(source)) if (each.timer.id === id) this.all.delete(each)
  }

  /**
   * XState calls this method whenever an actor ends, so the method also reports that end.
   * Uncancellable timers stay, because XState has forgotten them and would let them fire too
   * (`#forgetId`).
   */
  cancelAll(source: Actor): void {
    for (const each of this.#cancellable(source)) this.all.delete(each)
    this.#ended(source)
  }

  /**
   * Removes a timer that is due, and returns it. Undefined if the scheduler does not have the
   * timer.
   *
   * The timer of an `after` stays as a spent timer, until leaving its state cancels it. Example:
   * `after: { 1000: { actions: 'remind' } }` fires, and the state stays active. Without the spent
   * timer, new code would set the timer again, and `remind` would run twice. An uncancellable timer
   * does not stay, because nothing would ever remove it.
   */
  spend(due: Timer): Scheduled | undefined {
    const found = [...this.all].find(({ timer }) => timer === due)
    if (found === undefined) return undefined
    this.all.delete(found)
    this.#forgetId(found.source, due.id)
    // A spent timer has no deadline, and no count or error of earlier turns in which it failed.
    const { at_ms, failures, error, ...timer } = due
    if (due.id.startsWith(AFTER) && !due.is_uncancellable) this.all.add({ ...found, timer })
    return found
  }

  /**
   * Adds a spent timer for each `after` of the actor's active states that has no timer. That
   * happens with a *named delay*, as in `after: { timeout: ... }`, whose time comes from the
   * machine's `delays`. If `timeout` is missing there, or its function returns undefined, XState
   * raises the event at once and schedules nothing. That `after` has fired, so new code must not
   * set it again.
   */
  addSpent(actor: Actor): void {
    for (const { after } of activeStates(actor.getSnapshot()))
      for (const { eventType: type } of after)
        if (!this.#cancellable(actor).some(({ timer }) => timer.id === type))
          this.schedule(actor, actor, { type }, undefined, type)
  }

  /**
   * Frees an id, because XState remembers only one timer for each source and id.
   *
   * Example: a machine sends two delayed events with the id `ping`, and then cancels `ping`. In
   * XState, only the second timer is cancelled, and the first timer still fires. So the first timer
   * becomes uncancellable here. A spent timer has nothing left to fire, and is deleted.
   */
  #forgetId(source: Actor, id: string): void {
    for (const each of this.#cancellable(source)) {
      if (each.timer.id !== id) continue
      if (each.timer.at_ms === undefined) this.all.delete(each)
      else each.timer = { ...each.timer, is_uncancellable: true }
    }
  }

  #cancellable(source: Actor): Scheduled[] {
    const found: Scheduled[] = []
    for (const each of this.all)
      if (each.source === source && !each.timer.is_uncancellable) found.push(each)
    return found
  }
}
