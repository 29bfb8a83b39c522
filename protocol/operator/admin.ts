/**
 * Operator calls that take agents out of service, plan maintenance, and divide the cluster. They
 * are Mesos v1's calls, and part of the master's family in operator.ts. A change is answered once
 * it is durable.
 */
import Type, { type Static, type TProperties } from 'typebox'
import { accepted } from '../schemas/calls.ts'
import { member } from '../schemas/family.ts'
import { list } from '../schemas/paging.ts'
import { Double, Int32, named, Uint64 } from '../schemas/schema.ts'
import { AgentId, MachineId } from '../v1/ids.ts'
import { ClusterStatus, MaintenanceSchedule } from '../v1/maintenance.ts'
import { QuotaConfig, QuotaState } from '../v1/quota.ts'

/** A call that changes one agent: `{type, <payload>: {agent_id, ...}}`. */
function ofAgent<const Name extends string, const Payload extends string, More extends TProperties>(
  name: Name,
  doc: string,
  payload: Payload,
  more: More,
) {
  const body = Type.Object({ agent_id: AgentId, ...more })
  return member(name, doc, { [payload]: body } as Record<Payload, typeof body>, accepted)
}

// --- Agents ---

export const DrainAgent = ofAgent(
  'DRAIN_AGENT',
  'Ends the tasks of an agent, and launches no more there until it is reactivated.',
  'drain_agent',
  {
    /** Maximum time for a task to end. Its own kill policy may set a shorter one. */
    max_grace_period: Type.Optional(Type.Object({ seconds: Uint64, nanos: Type.Optional(Int32) })),
    /** Marks the agent as gone once it is drained. */
    mark_gone: Type.Optional(Type.Boolean({ default: false })),
  },
)

export const DeactivateAgent = ofAgent(
  'DEACTIVATE_AGENT',
  'Stops offers from an agent. Its tasks continue.',
  'deactivate_agent',
  {},
)

export const ReactivateAgent = ofAgent(
  'REACTIVATE_AGENT',
  'Offers the resources of a deactivated or drained agent again.',
  'reactivate_agent',
  {},
)

export const MarkAgentGone = ofAgent(
  'MARK_AGENT_GONE',
  'Marks an agent as gone for good, together with its tasks.',
  'mark_agent_gone',
  {},
)

// --- Maintenance ---

export const GetMaintenanceSchedule = list(
  'GET_MAINTENANCE_SCHEDULE',
  'Planned and current maintenance.',
  { get_maintenance_schedule: Type.Object({ schedule: MaintenanceSchedule }) },
)

export const GetMaintenanceStatus = list(
  'GET_MAINTENANCE_STATUS',
  "Machines that are draining or down, and the frameworks' answers.",
  { get_maintenance_status: Type.Object({ status: ClusterStatus }) },
)

export const UpdateMaintenanceSchedule = member(
  'UPDATE_MAINTENANCE_SCHEDULE',
  'Replaces the schedule; frameworks are asked to give the agents back.',
  { update_maintenance_schedule: Type.Object({ schedule: MaintenanceSchedule }) },
  accepted,
)

const machines = Type.Object({ machines: Type.Array(MachineId) })

export const StartMaintenance = member(
  'START_MAINTENANCE',
  'Begins the maintenance of scheduled machines: their agents are removed, and cannot register.',
  { start_maintenance: machines },
  accepted,
)

export const StopMaintenance = member(
  'STOP_MAINTENANCE',
  'Ends the maintenance of machines: their agents may register again.',
  { stop_maintenance: machines },
  accepted,
)

// --- Quotas and weights ---

export const GetQuota = list('GET_QUOTA', 'The quotas of roles, and what is charged to them.', {
  get_quota: Type.Object({ status: Type.Object({ configs: Type.Array(QuotaState) }) }),
})

export const UpdateQuota = member(
  'UPDATE_QUOTA',
  'Sets the quotas of the named roles, all of them or none.',
  {
    update_quota: Type.Object({
      /** Allows limits below the current use, and guarantees beyond the cluster's resources. */
      force: Type.Optional(Type.Boolean({ default: false })),
      quota_configs: Type.Array(QuotaConfig),
    }),
  },
  accepted,
)

const weightInfo = Type.Object({ weight: Double, role: Type.Optional(Type.String()) })
/** A role's share of the cluster relative to others. */
export interface WeightInfo extends Static<typeof weightInfo> {}
export const WeightInfo = named<WeightInfo>('WeightInfo', weightInfo)

export const GetWeights = list('GET_WEIGHTS', 'The weights that are set for roles.', {
  get_weights: Type.Object({ weight_infos: Type.Array(WeightInfo) }),
})

export const UpdateWeights = member(
  'UPDATE_WEIGHTS',
  'Sets the weights of the named roles. Rescinds offers if a role is in use.',
  { update_weights: Type.Object({ weight_infos: Type.Array(WeightInfo) }) },
  accepted,
)

/** Meseta only: in Mesos a weight cannot be removed. */
export const RemoveWeights = member(
  'REMOVE_WEIGHTS',
  'Resets the weights of roles to those of the option --weights, or to 1.',
  { remove_weights: Type.Object({ roles: Type.Array(Type.String()) }) },
  accepted,
)

/** All of these calls, which a master accepts. */
export const adminCalls = [
  DrainAgent,
  DeactivateAgent,
  ReactivateAgent,
  MarkAgentGone,
  GetMaintenanceSchedule,
  GetMaintenanceStatus,
  UpdateMaintenanceSchedule,
  StartMaintenance,
  StopMaintenance,
  GetQuota,
  UpdateQuota,
  GetWeights,
  UpdateWeights,
  RemoveWeights,
] as const
