/** The scheduler's calls about jobs (work.ts). */
import Type, { type Static } from 'typebox'
import { answered } from '../schemas/calls.ts'
import { member } from '../schemas/family.ts'
import { list } from '../schemas/paging.ts'
import { Double, mapOf, named, Uint32 } from '../schemas/schema.ts'
import { folder_digest, former_defaults, identified, name, Table } from './fields.ts'
import { GetFile, SendFile } from './files.ts'
import { failureFields, reasons } from './reasons.ts'
import { selectionFields, total } from './selection.ts'
import { RunUsage, taskUsageFields } from './task-usage.ts'

const recordedTask = {
  index: Uint32,
  task_id: Type.String(),
  /** The oldest stored records lack it. */
  agent_id: Type.Optional(Type.String()),
  hostname: Type.String(),
}

/** `waiting`: for another attempt. `stopped`: an operator stopped it, or its run ended first. */
export const taskStates = ['waiting', 'running', 'finished', 'failed', 'stopped'] as const

const runTask = Type.Object({
  ...recordedTask,
  state: Type.Enum(taskStates),
  /** Number of its attempts that failed. */
  failures: Uint32,
  /** Number of its attempts that were preempted, unless its run is a gang. Absent: none. */
  preemptions: Type.Optional(Uint32),
  /** Of its last attempt, if that failed, was preempted or is unreachable. */
  reason: Type.Optional(Type.String()),
  ...failureFields,
  exit_code: Type.Optional(Uint32),
  ...taskUsageFields,
  /** Its line of the run's list. */
  item: Type.Optional(Type.String()),
})
/** The last task of one index of a run. */
export interface RunTask extends Static<typeof runTask> {}
export const RunTask = named<RunTask>('Work.RunTask', runTask)

const notNegative = Type.Optional(Type.Number({ minimum: 0 }))

const runSettings = Type.Object({
  /** Of each task, in MB. */
  mem: notNegative,
  /** In seconds; 0: none. */
  task_time_limit: notNegative,
  time_limit: notNegative,
  /** 0: as many as fit. */
  parallelism: notNegative,
})
/** The fields of a job's document that can be changed for one run. */
export interface RunSettings extends Static<typeof runSettings> {}
export const RunSettings = named<RunSettings>('Work.RunSettings', runSettings)
export const runSettingNames = Object.keys(runSettings.properties) as ReadonlyArray<
  keyof RunSettings
>

export const runStates = [
  'waiting',
  'running',
  'finished',
  'failed',
  'missed',
  'skipped',
  'stopped',
] as const

/** An owner's lease, unless it names another, in seconds. */
export const OWNER_LEASE_DEFAULT = 7 * 86_400

/** The program that waits for a run (submissions.ts). */
export const RunOwner = Type.Object({
  kind: Type.Enum(['entity', 'pool']),
  /** Of the pool, or of the entity's service, without its role. If that service is removed, the owner is gone. */
  name: Type.String({ pattern: '^[^/]{1,200}$' }),
  /** An entity's type and id. */
  entity: Type.Optional(Type.String({ maxLength: 48 })),
  id: Type.Optional(Type.String({ maxLength: 128 })),
  /** The owner is gone after this many seconds without a GET_OWNED_RUNS or a submission. Default: a week. */
  lease: Type.Optional(Type.Integer({ minimum: 1, maximum: 30 * 86_400 })),
})
export type RunOwner = Static<typeof RunOwner>

/** The longest that the scheduler delays an answer. A failover loses the call, so give it a time-out. */
export const WAIT_MS_MAX = 20_000
export const waitMs = Type.Optional(Type.Integer({ minimum: 0, maximum: WAIT_MS_MAX }))

const runState = Type.Object({
  /** No other run ever has it (run-ids.ts). */
  id: Type.String(),
  /** The login that submitted it, if that has a name. */
  submitter: Type.Optional(Type.String()),
  /** From SUBMIT_RUN. */
  key: Type.Optional(Type.String()),
  owner: Type.Optional(RunOwner),
  /** Its owner no longer needs it. */
  released: Type.Optional(Type.Boolean()),
  /** Number of the run, starting from 1. */
  number: Uint32,
  /** When the run was due or requested, in seconds since the Unix epoch. */
  due: Double,
  cause: Type.String(),
  state: Type.Enum(runStates),
  /** It has its result, but tasks on reachable agents have yet to end. */
  stopping: Type.Optional(Type.Boolean()),
  begun: Type.Optional(Double),
  ended: Type.Optional(Double),
  /** What it waits for, or why it ended this way. */
  reason: Type.Optional(Type.String()),
  reasons,
  /** If it never started because a run before it did not succeed: the id of the first such run. */
  failed_step: Type.Optional(Type.String()),
  /** Number of failed tasks. Each was retried if attempts were left. */
  failures: Uint32,
  /** How often it lost a task to another role. That is not a failure. Absent: never. */
  preemptions: Type.Optional(Uint32),
  /** Those in which it differs from the present document of its job. */
  settings: Type.Optional(RunSettings),
  /** Its tasks get files or a list that were sent for it. Absent: none. */
  has_sent_files: Type.Optional(Type.Boolean()),
  /** Number of its tasks, in all and by state. An ended run's tasks do not wait. */
  progress: Type.Object({
    count: Uint32,
    finished: Uint32,
    failed: Uint32,
    running: Uint32,
    waiting: Uint32,
    /** By STOP_RUN with `indexes`. Absent: none. */
    stopped: Type.Optional(Uint32),
  }),
  usage: Type.Optional(RunUsage),
  /** The last task of each index. One answer has up to 10,000 of them, as a message allows, and a few of each run. */
  tasks: Type.Array(Type.Object(recordedTask)),
  /** The first few tasks that have failed for good. Absent: none. */
  failed_tasks: Type.Optional(Type.Array(Type.Object(recordedTask))),
  /** Some are left out. GET_RUN_TASKS lists all. */
  tasks_omitted: Type.Optional(Type.Boolean()),
})
export interface RunState extends Static<typeof runState> {}
export const RunState = named<RunState>('Work.Run', runState)

/** It has failed or missed its time, and no entity or pool handles that. */
export function needsAttention(run: Pick<RunState, 'state' | 'owner'> | undefined): boolean {
  return (run?.state === 'failed' || run?.state === 'missed') && run.owner === undefined
}

const jobState = Type.Object({
  name: Type.String(),
  /** The login that created it, if that has a name. */
  owner: Type.Optional(Type.String()),
  /** The login that gave it its present document, if that is not the owner. */
  author: Type.Optional(Type.String()),
  /** The logins that submitted its listed runs, unless there are none. */
  submitters: Type.Optional(Type.Array(Type.String())),
  /** In seconds since the Unix epoch. */
  created: Double,
  /** It has a schedule. */
  scheduled: Type.Optional(Type.Boolean()),
  description: Type.Optional(Type.String()),
  /** Its schedule, the jobs that it follows, or the owner of its run. Absent: it is started by hand. */
  trigger: Type.Optional(Type.String()),
  paused: Type.Boolean(),
  next: Type.Optional(Double),
  last: Type.Optional(RunState),
  /** Numbers of its runs that run and that wait, unless they are 0. */
  running: Type.Optional(Uint32),
  waiting: Type.Optional(Uint32),
  /** Number of its tasks that hold a login for the brokers, unless it is 0. */
  logins: Type.Optional(Uint32),
  /** One of its runs is stopping. */
  stopping: Type.Optional(Type.Boolean()),
  /** The parents that are at work, or have no result yet for the latest round. */
  waits_for: Type.Optional(Type.Array(Type.String())),
  /** It was submitted as a command, and follows only one run of each parent. */
  follows_once: Type.Optional(Type.Boolean()),
  /** It was to follow one run of each parent, and has done so. */
  has_followed: Type.Optional(Type.Boolean()),
  /** Number of ended runs by state, since the job exists. */
  ended: mapOf(Uint32),
  /** End of the last successful run, in seconds since the Unix epoch. */
  succeeded: Type.Optional(Double),
  former_defaults,
})
export interface JobState extends Static<typeof jobState> {}
export const JobState = named<JobState>('Work.Job', jobState)

const failingHost = Type.Object({
  agent_id: Type.String(),
  hostname: Type.String(),
  role: Type.String(),
  /** Number of the role's tasks that have failed there in a row. */
  failures: Uint32,
  /** Why the last one failed. */
  reason: Type.String(),
})
/** A host that fails the tasks of a role's jobs while others run them. */
export interface FailingHost extends Static<typeof failingHost> {}

/** The name of the login that asks, if it has one. */
const caller = Type.Optional(Type.String())

/** With an `id`, the call finds no other run that has taken the name and the number. */
const oneRun = { name, run: Uint32, id: Type.Optional(Type.String()) }

export const GetJobs = list(
  'GET_JOBS',
  'The jobs and the results of their last runs.',
  {
    get_jobs: Type.Object({
      jobs: Type.Array(JobState),
      total,
      failing_hosts: Type.Optional(Type.Array(failingHost)),
      caller,
    }),
  },
  selectionFields,
)

export const GetJob = answered(
  'GET_JOB',
  'One job with its document, its next due times and its last runs.',
  { get_job: Type.Object({ name }) },
  {
    get_job: Type.Object({
      job: JobState,
      document: Table,
      folder_digest,
      next: Type.Array(Double),
      runs: Type.Array(RunState),
      caller,
    }),
  },
)

const dependency = Type.Object({
  /** Of a run in the same role. */
  id: Type.String({ maxLength: 500 }),
  /** `failure` is any end other than a success. */
  on: Type.Enum(['success', 'failure', 'end']),
})
export interface Dependency extends Static<typeof dependency> {}
export const dependencies = Type.Array(dependency, { minItems: 1, maxItems: 1000 })

export const StartJob = answered(
  'START_JOB',
  'Adds a run to the queue of a job, with additional variables for its tasks.',
  {
    start_job: Type.Object({
      name,
      env: Type.Optional(mapOf(Type.String())),
      /** For this run; default: the job's document. */
      document: Type.Optional(Table),
      /** The run waits for these results, and is stopped if one cannot come. */
      after: Type.Optional(dependencies),
      /** The job exists only for its runs, so it expires if its team has a `job_ttl`. APPLY_WORK undoes this. */
      one_off: Type.Optional(Type.Boolean()),
    }),
    ...identified,
  },
  { start_job: Type.Object({ run: RunState }) },
)

export const GetRun = answered(
  'GET_RUN',
  'The progress of one run. The run stays listed for at least another minute.',
  {
    get_run: Type.Object({
      ...oneRun,
      /** Delays the answer for up to this long, until the run has ended and its tasks have stopped. */
      wait_ms: waitMs,
      /** Also ends that wait once more than this many tasks have finished, failed for good or been stopped. */
      ended_tasks: Type.Optional(Uint32),
    }),
  },
  { get_run: Type.Object({ run: RunState }) },
)

export const GetRunTasks = list(
  'GET_RUN_TASKS',
  'The last task of each index of a run, or of those with this index or state.',
  { get_run_tasks: Type.Object({ tasks: Type.Array(RunTask) }) },
  {
    get_run_tasks: Type.Object({
      ...oneRun,
      index: Type.Optional(Uint32),
      state: Type.Optional(Type.Enum(taskStates)),
    }),
  },
)

export const RetryRun = answered(
  'RETRY_RUN',
  'Repeats the tasks of a run that failed or never finished, with the document of that run.',
  { retry_run: Type.Object(oneRun), ...identified },
  { retry_run: Type.Object({ run: RunState }) },
)

export const UpdateRun = answered(
  'UPDATE_RUN',
  'Changes settings of a run. Its tasks that run go on as they are.',
  {
    update_run: Type.Object({
      ...oneRun,
      settings: RunSettings,
      /** Also does what RETRY_RUN does. Without it, the run must not have ended. */
      retry: Type.Optional(Type.Boolean()),
    }),
    ...identified,
  },
  { update_run: Type.Object({ run: RunState }) },
)

export const FollowRuns = answered(
  'FOLLOW_RUNS',
  'Lets a job follow the last run of each job in its `after`, even one that has already ended.',
  {
    follow_runs: Type.Object({
      name,
      /** As in START_JOB. It then follows only one run of each parent. Of a parent that a member has submitted, her job then follows no run of a teammate. */
      one_off: Type.Optional(Type.Boolean()),
      /** The caller keeps `next_id`, so that run is stopped if the job gets another document first. */
      keeps_id: Type.Optional(Type.Boolean()),
    }),
    ...identified,
  },
  {
    follow_runs: Type.Object({
      /** The run that follows them, if all have ended as the job wants. */
      run: Type.Optional(RunState),
      /** Otherwise the parents that have not, with their last runs unless those are out of date. */
      awaited: Type.Array(Type.Object({ job: Type.String(), run: Type.Optional(RunState) })),
      /** Number of the job's last run so far; 0: none. */
      last_run: Uint32,
      /** Without a `run`: the id that its next run will have. */
      next_id: Type.Optional(Type.String()),
    }),
  },
)

export const PauseJob = member(
  'PAUSE_JOB',
  "Suspends or resumes a job's schedule.",
  { pause_job: Type.Object({ name, paused: Type.Boolean() }), ...identified },
  Type.Object({}),
)

export const StopRun = member(
  'STOP_RUN',
  'Ends a run of a job, or some tasks of an array. Only RETRY_RUN repeats them.',
  {
    stop_run: Type.Object({
      ...oneRun,
      /** Only these tasks. */
      indexes: Type.Optional(Type.Array(Uint32, { minItems: 1, maxItems: 100_000 })),
    }),
    ...identified,
  },
  Type.Object({}),
)

export const RemoveJob = member(
  'REMOVE_JOB',
  'Removes a job and ends its runs.',
  { remove_job: Type.Object({ name }), ...identified },
  Type.Object({}),
)

export const workJobCalls = [
  GetJobs,
  GetJob,
  GetRun,
  GetRunTasks,
  StartJob,
  RetryRun,
  UpdateRun,
  FollowRuns,
  PauseJob,
  StopRun,
  RemoveJob,
  SendFile,
  GetFile,
] as const
