/**
 * Whose share of a limit something counts against (src/base/fair.ts). An owner is a team with all its
 * roles and logins. Everything outside the teams has one owner, the empty name.
 */

import { taskOfPrincipal } from '../../../protocol/access/task-logins.ts'
import { type Failure, failure } from '../../../protocol/errors.ts'
import type { FrameworkInfo } from '../../../protocol/v1/index.ts'
import type { Share } from '../../base/fair.ts'
import type { Acls } from './rules.ts'
import { rolesOfFramework } from './teams.ts'

/** The nearest team at or above the role. */
export function ownerOfRole(acls: Pick<Acls, 'teamRoles'>, role: string | undefined): string {
  if (role === undefined || acls.teamRoles.size === 0) return ''
  if (acls.teamRoles.has(role)) return role
  return role.includes('/') ? ownerOfRole(acls, role.slice(0, role.lastIndexOf('/'))) : ''
}

/** A member of several teams counts for the default one. */
export function ownerOfLogin(acls: Acls, principal: string | undefined): string {
  const role = acls.teams.get(principal ?? '')?.[0] ?? taskOfPrincipal(principal)?.role
  return ownerOfRole(acls, role)
}

/** One without a principal is an admin's, or the scheduler of services, which works for all teams. */
export function ownerOfFramework(acls: Acls, info: FrameworkInfo | undefined): string {
  if (!info?.principal) return ''
  return ownerOfRole(acls, rolesOfFramework(info)[0]) || ownerOfLogin(acls, info.principal)
}

export function shareOf({ teamRoles }: Acls, owner: string): Share {
  return { owner, parts: teamRoles.size + 1 }
}

export function shareOfLogin(acls: Acls, principal: string | undefined): Share {
  return shareOf(acls, ownerOfLogin(acls, principal))
}

/** The refusal of a call for which its owner has no room within this limit. */
export function noRoom(max: number, { owner, parts }: Share): Failure {
  if (owner === '') return failure('RATE_LIMITED', { sender: 'all operators', limit: max })
  return failure('RATE_LIMITED', { sender: `the team ${owner}`, limit: Math.ceil(max / parts) })
}
