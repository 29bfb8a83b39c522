/**
 * Decides what to do for one service, by comparing what should run with what does. Starting,
 * healing, scaling, rolling updates, reverts and vacating an agent all follow from that. There is
 * no stored plan, so a new leader simply continues.
 *
 * settle   advances an update: progress, success, failure
 * decide   returns the tasks to launch and to kill, and when to decide again
 *
 * Whatever the reason, no instance is ended if too few would stay available.
 */

import { budgetOf } from '../../../src/workloads/budget.ts'
import type { ServiceDocument, Template } from '../../../src/workloads/spec.ts'
import type { PendingTask } from '../placement/groups.ts'
import type { TaskRecord } from '../task-records.ts'
import type { EvaluationContext, HasIdempotencyRecords } from '../workload.ts'
import type { VolumeBinding } from './storage.ts'

export interface Version {
  readonly number: number
  readonly created_ms: number
  readonly template: Template
  /** Agents ask the registry for the image, which may have changed under the same name. */
  readonly fresh?: boolean
}

export interface Update {
  /** The version to fall back to; absent if none has worked yet. */
  readonly from?: number
  readonly started_ms: number
  /** False while only canaries have the new version. */
  promoted: boolean
  /** When `available` last grew. */
  progress_ms: number
  available: number
  /** It reverts to `from`, and has no deadline. */
  readonly reverts?: boolean
  /** Why it waits for somebody to revert or update. */
  paused?: string
}

export interface Service extends HasIdempotencyRecords {
  readonly name: string
  readonly created_ms: number
  /** The login that created it. Absent: an admin, a cluster without logins, or release 0.2.0. */
  readonly owner?: string
  /** As last applied. The count and the template may have changed since. */
  document: ServiceDocument
  count: number
  /** Oldest first. */
  versions: Version[]
  /** The version that all instances should have. */
  target: number
  /** The last version that worked for all instances. */
  stable?: number
  update?: Update
  /** Of the last update. */
  outcome?: { readonly version: number; readonly ended_ms: number; readonly reason: string }
  /** By instance. */
  failures: Record<string, Failures>
  members: TaskRecord[]
  /** Where its instances keep their data. */
  homes?: Record<string, VolumeBinding>
  /** Percentages of the traffic by version, set by an operator. The next update resets them. */
  shares?: Readonly<Record<string, number>>
  /** When it claimed each part of its route (route-claims.ts). Default: `created_ms`. */
  claimed_ms?: Readonly<Record<string, number>>
}

/** Failures in a row. */
interface Failures {
  readonly version: number
  readonly count: number
  readonly until_ms: number
  readonly reason: string
}

export interface Decision {
  readonly pending: readonly PendingTask[]
  readonly kills: readonly TaskRecord[]
  /** When to decide again if nothing happens before; Infinity: not at all. */
  readonly nextEvaluationMs: number
}

export function isAvailable(service: Service, task: TaskRecord, nowMs: number): boolean {
  return isReady(service, task) && nowMs >= availableMs(service.document, task)
}

/** Whether it can serve requests. */
export function isReady(service: Service, task: TaskRecord): boolean {
  return (
    task.state === 'running' && task.ending !== true && (task.healthy ?? !isChecked(service, task))
  )
}

export function hasStorage({ versions, target }: Service): boolean {
  return versions.find(({ number }) => number === target)?.template.storage !== undefined
}

function isChecked({ versions }: Service, { version }: TaskRecord): boolean {
  return versions.find(({ number }) => number === version)?.template.health !== undefined
}

function availableMs({ update }: ServiceDocument, { running_ms }: TaskRecord): number {
  return (running_ms ?? Number.POSITIVE_INFINITY) + update.healthy_after * 1000
}

/** Advances the update. Returns whether the service changed. */
export function settle(service: Service, nowMs: number): boolean {
  const hasMarked = markVolumesUsed(service)
  return advanceUpdate(service, nowMs) || hasMarked
}

/** A started instance may have written data, which ties it to its agent. */
function markVolumesUsed({ homes = {}, members }: Service): boolean {
  const started = members.filter(
    ({ index, running_ms }) => running_ms !== undefined && homes[index]?.used === false,
  )
  for (const { index } of started) (homes[index] as VolumeBinding).used = true
  return started.length > 0
}

function advanceUpdate(service: Service, nowMs: number): boolean {
  const { update, target, count } = service
  if (count === 0) {
    // Nothing runs, so nothing shows whether the version works.
    if (update !== undefined) update.progress_ms = nowMs
    return false
  }
  const available = new Set(
    service.members
      .filter((task) => task.version === target && isAvailable(service, task, nowMs))
      .map(({ index }) => index),
  )
  const isComplete = numbers(count).every((index) => available.has(index))
  if (update === undefined) {
    if (!isComplete || service.stable === target) return false
    service.stable = target
    return true
  }
  if (update.paused !== undefined) return false
  if (update.promoted && isComplete && service.members.every(({ version }) => version === target)) {
    service.stable = target
    delete service.update
    // After a revert, the reason of the failure stays visible.
    if (!update.reverts) service.outcome = { version: target, ended_ms: nowMs, reason: 'done' }
    return true
  }
  const advances = available.size > update.available
  if (advances) Object.assign(update, { available: available.size, progress_ms: nowMs })
  const reason = failureOf(service, update, nowMs)
  if (reason !== undefined) failUpdate(service, update, reason, nowMs)
  return advances || reason !== undefined
}

function numbers(count: number): number[] {
  return Array.from({ length: count }, (_, index) => index)
}

/** Whether the canaries work, and wait for somebody to promote them. */
export function awaitsPromotion(
  { document, count }: Service,
  { promoted, available }: Update,
): boolean {
  return !promoted && available >= Math.min(document.update.canary, count)
}

function failureOf(service: Service, update: Update, nowMs: number): string | undefined {
  if (update.reverts || update.from === undefined) return undefined
  const { failures, deadline } = service.document.update
  const broken = Object.entries(service.failures).find(
    ([, each]) => each.version === service.target && each.count >= failures,
  )
  if (broken !== undefined) {
    const [index, { count, reason }] = broken
    return `instance ${index} failed ${count} times: ${reason}`
  }
  // It waits for a person, who may take any time.
  if (awaitsPromotion(service, update)) return undefined
  const isLate = nowMs - update.progress_ms >= deadline * 1000
  return isLate ? `no further instance became available within ${deadline} s` : undefined
}

function failUpdate(service: Service, update: Update, reason: string, nowMs: number): void {
  service.outcome = { version: service.target, ended_ms: nowMs, reason }
  if (service.document.update.on_failure === 'pause') update.paused = reason
  else revert(service, nowMs)
}

/** Undoes the current update. Instances that still have the old version keep running. */
export function revert(service: Service, nowMs: number): void {
  const { update } = service
  if (update?.from === undefined) return
  service.target = update.from
  service.failures = {}
  delete service.shares
  const progress = { started_ms: nowMs, progress_ms: nowMs, available: 0 }
  service.update = { from: update.from, promoted: true, reverts: true, ...progress }
}

export function decide(service: Service, { nowMs, leaving }: EvaluationContext): Decision {
  const { count, target, update, document } = service
  const { canary } = document.update
  // Instances with data cannot move, and cannot run beside their replacement.
  const isStateful = hasStorage(service)
  const budget = budgetOf(document.update, count)
  const surge = isStateful ? 0 : budget.surge
  // While canaries are on trial, or an update is paused, missing instances get the old version.
  const isPaused = update?.paused !== undefined
  const from = update !== undefined && (isPaused || !update.promoted) ? update.from : undefined
  const normal = from ?? target
  const canaries = from === undefined || isPaused ? 0 : Math.min(canary, count)
  const isCanary = ({ version }: TaskRecord) => canaries > 0 && version === target
  const present = service.members.filter((task) => !isCanary(task))
  const alive = present.filter(({ ending }) => ending !== true)
  const isUpToDate = ({ version, agent_id }: TaskRecord) =>
    (version === normal || (isPaused && version === target)) &&
    (isStateful || !leaving.has(agent_id))
  const available = (task: TaskRecord) => isAvailable(service, task, nowMs)

  const pending: PendingTask[] = []
  const kills: TaskRecord[] = []
  let nextEvaluationMs = nextAvailable(service, nowMs)
  /** How many more instances may run now. Unreachable ones do not count. */
  let capacity = count + surge - present.filter(({ state }) => state !== 'unreachable').length
  /** How many available instances may end now. */
  const minimum = Math.min(budget.minimum, count + surge - 1)
  let spare = alive.filter(available).length - Math.max(minimum, 0)
  const end = (task: TaskRecord) => {
    if (available(task)) {
      if (spare <= 0) return false
      spare--
    }
    kills.push(task)
    return true
  }
  const launch = (index: number, version: number) => {
    const waitMs = backoffUntilMs(service, index, version)
    const binding = service.homes?.[index]
    if (waitMs <= nowMs) pending.push({ index, version, ...(binding !== undefined && { binding }) })
    else nextEvaluationMs = Math.min(nextEvaluationMs, waitMs)
  }

  // Fewer canaries are wanted than before. One that is still needed counts as an instance.
  for (const task of service.members.filter((each) => isCanary(each) && each.index >= canaries)) {
    if (task.ending === true) continue
    if (spare >= 0 || !available(task)) kills.push(task)
    else capacity--
  }
  // Scaling down: the highest numbers end first.
  for (const task of alive
    .filter(({ index }) => index >= count)
    .sort((a, b) => b.index - a.index)) {
    end(task)
  }
  const slots: TaskRecord[][] = numbers(count).map(() => [])
  for (const task of alive) slots[task.index]?.push(task)
  const outdated: Array<readonly [index: number, members: TaskRecord[]]> = []
  for (const [index, members] of slots.entries()) {
    const reachable = members.filter(({ state }) => state !== 'unreachable')
    const upToDate = reachable
      .filter(isUpToDate)
      .sort((a, b) => rank(b) - rank(a) || a.launched_ms - b.launched_ms)
    const [keeper] = upToDate
    if (keeper !== undefined) {
      // Its predecessors served until it was ready.
      if (available(keeper)) for (const other of members) if (other !== keeper) end(other)
      continue
    }
    if (reachable.length > 0) outdated.push([index, reachable])
    else if (capacity > 0) {
      capacity--
      launch(index, normal)
    }
  }
  for (const [index, members] of outdated) {
    const replaceable = members.every((task) => !available(task)) || spare > 0
    if (capacity > 0) {
      capacity--
      launch(index, normal)
    } else if (replaceable) for (const task of members) end(task)
  }
  for (let index = 0; index < canaries; index++) {
    const there = service.members.some((task) => isCanary(task) && task.index === index)
    // Without spare capacity, canaries of an earlier update have to end first.
    if (!there && capacity >= 0) launch(index, target)
  }
  return { pending, kills, nextEvaluationMs }

  function rank(task: TaskRecord): number {
    return available(task) ? 2 : task.state === 'running' ? 1 : 0
  }
}

function backoffUntilMs({ failures }: Service, index: number, version: number): number {
  const failed = failures[index]
  return failed?.version === version ? failed.until_ms : 0
}

/** When an instance has been healthy for long enough, or the update runs out of time. */
function nextAvailable({ members, document, update }: Service, nowMs: number): number {
  const times = members
    .filter(({ state, ending }) => state === 'running' && ending !== true)
    .map((task) => availableMs(document, task))
  if (update !== undefined && update.paused === undefined && !update.reverts) {
    times.push(update.progress_ms + document.update.deadline * 1000)
  }
  return Math.min(Number.POSITIVE_INFINITY, ...times.filter((time) => time > nowMs))
}
