/** The teams of a cluster, with the shares of their roles. */
import { GetRoles, type TeamState } from '../../../../protocol/operator/index.ts'
import type { Role } from '../../../../protocol/v1/state.ts'
import { CommandError } from '../../../base/command-error.ts'
import { didYouMean } from '../../../base/input/suggestions.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import { teamsOf } from '../../../cluster/teams.ts'

export interface TeamRow extends TeamState, Pick<Role, 'quota'> {
  readonly weight: number
}

export async function teamRowsOf(client: ClusterClient): Promise<TeamRow[]> {
  const { teams } = await teamsOf(client)
  const { roles = [] } = (await client.master(GetRoles)).get_roles
  return teams
    .map((team) => {
      const { quota, weight = 1 } = roles.find(({ name }) => name === team.name) ?? {}
      return { ...team, weight, ...(quota !== undefined && { quota }) }
    })
    .sort((a, b) => (a.name < b.name ? -1 : 1))
}

/**
 * Only by its whole name, because a prefix could give somebody the wrong team.
 * @throws CommandError NOT_FOUND
 */
export function findTeam<T extends TeamState>(teams: readonly T[], name: string): T {
  const team = teams.find((each) => each.name === name)
  if (team !== undefined) return team
  const names = teams.map((each) => each.name)
  const advice = didYouMean(name, names) ?? 'List the teams: meseta team ls'
  throw new CommandError('NOT_FOUND', `there is no team ${name}`, advice)
}
