/**
 * One allocation run. It gives the free resources of each agent to the next client that can use
 * them. The first stage satisfies unmet guarantees, the second follows fair shares. Offers are
 * coarse-grained: usually one framework gets all remaining resources of an agent.
 */
import type { Share } from '../../protocol/allocator.ts'
import { add, filter, isShared, none, type Resources, subtract } from '../../src/resources/index.ts'
import { type Bundle, bundleOf, EMPTY, Trait } from './bundle.ts'
import { chop } from './chop.ts'
import type { Cluster } from './cluster.ts'
import {
  isAllocatable,
  portionOf,
  reachesAny,
  stripIncapableResources,
  suits,
} from './eligibility.ts'
import { refusedUntil } from './filters.ts'
import { availableOf, enter } from './ledger.ts'
import { besideLent, hasOnlyScraps } from './lending/lent.ts'
import { makeLentOffer } from './lending/lent-offers.ts'
import { hasRoom, noteProtectedOffer, protectedPart } from './lending/protected-offers.ts'
import { exclusiveMsOf } from './lending/standing.ts'
import { type Agent, type Client, isSlow, NEVER, takesOffers, wantsMore } from './model.ts'
import {
  isDemandMet,
  isEager,
  isFresh,
  isWanted,
  noteOffer,
  type Occasion,
  Tier,
  tierOf,
} from './precedence.ts'
import { changeOffers } from './preemption/demand.ts'
import { unclaimed } from './preemption/rooms.ts'
import { ALL, helpsGuarantee, NOTHING, type Quota } from './quota.ts'
import { charge } from './quota-accounts.ts'
import { addOffered, requestedOf } from './requests.ts'
import type { Role } from './roles.ts'
import { END, LEAVE, NEXT, SKIP, type Verdict, type Visitor } from './share-tree.ts'

export interface Stage {
  /** Returns false if it has skipped the agent. */
  serve(agent: Agent): boolean
  /** Whether the remaining agents can be left out. */
  readonly isComplete?: (() => boolean) | undefined
}

export class Run implements Visitor, Occasion {
  readonly queuedMs: number
  readonly number: number
  readonly isGeneral: boolean
  /** Where protected offers replace lent ones. The master must rescind those first. */
  readonly replaced: Array<{ readonly agent: Agent; readonly client: Client }> = []
  /** The kind of the current walk: its tier, and whether the agent has just freed resources. */
  kind = 0
  readonly #cluster: Cluster
  /** The value of `Cluster.openings` at the start. */
  readonly #openings: number
  #shares: Share[] = []
  /** Copies of shared volumes that this run has offered. The next run offers further copies. */
  readonly #offeredShared = new Map<Agent, Resources>()
  /** Monotonic ms at which the first filter that prevented an allocation for a guarantee ends. */
  readonly #guaranteeUntilMs = new Map<Agent, number>()

  // State of the walk for the current agent.
  #agent: Agent | undefined
  #toGuarantee = false
  /** The tier that is being served. 0: there are no tiers. */
  #tier = 0
  /** The other tiers in which the walk has met clients. */
  #otherTiers = 0
  /** By kind of walk: the tiers of the clients that the tree skips. */
  readonly #skippedTiers = new Int32Array(8)
  /** The remaining free resources of the agent. */
  #left: Bundle = EMPTY
  #role: Role | undefined
  /** The part of them that reservations allow the current role. */
  #portion: Bundle = EMPTY
  /** Quotas allow the role only a part of its plain resources: `#kept` thousandths of each name. */
  #limited = false
  #kept = new Float64Array(8)
  /** The limited plain resources plus the rest of the portion. */
  #reach = new Float64Array(8)
  /** The portion after the limit is applied. Computed when a client first needs it. */
  #chopped: Bundle | undefined
  /** Whether the role's portion meets the cluster's minimums. */
  #worthwhile = false
  /** Clients that were last opened at or before this value can be skipped. */
  #passedBy = NEVER
  /** Monotonic ms at which the first filter that prevented an offer ends. */
  #untilMs = 0
  /**
   * The clients that get resources. They are entered in the ledger after the walk, because a walk
   * must not change the tree.
   */
  readonly #takers: Client[] = []
  readonly #taken: Bundle[] = []

  /** `queuedMs`: when the run was requested. Filters that had not ended by then still apply. */
  constructor(cluster: Cluster, queuedMs: number, isGeneral = true) {
    this.isGeneral = isGeneral
    this.#cluster = cluster
    this.queuedMs = queuedMs
    this.number = ++cluster.runs
    this.#openings = cluster.openings
    this.resume()
  }

  /** Must be called before each slice, because the clients may have changed since the last. */
  resume(): void {
    this.#cluster.tree.forgetSkips()
    this.#skippedTiers.fill(0)
  }

  /** Returns the shares allocated since the last call. */
  take(): Share[] {
    const shares = this.#shares
    this.#shares = []
    return shares
  }

  /** Number of shares that `take` would return. */
  get made(): number {
    return this.#shares.length
  }

  /** The stages of this run, in order. */
  stages(coversAll: boolean): Stage[] {
    const cluster = this.#cluster
    const { quotas, lending } = cluster
    const isComplete = coversAll && !this.isGeneral ? () => isDemandMet(cluster) : undefined
    const stages: Stage[] = [{ serve: (agent) => this.allocate(agent), isComplete }]
    if (quotas.pending) stages.unshift({ serve: (agent) => this.guarantee(agent), isComplete })
    // Lent offers take nothing from others, so they come first. But protected offers are better.
    for (const client of lending.slow) {
      if (client.standing === 'stalled') continue
      if (!takesOffers(client) || !(this.isGeneral || client.askedRun === this.number)) continue
      const stage = {
        serve: (agent: Agent) => this.#offerLent(agent, client),
        isComplete: () => !wantsMore(client),
      }
      if (hasRoom(client)) stages.push(stage)
      else stages.unshift(stage)
    }
    return stages
  }

  /** Before all stages: gives a client the room that a preemption has made for it. */
  grant(agent: Agent, client: Client, bundle: Bundle, exclusiveMs?: number): void {
    agent.run = this.number
    charge(this.#cluster, agent, client, bundle, 1)
    this.#allot(agent, client, bundle, exclusiveMs)
  }

  /**
   * Whether the agent has nothing to offer in this run. That is true of most agents of a busy
   * cluster, so it reads little of each.
   */
  #skips(agent: Agent): boolean {
    const { tree, openings } = this.#cluster
    if (tree.idle || agent.available === EMPTY) return true
    if (!agent.active || !agent.listed || agent.gone) return true
    return agent.passedBy === openings && this.queuedMs <= agent.passedByUntilMs
  }

  /** The first stage: gives the free resources of one agent to clients with unmet guarantees. */
  guarantee(agent: Agent): boolean {
    if (!this.#cluster.quotas.pending || this.#skips(agent)) return false
    this.#walk(agent, true)
    return true
  }

  /** The second stage: gives the free resources of one agent to the next client. */
  allocate(agent: Agent): boolean {
    if (this.#skips(agent)) return false
    this.#walk(agent, false)
    return true
  }

  #offerLent(agent: Agent, client: Client): boolean {
    if (!agent.active || !agent.listed || agent.gone || agent.available === EMPTY) return false
    const offer = makeLentOffer(this.#cluster, client, agent, this.queuedMs)
    if (offer !== EMPTY) this.#shares.push({ ...shareOf(agent, client, offer), lent: true })
    return true
  }

  #walk(agent: Agent, toGuarantee: boolean): void {
    const cluster = this.#cluster
    const lasts = agent.passedBy !== NEVER && this.queuedMs <= agent.passedByUntilMs
    const isClaimed = cluster.preemption?.rooms.has(agent) === true
    const free = isClaimed ? unclaimed(cluster, agent) : availableOf(cluster, agent)
    const shared = this.#offeredShared.get(agent)
    const available =
      shared === undefined ? free : bundleOf(subtract(free.resources, shared), cluster.names)
    if (available === EMPTY) return
    agent.run = this.number
    this.#agent = agent
    this.#toGuarantee = toGuarantee
    this.#left = available
    this.#passedBy = lasts && cluster.openedToAll <= agent.passedBy ? agent.passedBy : NEVER
    this.#untilMs = this.#passedBy === NEVER ? Number.POSITIVE_INFINITY : agent.passedByUntilMs
    this.#otherTiers = 0
    if (toGuarantee || !this.#heldBack()) this.#walkTiers(agent)
    if (toGuarantee && this.#untilMs < Number.POSITIVE_INFINITY) {
      this.#guaranteeUntilMs.set(agent, this.#untilMs)
    }
    if (this.#takers.length > 0) this.#book(agent, isClaimed)
    else if (!toGuarantee && shared === undefined && !isClaimed && this.#hasAskedAll) {
      agent.passedBy = this.#openings
      agent.passedByUntilMs = Math.min(
        this.#untilMs,
        this.#guaranteeUntilMs.get(agent) ?? Number.POSITIVE_INFINITY,
      )
    }
  }

  #walkTiers(agent: Agent): void {
    const cluster = this.#cluster
    if (cluster.settings.exclusiveOffers) this.#tier = 0
    else this.#tier = isWanted(cluster, agent, this.queuedMs) ? Tier.WAITING : Tier.UNSERVED
    this.#walkTier(agent)
    while (this.#left !== EMPTY && this.#tier > 0 && this.#tier < Tier.LAST) {
      this.#tier <<= 1
      if ((this.#otherTiers & this.#tier) !== 0) this.#walkTier(agent)
    }
  }

  #walkTier(agent: Agent): void {
    this.kind = 2 * Math.min(this.#tier, 3) + Number(isFresh(agent, this.queuedMs))
    this.#cluster.tree.walk(this)
    this.#otherTiers |= this.#skippedTiers[this.kind]!
  }

  /** Whether no client was left out for its tier. The stage of guarantees may have left some out. */
  get #hasAskedAll(): boolean {
    if (this.isGeneral) return true
    return (this.#otherTiers & Tier.NONE) === 0 && !this.#cluster.quotas.pending
  }

  /**
   * Outside the guarantee stage, the headroom leaves the same part of the agent to every client. If
   * that part is below the minimum for an offer, all clients can be skipped.
   */
  #heldBack(): boolean {
    const { quotas, settings } = this.#cluster
    const { millis, plain } = this.#left
    if (!quotas.pending || settings.minAllocatable.length === 0 || !this.#onlyWithinQuota)
      return false
    this.#widen()
    for (let i = 0; i < millis.length; i++) {
      const free = Math.min(plain[i]!, Math.max(0, quotas.surplus(i)))
      this.#reach[i] = millis[i]! - plain[i]! + free
    }
    this.#reach.fill(0, millis.length)
    return !reachesAny(this.#reach, settings.minAllocatable)
  }

  /** Skips roles that may use none of the remaining resources. */
  enter(node: number): boolean {
    const { roles } = this.#cluster
    const members = roles.atMembers(node)
    const role = members ?? roles.at(node)!
    if (role.opened <= this.#passedBy) return false
    if (this.#toGuarantee && !role.quota?.unmet) return false
    if (role.quota?.exhausted && this.#onlyWithinQuota) return false
    if (members === undefined) return true
    if (this.#agent!.profile.flatRolesOnly && members.parent !== undefined) return false
    this.#role = members
    return this.#setPortion()
  }

  get selective(): boolean {
    return this.#passedBy !== NEVER
  }

  ignores(node: number): boolean {
    const { clients, roles } = this.#cluster
    const who = clients[node] ?? roles.atMembers(node) ?? roles.at(node)
    return who!.opened <= this.#passedBy
  }

  /**
   * Whether quotas apply to all remaining resources, and the cluster's minimum to all frameworks.
   */
  get #onlyWithinQuota(): boolean {
    const exempt = this.#left.traits & (Trait.RESERVED | Trait.REVOCABLE)
    return exempt === 0 && this.#cluster.ownMinimums === 0
  }

  visit(leaf: number): Verdict {
    const client = this.#cluster.clients[leaf]!
    if (!wantsMore(client) || (isSlow(client) && !hasRoom(client))) return SKIP
    if (client.opened <= this.#passedBy) return NEXT
    const tier = this.#tier && tierOf(this.#cluster, client, this.#agent!, this)
    if (tier !== this.#tier) {
      this.#otherTiers |= tier
      if (isEager(client, this.#agent!, this.queuedMs)) return NEXT
      // The tier of an idle client is the same for all agents.
      this.#skippedTiers[this.kind]! |= tier
      return SKIP
    }
    if (this.#awaitsQuota(client)) {
      this.#otherTiers |= Tier.NONE
      return NEXT
    }
    const offer = this.#offerFor(client)
    if (offer === undefined) return NEXT
    // Charged at once, because it limits the next clients of this walk.
    charge(this.#cluster, this.#agent!, client, offer, 1)
    this.#takers.push(client)
    this.#taken.push(offer)
    this.#left =
      offer === this.#left
        ? EMPTY
        : bundleOf(subtract(this.#left.resources, offer.resources), this.#cluster.names)
    if (this.#left === EMPTY) return END
    return this.#setPortion() ? NEXT : LEAVE
  }

  /**
   * Whether other offers have used up the CPUs that the quotas allow. The client would decline the rest
   * of the agent, and then not be offered all of it when those offers come back.
   */
  #awaitsQuota({ requests }: Client): boolean {
    if (this.isGeneral || !this.#limited || requests !== undefined) return false
    const cpus = this.#cluster.names.number('cpus')
    const { plain, traits } = this.#portion
    const isExempt = (traits & (Trait.RESERVED | Trait.REVOCABLE)) !== 0
    return !isExempt && plain[cpus]! > 0 && this.#kept[cpus] === 0
  }

  /** The part of the role's portion that the client would be offered; undefined if none. */
  #offerFor(client: Client): Bundle | undefined {
    const agent = this.#agent!
    const { minimums } = client
    const { minAllocatable } = this.#cluster.settings
    if (!suits(agent, client)) return undefined
    if (minimums === undefined && !this.#worthwhile) return undefined
    if (client.admits !== undefined && !client.admits(agent)) return undefined
    const portion = this.#portionFor(client)
    const shown = stripIncapableResources(client, portion, this.#cluster.names)
    const alreadyChecked = minimums === undefined && shown === this.#portion
    if (!alreadyChecked && !isAllocatable(shown, minimums ?? minAllocatable)) return undefined
    const { requests } = client
    const offer = requests ? requestedOf(requests, agent, shown, this.#cluster.names) : shown
    if (offer === EMPTY) return undefined
    if (this.#toGuarantee && !helpsGuarantee(client.quota!, offer.plain)) return undefined
    const untilMs = refusedUntil(client.filters, agent, offer, this.queuedMs)
    if (untilMs === undefined) return offer
    if (untilMs < this.#untilMs) this.#untilMs = untilMs
    return undefined
  }

  /** Computes the portion of the current role. Returns false if it is empty. */
  #setPortion(): boolean {
    const { quotas, settings, names } = this.#cluster
    const { path, quota } = this.#role!
    this.#portion = portionOf(this.#left, path, this.#toGuarantee, names)
    this.#limited = false
    this.#chopped = undefined
    if (this.#portion === EMPTY) return false
    if (quota === undefined && !quotas.pending) {
      this.#worthwhile = isAllocatable(this.#portion, settings.minAllocatable)
      return true
    }
    return this.#limitPortion(quota)
  }

  /** Applies quotas to the portion. Returns false if nothing remains. */
  #limitPortion(quota: Quota | undefined): boolean {
    const { quotas, settings } = this.#cluster
    const { plain, millis, traits } = this.#portion
    this.#widen()
    const allowed = quotas.allow(quota, plain, this.#toGuarantee, this.#kept)
    if (allowed === NOTHING && (this.#toGuarantee || (traits & BEYOND_QUOTA) === 0)) return false
    this.#limited = allowed !== ALL
    for (let i = 0; i < millis.length; i++) {
      this.#reach[i] = millis[i]! - plain[i]! + this.#kept[i]!
    }
    this.#reach.fill(0, millis.length)
    const { minAllocatable } = settings
    this.#worthwhile = minAllocatable.length === 0 || reachesAny(this.#reach, minAllocatable)
    return true
  }

  /** Makes room for new resource names. */
  #widen(): void {
    const { size } = this.#cluster.names
    if (this.#kept.length >= size) return
    this.#kept = new Float64Array(2 * size)
    this.#reach = new Float64Array(2 * size)
  }

  #portionFor(client: Client): Bundle {
    if (!isSlow(client) && client.framework.lentAgents === 0) return this.#choppedPortion()
    const cluster = this.#cluster
    const agent = this.#agent!
    if (!isSlow(client)) return besideLent(cluster, client, agent, this.#portion)
    const replacesLent = hasOnlyScraps(cluster, client, agent)
    const free = besideLent(cluster, client, agent, this.#portion, replacesLent)
    return protectedPart(cluster, client, agent, free, this.queuedMs)
  }

  #choppedPortion(): Bundle {
    if (!this.#limited) return this.#portion
    const { names, random } = this.#cluster
    this.#chopped ??= chop(this.#portion, this.#kept, names, random)
    return this.#chopped
  }

  #book(agent: Agent, isClaimed: boolean): void {
    const takers = this.#takers
    const { passedBy } = agent
    for (let i = 0; i < takers.length; i++) {
      const client = takers[i]!
      noteOffer(this.#cluster, client, agent, this)
      this.#allot(agent, client, this.#taken[i]!, exclusiveMsOf(client))
      if (isSlow(client)) this.#protect(agent, client, this.#taken[i]!)
    }
    // No need to recompute this, except for shared volumes, which stay available.
    if (this.#left === EMPTY && !isClaimed && (agent.total.traits & Trait.SHARED) === 0) {
      agent.available = EMPTY
      agent.emptied = takers.length === 1 ? this.#taken[0] : undefined
      agent.emptiedPassedBy = passedBy
    }
    // Setting the length would free their memory, which the next agent needs again.
    while (takers.pop() !== undefined) this.#taken.pop()
  }

  #protect(agent: Agent, client: Client, offer: Bundle): void {
    if (hasOnlyScraps(this.#cluster, client, agent)) this.replaced.push({ agent, client })
    noteProtectedOffer(this.#cluster, client, agent, offer, this.queuedMs)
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
    // Frozen, so messages carry it without a copy.
    resources: bundle.resources as Resources & Share['resources'],
  }
}

/** Traits of resources that quotas do not cover. */
const BEYOND_QUOTA = Trait.RESERVED | Trait.REVOCABLE | Trait.UNCOUNTED
