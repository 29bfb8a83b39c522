/** Waits until a cluster that was just started is usable. */

import { GetAgents, type MasterAgents } from '../../../protocol/operator/index.ts'
import { CommandError } from '../../base/command-error.ts'
import { poll, realTime } from '../../base/time.ts'
import type { ClusterClient } from '../../cluster/connection.ts'

const readyTimeoutMs = 60_000
const lookAgainMs = 50

/**
 * Resolves when a master leads and `count` agents are active.
 * @param cancelled called between two checks
 * @throws CommandError START_FAILED after a minute, or when cancelled
 */
export async function awaitAgents(
  client: ClusterClient,
  count: number,
  logs: string,
  cancelled: () => boolean,
): Promise<MasterAgents> {
  const isReady = (listed?: MasterAgents) => listed !== undefined && listed.agents.length >= count
  const until = (listed?: MasterAgents) => isReady(listed) || cancelled()
  const listed = await poll(realTime, { everyMs: lookAgainMs, forMs: readyTimeoutMs, until }, () =>
    activeAgents(client),
  )
  if (listed !== undefined && isReady(listed)) return listed
  const found =
    listed === undefined
      ? 'there is no leader'
      : `${listed.agents.length} of ${count} agents are active`
  throw new CommandError(
    'START_FAILED',
    `${found} after ${readyTimeoutMs / 1000} s`,
    `See the logs in ${logs}.`,
  )
}

async function activeAgents(client: ClusterClient): Promise<MasterAgents | undefined> {
  try {
    const { get_agents: listed } = await client.master(GetAgents)
    return { ...listed, agents: listed.agents.filter(({ active }) => active) }
  } catch (error) {
    // There is no leader yet, or it is still recovering.
    if (error instanceof CommandError) return undefined
    throw error
  }
}
