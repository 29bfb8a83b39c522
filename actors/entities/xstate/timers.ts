/** XState's scheduler for the time of one turn. It keeps its timers in the record of the entity. */

import { requireDelay, type Turn } from '../define/turn.ts'
import type { Timer } from '../store/record.ts'
import { type Actor, AFTER, activeStates, type Event } from './internals.ts'

export interface Scheduled {
  /** As it is stored. A change replaces it, because the record must outlast a turn that throws. */
  timer: Timer
  readonly source: Actor
  readonly target: Actor
  /** Only if this turn has set it. It is encoded with the state. */
  readonly event?: Event
}

const NO_BYTES = new Uint8Array()

export class Timers {
  readonly all = new Set<Scheduled>()
  readonly #turn: Turn
  readonly #ended: (actor: Actor) => void

  /** @param ended is called for each actor that ends, in whatever way */
  constructor(turn: Turn, ended: (actor: Actor) => void) {
    this.#turn = turn
    this.#ended = ended
  }

  /** @param delayMs undefined for an `after` that is already spent */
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
    if (delayMs !== undefined) timer.at_ms = set_ms + requireDelay(delayMs)
    this.all.add({ timer, source, target, event })
  }

  cancel(source: Actor, id: string): void {
    for (const each of this.#cancellable(source)) if (each.timer.id === id) this.all.delete(each)
  }

  cancelAll(source: Actor): void {
    for (const each of this.#cancellable(source)) this.all.delete(each)
    this.#ended(source)
  }

  /** Takes a timer that is due. An `after` stays without a deadline, so that a new definition does not set it again. */
  spend(due: Timer): Scheduled | undefined {
    const found = [...this.all].find(({ timer }) => timer === due)
    if (found === undefined) return undefined
    this.all.delete(found)
    this.#forgetId(found.source, due.id)
    const { at_ms, failures, error, ...timer } = due
    if (due.id.startsWith(AFTER) && !due.is_uncancellable) this.all.add({ ...found, timer })
    return found
  }

  /** XState takes an `after` at once if its delay is not a number. That one is spent too. */
  addSpent(actor: Actor): void {
    for (const { after } of activeStates(actor.getSnapshot()))
      for (const { eventType: type } of after)
        if (!this.#cancellable(actor).some(({ timer }) => timer.id === type))
          this.schedule(actor, actor, { type }, undefined, type)
  }

  /** XState remembers one timer for each id. Any other still fires, but nothing cancels it. */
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
