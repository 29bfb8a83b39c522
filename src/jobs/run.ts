/** A program's handle on one run. It holds nothing but the id, so any number of them may exist. */
import { posix } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { GetSubmission, type RunState, type RunTask, StopRun } from '../../protocol/work/index.ts'
import { parseRunId } from '../../protocol/work/run-ids.ts'
import { codeOf } from '../base/command-error.ts'
import { followCall } from '../cluster/sandbox.ts'
import { CallError } from '../runtime/index.ts'
import { readParts } from '../sandbox/sandbox-file.ts'
import { callScheduler, unlessMissing } from '../submit/client.ts'
import { exactName } from '../submit/planning.ts'
import { fetchResults } from '../submit/results.ts'
import {
  describeRun,
  listRunTasks,
  type RunId,
  retryRun,
  type TaskFilter,
  watchRuns,
} from '../submit/runs.ts'
import { findSandbox, lastOutput } from '../submit/sandboxes.ts'
import { type JobInput, readRunSettings } from '../workloads/job-input.ts'
import {
  causeFilter,
  ERROR_LINES,
  hasEnded,
  RunError,
  type RunResult,
  resultOf,
} from '../workloads/run-result.ts'
import {
  aFunction,
  anIndex,
  aSignal,
  aStream,
  aTaskState,
  aText,
  checkOptions,
  checkValue,
  someIndexes,
} from './options.ts'
import { asCallError, invalid, type Session } from './session.ts'

export interface WaitOptions {
  /** Gets the run at first, and whenever its state, its `progress` or the `reason` why it waits changes. */
  readonly onProgress?: ((run: RunState) => void) | undefined
  /** Ends the wait, but not the run. For a time-out, give `AbortSignal.timeout(ms)`. */
  readonly signal?: AbortSignal | undefined
}

/** New values for this run. */
export type RetryOptions = Pick<JobInput, 'mem' | 'time_limit' | 'task_time_limit' | 'parallelism'>

/** A key, with a name in its role. */
interface Keyed {
  readonly name: string
  readonly key: string
}

/** Its calls reject with a CallError: NOT_FOUND if the run is no longer listed. */
export class Run {
  /** As in `lab/fit@mjv3k2x1.7`. No other run ever has it, and all commands about runs accept it. */
  readonly id: string
  readonly #session: Session
  readonly #run: RunId
  readonly #keyed: Keyed | undefined

  constructor(session: Session, id: string, keyed?: Keyed) {
    const parts = parseRunId(String(id))
    if (parts === undefined) throw invalid(`${id} is not the id of a run, such as fit@mjv3k2x1.7`)
    this.id = id
    this.#session = session
    this.#run = { name: exactName(session.client, parts.name), run: parts.number, id }
    this.#keyed = keyed
  }

  /** Its state and progress now. */
  status(): Promise<RunState> {
    return this.#session.repeat((client) => describeRun(client, this.#run))
  }

  /** Resolves when all its tasks have finished. Rejects with a RunError if it ends otherwise. */
  async wait(options: WaitOptions = {}): Promise<RunResult> {
    checkOptions('wait', options, { onProgress: aFunction, signal: aSignal })
    const { onProgress, signal } = options
    const stop = AbortSignal.any([this.#session.closed, ...(signal ? [signal] : [])])
    stop.throwIfAborted()
    const aborted = Promise.withResolvers<never>()
    const abort = () => aborted.reject(stop.reason)
    stop.addEventListener('abort', abort)
    try {
      // A call to a scheduler that is gone takes seconds to fail.
      return await Promise.race([this.#result(stop, onProgress), aborted.promise])
    } finally {
      stop.removeEventListener('abort', abort)
    }
  }

  /** Begins to stop it, or only the tasks with these indexes. A run that has ended stays as it is. */
  async stop(options: { readonly indexes?: readonly number[] } = {}): Promise<void> {
    checkOptions('stop', options, { indexes: someIndexes })
    const { indexes } = options
    if (indexes?.length === 0) return
    const stop_run = { ...this.#run, ...(indexes && { indexes: [...indexes] }) }
    try {
      await this.#session.repeat((client) => callScheduler(client, StopRun, { stop_run }))
    } catch (error) {
      if (codeOf(error) !== 'NOT_FOUND') throw error
      const end = (await unlessMissing(this.status())) ?? (await this.#unlisted())
      if (end === undefined || !hasEnded({ state: end.state })) throw error
    }
  }

  /** Repeats the tasks that failed or never finished. The run keeps its id, so `wait` for it again. */
  async retry(options: RetryOptions = {}): Promise<void> {
    const settings = readRunSettings(options)
    if (!settings.ok) throw invalid(settings.error)
    await this.#session.once((client) => retryRun(client, this.#run, settings.value))
  }

  /** The last attempt of each task that has started, with its item, host, exit code and usage. */
  async tasks(filter: TaskFilter = {}): Promise<RunTask[]> {
    checkOptions('tasks', filter, { index: anIndex, state: aTaskState })
    return this.#session.repeat((client) => listRunTasks(client, this.#run, filter))
  }

  /** What a task has printed so far. */
  async output(index = 0, stream: 'stdout' | 'stderr' = 'stdout'): Promise<string> {
    checkValue('stream', stream, aStream)
    return new TextDecoder().decode(await this.read(index, stream))
  }

  /** A file in the sandbox of a task. */
  async read(index: number, path: string): Promise<Uint8Array> {
    checkValue('index', index, anIndex)
    checkValue('path', path, aText)
    const inside = posix.normalize(path)
    if (/^(?:\/|\.\.(?:\/|$))/.test(inside)) throw invalid(`${path} is not inside the sandbox`)
    const [task] = await this.tasks({ index })
    if (task === undefined)
      throw new CallError('NOT_FOUND', `${this.id} has not started a task ${index}`, '')
    return this.#session.repeat(async (client) => {
      const sandbox = await findSandbox(client, task)
      const call = followCall({ client, agentId: sandbox.agentId })
      return buffer(readParts(call, { path: posix.join(sandbox.path, inside) })).catch((error) => {
        if (codeOf(error) !== 'NOT_FOUND') throw error
        const advice = 'Give the path of a file in its sandbox. results() copies directories.'
        throw new CallError('NOT_FOUND', `task ${index} of ${this.id} has no file ${path}`, advice)
      })
    })
  }

  /**
   * Copies the output and the new or changed files of each task to `directory/INDEX`. Resolves with notes
   * on what it has left out or replaced. Rejects with RESULTS_INCOMPLETE if it could not copy them all.
   */
  async results(directory: string): Promise<string[]> {
    checkValue('directory', directory, aText)
    if (!hasEnded(await this.status()))
      throw new CallError('CONFLICT', `${this.id} has not ended`, 'Wait for it first.')
    const tasks = await this.tasks()
    const { incomplete, notes } = await fetchResults(this.#session.client, tasks, directory)
    if (incomplete.length === 0) return notes
    const advice = 'Try again, or repeat those tasks in a new run.'
    const indexes = incomplete.map(({ index }) => index)
    const problem = `the results of ${indexes.length} of ${tasks.length} tasks are incomplete; task ${indexes[0]}: ${incomplete[0]?.problem}`
    throw new CallError('RESULTS_INCOMPLETE', problem, advice, { indexes })
  }

  async #result(signal: AbortSignal, onProgress: WaitOptions['onProgress']): Promise<RunResult> {
    const run = await this.#end(signal, onProgress).catch(async (error) => {
      const end = codeOf(error) === 'NOT_FOUND' ? await this.#unlisted() : undefined
      return end ?? asCallError(error)
    })
    if (run.state === 'finished') return resultOf(run)
    const filter = 'tasks' in run ? causeFilter(run as RunState) : undefined
    const [task] = (filter && (await unlessMissing(this.tasks(filter)))) ?? []
    const output = task && (await lastOutput(this.#session.client, task, ERROR_LINES))
    throw new RunError(run, task, output)
  }

  async #end(signal: AbortSignal, onProgress: WaitOptions['onProgress']): Promise<RunState> {
    const { client, clock } = this.#session
    let shown = ''
    for await (const states of watchRuns(client, [this.#run], { signal, clock })) {
      const run = states.get(this.#run)
      if (run === undefined) continue
      const news = JSON.stringify([run.state, run.progress, run.reason])
      if (news !== shown) onProgress?.(run)
      shown = news
      if (hasEnded(run)) return run
    }
    throw new Error('the watch ended before its run')
  }

  /** The scheduler remembers the end of a run with a key for longer than it lists the run. */
  async #unlisted(): Promise<(RunResult & Pick<RunState, 'reason'>) | undefined> {
    const get_submission = this.#keyed
    if (get_submission === undefined) return undefined
    const answer = await this.#session.repeat((client) =>
      unlessMissing(callScheduler(client, GetSubmission, { get_submission })),
    )
    const { id, state, reason } = answer?.get_submission.submission ?? {}
    if (id !== this.id || state === undefined || !hasEnded({ state })) return undefined
    return { id, number: this.#run.run, state, ...(reason !== undefined && { reason }) }
  }
}
