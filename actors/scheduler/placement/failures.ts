/** Explains to operators why a group of tasks cannot be placed. */

import { roleOfName } from '../../../protocol/work/names.ts'
import type { Template } from '../../../src/workloads/spec.ts'
import { ownStorage } from '../../../src/workloads/storage.ts'
import { missingLoginOf } from '../logins/launching.ts'
import { rolesOfName } from '../roles.ts'
import { lockedSecretOf } from '../secrets/launching.ts'
import { storageOf } from '../services/storage/named.ts'
import { explainTie } from '../services/storage/waiting.ts'
import type { SchedulerState } from '../state.ts'
import { addAmounts, excessOf, noAmounts } from './amounts.ts'
import type { TaskGroup } from './groups.ts'
import type { SeesFramework } from './holders.ts'
import { Shares, topRoleOf } from './order.ts'
import { REASONS_MAX } from './search.ts'
import { OUTDATED_MS } from './survey.ts'
import type { Hold } from './waiting.ts'

const LISTED_MAX = 5

/** Undefined if no placement has failed, and no framework holds the offers. */
export function explainPlacementFailure(
  state: SchedulerState,
  group: string,
  sees: SeesFramework = () => false,
): string | undefined {
  const { placementFailures, feasibility, roles, waits, holders } = state
  const refusal = roles.refusals.get(rolesOfName(roles, group).main)
  if (refusal !== undefined) return `the masters refuse its role: ${refusal}`
  const lack = lackOf(state, group) ?? waits.get(group)?.lack
  if (lack !== undefined) return lack
  const tied = explainTie(state, group)
  if (tied !== undefined) return tied
  const never = feasibility.reasons.get(group)
  if (never !== undefined) {
    // `never` already says which amounts are lacking.
    const causes = [...new Set(placementFailures.get(group)?.values())]
      .filter((cause) => !cause.startsWith('lacks '))
      .slice(0, LISTED_MAX)
    return `fits nowhere: ${never}${causes.length > 0 ? ` (${causes.join('; ')})` : ''}`
  }
  const waiting = waits.get(group)?.group
  const reasons = [waiting && holders.explain(waiting, sees), lackOfRoom(state, group)]
  return reasons.filter((each) => each !== undefined).join('; ') || undefined
}

function lackOfRoom(
  { placementFailures, hold, waits, surveyor, roles }: SchedulerState,
  group: string,
): string | undefined {
  if (hold?.waiter.group.name === group) return holdText(hold)
  if (hold !== undefined && waits.get(group)?.isBehind) return behindText(hold, group)
  const all = [...(placementFailures.get(group) ?? [])]
    .map(([host, why]) => `${host}: ${why}`)
    .sort()
  if (all.length === 0) return undefined
  const others = `${all.length >= REASONS_MAX ? 'at least ' : ''}${all.length - LISTED_MAX} more`
  const listed = all.length > LISTED_MAX ? [...all.slice(0, LISTED_MAX), others] : all
  // Masters cut offers down to the rest of a quota, so the host itself may have plenty.
  const top = topRoleOf(rolesOfName(roles, group).main)
  const limits = surveyor.last?.limits.get(top) ?? {}
  const lacking = all.flatMap((each) => /: lacks (.*)/.exec(each)?.[1]?.split(', ') ?? [])
  const note = lacking.some((name) => name in limits)
    ? ` (in what the quota of ${top} lets agents offer)`
    : ''
  return `no agent fits now; ${listed.join('; ')}${note}`
}

/** What keeps a group out of the queue: the key to a secret, or a login. */
function lackOf(state: SchedulerState, name: string): string | undefined {
  const mayLack = state.secrets.stored.size > 0 || state.logins.mode !== 'none'
  if (!mayLack || state.waits.has(name)) return undefined
  const groups = [...state.plans.values()].flatMap((plan) => plan.groups)
  const group = groups.find((each) => each.name === name)
  const locked = group && lockedSecretOf(state, group)
  if (locked === undefined) return group && missingLoginOf(state, group)
  return `waits for the key to the secret ${locked}; if the key is lost, set the secret again`
}

/** Undefined unless its next task would exceed the limit of its role. */
export function explainQuota(
  state: SchedulerState,
  group: TaskGroup,
  shares?: Shares,
): string | undefined {
  const { surveyor, feasibility, roles } = state
  const top = topRoleOf(rolesOfName(roles, group.name).main)
  const limits = surveyor.isFresh(OUTDATED_MS) ? surveyor.last?.limits.get(top) : undefined
  if (limits === undefined || feasibility.reasons.has(group.name)) return undefined
  const used = { ...(shares ?? new Shares(state)).usedBy(top) }
  const template = group.template(group.pending[0]?.version ?? 0)
  const storage = newStorageOf(state, group, template)
  // Shares leave out the volumes that exist.
  if (storage > 0) used.disk = (surveyor.last?.consumed.get(top)?.disk ?? used.disk) + storage
  const wanted = addAmounts(used, template, group.together ? group.pending.length : 1)
  const byTasks = excessOf(wanted, limits)
  // The master also counts idle reservations. A task with a reservation of its own adds nothing.
  const consumed = addAmounts(noAmounts(), surveyor.last?.consumed.get(top) ?? {})
  const adds =
    group.pending[0]?.binding === undefined &&
    !group.together &&
    state.workloads.get(group.record)?.rank !== 0
  const excess = byTasks ?? (adds ? excessOf(addAmounts(consumed, template, 1), limits) : undefined)
  if (excess === undefined) return undefined
  const others = byTasks ? '' : ', including its idle reservations and other frameworks'
  const unit = excess === 'mem' || excess === 'disk' ? `MB of ${excess}` : excess
  return `the quota of ${top} limits it to ${limits[excess]} ${unit}${others}`
}

/** The size of the volumes that its next task must create, MB. */
function newStorageOf(
  { colocations, namedStorage }: SchedulerState,
  group: TaskGroup,
  template: Template,
): number {
  const present = group.pending[0]?.binding?.volumes ?? {}
  let total = 0
  for (const [folder, size] of Object.entries(ownStorage(template) ?? {}))
    if (!Object.hasOwn(present, folder)) total += size
  for (const [name, size = 0] of storageOf(group.name, template))
    if (colocations.bindingOf(name) === undefined) total += namedStorage.get(name)?.size ?? size
  return total
}

function holdText({ waiter: { group }, forecast }: Hold): string {
  if (forecast.agents.size === 0) return 'is next, when its role is far enough below its quota'
  const goal = group.together ? `all ${group.pending.length} tasks fit` : 'a task fits'
  return `is next, and holds free resources until ${goal}`
}

function behindText({ waiter: { group, workload }, forecast }: Hold, name: string): string {
  const run = group.run === undefined ? '' : `run ${group.run} of `
  // The reader may be in another team.
  const isNamed = roleOfName(group.name) === roleOfName(name)
  const holder = isNamed ? `${run}${workload.document.name}` : 'work of another role'
  const way =
    forecast.startMs === undefined
      ? ''
      : '; a job passes only if its time_limit ends before that work can start'
  return `waits behind ${holder}${way}`
}
