/** The promises, callbacks and observables of one entity. They run only once the state that invokes them is stored. */
import type { Context } from '../../../src/runtime/index.ts'
import type { InvokeLimits } from '../define/definition.ts'
import { type InvocationEvent, ITEMS_MAX } from '../define/turn.ts'
import type { EntityRecord, FailingRun } from '../store/record.ts'
import type { Command, Sent, StandIn } from '../xstate/exchange.ts'
import { type Event, INIT, STOP } from '../xstate/internals.ts'
import { Outside } from '../xstate/outside.ts'
import type { Tree } from '../xstate/tree.ts'
import { isGivenUp, pauseMs, type Slots, wantedRuns } from './attempts.ts'

interface Run {
  readonly id: string
  readonly limits: InvokeLimits | undefined
  /** The events that wait for its start. */
  readonly mailbox: Event[]
  failures: number
  /** Set while it pauses after a failure. */
  againMs?: number | undefined
  /** Set while it has a slot or waits for one. */
  release?: (() => void) | undefined
  actor?: Outside | undefined
}

export interface InvocationsHome {
  readonly cx: Context
  readonly slots: Slots
  /** The name of the entity. */
  readonly entity: string
  /** Returns its machine, only for reading. */
  restore(record: EntityRecord): Tree
  /** Runs code of an invocation, so that its entity is named if that ends the node. */
  guard(run: string, code: () => void): void
  /** Is called at any time, also outside the host's turns. */
  hear(event: InvocationEvent): void
}

export class Invocations {
  readonly #runs = new Map<string, Run>()
  readonly #home: InvocationsHome
  /** As it was last committed. */
  #record!: EntityRecord
  /** Its machine, once an invocation has needed that. */
  #restored: { readonly tree: Tree; readonly standIns: Map<string, StandIn> } | undefined

  constructor(home: InvocationsHome) {
    this.#home = home
  }

  get size(): number {
    return this.#runs.size
  }

  /** When the next one that has failed starts again. */
  get dueMs(): number {
    return Math.min(...[...this.#runs.values()].flatMap(({ againMs }) => againMs ?? []))
  }

  /** After a commit: does what its turns have done to the stand-ins, and then runs exactly what the record lists. */
  follow(record: EntityRecord, commands: readonly Command[]): void {
    this.#record = record
    this.#restored = undefined
    for (const command of commands) this.#obey(command)
    const wanted = new Set(wantedRuns(record))
    for (const key of this.#runs.keys()) if (!wanted.has(key)) this.#end(key)
    const nowMs = this.#home.cx.now()
    for (const key of wanted) {
      const run = this.#runs.get(key) ?? this.#add(key)
      if (run.againMs !== undefined && run.againMs <= nowMs) this.#request(key, run)
    }
    this.#restored = undefined
  }

  /**
   * Aborts an invocation whose event no turn could take. Returns what the record must keep of that.
   * @param isFinal another attempt would end in the same way
   */
  fail(key: string, error: string, isFinal = false): FailingRun | undefined {
    const run = this.#runs.get(key)
    if (run?.actor === undefined) return undefined
    const { cx } = this.#home
    this.#abort(run)
    const failures = ++run.failures
    const is_given_up = isFinal || failures >= (run.limits?.attemptsMax ?? Number.POSITIVE_INFINITY)
    if (is_given_up)
      this.#log(
        'error',
        `gave up ${run.id} at attempt ${failures}. Remove the cause, and run meseta entity retry`,
      )
    else run.againMs = cx.now() + pauseMs(failures, cx.random)
    return {
      run: key,
      id: run.id.slice(0, 200),
      failures,
      failed_ms: cx.now(),
      error: error.slice(0, 300),
      is_given_up,
    }
  }

  /** Forgets all failures. The next commit starts what pauses or was given up. */
  retryNow(): void {
    for (const [key, run] of this.#runs) {
      run.failures = 0
      if (!run.actor && !run.release) this.#end(key)
    }
  }

  noteDropped({ event }: Sent): void {
    this.#log('info', `dropped the event ${event.type}: its invocation has ended`)
  }

  endAll(): void {
    for (const key of this.#runs.keys()) this.#end(key)
  }

  get #committed() {
    if (this.#restored !== undefined) return this.#restored
    const tree = this.#home.restore(this.#record)
    this.#restored = { tree, standIns: tree.standIns() }
    return this.#restored
  }

  #obey({ run: key, event, standIn }: Command): void {
    if (event.type === STOP || isGivenUp(this.#record, key)) return void this.#end(key)
    const run = this.#runs.get(key) ?? this.#add(key, standIn)
    if (event.type === INIT) return
    if (run.actor !== undefined) run.actor.send(event)
    else if (run.mailbox.length < ITEMS_MAX) run.mailbox.push(event)
    else this.#log('warn', `dropped the event ${event.type}: ${ITEMS_MAX} wait for ${run.id}`)
  }

  /** @param passing is used if the machine has stopped it again before the commit */
  #add(key: string, passing?: StandIn): Run {
    const { tree, standIns } = this.#committed
    const standIn = standIns.get(key) ?? passing!
    const { id, src } = standIn.actor
    const { limits } = tree.definition
    const failures = this.#record.failing?.find(({ run }) => run === key)?.failures ?? 0
    const run = { id, limits: limits.get(id) ?? limits.get(src as string), mailbox: [], failures }
    this.#runs.set(key, run)
    this.#request(key, run, standIn)
    return run
  }

  #request(key: string, run: Run, standIn?: StandIn): void {
    const { cx, slots } = this.#home
    run.againMs = undefined
    if (run.limits?.runningMax === undefined) return void this.#start(key, run, standIn)
    // In a turn of the host, so that none starts while the host ends.
    const release = slots.take(run.limits, () =>
      cx.after(`slot ${key}`, 0, () => {
        if (run.release === release) this.#start(key, run)
      }),
    )
    run.release = release
  }

  #start(key: string, run: Run, standIn = this.#committed.standIns.get(key)!): void {
    const actor = new Outside(
      standIn,
      () => this.#committed.tree,
      (sent) => {
        if (run.actor !== actor) return this.noteDropped(sent)
        if (sent.isResult) run.release?.()
        this.#home.hear({ ...sent, run: key })
      },
    )
    run.actor = actor
    this.#home.guard(key, () => {
      actor.start()
      for (const event of run.mailbox.splice(0)) actor.send(event)
    })
  }

  #abort(run: Run): void {
    const { actor, release } = run
    run.actor = run.release = undefined
    actor?.stop()
    release?.()
  }

  #end(key: string): void {
    const run = this.#runs.get(key)
    if (run !== undefined) this.#abort(run)
    this.#runs.delete(key)
  }

  #log(level: 'info' | 'warn' | 'error', message: string): void {
    const { cx, entity } = this.#home
    cx.log(level, `${entity}: ${message}`, { entity })
  }
}
