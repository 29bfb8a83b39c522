/**
 * Turns the agents of a *survey*, the master's last answer about all agents, into offers of what is
 * free on them. These offers are not real. They serve for trial placements, which show where a task
 * would fit although the master has not offered that room.
 *
 * What is free is the agent's size, less what other frameworks used at the time of the survey, less
 * what the scheduler's tasks use now. Example: an agent has 16 cpus. The survey showed 10
 * allocated, 6 of them to the scheduler, whose tasks now use 9. Then 16 - 4 - 9 = 3 are free.
 */

import { addAmounts, amountsIn, atLeastNothing } from '../../../src/workloads/fit/amounts.ts'
import { lastingAmounts } from '../../../src/workloads/parts.ts'
import type { Template } from '../../../src/workloads/spec.ts'
import { takesSharedRoom } from '../core/books.ts'
import { type ClusterSurvey, idOf, type SurveyedAgent } from '../core/survey.ts'
import type { TaskRecord } from '../core/task-records.ts'
import { RemainingOffer } from './fit.ts'
import type { PlacementState } from './state.ts'
import { hasGpus, usableBy, wholeOffer } from './survey.ts'

type Agents = ReadonlyMap<string, RemainingOffer>

interface Placed {
  readonly task: TaskRecord
  readonly template: Template
}

/**
 * What a role could get now on each agent that has no planned maintenance. Empty without a survey.
 */
export function unusedAgents(
  { surveyor, tasks, maintenance }: PlacementState,
  role: string,
): RemainingOffer[] {
  if (surveyor.last === undefined) return []
  const own = [...tasks.values()].map(({ workload, task }) => ({
    task,
    template: workload.templateOf(task),
  }))
  return freeAgents(surveyor.last, own, role).filter(
    ({ offer }) => !maintenance.has(offer.agent_id.value),
  )
}

/**
 * What a role could get on each agent of the survey.
 * @param own the scheduler's tasks that are to count as running
 */
export function freeAgents(
  survey: ClusterSurvey,
  own: readonly Placed[],
  role: string,
): RemainingOffer[] {
  const agents = survey.agents.map((agent) => {
    const whole = wholeAgent(agent, role)
    whole.occupy(foreignUse(agent, survey, role), [])
    return [idOf(agent), whole] as const
  })
  return [...occupied(new Map(agents), own).values()]
}

/**
 * Copies of the agents, without the resources and ports of these tasks. A task on revocable
 * resources, or on resources that are reserved with its storage, takes only its ports.
 */
function occupied(agents: Agents, placed: readonly Placed[]): Agents {
  const copies = new Map([...agents].map(([id, agent]) => [id, agent.copy()]))
  for (const { task, template } of placed) {
    const amounts = takesSharedRoom(task, template) ? lastingAmounts(template) : {}
    copies.get(task.agent_id)?.occupy(amounts, Object.values(task.ports))
  }
  return copies
}

/** What a role could get on the agent if the agent were idle. */
export function wholeAgent(agent: SurveyedAgent, role: string): RemainingOffer {
  return new RemainingOffer(wholeOffer(agent, role), undefined, hasGpus(agent))
}

/** What other frameworks used on the agent at the time of the survey. */
export function foreignUse(agent: SurveyedAgent, survey: ClusterSurvey, role: string) {
  const all = amountsIn(usableBy(role, agent.allocated_resources))
  return atLeastNothing(addAmounts(all, survey.own.byAgent.get(idOf(agent)) ?? {}, -1))
}
