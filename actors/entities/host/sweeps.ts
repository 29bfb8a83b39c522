/**
 * How a host finds the entities that have work but no caller. Such work is stored as variables in
 * the replicated state, and a *sweep* is one pass over the names of the variables with one prefix.
 *
 * This file has the loop of all sweeps, and two of them: the sweep for the timers that are due, and
 * the sweep for tickets (slots.ts). mail-sweep.ts and record-sweep.ts have the other two. Every
 * host lists all names, and acts only on the names of its own entities.
 */
import type { EntityAddress } from '../../../protocol/entities/index.ts'
import { ListVariables } from '../../../protocol/state/index.ts'
import { QUEUE_END, QUEUE_PREFIX } from '../store/queue.ts'
import { DUE_PREFIX, dueName, receiverOfDue } from '../store/record.ts'
import { stateOptions } from '../store/storage.ts'
import type { Activation } from './turns/activation.ts'
import type { ActivationHost } from './turns/activation-host.ts'
import { HORIZON_MS } from './turns/alarm.ts'

/** The names in one page of a sweep, unless it chooses another length. */
export const PAGE_LENGTH = 500
/**
 * A sweep pauses while more entities than this wait for the replicated state, or for the turns that
 * the sweep has brought them. So 100,000 timers that are due at once load their entities a page or
 * two at a time.
 */
export const BACKLOG_MAX = 500
/**
 * Requests may keep the replicated state busy for ever. So a sweep waits for that backlog only this
 * long before each page, which is 10 pauses of 20 ms, and then lists the page anyway.
 */
const YIELD_MS = 200
/** A paused sweep checks this often whether it may go on. */
const PAUSE_MS = 20
/** The time after which a failed read of the replicated state is repeated. */
export const RETRY_MS = 1_000
/** See `TicketSweep`. */
const REST_MS_PER_TICKET = 2

export interface SweepHost extends ActivationHost {
  /**
   * Takes the position in the replicated state's log at which the last restore from a backup ended.
   * A higher position than before tells the host that its entities may have been replaced.
   */
  sawRestore(position: number): void
  /** Whether this node runs the entity, or answers for it because no node hosts its type. */
  reportsOn(address: EntityAddress): boolean
  /** Returns the entity if it is in memory on this node. */
  find(address: EntityAddress): Activation | undefined
  /** Returns the entity, and begins to load it if it is not in memory. */
  activate(address: EntityAddress): Activation
}

/** What one kind of sweep lists, and what it does with the names. */
interface SweepSpec {
  /** Is called for each page, so the end of the range may move with the time. */
  range(): { readonly prefix: string; readonly after?: string; readonly before?: string }
  /**
   * Takes a page of names. Must call `then` with the name after which the next page begins. `isCut`
   * says that only a part of the page was handled, so the sweep goes on even after the last page.
   * `listingMs` is how long the replicated state took to answer.
   */
  visit(
    names: readonly string[],
    then: (after: string, isCut?: boolean) => void,
    listingMs: number,
  ): void
  /** Whether the sweep must pause, without a time limit, until the work it has found is done. */
  isAhead?(): boolean
  /**
   * For work that requests create: the length of the next page. Such a sweep does not yield to
   * requests, or they would create its work faster than it finds it.
   */
  pageLength?(): number
  /** Called when a sweep has seen all names. */
  completed?(): void
}

/** Goes through the variables with a prefix, page by page. Only one pass runs at a time. */
export class Sweep {
  readonly #host: SweepHost
  readonly #spec: SweepSpec
  #isRunning = false
  /** A request came during the present pass. */
  #isWanted = false

  constructor(host: SweepHost, spec: SweepSpec) {
    this.#host = host
    this.#spec = spec
  }

  get isRunning(): boolean {
    return this.#isRunning
  }

  /**
   * Starts a pass. During a pass, plans one more, because the present pass may already be beyond
   * the new variable. So 5 requests during a pass lead to 1 further pass.
   */
  request(): void {
    this.#isWanted = this.#isRunning
    if (this.#isRunning) return
    this.#isRunning = true
    this.#list({})
  }

  /**
   * Lists and visits the page after `cursor`. `pausedMs` is how long this page has waited so far.
   */
  #list(cursor: { readonly after?: string }, pausedMs = 0): void {
    const { cx, state, storage } = this.#host
    const length = this.#spec.pageLength?.()
    const limit = length ?? PAGE_LENGTH
    const range = { ...this.#spec.range(), ...cursor, limit, tells_restore: true }
    const yields = length === undefined && storage.backlog > BACKLOG_MAX && pausedMs < YIELD_MS
    const startMs = cx.monotonic()
    const end = () => {
      this.#spec.completed?.()
      this.#isRunning = false
      if (this.#isWanted) this.request()
    }
    if (this.#spec.isAhead?.() || yields)
      cx.after(range.prefix, PAUSE_MS, () => this.#list(cursor, pausedMs + PAUSE_MS))
    else
      cx.ask(state, ListVariables, range, stateOptions, (outcome) => {
        if (!outcome.ok) return cx.after(range.prefix, RETRY_MS, () => this.#list(cursor))
        const { names, more, restored = 0 } = outcome.value
        this.#host.sawRestore(restored)
        if (names.length === 0) return end()
        const next = (after: string, isCut = false) =>
          more || isCut ? this.#list({ after }) : end()
        this.#spec.visit(names, next, cx.monotonic() - startMs)
      })
  }
}

/**
 * Creates the sweep that wakes the entities whose timers are due within 5 s (`HORIZON_MS`). The
 * names are sorted by deadline, so at 12:00:00 the sweep lists only those before 12:00:05. Tickets
 * have the same prefix, and `QUEUE_END` skips them.
 */
export function timerSweep(host: SweepHost): Sweep {
  return new Sweep(host, {
    range: () => ({
      prefix: DUE_PREFIX,
      after: QUEUE_END,
      before: dueName(host.cx.now() + HORIZON_MS),
    }),
    isAhead: () => host.turns.lengthOf('timers') > BACKLOG_MAX,
    visit(names, then) {
      for (const name of names) {
        const address = receiverOfDue(name)
        if (host.owns(address)) host.activate(address).wake(name)
      }
      then(names.at(-1)!)
    },
  })
}

/**
 * Queues the stored tickets of this node's entities (slots.ts). A host learns of most tickets from
 * its own commits, so a long queue need not be listed often. After a pass, the sweep rests for 2 ms
 * for each ticket: 0.2 s after 100 tickets, and 200 s after 100,000.
 */
export class TicketSweep {
  readonly #host: SweepHost
  readonly #sweep: Sweep
  /** The tickets that the present pass has seen, including those of other nodes. */
  #count = 0
  /** When the rest ends, by the monotonic clock. */
  #restsUntilMs = 0

  constructor(host: SweepHost) {
    this.#host = host
    this.#sweep = new Sweep(host, {
      range: () => ({ prefix: QUEUE_PREFIX }),
      visit: (tickets, then) => {
        this.#count += tickets.length
        for (const ticket of tickets) if (host.owns(receiverOfDue(ticket))) host.slots.add(ticket)
        then(tickets.at(-1)!)
      },
      completed: () => {
        this.#restsUntilMs = host.cx.monotonic() + REST_MS_PER_TICKET * this.#count
        this.#count = 0
      },
    })
  }

  /**
   * Starts a pass if the rest is over. A change in the set of this node's entities (`hasNewShare`)
   * ends the rest, because the host knows no tickets of the entities that it has just gained.
   */
  tick(): void {
    const { cx, hasNewShare } = this.#host
    const isRested = !this.#sweep.isRunning && cx.monotonic() >= this.#restsUntilMs
    if (hasNewShare || isRested) this.#sweep.request()
  }
}
