/** Lists the teams that a login sees. */
import { GetTeams } from '../../protocol/operator/index.ts'
import type { ClusterClient } from './connection.ts'

export interface VisibleTeams {
  /** For a member, her own. */
  readonly names: readonly string[]
  /** Only a member has one. She may have left it. */
  readonly defaultTeam?: string | undefined
}

export async function visibleTeams(client: ClusterClient): Promise<VisibleTeams> {
  const { teams, default_team } = await teamsOf(client)
  return { names: teams.map(({ name }) => name), defaultTeam: default_team }
}

export async function teamsOf(client: ClusterClient) {
  return (await client.master(GetTeams)).get_teams
}
