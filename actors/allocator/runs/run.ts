/**
 * One allocation run. A run is a list of stages, and each stage visits agents one by one. For each
 * agent, a walk of the share tree (walk.ts) chooses the clients, and the run enters their offers in
 * the ledger. The stages are:
 * - lent offers for slow clients that may have no further protected offer,
 * - exclusive offers for roles with unmet guarantees,
 * - exclusive offers in the order of shares,
 * - lent offers for the other slow clients.
 *
 * triggers.ts decides when a run starts, and executes it in slices.
 */
import type { Share } from '../../../protocol/allocator/index.ts'
import {
  add,
  filter,
  isShared,
  none,
  type Resources,
  subtract,
} from '../../../src/resources/index.ts'
import { deepFreeze } from '../../../src/runtime/index.ts'
import { type Bundle, bundleOf, EMPTY, Trait } from '../bundles/bundle.ts'
import { type Cluster, setAvailable } from '../cluster.ts'
import { availableOf, enter } from '../ledger/ledger.ts'
import { makeLentOffer } from '../lending/lent-offers.ts'
import { isBelowAllowance, noteProtectedOffer } from '../lending/protected-offers.ts'
import { exclusiveMsOf } from '../lending/standing.ts'
import { type Agent, type Client, isSlow, type RunInfo, takesOffers, wantsMore } from '../model.ts'
import { changeOffers } from '../preemption/offers.ts'
import { freeBesidePlans } from '../preemption/rooms.ts'
import { charge } from '../quotas/charges.ts'
import { addOffered } from '../requests/requests.ts'
import { type Coverage, lendingOrder, orderOf } from './order.ts'
import { isDemandMet, noteOffer } from './precedence.ts'
import { wakeForRun, wakeSlow } from './skips.ts'
import { Walk } from './walk.ts'

/** One pass of a run over its agents, such as the pass for unmet guarantees. */
export interface Stage {
  /** The agents that the stage has not served yet. */
  readonly agents: Iterator<Agent>
  /** Makes the offers of one agent. Returns false if the agent was skipped at almost no cost. */
  serve(agent: Agent): boolean
  /** Whether the remaining agents can be left out. */
  readonly isComplete?: (() => boolean) | undefined
}

/** One pass of the allocator over agents, which makes offers. */
export class Run implements RunInfo {
  readonly queuedMs: number
  readonly number: number
  readonly isGeneral: boolean
  readonly #cluster: Cluster
  readonly #walk: Walk
  /** The value of `Cluster.openings` at the start. */
  readonly #openings: number
  #shares: Share[] = []
  /**
   * Shared volumes stay free while they are in use. This run offers each only once, and notes it
   * here.
   */
  readonly #offeredShared = new Map<Agent, Resources>()
  /** By agent: when the first filter ends that prevented an offer for a guarantee. */
  readonly #guaranteeUntilMs = new Map<Agent, number>()

  /** `queuedMs`: when the run was requested. Filters that had not ended by then still apply. */
  constructor(cluster: Cluster, queuedMs: number, isGeneral = true) {
    this.isGeneral = isGeneral
    this.#cluster = cluster
    this.queuedMs = queuedMs
    this.number = ++cluster.runs
    this.#openings = cluster.openings
    this.#walk = new Walk(cluster, this)
    wakeForRun(cluster, this)
    this.resume()
  }

  /**
   * Must be called before each slice, because the clients may have changed since the last slice.
   */
  resume(): void {
    wakeSlow(this.#cluster)
  }

  /** Returns the allocations that the run has made since the last call, one for each offer. */
  take(): Share[] {
    const shares = this.#shares
    this.#shares = []
    return shares
  }

  /** Number of allocations that `take` would return. */
  get made(): number {
    return this.#shares.length
  }

  /** The stages of this run, in order. The stages of earlier runs become invalid. */
  stages(coverage: Coverage): Stage[] {
    const cluster = this.#cluster
    const { tree, quotas, lending, candidates } = cluster
    candidates.update((agent) => availableOf(cluster, agent))
    if (tree.isEmpty) return []
    const isComplete = coverage.isAll && !this.isGeneral ? () => isDemandMet(cluster) : undefined
    const stageOf = (serve: Stage['serve']) => ({
      agents: orderOf(cluster, coverage, this),
      serve,
      isComplete,
    })
    const stages: Stage[] = [stageOf((agent) => this.allocate(agent))]
    if (quotas.pending) stages.unshift(stageOf((agent) => this.guarantee(agent)))
    // Lent offers take nothing from other clients, so they come first, while the resources are
    // still free. But a client that may get protected offers should get those, so its lent offers
    // come last.
    for (const client of lending.slow) {
      if (!takesOffers(client)) continue
      if (!this.isGeneral && client.askedRun !== this.number) continue
      const stage = {
        agents: lendingOrder(cluster, coverage, client, this),
        serve: (agent: Agent) => this.#offerLent(agent, client),
        isComplete: () => !wantsMore(client),
      }
      if (isBelowAllowance(client)) stages.push(stage)
      else stages.unshift(stage)
    }
    return stages
  }

  /**
   * Before all stages: offers a client the room that a preemption or a nomination has made for it.
   */
  offerRoom(agent: Agent, client: Client, bundle: Bundle, exclusiveMs?: number): void {
    agent.run = this.number
    charge(this.#cluster, agent, client, bundle, 1)
    this.#allot(agent, client, bundle, exclusiveMs)
    this.#cluster.tree.wake(client.leaf)
  }

  /**
   * Whether the agent has nothing to offer in this run. That is true of most agents of a busy
   * cluster, so this check reads only a few fields. An agent that was passed by is skipped if no
   * client has become eligible for more since, and no filter has ended.
   */
  #skips(agent: Agent): boolean {
    const { tree, openings } = this.#cluster
    if (tree.isEmpty || agent.available === EMPTY) return true
    if (!agent.active || !agent.listed || agent.gone) return true
    return agent.passedBy === openings && this.queuedMs <= agent.passedByUntilMs
  }

  /** The stage of guarantees: gives the agent's free resources to clients with unmet guarantees. */
  guarantee(agent: Agent): boolean {
    if (!this.#cluster.quotas.pending || this.#skips(agent)) return false
    this.#serve(agent, true)
    return true
  }

  /** The stage of shares: gives the agent's free resources to the next clients in the order. */
  allocate(agent: Agent): boolean {
    if (this.#skips(agent)) return false
    this.#serve(agent, false)
    return true
  }

  #offerLent(agent: Agent, client: Client): boolean {
    if (!agent.active || !agent.listed || agent.gone || agent.available === EMPTY) return false
    const offer = makeLentOffer(this.#cluster, client, agent, this.queuedMs)
    if (offer !== EMPTY) this.#shares.push({ ...shareOf(agent, client, offer), lent: true })
    return true
  }

  /**
   * Divides the agent's free resources, except those that plans of preemption need. If no client
   * takes anything, the agent is marked as passed by, but only if all clients were asked about all
   * of its free resources.
   */
  #serve(agent: Agent, toGuarantee: boolean): void {
    const cluster = this.#cluster
    const walk = this.#walk
    const hasPlans = cluster.preemption?.rooms.has(agent) === true
    const free = hasPlans ? freeBesidePlans(cluster, agent) : availableOf(cluster, agent)
    const shared = this.#offeredShared.size === 0 ? undefined : this.#offeredShared.get(agent)
    const available =
      shared === undefined ? free : bundleOf(subtract(free.resources, shared), cluster.names)
    if (available === EMPTY) return
    agent.run = this.number
    walk.divide(agent, available, toGuarantee)
    if (toGuarantee && walk.untilMs < Number.POSITIVE_INFINITY) {
      this.#guaranteeUntilMs.set(agent, walk.untilMs)
    }
    if (walk.takers.length > 0) this.#book(agent, hasPlans)
    else if (!toGuarantee && shared === undefined && !hasPlans && walk.hasAskedAll) {
      agent.passedBy = this.#openings
      agent.passedByUntilMs = Math.min(
        walk.untilMs,
        this.#guaranteeUntilMs.get(agent) ?? Number.POSITIVE_INFINITY,
      )
    }
  }

  /** Enters the offers that the walk has chosen in the ledger. */
  #book(agent: Agent, hasPlans: boolean): void {
    const { takers, taken, left } = this.#walk
    const { passedBy } = agent
    for (let i = 0; i < takers.length; i++) {
      const client = takers[i]!
      noteOffer(this.#cluster, client, agent, this)
      this.#allot(agent, client, taken[i]!, exclusiveMsOf(client))
      if (isSlow(client)) noteProtectedOffer(this.#cluster, client, agent, taken[i]!, this.queuedMs)
    }
    // Nothing is left, so the free resources need no computation. Shared volumes would stay free.
    if (left === EMPTY && !hasPlans && (agent.total.traits & Trait.SHARED) === 0) {
      setAvailable(this.#cluster, agent, EMPTY)
      agent.emptied = takers.length === 1 ? taken[0] : undefined
      agent.emptiedPassedBy = passedBy
    }
    // Setting the length to 0 would free the lists' memory, which the next agent needs again.
    while (takers.pop() !== undefined) taken.pop()
  }

  #allot(agent: Agent, client: Client, bundle: Bundle, exclusiveMs: number | undefined): void {
    const { preemption } = this.#cluster
    enter(this.#cluster, agent, client, bundle, this.number)
    addOffered(client, agent, bundle)
    if (preemption !== undefined) changeOffers(preemption, client, agent, bundle, 1)
    if ((bundle.traits & Trait.SHARED) !== 0) this.#addOfferedShared(agent, bundle)
    const share = shareOf(agent, client, bundle)
    this.#shares.push(exclusiveMs === undefined ? share : { ...share, exclusive_ms: exclusiveMs })
  }

  #addOfferedShared(agent: Agent, { resources }: Bundle): void {
    const before = this.#offeredShared.get(agent) ?? none
    this.#offeredShared.set(agent, add(before, filter(resources, isShared)))
  }
}

function shareOf(agent: Agent, client: Client, bundle: Bundle): Share {
  return {
    framework_id: client.framework.id,
    role: client.role,
    agent_id: agent.id,
    agent_slot: agent.slot,
    // Frozen, so that messages carry the resources without a copy.
    resources: deepFreeze(bundle.resources) as Resources & Share['resources'],
  }
}
