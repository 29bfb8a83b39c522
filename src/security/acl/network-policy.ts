/** Who may connect to whom. Agents turn these answers into the rules of their hosts. Pure. */
import type { NetworkPolicy } from '../../../protocol/v1/network-policy.ts'
import { isInSubtree } from '../../resources/index.ts'

/** A task at one end of a connection. */
export interface Peer extends NetworkPolicy {
  /** A host knows a sender in its own network only by its user, and so takes its team for its role. */
  readonly role: string
  readonly team?: string | undefined
}

/**
 * Whether a task may connect to a port that has a policy. All other addresses are open to it, unless
 * its project is `internal`.
 * @param isPublished see `PolicyPort`
 */
export function mayConnect(sender: Peer, receiver: Peer, isPublished = false): boolean {
  if (sender.role === receiver.role) return true
  if (receiver.reachable_from?.some((role) => isInSubtree(sender.role, role))) return true
  if (sender.project?.internal) return false
  if (receiver.open) return true
  if (isOfOtherTeam(sender, receiver)) return false
  if (sender.project === undefined || receiver.project === undefined || isPublished) return true
  const { networks = [] } = receiver.project
  return networks.some((name) => sender.project?.networks?.includes(name))
}

function isOfOtherTeam({ team: one }: Peer, { team: other }: Peer): boolean {
  return one !== undefined && other !== undefined && one !== other
}
