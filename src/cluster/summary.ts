/** Asks the leading master for the totals of its cluster. */

import { type ClusterSummary, GetState, GetSummary } from '../../protocol/operator/index.ts'
import { summaryOf } from '../health/summary.ts'
import type { ClusterClient } from './connection.ts'
import { ignoreCodes } from './refusals.ts'

export async function readSummary(client: ClusterClient): Promise<ClusterSummary> {
  const answer = await client.master(GetSummary).catch(ignoreCodes('INVALID_MESSAGE'))
  if (answer !== undefined) return answer.get_summary
  // COMPAT(0.9.0): its masters do not know that call.
  const { get_agents, get_tasks } = (await client.master(GetState)).get_state
  const steps = summaryOf(get_agents.agents, get_agents.recovered_agents.length, get_tasks)
  for (;;) {
    const { done, value } = steps.next()
    if (done) return value
  }
}
