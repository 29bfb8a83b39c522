/** A task in a team's role runs as the team's user, whoever starts it. Hosts know its team only by that. */
import { GetTeams, type TeamState } from '../../../../protocol/operator/teams.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import { isMember } from '../../../cluster/login.ts'
import { ignoreCodes } from '../../../cluster/refusals.ts'
import { isInSubtree } from '../../../resources/index.ts'
import type { RunOptions } from '../../../submit/tasks/options.ts'
import type { Work } from './specs.ts'

/** Undefined outside such a role, and if the caller has chosen the user. */
export async function teamUser(
  client: ClusterClient,
  options: RunOptions,
  { specs }: Work,
): Promise<string | undefined> {
  const isChosen = options.user !== '' || specs.some(({ container }) => container?.image_user)
  // A member's login cannot start a framework this way.
  if (isChosen || options.role === '*' || isMember(options)) return undefined
  const answer = await client.master(GetTeams).catch(ignoreCodes('DENIED'))
  const settings = nearestTeam(answer?.get_teams.teams ?? [], options.role)?.settings
  return settings?.own_user ? settings.user.name : undefined
}

export function nearestTeam(teams: readonly TeamState[], role: string): TeamState | undefined {
  return teams
    .filter(({ name }) => isInSubtree(role, name))
    .sort((a, b) => b.name.length - a.name.length)[0]
}
