/**
 * The timers of one actor: its own, by id, and its statechart's timers. A timer that is due waits in the mailbox
 * and may still be cancelled there, so it checks that it is still set when it is served.
 */
import type { Clock, TimerHandle, TimerOptions, TraceContext } from '../ports.ts'

/** A statechart's ids are objects, so that they never replace one of the actor's own. */
type TimerId = string | object

/** The turn of a timer that was set in a trace has the id of the timer. That is empty for a statechart's. */
export type TimerTurn = (() => void) & { timerId?: string }

type TakeTurn = (run: TimerTurn, cause: TraceContext | undefined) => void

export class Timers {
  readonly #clock: Clock
  /** Runs a function as a turn of the actor. */
  readonly #turn: TakeTurn
  readonly #handles = new Map<TimerId, TimerHandle>()

  constructor(clock: Clock, turn: TakeTurn) {
    this.#clock = clock
    this.#turn = turn
  }

  get size(): number {
    return this.#handles.size
  }

  /** Replaces a timer of the same id. */
  set(
    id: TimerId,
    delayMs: number,
    run: () => void,
    options?: TimerOptions,
    cause?: TraceContext,
  ): void {
    this.cancel(id)
    const fire = () => {
      const turn: TimerTurn = () => {
        if (this.#handles.get(id) !== handle) return
        this.#handles.delete(id)
        return run()
      }
      if (cause !== undefined) turn.timerId = typeof id === 'string' ? id : ''
      this.#turn(turn, cause)
    }
    const handle: TimerHandle = this.#clock.setTimeout(fire, delayMs, options)
    this.#handles.set(id, handle)
  }

  cancel(id: TimerId): void {
    const handle = this.#handles.get(id)
    if (handle === undefined) return
    this.#clock.clearTimeout(handle)
    this.#handles.delete(id)
  }

  clear(): void {
    for (const handle of this.#handles.values()) this.#clock.clearTimeout(handle)
    this.#handles.clear()
  }
}
