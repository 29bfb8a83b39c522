/** Says who may connect to a service, for `service info` and the web UI. */
import type { ServiceAccess } from '../../protocol/work/index.ts'
import { roleOfName } from '../../protocol/work/names.ts'

/** `team shop, lab, tasks outside teams` */
export function describeAccess(service: string, access: ServiceAccess | undefined): string {
  if (access === undefined || access.policy.open) return 'all tasks'
  const { team, policy } = access
  const { project, reachable_from = [] } = policy
  if (project === undefined)
    return [`team ${team}`, ...reachable_from, 'tasks outside teams'].join(', ')
  const { networks = [], own_networks = [] } = project
  const sharing = `projects that join ${[...networks, ...own_networks].join(' or ')}`
  const named = [`project ${roleOfName(service) ?? service}`, ...reachable_from].join(', ')
  const limit = team === undefined ? '' : `, unless they belong to a team other than ${team}`
  return `${named}; also tasks outside projects, and ${sharing}${limit}`
}
