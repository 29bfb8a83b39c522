/** The scheduler's calls about jobs (work.ts). */
import Type, { type Static } from 'typebox'
import { member } from './family.ts'
import { list } from './paging.ts'
import { Double, mapOf, named, Uint32 } from './schema.ts'
import { answered, identified, name, Table } from './work-fields.ts'

const runState = Type.Object({
  /** Number of the run, starting from 1. */
  number: Uint32,
  /** When the run was due or requested, in seconds since the Unix epoch. */
  due: Double,
  cause: Type.String(),
  state: Type.Enum(['waiting', 'running', 'finished', 'failed', 'missed', 'skipped', 'stopped']),
  begun: Type.Optional(Double),
  ended: Type.Optional(Double),
  /** What it waits for, or why it ended this way. */
  reason: Type.Optional(Type.String()),
  /** Number of failed tasks. Each was retried if attempts were left. */
  failures: Uint32,
  /** The last task of each index. */
  tasks: Type.Array(
    Type.Object({ index: Uint32, task_id: Type.String(), hostname: Type.String() }),
  ),
})
export interface RunState extends Static<typeof runState> {}
export const RunState = named<RunState>('Work.Run', runState)

const jobState = Type.Object({
  name: Type.String(),
  /** The login that created it, if that has a name. */
  owner: Type.Optional(Type.String()),
  description: Type.Optional(Type.String()),
  /** Its schedule, or the jobs that it follows. Absent: it is started by hand. */
  trigger: Type.Optional(Type.String()),
  paused: Type.Boolean(),
  next: Type.Optional(Double),
  last: Type.Optional(RunState),
  /** Number of ended runs by state, since the job exists. */
  ended: Type.Optional(mapOf(Uint32)),
  /** End of the last successful run, in seconds since the Unix epoch. */
  succeeded: Type.Optional(Double),
})
export interface JobState extends Static<typeof jobState> {}
export const JobState = named<JobState>('Work.Job', jobState)

export const GetJobs = list('GET_JOBS', 'The jobs and the results of their last runs.', {
  get_jobs: Type.Object({ jobs: Type.Array(JobState) }),
})

export const GetJob = answered(
  'GET_JOB',
  'One job with its document, its next due times and its last runs.',
  { get_job: Type.Object({ name }) },
  {
    get_job: Type.Object({
      job: JobState,
      document: Table,
      next: Type.Array(Double),
      runs: Type.Array(RunState),
    }),
  },
)

export const StartJob = answered(
  'START_JOB',
  'Runs a job now, with additional variables for its tasks.',
  { start_job: Type.Object({ name, env: Type.Optional(mapOf(Type.String())) }), ...identified },
  { start_job: Type.Object({ run: RunState }) },
)

export const PauseJob = member(
  'PAUSE_JOB',
  "Suspends or resumes a job's schedule.",
  { pause_job: Type.Object({ name, paused: Type.Boolean() }), ...identified },
  Type.Object({}),
)

export const StopRun = member(
  'STOP_RUN',
  'Ends a run of a job.',
  { stop_run: Type.Object({ name, run: Uint32 }), ...identified },
  Type.Object({}),
)

export const RemoveJob = member(
  'REMOVE_JOB',
  'Removes a job and ends its runs.',
  { remove_job: Type.Object({ name }), ...identified },
  Type.Object({}),
)

export const workJobCalls = [GetJobs, GetJob, StartJob, PauseJob, StopRun, RemoveJob] as const
