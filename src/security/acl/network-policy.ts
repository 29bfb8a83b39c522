/** Whether a host can tell the team of a task, by its address or its user. Pure. */
import { taskUser } from '../../../protocol/agent/task-user.ts'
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

/** What decides whether the rules of its host apply to a task. */
export interface Sender {
  /** Undefined: that of its image. */
  readonly user: string | undefined
  /** Undefined: that of its host. */
  readonly network: string | undefined
  readonly isDocker?: boolean
}

/** Why the task of a team may reach the services of others, and what to do. */
export interface Exemption {
  /** Continues "it runs". */
  readonly how: string
  readonly advice: string
}

/** Undefined if the rules apply to this task of the team. */
export function exemptionOf(
  acls: Acls,
  team: string,
  { user, network, isDocker }: Sender,
): Exemption | undefined {
  if (isDocker)
    return {
      how: 'in a container of type DOCKER',
      advice: 'Use the type MESOS with the same image',
    }
  if (network === 'bridge' || network === 'none') return undefined
  // Only the agents know the plugins of a network. Other hosts never learn the addresses in it.
  if (network !== undefined)
    return {
      how: `in the network ${network}, whose traffic may bypass the rules in both directions, as with macvlan`,
      advice: 'Use net = "bridge"',
    }
  if (user !== undefined && teamOfUser(acls, user) === team) return undefined
  // A role that becomes a team leaves its stored documents as they are.
  const settings = teamOfRole(acls, team)
  const isFromBefore = user === taskUser.name && settings?.own_user
  return {
    how: `in the host's network as ${user ?? 'the user of its image'}, who belongs to no single team`,
    advice: isFromBefore
      ? `Apply its file again with user = "${settings.user.name}"`
      : `Use net = "bridge", or a user that only ${team} has`,
  }
}
