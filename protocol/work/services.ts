/** The scheduler's calls about services (work.ts). */

import Type, { type Static } from 'typebox'
import {
  PROXY_ADDRESSES_MAX,
  Route,
  ShadowedRoute,
  UNSERVED_MAX,
  UnservedPort,
} from '../network/routes.ts'
import { answered } from '../schemas/calls.ts'
import { member } from '../schemas/family.ts'
import { list } from '../schemas/paging.ts'
import { Double, mapOf, named, Uint32 } from '../schemas/schema.ts'
import { NetworkPolicy } from '../v1/network-policy.ts'
import { Digest } from '../v1/resources.ts'
import { author } from './apply.ts'
import { EntityMetrics } from './entity-metrics.ts'
import { EntityVersions } from './entity-versions.ts'
import { folder_digest, former_defaults, identified, name, Table, WorkTask } from './fields.ts'
import { GetInstancePorts } from './ports.ts'
import { NodeProblems } from './problems.ts'
import { failureFields, reasons } from './reasons.ts'
import { selectionFields, total } from './selection.ts'

const deployment = Type.Object({
  /** From 1. */
  number: Uint32,
  version: Uint32,
  count: Uint32,
  /** Seconds since the Unix epoch. Each deployment of a service starts later than the one before. */
  started: Double,
  /** Absent while it is in progress. `replaced`: a newer one came first. */
  outcome: Type.Optional(Type.Enum(['done', 'failed', 'replaced', 'cancelled'])),
  reason: Type.Optional(Type.String()),
})
/** A change of a service's version or count. */
export interface WorkDeployment extends Static<typeof deployment> {}
export const WorkDeployment = named<WorkDeployment>('Work.Deployment', deployment)

const Unrestored = Type.Object({
  /** Absent if the instances share the data. */
  index: Type.Optional(Uint32),
  /** When a restore last found the data lost, in seconds since the Unix epoch. Absent if it replaces data. */
  lost: Type.Optional(Double),
  /** The ids of the homes that it found lost. If one of them comes back, the restore is over. */
  homes: Type.Optional(Type.Array(Type.String())),
})
/** Data whose restore has begun, and has not finished. */
export type Unrestored = Static<typeof Unrestored>

const UnusedVolume = Type.Object({
  /** Adopting it also takes the other volumes of the same home. */
  volume: Type.String(),
  hostname: Type.String(),
  /** The instance that has had it, or else the full name of the named storage. */
  index: Type.Optional(Uint32),
  storage: Type.Optional(Type.String()),
  /** Since the last change of a file in it. Absent if its agent does not tell. */
  age_ms: Type.Optional(Double),
  /** Of the backup that the service was last restored from, unless it has adopted a volume in its place since. */
  backup_age_ms: Type.Optional(Double),
  /** An operator has adopted another one in its place since that restore. */
  superseded: Type.Optional(Type.Boolean()),
})
/** A volume that an agent has for a service, while the service uses another one or none. */
export type UnusedVolume = Static<typeof UnusedVolume>

const StateReplicas = Type.Object({
  /** Its `state_replicas`. */
  count: Uint32,
  /** The instances that have volumes for a replica, whether they run or not. */
  placed: Type.Array(Type.Object({ index: Uint32, hostname: Type.String() })),
  /** All of its instances must be on one host. */
  tied: Type.Optional(Type.Boolean()),
})
/** Where the replicas of a service's state are. */
export type StateReplicas = Static<typeof StateReplicas>

/** The data that a service had before a restore. */
export const ReplacedData = Type.Object({
  number: Uint32,
  /** When it was replaced, in seconds since the Unix epoch. */
  replaced: Double,
  hosts: Type.Array(Type.String()),
})
export type ReplacedData = Static<typeof ReplacedData>

const serviceState = Type.Object({
  name: Type.String(),
  /** The login that created it, if that has a name. */
  owner: Type.Optional(Type.String()),
  description: Type.Optional(Type.String()),
  /** Number of desired, running and available instances. */
  count: Uint32,
  running: Uint32,
  available: Uint32,
  /** Instances that have exited with 0 and stay ended. Absent: none. */
  completed: Type.Optional(Uint32),
  /** Instances that have failed and stay ended, because of their `restart`. Absent: none. */
  failed: Type.Optional(Uint32),
  version: Uint32,
  /** `running`: all instances are available or have completed. */
  state: Type.Enum(['running', 'starting', 'updating', 'canary', 'reverting', 'paused', 'stopped']),
  /** What it waits for, or the last error. */
  reason: Type.Optional(Type.String()),
  reasons,
  /** The instance that failed last and is to start again. */
  failing: Type.Optional(Uint32),
  /** An instance has failed several times in a row or for good, and is not available. */
  keeps_failing: Type.Optional(Type.Boolean()),
  /** Number of instances that hold a login for the brokers, unless it is 0. */
  logins: Type.Optional(Uint32),
  /** Number of instances that have yet to move after REBALANCE_SERVICE. */
  moving: Type.Optional(Uint32),
  /** How many instances it has given back to other roles, and when and for which the last one. */
  preemptions: Type.Optional(
    Type.Object({ count: Uint32, last: Double, role: Type.Optional(Type.String()) }),
  ),
  /** The last answer of `scale.demand`, before `min` and `max` are applied. */
  demand: Type.Optional(Uint32),
  /** Why `scale.demand` or `scale.retire` fails. */
  scaling_problem: Type.Optional(Type.String()),
  /** What its nodes report: a percentage or a count for each code. Absent: none. */
  problems: Type.Optional(NodeProblems),
  /** By type of entity: the given-up messages that were ever discarded for lack of room. Absent: none. */
  discarded_messages: Type.Optional(NodeProblems),
  /** Only with `with_metrics`, if it has entities. The counters begin with the leading scheduler. */
  entity_metrics: Type.Optional(EntityMetrics),
  /** Absent: none. */
  unrestored: Type.Optional(Type.Array(Unrestored)),
  /** Absent without `state_replicas`, or while its count is 0. */
  replicas: Type.Optional(StateReplicas),
  /** What restores have set aside, oldest first. Absent: nothing. */
  replaced: Type.Optional(Type.Array(ReplacedData)),
  /** Its document asks for a backup of its data. */
  has_backup: Type.Optional(Type.Boolean()),
  /** The first 100. Absent: none. */
  unused_volumes: Type.Optional(Type.Array(UnusedVolume)),
  former_defaults,
  /** The last one. */
  deployment: Type.Optional(WorkDeployment),
  /** Result of the last update. */
  outcome: Type.Optional(Type.Object({ version: Uint32, ended: Double, reason: Type.String() })),
})
export interface ServiceState extends Static<typeof serviceState> {}
export const ServiceState = named<ServiceState>('Work.Service', serviceState)

export const GetServices = list(
  'GET_SERVICES',
  'The services and their status.',
  {
    get_services: Type.Object({
      services: Type.Array(ServiceState),
      total,
      /** Up to 100 of those with routes, if no proxy has asked for the routes lately. */
      without_proxy: Type.Optional(Type.Array(Type.String())),
      // COMPAT(0.9.0): its schedulers leave this out, and refuse documents with `project_networks`.
      has_networks: Type.Optional(Type.Boolean()),
    }),
  },
  { with_metrics: Type.Optional(Type.Boolean()), ...selectionFields },
)

const endedTask = Type.Object({
  index: Uint32,
  version: Uint32,
  task_id: Type.String(),
  agent_id: Type.String(),
  hostname: Type.String(),
  /** Seconds since the Unix epoch. */
  ended: Double,
})
const serviceCompletion = Type.Object({
  ...endedTask.properties,
  /** It has a health check, and never passed it. */
  never_healthy: Type.Optional(Type.Boolean()),
})
/** The task with which an instance has exited with 0, so that it stays ended. */
export interface ServiceCompletion extends Static<typeof serviceCompletion> {}
export const ServiceCompletion = named<ServiceCompletion>('Work.Completion', serviceCompletion)

const serviceFailure = Type.Object({
  ...endedTask.properties,
  reason: Type.String(),
  ...failureFields,
  /** As in a shell: 128 + n after signal n. Absent if it is unknown, or the program did not start. */
  exit_code: Type.Optional(Uint32),
})
/** A task of a service that ended without being asked to. */
export interface ServiceFailure extends Static<typeof serviceFailure> {}
export const ServiceFailure = named<ServiceFailure>('Work.Failure', serviceFailure)

/** The digests of a version, by the names of its images. Each is known once an instance has had it. */
const images = Type.Optional(mapOf(Digest))

/** Times are in seconds since the Unix epoch. */
const serviceDetails = Type.Object({
  created: Double,
  /** The role whose resources its instances use. */
  role: Type.String(),
  /** The last ones, oldest first. */
  deployments: Type.Array(WorkDeployment),
  /** When the back-off of a failed instance ends. */
  retry_at: Type.Optional(Double),
  /** Numbers of agents on which a waiting instance did not fit: by resource, `ports` or `place`. */
  unfit: mapOf(Uint32),
  images,
})
export type ServiceDetails = Static<typeof serviceDetails>

const serviceAccess = Type.Object({
  team: Type.Optional(Type.String()),
  policy: NetworkPolicy,
  /** The teams and projects whose connections hosts have refused in the last 10 minutes, the latest first. */
  refused: Type.Array(Type.Object({ from: Type.String(), last: Double })),
})
/** Who may connect to a service. */
export interface ServiceAccess extends Static<typeof serviceAccess> {}
export const ServiceAccess = named<ServiceAccess>('Work.ServiceAccess', serviceAccess)

export const GetService = answered(
  'GET_SERVICE',
  'One service with its document.',
  { get_service: Type.Object({ name }) },
  {
    get_service: Type.Object({
      service: ServiceState,
      document: Table,
      folder_digest,
      versions: Type.Array(Uint32),
      /** Where REVERT_SERVICE leads without a version. */
      reverts_to: Type.Optional(Uint32),
      /** The last ones, oldest first. */
      failures: Type.Optional(Type.Array(ServiceFailure)),
      /** By index. Absent: none. */
      completed: Type.Optional(Type.Array(ServiceCompletion)),
      /** Absent: it has no ports, or is outside teams and projects. */
      access: Type.Optional(ServiceAccess),
      ...serviceDetails.properties,
    }),
  },
)

const version = Type.Object({
  number: Uint32,
  created: Double,
  /** The service's whole document. */
  document: Table,
  images,
  author: Type.Optional(Type.String()),
  /** The secret whose new value has caused it. */
  secret: Type.Optional(Type.String()),
  /** The versions of its types of entities, by label. Absent unless an instance has reported them. */
  entity_versions: Type.Optional(EntityVersions),
  /** Absent until its update has ended, and if a newer one came first. */
  outcome: Type.Optional(
    Type.Object({
      /** `reverted`: an operator went back from it. */
      state: Type.Enum(['worked', 'failed', 'reverted']),
      ended: Double,
      reason: Type.Optional(Type.String()),
    }),
  ),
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

const newestImage = Type.Object({
  name: Type.String(),
  /** The wanted version's digest. */
  digest: Type.Optional(Type.String()),
  /** Absent with a problem, and for an archive that only a new instance can read. */
  newest: Type.Optional(Type.String()),
  problem: Type.Optional(Type.String()),
})
/** What the name of an image stands for now. */
export interface NewestImage extends Static<typeof newestImage> {}
export const NewestImage = named<NewestImage>('Work.NewestImage', newestImage)

export const GetNewestImages = answered(
  'GET_NEWEST_IMAGES',
  'Has an agent look up the images of a service, which can take two minutes. RESTART_SERVICE takes them.',
  {
    get_newest_images: Type.Object({
      name,
      /** Default: all whose `pull_policy` is not `never`. */
      images: Type.Optional(Type.Array(Type.String())),
    }),
  },
  { get_newest_images: Type.Object({ images: Type.Array(NewestImage) }) },
)

export const ReadImage = answered(
  'READ_IMAGE',
  'Has an agent read the configuration of an image in a registry, with the logins that a service of this name would get.',
  { read_image: Type.Object({ name, image: Type.String({ maxLength: 1024 }) }) },
  {
    read_image: Type.Object({
      /** `Volumes`, `Healthcheck` and `ExposedPorts`, as Docker wrote them. */
      config: Type.Optional(Table),
      /** Why there is none. */
      problem: Type.Optional(Type.String()),
    }),
  },
)

export const RetryService = member(
  'RETRY_SERVICE',
  'Starts failed instances now, without waiting for the end of their back-off.',
  { retry_service: Type.Object({ name }), ...identified },
  Type.Object({}),
)

export const homeIds = Type.Array(Type.String({ maxLength: 512 }), { maxItems: 10_000 })

export const MarkRestore = member(
  'MARK_RESTORE',
  'Records that a restore of the data of a service begins or is done. Backups leave that data out meanwhile.',
  {
    mark_restore: Type.Object({
      name,
      /** Default: all instances. */
      index: Type.Optional(Uint32),
      /** A restore begins with `lost` if the data is gone, and otherwise with `replacing`. */
      phase: Type.Enum(['lost', 'replacing', 'done']),
      /** For `lost`: the ids of the lost homes, and of the locations of lost named storage. */
      homes: Type.Optional(homeIds),
      /** For `done`: when the backup was saved, in seconds since the Unix epoch. */
      saved: Type.Optional(Double),
    }),
    ...identified,
  },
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
  {
    scale_service: Type.Object({
      name,
      count: Uint32,
      /**
       * Ids of the tasks that end when the count shrinks; default: those with the highest numbers.
       * Other instances take their numbers, but keep their old `MESETA_INDEX` while they run.
       */
      remove: Type.Optional(Type.Array(Type.String())),
    }),
    ...identified,
  },
  Type.Object({}),
)

export const PromoteService = member(
  'PROMOTE_SERVICE',
  'Approves the canaries and continues the update.',
  { promote_service: Type.Object({ name }), ...identified },
  Type.Object({}),
)

/** `warnings` say why the new instances have no room. */
const updateAnswer = Type.Object({ warnings: reasons })

export const RevertService = member(
  'REVERT_SERVICE',
  'Returns to an earlier version; by default to the last one that worked.',
  {
    revert_service: Type.Object({
      name,
      version: Type.Optional(Uint32),
      /** Also sets the number of instances, unless the service scales with its load. */
      count: Type.Optional(Uint32),
      author,
    }),
    ...identified,
  },
  updateAnswer,
)

export const CancelDeployment = member(
  'CANCEL_DEPLOYMENT',
  'Ends the current deployment of a service without going back. An update is paused.',
  { cancel_deployment: Type.Object({ name }), ...identified },
  Type.Object({}),
)

export const RestartService = member(
  'RESTART_SERVICE',
  'Replaces all instances step by step, as in an update. They keep their images, and get the current secrets.',
  {
    restart_service: Type.Object({
      name,
      author,
      /** Takes these images, and keeps the others. */
      images,
      /** Takes the newest image of each name, in place of `images`. */
      pull: Type.Optional(Type.Boolean()),
    }),
    ...identified,
  },
  updateAnswer,
)

export const RebalanceService = answered(
  'REBALANCE_SERVICE',
  'Moves instances step by step to the hosts that have the fewest.',
  { rebalance_service: Type.Object({ name }), ...identified },
  { rebalance_service: Type.Object({ moving: Uint32 }) },
)

export const RemoveService = member(
  'REMOVE_SERVICE',
  'Removes a service and ends its instances.',
  { remove_service: Type.Object({ name }), ...identified },
  Type.Object({}),
)

export const GetRoutes = list(
  'GET_ROUTES',
  'The routes of all services, for proxies.',
  {
    get_routes: Type.Object({
      routes: Type.Array(Route),
      shadowed: Type.Optional(Type.Array(ShadowedRoute)),
      unserved: Type.Optional(Type.Array(UnservedPort)),
      /** How many proxies report their ports. */
      proxies: Uint32,
      /** Of the scheduler. Its replicas share it, and a restore brings it back. */
      framework_id: Type.Optional(Type.String()),
    }),
  },
  {
    /** Of the proxy's host, which may then reach private ports. Ignored if the caller is a user. */
    addresses: Type.Optional(Type.Array(Type.String(), { maxItems: PROXY_ADDRESSES_MAX })),
    /** Whether the caller serves the routes, or reads them for a program that does. If absent, it may. Implied on `workRoutes`. */
    for_proxy: Type.Optional(Type.Boolean()),
    /** The proxy's node, and the ports that it could not open. Ignored if the caller is a user. */
    proxy: Type.Optional(
      Type.Object({
        node: name,
        unserved: Type.Array(UnservedPort, { maxItems: UNSERVED_MAX }),
        /** Those for HTTP and HTTPS, on which it routes by host name. */
        shared_ports: Type.Optional(Type.Array(Uint32, { maxItems: 2 })),
      }),
    ),
  },
)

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

/** Begins the labels of a service that name its volumes. They stay with its data when it is removed. */
export const volumeLabelPrefix = 'compose.volume.'

const home = Type.Object({
  id: Type.String(),
  index: Uint32,
  agent_id: Type.String(),
  hostname: Type.String(),
  /** Ids and sizes (MB) of its volumes. */
  volumes: mapOf(Double),
  /** When its data began on empty volumes. Absent after a restore, and for volumes of earlier releases. */
  created_ms: Type.Optional(Double),
  /** Of a removed service: its labels that name the volumes. */
  labels: Type.Optional(mapOf(Type.String())),
  /** Of a removed service: the ids of the other homes of this instance that the scheduler is deleting. */
  obsolete: Type.Optional(Type.Array(Type.String())),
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
  {
    forget_storage: Type.Object({
      name,
      index: Type.Optional(Uint32),
      /** Also ends the unfinished restore of these instances. */
      end_restore: Type.Optional(Type.Boolean()),
    }),
    ...identified,
  },
  { forget_storage: Type.Object({ role: Type.String(), homes: Type.Array(WorkHome) }) },
)

export const workServiceCalls = [
  GetServices,
  GetService,
  GetVersions,
  GetNewestImages,
  ReadImage,
  GetInstances,
  GetInstancePorts,
  RetryService,
  MarkRestore,
  ScaleService,
  PromoteService,
  RevertService,
  CancelDeployment,
  RestartService,
  RebalanceService,
  RemoveService,
  GetRoutes,
  ShareTraffic,
  GetStorage,
  ForgetStorage,
] as const
