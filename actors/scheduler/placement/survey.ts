/** What placement reads from the agents and frameworks of a survey (../core/survey.ts). */

import { featuresInOffer } from '../../../protocol/v1/agent.ts'
import type { FrameworkInfo, Offer, Resource } from '../../../protocol/v1/index.ts'
import { isAllocatableTo, isPersistentVolume, upgrade } from '../../../src/resources/index.ts'
import { amountsIn } from '../../../src/workloads/fit/amounts.ts'
import { PARENT_TASK_LABEL } from '../../../src/workloads/headroom.ts'
import { idOf, type SurveyedAgent } from '../core/survey.ts'
import { bindingIdOf } from '../data/volumes/bindings.ts'

/**
 * The id of the task in which a framework runs, if the framework says so in a label, as a Spark
 * driver does.
 */
export function parentTaskOf({ labels }: FrameworkInfo): string | undefined {
  return labels?.labels?.find(({ key }) => key === PARENT_TASK_LABEL)?.value
}

/**
 * The resources that a new task of the role could get: no volumes, and nothing that is reserved for
 * another role or for an instance with storage.
 */
export function usableBy(role: string, resources: readonly Resource[] = []): Resource[] {
  return resources
    .map((each) => upgrade(each))
    .filter(
      (each) =>
        isAllocatableTo(each, role) && !isPersistentVolume(each) && bindingIdOf(each) === undefined,
    )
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

export function hasGpus({ total_resources = [] }: SurveyedAgent): boolean {
  return amountsIn(total_resources).gpus > 0
}
