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

import { invariant } from '../../../src/base/invariant.ts'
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
  versionOfInstance,
  versionToLaunch,
} from './service.ts'
import { settleReplicas } from './state-replicas.ts'
import { advanceTurn, turnTimes } from './updates/turns.ts'
import { advanceUpdate } from './updates/updates.ts'
import { renumberInstances } from './updates/versions.ts'
import { noteWritten } from './updates/written-data.ts'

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
export function settle(
  service: Service,
  nowMs: number,
  isBlocked = false,
  holdsUpdate = () => false,
): boolean {
  const changes = service.members.map((task) => settleInstance(service, task, nowMs))
  return (
    changes.includes(true) ||
    renumberInstances(service) ||
    settleCompletions(service) ||
    settleReplicas(service, nowMs) ||
    (!holdsUpdate() && advanceUpdate(service, nowMs)) ||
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
  // An init task, such as a migration, runs before the main task does.
  const hasRun = (task.running_ms ?? task.waits_for) !== undefined && noteWritten(service, task)
  return binds || isProven || stays || hasRun
}

export function decide(service: Service, conditions: Conditions): Decision {
  if (!isGlobal(service)) return new ReplicatedDecision(service, conditions)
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

/** One decision for a service that is not global. Its steps use up one budget, in their order. */
class ReplicatedDecision implements Decision {
  readonly pending: PendingTask[] = []
  readonly replacing: number[] = []
  readonly kills: TaskRecord[]
  nextEvaluationMs: number
  readonly #service: Service
  readonly #conditions: Conditions
  /** Ids of the tasks whose end was decided earlier. */
  readonly #decided: ReadonlySet<string | undefined>
  /** How many more instances may run now. Unreachable ones do not count. */
  #capacity: number
  /** How many available instances may end now. */
  #spare: number

  constructor(service: Service, conditions: Conditions) {
    const { count, target, update, document, members } = service
    this.#service = service
    this.#conditions = conditions
    this.#decided = new Set([service.turn?.task_id, ...(service.ending ?? [])])
    this.kills = members.filter((task) => task.ending !== true && this.#decided.has(task.task_id))
    this.nextEvaluationMs = nextChangeMs(service, conditions.nowMs)
    // An instance with data cannot run beside its replacement. A new instance of a framework would
    // take it over, and the old one would fail and take it back.
    const isAlone = hasStorage(service) || loginsOf(document).includes('framework')
    const surge = isAlone ? 0 : budgetOf(document.update, count).surge
    const isOnTrial = versionToLaunch(service) !== target && update?.paused === undefined
    const wanted = isOnTrial ? indexesOf(service).slice(0, document.update.canary) : []
    const isCanary = ({ version }: TaskRecord) => wanted.length > 0 && version === target
    const present = members.filter((task) => !isCanary(task))
    const alive = present.filter((task) => !this.#isEnding(task))
    const completed = completedInstances(service)
    const working = alive.filter(this.#isAvailable).length + completed.size
    this.#capacity = count + surge - present.filter(({ state }) => state !== 'unreachable').length
    const minimum = minimumAvailable(document.update, count, surge)
    this.#spare = working - minimum
    const canaries = members.filter(isCanary)
    this.#dropCanaries(canaries.filter(({ index }) => !wanted.includes(index)))
    this.#replace(this.#fillSlots(alive, completed))
    this.#tryCanaries(wanted, canaries)
    const killed = new Set(this.kills)
    const given = alive.filter((task) => killed.has(task) && this.#isAvailable(task)).length
    invariant(given === 0 || working - given >= minimum, 'voluntary ends leave enough instances')
  }

  /** Fewer are wanted than before. One that is still needed counts as an instance. */
  #dropCanaries(surplus: readonly TaskRecord[]): void {
    for (const task of surplus.filter((each) => !this.#isEnding(each))) {
      if (this.#spare >= 0 || !this.#isAvailable(task)) this.kills.push(task)
      else this.#capacity--
    }
  }

  /** Ends what is not wanted, and launches what is missing. Returns the outdated tasks by index. */
  #fillSlots(alive: readonly TaskRecord[], completed: ReadonlyMap<number, unknown>) {
    const service = this.#service
    // Instances with data cannot move, and each waits for its turn to be replaced.
    const isStateful = hasStorage(service)
    const isUpToDate = (task: TaskRecord) =>
      hasWantedVersion(service, task) &&
      (isStateful ||
        !(this.#conditions.leaving.has(task.agent_id) || task.moves_until_ms !== undefined))
    const rank = (task: TaskRecord) =>
      this.#isAvailable(task) ? 2 : Number(task.state === 'running')
    const slots = new Map(indexesOf(service).map((index): [number, TaskRecord[]] => [index, []]))
    // Scaling down: the highest numbers end first.
    this.#end(alive.filter(({ index }) => !slots.has(index)).sort((a, b) => b.index - a.index))
    for (const task of alive) slots.get(task.index)?.push(task)
    const outdated = new Map<number, TaskRecord[]>()
    for (const [index, members] of slots) {
      const reachable = members.filter(({ state }) => state !== 'unreachable')
      const [keeper] = reachable
        .filter(isUpToDate)
        .sort((a, b) => rank(b) - rank(a) || a.launched_ms - b.launched_ms)
      if (completed.has(index)) this.#end(members)
      else if (keeper !== undefined) {
        // Its predecessors served until it was ready.
        if (this.#isAvailable(keeper)) this.#end(members.filter((other) => other !== keeper))
      } else if (reachable.length > 0) {
        if (!isStateful) outdated.set(index, reachable)
      } else if (this.#capacity > 0) {
        this.#capacity--
        this.#launch(index, versionOfInstance(service, index))
      }
    }
    return outdated
  }

  #replace(outdated: ReadonlyMap<number, readonly TaskRecord[]>): void {
    const normal = versionToLaunch(this.#service)
    for (const [index, members] of outdated) {
      if (this.#capacity > 0) {
        this.#capacity--
        // One that only moves to another host would not make room there.
        const isReplaced = members.some(({ version }) => version !== normal)
        if (!this.#launch(index, normal) || !isReplaced) continue
        this.replacing.push(index)
        if (this.#conditions.crowded?.has(index) !== true) continue
      }
      if (!this.#conditions.isBlocked) this.#end(members)
    }
  }

  #tryCanaries(wanted: readonly number[], canaries: readonly TaskRecord[]): void {
    const { target } = this.#service
    const completed = completedIn(this.#service, target)
    for (const index of wanted.filter((each) => !completed.has(each))) {
      const all = canaries.filter((task) => task.index === index)
      const staying = all.filter(
        (task) => task.state !== 'unreachable' && !this.#conditions.leaving.has(task.agent_id),
      )
      const keeper = staying.find((task) => !this.#isEnding(task) && this.#isAvailable(task))
      if (keeper) this.kills.push(...all.filter((task) => task !== keeper && !this.#isEnding(task)))
      // Without spare capacity, canaries of an earlier update have to end first.
      if (staying.length === 0 && this.#capacity >= 0) this.#launch(index, target)
    }
  }

  /** As many as the budget allows. */
  #end(tasks: readonly TaskRecord[]): void {
    for (const task of tasks) {
      if (this.#isAvailable(task)) {
        if (this.#spare <= 0) continue
        this.#spare--
      }
      this.kills.push(task)
    }
  }

  /** Returns false during a back-off. */
  #launch(index: number, version: number): boolean {
    const untilMs = backoffUntilMs(this.#service, index, version)
    const binding = this.#service.homes?.[index]
    const isDue = untilMs <= this.#conditions.nowMs
    if (isDue) this.pending.push({ index, version, ...(binding && { binding }) })
    else this.nextEvaluationMs = Math.min(this.nextEvaluationMs, untilMs)
    return isDue
  }

  #isEnding = (task: TaskRecord) => task.ending === true || this.#decided.has(task.task_id)
  #isAvailable = (task: TaskRecord) => isAvailable(this.#service, task, this.#conditions.nowMs)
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
