/**
 * Updates the slow clients before a run, and tells the master which of their offers to lend or to
 * rescind. The other files of this folder have the rules, and this file applies them in order.
 */
import { EndProtection, RescindLent } from '../../../protocol/allocator/index.ts'
import type { Context, Pid } from '../../../src/runtime/index.ts'
import { type Cluster, open } from '../cluster.ts'
import type { Agent, Client } from '../model.ts'
import { fairCpusIn, protectedSharesIn, updateAllowance } from './allowance.ts'
import { refuseFragment, smallestFragment, uselessFragments } from './fragments.ts'
import { beyondQuota } from './lent.ts'
import { isBelowAllowance } from './protected-offers.ts'
import { lendRecalled, recallOffers } from './recalls.ts'
import { updateStanding } from './standing.ts'

/**
 * Before each periodic run. Updates each slow client's standing and allowance, and rescinds
 * fragments that fit none of its requests. Then recalls offers for waiting clients, and checks the
 * quotas.
 */
export function updateLending(cluster: Cluster, master: Pid, cx: Context): void {
  const { lending } = cluster
  lending.recalled.clear()
  if (lending.slow.size === 0) return
  const nowMs = cx.monotonic()
  const fairCpusOf = protectedSharesIn(cluster, nowMs)
  for (const client of lending.slow) {
    if (updateStanding(cluster, client, nowMs)) cx.send(master, EndProtection, nameOf(client))
    updateAllowance(cluster, client, fairCpusOf, nowMs)
    if (isBelowAllowance(client)) open(cluster, client)
    const useless = uselessFragments(client).map(({ id }) => id)
    if (useless.length > 0) cx.send(master, RescindLent, { ...nameOf(client), agent_ids: useless })
  }
  lendRecalled(recallOffers(cluster, nowMs), master, cx)
  enforceQuotas(cluster, master, cx)
}

/**
 * Before all other runs: updates the allowance of clients to which the operator has granted
 * exclusive offers. A client that has just subscribed would otherwise get lent offers until the
 * periodic run.
 */
export function updateGrants(cluster: Cluster, nowMs: number): void {
  const { granted } = cluster.lending
  if (granted.size === 0) return
  const fairCpusOf = fairCpusIn(cluster)
  for (const client of granted) updateAllowance(cluster, client, fairCpusOf, nowMs)
}

function nameOf({ framework, role }: Client) {
  return { framework_id: framework.id, role }
}

/**
 * Rescinds lent offers that no longer fit into the quotas. With a limit of 10 CPUs, a lent offer of
 * 8 cannot be used once another framework of the role has launched 6. A client without such offers
 * may have to give up a fragment. Both happen only after a launch, so an idle cluster rescinds
 * nothing.
 */
function enforceQuotas(cluster: Cluster, master: Pid, cx: Context): void {
  const { lending, quotas, launches } = cluster
  if (quotas.size === 0 || lending.checkedLaunches === launches) return
  lending.checkedLaunches = launches
  for (const client of lending.slow) {
    // The master sees conflicts on one agent. Only the allocator sees that a launch has used up a quota.
    const agent_ids = beyondQuota(cluster, client).map(({ id }) => id)
    if (agent_ids.length > 0) cx.send(master, RescindLent, { ...nameOf(client), agent_ids })
    else rescindFragment(cluster, client, master, cx)
  }
}

/**
 * Takes back the client's smallest fragment. Its protected offers are lent first, and then
 * rescinded.
 */
function rescindFragment(cluster: Cluster, client: Client, master: Pid, cx: Context): void {
  const agent = smallestFragment(cluster, client, cx.monotonic())
  if (agent === undefined) return
  refuseFragment(client, agent, cx.monotonic())
  const body = { ...nameOf(client), agent_ids: [agent.id] }
  cx.send(master, EndProtection, body)
  cx.send(master, RescindLent, body)
}

/**
 * Rescinds the framework's lent offers of the agent in all its roles, because a new exclusive offer
 * has the same resources. A framework must never see the same resources in two offers.
 */
export function rescindReplaced(
  agent: Agent,
  { framework }: Client,
  master: Pid,
  cx: Context,
): void {
  for (const { lent, role } of framework.clients.values()) {
    if (lent.has(agent))
      cx.send(master, RescindLent, { framework_id: framework.id, role, agent_ids: [agent.id] })
  }
}
