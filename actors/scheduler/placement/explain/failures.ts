/**
 * Explains to users why the tasks of a group are still waiting. Nothing here affects where a task
 * is placed.
 *
 * The explanations come from four sources:
 * - a trial (trial.ts) says for each agent why the next task does not fit;
 * - the queue's last `decision` has the reservations;
 * - `keptRooms` has the room that the master keeps for the scheduler's tasks against other
 *   frameworks;
 * - the survey has the agents and quotas.
 *
 * A cause that waiting will not cure comes before a lack of room. A task of 64 cpus in a cluster of
 * agents with 8 gets `FITS_NOWHERE`, and not a list of what each agent lacks.
 */

import type { Offer, Resource } from '../../../../protocol/v1/index.ts'
import type { Reason } from '../../../../protocol/work/index.ts'
import { defined } from '../../../../src/base/defined.ts'
import { reservationRole } from '../../../../src/resources/index.ts'
import {
  AMOUNT_NAMES,
  type Amounts,
  addAmounts,
  atLeastNothing,
  excessOf,
  noAmounts,
  type SomeAmounts,
  toAmounts,
} from '../../../../src/workloads/fit/amounts.ts'
import { Constraints, SpreadCounts } from '../../../../src/workloads/fit/constraints.ts'
import {
  type HostObstacle,
  idleMetricText,
  isRuledOut,
  type Metric,
  metricText,
  obstacleText,
  quantityText,
  shortageOf,
  shortageText,
} from '../../../../src/workloads/fit/obstacles.ts'
import { quotaExcess } from '../../../../src/workloads/fit/quota.ts'
import { launchAmounts } from '../../../../src/workloads/parts.ts'
import type { Template } from '../../../../src/workloads/spec.ts'
import { usesStorage } from '../../../../src/workloads/storage.ts'
import { storageOf } from '../../../../src/workloads/uses.ts'
import { nextTemplateOf, type PendingTask, siblingsOf, type TaskGroup } from '../../core/groups.ts'
import { because } from '../../core/reasons.ts'
import { rolesOfName, topRoleOf } from '../../core/roles.ts'
import { type ClusterSurvey, OUTDATED_MS } from '../../core/survey.ts'
import type { TaskRecord } from '../../core/task-records.ts'
import type { DataState } from '../../data/state.ts'
import { holderText } from '../../data/subjects.ts'
import { barredAgents, storageNeeds, type Tie, tieOf } from '../../data/ties.ts'
import { explainObstacle } from '../../data/watch.ts'
import { newVolumesMb } from '../fit.ts'
import { capacityOf, consumedBy, unusedGuarantees } from '../queue/capacity.ts'
import type { PlacementState } from '../state.ts'
import { wholeAgent } from '../survey.ts'
import { explainHeldOffers, type SeesFramework } from './held-offers.ts'
import { KEPT_AFTER_MS } from './kept-rooms.ts'
import { entryOf, explainBarrier, explainKeptRoom, explainReservation } from './reserved.ts'
import { type Question, trialsOf } from './trial.ts'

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
  const waiting = waits.get(group)?.group
  const only =
    state.excluded.get(group) ??
    waits.get(group)?.lack ??
    explainTie(state, group) ??
    (waiting && explainNeverFits(state, waiting))
  if (only !== undefined) return [only]
  if (waiting === undefined) return []
  const held = explainHeldOffers(heldOffers.found, waiting, sees)
  return [held, lackOfRoom(state, waiting)].filter((each) => each !== undefined)
}

/**
 * All reasons why a group waits. If room is kept or reserved for the group, that comes first. Next
 * is the first of these that applies: its data is away, its quota is reached although it would fit,
 * or the result of `explainPlacementFailure`. If room is set aside for other work, they say so too.
 */
export function explainWait(
  state: PlacementState,
  group: TaskGroup,
  sees?: SeesFramework,
): Reason[] {
  const first =
    explainAbsentData(state, group) ??
    (neverFits(state, group) ? undefined : explainQuota(state, group))
  const reasons = first ? [first] : explainPlacementFailure(state, group.name, sees)
  const reserved = group.together ? undefined : explainReservation(state, group)
  const kept = explainKeptRoom(state, group) ?? reserved
  if (kept !== undefined) return [kept, ...reasons]
  const { obstacle } = entryOf(state, group) ?? {}
  if (first !== undefined || (state.keptRooms.found.length === 0 && obstacle === undefined))
    return reasons
  const keptLimit = explainKeptLimit(state, group)
  const others = reasons.filter(({ code }) => code !== 'NO_ROOM')
  if (keptLimit !== undefined && !others.some(({ code }) => code === 'QUEUED_BEHIND'))
    return [...others, keptLimit]
  // The trial has found room, but that room is not for this group.
  if (reasons.length === 0) reasons.push(because('NO_ROOM', 'no agent fits now'))
  const reworded = reasons.map((each) =>
    each.code === 'NO_ROOM'
      ? because('NO_ROOM', `${each.message} (some resources are kept for a larger task)`)
      : each,
  )
  if (obstacle === undefined || others.length > 0) return reworded
  return [...reworded, explainBarrier(obstacle.reservation, group.name)]
}

function questionOf({ workloads }: PlacementState, group: TaskGroup): Question {
  const { name, record, place, together, pending } = group
  const isSpare = workloads.get(record)?.rank === 0
  return {
    name,
    place,
    isSpare,
    template: nextTemplateOf(group),
    count: together ? pending.length : 1,
  }
}

/** Why the group's next task, or its whole gang, has no room now. Undefined if it has. */
export function metricOf(state: PlacementState, group: TaskGroup): Metric | undefined {
  const { data, failingHosts, surveyor } = state
  const [task] = group.pending
  if (task === undefined) return undefined
  surveyor.keepFresh(OUTDATED_MS)
  const question = questionOf(state, group)
  const { binding } = task
  const tie = tieOf(data, group, task)
  const role = rolesOfName(state.roles, group.name).main
  const avoided = state.waits.get(group.name)?.avoidsHost
    ? [...failingHosts.barred(role, group.members), ...(group.agentsToAvoid?.(task) ?? [])]
    : []
  const byData = barredAgents(data, group.record, question.template)
  const barred = (offer: Offer) =>
    avoided.includes(offer.agent_id.value) ? 'tasks have failed there' : byData?.(offer)
  const isCounted = group.members.length > 0 && Object.keys(group.place.max_per).length > 0
  const own = defined({
    binding,
    agentId: binding?.used ? binding.agent_id : (tie?.host?.agent_id ?? task.agentId),
    storage: tie && storageNeeds(data, group.name, question.template),
    barred: avoided.length > 0 ? barred : byData,
    counts: isCounted ? SpreadCounts.ofTasks(siblingsOf(group)) : undefined,
  })
  const isPlain = Object.keys(own).length === 0
  return trialsOf(state)?.metric('free', isPlain ? question : { ...question, own })
}

/**
 * Why no agent could run the group even if it were idle. The master's check (feasibility.ts) knows
 * the present agents and the quotas, but not storage, features and all rules of `place`.
 */
function neverFits(state: PlacementState, group: TaskGroup): string | undefined {
  const ofMaster = state.feasibility.reasons.get(group.name)
  const { beganMs = Number.POSITIVE_INFINITY } = state.waits.get(group.name) ?? {}
  // The survey may be older than a new wait, and an inactive agent may come back.
  const isCertain =
    state.cx.monotonic() - beganMs >= KEPT_AFTER_MS &&
    state.surveyor.last?.inactive.size === 0 &&
    !group.members.some(isUnreachable) &&
    !group.pending[0]?.binding?.used
  if (ofMaster === undefined && !isCertain) return undefined
  const question = questionOf(state, group)
  const metric = trialsOf(state)?.metric('idle', question)
  if (metric !== undefined) return idleMetricText(metric)
  const { template, count, isSpare } = question
  if (isSpare || usesStorage(template)) return ofMaster
  const top = topRoleOf(rolesOfName(state.roles, group.name).main)
  const limits = state.surveyor.last?.limits.get(top) ?? {}
  return quotaExcess(top, limits, toAmounts(template, count), noAmounts()) ?? ofMaster
}

function isUnreachable({ state }: TaskRecord): boolean {
  return state === 'unreachable'
}

function explainNeverFits(state: PlacementState, group: TaskGroup): Reason | undefined {
  const never = neverFits(state, group)
  if (never === undefined) return undefined
  // The master's check ignores unreachable agents, so the group may fit again when its agent
  // returns.
  const { host } = group.members.find(isUnreachable) ?? {}
  return host === undefined
    ? because('FITS_NOWHERE', `fits nowhere: ${never}`)
    : because('NO_ROOM', `${host} is unreachable, and no other agent suits it`, { host })
}

/**
 * Lists what each host lacks. A gang with a reservation, and work that is blocked by such a gang,
 * are told of the reservation instead.
 */
function lackOfRoom(state: PlacementState, group: TaskGroup): Reason | undefined {
  const wait = state.waits.get(group.name)
  const own = group.together ? explainReservation(state, group) : undefined
  if (own !== undefined) return own
  const { obstacle } = entryOf(state, group) ?? {}
  if (obstacle?.reservation.want.waiter.group.together)
    return explainBarrier(obstacle.reservation, group.name)
  const metric = metricOf(state, group)
  const survey = state.surveyor.last
  if (survey === undefined) return undefined
  const { template, count } = questionOf(state, group)
  const top = topRoleOf(rolesOfName(state.roles, group.name).main)
  const wanted = toAmounts(launchAmounts(template), count)
  const lack = metric
    ? metricText(withInactive(state, survey, group, metric))
    : keptForGuarantees(state, survey, top, wanted)
  if (lack === undefined) return undefined
  const avoids = wait?.avoidsHost ? 'it avoids a host where tasks have failed; ' : ''
  const cause = shortageByGuarantees(survey, top, wanted)
  return because('NO_ROOM', `no agent fits now; ${avoids}${lack}${cause ? ` (${cause})` : ''}`)
}

/** If `place` rules out all active agents, adds the inactive ones that it allows. */
function withInactive(
  state: PlacementState,
  survey: ClusterSurvey,
  { place }: TaskGroup,
  metric: Metric,
): Metric {
  if (survey.inactive.size === 0 || !metric.hosts.every(isRuledOut)) return metric
  const constraints = new Constraints(place, state.master.region)
  const counts = new SpreadCounts([])
  const inactive = survey.registered
    .filter((each) => !each.active && !constraints.broken(wholeAgent(each, '*'), counts))
    .map(({ agent_info, deactivated }): HostObstacle => {
      const reason = deactivated ? 'is drained or deactivated' : 'is not connected'
      return { host: agent_info.hostname, obstacle: { kind: 'barred', reason }, isBusy: false }
    })
  return { ...metric, hosts: [...inactive, ...metric.hosts] }
}

/**
 * Undefined unless the master holds back free room for the unused guarantees of other roles. With 8
 * free cpus and an unused guarantee of 6, a task of 4 gets no offer.
 */
function keptForGuarantees(
  state: PlacementState,
  survey: ClusterSurvey,
  top: string,
  wanted: Amounts,
): string | undefined {
  if (survey.guarantees.size === 0) return undefined
  const capacity = capacityOf(survey)
  const unused = unusedGuarantees(capacity, state.books).filter(({ role }) => role !== top)
  const free = addAmounts({ ...capacity.size }, state.books.all.used, -1)
  const left: Partial<Amounts> = {}
  for (const name of AMOUNT_NAMES)
    for (const { amounts } of unused)
      if (amounts[name] > 0) left[name] = (left[name] ?? free[name]) - amounts[name]
  const shortage = shortageOf(wanted, left)
  return (
    shortage &&
    `the cluster ${obstacleText(shortage)}: the rest is kept for the guarantees of other roles`
  )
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
  return `the guarantees of other roles leave only ${quantityText(name, Math.max(0, left[name]))}`
}

/**
 * Undefined unless the group's next task, or its whole gang, would exceed the limit of its
 * top-level role. With a limit of 10 cpus and 8 in use, a task of 3 gets `QUOTA_REACHED`, and a
 * task of 2 does not.
 */
export function explainQuota(state: PlacementState, group: TaskGroup): Reason | undefined {
  const { surveyor, feasibility, roles } = state
  const top = topRoleOf(rolesOfName(roles, group.name).main)
  const survey = surveyor.isFresh(OUTDATED_MS) ? surveyor.last : undefined
  const limits = survey?.limits.get(top)
  if (!survey || !limits || feasibility.reasons.has(group.name)) return undefined
  const used = toAmounts(state.books.byShareRole.get(top)?.used ?? {})
  const template = nextTemplateOf(group)
  const storage = newStorageOf(state.data, group, template)
  // The books do not count the disk of existing volumes, so a task with new volumes uses the
  // master's figure.
  if (storage > 0) used.disk = (survey.consumed.get(top)?.disk ?? used.disk) + storage
  const count = group.together ? group.pending.length : 1
  const wanted = addAmounts({ ...used }, template, count)
  const byTasks = excessOf(wanted, limits)
  // The master also counts other frameworks, and resources that Mesos has reserved for stopped
  // instances. A task that runs on its own reserved resources, or may run on revocable ones, adds
  // nothing to that figure.
  const consumed = consumedBy(capacityOf(survey), state.books, top)
  const mayBorrow = state.workloads.get(group.record)?.rank === 0 && hasRevocable(survey)
  const adds = group.pending[0]?.binding === undefined && !mayBorrow
  const excess =
    byTasks ?? (adds ? excessOf(addAmounts({ ...consumed }, template, count), limits) : undefined)
  if (excess === undefined) return undefined
  // The message names that other use if it is the cause. For a gang it does so whenever there is
  // such use, because the gang may not fit beside it even after all tasks have ended.
  const hasIdle = group.together && consumed[excess] > used[excess]
  const others = byTasks && !hasIdle ? '' : ', including its idle reservations and other frameworks'
  const isOfRole = (each: Resource) => topRoleOf(reservationRole(each)) === top
  const hasVolumes = excess === 'disk' && storage > 0 && survey.storage.some(isOfRole)
  const volumes = hasVolumes ? ', including all its volumes, used or not' : ''
  const fresh = excess === 'disk' ? storage : 0
  const taken = byTasks ? used[excess] - fresh : consumed[excess]
  const free = Math.max(0, (limits[excess] ?? 0) - taken)
  const shortage = shortageText({
    name: excess,
    wanted: count * toAmounts(template)[excess] + fresh,
    free,
  })
  return because(
    'QUOTA_REACHED',
    `${limitText(top, limits, excess)}${others || volumes} (${shortage})`,
  )
}

/**
 * Undefined unless the group's next task would exceed its role's limit together with the tasks for
 * which room is kept or reserved. Example: the limit is 10 cpus, 4 are in use, and room is kept for
 * a task of 6. A task of 1 cpu gets `QUOTA_REACHED`.
 */
function explainKeptLimit(state: PlacementState, group: TaskGroup): Reason | undefined {
  const top = topRoleOf(rolesOfName(state.roles, group.name).main)
  const survey = state.surveyor.last
  const limits = survey?.limits.get(top)
  if (survey === undefined || limits === undefined) return undefined
  const wanted = consumedBy(capacityOf(survey), state.books, top)
  for (const { role, size, tasks } of state.keptRooms.found)
    if (topRoleOf(role) === top) addAmounts(wanted, size, tasks)
  const { obstacle } = entryOf(state, group) ?? {}
  if (obstacle?.isLimit)
    addAmounts(wanted, obstacle.reservation.want.size, obstacle.reservation.want.count)
  const excess = excessOf(addAmounts(wanted, nextTemplateOf(group)), limits)
  if (excess === undefined) return undefined
  const kept = 'what is left is kept for a larger task of that role'
  return because('QUOTA_REACHED', `${limitText(top, limits, excess)}, and ${kept}`)
}

function hasRevocable({ agents }: ClusterSurvey): boolean {
  return agents.some(({ total_resources }) => total_resources?.some(({ revocable }) => revocable))
}

function limitText(top: string, limits: SomeAmounts, name: keyof Amounts): string {
  return `the quota of ${top} limits it to ${quantityText(name, limits[name] ?? 0)}`
}

/** The total size of the volumes that the group's next task must create, MB. */
function newStorageOf(
  { colocations, namedStorage }: DataState,
  group: TaskGroup,
  template: Template,
): number {
  let total = newVolumesMb(template, group.pending[0]?.binding)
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
  const { obstacle } = metricOf(state, group)?.hosts[0] ?? {}
  const why = obstacle ? obstacleText(obstacle) : 'has offered no resources'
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
