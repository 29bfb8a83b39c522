/** Where a waiting task may start, as far as its data and its group are concerned. */
import type { Offer } from '../../../protocol/v1/index.ts'
import type { Reason } from '../../../protocol/work/index.ts'
import { namedStoragePrefix } from '../../../src/resources/service-storage.ts'
import type { Template } from '../../../src/workloads/spec.ts'
import { storageOf } from '../../../src/workloads/uses.ts'
import type { PendingTask, TaskGroup } from '../core/groups.ts'
import { because } from '../core/reasons.ts'
import { admit } from './admit.ts'
import { claimsOn, claimsOnPaths } from './claims.ts'
import type { Colocation } from './colocation.ts'
import { explainClaim, missingStorage, splitText } from './explain.ts'
import { type StickyHost, stickyHostOf } from './path-hosts.ts'
import type { DataState } from './state.ts'
import { type Data, type Host, onlyHostOf } from './subjects.ts'
import type { StorageNeed } from './volumes/named.ts'

export interface Tie {
  readonly colocation: Colocation | undefined
  /** What decides its host, if any data does. */
  readonly data: readonly Data[]
  /** Undefined if it has not been chosen. */
  readonly host?: Host | undefined
  /** The path on that host which decides, if no other data does. */
  readonly path?: string
  /** Why it cannot run anywhere. */
  readonly problem?: Reason
}

/** Undefined if the task can run anywhere. */
export function tieOf(state: DataState, group: TaskGroup, task: PendingTask): Tie | undefined {
  const { version, index, binding } = task
  const { colocations, namedStorage } = state
  const colocation = colocations.get(group.record)
  const names = storageOf(group.name, group.template(version)).map(([name]) => name)
  const sticky = stickyHostOfTask(state, group, task)
  if ((colocation ?? sticky) === undefined && names.length === 0) return undefined
  const missing = names.find((name) => !namedStorage.has(name))
  if (missing !== undefined) return { colocation, data: [], problem: missingStorage(missing) }
  const holders = names.map((storage) => ({ storage }))
  const claim = admit(claimsOn(state, holders), { to: 'start', record: group.record })
  if (claim !== undefined) return { colocation, data: [], problem: explainClaim(claim) }
  // Its own data first, so that it can run while the others' data is elsewhere.
  const own = colocations.dataIn(names)
  if (binding?.used) own.push({ holder: { service: group.name, index }, binding })
  const data = own.length > 0 ? own : (colocation?.data ?? [])
  if (data.length === 0)
    return sticky === undefined
      ? { colocation, data, host: colocation?.host }
      : { colocation, data, host: sticky, path: sticky.path }
  const host = onlyHostOf(data)
  if (host !== undefined) return { colocation, data, host }
  return { colocation, data, problem: because('DATA_SPLIT', splitText(data)) }
}

/** Undefined for a task of a job or of a global service, and if it may leave its host. */
export function stickyHostOfTask(
  state: DataState,
  { name, run, place, template }: TaskGroup,
  { index, version, agentId }: PendingTask,
): StickyHost | undefined {
  if (state.pathHosts.size === 0 || (run ?? agentId) !== undefined) return undefined
  return stickyHostOf(state, name, index, { template: template(version), place })
}

/** @param user the full name of a service, a job or a run */
export function storageNeeds(
  { colocations, namedStorage, cx }: DataState,
  user: string,
  template: Template,
): StorageNeed[] {
  return storageOf(user, template).map(([name, given = 1]) => {
    const { size = given, owner } = namedStorage.get(name) ?? {}
    const newId = namedStoragePrefix(name) + cx.newId().slice(0, 8)
    return { name, size, owner, newId, binding: colocations.bindingOf(name) }
  })
}

/** Why a task must not write to its paths on an agent yet. Undefined if it may everywhere. */
export function barredAgents(
  state: DataState,
  record: string,
  template: Template,
): ((offer: Offer) => string | undefined) | undefined {
  const claims = claimsOnPaths(state, template)
  if (claims.length === 0) return undefined
  const { isSingleHost, workloads } = state
  const isSteady = workloads.get(record)?.rollout?.().isSteady === true
  return ({ agent_id, hostname }) => {
    const on = { agent_id: agent_id.value, host: hostname, isSingleHost }
    const claim = admit(claims, { to: 'start', record, isSteady, on })
    return claim && explainClaim(claim).message
  }
}
