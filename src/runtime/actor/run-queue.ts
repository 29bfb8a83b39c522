/**
 * Decides which actor is next. Actors with messages are in one queue, each at most once. The decider picks one;
 * without a decider it is first come, first served. A quantum of messages and time limits each turn, so that
 * a few actors with long turns, as during a failover, do not cost a leader its lease. Actors with urgent messages
 * are also in a second queue, which goes first. The queues run in slices, so that input and timers get their turn.
 */

import { withoutAsyncContext } from '../../base/async-context.ts'
import type { Clock, Decider, Tracer } from '../ports.ts'
import type { Cell } from './cell.ts'
import { Ring } from './ring.ts'

/** Maximum number of messages, and milliseconds, before another actor gets its turn. */
const QUANTUM = 128
const QUANTUM_MS = 1
/**
 * Number of short messages between two readings of the clock, which takes a noticeable part of their
 * time.
 */
const LOOK = 4
const SHORT_MS = 0.1
/**
 * Actors that ask and answer get one message in a turn. Once a slice has had this many short turns in a row,
 * such turns too share a reading.
 */
const SHORT_TURNS = 64
/** A message that takes so long ends the slice. Otherwise its answers would wait for the next long ones. */
const LONG_MS = 0.5
/** Maximum number of messages, and milliseconds, in a slice. */
const SLICE_MESSAGES = 8192
const SLICE_MS = 2
/** Milliseconds of a slice for urgent messages while others wait. */
const URGENT_MS = SLICE_MS / 2

export interface RunQueueOptions {
  readonly clock: Clock
  readonly decider: Decider | undefined
  readonly tracer?: Tracer | undefined
  /** Serves at most this many messages of the cell, urgent or not, and returns their number. */
  readonly serve: (cell: Cell, messages: number, urgent: boolean) => number
  /** Called at the end of each slice; returns whether another one is needed even if no actor has messages. */
  readonly afterSlice: () => boolean
}

export class RunQueue {
  readonly #options: RunQueueOptions
  readonly #runnable = new Ring<Cell>(64)
  readonly #urgent = new Ring<Cell>()
  /** The cells that have served one message each since the last reading of the clock. */
  readonly #untimed = new Ring<Cell>(LOOK)
  readonly #isolatedSlice: () => void
  #scheduled = false
  #running = false

  constructor(options: RunQueueOptions) {
    const { tracer } = options
    this.#options = options
    const slice = () => this.#slice()
    const untraced = tracer === undefined ? slice : () => tracer.run(undefined, slice)
    // A slice serves all callers, so it must not have the stores or the trace of the first one.
    this.#isolatedSlice = () => withoutAsyncContext(untraced)
  }

  /** Called when a cell has messages. */
  wake(cell: Cell, urgent: boolean): void {
    if (urgent ? cell.queuedUrgent : cell.queued) return
    if (urgent) {
      cell.queuedUrgent = true
      this.#urgent.push(cell)
    } else {
      cell.queued = true
      this.#runnable.push(cell)
    }
    this.schedule()
  }

  /** Schedules a slice even if no actor has messages. */
  schedule(): void {
    if (this.#scheduled || this.#running) return
    this.#scheduled = true
    this.#options.clock.defer(this.#isolatedSlice)
  }

  #slice(): void {
    this.#scheduled = false
    this.#running = true
    let more = false
    try {
      this.#run()
      more = this.#options.afterSlice()
    } finally {
      this.#running = false
      if (more || this.#runnable.size + this.#urgent.size > 0) this.schedule()
    }
  }

  #run(): void {
    const { clock } = this.#options
    let now = clock.monotonic()
    let deadline = now + SLICE_MS
    let budget = SLICE_MESSAGES
    let urgentMs = 0
    let shortTurns = 0
    while (budget > 0 && now <= deadline) {
      const urgent = this.#urgent.size > 0 && (urgentMs < URGENT_MS || this.#runnable.size === 0)
      const cell = this.#next(urgent)
      if (cell === undefined) return
      const served = this.#turn(cell, urgent, now)
      budget -= Math.max(served, 1)
      if (shortTurns >= SHORT_TURNS && served === 1 && !urgent && this.#mayShareReading(budget)) {
        this.#untimed.push(cell)
        continue
      }
      const before = now
      now = clock.monotonic()
      this.#meter(cell, served, now, now - before)
      shortTurns = now - before < SHORT_MS ? shortTurns + 1 : 0
      const wasLong = served > 0 && now - before >= served * LONG_MS
      // Urgent messages begin each slice, and would get more than their share of short ones.
      if (wasLong && !urgent && urgentMs === 0) return
      if (!urgent) continue
      urgentMs += now - before
      // Answers are sent at the end of the slice.
      deadline = Math.min(deadline, now + QUANTUM_MS)
    }
  }

  /** Only if an ordinary turn follows in this slice, which then takes the reading. */
  #mayShareReading(budget: number): boolean {
    const follows = budget > 0 && this.#runnable.size > 0 && this.#urgent.size === 0
    return follows && this.#untimed.size < LOOK - 1
  }

  /** Divides the time since the last reading among the messages that were served in it. */
  #meter(cell: Cell, served: number, now: number, tookMs: number): void {
    const untimed = this.#untimed
    const eachMs = tookMs / Math.max(1, served + untimed.size)
    cell.meter.add(now, served, tookMs - eachMs * untimed.size)
    while (untimed.size > 0) untimed.shift()!.meter.add(now, 1, eachMs)
  }

  #next(urgent: boolean): Cell | undefined {
    if (urgent) return this.#urgent.shift()
    const { size } = this.#runnable
    if (size === 0) return undefined
    const { decider } = this.#options
    return this.#runnable.take(decider === undefined ? 0 : decider(size))
  }

  /** Returns how many messages were served. */
  #turn(cell: Cell, urgent: boolean, now: number): number {
    const { clock, serve } = this.#options
    if (urgent) cell.queuedUrgent = false
    else cell.queued = false
    let served = serve(cell, 1, urgent)
    while (hasMore(cell, urgent) && served < QUANTUM) {
      const tookMs = clock.monotonic() - now
      if (tookMs >= Math.min(QUANTUM_MS, served * LONG_MS)) break
      const look = tookMs > served * SHORT_MS ? 1 : LOOK
      served += serve(cell, Math.min(look, QUANTUM - served), urgent)
    }
    if (hasMore(cell, urgent)) this.wake(cell, urgent)
    return served
  }
}

function hasMore(cell: Cell, urgent: boolean): boolean {
  return cell.phase !== 'dead' && !cell.paused && cell.mailbox.has(urgent)
}
