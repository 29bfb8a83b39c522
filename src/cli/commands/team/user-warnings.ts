import type { Team } from '../../../../protocol/access/teams.ts'
import { taskUser } from '../../../../protocol/agent/task-user.ts'
import { nodeUser, serverUser } from '../../../security/servers/server.ts'

/**
 * What an admin may not expect of a team's new list of users.
 * @param teams before the change
 * @param members whose accounts the list would open to the whole team
 */
export function userWarnings(
  name: string,
  users: readonly string[],
  teams: readonly Team[],
  members: readonly string[] = [],
): string[] {
  const reachOf = (user: string) => {
    if (user === 'root' || user === '0') return 'read and change everything'
    if (user === nodeUser || user === serverUser) return 'read the logins of nodes'
    if (user === taskUser.name) return 'reach the files and processes of services outside teams'
    if (members.includes(user))
      return `reach the files of that member, whoever starts them. To give each member only her own account, use --member-users instead`
    const owner = teams.find((team) => team.name !== name && team.user.name === user)
    return owner && `reach the files and processes of the team ${owner.name}`
  }
  const former = teams.find((team) => team.name === name)?.users ?? []
  return [
    ...users
      .filter(reachOf)
      .map((user) => `as ${user}, the tasks of ${name} can ${reachOf(user)}.`),
    ...former
      .filter((user) => !users.includes(user))
      .map(
        (user) =>
          `stored services and jobs of ${name} may still start tasks as ${user}: change or remove them.`,
      ),
  ]
}
