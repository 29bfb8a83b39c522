/**
 * Turns offers into tasks: finds a place for each wanted task, records it, and launches it.
 *
 * A gang needs places for all of its tasks at once, but offers arrive one by one. So the first gang
 * in line keeps useful offers for a while. If they are still not enough, it returns them all and
 * tries again after a random pause. Otherwise two gangs, or a gang and another framework, could
 * block each other for ever.
 */
import type { Offer } from '../../../protocol/v1/index.ts'
import { networkOf } from '../../../src/workloads/network.ts'
import type { VolumeBinding } from '../services/storage.ts'
import { maintenanceMs, type SchedulerState, saveWorkload, VACATE_MS } from '../state.ts'
import type { TaskRecord } from '../task-records.ts'
import type { Workload } from '../workload.ts'
import { Constraints, SpreadCounts } from './constraints.ts'
import { type Placement, place, RemainingOffer } from './fit.ts'
import type { PendingTask, TaskGroup } from './groups.ts'
import { taskInfo } from './task-info.ts'

const REFUSE_SECONDS = 5
const GATHER_MS = 30_000
const PAUSE_MS = 2000
const PAUSE_MS_MAX = 120_000

interface Launch {
  readonly group: TaskGroup
  readonly pendingTask: PendingTask
  readonly placed: Placement
  /** For a task of a gang: variables with the addresses of all of its tasks. */
  readonly peers?: Readonly<Record<string, string>>
}

/**
 * Launches what fits, and declines the remaining offers. Returns how long a gang may keep some of
 * them, ms.
 */
export function launchAll(state: SchedulerState, nowMs: number): number {
  const pending = pendingGroups(state)
  for (const name of state.gangs.keys()) {
    if (!pending.some((group) => group.name === name)) state.gangs.delete(name)
  }
  if (state.offers.size === 0) return Number.POSITIVE_INFINITY
  const candidates = [...state.offers.values()]
    .filter((offer) => maintenanceMs(offer) - nowMs > VACATE_MS)
    .map((offer) => new RemainingOffer(offer))
  const launches = pending
    .filter(({ together }) => !together)
    .flatMap((group) => fit(state, group, candidatesFor(state, group, candidates)))
  let holdMs = Number.POSITIVE_INFINITY
  const held = new Set<Offer>()
  for (const gang of pending.filter(({ together }) => together)) {
    const isFirst = holdMs === Number.POSITIVE_INFINITY
    const free = candidates.filter(({ offer }) => !held.has(offer))
    const tried = free.map((candidate) => candidate.copy())
    const placed = fit(state, gang, tried)
    if (placed.length === gang.pending.length) {
      const peers = peersOf(placed)
      launches.push(...placed.map((launch) => ({ ...launch, peers })))
      for (const candidate of tried)
        candidates[candidates.findIndex(({ offer }) => offer === candidate.offer)] = candidate
    } else if (isFirst) {
      holdMs = holdOffers(state, gang)
      if (holdMs < Number.POSITIVE_INFINITY)
        for (const {
          placed: { offer },
        } of placed)
          held.add(offer)
    }
  }
  const byOffer = new Map<Offer, Launch[]>()
  for (const launch of launches) {
    const { offer } = launch.placed
    const own = byOffer.get(offer)
    if (own === undefined) byOffer.set(offer, [launch])
    else own.push(launch)
  }
  for (const [offer, own] of byOffer) {
    state.offers.delete(offer.id.value)
    held.delete(offer)
    launchOn(state, offer, own, nowMs)
  }
  const others = [...state.offers.values()].filter((offer) => !held.has(offer))
  state.driver.decline(others, { refuse_seconds: REFUSE_SECONDS })
  for (const { id } of others) state.offers.delete(id.value)
  return holdMs
}

/** Leaves out agents that were preempted for a higher class, which may not have launched yet. */
function candidatesFor(
  { preemptedAgents, workloads, cx }: SchedulerState,
  { record }: TaskGroup,
  candidates: readonly RemainingOffer[],
): readonly RemainingOffer[] {
  if (preemptedAgents.size === 0) return candidates
  const nowMs = cx.monotonic()
  for (const [agent, { untilMs }] of preemptedAgents)
    if (untilMs <= nowMs) preemptedAgents.delete(agent)
  const rank = workloads.get(record)?.rank ?? 0
  return candidates.filter(
    ({ offer }) => (preemptedAgents.get(offer.agent_id.value)?.rank ?? rank) <= rank,
  )
}

/** Groups that want tasks, the highest class first. */
export function pendingGroups({ plans, workloads }: SchedulerState): TaskGroup[] {
  const rank = ({ record }: TaskGroup) => workloads.get(record)?.rank ?? 0
  return [...plans.values()]
    .flatMap(({ groups }) => groups)
    .filter(({ pending }) => pending.length > 0)
    .sort((a, b) => rank(b) - rank(a))
}

/** Hosts and addresses in the order of the tasks: `a,b` and `a:31000,b:31000`. */
function peersOf(gang: readonly Launch[]): Record<string, string> {
  const all = [...gang]
    .sort((a, b) => a.pendingTask.index - b.pendingTask.index)
    .map(({ placed }) => placed)
  const addresses = all.map(
    ({ offer, ports }) => `${offer.hostname}:${Object.values(ports)[0] ?? ''}`,
  )
  return {
    MESETA_HOSTS: all.map(({ offer }) => offer.hostname).join(','),
    ...(Object.keys(all[0]?.ports ?? {}).length > 0 && {
      MESETA_ADDRESSES: addresses.join(','),
      MESETA_MASTER: addresses[0] as string,
    }),
  }
}

/** How long the gang may keep its offers, ms; Infinity: it has to return them. */
function holdOffers({ cx, gangs }: SchedulerState, { name }: TaskGroup): number {
  const nowMs = cx.monotonic()
  const hold = gangs.get(name) ?? { tries: 0, untilMs: 0, againMs: 0 }
  gangs.set(name, hold)
  if (nowMs < hold.againMs) return Number.POSITIVE_INFINITY
  if (hold.untilMs <= hold.againMs) hold.untilMs = nowMs + GATHER_MS
  if (nowMs < hold.untilMs) return hold.untilMs - nowMs
  const pauseMs = Math.min(PAUSE_MS * 2 ** hold.tries++, PAUSE_MS_MAX)
  hold.againMs = nowMs + pauseMs * (0.5 + cx.random.next())
  return Number.POSITIVE_INFINITY
}

function fit(
  state: SchedulerState,
  group: TaskGroup,
  candidates: readonly RemainingOffer[],
): Launch[] {
  const constraints = new Constraints(group.place, state.region)
  const counts = new SpreadCounts(group.members.filter(({ ending }) => ending !== true))
  const launches: Launch[] = []
  state.placementFailures.delete(group.name)
  for (const pendingTask of group.pending) {
    const template = group.template(pendingTask.version)
    const request = {
      ...{ template, constraints, counts, binding: bindingFor(group, pendingTask) },
      random: state.cx.random.next(),
      isSpare: state.workloads.get(group.record)?.rank === 0,
      owner: group.owner,
      newBindingId: `${group.name}-${pendingTask.index}-${state.cx.newId().slice(0, 8)}`,
    }
    // The role of its resources decides which secrets a task gets.
    const needsMainRole = template.secrets !== undefined && template.storage === undefined
    const isOfMain = ({ offer }: RemainingOffer) =>
      (offer.allocation_info?.role ?? state.roles.main) === state.roles.main
    const placed = place(request, needsMainRole ? candidates.filter(isOfMain) : candidates)
    if (placed instanceof Map) {
      state.placementFailures.set(group.name, placed)
      break
    }
    launches.push({ group, pendingTask, placed: placed as Placement })
  }
  return launches
}

/** An unreachable task may have written data, even if nobody has heard that it runs. */
function bindingFor(
  { members }: TaskGroup,
  { binding, index }: PendingTask,
): VolumeBinding | undefined {
  if (binding === undefined || binding.used) return binding
  return { ...binding, used: members.some((task) => task.index === index) }
}

function launchOn(
  state: SchedulerState,
  offer: Offer,
  launches: readonly Launch[],
  nowMs: number,
): void {
  const all = launches.map(
    ({ group, pendingTask: { binding: _, ...pendingTask }, placed, peers = {} }) => {
      const id = `${group.name}-${pendingTask.index}-${state.cx.newId().slice(0, 8)}`
      const task: TaskRecord = {
        ...pendingTask,
        task_id: id,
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
      return { workload, task, placed, info: taskInfo(group, pendingTask, id, placed, peers) }
    },
  )
  const workloads = new Set(all.map(({ workload }) => workload))
  let left = workloads.size
  const launch = () => {
    if (--left > 0) return
    // Some may have been cancelled while they were written.
    const isOver = ({ workload, task }: (typeof all)[number]) =>
      task.ending === true || state.workloads.get(workload.record) !== workload
    const wanted = all.filter((each) => !isOver(each))
    const task_infos = wanted.map(({ info }) => info)
    const before = wanted.flatMap(({ placed }) => placed.operations)
    const launch = { type: 'LAUNCH' as const, launch: { task_infos } }
    if (wanted.length === 0) state.driver.decline([offer], { refuse_seconds: 0 })
    else state.driver.accept([offer], [...before, launch], { refuse_seconds: 0 })
    for (const { workload, task } of all.filter(isOver)) dropUnlaunched(state, workload, task)
  }
  for (const workload of workloads) saveWorkload(state, workload, launch)
}

/** Removes a task that was never launched. */
function dropUnlaunched(state: SchedulerState, workload: Workload, task: TaskRecord): void {
  const status = { task_id: { value: task.task_id }, state: 'TASK_DROPPED' } as const
  state.tasks.delete(task.task_id)
  workload.ended(task, status, state.cx.now())
  saveWorkload(state, workload)
}
