/**
 * Decides what to do for one service, by comparing what should run with what does. Starting,
 * healing, scaling, updating, reverting and vacating an agent all follow from that. There is no
 * stored plan, so a new leader simply goes on.
 *
 * settle   advances an update: progress, success, failure
 * decide   returns the tasks to launch and to kill, and when to decide again
 *
 * Whatever the reason, no instance is ended if too few would stay available.
 */
import { budgetOf } from '../../../src/workloads/budget.ts'
import type { ServiceDocument, Template } from '../../../src/workloads/spec.ts'
import type { Remembering } from '../api/idempotency.ts'
import type { Member } from '../task-records.ts'
import type { Home } from './storage.ts'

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
  /** This is the way back to `from`, which has no deadline. */
  readonly reverts?: boolean
  /** Why it waits for somebody to revert or update. */
  paused?: string
}

export interface Service extends Remembering {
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
  members: Member[]
  /** Where its instances keep their data. */
  homes?: Record<string, Home>
  /** Percentages of the traffic by version, set by an operator. The next update resets them. */
  shares?: Readonly<Record<string, number>>
}

/** Failures in a row. */
export interface Failures {
  readonly version: number
  readonly count: number
  readonly until_ms: number
  readonly reason: string
}

export interface Surroundings {
  readonly nowMs: number
  /** Ids of agents to vacate. */
  readonly leaving: ReadonlySet<string>
}

export interface Want {
  readonly index: number
  readonly version: number
  /** Where its data is, if it has any. */
  readonly home?: Home
}

export interface Decision {
  readonly wants: readonly Want[]
  readonly kills: readonly Member[]
  /** When to decide again if nothing happens before; Infinity: not at all. */
  readonly lookMs: number
}

export function isAvailable(service: Service, member: Member, nowMs: number): boolean {
  return isReady(service, member) && nowMs >= availableMs(service.document, member)
}

/** Whether it can serve requests. */
export function isReady(service: Service, member: Member): boolean {
  return (
    member.state === 'running' &&
    member.ending !== true &&
    (member.healthy ?? !isChecked(service, member))
  )
}

export function hasStorage({ versions, target }: Service): boolean {
  return versions.find(({ number }) => number === target)?.template.storage !== undefined
}

function isChecked({ versions }: Service, { version }: Member): boolean {
  return versions.find(({ number }) => number === version)?.template.health !== undefined
}

function availableMs({ update }: ServiceDocument, { running_ms }: Member): number {
  return (running_ms ?? Number.POSITIVE_INFINITY) + update.healthy_after * 1000
}

/** Advances the update. Returns whether the service changed. */
export function settle(service: Service, nowMs: number): boolean {
  const isMovedIn = moveIn(service)
  return advance(service, nowMs) || isMovedIn
}

/** A started instance may have written data, which ties it to its home. */
function moveIn({ homes = {}, members }: Service): boolean {
  const moved = members.filter(
    ({ index, running_ms }) => running_ms !== undefined && homes[index]?.used === false,
  )
  for (const { index } of moved) (homes[index] as Home).used = true
  return moved.length > 0
}

function advance(service: Service, nowMs: number): boolean {
  const { update, target, count } = service
  if (count === 0) {
    // Nothing runs, so nothing shows whether the version works.
    if (update !== undefined) update.progress_ms = nowMs
    return false
  }
  const available = new Set(
    service.members
      .filter((member) => member.version === target && isAvailable(service, member, nowMs))
      .map(({ index }) => index),
  )
  const isWhole = numbers(count).every((index) => available.has(index))
  if (update === undefined) {
    if (!isWhole || service.stable === target) return false
    service.stable = target
    return true
  }
  if (update.paused !== undefined) return false
  if (update.promoted && isWhole && service.members.every(({ version }) => version === target)) {
    service.stable = target
    delete service.update
    // After a revert, the reason of the failure stays visible.
    if (!update.reverts) service.outcome = { version: target, ended_ms: nowMs, reason: 'done' }
    return true
  }
  const advances = available.size > update.available
  if (advances) Object.assign(update, { available: available.size, progress_ms: nowMs })
  const reason = failureOf(service, update, nowMs)
  if (reason !== undefined) fail(service, update, reason, nowMs)
  return advances || reason !== undefined
}

function numbers(count: number): number[] {
  return Array.from({ length: count }, (_, index) => index)
}

/** Whether the canaries work, and wait for somebody to promote them. */
export function areTried({ document, count }: Service, { promoted, available }: Update): boolean {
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
  if (areTried(service, update)) return undefined
  const isLate = nowMs - update.progress_ms >= deadline * 1000
  return isLate ? `no further instance became available within ${deadline} s` : undefined
}

function fail(service: Service, update: Update, reason: string, nowMs: number): void {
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

export function decide(service: Service, { nowMs, leaving }: Surroundings): Decision {
  const { count, target, update, document } = service
  const { canary } = document.update
  // Instances with data cannot move, and cannot run beside their replacement.
  const isTied = hasStorage(service)
  const budget = budgetOf(document.update, count)
  const surge = isTied ? 0 : budget.surge
  // While canaries are on trial, or an update is paused, missing instances get the old version.
  const isPaused = update?.paused !== undefined
  const from = update !== undefined && (isPaused || !update.promoted) ? update.from : undefined
  const normal = from ?? target
  const canaries = from === undefined || isPaused ? 0 : Math.min(canary, count)
  const isCanary = ({ version }: Member) => canaries > 0 && version === target
  const present = service.members.filter((member) => !isCanary(member))
  const alive = present.filter(({ ending }) => ending !== true)
  const isFresh = ({ version, agent_id }: Member) =>
    (version === normal || (isPaused && version === target)) && (isTied || !leaving.has(agent_id))
  const available = (member: Member) => isAvailable(service, member, nowMs)

  const wants: Want[] = []
  const kills: Member[] = []
  let lookMs = nextAvailable(service, nowMs)
  /** How many more instances may run now. Unreachable ones do not count. */
  let room = count + surge - present.filter(({ state }) => state !== 'unreachable').length
  /** How many available instances may end now. */
  const minimum = Math.min(budget.minimum, count + surge - 1)
  let spare = alive.filter(available).length - Math.max(minimum, 0)
  const end = (member: Member) => {
    if (available(member)) {
      if (spare <= 0) return false
      spare--
    }
    kills.push(member)
    return true
  }
  const launch = (index: number, version: number) => {
    const waitMs = pauseOf(service, index, version)
    const home = service.homes?.[index]
    if (waitMs <= nowMs) wants.push({ index, version, ...(home !== undefined && { home }) })
    else lookMs = Math.min(lookMs, waitMs)
  }

  // Fewer canaries are wanted than before. One that is still needed counts as an instance.
  for (const member of service.members.filter((each) => isCanary(each) && each.index >= canaries)) {
    if (member.ending === true) continue
    if (spare >= 0 || !available(member)) kills.push(member)
    else room--
  }
  // Scaling down: the highest numbers end first.
  for (const member of alive
    .filter(({ index }) => index >= count)
    .sort((a, b) => b.index - a.index)) {
    end(member)
  }
  const slots: Member[][] = numbers(count).map(() => [])
  for (const member of alive) slots[member.index]?.push(member)
  const outdated: Array<readonly [index: number, members: Member[]]> = []
  for (const [index, members] of slots.entries()) {
    const reachable = members.filter(({ state }) => state !== 'unreachable')
    const fresh = reachable
      .filter(isFresh)
      .sort((a, b) => rank(b) - rank(a) || a.launched_ms - b.launched_ms)
    const [keeper] = fresh
    if (keeper !== undefined) {
      // Its predecessors served until it was ready.
      if (available(keeper)) for (const other of members) if (other !== keeper) end(other)
      continue
    }
    if (reachable.length > 0) outdated.push([index, reachable])
    else if (room > 0) {
      room--
      launch(index, normal)
    }
  }
  for (const [index, members] of outdated) {
    const replaceable = members.every((member) => !available(member)) || spare > 0
    if (room > 0) {
      room--
      launch(index, normal)
    } else if (replaceable) for (const member of members) end(member)
  }
  for (let index = 0; index < canaries; index++) {
    const there = service.members.some((member) => isCanary(member) && member.index === index)
    // Without room, canaries of an earlier update have to end first.
    if (!there && room >= 0) launch(index, target)
  }
  return { wants, kills, lookMs }

  function rank(member: Member): number {
    return available(member) ? 2 : member.state === 'running' ? 1 : 0
  }
}

function pauseOf({ failures }: Service, index: number, version: number): number {
  const failed = failures[index]
  return failed?.version === version ? failed.until_ms : 0
}

/** When an instance has been healthy for long enough, or the update runs out of time. */
function nextAvailable({ members, document, update }: Service, nowMs: number): number {
  const times = members
    .filter(({ state, ending }) => state === 'running' && ending !== true)
    .map((member) => availableMs(document, member))
  if (update !== undefined && update.paused === undefined && !update.reverts) {
    times.push(update.progress_ms + document.update.deadline * 1000)
  }
  return Math.min(Number.POSITIVE_INFINITY, ...times.filter((time) => time > nowMs))
}
