/** The scheduler's calls about services (work.ts). */
import Type, { type Static } from 'typebox'
import { member } from './family.ts'
import { list } from './paging.ts'
import { Route, ShadowedRoute } from './routes.ts'
import { Double, mapOf, named, Uint32 } from './schema.ts'
import { answered, identified, name, Table, WorkTask } from './work-fields.ts'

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

export const workServiceCalls = [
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
] as const
