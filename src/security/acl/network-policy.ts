/** A host knows a task in its own network only by its user. This says which team that is. Pure. */
import { taskUser } from '../../../protocol/task-user.ts'
import type { Acls } from './rules.ts'
import { teamOfRole } from './teams.ts'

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
