/** Shares: the resources of each agent that each framework uses, in the allocator's format. */

import type { Share } from '../../../protocol/allocator/index.ts'
import { isTerminal, type Resource, type Task } from '../../../protocol/v1/index.ts'
import {
  add,
  merge,
  multiply,
  none,
  type Resources,
  resources,
  subtract,
  toWire,
  withoutAllocation,
} from '../../../src/resources/index.ts'
import { oncePerDocument } from './interning.ts'
import type { Agent } from './state.ts'
import type { Tally } from './surveys.ts'

/** Whether a task still holds its resources. */
export function holdsResources({ state }: Pick<Task, 'state'>): boolean {
  return !isTerminal(state) && state !== 'TASK_UNREACHABLE'
}

/** The resources of an agent that a framework uses, with one share for each role. */
export function sharesOf(
  frameworkId: string,
  agentId: string,
  list: readonly Resource[] | undefined,
): Share[] {
  return partsByRole(list ?? none).map(({ role, resources }) => ({
    framework_id: frameworkId,
    role,
    agent_id: agentId,
    resources,
  }))
}

const partsByRole = oncePerDocument((list: readonly Resource[]) => {
  const byRole = Map.groupBy(list, ({ allocation_info }) => allocation_info?.role ?? '*')
  return [...byRole].map(([role, parts]) => ({
    role,
    resources: [...resources(parts.map(withoutAllocation))],
  }))
})

export function taskShares({ framework_id, agent_id, resources }: Task): Share[] {
  return sharesOf(framework_id.value, agent_id.value, resources)
}

/** All resources of an agent that tasks and executors use. */
export function agentShares(agent: Agent): Share[] {
  const shares: Share[] = []
  for (const task of agent.tasks) if (holdsResources(task)) shares.push(...taskShares(task))
  for (const [frameworkId, executors] of agent.executors) {
    for (const { resources } of executors.values()) {
      shares.push(...sharesOf(frameworkId, agent.id, resources))
    }
  }
  return shares
}

/** The same in one list, for operators. */
export function allocatedOnAgent(agent: Agent): Resource[] {
  const tally: Tally = new Map()
  for (const task of agent.tasks) if (holdsResources(task)) count(tally, task.resources)
  for (const executors of agent.executors.values())
    for (const { resources } of executors.values()) count(tally, resources)
  let all = none
  for (const [list, times] of tally) all = addTimes(all, list, times)
  return documents(all)
}

/** The same in one collection, without allocation. */
export function usedOnAgent(agent: Agent): Resources {
  return merge(agentShares(agent).flatMap(({ resources }) => resources))
}

/** Lent offers overlap with others, so their sum is cut to what tasks leave of the agent. */
export function offeredOnAgent(agent: Agent): Resource[] {
  const shares = [...agent.offers].map(({ share }) => share)
  const offered = merge(shares.flatMap(({ resources }) => resources))
  if (!shares.some(({ lent }) => lent)) return documents(offered)
  const unused = subtract(agent.total, usedOnAgent(agent))
  return documents(subtract(unused, subtract(unused, offered)))
}

/** A collection in the format for operators. */
export function documents(collection: Resources): Resource[] {
  const written = toWire(collection, 'endpoint')
  return written.ok ? written.value : []
}

export function count<List>(tally: Map<List, number>, list: List | undefined): void {
  if (list !== undefined) tally.set(list, (tally.get(list) ?? 0) + 1)
}

/** Adds a list of resources this many times, without allocation. */
export function addTimes(all: Resources, list: readonly Resource[], times: number): Resources {
  return add(all, multiply(merge(list.map(withoutAllocation)), times))
}
