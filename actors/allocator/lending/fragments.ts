/**
 * Finds offers of a slow client that are too small to be of use, and keep better offers from it.
 *
 * Offers have the size of what was free. Take a role with a limit of 8 CPUs, and a gang of two
 * tasks of 4 CPUs that sends no requests. Offers of 4, 3 and 1 CPUs reach the limit, but fit only
 * one task, and the limit allows no further offer. So while the client launches nothing, it must
 * give up its smallest fragment, and gets CPUs of other agents instead.
 *
 * A fragment is all offers that the client has of one agent.
 */
import type { Cluster } from '../cluster.ts'
import { refuse } from '../eligibility/filters.ts'
import { type Agent, type Amount, type Client, takesOffers, wantsMore } from '../model.ts'
import { withinLimit } from '../quotas/quota.ts'
import { RECALL_MS } from '../tuning.ts'
import { accountOf, isLaunching } from './account.ts'

/**
 * The agent whose offers the client must give up, if any. All of this must hold:
 * - The client's standing is `protected`. It has no requests, and has not launched for a term.
 * - Its role's tasks and offers, with its own lent offers, have reached the limit of CPUs.
 * - It has had each protected offer for at least 1 s.
 * - It has CPUs of at least two agents.
 */
export function smallestFragment(
  { names }: Cluster,
  client: Client,
  nowMs: number,
): Agent | undefined {
  const { standing, requests, quota, lent, lentPlain } = client
  const account = accountOf(client)
  const cpus = names.number('cpus')
  if (standing !== 'protected' || requests !== undefined || isLaunching(account, nowMs))
    return undefined
  if (withinLimit(quota, cpus) > (lentPlain[cpus] ?? 0)) return undefined
  if ([...account.offers.values()].some(({ latestMs }) => nowMs - latestMs < RECALL_MS))
    return undefined
  const cpusOf = (agent: Agent) =>
    (account.offers.get(agent)?.millis[cpus] ?? 0) + (lent.get(agent)?.plain[cpus] ?? 0)
  const agents = [...new Set([...account.offers.keys(), ...lent.keys()])].filter(cpusOf)
  return agents.length > 1 ? agents.sort((a, b) => cpusOf(a) - cpusOf(b))[0] : undefined
}

/**
 * Sets a filter of 2 s on the whole agent, so that the same fragment does not come straight back.
 */
export function refuseFragment({ filters }: Client, agent: Agent, nowMs: number): void {
  refuse(filters, agent, { refused: agent.total, untilMs: nowMs + 2 * RECALL_MS })
}

/**
 * For a client that still lacks offers for its requests: the agents whose offers fit none of its
 * tasks, such as a lent offer of 1 CPU for tasks of 4 CPUs. Further offers are cut to whole tasks,
 * so they never complete such a fragment. Meanwhile the fragment hides a part of its agent and of
 * the quota from the client.
 */
export function uselessFragments(client: Client): Agent[] {
  const { requests, lent } = client
  if (requests === undefined || !takesOffers(client) || !wantsMore(client)) return []
  const agents: Agent[] = []
  for (const [agent, { millis }] of lent) {
    const beside = accountOf(client).offers.get(agent)?.millis
    const isThere = ({ number, millis: needed }: Amount) =>
      needed <= (millis[number] ?? 0) + (beside?.[number] ?? 0)
    if (!requests.needs.some(({ amounts }) => amounts.every(isThere))) agents.push(agent)
  }
  return agents
}
