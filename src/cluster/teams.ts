/** Lists the teams that a login sees. */
import { GetTeams } from '../../protocol/operator/index.ts'
import { CommandError, codeOf } from '../base/command-error.ts'
import type { ClusterClient } from './connection.ts'

export interface VisibleTeams {
  /** For a member, her own. */
  readonly names: readonly string[]
  /** Only a member has one. She may have left it. */
  readonly defaultTeam?: string | undefined
}

export async function visibleTeams(client: ClusterClient): Promise<VisibleTeams> {
  try {
    const { teams, default_team } = (await client.master(GetTeams)).get_teams
    return { names: teams.map(({ name }) => name), defaultTeam: default_team }
  } catch (error) {
    // Masters before 0.4.0 lack the call.
    if (codeOf(error) === 'INVALID_MESSAGE') return { names: [] }
    throw error
  }
}

/** @throws CommandError CONFLICT if the master is too old */
export async function teamsOf(client: ClusterClient) {
  const { get_teams } = await client.master(GetTeams).catch((error) => {
    if (codeOf(error) !== 'INVALID_MESSAGE') throw error
    const problem = 'the leading master does not know teams: it runs a release before 0.4.0'
    throw new CommandError(
      'CONFLICT',
      problem,
      'Upgrade the cluster; see docs/operate/upgrading.md.',
    )
  })
  return get_teams
}
