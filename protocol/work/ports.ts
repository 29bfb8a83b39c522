/** The scheduler's list of where instances listen (work.ts). */
import Type, { type Static } from 'typebox'
import { list } from '../schemas/paging.ts'
import { named, Uint32 } from '../schemas/schema.ts'
import { WorkTask } from './fields.ts'

const instancePort = Type.Object({
  /** The full name. */
  service: Type.String(),
  role: Type.String(),
  instance: WorkTask,
  name: Type.String(),
  /** Where other hosts reach it. */
  address: Type.String(),
  port: Uint32,
  protocol: Type.Enum(['tcp', 'udp']),
})
/** A port of an instance of a service. */
export interface InstancePort extends Static<typeof instancePort> {}
export const InstancePort = named<InstancePort>('Work.InstancePort', instancePort)

export const GetInstancePorts = list(
  'GET_INSTANCE_PORTS',
  'The ports of the instances of all services.',
  { get_instance_ports: Type.Object({ ports: Type.Array(InstancePort) }) },
)
