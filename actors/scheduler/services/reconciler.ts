/**
 * Decides what to do for one service, by comparing what should run with what does. Starting,
 * healing, scaling, rolling updates, reverts, rebalancing and vacating an agent all follow from
 * that. There is no stored plan, so a new leader simply continues.
 *
 * settle   brings the record up to date: instances, the update, whose turn it is
 * decide   returns the tasks to launch and to kill, and when to decide again
 *
 * Whatever the reason, no instance is ended if too few would stay available.
 */

import { budgetOf, minimumAvailable } from '../../../src/workloads/budget.ts'
import { loginsOf } from '../../../src/workloads/spec.ts'
import type { PendingTask } from '../core/groups.ts'
import type { TaskRecord } from '../core/task-records.ts'
import type { EvaluationContext } from '../core/workload.ts'
import { completedIn, completedInstances, settleCompletions } from './completions.ts'
import { decideGlobal, isGlobal } from './global.ts'
import { indexesOf } from './scaling/indexes.ts'
import {
  availableMs,
  hasStorage,
  hasWantedVersion,
  isAvailable,
  type Service,
  versionToLaunch,
} from './service.ts'
import { settleReplicas } from './state-replicas.ts'
import { advanceTurn, turnTimes } from './updates/turns.ts'
import { advanceUpdate } from './updates/updates.ts'
import { renumberInstances } from './updates/versions.ts'

export interface Conditions extends EvaluationContext {
  /** No new instance can start now, so no old one makes way. */
  readonly isBlocked?: boolean
  /** Instances whose replacement has found no room beside them. */
  readonly crowded?: ReadonlySet<number>
}

export interface Decision {
  readonly pending: readonly PendingTask[]
  /** The instances among `pending` that are to start beside one of another version. */
  readonly replacing: readonly number[]
  readonly kills: readonly TaskRecord[]
  /** When to decide again if nothing happens before; Infinity: not at all. */
  readonly nextEvaluationMs: number
}

/** Returns whether the service changed. */
export function settle(service: Service, nowMs: number, isBlocked = false): boolean {
  const changes = service.members.map((task) => settleInstance(service, task, nowMs))
  return (
    changes.includes(true) ||
    renumberInstances(service) ||
    settleCompletions(service) ||
    settleReplicas(service, nowMs) ||
    advanceUpdate(service, nowMs) ||
    (!isBlocked && !isGlobal(service) && advanceTurn(service, nowMs))
  )
}

function settleInstance(service: Service, task: TaskRecord, nowMs: number): boolean {
  const binding = service.homes?.[task.index]
  // It may have written data, which ties it to its agent.
  const binds = task.running_ms !== undefined && binding?.used === false
  if (binds) binding.used = true
  const isProven = task.was_available !== true && isAvailable(service, task, nowMs)
  if (isProven) task.was_available = true
  const stays = task.moves_until_ms !== undefined && nowMs >= task.moves_until_ms
  if (stays) delete task.moves_until_ms
  return binds || isProven || stays
}

export function decide(service: Service, conditions: Conditions): Decision {
  if (!isGlobal(service)) return decideReplicated(service, conditions)
  const { nowMs, isBlocked = false } = conditions
  const { pending, kills } = decideGlobal(service, nowMs, isBlocked)
  const startMs = ({ index, version }: PendingTask) => backoffUntilMs(service, index, version)
  return {
    pending: pending.filter((each) => startMs(each) <= nowMs),
    replacing: [],
    kills,
    nextEvaluationMs: firstAfter(nowMs, [nextChangeMs(service, nowMs), ...pending.map(startMs)]),
  }
}

function decideReplicated(service: Service, conditions: Conditions): Decision {
  const { nowMs, leaving, isBlocked = false, crowded } = conditions
  const { count, target, update, document } = service
  // Instances with data cannot move, and cannot run beside their replacement.
  const isStateful = hasStorage(service)
  // A new instance of a framework would take it over, and the old one would fail and take it back.
  const surge =
    isStateful || loginsOf(document).includes('framework')
      ? 0
      : budgetOf(document.update, count).surge
  const normal = versionToLaunch(service)
  const isOnTrial = normal !== target && update?.paused === undefined
  const indexes = indexesOf(service)
  const canaries = isOnTrial ? indexes.slice(0, document.update.canary) : []
  const isCanary = ({ version }: TaskRecord) => canaries.length > 0 && version === target
  const present = service.members.filter((task) => !isCanary(task))
  const decided = new Set([service.turn?.task_id, ...(service.ending ?? [])])
  const kills = service.members.filter((task) => task.ending !== true && decided.has(task.task_id))
  const isEnding = (task: TaskRecord) => task.ending === true || decided.has(task.task_id)
  const alive = present.filter((task) => !isEnding(task))
  const isUpToDate = (task: TaskRecord) =>
    hasWantedVersion(service, task) &&
    (isStateful || !(leaving.has(task.agent_id) || task.moves_until_ms !== undefined))
  const available = (task: TaskRecord) => isAvailable(service, task, nowMs)

  const completed = completedInstances(service)

  const pending: PendingTask[] = []
  const replacing: number[] = []
  let nextEvaluationMs = nextChangeMs(service, nowMs)
  /** How many more instances may run now. Unreachable ones do not count. */
  let capacity = count + surge - present.filter(({ state }) => state !== 'unreachable').length
  /** How many available instances may end now. */
  let spare =
    alive.filter(available).length +
    completed.size -
    minimumAvailable(document.update, count, surge)
  const end = (task: TaskRecord) => {
    if (available(task)) {
      if (spare <= 0) return
      spare--
    }
    kills.push(task)
  }
  /** Returns false during a back-off. */
  const launch = (index: number, version: number) => {
    const waitMs = backoffUntilMs(service, index, version)
    const binding = service.homes?.[index]
    if (waitMs <= nowMs) pending.push({ index, version, ...(binding !== undefined && { binding }) })
    else nextEvaluationMs = Math.min(nextEvaluationMs, waitMs)
    return waitMs <= nowMs
  }

  // Fewer canaries are wanted than before. One that is still needed counts as an instance.
  for (const task of service.members.filter(isCanary)) {
    if (isEnding(task) || canaries.includes(task.index)) continue
    if (spare >= 0 || !available(task)) kills.push(task)
    else capacity--
  }
  const slots = new Map(indexes.map((index): [number, TaskRecord[]] => [index, []]))
  // Scaling down: the highest numbers end first.
  for (const task of alive
    .filter(({ index }) => !slots.has(index))
    .sort((a, b) => b.index - a.index)) {
    end(task)
  }
  for (const task of alive) slots.get(task.index)?.push(task)
  const outdated: Array<readonly [index: number, members: TaskRecord[]]> = []
  for (const [index, members] of slots) {
    if (completed.has(index)) {
      for (const task of members) end(task)
      continue
    }
    const reachable = members.filter(({ state }) => state !== 'unreachable')
    const upToDate = reachable
      .filter(isUpToDate)
      .sort((a, b) => rank(b) - rank(a) || a.launched_ms - b.launched_ms)
    const [keeper] = upToDate
    if (keeper !== undefined) {
      // Its predecessors served until it was ready.
      if (available(keeper)) for (const other of members) if (other !== keeper) end(other)
    } else if (reachable.length > 0) {
      // With storage, each waits for its turn.
      if (!isStateful) outdated.push([index, reachable])
    } else if (capacity > 0) {
      capacity--
      launch(index, normal)
    }
  }
  for (const [index, members] of outdated) {
    if (capacity > 0) {
      capacity--
      // One that only moves to another host would not make room there.
      const isReplaced = members.some(({ version }) => version !== normal)
      if (!launch(index, normal) || !isReplaced) continue
      replacing.push(index)
      if (crowded?.has(index) !== true) continue
    }
    if (!isBlocked) for (const task of members) end(task)
  }
  const completedCanaries = completedIn(service, target)
  for (const index of canaries.filter((each) => !completedCanaries.has(each))) {
    const all = service.members.filter((task) => isCanary(task) && task.index === index)
    const staying = all.filter(
      (task) => task.state !== 'unreachable' && !leaving.has(task.agent_id),
    )
    const keeper = staying.find((task) => !isEnding(task) && available(task))
    if (keeper !== undefined)
      kills.push(...all.filter((task) => task !== keeper && !isEnding(task)))
    // Without spare capacity, canaries of an earlier update have to end first.
    if (staying.length === 0 && capacity >= 0) launch(index, target)
  }
  return { pending, replacing, kills, nextEvaluationMs }

  function rank(task: TaskRecord): number {
    return available(task) ? 2 : task.state === 'running' ? 1 : 0
  }
}

function backoffUntilMs({ failures }: Service, index: number, version: number): number {
  const failed = failures[index]
  return failed?.version === version ? failed.until_ms : 0
}

/** When an instance has been healthy for long enough, or something runs out of time. */
function nextChangeMs(service: Service, nowMs: number): number {
  const { members, document, update } = service
  const times = members
    .filter(({ state, ending }) => state === 'running' && ending !== true)
    .flatMap((task) => [availableMs(service, task), task.moves_until_ms ?? 0])
  if (update !== undefined && update.paused === undefined && !update.reverts) {
    times.push(update.progress_ms + document.update.deadline * 1000)
  }
  return firstAfter(nowMs, [...times, ...turnTimes(service)])
}

function firstAfter(nowMs: number, times: readonly number[]): number {
  return times.reduce(
    (first, time) => (time > nowMs ? Math.min(first, time) : first),
    Number.POSITIVE_INFINITY,
  )
}
