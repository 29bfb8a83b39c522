/**
 * Decides what to do for a global service, which has one instance on each of its hosts
 * (global-hosts.ts). An instance is replaced in place: the old one ends first. Pure.
 */

import { minimumAvailable } from '../../../src/workloads/budget.ts'
import type { PendingTask } from '../core/groups.ts'
import type { TaskRecord } from '../core/task-records.ts'
import { completedInstances, succeeded } from './completions.ts'
import {
  availableCount,
  type GlobalHost,
  hasWantedVersion,
  isAvailable,
  type Service,
  versionOfInstance,
} from './service.ts'

export function isGlobal({ document }: Pick<Service, 'document'>): boolean {
  return document.mode === 'global'
}

/** The hosts that get an instance. */
function presentHosts({ hosts = [] }: Service): GlobalHost[] {
  return hosts.filter(({ away }) => away !== true)
}

/** Hosts without room hold up neither the start of a service nor an update. */
export function awaitedIndexes(service: Service): number[] {
  const completed = completedInstances(service)
  return presentHosts(service).flatMap(({ index, unfit }) =>
    unfit?.is_lasting && !completed.has(index) ? [] : index,
  )
}

/** The number of available instances with which a service counts as running. */
export function neededCount(service: Service): number {
  return isGlobal(service) ? Math.max(1, awaitedIndexes(service).length) : service.count
}

/** Whether enough instances are available or have completed. */
export function hasNeededInstances(service: Service, nowMs: number): boolean {
  const completed = succeeded(completedInstances(service))
  return availableCount(service, nowMs) + completed.size >= neededCount(service)
}

export function decideGlobal(
  service: Service,
  nowMs: number,
  isBlocked: boolean,
): { readonly pending: PendingTask[]; readonly kills: TaskRecord[] } {
  const { hosts, members, document } = service
  const decided = new Set(service.ending)
  const isDecided = (task: TaskRecord) => task.leaving || decided.has(task.task_id)
  const kills = members.filter((task) => task.ending !== true && isDecided(task))
  if (hosts === undefined) return { pending: [], kills }
  const byAgent = new Map(hosts.map((host) => [host.agent_id, host]))
  const taken = new Set(members.map(({ agent_id }) => agent_id))
  const alive = members.filter(
    (task) => task.ending !== true && !isDecided(task) && !byAgent.get(task.agent_id)?.away,
  )
  const completed = completedInstances(service)
  const present = presentHosts(service).filter(({ index }) => !completed.has(index))
  const counted = present.filter(({ agent_id, unfit }) => taken.has(agent_id) || !unfit?.is_lasting)
  const available = (task: TaskRecord) => isAvailable(service, task, nowMs)
  let spare = alive.filter(available).length - minimumAvailable(document.update, counted.length, 0)
  const end = (task: TaskRecord) => {
    if (!available(task) || spare-- > 0) kills.push(task)
  }
  // The oldest one stays, if the service had several on a host before it became global.
  const kept = new Map<string, TaskRecord>()
  for (const task of alive) {
    const isOwn = byAgent.get(task.agent_id)?.index === task.index && !kept.has(task.agent_id)
    if (isOwn && !completed.has(task.index)) kept.set(task.agent_id, task)
    else end(task)
  }
  const pending: PendingTask[] = []
  for (const { index, agent_id, unfit } of present) {
    const version = versionOfInstance(service, index)
    const task = kept.get(agent_id)
    const binding = service.homes?.[index]
    if (!taken.has(agent_id))
      pending.push({ index, version, agentId: agent_id, ...(binding && { binding }) })
    // Where the new version does not fit, the old one is better than none.
    else if (task && !hasWantedVersion(service, task) && !unfit && !isBlocked) end(task)
  }
  return { pending, kills }
}

const LISTED_MAX = 5

/** What an operator should know about the hosts of a global service. */
export function explainHosts(service: Service): string | undefined {
  if (!isGlobal(service) || service.hosts === undefined) return undefined
  const hosts = presentHosts(service)
  if (hosts.length === 0) return 'no active agent matches its place'
  const tasks = new Map(service.members.map((task) => [task.agent_id, task]))
  const completed = completedInstances(service)
  const all = hosts.flatMap(({ index, agent_id, host, unfit }) => {
    if (completed.has(index)) return []
    const task = tasks.get(agent_id)
    if (!unfit?.is_lasting || (task !== undefined && hasWantedVersion(service, task))) return []
    return `${host}${task ? `, which keeps version ${task.version}` : ''}: ${unfit.reason}`
  })
  if (all.length === 0) return undefined
  all.sort()
  const more = all.length > LISTED_MAX ? [`${all.length - LISTED_MAX} more`] : []
  return `does not fit on ${[...all.slice(0, LISTED_MAX), ...more].join('; ')}`
}
