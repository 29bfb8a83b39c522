/**
 * Teams: logins that are limited to roles. The ACL document lists them by role, as in
 * `"teams": { "shop": ["ann", "bob"] }`. No rule lets such a login reach beyond its roles and those
 * below them.
 */
import { err, ok, type Result } from '../../../protocol/result.ts'
import type { Team } from '../../../protocol/teams.ts'
import type { FrameworkInfo, Resource } from '../../../protocol/v1/index.ts'
import { isInSubtree, roleNameError } from '../../resources/index.ts'

/** The roles of each login that is in a team, in the order of the document. */
export type Teams = ReadonlyMap<string, readonly string[]>

export function parseTeams(given: unknown): Result<Teams> {
  if (typeof given !== 'object' || given === null || Array.isArray(given))
    return err('teams: must be logins by role, as in {"shop": ["ann", "bob"]}')
  const teams = new Map<string, string[]>()
  for (const [role, logins] of Object.entries(given)) {
    const problem = roleNameError(role)
    if (problem !== undefined) return err(`teams: ${problem}`)
    if (!Array.isArray(logins) || !logins.every((login) => typeof login === 'string'))
      return err(`teams.${role}: must be a list of logins`)
    for (const login of logins) teams.set(login, [...(teams.get(login) ?? []), role])
  }
  return ok(teams)
}

/** Undefined is the role of something that has none, or is unknown. */
export function isWithin(roles: readonly string[], role: string | undefined): boolean {
  return role !== undefined && roles.some((own) => isInSubtree(role, own))
}

interface WithTeams {
  readonly teamRoles: ReadonlyMap<string, Team | undefined>
}

/** Whether a role is that of any team, or below it. */
export function isRoleOfTeam({ teamRoles }: WithTeams, role: string | undefined): boolean {
  return teamRoles.size > 0 && isWithin([...teamRoles.keys()], role)
}

/** The nearest team from `meseta team add` at or above a role. */
export function teamOfRole({ teamRoles }: WithTeams, role: string | undefined): Team | undefined {
  if (role === undefined || teamRoles.size === 0) return undefined
  const parent = role.includes('/') ? role.slice(0, role.lastIndexOf('/')) : undefined
  return teamRoles.get(role) ?? teamOfRole({ teamRoles }, parent)
}

/** The role of a task or an executor: the one that its resources are allocated to. */
export function allocatedRole(
  holder: { readonly resources?: readonly Resource[] } | undefined,
): string | undefined {
  return holder?.resources?.[0]?.allocation_info?.role
}

/** A framework without `roles` has one role, by default `*`. */
export function rolesOfFramework({
  roles = [],
  role = '*',
}: Pick<FrameworkInfo, 'roles' | 'role'>): readonly string[] {
  return roles.length > 0 ? roles : [role]
}
