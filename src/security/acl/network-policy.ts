/** Who may connect to whom. Agents turn these answers into the rules of their hosts. Pure. */
import { taskUser } from '../../../protocol/task-user.ts'
import type { NetworkPolicy } from '../../../protocol/v1/network-policy.ts'
import { isInSubtree } from '../../resources/index.ts'
import type { Acls } from './rules.ts'
import { teamOfRole } from './teams.ts'

type Project = NonNullable<NetworkPolicy['project']>

/** A task at one end of a connection. */
export interface Peer extends NetworkPolicy {
  /** A host knows a sender in its own network only by its user, and so takes its team for its role. */
  readonly role: string
  readonly team?: string | undefined
}

/**
 * Whether a task may connect to a port that has a policy.
 * @param isPublished see `PolicyPort`
 */
export function mayConnect(sender: Peer, receiver: Peer, isPublished = false): boolean {
  if (receiver.open || sender.role === receiver.role) return true
  if (receiver.reachable_from?.some((role) => isInSubtree(sender.role, role))) return true
  if (isOfOtherTeam(sender, receiver)) return false
  if (sender.project === undefined || receiver.project === undefined || isPublished) return true
  return joins(sender.project, receiver.project) || joins(receiver.project, sender.project)
}

function isOfOtherTeam({ team: one }: Peer, { team: other }: Peer): boolean {
  return one !== undefined && other !== undefined && one !== other
}

/** Projects of one name in different roles have equal `own_networks`, and share nothing by that. */
function joins({ networks = [] }: Project, other: Project): boolean {
  return networks.some(
    (name) => other.networks?.includes(name) || other.own_networks?.includes(name),
  )
}

/** Programs of the host and the tasks of operators run as these, whatever a team may use. */
const commonUsers: readonly string[] = ['root', '0', 'nobody', 'meseta', taskUser.name]

/** The one team whose tasks may run as a user. Undefined if there are several, or none. */
export function teamOfUser(acls: Acls, user: string): string | undefined {
  const [name = ''] = user.split(':')
  if (commonUsers.includes(name)) return undefined
  const teams = [...acls.teamRoles.values()].filter((team) => team !== undefined)
  const rolesOfMember = acls.teams.get(name) ?? []
  const users = teams.filter(
    (team) =>
      [team.user.name, String(team.user.uid), ...team.users].includes(name) ||
      (team.member_users && rolesOfMember.some((role) => teamOfRole(acls, role) === team)),
  )
  return users.length === 1 ? users[0]?.name : undefined
}
