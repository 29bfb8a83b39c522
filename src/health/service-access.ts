/** Says who may connect to a service, for `service info` and the web UI. */
import type { ServiceAccess } from '../../protocol/work/index.ts'
import { roleOfName } from '../../protocol/work/names.ts'
import { asTable } from '../workloads/network.ts'
import { publishedPorts, routedPorts } from '../workloads/network-policy.ts'
import type { ServiceDocument } from '../workloads/spec.ts'

/** `team shop, lab, tasks outside teams` */
export function describeAccess(
  service: string,
  document: ServiceDocument,
  access: ServiceAccess | undefined,
): string {
  if (access === undefined || access.policy.open) return 'all tasks'
  return [admitted(service, access), ...openPorts(document, access)].join('; ')
}

/** Says who reaches these private ports, and how to open them. */
export function describePrivatePorts(names: readonly string[]): string {
  return `${names.join(', ')}. Only the hosts of the cluster can connect. To open a port to other machines, write private = false in it`
}

function admitted(service: string, { team, policy }: ServiceAccess): string {
  const { project, reachable_from = [] } = policy
  if (project === undefined)
    return [`team ${team}`, ...reachable_from, 'tasks outside teams'].join(', ')
  const { networks = [], own_networks = [] } = project
  const sharing = `projects with the external network ${[...networks, ...own_networks].join(' or ')}`
  const named = [`project ${roleOfName(service) ?? service}`, ...reachable_from].join(', ')
  const limit = team === undefined ? '' : `, unless they belong to a team other than ${team}`
  return `${named}; also tasks outside projects, and ${sharing}${limit}`
}

/** Those that more tasks reach than the others. */
function openPorts(document: ServiceDocument, { team }: ServiceAccess): string[] {
  const routed = routedPorts(document, document)
  const published = publishedPorts(document, document).filter((name) => !routed.includes(name))
  const at = (names: readonly string[]): string =>
    [...new Set(names.map((name) => asTable(document.ports[name]).to ?? name))].join(', ')
  const projects = team === undefined ? 'all projects' : "all projects but other teams'"
  return [
    ...(published.length > 0 ? [`${projects} at port ${at(published)}`] : []),
    ...(routed.length > 0 ? [`all tasks at port ${at(routed)}, through a proxy`] : []),
  ]
}
