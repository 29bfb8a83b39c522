/** Adds up the lists of a master's state. */

import type { ClusterSummary, MasterTasks } from '../../protocol/operator/index.ts'
import type { AgentState } from '../../protocol/v1/state.ts'
import { isTerminal } from '../../protocol/v1/status.ts'
import { addQuantities, type Quantities } from '../resources/index.ts'
import { amountsOf } from '../terminal/amounts.ts'

/** Listed first, in this order; other names follow. */
const usualNames = ['cpus', 'mem', 'disk', 'ports', 'gpus']

/**
 * One step for each agent.
 * @param recovered the number of agents that have not registered again yet
 */
export function* summaryOf(
  agents: Iterable<AgentState>,
  recovered: number,
  tasks: MasterTasks,
): Generator<void, ClusterSummary> {
  const counts = { active: 0, inactive: 0, recovered }
  let total: Quantities = new Map()
  let used: Quantities = new Map()
  let offered: Quantities = new Map()
  for (const agent of agents) {
    counts[agent.active ? 'active' : 'inactive']++
    total = addQuantities(total, amountsOf(agent.total_resources))
    used = addQuantities(used, amountsOf(agent.allocated_resources))
    offered = addQuantities(offered, amountsOf(agent.offered_resources))
    yield
  }
  const resources = [...new Set([...usualNames, ...total.keys()])]
    .filter((name) => total.has(name))
    .map((name) => ({
      name,
      total: (total.get(name) ?? 0) / 1000,
      used: (used.get(name) ?? 0) / 1000,
      offered: (offered.get(name) ?? 0) / 1000,
    }))
  return { agents: counts, tasks: countTasks(tasks), resources }
}

function countTasks({
  tasks,
  unreachable_tasks,
  completed_tasks,
}: MasterTasks): ClusterSummary['tasks'] {
  const counts: Record<string, number> = {}
  const active = tasks.filter(({ state }) => !isTerminal(state))
  for (const { state } of [...active, ...unreachable_tasks])
    counts[state] = (counts[state] ?? 0) + 1
  return { ...counts, completed: completed_tasks.length + tasks.length - active.length }
}
