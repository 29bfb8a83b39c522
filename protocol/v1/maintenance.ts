/** Maintenance of machines. */
import Type, { type Static } from 'typebox'
import { named } from '../schemas/schema.ts'
import { FrameworkId, MachineId, TimeInfo, Unavailability } from './ids.ts'

/** Identifies a machine by its host name, in upper or lower case. */
export function machineKey({ hostname = '' }: MachineId): string {
  return hostname.toLowerCase()
}

const machineInfo = Type.Object({
  id: MachineId,
  /** DRAINING: the machine is in the schedule. DOWN: its maintenance has begun. */
  mode: Type.Enum(['UP', 'DRAINING', 'DOWN']),
  unavailability: Type.Optional(Unavailability),
})
export interface MachineInfo extends Static<typeof machineInfo> {}
export const MachineInfo = named<MachineInfo>('MachineInfo', machineInfo)

const window = Type.Object({ machine_ids: Type.Array(MachineId), unavailability: Unavailability })
/** Machines with the same maintenance window. */
export interface MaintenanceWindow extends Static<typeof window> {}
export const MaintenanceWindow = named<MaintenanceWindow>('maintenance.Window', window)

const schedule = Type.Object({ windows: Type.Optional(Type.Array(MaintenanceWindow)) })
export interface MaintenanceSchedule extends Static<typeof schedule> {}
export const MaintenanceSchedule = named<MaintenanceSchedule>('maintenance.Schedule', schedule)

const inverseOfferStatus = Type.Object({
  status: Type.Enum(['UNKNOWN', 'ACCEPT', 'DECLINE']),
  framework_id: FrameworkId,
  timestamp: TimeInfo,
})
/** A framework's last answer to an inverse offer. */
export interface InverseOfferStatus extends Static<typeof inverseOfferStatus> {}
export const InverseOfferStatus = named<InverseOfferStatus>(
  'allocator.InverseOfferStatus',
  inverseOfferStatus,
)

const clusterStatus = Type.Object({
  draining_machines: Type.Optional(
    Type.Array(
      Type.Object({ id: MachineId, statuses: Type.Optional(Type.Array(InverseOfferStatus)) }),
    ),
  ),
  down_machines: Type.Optional(Type.Array(MachineId)),
})
/** Machines that are under maintenance, or are going to be. */
export interface ClusterStatus extends Static<typeof clusterStatus> {}
export const ClusterStatus = named<ClusterStatus>('maintenance.ClusterStatus', clusterStatus)
