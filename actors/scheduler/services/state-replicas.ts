/**
 * Keeps the instances that hold a service's replicated state (actors/state/replicated). A replica leaves
 * the state by itself when it restarts with a lower `state_replicas`. Until then, its instance must not go away.
 */
import { STATE_NODES, STATE_REPLICAS, STATE_STORAGE_MB } from '../../../protocol/state/index.ts'
import type { Reason, StateReplicas } from '../../../protocol/work/index.ts'
import { nodeNameOf } from '../../../protocol/work/names.ts'
import { quorumWarning, regainQuorum } from '../../../src/health/quorums.ts'
import type { ServiceDocument } from '../../../src/workloads/spec.ts'
import { namedStorage } from '../../../src/workloads/storage.ts'
import type { VolumeBinding } from '../core/groups.ts'
import { because, maybe } from '../core/reasons.ts'
import type { Core } from '../core/state.ts'
import { idOf } from '../core/survey.ts'
import { trialsOf } from '../placement/explain/trial.ts'
import { setCount } from './scaling/indexes.ts'
import { isAvailable, isReady, type Service, versionOf } from './service.ts'

/** A replica that has just been launched votes within this time. */
const START_MS = 30_000

/** Tells an instance who should have a replica, who else may have data, and how large its volume is. */
export function stateVariables(
  service: Service,
  version: number,
  instance: number,
): Record<string, string> {
  const { state_replicas: count, storage } = versionOf(service, version)?.template ?? {}
  if (count === undefined) return {}
  const replicas = [...Array(count).keys()]
  const bound = Object.keys(service.homes ?? {}).map(Number)
  const others = bound.filter((index) => index >= count && service.homes?.[index]?.used)
  const names = (indexes: readonly number[]) =>
    indexes.map((index) => nodeNameOf(`${service.name}-${index}`)).join(',')
  return {
    [STATE_REPLICAS]: names(replicas),
    [STATE_NODES]: names([...replicas, ...others]),
    // A volume keeps its size when the document changes.
    [STATE_STORAGE_MB]: String(service.homes?.[instance]?.volumes.data ?? storage?.data),
  }
}

/** Where the wanted instances have data, by index. */
export function usedHomes({ homes = {}, count }: Service): Map<number, VolumeBinding> {
  const all = Object.entries(homes).map(([index, home]) => [Number(index), home] as const)
  return new Map(all.filter(([index, { used }]) => used && index < count))
}

/** @param tied all of its instances must be on one host */
export function replicasOf(service: Service, tied: boolean): StateReplicas | undefined {
  const count = versionOf(service)?.template.state_replicas
  if (count === undefined || service.count === 0) return undefined
  const placed = [...Array(count).keys()].flatMap((index) => {
    const home = service.homes?.[index]
    return home === undefined ? [] : { index, hostname: home.host }
  })
  return { count, placed, ...(tied && { tied }) }
}

/** Undefined unless the loss of one host would stop the state. @param service as it will be */
export function replicaWarning(state: Core, service: Service): Reason | undefined {
  const { name, document: template } = service
  const { place } = template
  const replicas = replicasOf(
    service,
    place.same_host !== undefined || namedStorage(template).size > 0,
  )
  const trials = replicas && trialsOf(state)
  if (replicas === undefined || trials === undefined) return undefined
  const { count } = replicas
  const room = new Map<string, number>()
  for (const agent of trials.survey.agents) {
    if (room.size === count) break
    const own = { agentId: idOf(agent) }
    const { placed = count } =
      trials.metric('free', { name, template, place, count, isSpare: false, own }) ?? {}
    const { hostname } = agent.agent_info
    if (placed > 0) room.set(hostname, (room.get(hostname) ?? 0) + placed)
  }
  const hosts = new Set(trials.survey.registered.map(({ agent_info }) => agent_info.hostname))
  return maybe('QUORUM_AT_RISK', quorumWarning(name, replicas, hosts.size, room))
}

interface Outages {
  /** The ids of the agents that do not answer. */
  readonly silent: Pick<ReadonlySet<string>, 'has'>
  /** The ids of the bindings that no task can get. */
  readonly blocked: Pick<ReadonlySet<string>, 'has'>
}

/** Undefined unless too few replicas work. One that merely restarts counts as working. */
export function explainQuorum(
  service: Service,
  nowMs: number,
  outages: Outages,
): Reason | undefined {
  const { name, members, homes = {}, failures } = service
  const count = versionOf(service)?.template.state_replicas ?? 0
  const indexes = [...Array(count).keys()]
  // A state that has never started has no quorum to lose, and an update may be adding replicas.
  if (service.count === 0 || !indexes.some((index) => homes[index]?.used)) return undefined
  const isUp = (index: number) => {
    const home = homes[index]
    const task = members.findLast((each) => each.index === index)
    if (task === undefined)
      return home?.used
        ? !outages.blocked.has(home.id) && (failures[index]?.count ?? 0) < 2
        : service.update !== undefined
    if (outages.silent.has(task.agent_id) || task.state === 'unreachable') return false
    const isStarting = nowMs - task.launched_ms < START_MS && (failures[index]?.count ?? 0) < 2
    return isReady(service, task) || task.ending === true || isStarting
  }
  const up = indexes.filter(isUp).length
  if (up > count / 2) return undefined
  const message = `its state has no quorum: ${up} of its ${count} replicas ${up === 1 ? 'works' : 'work'}`
  return because('NO_QUORUM', `${message}. ${regainQuorum(name)}`)
}

/** Why a service cannot have this count: the end of a sentence. With 0, all data stays as it is. */
export function problemOfCount(
  { state_replicas: wanted = 0 }: Pick<ServiceDocument, 'state_replicas'>,
  count: number,
  held = 0,
): string | undefined {
  if (count === 0 || count >= Math.max(wanted, held)) return undefined
  if (count < wanted)
    return `has ${wanted} state_replicas, so its count cannot be ${count}: use at least ${wanted}, or lower state_replicas first`
  return `still has replicas of its state on ${held} instances: lower state_replicas first, and count when that update is complete`
}

/** Returns whether the service changed. */
export function settleReplicas(service: Service, nowMs: number): boolean {
  const { state_holders: held = 0, count, members, target } = service
  const wanted = versionOf(service)?.template.state_replicas ?? 0
  const hasFollowed = (index: number) =>
    members.some(
      (task) =>
        task.index === index && task.version === target && isAvailable(service, task, nowMs),
    )
  if (wanted > held || (wanted < held && [...Array(held).keys()].every(hasFollowed)))
    service.state_holders = wanted
  // A revert cannot be refused, and restores the count.
  else if (count > 0 && count < held) setCount(service, held)
  else return false
  return true
}
