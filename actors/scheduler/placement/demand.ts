/**
 * Tells the master which tasks wait, in each role. The message is a list of *needs*, each for a
 * number of equal tasks, and the whole list is the *demand*. The master keeps room for a need if
 * other frameworks keep overtaking it, and may preempt tasks of other roles for it. So the demand
 * must list only tasks that would really use that room.
 *
 * Usually the master goes on sending whole offers of all agents. In three cases the demand is
 * *exact*: the master then offers only what the needs ask for.
 * 1. A gang has claimed room under a quota (`needsOfClaimingGang`). The demand then has only this
 *    gang.
 * 2. A service waits for particular agents (`awaitedPlaces`).
 * 3. The offer for a claim under a quota is overdue (`overdueClaims`).
 */

import type { Resource } from '../../../protocol/v1/index.ts'
import { literalPattern } from '../../../src/base/input/regex.ts'
import type { Need } from '../../../src/framework/index.ts'
import { isAllocatableTo, isPersistentVolume } from '../../../src/resources/index.ts'
import { serviceReservation } from '../../../src/resources/service-storage.ts'
import { teamOf } from '../../../src/security/acl/team-shares.ts'
import {
  addAmounts,
  amountsIn,
  atLeastNothing,
  excessOf,
  noAmounts,
} from '../../../src/workloads/fit/amounts.ts'
import { SpreadCounts } from '../../../src/workloads/fit/constraints.ts'
import { wantedPorts } from '../../../src/workloads/network.ts'
import { launchAmounts } from '../../../src/workloads/parts.ts'
import type { Place, Template } from '../../../src/workloads/spec.ts'
import { storageOf } from '../../../src/workloads/uses.ts'
import type { PendingTask, VolumeBinding } from '../core/groups.ts'
import { nextTemplateOf, siblingsOf, type TaskGroup } from '../core/groups.ts'
import { roleOfTask, topRoleOf } from '../core/roles.ts'
import { idOf, type SurveyedAgent } from '../core/survey.ts'
import { tieOf } from '../data/ties.ts'
import { volumeId } from '../data/volumes/bindings.ts'
import { newVolumesMb } from './fit.ts'
import { OVERDUE_MS } from './queue/claims.ts'
import type { Claim } from './queue/model.ts'
import { isLimited, spreadingOf } from './spread.ts'
import type { PlacementState } from './state.ts'
import { namesDomain, unsuitedHosts } from './unsuited.ts'
import type { Waiter } from './waiter.ts'

/** The most needs in one request to the master. */
export const NEEDS_MAX = 100
/**
 * A waiter enters the demand after this time, because most tasks find a place sooner. A gang enters
 * at once, and so does all work if the master preempts.
 */
const DECLARE_AFTER_MS = 150
/**
 * The most tasks of one group in the demand, unless the master preempts. An array with 5,000
 * waiting tasks declares 100, so its next 4,900 launches do not change the demand, and need no
 * request.
 */
const TASKS_MAX = 100
/** A need with a higher priority may take over the room that the master keeps for another need. */
const Priority = { PREFERRED_JOB: 1, SERVICE: 2 } as const

/** Sends the demand to the master if the demand has changed. */
export function stateDemand(state: PlacementState, waiters: readonly Waiter[]): void {
  const { driver, offers } = state
  const gang = state.decision.claims.find(({ want }) => want.waiter.group.together)
  const ofGang = gang === undefined ? [] : needsOfClaimingGang(state, gang)
  const places =
    ofGang.length > 0
      ? []
      : [...waiters.flatMap((each) => awaitedPlaces(state, each)), ...overdueClaims(state)]
  const isExact = ofGang.length + places.length > 0
  const waiting = waiters.flatMap((each) => (delayOf(state, each) > 0 ? [] : needsOf(state, each)))
  if (state.demand === undefined && !isExact && waiting.length === 0) return
  // A role that asks for exact places sends no other needs, because the offers for those could use
  // up the role's limit again.
  const asking = new Set(places.map(({ role }) => role))
  const others = joined(waiting).filter(({ role }) => !asking.has(role))
  const needs =
    ofGang.length > 0 ? ofGang : roundRobin(state, [...places, ...others]).slice(0, NEEDS_MAX)
  // A whole offer may have been on its way when the gang first asked. So the demand changes once
  // more when the claim is overdue, and the gang returns its offers a second time.
  const isRepeated = ofGang.length > 0 && isOverdue(state, gang as Claim)
  const demand = JSON.stringify([isExact, isRepeated, needs])
  if (demand === state.demand) return
  state.demand = demand
  // Whole offers are the default, because a good choice of agents needs to see all of them.
  driver.request(needs, { wholeOffers: !isExact })
  if (ofGang.length === 0) return
  // The role's held offers count in its quota. They go back, so that the exact offers fit.
  const held = [...offers.values()].filter((each) => each.allocation_info?.role === needs[0]?.role)
  for (const { id } of held) offers.delete(id.value)
  driver.decline(held, { refuse_seconds: 0 })
}

/**
 * Time until a further waiter must enter the demand, ms. Infinity if no waiter is still to enter.
 */
export function nextDemandMs(state: PlacementState, waiters: readonly Waiter[]): number {
  const delays = waiters.map((each) => delayOf(state, each)).filter((ms) => ms > 0)
  return delays.reduce((least, ms) => Math.min(least, ms), Number.POSITIVE_INFINITY)
}

function delayOf({ cx, master }: PlacementState, { group, wait }: Waiter): number {
  if (master.isPreempting || group.together) return 0
  return wait.beganMs + DECLARE_AFTER_MS - cx.monotonic()
}

/**
 * The needs for exactly the room that a gang has claimed. Empty if no quota can cut the offers.
 *
 * A gang holds its offers until it has all of them, and held offers count in a quota. Example: a
 * role has a limit of 8 cpus, and its gang needs 2 cpus on each of 4 agents of 8. One whole offer
 * would use up the limit. Four offers of 2 cpus do not.
 */
function needsOfClaimingGang(state: PlacementState, { want, places }: Claim): Need[] {
  const { surveyor, master } = state
  const { group, role, workload } = want.waiter
  if (!surveyor.last || !isCutByQuotas(state, role)) return []
  // The class "spare" must never make the master preempt.
  const neverPreempts = workload.rank === 0 && master.isPreempting
  const need = {
    ...needOf(nextTemplateOf(group), group.place, role),
    ...(neverPreempts && { neverPreempts }),
  }
  const agents = surveyor.last.agents.filter((agent) => places.has(idOf(agent)))
  const needs = [
    ...agents.flatMap((agent) => needsOfIdleStorage(agent, role)),
    ...[...places].map(([agentId, count]) => ({ ...need, agentId, count, roomSelfOrdered: true })),
  ]
  return needs.length > NEEDS_MAX ? [] : needs
}

function isOverdue({ cx }: PlacementState, { sinceMs }: Claim): boolean {
  return cx.monotonic() - sinceMs >= OVERDUE_MS
}

/**
 * Whether the master may offer the role less than is free: because of the role's limit, or because
 * of any role's guarantee.
 */
function isCutByQuotas(state: PlacementState, role: string): boolean {
  return isLimited(state, role) || (state.surveyor.last?.guarantees.size ?? 0) > 0
}

/**
 * A need for the resources that Mesos has reserved on the agent for the storage of stopped
 * instances.
 *
 * The master counts a role's reserved resources towards its needs, but no other work can use those
 * of a stopped instance. Example: 1 cpu is reserved so, and a task asks for 2. The master would
 * offer that cpu and only 1 more. With this further need, the master offers 3. The need is marked
 * revocable, so that the master neither keeps room nor preempts for it.
 */
function needsOfIdleStorage(agent: SurveyedAgent, role: string): Need[] {
  const reserved = (all: readonly Resource[] = []) =>
    amountsIn(
      all.filter(
        (each) =>
          serviceReservation(each) && isAllocatableTo(each, role) && !isPersistentVolume(each),
      ),
    )
  const idle = addAmounts(reserved(agent.total_resources), reserved(agent.allocated_resources), -1)
  if (excessOf(idle, noAmounts()) === undefined) return []
  return [{ ...atLeastNothing(idle), role, agentId: idOf(agent), count: 1, revocable: true }]
}

/**
 * The needs for single tasks whose claimed room has not been offered within `OVERDUE_MS`, where a
 * quota may be the cause. Example: a role has 4 cpus left of its limit, and claims agent b. Each
 * time, a whole offer of agent a uses up those 4 cpus, so b is offered only on request.
 */
function overdueClaims(state: PlacementState): Need[] {
  const { decision, surveyor } = state
  return decision.claims.flatMap((claim) => {
    const { want, places } = claim
    const { waiter, role, request } = want
    // Exact needs replace the role's other needs, which would call off a preemption for the role's
    // guarantee. So with a master that preempts, only a role with a limit of its own asks.
    const isCut = state.master.isPreempting ? isLimited(state, role) : isCutByQuotas(state, role)
    if (waiter.group.together || !isOverdue(state, claim) || !isCut) return []
    const home = request.binding?.used ? request.binding : undefined
    const need = exactly(needWithStorage(state, waiter.group, request.template, home), waiter)
    const agents = surveyor.last?.agents.filter((agent) => places.has(idOf(agent))) ?? []
    return agents.flatMap((agent) => [
      ...(home === undefined ? needsOfIdleStorage(agent, role) : []),
      { ...need, agentId: idOf(agent), count: 1 },
    ])
  })
}

/**
 * The needs of a service that waits for agents with fewer of its instances (spread.ts), from the
 * time `asksMs` on.
 */
function awaitedPlaces({ cx, roles }: PlacementState, waiter: Waiter): Need[] {
  const spreading = spreadingOf(waiter, cx.monotonic())
  if (spreading === undefined || cx.monotonic() < spreading.asksMs) return []
  const { group } = waiter
  const { role, version, places } = spreading
  if (!roles.has(role) || !group.pending.some((task) => task.version === version)) return []
  const template = group.template(version)
  const need = needOf(template, group.place, role)
  const kind = exactly({ ...need, disk: (need.disk ?? 0) + newVolumesMb(template) }, waiter)
  return [...places].slice(0, NEEDS_MAX).map(([agentId, count]) => ({ ...kind, agentId, count }))
}

/**
 * The need for an agent that is already chosen. The master preempts nothing for a revocable need,
 * and the class "spare" must not cause a preemption.
 */
function exactly(need: Need, { workload }: Waiter): Need {
  return { ...need, on: {}, roomSelfOrdered: true, ...(workload.rank === 0 && { revocable: true }) }
}

/**
 * The ordinary needs of one waiter: one need for each combination of version, fixed agent and
 * storage. The waiter's `barriers` are the reservations of work ahead in the queue whose room the
 * waiter may not use.
 */
function needsOf(state: PlacementState, waiter: Waiter): Need[] {
  const { roles, data, decision, master } = state
  const { group, workload, wait } = waiter
  const { barriers = [] } = decision.entries.get(wait) ?? {}
  const gangs = barriers.filter(({ want }) => want.waiter.group.together)
  // Work behind a reserving gang of its own top-level role declares nothing, so that the master
  // serves the gang first.
  if (gangs.some(({ want }) => topRoleOf(want.role) === topRoleOf(waiter.role))) return []
  // The master must not preempt for the class "spare", for a gang with `max_per`, or for work that
  // names a region or zone: the freed room might break those rules. Work behind a gang must not
  // cause a preemption either.
  const isSpreadGang = group.together && Object.keys(group.place.max_per).length > 0
  const mustNotPreempt = workload.rank === 0 || isSpreadGang || namesDomain(group.place)
  const neverPreempts = master.isPreempting && (mustNotPreempt || gangs.length > 0)
  // The need excludes agents that are reserved for work ahead, or the master would kill tasks for
  // room that this waiter may not use. Without preemption, only the agents of gangs are excluded.
  const avoided = (master.isPreempting ? barriers : gangs).flatMap(({ places }) => [
    ...places.keys(),
  ])
  const hosts = unsuitedHosts(state, waiter, avoided.length > 0 ? new Set(avoided) : undefined)
  const { host: perHost } = group.place.max_per
  const priority = waiter.isLasting ? Priority.SERVICE : workload.rank > 1 && Priority.PREFERRED_JOB
  if (hosts === undefined && !group.together) return []
  const common = {
    notOn: excludedFor(group, hosts ?? []),
    roomSelfOrdered: true,
    ...(waiter.isLasting && { roomForService: true }),
    ...(group.together && { together: true }),
    ...(group.together && perHost !== undefined && { roomPerAgent: perHost }),
    ...(priority && { roomPriority: priority }),
    ...(neverPreempts && { neverPreempts }),
  }
  const kinds = new Map<string, Need & { count: number }>()
  for (const task of declaredTasks(state, group)) {
    const tie = tieOf(data, group, task)
    if (tie?.problem !== undefined) continue
    const home = task.binding?.used ? task.binding : undefined
    const { version, agentId = home?.agent_id ?? tie?.host?.agent_id } = task
    const key = `${version} ${agentId} ${home?.id}`
    const need = kinds.getOrInsertComputed(key, () => ({
      ...needWithStorage(state, group, group.template(version), home),
      ...common,
      ...(agentId !== undefined && { agentId }),
      count: 0,
    }))
    need.count++
  }
  return [...kinds.values()].filter(({ role = '' }) => roles.has(role))
}

/** The pending tasks of a group that enter the demand. A gang declares all its tasks. */
function declaredTasks({ master }: PlacementState, group: TaskGroup): readonly PendingTask[] {
  const { pending, members, together, place } = group
  if (together) return pending
  const hasData = ({ binding }: PendingTask) => binding?.used === true
  const present = new Set(pending.some(hasData) ? members.map(({ index }) => index) : [])
  // An instance with data is left out while its predecessor still runs. Once the predecessor has
  // ended, the instance is declared, because it may need more than is reserved with its storage.
  const ready =
    present.size === 0
      ? pending
      : pending.filter((each) => !hasData(each) || !present.has(each.index))
  // With `max_per`, each launch may rule out further agents, so only the next task is declared.
  if (Object.keys(place.max_per).length > 0) return ready.slice(0, 1)
  return master.isPreempting ? ready : ready.slice(0, TASKS_MAX)
}

/**
 * What one task needs, including its storage: the volumes that exist, by id, and the disk for the
 * volumes that the task must create. A task with 100 MB of disk and a new volume of 500 MB needs
 * 600 MB.
 * @param home where the instance has its data, if it has any
 */
function needWithStorage(
  { roles, data }: PlacementState,
  group: TaskGroup,
  template: Template,
  home: VolumeBinding | undefined,
): Need {
  const need = needOf(template, group.place, roleOfTask(roles, group.name, template))
  const named = storageOf(group.name, template).flatMap(([name]) => {
    const { binding, size = 0 } = data.namedStorage.get(name) ?? {}
    return binding === undefined ? size : []
  })
  const disk = named.reduce((sum, mb) => sum + mb, (need.disk ?? 0) + newVolumesMb(template, home))
  if (home === undefined) return { ...need, disk }
  const volumes = Object.keys(home.volumes).map((folder) => ({ id: volumeId(home, folder) }))
  return { ...need, disk, volumes }
}

/**
 * By attribute: patterns for the values that the group must avoid. These are the patterns in
 * `not_on`, the values that have reached `max_per`, and `hosts`. With `max_per` 2 for `rack`, and
 * two tasks in the rack r1, r1 is excluded.
 */
function excludedFor(group: TaskGroup, hosts: readonly string[]): Record<string, string[]> {
  const { not_on, max_per } = group.place
  const members = siblingsOf(group)
  const excluded = new Map(Object.entries(not_on).map(([name, pattern]) => [name, [pattern]]))
  for (const [name, most] of Object.entries(max_per)) {
    const counts = SpreadCounts.ofTasks(members)
    const full = [...new Set(members.map(({ places }) => places[name] ?? ''))]
      .filter((value) => counts.withEnding(name, value) >= most)
      .map(literalPattern)
    excluded.getOrInsert(name, []).push(...full)
  }
  if (hosts.length > 0) excluded.getOrInsert('host', []).push(...hosts)
  return Object.fromEntries(excluded)
}

/**
 * Joins equal needs of different groups: needs for 3 and for 2 equal tasks become one need for 5.
 * Each gang remains a need of its own.
 */
function joined(needs: readonly Need[]): Need[] {
  const kinds = new Map<string | number, Need>()
  for (const [at, { count = 1, ...kind }] of needs.entries()) {
    const key = kind.together ? at : JSON.stringify(kind)
    kinds.set(key, { ...kind, count: count + (kinds.get(key)?.count ?? 0) })
  }
  return [...kinds.values()]
}

/**
 * Orders the needs so that one team cannot fill the whole request, which is cut at `NEEDS_MAX`. A
 * role outside all teams counts as a team. If team a has three needs and team b has one, the order
 * is a1, b1, a2, a3.
 */
function roundRobin({ rules }: PlacementState, needs: readonly Need[]): Need[] {
  const counts = new Map<string | undefined, number>()
  const numbered = needs.map((need) => {
    const party = teamOf(rules.known, need.role ?? '') ?? need.role
    const round = counts.get(party) ?? 0
    counts.set(party, round + 1)
    return { need, round }
  })
  return numbered.sort((a, b) => a.round - b.round).map(({ need }) => need)
}

/** What one task needs, without its storage. A port with the number 0 stands for any free port. */
export function needOf(template: Template, place: Place, role: string): Need {
  const { cpus, mem, disk, gpus = 0 } = launchAmounts(template)
  const numbers = wantedPorts(template.ports)
  // The master compares only attributes, and an agent's region or zone need not be an attribute.
  // unsuited.ts covers those two.
  const { region: _, zone: __, ...on } = place.on
  const ports = numbers.filter((number) => number === 0).length
  const publish = numbers.filter((number) => number > 0).map((host) => ({ host, container: host }))
  return { cpus, mem, disk, gpus, role, on, ports, publish }
}
