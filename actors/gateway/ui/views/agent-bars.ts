/** The agents of a small cluster with their tasks, which shows what runs where. */

import type { AgentBar } from '../../../../src/ui/view-models.ts'
import type { Contents } from '../../mirror/index.ts'
import { link } from '../location.ts'
import { byText, entryOf } from '../pagination.ts'
import { agentSums, conditionOf, taskRow } from '../rows.ts'

const agentsMax = 60
/** Maximum number of tasks that stay distinguishable in one bar. */
const tasksMax = 100

/** Undefined if there are too many agents. */
export function agentBars(contents: Contents, resource: 'cpus' | 'mem'): AgentBar[] | undefined {
  const { agents, tasks } = contents
  if (agents.size === 0 || agents.size > agentsMax) return undefined
  const ofAgents = new Map<string, AgentBar['tasks'][number][]>()
  for (const row of tasks) {
    if (row.list === 'completed') continue
    const { id, name, framework, frameworkName, [resource]: amount } = taskRow(row, contents)
    const own = entryOf(ofAgents, row.agent, () => [])
    if (own.length >= tasksMax) continue
    const to = link('tasks', framework, id)
    own.push({ name: name || id, framework, frameworkName, amount, link: to })
  }
  return [...agents]
    .map(([id, agent]) => ({
      host: agent.agent_info.hostname,
      condition: conditionOf(agent),
      total: agentSums(agent).total[resource],
      tasks: (ofAgents.get(id) ?? []).sort((left, right) => byText(left.name, right.name)),
    }))
    .sort((left, right) => byText(left.host, right.host))
}
