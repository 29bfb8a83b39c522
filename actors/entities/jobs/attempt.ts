/**
 * One attempt of a job, while its entity is in memory. It looks at what the last commit has stored
 * of the job (../store/jobs.ts), and takes the next step: it submits the job, waits, or hands the
 * run's result to the machine.
 *
 * It holds nothing that the record lacks. So it may be stopped at any time, and another one, on any
 * node, goes on from the record.
 */
import type { EntityAddress } from '../../../protocol/entities/index.ts'
import type { Submission } from '../../../protocol/work/index.ts'
import { parseRunId } from '../../../protocol/work/run-ids.ts'
import type { Context, Span } from '../../../src/runtime/index.ts'
import { errorTypeOf } from '../../../src/runtime/tracing/spans.ts'
import type { JobInput } from '../../../src/workloads/job-input.ts'
import { hasEnded, type RunResult } from '../../../src/workloads/run-result.ts'
import { describerOf } from '../define/from-job.ts'
import { timeoutError } from '../host/invocations/attempts.ts'
import { dueMsOf, type JobChange } from '../store/jobs.ts'
import type { StoredJob } from '../store/record.ts'
import { type Ending, nameOf, type StandIn } from '../xstate/exchange.ts'
import type { JobOwner } from './owner.ts'

/**
 * At its time-out, a run may have ended in time, and only the news may be late, as after a restart
 * of the node. So the scheduler is asked, and has this long to answer.
 */
const LAST_LOOK_MS = 10_000

/** What an attempt needs of its entity and of its host. */
export interface JobHost {
  readonly cx: Context
  readonly jobs: JobOwner
  readonly address: EntityAddress
  /** Changes the job in the record, and calls `then` after the commit. */
  changeJob(key: string, change: JobChange, then: () => void): void
  /** Runs code of the entity, so that the entity is named if the code ends the node. */
  guard(code: () => void): void
  startSpan(): Span | undefined
  /** Gives the machine the result. Is called at most once. */
  end(ending: Ending, id: string | undefined): void
}

export class JobAttempt {
  readonly #host: JobHost
  readonly #standIn: StandIn
  readonly #timeoutMs: number | undefined
  readonly #stopped = new AbortController()
  /** As it was last committed. */
  #job: StoredJob
  /** A step is under way, or the result is on its way to the machine. */
  #isBusy = false

  constructor(job: StoredJob, standIn: StandIn, timeoutMs: number | undefined, host: JobHost) {
    this.#job = job
    this.#standIn = standIn
    this.#timeoutMs = timeoutMs
    this.#host = host
  }

  /** Whether only the scheduler has work to do, so that the entity may leave memory. */
  get isWaiting(): boolean {
    return !this.#isBusy
  }

  /** Follows a commit. Returns false if the record has gone on to another attempt. */
  follow(job: StoredJob | undefined): boolean {
    if (job?.key !== this.#job.key) return false
    this.#job = job
    if (this.#isBusy) return true
    const { cx, jobs } = this.#host
    const leftMs = dueMsOf(job, this.#timeoutMs) - cx.now()
    if (job.id === undefined) this.#submit()
    else if (leftMs <= 0) this.#take(job.id)
    else {
      jobs.watch(job.key)
      this.#after(leftMs, () => this.follow(this.#job))
    }
    return true
  }

  /** Ends the work on this node. The run goes on. */
  stop(): void {
    this.#stopped.abort()
    this.#host.cx.cancel(this.#timer)
  }

  get #timer(): string {
    return `job ${this.#job.key}`
  }

  #after(delayMs: number | undefined, run: () => void): void {
    if (Number.isFinite(delayMs)) this.#host.cx.after(this.#timer, delayMs!, run)
    else this.#host.cx.cancel(this.#timer)
  }

  #submit(): void {
    const { cx, jobs, address } = this.#host
    const job = this.#job
    const name = nameOf(this.#standIn)
    const started_ms = cx.now()
    const span = this.#host.startSpan()
    const request = { address, job, name, describe: this.#describe(), trace: span?.context }
    const submit = (signal: AbortSignal) =>
      jobs.submit(request, signal).then(
        (submission) => {
          span?.end(undefined, { 'meseta.job.run': submission.id })
          return submission
        },
        (error) => {
          if (signal.aborted) span?.end(undefined, { 'meseta.invocation.is_aborted': true })
          else span?.end(errorTypeOf(error))
          throw error
        },
      )
    this.#after(this.#timeoutMs, () => this.#timeOut())
    this.#step(submit, (submission) => this.#submitted(submission, name, started_ms))
  }

  /**
   * Calls the author's function now, as code of the entity. What it throws is kept for later, because
   * another node may have submitted the job before an update broke the function.
   */
  #describe(): () => JobInput {
    const { logic, input } = this.#standIn
    let described!: () => JobInput
    this.#host.guard(() => {
      try {
        const job = describerOf(logic)!({ input })
        described = () => job
      } catch (error) {
        described = () => {
          throw error
        }
      }
    })
    return described
  }

  /** Stores the id of the run, even if the run has ended. Its result is the next step. */
  #submitted(submission: Submission, name: string, started_ms: number): void {
    const { id } = submission
    if (id === undefined) return void this.#take(undefined)
    this.#store((job, submitted) => {
      submitted(name, id)
      return { ...job, id, started_ms, ...(hasEnded(submission) && { ends: job.ends ?? 1 }) }
    })
  }

  /** Asks for the result, because the run was reported as ended, or has had its time. */
  #take(id: string | undefined): void {
    const { cx, jobs } = this.#host
    const { key, ends, started_ms = cx.now() } = this.#job
    const isLate = () => cx.now() >= started_ms + (this.#timeoutMs ?? Number.POSITIVE_INFINITY)
    this.#after(ends === undefined && isLate() ? LAST_LOOK_MS : undefined, () => this.#timeOut())
    this.#step(
      (signal) => jobs.endingOf(key, id, signal),
      (ending) => {
        if (ending !== undefined) return this.#end(ending)
        if (isLate()) return this.#timeOut()
        // An operator has retried the run. A report that has come meanwhile is of its next end.
        this.#store(({ ends: reported, ...job }) =>
          reported === ends ? job : { ...job, ends: reported! },
        )
      },
    )
  }

  /** Waits for the scheduler, and goes on in a turn of the host, unless the attempt has stopped. */
  #step<T>(work: (signal: AbortSignal) => Promise<T>, then: (value: T) => void): void {
    const { signal } = this.#stopped
    this.#isBusy = true
    this.#host.cx.job(
      // The runtime would wrap what is not an Error, and `onError` must get what was thrown.
      () =>
        work(signal).then(
          (value) => () => then(value),
          (error) => () => this.#end({ error }),
        ),
      (outcome) => {
        if (outcome.ok && !signal.aborted) outcome.value()
      },
    )
  }

  /** The commit leads to `follow`, and so to the next step. */
  #store(change: JobChange): void {
    this.#host.cx.cancel(this.#timer)
    this.#host.changeJob(this.#job.key, change, () => {
      this.#isBusy = false
    })
  }

  #timeOut(): void {
    const { id } = this.#job
    const error = timeoutError(id ? `run ${id}` : nameOf(this.#standIn), this.#timeoutMs!)
    if (id === undefined) return void this.#end({ error })
    const run: RunResult = { id, number: parseRunId(id)?.number ?? 1, state: 'stopped' }
    this.#end({ error: Object.assign(error, { run }) })
  }

  #end(ending: Ending): void {
    this.#isBusy = true
    this.stop()
    this.#host.end(ending, this.#job.id)
  }
}
