/** Where work fits. It tries every placement, and shares no code with the scheduler. */
import type { Task, Waiter } from './history.ts'
import {
  type Host,
  type QueuePlan,
  type Resource,
  roleOf,
  usedBy,
  type Work,
  widthOf,
} from './plan.ts'

/** A task that runs, or room that is reserved for one. */
export type Use = Pick<Task, 'work' | 'host'>
/** One use for each task that must start together. */
export type Placement = readonly Use[]

export function amountOf(uses: readonly Use[], name: Resource): number {
  return uses.reduce((sum, { work }) => sum + work.size[name], 0)
}

export function usesOfRole<T extends Use>(uses: readonly T[], role: string): T[] {
  return uses.filter(({ work }) => work.role === role)
}

export function totalOf(plan: QueuePlan, name: Resource): number {
  return plan.hosts.reduce((sum, { size }) => sum + size[name], 0)
}

/** Negative if more is reserved than has come free. */
export function freeOn(host: Host, uses: readonly Use[], name: Resource): number {
  const there = uses.filter((each) => each.host === host.name)
  return host.size[name] - amountOf(there, name)
}

/** Whether one task fits there, apart from quotas. */
export function fitsOn(host: Host, work: Work, uses: readonly Use[]): boolean {
  if ((work.model ?? host.model) !== host.model) return false
  return usedBy(work).every((name) => freeOn(host, uses, name) >= work.size[name])
}

/** What its role would use after its start. */
export function useAfter(work: Work, uses: readonly Use[], name: Resource): number {
  return amountOf(usesOfRole(uses, work.role), name) + widthOf(work) * work.size[name]
}

export function isWithinLimit(plan: QueuePlan, work: Work, uses: readonly Use[]): boolean {
  const { limit } = roleOf(plan, work)
  return usedBy(work).every(
    (name) => useAfter(work, uses, name) <= (limit[name] ?? Number.POSITIVE_INFINITY),
  )
}

/** Whether it is within its own guarantee, or leaves what other roles lack of theirs. */
function leavesGuarantees(plan: QueuePlan, work: Work, uses: readonly Use[]): boolean {
  return usedBy(work).every((name) => {
    if (useAfter(work, uses, name) <= (roleOf(plan, work).guarantee[name] ?? 0)) return true
    let owed = 0
    for (const { name: role, guarantee } of plan.roles)
      if (role !== work.role)
        owed += Math.max(0, (guarantee[name] ?? 0) - amountOf(usesOfRole(uses, role), name))
    const left = totalOf(plan, name) - amountOf(uses, name) - widthOf(work) * work.size[name]
    return owed === 0 || left >= owed
  })
}

/** All ways in which it can start beside these uses, within the quotas. */
export function placementsOf(plan: QueuePlan, work: Work, uses: readonly Use[]): Placement[] {
  const extend = (placed: Placement, hosts: readonly Host[]): Placement[] =>
    placed.length === widthOf(work)
      ? [placed]
      : hosts.flatMap((host, index) =>
          fitsOn(host, work, [...uses, ...placed])
            ? extend([...placed, { work, host: host.name }], hosts.slice(index))
            : [],
        )
  const isAllowed = isWithinLimit(plan, work, uses) && leavesGuarantees(plan, work, uses)
  return isAllowed ? extend([], plan.hosts) : []
}

export function fits(plan: QueuePlan, work: Work, uses: readonly Use[]): boolean {
  return placementsOf(plan, work, uses).length > 0
}

/** Whether the placement has room beside these uses, within the quotas. */
export function hasRoom(plan: QueuePlan, placement: Placement, uses: readonly Use[]): boolean {
  return placementsOf(plan, placement[0]!.work, uses).some((each) =>
    each.every(({ host }, index) => host === placement[index]!.host),
  )
}

export function isOn(placement: Placement, host: string): boolean {
  return placement.some((each) => each.host === host)
}

/**
 * Where it may reserve room. Nobody waits for a service. A gang or a service waits for any job. Other
 * work waits for tasks that started after `sinceS`, and a job also for tasks with a time limit.
 */
export function reservableBy(
  plan: QueuePlan,
  { work }: Waiter,
  running: readonly Task[],
  sinceS: number,
): Placement[] {
  const isAwaited = (task: Task) => {
    if (task.work.kind === 'service') return false
    if (work.kind === 'gang' || work.kind === 'service' || task.startS >= sinceS) return true
    return work.kind === 'job' && task.work.limitS !== undefined
  }
  const staying = running.filter((task) => !isAwaited(task))
  return placementsOf(plan, work, staying)
}

export function deadlineOf({ work, startS }: Pick<Task, 'work' | 'startS'>): number {
  return startS + (work.limitS ?? Number.POSITIVE_INFINITY)
}

/** When time limits have made room for the placement. Infinite if they never do. */
export function readyOf(plan: QueuePlan, placement: Placement, running: readonly Task[]): number {
  const deadlines = running.map(deadlineOf).sort((a, b) => a - b)
  const after = (atS: number) => running.filter((task) => deadlineOf(task) > atS)
  const readyS = [0, ...deadlines].find((atS) => hasRoom(plan, placement, after(atS)))
  return readyS ?? Number.POSITIVE_INFINITY
}
