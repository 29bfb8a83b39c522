/**
 * Works out the names that a task's container gets: its host name, its domain, extra lines for
 * /etc/hosts, and its DNS settings. All functions are pure.
 */
import { hostNameOf } from '../../../../protocol/network/domains.ts'
import type { ContainerInfo } from '../../../../protocol/v1/container.ts'
import type { ContainerNames } from '../../../../protocol/v1/container-names.ts'
import { shortName } from '../../../../protocol/work/names.ts'
import { hasContainerNames } from '../../../../src/workloads/host-names.ts'
import type { PlacedTask } from './placed.ts'

/** The most characters in one label of a DNS name. */
const LABEL_MAX = 63

/**
 * The names for one task of an instance. All tasks of an instance get the same names, because they
 * share a network. Only a task with an image gets a host name: the template's `hostname`, or with
 * `all_ports` a default.
 */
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

/**
 * The service or job that the task belongs to. The group of a run is named after the job and the
 * run, so `backup-7` gives the job `backup`.
 */
function ownerOf({ group, taskId }: PlacedTask): NonNullable<ContainerNames['all_ports']> {
  return group.run === undefined
    ? { task_id: taskId, service: group.name }
    : { task_id: taskId, job: shortName(group.name).slice(0, -`-${group.run}`.length) }
}

/**
 * The name of the service or run with the index of the instance: `my-db-0` for instance 0 of
 * `my_db`.
 *
 * The name stays the same after a restart, because programs such as RabbitMQ name their data after
 * the host. Underscores become hyphens, because Java refuses an address with an underscore in its
 * host. A name of 70 characters keeps its last 63, which include the index.
 */
function defaultHostname({ group, pendingTask }: PlacedTask): string {
  const name = hostNameOf(group.name, pendingTask.index).replaceAll('_', '-')
  return name.slice(-LABEL_MAX).replace(/^-+/, '')
}
