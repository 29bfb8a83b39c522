/**
 * Explains to users why the tasks of a *group*, a service or a run of a job, are still waiting.
 * Nothing here affects where a task is placed.
 *
 * The explanations come from four sources:
 * - `placementFailures` has the *misfits*: for each host that has made an offer, why the next task
 *   did not fit;
 * - the queue's last `decision` has the *reservations*: room that is set aside for a group while
 *   running tasks free it;
 * - `keptRooms` has the room that the master keeps for the scheduler's tasks against other
 *   frameworks;
 * - the *survey* is the master's last answer about agents and quotas.
 *
 * A cause that waiting will not cure comes before a lack of room. A task of 64 cpus in a cluster of
 * agents with 8 gets `FITS_NOWHERE`, and not a list of what each agent lacks.
 */

import type { AgentState, Resource } from '../../../protocol/v1/index.ts'
import type { Reason } from '../../../protocol/work/index.ts'
import { reservationRole } from '../../../src/resources/index.ts'
import {
  AMOUNT_NAMES,
  type Amounts,
  addAmounts,
  amountsIn,
  atLeastNothing,
  excessOf,
  type SomeAmounts,
  toAmounts,
} from '../../../src/workloads/fit/amounts.ts'
import { launchAmounts } from '../../../src/workloads/parts.ts'
import type { Template } from '../../../src/workloads/spec.ts'
import { ownStorage } from '../../../src/workloads/storage.ts'
import { storageOf } from '../../../src/workloads/uses.ts'
import { nextTemplateOf, type PendingTask, type TaskGroup } from '../core/groups.ts'
import { because } from '../core/reasons.ts'
import { rolesOfName, topRoleOf } from '../core/roles.ts'
import type { TaskRecord } from '../core/task-records.ts'
import type { DataState } from '../data/state.ts'
import { holderText } from '../data/subjects.ts'
import { type Tie, tieOf } from '../data/ties.ts'
import { explainObstacle } from '../data/watch.ts'
import type { SeesFramework } from './held-offers.ts'
import { capacityOf } from './queue/capacity.ts'
import { explainBarrier, explainKeptRoom, explainReservation } from './reserved.ts'
import { REASONS_MAX } from './search.ts'
import type { PlacementState } from './state.ts'
import { type ClusterSurvey, OUTDATED_MS } from './survey.ts'
import { fullHosts, whyNeverFits } from './unfit-hosts.ts'

/** The most hosts or causes that a message lists. */
const LISTED_MAX = 5

/**
 * Why the group's tasks have not been placed. The first of these that applies is the only reason:
 * the masters refuse the role, a launch hook excludes the group, a driver has no room for its
 * executors, the group is tied to a host, or the group fits nowhere. Otherwise the reasons are
 * offers that another framework holds, and the lack of room. Empty if no cause is known.
 * @param sees whether the reader may know the name of a framework
 */
export function explainPlacementFailure(
  state: PlacementState,
  group: string,
  sees: SeesFramework = () => false,
): Reason[] {
  const { roles, waits, heldOffers } = state
  const refusal = roles.refusals.get(rolesOfName(roles, group).main)
  if (refusal !== undefined)
    return [because('ROLE_REFUSED', `the masters refuse its role: ${refusal}`)]
  const only =
    state.excluded.get(group) ??
    waits.get(group)?.lack ??
    explainTie(state, group) ??
    explainInfeasible(state, group)
  if (only !== undefined) return [only]
  const waiting = waits.get(group)?.group
  return [waiting && heldOffers.explain(waiting, sees), lackOfRoom(state, group)].filter(
    (each) => each !== undefined,
  )
}

/**
 * All reasons why a group waits. If room is kept or reserved for the group, that comes first. Next
 * is the first of these that applies: its data is away, it fits nowhere, its quota is reached, or
 * the result of `explainPlacementFailure`. If room is set aside for other work, the reasons say so
 * too.
 */
export function explainWait(
  state: PlacementState,
  group: TaskGroup,
  sees?: SeesFramework,
): Reason[] {
  const first =
    explainAbsentData(state, group) ?? explainNeverFits(state, group) ?? explainQuota(state, group)
  const reasons = first ? [first] : explainPlacementFailure(state, group.name, sees)
  const reserved = group.together ? undefined : explainReservation(state, group)
  const kept = explainKeptRoom(state, group) ?? reserved
  const reword = (text: (message: string) => string) =>
    reasons.map((each) => (each.code === 'NO_ROOM' ? because('NO_ROOM', text(each.message)) : each))
  // Room is being made for the group, so the list of what each agent lacks no longer matters.
  if (kept !== undefined) return [kept, ...reword(() => 'no agent fits now')]
  const wait = state.waits.get(group.name)
  const obstacle = wait && state.decision.entries.get(wait)?.obstacle
  if (first !== undefined || (!state.keptRooms.areAny && obstacle === undefined)) return reasons
  const keptLimit = explainKeptLimit(state, group)
  const others = reasons.filter(({ code }) => code !== 'NO_ROOM')
  if (keptLimit !== undefined && !others.some(({ code }) => code === 'QUEUED_BEHIND'))
    return [...others, keptLimit]
  const reworded = reword((message) => `${message} (some resources are kept for a larger task)`)
  if (obstacle === undefined || others.length > 0) return reworded
  return [...reworded, explainBarrier(obstacle.reservation, group.name)]
}

/**
 * Finds groups that fit nowhere for a cause that the master's check (feasibility.ts) cannot see. A
 * group with an unreachable task is left out, because the agent of that task may come back.
 */
function explainNeverFits(state: PlacementState, group: TaskGroup): Reason | undefined {
  const isKnown = state.feasibility.reasons.has(group.name) || !state.waits.has(group.name)
  const why = isKnown || group.members.some(isUnreachable) ? undefined : whyNeverFits(state, group)
  return why === undefined ? undefined : because('FITS_NOWHERE', `fits nowhere: ${why}`)
}

function isUnreachable({ state }: TaskRecord): boolean {
  return state === 'unreachable'
}

/** Undefined unless the master has said that no agent can ever run the group's task. */
function explainInfeasible(state: PlacementState, group: string): Reason | undefined {
  const never = state.feasibility.reasons.get(group)
  if (never === undefined) return undefined
  // The master's check ignores unreachable agents, so the group may fit again when its agent
  // returns.
  const { host } = state.waits.get(group)?.group.members.find(isUnreachable) ?? {}
  if (host !== undefined)
    return because('NO_ROOM', `${host} is unreachable, and no other agent suits it`, { host })
  // `never` already names the amounts that are lacking, so only other causes are added.
  const misfits = [...(state.placementFailures.get(group)?.values() ?? [])]
  const causes = [...new Set(misfits.flatMap(({ text, lacks }) => (lacks ? [] : text)))]
  const listed = causes.length > 0 ? ` (${causes.slice(0, LISTED_MAX).join('; ')})` : ''
  return because('FITS_NOWHERE', `fits nowhere: ${never}${listed}`)
}

/**
 * Lists what each host lacks. With misfits on 7 hosts, the message has the first 5 and "2 more". A
 * gang with a reservation, and work that is blocked by such a gang, are told of the reservation
 * instead.
 */
function lackOfRoom(state: PlacementState, group: string): Reason | undefined {
  const { placementFailures, decision, waits } = state
  const wait = waits.get(group)
  const own = wait?.group.together ? explainReservation(state, wait.group) : undefined
  if (own !== undefined) return own
  const { obstacle } = (wait && decision.entries.get(wait)) ?? {}
  if (obstacle?.reservation.want.waiter.group.together)
    return explainBarrier(obstacle.reservation, group)
  const { binding } = waits.get(group)?.group.pending[0] ?? {}
  const misfits = [...(placementFailures.get(group) ?? [])]
  // An instance with data can run only on the host of its data, so the other hosts do not matter.
  const relevant = binding?.used ? misfits.filter(([host]) => host === binding.host) : misfits
  const all = relevant.map(([host, why]) => `${host}: ${why.text}`).sort()
  // A host that is full or down makes no offer, and so has no misfit. The message says so, or a
  // reader would think that the listed hosts are the only ones.
  if (binding?.used && relevant.length === 0 && misfits.length > 0)
    all.push(`${binding.host}, which has its data, has offered no resources`)
  else if (
    !binding?.used &&
    all.length > 0 &&
    all.length < LISTED_MAX &&
    relevant.every(([, why]) => !why.lacks)
  )
    all.push('no other agent has offered resources')
  const full = wait && !binding?.used ? fullHosts(state, wait.group, new Map(relevant)) : []
  all.unshift(...full.map(([host, why]) => `${host}: ${why.text}`).sort())
  if (waits.get(group)?.avoidsHost) all.unshift('it avoids a host where tasks have failed')
  if (all.length === 0) return undefined
  const others = `${all.length >= REASONS_MAX ? 'at least ' : ''}${all.length - LISTED_MAX} more`
  const listed = all.length > LISTED_MAX ? [...all.slice(0, LISTED_MAX), others] : all
  const cause = causeOfSmallOffers(state, group)
  return because('NO_ROOM', `no agent fits now; ${listed.join('; ')}${cause ? ` (${cause})` : ''}`)
}

/**
 * Explains offers that the master has cut down because of a quota. Undefined unless a host has free
 * what its offer lacked.
 *
 * Example: a task needs 4 cpus, and a host with 8 free cpus has offered 2. Either the role's limit
 * leaves less than 4, or the master holds the rest back for another role's unused guarantee.
 */
function causeOfSmallOffers(
  { placementFailures, waits, surveyor, roles }: PlacementState,
  name: string,
): string | undefined {
  const { group } = waits.get(name) ?? {}
  const survey = surveyor.isFresh(OUTDATED_MS) ? surveyor.last : undefined
  if (group === undefined || survey === undefined) return undefined
  const wanted = toAmounts(launchAmounts(nextTemplateOf(group)))
  const unreserved = (all: readonly Resource[] = []) =>
    amountsIn(all.filter(({ reservations = [] }) => reservations.length === 0))
  const withheld = new Set(
    survey.agents.flatMap(({ agent_info, total_resources, allocated_resources }) => {
      const { lacks } = placementFailures.get(name)?.get(agent_info.hostname) ?? {}
      if (lacks === undefined) return []
      const free = addAmounts(unreserved(total_resources), unreserved(allocated_resources), -1)
      const hasRoom = excessOf(wanted, free) === undefined
      return hasRoom ? AMOUNT_NAMES.filter((each) => lacks.includes(each)) : []
    }),
  )
  const top = topRoleOf(rolesOfName(roles, name).main)
  const count = group.together ? group.pending.length : 1
  for (const each of withheld) {
    const usedBy = (role: string) => survey.consumed.get(role)?.[each] ?? 0
    const after = { [each]: usedBy(top) + count * wanted[each] }
    if (excessOf(after, survey.limits.get(top) ?? {}) !== undefined)
      return `in what the quota of ${top} lets agents offer`
    const isOwed = [...survey.guarantees].some(
      ([role, amounts]) => role !== top && (amounts[each] ?? 0) > usedBy(role),
    )
    if (isOwed) return 'the rest is kept for the guarantees of other roles'
  }
  return shortageByGuarantees(survey, top, toAmounts(wanted, count))
}

/**
 * Undefined unless the guarantees of other roles leave less than is wanted, so that no end of a
 * task would help. Of 8 GPUs, a guarantee of 4 leaves too little for a gang that needs 6.
 */
function shortageByGuarantees(
  survey: ClusterSurvey,
  top: string,
  wanted: Amounts,
): string | undefined {
  const left = { ...survey.total }
  for (const [role, amounts] of survey.guarantees) if (role !== top) addAmounts(left, amounts, -1)
  const name = excessOf(wanted, survey.total) ? undefined : excessOf(wanted, atLeastNothing(left))
  if (name === undefined) return undefined
  return `the guarantees of other roles leave only ${amountText(Math.max(0, left[name]), name)}`
}

/**
 * Undefined unless the group's next task, or its whole gang, would exceed the limit of its
 * top-level role. With a limit of 10 cpus and 8 in use, a task of 3 gets `QUOTA_REACHED`, and a
 * task of 2 does not.
 */
export function explainQuota(state: PlacementState, group: TaskGroup): Reason | undefined {
  const { surveyor, feasibility, roles } = state
  const top = topRoleOf(rolesOfName(roles, group.name).main)
  const limits = surveyor.isFresh(OUTDATED_MS) ? surveyor.last?.limits.get(top) : undefined
  if (limits === undefined || feasibility.reasons.has(group.name)) return undefined
  const used = toAmounts(state.books.byShareRole.get(top)?.used ?? {})
  const template = nextTemplateOf(group)
  const storage = newStorageOf(state.data, group, template)
  // The books do not count the disk of existing volumes, so a task with new volumes uses the
  // master's figure.
  if (storage > 0) used.disk = (surveyor.last?.consumed.get(top)?.disk ?? used.disk) + storage
  const count = group.together ? group.pending.length : 1
  const wanted = addAmounts({ ...used }, template, count)
  const byTasks = excessOf(wanted, limits)
  // The master also counts other frameworks, and resources that Mesos has reserved for stopped
  // instances. A task that runs on its own reserved resources, or may run on revocable ones, adds
  // nothing to that figure.
  const consumed = consumedBy(state, top)
  const mayBorrow = state.workloads.get(group.record)?.rank === 0 && hasRevocable(surveyor.last)
  const adds = group.pending[0]?.binding === undefined && !mayBorrow
  const excess =
    byTasks ?? (adds ? excessOf(addAmounts(consumed, template, count), limits) : undefined)
  if (excess === undefined) return undefined
  // The message names that other use if it is the cause. For a gang it does so whenever there is
  // such use, because the gang may not fit beside it even after all tasks have ended.
  const hasIdle = group.together && consumed[excess] > used[excess]
  const others = byTasks && !hasIdle ? '' : ', including its idle reservations and other frameworks'
  const hasVolumes = excess === 'disk' && storage > 0 && hasStorage(surveyor.last, top)
  const volumes = hasVolumes ? ', including all its volumes, used or not' : ''
  return because('QUOTA_REACHED', limitText(top, limits, excess) + (others || volumes))
}

function hasStorage(survey: ClusterSurvey | undefined, top: string): boolean {
  return survey?.storage.some((each) => topRoleOf(reservationRole(each)) === top) === true
}

/**
 * Undefined unless the group's next task would exceed its role's limit together with the tasks for
 * which room is kept or reserved. Example: the limit is 10 cpus, 4 are in use, and room is kept for
 * a task of 6. A task of 1 cpu gets `QUOTA_REACHED`.
 */
function explainKeptLimit(state: PlacementState, group: TaskGroup): Reason | undefined {
  const top = topRoleOf(rolesOfName(state.roles, group.name).main)
  const limits = state.surveyor.last?.limits.get(top)
  if (limits === undefined) return undefined
  const wanted = addAmounts(state.keptRooms.neededIn(top), consumedBy(state, top))
  const wait = state.waits.get(group.name)
  const { obstacle } = (wait && state.decision.entries.get(wait)) ?? {}
  if (obstacle?.isLimit)
    addAmounts(wanted, obstacle.reservation.want.size, obstacle.reservation.want.count)
  const excess = excessOf(addAmounts(wanted, nextTemplateOf(group)), limits)
  if (excess === undefined) return undefined
  const kept = 'what is left is kept for a larger task of that role'
  return because('QUOTA_REACHED', `${limitText(top, limits, excess)}, and ${kept}`)
}

/**
 * What counts in the quota of a top-level role now. The master's own figure is not used as it is,
 * because that figure includes the role's unanswered offers.
 */
function consumedBy({ books, surveyor: { last } }: PlacementState, top: string): Amounts {
  const others = last && capacityOf(last).consumedByOthers.get(top)
  return addAmounts(toAmounts(others ?? {}), books.byTopRole.get(top)?.used ?? {})
}

function hasRevocable(survey: ClusterSurvey | undefined): boolean {
  const offers = ({ total_resources = [] }: AgentState) =>
    total_resources.some(({ revocable }) => revocable)
  return survey?.agents.some(offers) === true
}

function limitText(top: string, limits: SomeAmounts, name: keyof Amounts): string {
  return `the quota of ${top} limits it to ${amountText(limits[name] ?? 0, name)}`
}

function amountText(amount: number, name: keyof Amounts): string {
  return `${Number(amount.toFixed(3))} ${name === 'mem' || name === 'disk' ? `MB of ${name}` : name}`
}

/** The total size of the volumes that the group's next task must create, MB. */
function newStorageOf(
  { colocations, namedStorage }: DataState,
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

/**
 * Undefined unless the group's next task is *tied*: it must share a host with named storage or with
 * other tasks, or doubts about its data hold it back.
 */
function explainTie(state: PlacementState, name: string): Reason | undefined {
  const doubt = state.data.doubts?.explain(name)
  if (doubt !== undefined) return doubt
  const group = state.waits.get(name)?.group
  const tie = group && tieOf(state.data, group, group.pending[0] as PendingTask)
  if (group === undefined || tie?.host === undefined) return tie?.problem
  const absent = explainAbsentData(state, group)
  if (absent !== undefined) return absent
  const { host } = tie.host
  const why = state.placementFailures.get(name)?.get(host)?.text ?? 'has offered no resources'
  const text = `must run on ${host}, ${causeOf(tie, group)}; ${host}: ${why}`
  const { path } = tie
  if (path === undefined) return because('TIED_TO_HOST', text, { host })
  const advice = 'To start it elsewhere without that data, set place.sticky = false'
  return because('TIED_TO_HOST', `${text}. ${advice}`, { host, path })
}

/**
 * Undefined unless the group's next task needs data that is lost, or that lies on a host which the
 * task cannot use now.
 */
function explainAbsentData({ data }: PlacementState, group: TaskGroup): Reason | undefined {
  const [task] = group.pending
  if (task === undefined) return undefined
  const { index, binding } = task
  const tie = tieOf(data, group, task)
  const own = binding?.used ? [{ holder: { service: group.name, index }, binding }] : []
  const needed = tie === undefined ? own : tie.host && tie.data
  return needed
    ?.map((each) => explainObstacle(data, each, holderText(each.holder)))
    .find((reason) => reason !== undefined)
}

/**
 * What ties the group to its host, as the end of a sentence: "with" and the name of the data or of
 * another workload.
 */
function causeOf({ data: [first], path, colocation, host }: Tie, { record }: TaskGroup): string {
  if (path !== undefined) return `with its data in ${path}`
  if (first !== undefined) return `with ${holderText(first.holder)}`
  const other = colocation?.members.find(
    (member) =>
      member.record !== record && member.tasks.some((task) => task.agent_id === host?.agent_id),
  )
  return `with ${other?.name ?? 'its other tasks'}`
}
