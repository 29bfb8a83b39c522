/** What the container of a task must know about names. Pure. */
import { hostNameOf } from '../../../../protocol/domains.ts'
import type { ContainerInfo } from '../../../../protocol/v1/container.ts'
import type { ContainerNames } from '../../../../protocol/v1/container-names.ts'
import { shortName } from '../../../../protocol/work/names.ts'
import { hasContainerNames } from '../../../../src/workloads/host-names.ts'
import type { PlacedTask } from './placed.ts'

/** The length of one label in DNS. */
const LABEL_MAX = 63

/** All tasks of an instance get the same names, because they share a network. */
export function containerNamesOf(placed: PlacedTask): Pick<ContainerInfo, 'hostname' | 'names'> {
  const { template, task } = placed
  if (!hasContainerNames(template)) return {}
  const { all_ports, domainname, extra_hosts = {}, dns, dns_search } = template
  const hostname = template.hostname ?? (all_ports ? defaultHostname(placed) : undefined)
  const lines = Object.entries(extra_hosts).flatMap(([name, addresses]) =>
    [addresses].flat().map((address) => ({ name, address })),
  )
  return {
    ...(hostname !== undefined && task.image !== undefined && { hostname }),
    names: {
      ...(all_ports && { all_ports: ownerOf(placed) }),
      ...(domainname !== undefined && { domainname }),
      ...(lines.length > 0 && { extra_hosts: lines }),
      ...(dns !== undefined && { dns: [...dns] }),
      ...(dns_search !== undefined && { dns_search: [...dns_search] }),
    },
  }
}

function ownerOf({ group, taskId }: PlacedTask): NonNullable<ContainerNames['all_ports']> {
  return group.run === undefined
    ? { task_id: taskId, service: group.name }
    : { task_id: taskId, job: shortName(group.name).slice(0, -`-${group.run}`.length) }
}

/**
 * It outlasts a restart, because programs such as RabbitMQ name their data after it. Java takes no
 * address with an underscore in its host.
 */
function defaultHostname({ group, pendingTask }: PlacedTask): string {
  const name = hostNameOf(group.name, pendingTask.index).replaceAll('_', '-')
  return name.slice(-LABEL_MAX).replace(/^-+/, '')
}
