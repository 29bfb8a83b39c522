/**
 * Instances whose program has exited, and which their service's `restart` does not start again. They
 * have no task, and get none until the service has a version that replaces its instances. Pure.
 */
import { defined } from '../../../src/base/defined.ts'
import { mayComplete, restartsMax } from '../../../src/workloads/lifecycle.ts'
import { healthOf } from '../../../src/workloads/module.ts'
import type { TaskRecord } from '../core/task-records.ts'
import { indexesOf } from './scaling/indexes.ts'
import {
  type Completion,
  type Service,
  versionOf,
  versionOfInstance,
  versionToLaunch,
} from './service.ts'
import { generationOf } from './updates/versions.ts'

/** A global service also remembers this many hosts that have left, because they may return. */
const ABSENT_HOSTS_MAX = 1000

/** Whether an exit is the task's own decision, and the service accepts it. */
export function completes({ document, ending, turn }: Service, task: TaskRecord): boolean {
  // An agent that restarts during a kill no longer knows that it has sent the signal.
  const wasTold = task.ending || ending?.includes(task.task_id) || turn?.task_id === task.task_id
  return mayComplete(document) && !wasTold
}

/** Whether the instance stays ended after its program has failed this often. */
export function givesUp(service: Service, task: TaskRecord, exits: number): boolean {
  return exits > restartsMax(service.document) && completes(service, task)
}

/** Call this when the task is no longer a member. */
export function recordCompletion(
  service: Service,
  task: TaskRecord,
  ended_ms: number,
  failure?: string,
): void {
  const { task_id, index, version, agent_id, host } = task
  const generation = generationOf(service, version)
  const isReplacement = (other: TaskRecord) =>
    other.index === index &&
    other.state === 'running' &&
    other.ending !== true &&
    generationOf(service, other.version) === generation
  // That one may be in the middle of its work, or serve clients. Its end decides.
  if (service.members.some(isReplacement)) return
  const isSame = (other: Completion) =>
    other.generation === generation &&
    (service.hosts === undefined ? other.index === index : other.agent_id === agent_id)
  const isChecked = healthOf(versionOf(service, version)?.template ?? {}) !== undefined
  const health = isChecked && task.healthy_ms === undefined && { never_healthy: true }
  service.completed = [
    ...(service.completed ?? []).filter((other) => !isSame(other)),
    {
      task_id,
      index,
      version,
      generation,
      agent_id,
      host,
      ended_ms,
      ...health,
      ...defined({ failure }),
    },
  ]
  if (service.failures[index]?.version === version) delete service.failures[index]
}

/** The wanted instances that have completed in a version, by index. */
export function completedIn(service: Service, version: number): Map<number, Completion> {
  const { completed, document, hosts = [] } = service
  if (completed === undefined || !mayComplete(document)) return new Map()
  const generation = generationOf(service, version)
  const own = completed.filter((each) => each.generation === generation)
  if (document.mode !== 'global') {
    const wanted = new Set(indexesOf(service))
    return new Map(own.flatMap((each) => (wanted.has(each.index) ? [[each.index, each]] : [])))
  }
  // A host that returns may get another index, and its agent another id.
  const present = new Set(hosts.map(({ agent_id }) => agent_id))
  const byPlace = new Map(
    own.map((each) => [present.has(each.agent_id) ? each.agent_id : each.host, each]),
  )
  return new Map(
    hosts.flatMap(({ index, agent_id, host, away }) => {
      const found = away ? undefined : (byPlace.get(agent_id) ?? byPlace.get(host))
      return found === undefined ? [] : [[index, { ...found, index }]]
    }),
  )
}

/** Those that have exited with 0. */
export function succeeded(all: ReadonlyMap<number, Completion>): Map<number, Completion> {
  return new Map([...all].filter(([, { failure }]) => failure === undefined))
}

/** A sentence for each instance among these that has failed. */
export function failuresAmong(all: ReadonlyMap<number, Completion>) {
  return [...all].flatMap(([index, { failure }]) =>
    failure === undefined ? [] : { index, text: `instance ${index} has failed: ${failure}` },
  )
}

/**
 * The instances that need no task now, by index. A paused update replaces nothing, but the former
 * version may stand in for an instance that has failed.
 */
export function completedInstances(service: Service): Map<number, Completion> {
  if (service.completed === undefined) return new Map()
  const isPaused = service.update?.paused !== undefined
  const ofUpdate = [...(isPaused ? completedIn(service, service.target) : [])].filter(
    ([index, { failure }]) =>
      failure === undefined || versionOfInstance(service, index) === service.target,
  )
  return new Map([...completedIn(service, versionToLaunch(service)), ...ofUpdate])
}

/**
 * Forgets completions that no longer count. The last working version's stay, so that a failed
 * update does not repeat it. Returns whether it forgot any.
 */
export function settleCompletions(service: Service): boolean {
  const { completed, document, target, stable = target, update, count } = service
  if (completed === undefined) return false
  const versions = mayComplete(document) ? [target, stable, update?.from ?? target] : []
  const generations = new Set(versions.map((version) => generationOf(service, version)))
  const mayFail = restartsMax(document) < Infinity
  const current = completed.filter(
    ({ generation, failure }) => generations.has(generation) && (mayFail || failure === undefined),
  )
  const wanted = new Set(indexesOf(service))
  const left =
    document.mode === 'global'
      ? current.slice(-(count * generations.size + ABSENT_HOSTS_MAX))
      : current.filter(({ index }) => wanted.has(index))
  if (left.length === completed.length) return false
  if (left.length > 0) service.completed = left
  else delete service.completed
  return true
}
