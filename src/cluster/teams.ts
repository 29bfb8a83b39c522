/** What the teams of a login mean for the names that it types. */
import { GetTeams } from '../../protocol/operator/index.ts'
import { codeOf } from '../base/command-error.ts'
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
