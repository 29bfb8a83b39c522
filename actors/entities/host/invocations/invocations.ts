/**
 * Runs the invocations of one entity: the promises, jobs, callbacks and observables of its machine.
 *
 * An invocation starts only once the state that invokes it is stored. Otherwise a node could charge
 * a card and die, and no record would show the charge. So during a turn, a stand-in takes the place
 * of the invocation, and only notes commands: start, stop, or take this event. After the commit,
 * `follow` applies those commands to the real actors.
 *
 * - A run is the id that an invocation keeps through all its attempts, on any node. The entity's
 *   record lists the runs in `running`. Parameters named `key` are such ids.
 * - A pause is the wait between a failed attempt and the next: up to 1 s after the first failure,
 *   up to 2 s after the second, and at most 5 minutes (attempts.ts).
 * - A run under a shared limit waits with a ticket for a slot (slots.ts).
 * - The attempt of a job (../../jobs/attempt.ts) has no real actor. Aborting it here leaves the job
 *   running, so that the entity can move or leave memory. Only a commit stops a job.
 */
import { withoutAsyncContext } from '../../../../src/base/async-context.ts'
import { defined } from '../../../../src/base/defined.ts'
import type { Span, TraceContext } from '../../../../src/runtime/index.ts'
import { errorTypeOf } from '../../../../src/runtime/tracing/spans.ts'
import type { InvokeLimits } from '../../define/definition.ts'
import { describerOf } from '../../define/from-job.ts'
import {
  type InvocationEvent,
  ITEMS_MAX,
  requireNoPromise,
  type TurnEnvironment,
} from '../../define/turn.ts'
import { JobAttempt, type JobHost } from '../../jobs/attempt.ts'
import { jobOf } from '../../store/jobs.ts'
import { needsTicket, ticketOf } from '../../store/queue.ts'
import { addressOf, type EntityRecord, type FailingRun } from '../../store/record.ts'
import { traceOfRun } from '../../store/traces.ts'
import { type Command, nameOf, resultFor, type Sent, type StandIn } from '../../xstate/exchange.ts'
import { type Event, INIT, STOP } from '../../xstate/internals.ts'
import { Outside } from '../../xstate/outside.ts'
import { limitsOf, type Tree } from '../../xstate/tree.ts'
import { failureOf, isGivenUp, pauseMs, timeoutError, wantedRuns } from './attempts.ts'
import type { Slots } from './slots.ts'

/** What this node knows of one run. */
interface Run {
  /** The id of the actor in the machine. The id of the run is the key in `#runs`. */
  readonly id: string
  /** For messages: the author's id, or the logic's name in place of an id such as `0.order.paying`. */
  readonly name: string
  readonly limits: InvokeLimits | undefined
  /** It was found in the record, and no turn of this activation has started it. */
  readonly isLoaded: boolean
  /**
   * The events that the machine has sent while no attempt was running. The next attempt gets them.
   */
  readonly mailbox: Event[]
  failures: number
  /** For a job, the attempts that have failed. */
  failedJobs?: number | undefined
  /** The run's last failure, until a commit has stored that failure. */
  failure?: FailingRun | undefined
  /** When the pause ends. Set only while a run that needs no ticket pauses after a failure. */
  againMs?: number | undefined
  /** Set while a run that needs a ticket has a slot, or waits for a slot. */
  ticket?: string | undefined
  /** The attempt that is running, if any. */
  actor?: Outside | JobAttempt | undefined
  /** The tracing span of the run's last attempt on this node. */
  span?: Span | undefined
}

/**
 * What becomes of a failed attempt. With `retry` it gets another one before `onError`. With `last` it
 * goes to `onError`, or is given up. With `open` it goes to `onError`, or gets another one.
 */
export type Verdict = 'retry' | 'last' | 'open'

/** One attempt of an invocation, as tracing needs it. */
export interface Invoked {
  readonly record: EntityRecord
  readonly run: string
  readonly standIn: StandIn
  readonly failures: number
  /** The span of the attempt before, if this node has made that attempt. */
  readonly previous: TraceContext | undefined
  /** It comes from the stored record, so a crash or a move may have cut an attempt short. */
  readonly isResumed: boolean
}

/** What the invocations need of their entity and of its host. */
export interface InvocationsHost extends Pick<JobHost, 'cx' | 'jobs' | 'changeJob'> {
  readonly slots: Slots
  readonly failures: TurnEnvironment['failures']
  /** The name of the entity. */
  readonly entity: string
  /**
   * Returns the entity's machine with its child actors, as the record has them. Only for reading.
   */
  restore(record: EntityRecord): Tree
  /**
   * Runs code of an invocation, so that the entity is named if the code ends the node (crashes.ts).
   */
  guard(run: string, code: () => void): void
  startSpan(invoked: Invoked): Span | undefined
  /**
   * Queues an invocation's event for a turn. Is called at any time, also outside the host's turns.
   */
  hear(event: InvocationEvent): void
}

export class Invocations {
  readonly #runs = new Map<string, Run>()
  readonly #host: InvocationsHost
  /** The entity's record, as it was last committed. */
  #record!: EntityRecord
  /**
   * The machine of `#record`. Restoring a machine takes time and memory, so the machine is restored
   * only when an invocation needs it, and is forgotten again after `follow`.
   */
  #restored: { readonly tree: Tree; readonly standIns: Map<string, StandIn> } | undefined

  constructor(host: InvocationsHost) {
    this.#host = host
  }

  get size(): number {
    return this.#runs.size
  }

  /**
   * Whether the record has all that is needed to go on later, so that the entity may leave memory:
   * no attempt runs on this node, no run has a slot, and no events wait for a run. A run that only
   * pauses, or waits for a slot or for the scheduler, does not keep its entity in memory.
   */
  get areWaiting(): boolean {
    for (const { actor, mailbox, ticket } of this.#runs.values()) {
      const isBusy = actor instanceof JobAttempt ? !actor.isWaiting : actor !== undefined
      if (isBusy || mailbox.length > 0 || (ticket && this.#host.slots.isHolding(ticket)))
        return false
    }
    return true
  }

  /** When the earliest pause of a run without a ticket ends. Infinity if there is no such pause. */
  get dueMs(): number {
    return Math.min(...[...this.#runs.values()].flatMap(({ againMs }) => againMs ?? []))
  }

  /**
   * Follows a commit: applies the commands of the commit's turns, and then runs exactly what the
   * record lists and has not given up. Example: runs A and B are under way, and the record lists B
   * and C. A is aborted, B goes on, and C starts. After a load no run is under way, so the same
   * rule starts again what the entity's former node was running.
   */
  follow(record: EntityRecord, commands: readonly Command[]): void {
    this.#record = record
    this.#restored = undefined
    for (const command of commands) this.#obey(command)
    const wanted = new Set(wantedRuns(record))
    for (const key of this.#runs.keys()) if (!wanted.has(key)) this.#end(key)
    for (const key of wanted) {
      const run = this.#runs.get(key)
      if (run?.actor instanceof JobAttempt && !run.actor.follow(jobOf(record, key)))
        this.#abort(key, run)
      if (run === undefined) this.#add(key)
      else if (run.actor === undefined) this.#request(key, run)
    }
    this.#restored = undefined
  }

  /**
   * Decides on the failure of the present attempt. A job without `attemptsMax` has one attempt.
   * @throws what `retryIf` throws
   */
  judge(key: string, error: unknown): Verdict {
    const run = this.#runs.get(key)
    if (run?.actor === undefined) return 'open'
    const isJob = run.actor instanceof JobAttempt
    const { attemptsMax = isJob ? 1 : undefined, retryIf } = run.limits ?? {}
    const attempt = (isJob ? (run.failedJobs ?? 0) : run.failures) + 1
    if (attemptsMax !== undefined && attempt >= attemptsMax) return 'last'
    if (retryIf && !requireNoPromise(retryIf(error as Error))) return 'last'
    return attemptsMax === undefined ? 'open' : 'retry'
  }

  /**
   * Aborts the attempt of an invocation whose event no turn could take. The run then pauses, or is
   * given up, and waits for an operator: with an `attemptsMax` of 3, at its third failure. Returns
   * the failure, which the record must keep, or undefined if no attempt was running.
   * @param isFinal another attempt would end in the same way, so the run is given up at once
   */
  fail(key: string, error: string, isFinal = false): FailingRun | undefined {
    const run = this.#runs.get(key)
    if (run?.actor === undefined) return undefined
    const { cx, entity } = this.#host
    // Only `judge` counts the attempts of a job, because taking its result again is not an attempt.
    const attemptsMax = run.actor instanceof JobAttempt ? undefined : run.limits?.attemptsMax
    this.#abort(key, run)
    const failures = ++run.failures
    const is_given_up = isFinal || failures >= (attemptsMax ?? Number.POSITIVE_INFINITY)
    if (is_given_up)
      this.#host.failures.write(
        entity,
        `${entity}: gave up ${run.name} at attempt ${failures}. Remove the cause, and run meseta entity retry`,
      )
    // The texts are cut, because the record stores them for each failing run.
    run.failure = {
      run: key,
      id: run.id.slice(0, 200),
      ...(run.name !== run.id && { name: run.name.slice(0, 200) }),
      failures,
      failed_ms: cx.now(),
      error: error.slice(0, 300),
      is_given_up,
      ...(run.failedJobs !== undefined && { failed_jobs: run.failedJobs }),
      ...(!is_given_up && { again_ms: Math.ceil(cx.now() + pauseMs(failures, cx.random)) }),
    }
    return run.failure
  }

  /**
   * Forgets all failures, for an operator's retry. The caller clears the failures in the record
   * too, so the next commit starts the runs that pause or were given up.
   */
  retryNow(): void {
    for (const run of this.#runs.values()) {
      run.failures = 0
      run.failure = run.failedJobs = undefined
    }
  }

  /** Logs an event that came from an attempt after the attempt had ended. */
  noteDropped({ event }: Sent): void {
    this.#log('info', `dropped the event ${event.type}: its invocation has ended`)
  }

  /**
   * Ends all runs on this node, as when the entity moves. The record and the tickets stay in the
   * replicated state, so the runs keep their places, and start again where the entity is loaded
   * next.
   */
  endAll(): void {
    for (const [key, run] of this.#runs) {
      if (run.ticket !== undefined) this.#host.slots.abandon(run.ticket)
      run.ticket = undefined
      this.#end(key)
    }
  }

  get #committed() {
    if (this.#restored !== undefined) return this.#restored
    const tree = this.#host.restore(this.#record)
    this.#restored = { tree, standIns: tree.standIns() }
    return this.#restored
  }

  /**
   * Does to the real invocation what a turn has done to its stand-in. An event for a run without a
   * running attempt waits. At most 1,000 events wait, so that a long pause cannot fill the memory.
   */
  #obey({ run: key, event, standIn }: Command): void {
    if (event.type === STOP || isGivenUp(this.#record, key)) return void this.#end(key)
    const run = this.#runs.get(key) ?? this.#add(key, standIn)
    if (event.type === INIT) return
    const { actor, span } = run
    // Like a promise, a job takes no events.
    if (actor instanceof JobAttempt) return
    if (actor !== undefined && span !== undefined) span.run(() => actor.send(event))
    else if (actor !== undefined) actor.send(event)
    else if (run.mailbox.length < ITEMS_MAX) run.mailbox.push(event)
    else this.#log('warn', `dropped the event ${event.type}: ${ITEMS_MAX} wait for ${run.name}`)
  }

  /**
   * Begins to track a run, and starts the run if it need not wait.
   * @param passing the stand-in from the command. It is used if the machine has stopped the
   *   invocation again before the commit, so that the committed machine has no stand-in for the run
   */
  #add(key: string, passing?: StandIn): Run {
    const { tree, standIns } = this.#committed
    const standIn = standIns.get(key) ?? passing!
    const [, limits] = limitsOf(tree.definition, standIn) ?? []
    const run = {
      id: standIn.actor.id,
      name: /^\d+\./.test(standIn.actor.id) ? nameOf(standIn) : standIn.actor.id,
      limits,
      isLoaded: passing === undefined,
      mailbox: [],
      failures: 0,
    }
    this.#runs.set(key, run)
    this.#request(key, run, standIn)
    return run
  }

  /**
   * Starts a run, or has the run wait for what the committed record says: the end of its pause, or
   * a slot for its ticket. Example: the record says `again_ms` 12:00:04. At 12:00:01, this only
   * sets `againMs`. The entity's alarm causes a commit at 12:00:04, which leads here again.
   */
  #request(key: string, run: Run, standIn?: StandIn): void {
    const { cx, slots, entity } = this.#host
    const failure = failureOf(this.#record, key)
    // No attempt starts before the last failure is stored, or a restart would lose the count.
    if (run.failure !== undefined && run.failure !== failure) return
    run.failure = undefined
    run.failures = failure?.failures ?? 0
    run.failedJobs = failure?.failed_jobs
    if (!needsTicket(run.limits)) {
      const againMs = failure?.again_ms ?? 0
      run.againMs = againMs > cx.now() ? againMs : undefined
      if (run.againMs === undefined) this.#start(key, run, standIn)
      return
    }
    const queued = this.#record.queued?.find((each) => each.run === key)
    const ticket = queued && ticketOf(queued, entity)
    // The record has no ticket for the run yet, or the run already waits with this ticket.
    if (ticket === undefined || ticket === run.ticket) return
    this.#release(run)
    run.ticket = ticket
    slots.take(ticket, () => {
      this.#host.guard(key, () => this.#start(key, run))
      this.#restored = undefined
    })
  }

  /** Starts one attempt, and gives it the events that have waited. */
  #start(key: string, run: Run, standIn = this.#committed.standIns.get(key)!): void {
    if (describerOf(standIn.logic) !== undefined) return void this.#startJob(key, run, standIn)
    const { cx } = this.#host
    const record = this.#record
    const failures = run.failures
    const previous = run.span?.context
    const isResumed = run.isLoaded && previous === undefined
    const span = this.#host.startSpan({ record, run: key, standIn, failures, previous, isResumed })
    const { src } = standIn.actor as { src?: unknown }
    let hasEnded = false
    const send = (sent: Sent) => {
      // An aborted attempt may still send events. They must not pass for those of a later attempt.
      if (run.actor !== actor || hasEnded) return this.noteDropped(sent)
      if (sent.isResult) {
        hasEnded = true
        span?.end('error' in sent.event ? errorTypeOf(sent.event.error) : undefined)
        // The work is done, so the slot is free at once, and not only after the result's commit.
        this.#release(run)
      }
      this.#host.hear({ ...sent, kind: 'event', run: key, trace: span?.context, src })
    }
    const actor = new Outside(standIn, () => this.#committed.tree, send)
    const timeoutMs = run.limits?.timeoutMs
    if (timeoutMs !== undefined)
      cx.after(timerOf(key), timeoutMs, () => {
        if (hasEnded) return
        send(resultFor(standIn, { error: timeoutError(nameOf(standIn), timeoutMs) }))
        this.#host.guard(key, () => actor.stop())
      })
    run.actor = actor
    run.span = span
    const start = () => {
      actor.start()
      for (const event of run.mailbox.splice(0)) actor.send(event)
    }
    const traced = span === undefined ? start : () => span.run(start)
    // One turn of the host starts the runs of many entities, and each may enter a store of its own.
    this.#host.guard(key, () => withoutAsyncContext(traced))
  }

  /** Takes up the attempt of a job at the step that the committed record shows. */
  #startJob(key: string, run: Run, standIn: StandIn): void {
    const job = jobOf(this.#record, key)
    // The machine has left the state again before the commit, so the job never runs.
    if (job === undefined) return
    const { cx, jobs, changeJob, entity } = this.#host
    const { src } = standIn.actor as { src?: unknown }
    const attempt = new JobAttempt(job, standIn, run.limits?.timeoutMs, {
      cx,
      jobs,
      changeJob,
      address: addressOf(entity),
      guard: (code) => this.#host.guard(key, code),
      startSpan: () => {
        const record = this.#record
        const { failures } = run
        const isResumed = run.isLoaded
        return this.#host.startSpan({
          record,
          run: key,
          standIn,
          failures,
          previous: undefined,
          isResumed,
        })
      },
      end: (ending, id) => {
        const trace = traceOfRun(this.#record, key)
        const sent = resultFor(standIn, ending)
        this.#release(run)
        this.#host.hear({
          ...sent,
          kind: 'event',
          run: key,
          trace,
          src,
          job: defined({ key: job.key, id }),
        })
      },
    })
    run.actor = attempt
    run.mailbox.length = 0
    attempt.follow(job)
  }

  /** Stops the running attempt, if any, and frees its slot. The run stays, and may start again. */
  #abort(key: string, run: Run): void {
    const { actor } = run
    run.actor = undefined
    if (run.limits?.timeoutMs !== undefined) this.#host.cx.cancel(timerOf(key))
    actor?.stop()
    run.span?.end(undefined, { 'meseta.invocation.is_aborted': true })
    this.#release(run)
  }

  /** Gives up the run's slot, or its wait for a slot. */
  #release(run: Run): void {
    if (run.ticket !== undefined) this.#host.slots.end(run.ticket)
    run.ticket = undefined
  }

  /** Aborts a run, and forgets it. */
  #end(key: string): void {
    const run = this.#runs.get(key)
    if (run !== undefined) this.#abort(key, run)
    this.#runs.delete(key)
  }

  #log(level: 'info' | 'warn', message: string): void {
    const { cx, entity } = this.#host
    cx.log(level, `${entity}: ${message}`, { entity })
  }
}

/** The id of the timer that ends an attempt at its `timeoutMs`. */
function timerOf(key: string): string {
  return `attempt ${key}`
}
