/**
 * Takes the place of the scheduler of jobs in a world, for entities that use `fromJob`. It keeps keys
 * and owners as the scheduler does (protocol/work/submissions.ts), but runs no command. The test
 * looks at each run, and says how it ends.
 *
 * @example
 * const scheduler = await w.scheduler()
 * const run = await scheduler.next()
 * await run.fail({ stderr: 'out of paper' })
 */
import { createHash } from 'node:crypto'
import { decode, encode } from '../../protocol/encoding/codec.ts'
import { errorReply, type Failure, fail } from '../../protocol/errors.ts'
import { ok, type Result } from '../../protocol/result.ts'
import { type AnyOf, validator } from '../../protocol/schemas/family.ts'
import type { Payload } from '../../protocol/schemas/message.ts'
import { subjects } from '../../protocol/subjects.ts'
import { SendFile, sentFileOf } from '../../protocol/work/files.ts'
import { GetScheduler } from '../../protocol/work/identity.ts'
import {
  type GetOwnedRuns,
  GetRunTasks,
  type RunOwner,
  type RunState,
  type RunTask,
  SUBMISSIONS_MAX,
  type Submission,
  type SubmitRun,
  workSubmissionCalls,
} from '../../protocol/work/index.ts'
import { shortName } from '../../protocol/work/names.ts'
import { runIdOf } from '../../protocol/work/run-ids.ts'
import type { Context, Node } from '../runtime/index.ts'
import type { JobDocument } from '../workloads/spec.ts'

const calls = [...workSubmissionCalls, SendFile, GetRunTasks, GetScheduler] as const
const validateCall = validator(calls, { noun: 'call' })
type Call = AnyOf<typeof calls>

/** The agent that serves the output of all tasks. */
const AGENT = 'test-agent'

/** How the first task of a run has failed. */
export interface TestFailure {
  /** Default 1. */
  readonly exitCode?: number
  readonly stdout?: string
  readonly stderr?: string
}

export interface TestRun {
  readonly id: string
  /** The job's `name`, or else the label of the entity's type and the name of the logic. */
  readonly name: string
  /** The entity that has submitted it, as in `order/17`. */
  readonly entity: string
  /** With the defaults, and with `$MESETA_ITEM` in place of `{}`. */
  readonly document: JobDocument
  /** The items of `each`, as text. */
  readonly items: readonly string[]
  /** What its tasks would get as `TRACEPARENT`. */
  readonly traceparent: string | undefined
  /** `stopped` if its entity has stopped waiting for it. */
  readonly state: 'running' | 'finished' | 'failed' | 'stopped'
  /** Its entity has taken the result, or has stopped the run. */
  readonly isReleased: boolean
  /** These end the run, and settle the world. They throw if it has already ended. */
  finish(): Promise<void>
  fail(failure?: TestFailure): Promise<void>
  /** As an operator does with `meseta job stop`. */
  stop(): Promise<void>
}

export interface TestScheduler {
  /** Crash it, and the world has no scheduler. */
  readonly node: Node
  /** All runs so far, oldest first. */
  readonly runs: readonly TestRun[]
  /** The oldest run that `next` has not returned yet. It advances the clock by up to `limitMs` (default 60,000). */
  next(limitMs?: number): Promise<TestRun>
}

type Request = Payload<typeof SubmitRun>['submit_run']
type Answer = Result<object, Failure>

/** What is known of a key. Without `run`, it was released before its submission came. */
interface Entry {
  readonly key: string
  readonly run?: Run
  isReleased: boolean
  /** The `version` of the books at its submission or its end. */
  version: number
}

interface Waiting {
  settle(): Promise<void>
  until(condition: () => boolean, limitMs?: number): Promise<void>
}

class Run implements TestRun {
  readonly id: string
  readonly name: string
  readonly entity: string
  readonly document: JobDocument
  readonly items: readonly string[]
  readonly traceparent: string | undefined
  state: TestRun['state'] = 'running'
  isReleased = false
  readonly request: Request
  failure: TestFailure | undefined
  readonly #job: string
  readonly #begunMs: number
  #endedMs: number | undefined
  readonly #books: TestBooks

  constructor(request: Request, items: readonly string[], books: TestBooks) {
    const suffix = createHash('sha256').update(request.key!).digest('hex').slice(0, 12)
    this.#books = books
    this.#job = `${request.name}-${suffix}`
    this.#begunMs = books.now()
    this.id = runIdOf(this.#job, this.#begunMs, 1)
    this.name = request.name
    this.entity = `${request.owner?.entity}/${request.owner?.id}`
    this.document = request.document as JobDocument
    this.items = items
    this.traceparent = request.traceparent
    this.request = request
  }

  finish(): Promise<void> {
    return this.#endForTest('finished')
  }

  fail(failure: TestFailure = {}): Promise<void> {
    return this.#endForTest('failed', failure)
  }

  stop(): Promise<void> {
    return this.#endForTest('stopped')
  }

  async #endForTest(state: TestRun['state'], failure?: TestFailure): Promise<void> {
    if (this.state !== 'running')
      throw new Error(`the run ${this.id} has ended: it is ${this.state}`)
    this.failure = failure
    this.end(state)
    await this.#books.settle()
  }

  end(state: TestRun['state']): void {
    this.state = state
    this.#endedMs = this.#books.now()
    this.#books.changed(this.request.key!)
  }

  /** Its first task, once that has failed. */
  get task(): RunTask | undefined {
    if (this.failure === undefined) return undefined
    const { exitCode = 1 } = this.failure
    const [item] = this.items
    return {
      index: 0,
      task_id: this.#job,
      agent_id: AGENT,
      hostname: 'localhost',
      state: 'failed',
      failures: 1,
      exit_code: exitCode,
      reason: `exited with status ${exitCode}`,
      ...(item !== undefined && { item }),
    }
  }

  get submission(): Submission {
    const { id, state, task, document, request } = this
    const { count } = document
    const failed = task ? 1 : 0
    const finished = state === 'running' || state === 'stopped' ? 0 : count - failed
    const reason = state === 'stopped' ? 'stopped by an operator' : task?.reason
    const run: RunState = {
      id,
      number: 1,
      due: this.#begunMs / 1000,
      begun: this.#begunMs / 1000,
      ...(this.#endedMs !== undefined && { ended: this.#endedMs / 1000 }),
      cause: 'by hand',
      state,
      ...(reason && { reason }),
      failures: failed,
      progress: { count, finished, failed, running: state === 'running' ? count : 0, waiting: 0 },
      tasks: task ? [task] : [],
      ...(task && { failed_tasks: [task] }),
    }
    return { key: request.key!, owner: request.owner as RunOwner, id, state, name: this.#job, run }
  }
}

/** What the scheduler stores. It outlasts the actor that serves it. */
export class TestBooks {
  readonly runs: Run[] = []
  readonly now: () => number
  readonly settle: () => Promise<void>
  readonly #waiting: Waiting
  readonly #started: (run: TestRun) => void
  readonly #entries = new Map<string, Entry>()
  readonly #files = new Map<string, Uint8Array>()
  /** Answers each poll that waits. */
  #polls = new Set<() => void>()
  /** Rises with each submission and each end. It is the cursor of polls. */
  #version = 0
  /** How many runs `next` has returned. */
  #returned = 0

  /** @param started is called for each new run */
  constructor(now: () => number, waiting: Waiting, started: (run: TestRun) => void = () => {}) {
    this.#started = started
    this.now = now
    this.settle = () => waiting.settle()
    this.#waiting = waiting
  }

  async next(limitMs?: number): Promise<TestRun> {
    const hasNew = () => this.runs.length > this.#returned
    await this.#waiting.until(hasNew, limitMs).catch((cause: Error) => {
      throw new Error(`no new run was submitted: ${cause.message}`, { cause })
    })
    return this.runs[this.#returned++]!
  }

  /** Answers calls until the actor of `cx` ends. */
  serve(cx: Context): void {
    const { workCall, agentCall } = subjects(cx.cluster)
    const listen = (
      subject: string,
      handle: (call: never, respond: (answer: Answer) => void) => void,
    ) =>
      cx.subscribe(subject, ({ data, reply }) => {
        const decoded = decode(new Uint8Array(data))
        if (!decoded.ok || reply === undefined) return
        handle(decoded.value.value as never, (answer) =>
          cx.publish(reply, encode(answer.ok ? answer.value : errorReply(answer.error))),
        )
      })
    this.#polls = new Set()
    listen(workCall, (value, respond) => {
      const call = validateCall(value)
      if (!call.ok) respond(call)
      else if (call.value.type === 'GET_OWNED_RUNS')
        this.#poll(cx, call.value.get_owned_runs, respond)
      else respond(this.#answer(call.value))
    })
    listen(agentCall(AGENT), (call, respond) => respond(this.#readOutput(call)))
  }

  changed(key: string): void {
    this.#entries.get(key)!.version = ++this.#version
    for (const answer of [...this.#polls]) answer()
  }

  #answer(call: Exclude<Call, { type: 'GET_OWNED_RUNS' }>): Answer {
    switch (call.type) {
      case 'SEND_FILE':
        return ok({ send_file: { received: this.#receive(call.send_file) } })
      case 'SUBMIT_RUN':
        return this.#submit(call.submit_run)
      case 'GET_SUBMISSION': {
        const { key } = call.get_submission
        const entry = this.#entries.get(key)
        if (entry === undefined) return fail('NOT_FOUND', { kind: 'key', id: key })
        return ok({ get_submission: { submission: submissionOf(entry) } })
      }
      case 'RELEASE_RUNS':
        for (const key of call.release_runs.keys) this.#release(key)
        return ok({})
      case 'GET_RUN_TASKS': {
        const task = this.runs.find(({ id }) => id === call.get_run_tasks.id)?.task
        return ok({ get_run_tasks: { tasks: task ? [task] : [] } })
      }
      case 'GET_SCHEDULER':
        return ok({ get_scheduler: { framework_ids: ['test'] } })
    }
  }

  #receive({ sha256, offset, data }: Payload<typeof SendFile>['send_file']): number {
    const known = this.#files.get(sha256) ?? new Uint8Array()
    if (offset === known.length) this.#files.set(sha256, Buffer.concat([known, data]))
    return this.#files.get(sha256)?.length ?? 0
  }

  #submit(request: Request): Answer {
    const { key, owner, document } = request
    if (key === undefined || owner === undefined)
      return fail('UNSUPPORTED_CALL', { type: 'SUBMIT_RUN', supported: 'the calls of fromJob' })
    const known = this.#entries.get(key)
    if (known?.run && JSON.stringify(known.run.document) !== JSON.stringify(document)) {
      const problem = `the key ${key} was used for another job`
      return fail('CONFLICT', { problem, is_key_taken: true, id: known.run.id })
    }
    if (known === undefined) {
      const list = this.#files.get(sentFileOf((document as JobDocument).each ?? '') ?? '')
      const items = list ? Buffer.from(list).toString().split('\n').slice(0, -1) : []
      const run = new Run(request, items, this)
      this.runs.push(run)
      this.#entries.set(key, { key, run, isReleased: false, version: 0 })
      this.changed(key)
      this.#started(run)
    }
    const submission = submissionOf(this.#entries.get(key)!)
    return ok({ submit_run: { submission, is_repeated: !!known, changes: [], warnings: [] } })
  }

  #release(key: string): void {
    const { run } = this.#entries.get(key) ?? {}
    this.#entries.set(key, { key, ...(run && { run }), isReleased: true, version: 0 })
    if (run === undefined) return
    run.isReleased = true
    if (run.state === 'running') run.end('stopped')
  }

  #poll(
    cx: Context,
    { name, cursor = '0', wait_ms = 0 }: Payload<typeof GetOwnedRuns>['get_owned_runs'],
    respond: (answer: Answer) => void,
  ): void {
    const timer = `poll ${cx.newId()}`
    const answer = (mayWait = true) => {
      const news = [...this.#entries.values()]
        .filter((each) => each.version > Number(cursor) && !each.isReleased)
        .filter(({ run }) => run?.request.owner?.name === shortName(name))
        .sort((a, b) => a.version - b.version)
      if (news.length === 0 && mayWait) return
      this.#polls.delete(answer)
      cx.cancel(timer)
      const page = news.slice(0, SUBMISSIONS_MAX)
      const more = news.length > page.length
      const next = String(more ? page.at(-1)!.version : this.#version)
      respond(ok({ get_owned_runs: { submissions: page.map(submissionOf), cursor: next, more } }))
    }
    this.#polls.add(answer)
    if (wait_ms > 0) cx.after(timer, wait_ms, () => answer(false))
    answer(wait_ms > 0)
  }

  /** Answers LIST_FILES and FOLLOW_FILE, as the agent of a failed task would. */
  #readOutput({
    follow_file,
  }: {
    follow_file?: { path: string; offset: number; length: number }
  }): Answer {
    if (follow_file === undefined) return ok({ list_files: { file_infos: [] } })
    const { path, offset, length } = follow_file
    const failure = this.runs.find(({ task }) => task && path.includes(task.task_id))?.failure
    const text = Buffer.from(failure?.[path.endsWith('stderr') ? 'stderr' : 'stdout'] ?? '')
    const data = text.subarray(offset, offset + length)
    return ok({ follow_file: { size: text.length, offset, data, ended: true } })
  }
}

function submissionOf({ key, run }: Entry): Submission {
  return run?.submission ?? { key, state: 'stopped' }
}
