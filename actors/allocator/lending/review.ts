/** The review of slow clients before a run. */
import { EndProtection, RescindLent } from '../../../protocol/allocator.ts'
import type { Context, Pid } from '../../../src/runtime/index.ts'
import type { Cluster } from '../cluster.ts'
import type { Agent, Client } from '../model.ts'
import { beyondQuota } from './lent.ts'
import { reviewProtection } from './protection.ts'

export function reviewLending(cluster: Cluster, master: Pid, cx: Context): void {
  const { lending, quotas, launches } = cluster
  if (lending.slow.size === 0) return
  for (const { framework, role } of reviewProtection(cluster, cx.monotonic())) {
    cx.send(master, EndProtection, { framework_id: framework.id, role })
  }
  // The master sees conflicts on one agent. Only the allocator sees that a launch has used up a quota.
  if (quotas.size === 0 || lending.checkedLaunches === launches) return
  lending.checkedLaunches = launches
  for (const client of lending.slow) {
    const agent_ids = beyondQuota(cluster, client).map(({ id }) => id)
    const body = { framework_id: client.framework.id, role: client.role, agent_ids }
    if (agent_ids.length > 0) cx.send(master, RescindLent, body)
  }
}

/** The room of a preemption can overlap with lent offers, and a framework must not see it twice. */
export function rescindBeforeGrant(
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
