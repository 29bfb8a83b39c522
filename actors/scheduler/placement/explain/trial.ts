/**
 * Answers "does it fit?" for users, in the reason of a wait and in the warnings about a document. A
 * trial applies the rules of fit.ts to all agents of the survey, and launches nothing. Offers play
 * no part, so the answer does not depend on which agents were offered last.
 */
import type { Resource } from '../../../../protocol/v1/index.ts'
import {
  isAllocatableTo,
  resources,
  subtract,
  unallocate,
} from '../../../../src/resources/index.ts'
import { addAmounts, amountsIn, excessOf } from '../../../../src/workloads/fit/amounts.ts'
import { Constraints, SpreadCounts } from '../../../../src/workloads/fit/constraints.ts'
import { missingFeature } from '../../../../src/workloads/fit/features.ts'
import type { HostObstacle, Metric, Obstacle } from '../../../../src/workloads/fit/obstacles.ts'
import { launchAmounts } from '../../../../src/workloads/parts.ts'
import { ownStorage, usesStorage } from '../../../../src/workloads/storage.ts'
import { rolesOfName } from '../../core/roles.ts'
import { type Core, VACATE_MS } from '../../core/state.ts'
import {
  type ClusterSurvey,
  FRESH_MS,
  idOf,
  OUTDATED_MS,
  type SurveyedAgent,
} from '../../core/survey.ts'
import type { Wanted } from '../../core/workload.ts'
import { bindingIdOf } from '../../data/volumes/bindings.ts'
import { type PlacementRequest, RemainingOffer, shapeOf, trialRequest } from '../fit.ts'
import { type PortsToLeave, portsToLeave } from '../host-ports.ts'
import { foreignUse, wholeOffer } from '../survey.ts'

/** `free`: beside the tasks that run now. `idle`: if the agents ran nothing. */
type View = 'free' | 'idle'

/** The tasks of a service, job or run. `own` is what sets them apart from others of their shape. */
export interface Question extends Wanted {
  readonly name: string
  readonly isSpare: boolean
  readonly own?: Partial<PlacementRequest> | undefined
}

const VACATED: Obstacle = { kind: 'barred', reason: 'is due for maintenance' }

/** With more agents, a survey takes too long to repeat it only in case something has changed. */
const FEW_AGENTS_MAX = 100

const current = new WeakMap<Core['surveyor'], Trials>()

/** Undefined without a survey. Trials take longer in a larger cluster, and are reused for longer. */
export function trialsOf(state: Core): Trials | undefined {
  const { surveyor, cx } = state
  if (surveyor.last !== undefined && current.get(surveyor)?.survey !== surveyor.last) {
    current.set(surveyor, new Trials(state, surveyor.last))
    cx.after('trials', Math.floor(surveyor.last.agents.length / 2), () => current.delete(surveyor))
  }
  return current.get(surveyor)
}

/**
 * Calls `then` once there is a survey that is recent for the size of the cluster: 1 s with 50 agents,
 * and 30 s from 1,500. A user waits meanwhile, so the last survey will do if the master is slow.
 * @param isPlan the user has asked for the warnings, which then are worth a newer survey and more time
 */
export function whenSurveyed({ surveyor, cx }: Core, isPlan: boolean, then: () => void): void {
  const agents = surveyor.last?.agents.length ?? 0
  const usualMs = Math.min(OUTDATED_MS / 2, Math.max(1000, 20 * agents))
  const ageMs = isPlan ? (agents > FEW_AGENTS_MAX ? FRESH_MS / 2 : 0) : usualMs
  if (surveyor.isFresh(ageMs)) return void then()
  const waiting = [then]
  const end = () => waiting.pop()?.()
  // Commands repeat a call that has no answer after 3 s.
  cx.after(`survey ${cx.newId()}`, isPlan ? 2000 : 500, end)
  const isFirst = surveyor.last === undefined
  surveyor.read({ notBeforeMs: cx.monotonic() - ageMs }, (survey) => {
    end()
    // Agents may still be joining a small new cluster, so placement there takes its own survey.
    const isLarge = survey.ok && survey.value.agents.length > FEW_AGENTS_MAX
    if (isFirst && !isPlan && !isLarge) surveyor.expire()
  })
}

export class Trials {
  readonly survey: ClusterSurvey
  readonly #state: Core
  readonly #portsToLeave: PortsToLeave | undefined
  /** By view and role. Most trials look at only a few agents. */
  readonly #rooms = new Map<string, Map<SurveyedAgent, RemainingOffer>>()
  #agents: ReadonlyMap<string, SurveyedAgent> | undefined
  readonly #metrics = new Map<string, Metric | undefined>()

  constructor(state: Core, survey: ClusterSurvey) {
    this.#state = state
    this.survey = survey
    this.#portsToLeave = portsToLeave(state)
  }

  /** Undefined if the tasks fit, or if there is no agent to try. */
  metric(view: View, question: Question): Metric | undefined {
    const { name, template, place, count, isSpare, own } = question
    const { main, storage } = rolesOfName(this.#state.roles, name)
    // Work of the role `*` also takes the offers of the storage role.
    const role = usesStorage(template) || main === '*' ? storage : main
    const constraints = new Constraints(place, this.#state.master.region)
    const more = { isSpare, isTrial: true, ...own }
    const request = trialRequest(template, constraints, new SpreadCounts([]), more)
    const run = () => this.#try(view, role, request, count)
    if (own !== undefined) return run()
    const kind = JSON.stringify([view, role, count, shapeOf(request), ownStorage(template), place])
    return this.#metrics.getOrInsertComputed(kind, run)
  }

  /** Undefined unless it is active. */
  agent(id: string): SurveyedAgent | undefined {
    this.#agents ??= new Map(this.survey.agents.map((agent) => [idOf(agent), agent]))
    return this.#agents.get(id)
  }

  /** All active agents, or only the one with this id. */
  agents(id: string | undefined): readonly SurveyedAgent[] {
    return id === undefined ? this.survey.agents : [this.agent(id) ?? []].flat()
  }

  /** What the role can get on the agent. Other trials share it, so change only a copy. */
  room(view: View, role: string, agent: SurveyedAgent): RemainingOffer {
    const rooms = this.#rooms.getOrInsertComputed(`${view} ${role}`, () => new Map())
    const make = () => (view === 'free' ? this.#freeRoom(agent, role) : idleRoom(agent, role))
    return rooms.getOrInsertComputed(agent, make)
  }

  #try(view: View, role: string, request: PlacementRequest, wanted: number): Metric | undefined {
    const { template, features = [], counts, agentId } = request
    const size = launchAmounts(template)
    const hosts: Array<HostObstacle & { readonly rank: number }> = []
    let placed = 0
    for (const agent of this.agents(agentId)) {
      const shared = this.room(view, role, agent)
      const room = wanted > 1 ? shared.copy() : shared
      const isClosed = view === 'free' && agentId === undefined && this.#isVacated(agent)
      let obstacle = isClosed ? VACATED : room.placementFailure(request)
      while (obstacle === undefined) {
        if (++placed === wanted) return undefined
        counts.add(room.take(request).places)
        obstacle = room.placementFailure(request)
      }
      // Offers do not say why a feature is missing.
      if (obstacle.kind === 'feature')
        obstacle = missingFeature(agent.agent_info, features) ?? obstacle
      const isSmall = excessOf(size, amountsIn(agent.total_resources ?? [])) !== undefined
      const isBusy = obstacle.kind === 'amounts' && !isSmall
      const { hostname } = room.offer
      const rank = Number(isSmall) - Number(isBusy)
      hosts.push({ host: hostname, obstacle, isBusy, rank })
    }
    hosts.sort((a, b) => a.rank - b.rank || (a.host < b.host ? -1 : 1))
    return hosts.length > 0 ? { wanted, placed, hosts } : undefined
  }

  #isVacated(agent: SurveyedAgent): boolean {
    const beginMs = this.#state.maintenance.get(idOf(agent))
    return beginMs !== undefined && beginMs - this.#state.cx.now() <= VACATE_MS
  }

  #freeRoom(agent: SurveyedAgent, role: string): RemainingOffer {
    const { total_resources = [], allocated_resources = [] } = agent
    // The books count neither these, nor the resources of other frameworks.
    const used = allocated_resources.filter(({ name, revocable }) => name === 'ports' || revocable)
    const left = subtract(resources(total_resources), unallocate(resources(used)))
    const room = roomOf(agent, role, left, this.#portsToLeave)
    const own = this.#state.books.byAgent.get(idOf(agent))
    const ports = [...(own?.tasks ?? [])].flatMap(({ task }) => Object.values(task.ports))
    room.occupy(addAmounts(foreignUse(agent, this.survey, role), own?.used ?? {}), ports)
    return room
  }
}

/** What is reserved for storage counts as free, because the tasks in question may be its owners. */
function idleRoom(agent: SurveyedAgent, role: string): RemainingOffer {
  const released = (agent.total_resources ?? []).map((each) => {
    const { disk, shared, reservations = [], ...plain } = each
    if (bindingIdOf(each) !== undefined) return plain
    return disk?.persistence === undefined ? each : { ...plain, reservations }
  })
  return roomOf(agent, role, resources(released))
}

function roomOf(agent: SurveyedAgent, role: string, all: Iterable<Resource>, ports?: PortsToLeave) {
  const usable = [...all].filter((each) => isAllocatableTo(each, role))
  const offer = { ...wholeOffer(agent, role), resources: usable, allocation_info: { role } }
  return new RemainingOffer(offer, ports)
}
