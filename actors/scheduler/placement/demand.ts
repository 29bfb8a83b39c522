/**
 * Tells a master that preempts which tasks wait, in each role. The master ends tasks of other roles
 * for them, so the demand has only those that would use the room.
 * Every master is told about the group that holds offers, so that it does not lend them to others,
 * and about the agents that a service waits for (spread.ts).
 */

import { literalPattern } from '../../../src/base/input/regex.ts'
import type { Need } from '../../../src/framework/index.ts'
import { teamOf } from '../../../src/security/acl/team-shares.ts'
import { SpreadCounts } from '../../../src/workloads/fit/constraints.ts'
import { wantedPorts } from '../../../src/workloads/network.ts'
import { launchAmounts } from '../../../src/workloads/parts.ts'
import type { Place, Template } from '../../../src/workloads/spec.ts'
import { ownStorage, usesStorage } from '../../../src/workloads/storage.ts'
import { storageOf } from '../../../src/workloads/uses.ts'
import { nextTemplateOf, siblingsOf, type TaskGroup } from '../core/groups.ts'
import { rolesOfName } from '../core/roles.ts'
import { tieOf } from '../data/ties.ts'
import { topRoleOf } from './order.ts'
import { spreadingOf } from './spread.ts'
import type { PlacementState, Waiter } from './state.ts'

/** In one request. */
export const NEEDS_MAX = 100

export function stateDemand(state: PlacementState, waiters: readonly Waiter[]): void {
  const { driver, hold, offers } = state
  const { isPreempting } = state.master
  const ofHolder = needsOfHolder(state)
  const places = ofHolder.length > 0 ? [] : waiters.flatMap((each) => awaitedPlaces(state, each))
  const isExact = ofHolder.length + places.length > 0
  if (hold === undefined && !isPreempting && !isExact && state.demand === undefined) return
  const waiting = isPreempting ? waiters.flatMap((each) => needsOf(state, each)) : gangOf(state)
  // Other needs of the same role could take the whole limit again.
  const asking = new Set(places.map(({ role }) => role))
  const others = joined(waiting).filter(({ role }) => !asking.has(role))
  const needs =
    ofHolder.length > 0 ? ofHolder : inTurns(state, [...places, ...others]).slice(0, NEEDS_MAX)
  const demand = JSON.stringify([isExact, needs])
  if (demand === state.demand) return
  state.demand = demand
  // Good placement has to see all agents.
  driver.request(needs, { wholeOffers: !isExact && (isPreempting || needs.length > 0) })
  if (ofHolder.length === 0) return
  const held = [...offers.values()].filter((each) => each.allocation_info?.role === needs[0]?.role)
  for (const { id } of held) offers.delete(id.value)
  driver.decline(held, { refuse_seconds: 0 })
}

/** The tasks for which offers are held. A single large task counts as a gang of one. */
function gangOf({ hold }: PlacementState): Need[] {
  if (hold === undefined || hold.waiter.group.pending.length === 0) return []
  const { group, role } = hold.waiter
  const count = group.together ? group.pending.length : 1
  return [{ ...needOf(nextTemplateOf(group), group.place, role), together: true, count }]
}

/**
 * Held offers count towards a quota. Whole ones can use it up before a gang has all its agents, so
 * a gang that has room asks for exactly that room.
 */
function needsOfHolder({ hold, surveyor }: PlacementState): Need[] {
  const places = hold?.forecast.places
  if (hold === undefined || places === undefined || places.size > NEEDS_MAX) return []
  const { group, role, workload } = hold.waiter
  // The class "spare" must not make the master preempt.
  if (!group.together || workload.rank === 0 || !surveyor.last?.limits.has(topRoleOf(role)))
    return []
  const need = needOf(nextTemplateOf(group), group.place, role)
  return [...places].map(([agentId, count]) => ({ ...need, agentId, count }))
}

/** The room that a service asks for, because it has waited for those agents long enough. */
function awaitedPlaces({ cx, roles }: PlacementState, waiter: Waiter): Need[] {
  const spreading = spreadingOf(waiter, cx.monotonic())
  if (spreading === undefined || cx.monotonic() < spreading.asksMs) return []
  const { group, workload } = waiter
  const { role, version, places } = spreading
  if (!roles.has(role) || !group.pending.some((task) => task.version === version)) return []
  const template = group.template(version)
  const need = needOf(template, group.place, role)
  const disk = Object.values(ownStorage(template) ?? {}).reduce((a, b) => a + b, need.disk ?? 0)
  // The master preempts nothing for revocable resources, as the class "spare" requires.
  const kind = { ...need, disk, on: {}, ...(workload.rank === 0 && { revocable: true }) }
  return [...places].slice(0, NEEDS_MAX).map(([agentId, count]) => ({ ...kind, agentId, count }))
}

function needsOf(state: PlacementState, { group, workload, wait }: Waiter): Need[] {
  const { roles, data } = state
  // The class "spare" takes only what nobody wants, and work behind a gang must not start.
  if (workload.rank === 0 || wait.isBehind || !canDescribePlace(group)) return []
  const { main, storage } = rolesOfName(roles, group.name)
  // An instance with data waits for its own reservation.
  const pending = group.pending.filter(({ binding }) => binding?.used !== true)
  // Each launch may rule out further agents.
  const isLimited = Object.keys(group.place.max_per).length > 0
  const kinds = new Map<string, Need & { count: number }>()
  for (const task of isLimited ? pending.slice(0, 1) : pending) {
    const tie = tieOf(state.data, group, task)
    if (tie?.problem !== undefined) continue
    const { version, agentId = tie?.host?.agent_id } = task
    const key = `${version} ${agentId}`
    const known = kinds.get(key)
    if (known !== undefined) {
      known.count++
      continue
    }
    const template = group.template(version)
    const role = usesStorage(template) ? storage : main
    const need = needOf(template, group.place, role)
    const unplaced = storageOf(group.name, template).flatMap(([name]) => {
      const { binding, size = 0 } = data.namedStorage.get(name) ?? {}
      return binding === undefined ? size : []
    })
    const sizes = [...Object.values(ownStorage(template) ?? {}), ...unplaced]
    kinds.set(key, {
      ...need,
      disk: sizes.reduce((sum, mb) => sum + mb, need.disk ?? 0),
      notOn: excludedFor(group),
      ...(agentId !== undefined && { agentId }),
      ...(group.together && { together: true }),
      count: 1,
    })
  }
  return [...kinds.values()].filter(({ role = '' }) => roles.has(role))
}

/** A request cannot spread a gang, and knows neither regions nor zones. */
function canDescribePlace({ place: { on, not_on, max_per }, together }: TaskGroup): boolean {
  const named = Object.keys({ ...on, ...not_on, ...max_per })
  if (named.includes('region') || named.includes('zone')) return false
  return !together || Object.keys(max_per).length === 0
}

/** Patterns by attribute: the patterns in `not_on`, and the values that have reached `max_per`. */
function excludedFor(group: TaskGroup): Record<string, string[]> {
  const { not_on, max_per } = group.place
  const members = siblingsOf(group)
  const excluded = new Map(Object.entries(not_on).map(([name, pattern]) => [name, [pattern]]))
  for (const [name, most] of Object.entries(max_per)) {
    const counts = SpreadCounts.ofTasks(members)
    const full = [...new Set(members.map(({ places }) => places[name] ?? ''))]
      .filter((value) => counts.withEnding(name, value) >= most)
      .map(literalPattern)
    excluded.set(name, [...(excluded.get(name) ?? []), ...full])
  }
  return Object.fromEntries(excluded)
}

/** Equal tasks of different groups are one need. Each gang stays its own. */
function joined(needs: readonly Need[]): Need[] {
  const kinds = new Map<string | number, Need>()
  for (const [at, { count = 1, ...kind }] of needs.entries()) {
    const key = kind.together ? at : JSON.stringify(kind)
    kinds.set(key, { ...kind, count: count + (kinds.get(key)?.count ?? 0) })
  }
  return [...kinds.values()]
}

/** The first need of each team or other role, then the second, so that none fills the whole request. */
function inTurns({ rules }: PlacementState, needs: readonly Need[]): Need[] {
  const counts = new Map<string | undefined, number>()
  const numbered = needs.map((need) => {
    const party = teamOf(rules.known, need.role ?? '') ?? need.role
    const turn = counts.get(party) ?? 0
    counts.set(party, turn + 1)
    return { need, turn }
  })
  return numbered.sort((a, b) => a.turn - b.turn).map(({ need }) => need)
}

/** What one task needs, without its storage. */
export function needOf(template: Template, place: Place, role: string): Need {
  const { cpus, mem, disk, gpus = 0 } = launchAmounts(template)
  const numbers = wantedPorts(template.ports)
  // The master compares attributes only, and a region or zone need not be one.
  const { region: _, zone: __, ...on } = place.on
  const ports = numbers.filter((number) => number === 0).length
  const publish = numbers.filter((number) => number > 0).map((host) => ({ host, container: host }))
  return { cpus, mem, disk, gpus, role, on, ports, publish }
}
