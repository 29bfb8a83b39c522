/** Where the instances of services listen. */
import type { InstancePort } from '../../../../protocol/work/ports.ts'
import { protocolOf } from '../../../../src/workloads/network.ts'
import { rolesOfName } from '../../core/roles.ts'
import type { Core } from '../../core/state.ts'
import { type Service, versionOf } from '../service.ts'
import { instances } from '../status.ts'

export function instancePorts({ roles, cx }: Core, service: Service): InstancePort[] {
  const role = rolesOfName(roles, service.name).main
  const addresses = new Map(service.members.map(({ task_id, address }) => [task_id, address]))
  return instances(service, cx.now()).flatMap((instance) => {
    const address = addresses.get(instance.task_id) ?? instance.hostname
    const declared = versionOf(service, instance.version)?.template.ports
    return Object.entries(instance.ports).map(([name, port]) => {
      const protocol = protocolOf(declared?.[name])
      return { service: service.name, role, instance, name, address, port, protocol }
    })
  })
}
