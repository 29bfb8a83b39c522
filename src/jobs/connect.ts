/** Connects a program to the scheduler of jobs. */
import {
  GetSubmission,
  KEY_LENGTH_MAX,
  type RefusalDetails,
  type Submission,
} from '../../protocol/work/index.ts'
import { CommandError } from '../base/command-error.ts'
import { clientOf } from '../cluster/connection.ts'
import { configured } from '../framework/asking.ts'
import { type ClusterOptions, clusterOf } from '../framework/connect.ts'
import { CallError, type Tracer } from '../runtime/index.ts'
import { callScheduler, unlessMissing } from '../submit/client.ts'
import { runSentence } from '../submit/job-listings.ts'
import { packJob } from '../submit/pack-job.ts'
import { explainOld, submitRun } from '../submit/runs.ts'
import { type JobInput, readJobInput } from '../workloads/job-input.ts'
import { ROLE, ROLE_TAKES } from '../workloads/task-spec.ts'
import { aFlag, aNumber, anything, aText, checkOptions } from './options.ts'
import { Run } from './run.ts'
import { asCallError, invalid, Session } from './session.ts'

const ANSWER_MS = 5000

export interface JobsConnectOptions extends ClusterOptions {
  /** Of names without a role, and of keys. Default: the role of the login's team or task, else the scheduler's. */
  readonly role?: string
  /** How long a call waits for a scheduler, ms. Default 60,000. `Run.wait` has no such limit. */
  readonly timeoutMs?: number
  /** Passes the active OpenTelemetry span on to the tasks, as `TRACEPARENT`. Default false. */
  readonly tracing?: boolean | undefined
}

/** Submissions under one name are runs of one job, and wait for their turn. */
export type NamedJob = JobInput & { readonly name: string }

export interface SubmitOptions {
  /** All submissions of a role with this key have one run. With another job, the key is refused with CONFLICT. */
  readonly key?: string | undefined
  /** Also replaces the document of a job that was applied, or has a schedule or storage. */
  readonly overwrite?: boolean | undefined
}

export interface SubmittedRun extends Run {
  /** The key was known, so this is the run of an earlier submission. */
  readonly isRepeated: boolean
  /** Faults of the job, such as a secret that is not set, or a size that fits on no agent. */
  readonly warnings: readonly string[]
}

export interface JobsClient extends AsyncDisposable {
  /**
   * Resolves once the scheduler has stored the run. Without a key, the outcome is unknown after a
   * CallError TIMEOUT. With one, submit it again.
   */
  submit(job: NamedJob, options?: SubmitOptions): Promise<SubmittedRun>
  /** The run with this id, also from the command or from a statechart. Nothing is asked yet. */
  get(id: string): Run
  /** The run that was submitted with this key, if there is one. */
  find(key: string): Promise<Run | undefined>
  /** Pending calls reject with CONNECTION_CLOSED. The runs go on. */
  close(): Promise<void>
}

/**
 * Finds the cluster and the login as the command does. A task with `login = "jobs"` needs no options.
 * Rejects if the broker cannot be reached.
 *
 * @example
 * await using jobs = await connectJobs()
 * const run = await jobs.submit({ name: 'who', command: 'id' }, { key: requestId })
 * await run.wait()
 * console.log(await run.output())
 */
export async function connectJobs(options: JobsConnectOptions = {}): Promise<JobsClient> {
  checkOptions('connectJobs', options, {
    role: aText,
    timeoutMs: aNumber,
    tracing: aFlag,
    servers: anything,
    credentialsFile: anything,
    tls: anything,
    cluster: anything,
    ports: anything,
  })
  const { role = '', timeoutMs = 60_000, tracing } = options
  if (role !== '' && !ROLE.test(role)) throw invalid(`role: '${role}' must be ${ROLE_TAKES}`)
  const { ports, cluster } = clusterOf({ ...configured(options), ...options })
  const tracer = tracing ? ports.openTracer?.(ports.log) : undefined
  const connection = await ports.transport.connect({ name: 'meseta jobs' })
  const client = { ...clientOf(connection, cluster, ANSWER_MS, ports), role }
  const session = new Session(client, ports.clock, timeoutMs)
  return {
    submit: (job, options = {}) => submit(session, job, options, traceOf(tracer)),
    get: (id) => new Run(session, id),
    find: (key) => find(session, key),
    close: () => session.close(),
    [Symbol.asyncDispose]: () => session.close(),
  }
}

async function submit(
  session: Session,
  job: NamedJob,
  options: SubmitOptions,
  trace: ReturnType<typeof traceOf>,
): Promise<SubmittedRun> {
  checkOptions('submit', options, { key: anything, overwrite: aFlag })
  const { key, overwrite = false } = options
  const misplaced = ['key', 'overwrite'].find((name) => Object.hasOwn(Object(job), name))
  if (misplaced !== undefined)
    throw invalid(`${misplaced} goes into the second argument, as in submit(job, { ${misplaced} })`)
  const read = readJobInput(job)
  if (!read.ok) throw invalid(read.error)
  const { name } = read.value
  if (name === undefined) throw invalid("the job needs a name, as in { name: 'fit' }")
  const hasKey = key !== undefined
  if (hasKey) checkKey(key)
  const { document, files } = await packJob(name, read.value, hasKey).catch(asCallError)
  const request = { name, document, overwrite, ...(hasKey && { key }), ...trace }
  const { submission, isRepeated, changes } = await session[hasKey ? 'repeat' : 'once']((client) =>
    submitRun(client, request, files).catch((error) => explainNameInUse(error, name)),
  )
  const { run } = submission
  if (run?.state === 'skipped')
    throw new CallError('CONFLICT', runSentence(name, run), "Use overlap: 'wait' to queue it.")
  const warnings = changes.flatMap((change) => change.warnings ?? [])
  return Object.assign(runOf(session, submission, name), { isRepeated, warnings })
}

/** The scheduler's advice names a flag of the command. */
function explainNameInUse(error: unknown, name: string): never {
  const details: RefusalDetails = error instanceof CommandError ? error.details : {}
  const [first, ...more] = details.refusals ?? []
  if (first?.code !== 'NAME_IN_USE' || more.length > 0) throw error
  const problem = `the job ${name} exists, and was applied, has a schedule or storage, or waits for another job`
  const advice = 'Choose another name, or replace its document with { overwrite: true }.'
  throw new CallError('CONFLICT', problem, advice, { ...details })
}

async function find(session: Session, key: string): Promise<Run | undefined> {
  checkKey(key)
  // Only the role of the name matters.
  const get_submission = { name: 'job', key }
  const answer = await session.repeat((client) =>
    unlessMissing(callScheduler(client, GetSubmission, { get_submission }).catch(explainOld)),
  )
  const submission = answer?.get_submission.submission
  return submission?.id === undefined ? undefined : runOf(session, submission, get_submission.name)
}

function runOf(session: Session, { id, key }: Submission, name: string): Run {
  if (id === undefined)
    throw new CallError('CONFLICT', `the key ${key} was released, so nothing ran`, 'Use another.')
  return new Run(session, id, key === undefined ? undefined : { name, key })
}

function checkKey(key: string): void {
  if (typeof key !== 'string' || key === '' || key.length > KEY_LENGTH_MAX)
    throw invalid(`key must be a text of 1 to ${KEY_LENGTH_MAX} characters`)
}

function traceOf(tracer: Tracer | undefined): { traceparent?: string; tracestate?: string } {
  const [, traceparent, tracestate] = /^(\S+)(?: (.+))?$/.exec(tracer?.active() ?? '') ?? []
  return { ...(traceparent && { traceparent }), ...(tracestate && { tracestate }) }
}
