/**
 * Turns the agents of a survey into offers of what is free on them. These offers are not real. They
 * serve for trial placements, which show where a task would fit although the master has not offered
 * that room.
 *
 * What is free is the agent's size, less what other frameworks used at the time of the survey, less
 * what the scheduler's tasks use now. Example: an agent has 16 cpus. The survey showed 10
 * allocated, 6 of them to the scheduler, whose tasks now use 9. Then 16 - 4 - 9 = 3 are free.
 */

import { featuresInOffer } from '../../../protocol/v1/agent.ts'
import type { FrameworkInfo, Offer, Resource } from '../../../protocol/v1/index.ts'
import { isAllocatableTo, isPersistentVolume, upgrade } from '../../../src/resources/index.ts'
import { addAmounts, amountsIn, atLeastNothing } from '../../../src/workloads/fit/amounts.ts'
import { PARENT_TASK_LABEL } from '../../../src/workloads/headroom.ts'
import { lastingAmounts } from '../../../src/workloads/parts.ts'
import { takesSharedRoom } from '../core/books.ts'
import type { Core } from '../core/state.ts'
import { type ClusterSurvey, idOf, type SurveyedAgent } from '../core/survey.ts'
import type { WorkloadRecord } from '../core/workload.ts'
import { bindingIdOf } from '../data/volumes/bindings.ts'
import { RemainingOffer } from './fit.ts'

/**
 * The id of the task in which a framework runs, if the framework says so in a label, as a Spark
 * driver does.
 */
export function parentTaskOf({ labels }: FrameworkInfo): string | undefined {
  return labels?.labels?.find(({ key }) => key === PARENT_TASK_LABEL)?.value
}

/** The resources that new tasks compete for: no volumes, and nothing that is reserved with them. */
export function unboundIn(resources: readonly Resource[] = []): Resource[] {
  return resources
    .map((each) => upgrade(each))
    .filter((each) => !isPersistentVolume(each) && bindingIdOf(each) === undefined)
}

/** The unbound resources that are not reserved for another role. */
export function usableBy(role: string, resources?: readonly Resource[]): Resource[] {
  return unboundIn(resources).filter((each) => isAllocatableTo(each, role))
}

/**
 * The agent as an offer of all that the role could get there if the agent were idle. The offer has
 * no id, and serves only for trial placements.
 */
export function wholeOffer(agent: SurveyedAgent, role: string): Offer {
  const { hostname, attributes, domain, features } = agent.agent_info
  return {
    id: { value: '' },
    framework_id: { value: '' },
    agent_id: { value: idOf(agent) },
    hostname,
    resources: usableBy(role, agent.total_resources),
    ...featuresInOffer(features),
    ...(attributes && { attributes }),
    ...(domain && { domain }),
  }
}

/**
 * What a role could get now on each agent. Empty without a survey. A task on revocable resources,
 * or on resources that are reserved with its storage, takes only its ports.
 * @param ignored a service whose tasks do not count
 */
export function freeAgents(
  { surveyor, tasks }: Core,
  role: string,
  ignored?: WorkloadRecord,
): RemainingOffer[] {
  const survey = surveyor.last
  if (survey === undefined) return []
  const rooms = new Map<string, RemainingOffer>()
  for (const agent of survey.agents) {
    const room = wholeAgent(agent, role)
    room.occupy(foreignUse(agent, survey, role), [])
    rooms.set(idOf(agent), room)
  }
  for (const { workload, task } of tasks.values()) {
    if (workload.document === ignored) continue
    const template = workload.templateOf(task)
    const amounts = takesSharedRoom(task, template) ? lastingAmounts(template) : {}
    rooms.get(task.agent_id)?.occupy(amounts, Object.values(task.ports))
  }
  return [...rooms.values()]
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

export function hasGpus({ total_resources = [] }: SurveyedAgent): boolean {
  return amountsIn(total_resources).gpus > 0
}
