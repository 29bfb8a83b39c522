/** What the teams of the cluster mean for a launch. Pure. */
import type { RunTasks } from '../../../protocol/agent/index.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import { isInSubtree } from '../../../src/resources/index.ts'
import {
  type Acls,
  allocatedRole,
  isRoleOfTeam,
  isWithin,
  teamOfRole,
} from '../../../src/security/acl/index.ts'
import type { TeamSettings } from '../../containers/index.ts'

type Launch = Pick<Payload<typeof RunTasks>, 'framework_info' | 'executor' | 'tasks'>

/** Undefined if it has nothing to do with them. */
export function teamSettingsOf(acls: Acls, launch: Launch): TeamSettings | undefined {
  if (acls.teamRoles.size === 0) return undefined
  const { framework_info: framework, executor, tasks } = launch
  const consumers = [...tasks, ...(executor === undefined ? [] : [executor])]
  const role = consumers.map(allocatedRole).find((each) => isRoleOfTeam(acls, each))
  const named = consumers.map(({ command }) => command?.user || framework.user)
  // The scheduler of services has no principal either, and checks its callers.
  if (role === undefined) return framework.principal ? undefined : settingsOfAdmin(acls, named)
  const team = teamOfRole(acls, role)
  const names = team === undefined ? [] : [team.user.name, ...team.users]
  // Documents from before a role became a team have the user of a team above it. The scheduler does
  // not let the members of the lower team name that one.
  const inherited = [...acls.teamRoles.values()].flatMap((above) =>
    above &&
    !framework.principal &&
    isInSubtree(role, above.name) &&
    named.includes(above.user.name)
      ? above.user.name
      : [],
  )
  return { isInTeam: true, team, users: usersNamed(acls, [...names, ...inherited]) }
}

/** For a container outside all teams, whose starter may use any user. */
export function settingsOfAdmin(acls: Acls, names: readonly string[]): TeamSettings | undefined {
  const users = usersNamed(acls, names)
  return users.length === 0 ? undefined : { isInTeam: false, users }
}

function usersNamed({ teamRoles }: Acls, names: readonly string[]): TeamSettings['users'] {
  return [...teamRoles.values()].flatMap((team) =>
    team && names.includes(team.user.name) ? team.user : [],
  )
}

/** Why it may not run as this user. A user of the host with the same name must not stand in. */
export function teamUserProblem(
  acls: Acls,
  settings: TeamSettings | undefined,
  name: string,
): string | undefined {
  const owner = [...acls.teamRoles.values()].find((team) => team?.user.name === name)
  if (owner === undefined || settings?.users.some((user) => user.name === name)) return undefined
  return `the user ${name} is only for tasks in the role ${owner.name}`
}

/** Stored documents keep the account of a member who has left. Their tasks would give her the team's secrets. */
export function formerMemberProblem(
  acls: Acls,
  team: TeamSettings['team'],
  name: string,
): string | undefined {
  const roles = acls.teams.get(name)
  if (!team?.member_users || roles === undefined || team.users.includes(name)) return undefined
  const isMember =
    isWithin(roles, team.name) || roles.some((role) => teamOfRole(acls, role)?.name === team.name)
  return isMember
    ? undefined
    : `${name} is not in the team ${team.name}, so no task starts as that user: apply the document again without a user, or hand its storage over with "meseta service chown"`
}
