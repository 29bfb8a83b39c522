/** Calls about keys and owners (protocol/work/submissions.ts). An answer tells only what is written. */
import { type Failure, failure } from '../../../../protocol/errors.ts'
import type { Result } from '../../../../protocol/result.ts'
import type { Payload } from '../../../../protocol/schemas/message.ts'
import {
  type Finding,
  type RunOwner,
  SUBMISSIONS_MAX,
  type Submission,
  type SubmitRun,
  type WorkChange,
} from '../../../../protocol/work/index.ts'
import { shortName } from '../../../../protocol/work/names.ts'
import { defined } from '../../../../src/base/defined.ts'
import { isTable } from '../../../../src/workloads/literal.ts'
import type { JobDocument } from '../../../../src/workloads/spec.ts'
import { conflict, invalid, notFound } from '../../core/reasons.ts'
import { whenSaved } from '../../core/state.ts'
import { isStopping, type Job, type Keyed, type Run } from '../../jobs/job.ts'
import { digestOf, hashOfKey } from '../../jobs/keys.ts'
import {
  KEYS_MAX,
  type ListedRun,
  scopeOf,
  serviceRecordOf,
  topicOf,
} from '../../jobs/submissions.ts'
import { type JobsState, type JobWorkload, jobOf } from '../../jobs/workload.ts'
import { maySee } from '../access.ts'
import type { Answer, Caller, Handlers } from '../handlers.ts'
import { briefly, refusalOfRun, startRun } from './jobs.ts'

type Request = Payload<typeof SubmitRun>['submit_run']

export interface Applied {
  readonly changes: readonly WorkChange[]
  readonly warnings: readonly Finding[]
  /** The records that it has changed. */
  readonly written: readonly string[]
}

export const submissionCalls: Handlers<JobsState, 'GET_SUBMISSION' | 'GET_OWNED_RUNS'> = {
  GET_SUBMISSION(state, { get_submission: { name, key } }, answer) {
    const hash = hashOfKey(scopeOf(name), key)
    if (!state.submissions.knows(hash)) return void answer.refused(notFound('key', key))
    const submission = { ...submissionOf(state, hash), key }
    whenStored(state, [hash], () => answer.done({ get_submission: { submission } }))
  },

  GET_OWNED_RUNS(state, { get_owned_runs: { name, kind, cursor, wait_ms = 0 } }, answer, caller) {
    const { submissions, restoredMs } = state
    const topic = topicOf(scopeOf(name), { kind, name: shortName(name) })
    const news = () => submissions.newsSince(topic, cursor, SUBMISSIONS_MAX)
    const isVisible = (hash: string) => {
      const listed = submissions.listed(hash)
      return listed === undefined || maySee(caller, listed.workload)
    }
    submissions.heard(topic)
    submissions.held.hold(topic, wait_ms, {
      hasNews: () => news().hashes.length > 0,
      answer() {
        const { hashes, ...position } = news()
        const get_owned_runs = {
          submissions: hashes.filter(isVisible).map((hash) => submissionOf(state, hash)),
          ...position,
          ...(restoredMs !== undefined && { restored: restoredMs / 1000 }),
        }
        whenStored(state, hashes, () => answer.done({ get_owned_runs }))
      },
    })
  },
}

/**
 * @param request with the full name of the job, and its parsed document
 * @param apply gives the job that document
 */
export function submitRun(
  state: JobsState,
  request: Request,
  answer: Answer,
  caller: Caller | undefined,
  apply: () => Result<Applied, Failure>,
): void {
  const { submissions, restoredMs = 0 } = state
  const { name, key, owner, after, since = Number.POSITIVE_INFINITY } = request
  const problem = problemOf(request)
  if (problem !== undefined) return void answer.refused(invalid(problem))
  const role = scopeOf(name)
  if (key !== undefined) {
    if (submissions.knows(hashOfKey(role, key)))
      return void repeat(state, request, key, answer, caller)
    if (submissions.size >= KEYS_MAX) return void answer.refused(noRoomForKeys())
    if (since * 1000 < restoredMs) {
      submissions.refuse(
        role,
        key,
        'a backup was restored: it may have run, and its result is unknown',
      )
      return void repeat(state, request, key, answer, caller)
    }
  }
  const refusal = refusalOfRun(name, jobOf(state, name)?.document, after)
  if (refusal !== undefined) return void answer.refused(refusal)
  // In one turn, or a failover could leave the document without its run.
  const applied = apply()
  if (!applied.ok) return void answer.refused(applied.error)
  const workload = jobOf(state, name) as JobWorkload
  const env = { ...traceVariables(request), ...request.env }
  const one_off = !request.from_file && owner === undefined
  const options = { env, one_off, ...defined({ after, cause: owner && causeOf(owner) }) }
  const run = startRun(state, workload, options, caller)
  if (key !== undefined) run.keyed = keyedOf(state, request, key)
  submissions.add(workload, run)
  if (owner !== undefined) submissions.heard(topicOf(role, owner))
  const submission = describe(state, workload.document, run)
  const { changes, warnings } = applied.value
  answer.save(workload, () => ({
    submit_run: { submission, is_repeated: false, changes, warnings },
  }))
}

export function releaseRuns(
  state: JobsState,
  { name, keys }: { readonly name: string; readonly keys: readonly string[] },
  answer: Answer,
): void {
  const { submissions } = state
  const hashes = keys.map((key) => hashOfKey(scopeOf(name), key))
  if (submissions.size >= KEYS_MAX && !hashes.every((hash) => submissions.knows(hash)))
    return void answer.refused(noRoomForKeys())
  for (const key of keys) submissions.release(scopeOf(name), key)
  for (const hash of hashes)
    (submissions.listed(hash)?.workload as JobWorkload | undefined)?.wakeChildren()
  whenStored(state, hashes, () => answer.done())
}

function problemOf({ document, key, owner }: Request): string | undefined {
  const { schedule, after } = document as JobDocument
  if (schedule !== undefined || after.length > 0)
    return 'a submission runs now, so its document takes neither "schedule" nor "after": apply such a job instead'
  return owner && key === undefined ? 'a run with an owner needs a key' : undefined
}

function repeat(
  state: JobsState,
  request: Request,
  key: string,
  answer: Answer,
  caller: Caller | undefined,
): void {
  const { submissions } = state
  const hash = hashOfKey(scopeOf(request.name), key)
  const listed = submissions.listed(hash)
  const { digest } = listed?.run.keyed ?? submissions.former.get(hash) ?? {}
  const submission = { ...submissionOf(state, hash), key }
  const { id } = submission
  whenStored(state, [hash], () => {
    if (digest === undefined || digest === digestOfRequest(request))
      return void answer.done({
        submit_run: { submission, is_repeated: true, changes: [], warnings: [] },
      })
    const isVisible = listed !== undefined && maySee(caller, listed.workload)
    const what =
      (isVisible && differences(listed, request).join(', ')) || 'its name, document or files'
    const problem = `The key ${JSON.stringify(key)} belongs to ${id}, which differs in ${what}.`
    answer.refused({
      ...failure('CONFLICT', { problem, is_key_taken: true, ...defined({ id }) }),
      // The catalogue would cut a long message short.
      message: problem,
    })
  })
}

function differences({ workload, run }: ListedRun, { name, document }: Request): string[] {
  const stored: Readonly<Record<string, unknown>> = {
    ...run.document,
    name: workload.document.name,
  }
  const given: Readonly<Record<string, unknown>> = { ...document, name }
  return Object.keys({ ...stored, ...given })
    .filter((field) => sortedJson(stored[field]) !== sortedJson(given[field]))
    .map((field) => (field === 'fetch' ? 'the files that it is sent or fetches' : field))
}

function noRoomForKeys(): Failure {
  return conflict(
    `The scheduler has ${KEYS_MAX} keys, which is the limit. Each ends a day after its run was removed.`,
  )
}

function keyedOf({ workloads }: JobsState, request: Request, key: string): Keyed {
  const { name, owner } = request
  const isOfService = owner?.kind === 'entity' && workloads.has(serviceRecordOf(name, owner))
  return {
    key,
    digest: digestOfRequest(request),
    ...defined({ owner }),
    ...(isOfService && { of_service: true }),
  }
}

function digestOfRequest({ name, document, env = {}, after, owner }: Request): string {
  const who = owner && { ...owner, lease: undefined }
  return digestOf(sortedJson([name, document, env, after, who]))
}

/** It does not depend on the order of fields. */
function sortedJson(whole: unknown): string {
  const sorted = (_: string, value: unknown) =>
    isTable(value)
      ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
      : value
  return JSON.stringify(whole, sorted)
}

/** Every list of runs shows it, as in `for order/17 of shop`. */
function causeOf({ kind, name, entity = 'entity', id = '' }: RunOwner): string {
  const owner = kind === 'pool' ? `the pool ${name}` : `${entity}/${id} of ${name}`
  // It is also a variable of the tasks, and an id may be any text.
  return `for ${owner.replaceAll(/\p{Cc}/gu, '?')}`
}

/** As OpenTelemetry's SDKs read them. */
function traceVariables({ traceparent, tracestate }: Request): Record<string, string> {
  if (!traceparent) return {}
  return { TRACEPARENT: traceparent, ...(tracestate && { TRACESTATE: tracestate }) }
}

/** The key must be known. */
function submissionOf(state: JobsState, hash: string): Submission {
  const listed = state.submissions.listed(hash)
  if (listed !== undefined) return describe(state, listed.workload.document as Job, listed.run)
  const {
    id,
    state: result = 'stopped',
    reason,
    untaken,
  } = state.submissions.former.get(hash) ?? {}
  return { ...untaken, ...defined({ id, reason }), state: result }
}

function describe(state: JobsState, job: Job, given: Run): Submission {
  const { run } = briefly(state, job, given)
  const { key, owner, id, reason } = run
  const result = isStopping(given) ? 'running' : run.state
  return { ...defined({ key, owner, reason }), id, state: result, name: job.name, run }
}

function whenStored(state: JobsState, hashes: readonly string[], then: () => void): void {
  const records = new Set(hashes.flatMap((hash) => state.submissions.recordOf(hash) ?? []))
  whenSaved(state, records, then)
}
