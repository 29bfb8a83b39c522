/** Submits, watches and retries runs. The command and `connectJobs` both use this, so it prints nothing. */
import type { Payload } from '../../protocol/schemas/message.ts'
import {
  GetRun,
  GetRunTasks,
  RetryRun,
  type RunSettings,
  type RunState,
  type RunTask,
  StartJob,
  type Submission,
  SubmitRun,
  UpdateRun,
} from '../../protocol/work/index.ts'
import { CommandError, codeOf } from '../base/command-error.ts'
import { realTime, sleepUnless } from '../base/time.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import type { Clock } from '../runtime/ports.ts'
import type { AnsweredChange } from '../workloads/changes.ts'
import { hasEnded } from '../workloads/run-result.ts'
import { sendDocuments, withFindings } from './applying.ts'
import { callScheduler, withConsent } from './client.ts'
import { type FileToSend, sendFile } from './sending.ts'

export const LOOK_MS = 500
/** For each run beyond the first, so that a long queue does not keep the scheduler busy. */
const LOOK_MS_PER_RUN = 5
/** Errors that pass when another scheduler or master has taken over. */
export const passing = ['NO_SCHEDULER', 'TIMEOUT', 'NO_LEADER']

export interface RunId {
  readonly name: string
  readonly run: number
  /** With it, a call never finds the run of a later job with the same name. */
  readonly id?: string
}

export function idOfRun(name: string, { number, id }: Pick<RunState, 'number' | 'id'>): RunId {
  return { name, run: number, id }
}

export type RunRequest = Payload<typeof SubmitRun>['submit_run']

export interface Submitted {
  readonly submission: Submission
  /** Its key was known, so nothing has changed. */
  readonly isRepeated: boolean
  readonly changes: readonly AnsweredChange[]
}

/**
 * Sends the files, gives the job its document, and starts a run with it.
 * @throws CommandError CONFLICT if the key belongs to another submission
 */
export async function submitRun(
  client: ClusterClient,
  request: RunRequest,
  files: readonly FileToSend[],
): Promise<Submitted> {
  for (const file of files) await sendFile(client, request.name, file)
  // COMPAT(0.9.0): its schedulers lack SUBMIT_RUN, so only submissions that need that call use it.
  if (request.key === undefined && request.traceparent === undefined)
    return applyAndStart(client, request)
  const answer = await callScheduler(client, SubmitRun, { submit_run: request })
    .catch(explainOld)
    .catch(explainTakenKey)
  const { submission, is_repeated, changes, warnings } = answer.submit_run
  return { submission, isRepeated: is_repeated, changes: withFindings(changes, warnings) }
}

async function applyAndStart(client: ClusterClient, request: RunRequest): Promise<Submitted> {
  const { name, document, env, after, from_file, overwrite, leave_storage } = request
  const consent = {
    from_command: !from_file,
    overwrite: overwrite === true,
    leave_storage: leave_storage === true,
  }
  const work = { job: { [name]: document } }
  const changes = await sendDocuments(withConsent(client, consent), work, { plan: false })
  // With its document, because somebody else may apply another one in between.
  const start_job = {
    name,
    document,
    one_off: !from_file,
    ...(env && { env }),
    ...(after && { after }),
  }
  const { run } = (await callScheduler(client, StartJob, { start_job })).start_job
  return { submission: { id: run.id, state: run.state, run }, isRepeated: false, changes }
}

/** The usual advice for a conflict is to wait and try again. */
function explainTakenKey(error: unknown): never {
  if (!(error instanceof CommandError) || error.details.is_key_taken !== true) throw error
  const { code, message, details } = error
  throw new CommandError(code, message, 'Use a new key for other work.', { details })
}

/** COMPAT(0.9.0): its schedulers refuse the calls about keys as unknown. */
export function explainOld(error: unknown): never {
  const isUnknown =
    error instanceof CommandError &&
    error.code === 'INVALID_MESSAGE' &&
    error.details.field === 'type'
  if (!isUnknown) throw error
  throw new CommandError(
    'UNSUPPORTED_CALL',
    'the leading scheduler is too old for keys and traces of runs, so nothing was submitted',
    'Finish the upgrade of the servers. To see their releases: meseta status',
  )
}

interface Watching {
  /** The first round that ends after this time is the last. */
  readonly forMs?: number
  /** Ends the watch with the signal's reason. */
  readonly signal?: AbortSignal
  readonly clock?: Clock
}

/**
 * Looks at runs until all have ended. Each round yields the states of those that had not ended before,
 * except the ones for which no scheduler has answered.
 * @throws CommandError NOT_FOUND if a run is no longer listed
 */
export async function* watchRuns(
  client: ClusterClient,
  ids: readonly RunId[],
  watching: Watching = {},
): AsyncGenerator<ReadonlyMap<RunId, RunState>, void> {
  const { forMs = Number.POSITIVE_INFINITY, signal = new AbortController().signal } = watching
  const clock = watching.clock ?? (realTime as Clock)
  const endMs = clock.monotonic() + forMs
  const left = new Set(ids)
  for (let isFirst = true; ; isFirst = false) {
    const nextMs = Math.min(clock.monotonic() + LOOK_MS + LOOK_MS_PER_RUN * (left.size - 1), endMs)
    // The scheduler answers as soon as a single run has ended.
    const wait_ms =
      isFirst || left.size > 1 ? 0 : Math.max(0, Math.floor(nextMs - clock.monotonic()))
    const states = new Map<RunId, RunState>()
    try {
      for (const id of left) {
        const run = await describeRun(client, id, wait_ms)
        states.set(id, run)
        if (hasEnded(run)) left.delete(id)
      }
    } catch (error) {
      if (!passing.includes(codeOf(error))) throw error
    }
    signal.throwIfAborted()
    yield states
    if (left.size === 0 || clock.monotonic() >= endMs) return
    const waitsNext = isFirst && left.size === 1
    if (!waitsNext) await sleepUnless(signal, clock, Math.max(0, nextMs - clock.monotonic()))
    signal.throwIfAborted()
  }
}

export async function describeRun(
  client: ClusterClient,
  id: RunId,
  wait_ms = 0,
): Promise<RunState> {
  const get_run = { ...id, ...(wait_ms > 0 && { wait_ms }) }
  return (await callScheduler(client, GetRun, { get_run })).get_run.run
}

export type TaskFilter = Partial<Pick<RunTask, 'index' | 'state'>>

/** The last task of each index. */
export async function listRunTasks(
  client: ClusterClient,
  id: RunId,
  filter: TaskFilter = {},
): Promise<RunTask[]> {
  const get_run_tasks = { ...id, ...filter }
  return (await callScheduler(client, GetRunTasks, { get_run_tasks })).get_run_tasks.tasks
}

/** Repeats the tasks that failed or never finished. */
export async function retryRun(
  client: ClusterClient,
  id: RunId,
  settings: RunSettings | undefined,
): Promise<RunState> {
  if (settings === undefined)
    return (await callScheduler(client, RetryRun, { retry_run: id })).retry_run.run
  const update_run = { ...id, settings, retry: true }
  return (await callScheduler(client, UpdateRun, { update_run })).update_run.run
}
