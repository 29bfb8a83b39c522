/**
 * Messages between a master and its registrar. The registrar keeps what must survive every master:
 * which agents are admitted, unreachable or gone, operators' decisions about them, and the epoch.
 * An operation is answered only once it is durable.
 */
import Type, { type Static } from 'typebox'
import { Policy, policyChanges, StoredAcls } from '../access/teams.ts'
import { DiskAge } from '../agent/index.ts'
import { message } from '../schemas/message.ts'
import { Bytes, mapOf, Uint64 } from '../schemas/schema.ts'
import { AgentInfo, DrainConfig, DrainInfo } from '../v1/agent.ts'
import { AgentId, MachineId, TimeInfo, Unavailability } from '../v1/ids.ts'
import { MachineInfo } from '../v1/maintenance.ts'
import { QuotaConfig } from '../v1/quota.ts'
import { OfferGrant } from './offer-grants.ts'
import { SavedUsageDay, UsageBatch } from './usage.ts'

/** The age of an agent's disk, and when the agent last reported it. */
export const DiskRecord = Type.Object({ disk_age: DiskAge, timestamp: TimeInfo })
export type DiskRecord = Static<typeof DiskRecord>

const Since = Type.Object({ agent_id: AgentId, timestamp: TimeInfo })

/** Of an unreachable agent. The oldest stored records lack it. */
const hostname = Type.Optional(Type.String())

/** When an agent became unreachable. */
export const UnreachableRecord = Type.Object({ nanoseconds: Type.Integer(), hostname })
export type UnreachableRecord = Static<typeof UnreachableRecord>

/** The registry: everything that outlives a master. */
export const Registry = Type.Object({
  /** Epoch of the current leader; increases with each. */
  epoch: Type.Integer({ minimum: 1 }),
  admitted: Type.Array(AgentInfo),
  unreachable: Type.Array(Type.Object({ ...Since.properties, hostname })),
  gone: Type.Array(Since),
  /** Role -> weight. */
  weights: mapOf(Type.Number({ exclusiveMinimum: 0 })),
  /** Decisions about admitted or unreachable agents. They outlive the agents' absence. */
  drains: Type.Array(Type.Object({ agent_id: AgentId, drain_info: DrainInfo })),
  /** Includes agents that have left, so that they are recognised when they return. */
  disks: Type.Array(Type.Object({ agent_id: AgentId, ...DiskRecord.properties })),
  /** Agents that are not offered, including drained ones. */
  deactivated: Type.Array(AgentId),
  /** Machines in the maintenance schedule. All others are up. */
  machines: Type.Array(MachineInfo),
  quotas: Type.Array(QuotaConfig),
  /** Absent if there are none. */
  offer_grants: Type.Optional(Type.Array(OfferGrant)),
  /** Absent if the cluster has no teams and no rules. */
  policy: Type.Optional(Policy),
  /** Framework ids that the scheduler of services has had. No login may use them. */
  schedulers: Type.Optional(Type.Array(Type.String())),
  /** Only in files of `meseta backup save`. */
  usage: Type.Optional(Type.Array(SavedUsageDay)),
})
export type Registry = Static<typeof Registry>

/**
 * One change of the registry. The answer is true if it changed anything, and false if it did not
 * apply (the id is already admitted, the agent is unknown).
 */
export const RegistryOperation = Type.Union([
  Type.Object({ type: Type.Literal('ADMIT_AGENT'), agent_info: AgentInfo }),
  Type.Object({ type: Type.Literal('UPDATE_AGENT'), agent_info: AgentInfo }),
  Type.Object({ type: Type.Literal('MARK_UNREACHABLE'), ...Since.properties, hostname }),
  /** Also admits an unknown agent. */
  Type.Object({ type: Type.Literal('MARK_REACHABLE'), agent_info: AgentInfo }),
  Type.Object({ type: Type.Literal('MARK_GONE'), agent_id: AgentId, timestamp: TimeInfo }),
  Type.Object({ type: Type.Literal('REMOVE_AGENT'), agent_id: AgentId }),
  Type.Object({
    type: Type.Literal('PRUNE'),
    unreachable: Type.Array(AgentId),
    gone: Type.Array(AgentId),
    /** Agents of which only the age of their disk is stored. */
    left: Type.Array(AgentId),
  }),
  Type.Object({
    type: Type.Literal('UPDATE_WEIGHTS'),
    weights: mapOf(Type.Number({ exclusiveMinimum: 0 })),
  }),
  Type.Object({ type: Type.Literal('REMOVE_WEIGHTS'), roles: Type.Array(Type.String()) }),
  /** For an admitted or unreachable agent. Also deactivates it. */
  Type.Object({ type: Type.Literal('DRAIN_AGENT'), agent_id: AgentId, config: DrainConfig }),
  /** Applies to draining agents only. */
  Type.Object({ type: Type.Literal('MARK_AGENT_DRAINED'), agent_id: AgentId }),
  Type.Object({ type: Type.Literal('DEACTIVATE_AGENT'), agent_id: AgentId }),
  /** Does not apply while the agent drains. */
  Type.Object({ type: Type.Literal('REACTIVATE_AGENT'), agent_id: AgentId }),
  /** For an admitted or unreachable agent, if the age has increased. */
  Type.Object({
    type: Type.Literal('RECORD_DISK_AGE'),
    agent_id: AgentId,
    ...DiskRecord.properties,
  }),
  /** Replaces the whole schedule. Does not apply if it lacks a machine that is down. */
  Type.Object({
    type: Type.Literal('UPDATE_SCHEDULE'),
    machines: Type.Array(Type.Object({ id: MachineId, unavailability: Unavailability })),
  }),
  /** All of these must be in the schedule, and not down. */
  Type.Object({ type: Type.Literal('START_MAINTENANCE'), machines: Type.Array(MachineId) }),
  /** All of these must be down. They leave the schedule. */
  Type.Object({ type: Type.Literal('STOP_MAINTENANCE'), machines: Type.Array(MachineId) }),
  /** Without guarantees and limits the role has no quota afterwards. */
  Type.Object({ type: Type.Literal('UPDATE_QUOTA'), quota_configs: Type.Array(QuotaConfig) }),
  Type.Object({ type: Type.Literal('UPDATE_OFFER_GRANT'), grant: OfferGrant }),
  /** By its `offerGrantName`. */
  Type.Object({ type: Type.Literal('REMOVE_OFFER_GRANT'), name: Type.String() }),
  Type.Object({ type: Type.Literal('ADD_TEAM'), ...policyChanges.ADD_TEAM }),
  Type.Object({ type: Type.Literal('REMOVE_TEAM'), ...policyChanges.REMOVE_TEAM }),
  Type.Object({ type: Type.Literal('ADD_MEMBER'), ...policyChanges.ADD_MEMBER }),
  Type.Object({ type: Type.Literal('REMOVE_MEMBER'), ...policyChanges.REMOVE_MEMBER }),
  Type.Object({ type: Type.Literal('FORGET_MEMBER'), ...policyChanges.FORGET_MEMBER }),
  /** Without a document the cluster has none afterwards. */
  Type.Object({ type: Type.Literal('SET_ACLS'), acls: Type.Optional(StoredAcls) }),
  Type.Object({ type: Type.Literal('RECORD_SCHEDULER'), id: Type.String() }),
])
export type RegistryOperation = Static<typeof RegistryOperation>

/** Sent once by a newly elected master, before anything else. */
export const RecoverRegistry = message(
  'RECOVER_REGISTRY',
  'Loads the registry for a new leader.',
  Type.Object({
    master_id: Type.String(),
    /** The epoch of the election, and the log's last position at that time. */
    epoch: Type.Integer({ minimum: 1 }),
    position: Uint64,
  }),
  Registry,
)

/** After an error the result is unknown, and the master must stop leading. */
export const ApplyRegistry = message(
  'APPLY_REGISTRY',
  'Applies operations in order, and makes them durable.',
  Type.Object({ operations: Type.Array(RegistryOperation, { minItems: 1 }) }),
  Type.Object({ applied: Type.Array(Type.Boolean()) }),
)

/**
 * Operator -> registrar of the leading master, which then reads the registry anew. Refused with
 * CONFLICT if operators have already made decisions, unless forced.
 */
export const RestoreRegistry = message(
  'RESTORE_REGISTRY',
  'Replaces the registry by a saved one.',
  Type.Object({ registry: Registry, force: Type.Optional(Type.Boolean()) }),
  /** Number of records written. */
  Type.Object({ changes: Type.Integer({ minimum: 0 }) }),
)

export const RecordUsage = message(
  'RECORD_USAGE',
  'Adds the batches that are not counted yet to the sums of their days, durably.',
  Type.Object({
    agents: Type.Array(Type.Object({ agent_id: Type.String(), batches: Type.Array(UsageBatch) })),
  }),
  Type.Object({}),
)

export const ReadUsage = message(
  'READ_USAGE',
  'The stored sums of a period. Days count from the Unix epoch.',
  Type.Object({ first: Type.Integer(), last: Type.Integer() }),
  Type.Object({ days: Type.Array(Type.Object({ day: Type.Integer(), data: Bytes })) }),
)

/** Messages that a registrar accepts. */
export const registrarMessages = [
  RecoverRegistry,
  ApplyRegistry,
  RestoreRegistry,
  RecordUsage,
  ReadUsage,
] as const
