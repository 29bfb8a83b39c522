/**
 * Finds the hosts of a global service: the active agents that match its `place`. Offers show neither
 * full agents nor those that have left, so the scheduler asks the master again and again.
 */

import { isDeepStrictEqual } from 'node:util'
import { inRanges, portRanges } from '../../../src/resources/index.ts'
import { Constraints, SpreadCounts } from '../../../src/workloads/fit/constraints.ts'
import { type Obstacle, obstacleText } from '../../../src/workloads/fit/obstacles.ts'
import { wantedPorts } from '../../../src/workloads/network.ts'
import type { Template } from '../../../src/workloads/spec.ts'
import { ownStorage } from '../../../src/workloads/storage.ts'
import { roleOfTask } from '../core/roles.ts'
import { type ClusterSurvey, FRESH_MS, idOf, type SurveyedAgent } from '../core/survey.ts'
import { markDirty } from '../core/tables.ts'
import type { TaskRecord } from '../core/task-records.ts'
import { type RemainingOffer, trialRequest } from '../placement/fit.ts'
import { freeAgents } from '../placement/survey.ts'
import { isGlobal } from './global.ts'
import {
  type GlobalHost,
  type Service,
  type Version,
  versionOf,
  versionToLaunch,
} from './service.ts'
import type { ServicesState } from './state.ts'

/** Between two surveys of a small cluster. */
const QUICK_MS = 2000
const QUICK_AGENTS_MAX = 100
/** A survey may still show what an instance had that has just ended. */
const LASTING_MS = 5000

/** An agent that matches, and why the wanted version does not fit there. */
interface Match {
  readonly host: string
  readonly problem: string | undefined
}

/** What the hosts of each service were last computed from. */
const inputs = new WeakMap<Service, readonly unknown[]>()

/** Brings the hosts and the count up to date. Returns whether they changed. */
export function followHosts(state: ServicesState, service: Service, record: string): boolean {
  if (!isGlobal(service)) return service.hosts !== undefined && delete service.hosts
  const { surveyor, cx } = state.placement
  const survey = surveyor.last
  const pauseMs = (survey?.agents.length ?? 0) <= QUICK_AGENTS_MAX ? QUICK_MS : FRESH_MS
  if (!surveyor.isFresh(pauseMs))
    surveyor.read({ notBeforeMs: cx.monotonic() - pauseMs }, () => markDirty(state, record))
  const given = [survey, service.document, versionToLaunch(service)]
  const isKnown =
    service.hosts !== undefined && inputs.get(service)?.every((each, at) => each === given[at])
  // An old survey may be from before the service had any use for it.
  if (survey === undefined || isKnown || !surveyor.isFresh(2 * FRESH_MS)) return false
  inputs.set(service, given)
  const hosts = hostsOf(service, survey, matchesOf(state, service, survey), cx.now())
  const count = hosts.filter(({ away }) => away !== true).length
  if (count === service.count && isDeepStrictEqual(hosts, service.hosts)) return false
  Object.assign(service, { hosts, count })
  return true
}

/** By agent id. */
function matchesOf(
  state: ServicesState,
  service: Service,
  survey: ClusterSurvey,
): Map<string, Match> {
  const { name, document, members, homes = {} } = service
  const { template } = versionOf(service, versionToLaunch(service)) as Version
  const constraints = new Constraints(document.place, state.master.region)
  const own = new Map(members.map((task) => [task.agent_id, task]))
  const agents = new Map(survey.agents.map((agent) => [idOf(agent), agent]))
  const bound = new Set(Object.values(homes).map(({ agent_id }) => agent_id))
  const none = new SpreadCounts([])
  const all = SpreadCounts.ofTasks(members)
  const problemOf = (room: RemainingOffer, id: string) => {
    const task = own.get(id)
    // The survey shows neither what is reserved for an instance, nor revocable resources.
    const hasOwnRoom = (ownStorage(template) !== undefined && bound.has(id)) || task?.borrowed
    const request = trialRequest(template, constraints, task === undefined ? all : none)
    const obstacle =
      (hasOwnRoom ? undefined : room.placementFailure(request)) ??
      portProblem(template, agents.get(id), task)
    return obstacle && obstacleText(obstacle)
  }
  const role = roleOfTask(state.roles, name, template)
  return new Map(
    freeAgents(state, role, service)
      .filter((room) => constraints.broken(room, none) === undefined)
      .map((room) => {
        const { agent_id, hostname } = room.offer
        return [agent_id.value, { host: hostname, problem: problemOf(room, agent_id.value) }]
      }),
  )
}

/** A fixed port that another framework has. */
function portProblem(
  { ports }: Template,
  agent: SurveyedAgent | undefined,
  task: TaskRecord | undefined,
): Obstacle | undefined {
  const ranges = portRanges(agent?.allocated_resources)
  const taken = wantedPorts(ports).find(
    (port) => !Object.values(task?.ports ?? {}).includes(port) && inRanges(ranges, port),
  )
  return taken === undefined ? undefined : { kind: 'port', port: taken }
}

function hostsOf(
  service: Service,
  { agents, inactive }: ClusterSurvey,
  matches: ReadonlyMap<string, Match>,
  nowMs: number,
): GlobalHost[] {
  const before = new Map(service.hosts?.map((host) => [host.agent_id, host]))
  const active = new Set(agents.map(idOf))
  const hosts = new Map<string, GlobalHost>()
  // The instance on an agent that drains, or is cut off, stays. A new master lists no agent at first.
  for (const { index, agent_id, host, state } of service.members) {
    const isAway = inactive.has(agent_id) || state === 'unreachable'
    if (!active.has(agent_id) && !hosts.has(agent_id))
      hosts.set(agent_id, { index, agent_id, host, ...(isAway && { away: true }) })
  }
  for (const [agent_id, index] of indexesOf(service, matches, active)) {
    const { host, problem: reason } = matches.get(agent_id) as Match
    const since_ms = before.get(agent_id)?.unfit?.since_ms ?? nowMs
    const is_lasting = nowMs - since_ms >= LASTING_MS
    const unfit = reason !== undefined && { unfit: { reason, since_ms, is_lasting } }
    hosts.set(agent_id, { index, agent_id, host, ...unfit })
  }
  return [...hosts.values()].sort((a, b) => a.index - b.index)
}

/** By agent id. An agent keeps the number of its instance, and gets the number of its data. */
function indexesOf(
  { hosts = [], members, homes = {} }: Service,
  matches: ReadonlyMap<string, Match>,
  active: ReadonlySet<string>,
): Map<string, number> {
  const indexes = new Map<string, number>()
  const given = new Set<number>()
  const give = ({ agent_id, index }: Pick<GlobalHost, 'agent_id' | 'index'>) => {
    if (!matches.has(agent_id) || indexes.has(agent_id) || given.has(index)) return
    indexes.set(agent_id, index)
    given.add(index)
  }
  const bindings = Object.entries(homes).map(([index, each]) => ({ ...each, index: Number(index) }))
  for (const claim of [...members, ...bindings, ...hosts]) give(claim)
  // The agent has returned with a new id (data/volumes/moved.ts).
  const byHost = new Map([...matches].map(([id, { host }]) => [host, id]))
  for (const { agent_id, host, index } of bindings)
    if (!active.has(agent_id)) give({ agent_id: byHost.get(host) ?? '', index })
  const used = new Set([...members, ...bindings].map(({ index }) => index))
  let index = 0
  for (const agent_id of matches.keys()) {
    while (given.has(index) || used.has(index)) index++
    give({ agent_id, index })
  }
  return indexes
}
