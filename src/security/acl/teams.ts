/**
 * Teams: logins that are limited to roles. They come from `meseta team`, or from the ACL document,
 * as in `"teams": { "shop": ["ann", "bob"] }`. No rule lets such a login reach beyond its roles and
 * those below them.
 */

import type { Team } from '../../../protocol/access/teams.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import { type FrameworkInfo, LinuxCapability, type Resource } from '../../../protocol/v1/index.ts'
import { isInSubtree, roleNameError } from '../../resources/index.ts'

/** The roles of each login that is in a team, in order. None if it has left them all. */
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

const namePattern = /^[A-Za-z0-9_][\w.-]{0,31}(?:\/[A-Za-z0-9_][\w.-]{0,31}){0,3}$/
const hostPattern = /^(?:\*|(?:\*\.)?[a-z0-9](?:[a-z0-9.-]*[a-z0-9])?)$/
const capabilityNames: readonly string[] = LinuxCapability.enum

/** Why a team cannot have this name or these settings; undefined if it can. */
export function teamProblem(
  name: string,
  { hosts = [], capabilities = [] }: Partial<Team>,
): string | undefined {
  const quoted = JSON.stringify(name)
  if (!namePattern.test(name))
    return `${quoted} is not a name for a team, which has up to 32 letters, digits, "-", "_" and "."`
  if (name === 'services')
    return 'the role services holds the storage of the default role: choose another name'
  const host = hosts.find((each) => !hostPattern.test(each))
  if (host !== undefined)
    return `${JSON.stringify(host)} is not a host name in lower case, or a pattern such as *.example.com`
  const capability = capabilities.find((each) => !capabilityNames.includes(each))
  return capability && `${JSON.stringify(capability)} is not a Linux capability`
}

/** Undefined is the role of something that has none, or is unknown. */
export function isWithin(roles: readonly string[], role: string | undefined): boolean {
  return role !== undefined && roles.some((own) => isInSubtree(role, own))
}

interface WithTeams {
  readonly teamRoles: ReadonlyMap<string, Team | undefined>
}

/** Whether a role belongs to any team, or is below one that does. */
export function isRoleOfTeam({ teamRoles }: WithTeams, role: string | undefined): boolean {
  return teamRoles.size > 0 && isWithin([...teamRoles.keys()], role)
}

/** The nearest team from `meseta team add` at or above a role. */
export function teamOfRole({ teamRoles }: WithTeams, role: string | undefined): Team | undefined {
  if (role === undefined || teamRoles.size === 0) return undefined
  const parent = role.includes('/') ? role.slice(0, role.lastIndexOf('/')) : undefined
  return teamRoles.get(role) ?? teamOfRole({ teamRoles }, parent)
}

/** How an administrator allows what a team was refused. */
export function relaxing({ name }: Pick<Team, 'name'>, option: string): string {
  return `an administrator can change that with "meseta team set ${name} ${option}"`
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
