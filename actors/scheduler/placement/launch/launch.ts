/** Turns offers into tasks: finds a place for each wanted task, records it, and launches it. */

import type { Offer } from '../../../../protocol/v1/index.ts'
import { idPrefixOf } from '../../../../protocol/work/names.ts'
import { groupBy } from '../../../../src/base/group-by.ts'
import { resources } from '../../../../src/resources/index.ts'
import { networkOf } from '../../../../src/workloads/network.ts'
import { usesStorage } from '../../../../src/workloads/storage.ts'
import type { TaskGroup } from '../../core/groups.ts'
import { labelsOf } from '../../core/labels.ts'
import { rolesOfName } from '../../core/roles.ts'
import type { TaskRecord } from '../../core/task-records.ts'
import type { Workload } from '../../core/workload.ts'
import { type NamedStorage, saveNamed } from '../../data/named.ts'
import { followRemovedTask } from '../../data/removed-tasks.ts'
import { withinLoginLimit, withLogin } from '../../logins/launching.ts'
import { withinOneMessage, withSecretValues } from '../../secrets/launching.ts'
import { PeerVariables } from '../../services/traffic/peers.ts'
import {
  maintenanceMs,
  type SchedulerState,
  saveWorkload,
  scheduleEvaluation,
  VACATE_MS,
} from '../../state.ts'
import { Assignment } from '../assign.ts'
import { RemainingOffer } from '../fit.ts'
import { FORECAST_MS, reviewHold, wantsHold } from '../hold.ts'
import { portsToLeave } from '../host-ports.ts'
import { lacksPlaces, patienceOf, refreshPlaces } from '../spread.ts'
import { FRESH_MS, OUTDATED_MS } from '../survey.ts'
import type { Waiter } from '../waiting.ts'
import type { Launch } from './placed.ts'
import { joinLaunches, launchOf } from './task-group.ts'

const REFUSE_SECONDS = 5
/** Long enough for the allocator to offer it to another role. */
const LEND_SECONDS = 1
const QUICK_AGENTS_MAX = 100
/** With this many offers and one for each instance, a service has enough choice, and a survey would take long. */
const AMPLE_OFFERS = 100

/** Launches what fits, and declines the offers that nobody holds. Returns when to call it again, ms. */
export function launchAll(
  state: SchedulerState,
  waiters: readonly Waiter[],
  nowMs: number,
): number {
  const { cx, driver, offers, surveyor, preemptedAgents } = state
  const needsSurvey = waiters.some(
    (each) => each.role !== waiters[0]?.role || wantsHold(each, cx.monotonic()),
  )
  const spreads =
    offers.size > 0 &&
    waiters.some(
      (each) =>
        offers.size < Math.max(AMPLE_OFFERS, each.group.pending.length) &&
        (patienceOf(each, cx.monotonic()) > 0 || lacksHost(state, each)),
    )
  const uncounted = offers.size > 0 ? waiters.filter(lacksPlaces) : []
  if (needsSurvey || spreads || uncounted.length > 0) {
    surveyor.keepFresh()
    // Meanwhile small tasks would pass a gang. The answer causes an evaluation.
    if (!surveyor.isFresh(spreads ? FRESH_MS : OUTDATED_MS)) return Number.POSITIVE_INFINITY
    if (surveyor.last !== undefined)
      for (const each of uncounted) refreshPlaces(each, surveyor.last)
  }
  for (const [agent, { untilMs }] of preemptedAgents)
    if (untilMs <= cx.monotonic()) preemptedAgents.delete(agent)
  reviewHold(state, waiters)
  reviveAfterEnds(state, waiters)
  if (offers.size === 0) return state.hold === undefined ? Number.POSITIVE_INFINITY : FORECAST_MS

  const parts = joinOffers(offers.values())
  const toLeave = portsToLeave(state)
  const all = [...parts.keys()].map((offer) => new RemainingOffer(offer, toLeave))
  const candidates = all.filter(({ offer }) => maintenanceMs(offer) - nowMs > VACATE_MS)
  const vacated = all.filter(({ offer }) => maintenanceMs(offer) - nowMs <= VACATE_MS)
  const assignment = new Assignment(state, candidates, vacated)
  assignment.assign(waiters)
  const take = (offer: Offer) => {
    const own = parts.get(offer) ?? []
    parts.delete(offer)
    for (const { id } of own) offers.delete(id.value)
    return own
  }
  const variables = new PeerVariables(state.workloads)
  const admitted = withinLoginLimit(state, assignment.launches)
  for (const [offer, own] of groupBy(admitted, ({ placed }) => placed.offer)) {
    const role = offer.allocation_info?.role ?? ''
    const launches = withinOneMessage(state, own)
    if (launches.length === 0) continue
    launchOn(state, take(offer), launches, variables, nowMs, () => {
      if (assignment.yielded.has(role)) reviveSoon(state, role)
    })
  }
  for (const [offer, role] of assignment.lent) {
    driver.decline(take(offer), { refuse_seconds: LEND_SECONDS })
    reviveSoon(state, role)
  }
  for (const offer of assignment.deferred) {
    driver.decline(take(offer), { refuse_seconds: 0 })
    reviveSoon(state, offer.allocation_info?.role ?? '')
  }
  for (const [{ group }, patienceMs] of assignment.spreading) {
    // It declines the worse offers below, and needs them back if no better one comes.
    cx.after(`spread ${group.name}`, patienceMs, () => {
      const { main, storage } = rolesOfName(state.roles, group.name)
      if (state.waits.has(group.name)) for (const role of [main, storage]) reviveSoon(state, role)
    })
  }
  if (assignment.isIncomplete) return 0
  const held = new Set(assignment.held().map(({ offer }) => offer))
  const others = [...parts.keys()].filter((offer) => !held.has(offer))
  driver.decline(others.flatMap(take), { refuse_seconds: REFUSE_SECONDS })
  return state.hold === undefined ? Number.POSITIVE_INFINITY : FORECAST_MS
}

function lacksHost({ colocations }: SchedulerState, { group }: Waiter): boolean {
  const colocation = colocations.get(group.record)
  return colocation !== undefined && colocation.host === undefined
}

/** A draining agent need not wait for a replacement that only it could run. */
function withDraining({ colocations }: SchedulerState, group: TaskGroup): TaskGroup {
  const members = colocations.get(group.record)?.members ?? []
  const { drainDelay: _, ...rest } = group
  return members.some(({ template }) => usesStorage(template)) ? rest : group
}

/** Records the new volumes of named storage. Returns the storage that must be written. */
function bindStorage(
  { namedStorage }: SchedulerState,
  launches: readonly Launch[],
): NamedStorage[] {
  return launches.flatMap(({ placed }) =>
    [...(placed.storage?.bindings ?? [])].flatMap(([name, binding]) => {
      const storage = namedStorage.get(name)
      if (storage === undefined || storage.binding?.id === binding.id) return []
      storage.binding = binding
      return storage
    }),
  )
}

/**
 * Otherwise the place of a short task stays empty for the rest of the allocator's interval. That slows an array,
 * and costs a role a part of its share.
 */
function reviveAfterEnds(state: SchedulerState, waiters: readonly Waiter[]): void {
  const isContended = waiters.some(({ role }) => role !== waiters[0]?.role)
  for (const { group, role, wait } of waiters) {
    const isUrgent = isContended || group.run !== undefined
    // Each revival offers what is left on all agents again.
    if (isUrgent && group.members.length < wait.running && state.agents.size <= QUICK_AGENTS_MAX)
      reviveSoon(state, role)
    wait.running = group.members.length
  }
}

/** Makes the allocator decide now, and not at the end of its interval. */
function reviveSoon({ cx, driver, isRevived }: SchedulerState, role: string): void {
  cx.after(`revive ${role}`, 0, () => {
    if (isRevived.get(role) === true) driver.revive([role])
  })
}

/** One offer for each agent and role, and the offers that it consists of. */
function joinOffers(offers: Iterable<Offer>): Map<Offer, readonly Offer[]> {
  const byPlace = groupBy(offers, (each) => `${each.allocation_info?.role} ${each.agent_id.value}`)
  return new Map(
    [...byPlace.values()].map((parts) => {
      const last = parts.at(-1) as Offer
      if (parts.length === 1) return [last, parts]
      const all = resources(parts.flatMap((part) => part.resources ?? []))
      return [{ ...last, resources: [...all] }, parts]
    }),
  )
}

function launchOn(
  state: SchedulerState,
  offers: readonly Offer[],
  launches: readonly Launch[],
  variables: PeerVariables,
  nowMs: number,
  then: () => void,
): void {
  const offer = offers[0] as Offer
  const all = launches.map(
    ({ group, pendingTask: { binding: _, agentId: __, ...pendingTask }, placed, peers = {} }) => {
      const id = `${idPrefixOf(group.name)}-${pendingTask.index}-${state.cx.newId().slice(0, 8)}`
      const task: TaskRecord = {
        // Not after the spread: V8 would give each record a shape of its own, and read all of them slowly.
        task_id: id,
        ...pendingTask,
        agent_id: offer.agent_id.value,
        host: offer.hostname,
        places: placed.places,
        ports: placed.ports,
        launched_ms: nowMs,
        ...(placed.resources.some(({ revocable }) => revocable !== undefined) && {
          borrowed: true,
        }),
        ...(networkOf(group.template(pendingTask.version)) !== undefined && { mapped: true }),
        state: 'starting',
      }
      const workload = state.workloads.get(group.record) as Workload
      group.members.push(task)
      if (placed.binding !== undefined) workload.onBound?.(task, placed.binding)
      state.tasks.set(id, { workload, task })
      const labels = labelsOf(group, pendingTask, state.adoption?.restoredMs)
      const others = Object.assign(variables.of(workload, task), peers)
      const template = group.template(task.version)
      const main = {
        group: withDraining(state, group),
        pendingTask,
        taskId: id,
        placed,
        template,
        task: template,
      }
      const operation = launchOf(main, others, (info) =>
        withLogin(
          state,
          group,
          task,
          withSecretValues(state, group, task.version, {
            ...info,
            labels: { labels: [...(labels.labels ?? []), ...(info.labels?.labels ?? [])] },
          }),
        ),
      )
      return { workload, task, placed, operation }
    },
  )
  const workloads = new Set(all.map(({ workload }) => workload))
  const hasLogins = all.some(({ task }) => task.login !== undefined)
  const bound = bindStorage(state, launches)
  let left = workloads.size + bound.length + Number(hasLogins)
  let areLoginsAccepted = false
  const launch = () => {
    if (--left > 0) return
    // Some may have been cancelled while they were written.
    const isOver = ({ workload, task }: (typeof all)[number]) =>
      task.ending === true ||
      state.workloads.get(workload.record) !== workload ||
      (task.login !== undefined && !areLoginsAccepted)
    const wanted = all.filter((each) => !isOver(each))
    const before = [
      ...all.flatMap(({ placed }) => placed.storage?.operations ?? []),
      ...wanted.flatMap(({ placed }) => placed.operations),
    ]
    const launches = joinLaunches(wanted.map(({ operation }) => operation))
    if (wanted.length === 0) state.driver.decline(offers, { refuse_seconds: 0 })
    else state.driver.accept(offers, [...before, ...launches], { refuse_seconds: 0 })
    for (const { workload, task } of all.filter(isOver)) dropUnlaunched(state, workload, task)
    then()
  }
  for (const storage of bound) saveNamed(state, storage, launch)
  for (const workload of workloads) saveWorkload(state, workload, launch)
  if (!hasLogins) return
  // Many clients give up if their first login is refused.
  state.logins.whenAccepted((isAccepted) => {
    if (!isAccepted) state.cx.log('warn', 'no broker has loaded the logins of new tasks')
    areLoginsAccepted = isAccepted
    launch()
  })
}

/** Removes a task that was never launched. */
function dropUnlaunched(state: SchedulerState, workload: Workload, task: TaskRecord): void {
  const status = { task_id: { value: task.task_id }, state: 'TASK_DROPPED' } as const
  state.tasks.delete(task.task_id)
  state.logins.end(task.task_id)
  // No status will come, and the storage of a removed service would wait for one forever.
  if (followRemovedTask(state, status, true)) scheduleEvaluation(state)
  workload.ended(task, status, state.cx.now())
  saveWorkload(state, workload)
}
