/** Who may connect to whom. Agents turn these answers into the rules of their hosts. Pure. */
import type { NetworkPolicy } from '../../protocol/v1/network-policy.ts'
import { isInSubtree } from './roles.ts'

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
