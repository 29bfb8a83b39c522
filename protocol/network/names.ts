/**
 * The table with which agents lead the names of services to instances. An agent reads it once with
 * GET_NAMES on `workNames`, and then follows the differences on `namesEvent` (subjects.ts).
 *
 * A revision is a digest of the whole table. A difference names the revision that it applies to, so
 * an agent notices a gap, and a new leader with the same table causes no work.
 *
 * After a gap, an agent need not read a large table again. The entries are divided into buckets by
 * their keys. It sends a digest of each bucket, and gets those that differ (src/names/digests.ts).
 */
import Type, { type Static } from 'typebox'
import { member, validator } from '../schemas/family.ts'
import { list } from '../schemas/paging.ts'
import { Double, named, Uint32 } from '../schemas/schema.ts'
import { NetworkPolicy, PolicyPort } from '../v1/network-policy.ts'

const port = Type.Integer({ minimum: 1, maximum: 65_535 })

const nameTarget = Type.Object({
  protocol: Type.Enum(['tcp', 'udp']),
  /** The port that clients use. */
  service_port: port,
  /** Where other hosts reach the task. */
  address: Type.String(),
  port,
  /** Where it listens in a network of its own, which only its host reaches. */
  inner: Type.Optional(Type.Object({ address: Type.String(), port })),
  /** Its share of the connections to the service's name, relative to others; 0 if it is not ready. */
  weight: Double,
  /** The name of the instance leads here. During an update, an instance has two tasks. */
  current: Type.Boolean(),
})
/** A port of a task. */
export interface NameTarget extends Static<typeof nameTarget> {}
export const NameTarget = named<NameTarget>('Work.NameTarget', nameTarget)

const nameTask = Type.Object({
  id: Type.String(),
  weight: nameTarget.properties.weight,
  current: nameTarget.properties.current,
})
/** A task with `all_ports`, from its launch on. Its host knows its address. */
export interface NameTask extends Static<typeof nameTask> {}
export const NameTask = named<NameTask>('Work.NameTask', nameTask)

const nameEndpoint = Type.Object({
  task_id: Type.String(),
  /** Of its host. */
  address: Type.String(),
  /** In a network of its own, once the task has reported it. Only its host reaches this address. */
  inner_address: Type.Optional(Type.String()),
  ports: Type.Array(PolicyPort),
})
/** A task of a service with a policy, from its launch on. It has all declared ports, also those without a number. */
export interface NameEndpoint extends Static<typeof nameEndpoint> {}
export const NameEndpoint = named<NameEndpoint>('Work.NameEndpoint', nameEndpoint)

const nameEntry = Type.Object({
  service: Type.String(),
  /** Number of the instance. Absent: the entry is about the service as a whole. */
  index: Type.Optional(Uint32),
  /** Position of its address in the range of each host. Absent: the range is full. */
  position: Type.Optional(Type.Integer({ minimum: 2, maximum: 65_534 })),
  /** Of a service. */
  aliases: Type.Optional(Type.Array(Type.String())),
  /** Of an instance. */
  targets: Type.Optional(Type.Array(NameTarget)),
  /** Of an instance. */
  tasks: Type.Optional(Type.Array(NameTask)),
  /** Of a service in a team or a Compose project. It replaces the policy with which its tasks were launched. */
  policy: Type.Optional(NetworkPolicy),
  /** Of a service with a policy, or of the entry `@team NAME`, which each team has. */
  team: Type.Optional(Type.String()),
  /** Of such an entry: the id of the team's own user, if it has one. */
  uid: Type.Optional(Uint32),
  /** Of the entry `@addresses IP`: all addresses of that host. Its ports are closed at each of them. */
  host_addresses: Type.Optional(Type.Array(Type.String())),
  /** Of an instance of a service with a policy. */
  endpoints: Type.Optional(Type.Array(NameEndpoint)),
  /** The entry is about a host that may reach private ports. Its `service` is `@` and this address. */
  host: Type.Optional(Type.String()),
})
/** A service, one of its instances, or a host of the cluster. `@jobs` only keeps the resolvers running. */
export interface NameEntry extends Static<typeof nameEntry> {}
export const NameEntry = named<NameEntry>('Work.NameEntry', nameEntry)

/** Identifies an entry in the table. */
export function keyOfEntry({ service, index }: Pick<NameEntry, 'service' | 'index'>): string {
  return index === undefined ? service : `${service} ${index}`
}

const nameTable = Type.Object({
  revision: Type.String(),
  /** The roles whose tasks use the services without a role in their names. */
  default_roles: Type.Array(Type.String()),
  /** Empty as long as no port is private or has a policy, and clients can reach none by name. */
  entries: Type.Array(NameEntry),
})
export type NameTable = Static<typeof nameTable>

export const NAME_BUCKETS = 1024

export const GetNames = list(
  'GET_NAMES',
  'The names of all services and instances.',
  {
    get_names: nameTable,
    /** The entries come only from these buckets. Absent: from all buckets. */
    buckets: Type.Optional(Type.Array(Uint32)),
  },
  {
    /** Of the table that the caller has, by bucket. */
    bucket_digests: Type.Optional(Type.Array(Uint32, { maxItems: NAME_BUCKETS })),
  },
)

export const NamesChanged = member(
  'NAMES_CHANGED',
  'The difference between two revisions of the names. An empty one is sent every few seconds, to reveal a loss.',
  {
    names_changed: Type.Object({
      from: Type.String(),
      to: Type.String(),
      changed: Type.Array(NameEntry),
      /** `SERVICE`, or `SERVICE INDEX`. */
      removed: Type.Array(Type.String()),
    }),
  },
)
export type NamesDifference = Static<typeof NamesChanged.body>['names_changed']

/** How long a refused connection counts as recent. */
export const REFUSALS_KEPT_SECONDS = 600
export const REFUSALS_MAX = 1000

export const ReportRefusals = member(
  'REPORT_REFUSALS',
  'An agent tells which connections its host has refused lately, and which addresses it has. It expects no answer, and repeats this every 30 s.',
  {
    report_refusals: Type.Object({
      /** The address of its endpoints, and then the others at which hosts may reach them. */
      host_addresses: Type.Optional(Type.Array(Type.String({ maxLength: 45 }), { maxItems: 64 })),
      refusals: Type.Array(
        Type.Object({
          /** The full name of the service whose port was closed. */
          service: Type.String(),
          /** The role of the sender's project, or else its team. */
          from: Type.String({ maxLength: 256 }),
          /** Since the last one. */
          age_seconds: Double,
        }),
        { maxItems: REFUSALS_MAX },
      ),
    }),
  },
)
export type HostReport = Static<typeof ReportRefusals.body>['report_refusals']
export type Refusal = HostReport['refusals'][number]

export const validateNamesCall = validator([GetNames, ReportRefusals], { noun: 'call' })
export const validateNamesEvent = validator([NamesChanged], { noun: 'event' })
