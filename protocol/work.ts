/**
 * Operator calls to the scheduler of services and jobs (`workCall`). Every call is a request, and
 * answers have the form of the operator API. docs/services.md and docs/jobs.md describe the
 * documents.
 *
 * A change whose answer is lost may be sent again if it has a `request_id`: it takes effect once,
 * and gets the same answer. Schedulers that support this say `repeatable` in every answer.
 */
import Type, { type Static, type TProperties } from 'typebox'
import { type AnyOf, member, validator } from './family.ts'
import { list } from './paging.ts'
import { Route, ShadowedRoute } from './routes.ts'
import { GetScheduler } from './scheduler-identity.ts'
import { Double, mapOf, named, Uint32 } from './schema.ts'

/** A table as the user wrote it. The scheduler reports its errors. */
const Table = Type.Unsafe<Record<string, unknown>>(Type.Object({}, { additionalProperties: true }))
const name = Type.String({ minLength: 1, maxLength: 64 })
const ports = mapOf(Uint32)

const workTask = Type.Object({
  /** From 0. */
  index: Uint32,
  /** Version of the service's template; for a run, the attempt. */
  version: Uint32,
  task_id: Type.String(),
  agent_id: Type.String(),
  hostname: Type.String(),
  ports,
  state: Type.Enum(['starting', 'running', 'available', 'unreachable', 'ending']),
  /** Seconds since the Unix epoch. */
  launched: Double,
})
/** A task of a service or a run. */
export interface WorkTask extends Static<typeof workTask> {}
export const WorkTask = named<WorkTask>('Work.Task', workTask)

const serviceState = Type.Object({
  name: Type.String(),
  /** The login that created it, if that has a name. */
  owner: Type.Optional(Type.String()),
  description: Type.Optional(Type.String()),
  /** Number of desired, running and available instances. */
  count: Uint32,
  running: Uint32,
  available: Uint32,
  version: Uint32,
  state: Type.Enum(['running', 'starting', 'updating', 'canary', 'reverting', 'paused', 'stopped']),
  /** What it waits for, or the last error. */
  reason: Type.Optional(Type.String()),
  /** The instance that failed last and is to start again. */
  failing: Type.Optional(Uint32),
  /** Result of the last update. */
  outcome: Type.Optional(Type.Object({ version: Uint32, ended: Double, reason: Type.String() })),
})
export interface ServiceState extends Static<typeof serviceState> {}
export const ServiceState = named<ServiceState>('Work.Service', serviceState)

const change = Type.Object({
  kind: Type.Enum(['service', 'job']),
  name: Type.String(),
  /** `replace`: its tasks are replaced step by step. */
  change: Type.Enum(['create', 'replace', 'change', 'none']),
  /** The fields that differ. */
  fields: Type.Array(Type.String()),
  /** The next run of a job, in seconds since the Unix epoch. */
  next: Type.Optional(Type.Array(Double)),
  /** Why it will not run as it is. */
  warnings: Type.Optional(Type.Array(Type.String())),
})
/** The effects of a document. */
export interface WorkChange extends Static<typeof change> {}
export const WorkChange = named<WorkChange>('Work.Change', change)

function answered<
  const Name extends string,
  Fields extends TProperties,
  Answer extends TProperties,
>(name: Name, doc: string, fields: Fields, answer: Answer) {
  return member(name, doc, fields, Type.Object({ type: Type.Literal(name), ...answer }))
}

/** Fields of every change. */
const identified = {
  /** Any text that no other request has. The scheduler remembers it for some minutes. */
  request_id: Type.Optional(Type.String({ minLength: 1, maxLength: 64 })),
}

export const ApplyWork = answered(
  'APPLY_WORK',
  'Creates or updates these services and jobs. Others are not changed.',
  { apply_work: Type.Object({ work: Table, plan: Type.Optional(Type.Boolean()) }), ...identified },
  { apply_work: Type.Object({ changes: Type.Array(WorkChange) }) },
)

export const GetServices = list('GET_SERVICES', 'The services and their status.', {
  get_services: Type.Object({ services: Type.Array(ServiceState) }),
})

export const GetService = answered(
  'GET_SERVICE',
  'One service with its document.',
  { get_service: Type.Object({ name }) },
  {
    get_service: Type.Object({
      service: ServiceState,
      document: Table,
      versions: Type.Array(Uint32),
    }),
  },
)

const version = Type.Object({
  number: Uint32,
  created: Double,
  /** The changed part of the service's document. */
  document: Table,
})
/** An earlier version that a service can return to. */
export interface WorkVersion extends Static<typeof version> {}
export const WorkVersion = named<WorkVersion>('Work.Version', version)

export const GetVersions = answered(
  'GET_VERSIONS',
  'The last versions of a service, oldest first.',
  { get_versions: Type.Object({ name }) },
  { get_versions: Type.Object({ versions: Type.Array(WorkVersion) }) },
)

export const RetryService = member(
  'RETRY_SERVICE',
  'Starts failed instances now, without waiting for the end of their back-off.',
  { retry_service: Type.Object({ name }), ...identified },
  Type.Object({}),
)

export const GetInstances = list(
  'GET_INSTANCES',
  'The tasks of a service.',
  { get_instances: Type.Object({ instances: Type.Array(WorkTask) }) },
  { get_instances: Type.Object({ name }) },
)

export const ScaleService = member(
  'SCALE_SERVICE',
  'Sets the number of instances of a service.',
  { scale_service: Type.Object({ name, count: Uint32 }), ...identified },
  Type.Object({}),
)

export const PromoteService = member(
  'PROMOTE_SERVICE',
  'Approves the canaries and continues the update.',
  { promote_service: Type.Object({ name }), ...identified },
  Type.Object({}),
)

export const RevertService = member(
  'REVERT_SERVICE',
  'Returns to an earlier version; by default to the last one that worked.',
  { revert_service: Type.Object({ name, version: Type.Optional(Uint32) }), ...identified },
  Type.Object({}),
)

export const RestartService = member(
  'RESTART_SERVICE',
  'Replaces all instances step by step, as in an update. They get the current image and secrets.',
  { restart_service: Type.Object({ name }), ...identified },
  Type.Object({}),
)

export const RemoveService = member(
  'REMOVE_SERVICE',
  'Removes a service and ends its instances.',
  { remove_service: Type.Object({ name }), ...identified },
  Type.Object({}),
)

export const GetRoutes = list('GET_ROUTES', 'The routes of all services, for proxies.', {
  get_routes: Type.Object({
    routes: Type.Array(Route),
    shadowed: Type.Optional(Type.Array(ShadowedRoute)),
  }),
})

export const ShareTraffic = member(
  'SHARE_TRAFFIC',
  "Sets each version's share of a service's traffic, in percent. Without shares every instance gets the same.",
  { share_traffic: Type.Object({ name, shares: mapOf(Double) }), ...identified },
  Type.Object({}),
)

/**
 * Key of the label on reservations for an instance with storage. Its value is the id of the home.
 */
export const homeLabel = 'instance'

const home = Type.Object({
  id: Type.String(),
  index: Uint32,
  agent_id: Type.String(),
  hostname: Type.String(),
  /** Ids and sizes (MB) of its volumes. */
  volumes: mapOf(Double),
  /** An instance uses it, so the data cannot be deleted. */
  used: Type.Boolean(),
})
/** The location of an instance's data. */
export interface WorkHome extends Static<typeof home> {}
export const WorkHome = named<WorkHome>('Work.Home', home)

export const GetStorage = answered(
  'GET_STORAGE',
  "The locations of a service's data, even if the service was removed.",
  { get_storage: Type.Object({ name }) },
  { get_storage: Type.Object({ role: Type.String(), homes: Type.Array(WorkHome) }) },
)

export const ForgetStorage = answered(
  'FORGET_STORAGE',
  'Lets instances start with empty volumes. The old volumes remain until they are destroyed.',
  { forget_storage: Type.Object({ name, index: Type.Optional(Uint32) }), ...identified },
  { forget_storage: Type.Object({ role: Type.String(), homes: Type.Array(WorkHome) }) },
)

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

export const workCalls = [
  ApplyWork,
  GetServices,
  GetService,
  GetVersions,
  GetInstances,
  RetryService,
  ScaleService,
  PromoteService,
  RevertService,
  RestartService,
  RemoveService,
  GetRoutes,
  ShareTraffic,
  GetStorage,
  ForgetStorage,
  GetJobs,
  GetJob,
  StartJob,
  PauseJob,
  StopRun,
  RemoveJob,
  GetScheduler,
] as const

export type WorkCall = AnyOf<typeof workCalls>

/** Validates a decoded value of either format as a call to the scheduler. */
export const validateWorkCall = validator(workCalls, { noun: 'call', refusesDryRuns: true })
