/** What a role already holds, and so would give to the members of a new team of its name. */
import { GetFrameworks } from '../../../../protocol/operator/index.ts'
import { expectsScheduler } from '../../../../protocol/work/framework.ts'
import { roleOfName } from '../../../../protocol/work/names.ts'
import { CommandError, codeOf } from '../../../base/command-error.ts'
import { reservingAgents } from '../../../cluster/agents.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import { volumesOf } from '../../../cluster/reserved.ts'
import { isWithin } from '../../../security/acl/index.ts'
import { inAllRoles, listJobs, listServices } from '../../../submit/client.ts'
import { listSecrets } from '../../../submit/secrets.ts'
import { listNamedStorage } from '../../../submit/storage.ts'

const namesMax = 10

/**
 * @param teams the names of those that exist
 * @throws CommandError CONFLICT if the role or one below it holds anything
 */
export async function refuseHoldings(
  client: ClusterClient,
  role: string,
  teams: readonly string[],
): Promise<void> {
  const volumes = volumesOf(await reservingAgents(client)).filter((each) =>
    isWithin([role], each.role),
  )
  const holdings = [
    ...teams.filter((team) => isWithin([role], team)).map((team) => `the team ${team}`),
    ...(await atScheduler(inAllRoles(client), role)),
    ...volumes.map(({ id, agent }) => `the volume ${id} on ${agent.agent_info.hostname}`),
  ]
  if (holdings.length === 0) return
  const more = holdings.length > namesMax ? `, and ${holdings.length - namesMax} more` : ''
  throw new CommandError(
    'CONFLICT',
    `the members of a new team ${role} would get what its role holds: ${holdings.slice(0, namesMax).join(', ')}${more}`,
    'If they should, add --adopt. Otherwise remove these first, or choose another name.',
  )
}

/** Nothing if the cluster runs without a scheduler. One that is only away may hold secrets. */
async function atScheduler(client: ClusterClient, role: string): Promise<string[]> {
  const selection = { containing: `${role}/` }
  const lists = {
    service: () => listServices(client, selection),
    job: () => listJobs(client, selection),
    secret: () => listSecrets(client),
    storage: () => listNamedStorage(client),
  }
  const found = await Promise.all(
    Object.entries(lists).map(async ([kind, list]) =>
      (await list())
        .filter(({ name }) => isWithin([role], roleOfName(name)))
        .map(({ name }) => `the ${kind} ${name}`),
    ),
  ).catch(async (error) => {
    if (codeOf(error) !== 'NO_SCHEDULER') throw error
    const { frameworks = [] } = (await client.master(GetFrameworks)).get_frameworks
    if (expectsScheduler(frameworks)) throw error
    return []
  })
  return found.flat()
}
