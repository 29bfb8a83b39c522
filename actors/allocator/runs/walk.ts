/**
 * The walk of the share tree for one agent decides which clients get which of the agent's free
 * resources. Usually the first client that wants anything gets everything. A client gets less if it
 * has requests, if quotas or reservations restrict its role, or if it is slow. Of 16 free CPUs, a
 * client that requests 4 gets 4, and the walk goes on with 12.
 *
 * The tree calls `enter` for each role, which computes the role's part: the free resources that
 * reservations allow the role. It then calls `visit` for each client of the role.
 */
import { invariant } from '../../../src/base/invariant.ts'
import { subtract } from '../../../src/resources/index.ts'
import { type Bundle, bundleOf, EMPTY, Trait } from '../bundles/bundle.ts'
import { chop } from '../bundles/chop.ts'
import type { Cluster } from '../cluster.ts'
import {
  isAllocatable,
  reachesAny,
  stripIncapableResources,
  suits,
  usableByRole,
} from '../eligibility/eligibility.ts'
import { refusedUntil } from '../eligibility/filters.ts'
import { besideLent } from '../lending/lent.ts'
import { protectedPart } from '../lending/protected-offers.ts'
import { type Agent, type Client, isSlow, NEVER, type RunInfo } from '../model.ts'
import { charge } from '../quotas/charges.ts'
import { ALL, helpsGuarantee, NOTHING, type Quota, withinLimit } from '../quotas/quota.ts'
import { requestedOf } from '../requests/requests.ts'
import type { Role } from '../shares/roles.ts'
import { END, LEAVE, NEXT, SKIP, type Visitor, type VisitResult } from '../shares/share-tree.ts'
import { isWanted, Tier, tierOf } from './precedence.ts'
import { isSkipped, kindOf } from './skips.ts'

/**
 * A run uses one `Walk` for all its agents. The public fields are the result for the last agent.
 */
export class Walk implements Visitor {
  /**
   * The clients that get resources. The run enters them in the ledger and empties both lists,
   * because a walk must not change the tree.
   */
  readonly takers: Client[] = []
  /** What each of the takers gets. */
  readonly taken: Bundle[] = []
  /** The remaining free resources of the agent. */
  left: Bundle = EMPTY
  /** Monotonic ms at which the first filter that prevented an offer ends. */
  untilMs = 0
  kind = 0

  readonly #cluster: Cluster
  readonly #run: RunInfo
  #agent: Agent | undefined
  /** This is the stage of guarantees, which serves only roles with an unmet guarantee. */
  #toGuarantee = false
  /** The tier that is being served. 0: there are no tiers. */
  #tier = 0
  /** A client has had no turn in this walk, although a general run would have given it one. */
  #hasLeftOut = false
  #role: Role | undefined
  /** The part of `left` that reservations allow the current role. */
  #rolePart: Bundle = EMPTY
  /** Quotas allow the role only some of its part: `#kept` thousandths of each plain resource. */
  #limited = false
  #kept = new Float64Array(8)
  /** Thousandths that the role may have in all: `#kept`, plus reserved and revocable resources. */
  #reach = new Float64Array(8)
  /** The role's part, cut down to `#kept`. Computed when a client first needs it. */
  #chopped: Bundle | undefined
  /** Whether the resources that the role may have reach the cluster's minimum for an offer. */
  #worthwhile = false
  /**
   * If the agent was passed by: clients whose `opened` is at most this value have already had their
   * chance at these resources, and are not asked again. Otherwise `NEVER`.
   */
  #passedBy = NEVER

  constructor(cluster: Cluster, run: RunInfo) {
    this.#cluster = cluster
    this.#run = run
  }

  /** Divides these free resources of the agent. */
  divide(agent: Agent, available: Bundle, toGuarantee: boolean): void {
    const lasts = agent.passedBy !== NEVER && this.#run.queuedMs <= agent.passedByUntilMs
    this.#agent = agent
    this.#toGuarantee = toGuarantee
    this.left = available
    this.#passedBy = lasts && this.#cluster.openedToAll <= agent.passedBy ? agent.passedBy : NEVER
    this.untilMs = this.#passedBy === NEVER ? Number.POSITIVE_INFINITY : agent.passedByUntilMs
    this.#hasLeftOut = false
    if (!toGuarantee && this.#heldBack()) return
    if (this.#cluster.settings.exclusiveOffers) this.#walkTier(agent, 0)
    else this.#walkTiers(agent)
  }

  /**
   * Whether every client had its turn, so that the run may mark the agent as passed by. A run for
   * waiting clients leaves out idle clients, and its stage of guarantees may have left out others.
   */
  get hasAskedAll(): boolean {
    if (this.#run.isGeneral) return true
    const { tree, waiting, quotas } = this.#cluster
    return !this.#hasLeftOut && waiting.size === tree.activeLeaves && !quotas.pending
  }

  #walkTiers(agent: Agent): void {
    const { isGeneral, queuedMs } = this.#run
    if (isWanted(this.#cluster, agent, queuedMs)) this.#walkTier(agent, Tier.WAITING)
    if (isGeneral) this.#walkTier(agent, Tier.UNSERVED)
    if (isGeneral || agent.declinedBy !== undefined) this.#walkTier(agent, Tier.LAST)
  }

  #walkTier(agent: Agent, tier: number): void {
    if (this.left === EMPTY) return
    this.#tier = tier
    this.kind = kindOf(tier, agent, this.#run)
    this.#cluster.tree.walk(this)
  }

  /**
   * Whether the headroom leaves too little of this agent for any offer. Outside the stage of
   * guarantees, the headroom restricts all clients alike. If guarantees lack all free CPUs and all
   * free memory of the cluster, no client needs to be asked.
   */
  #heldBack(): boolean {
    const { quotas, settings } = this.#cluster
    const { millis, plain } = this.left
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

  /** Returns false for a role that may use none of the remaining resources. */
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
    return this.#setRolePart() && (this.#worthwhile || this.#cluster.ownMinimums > 0)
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
   * Whether quotas apply to all remaining resources, and the cluster's minimum to all clients. Only
   * then can a role be ruled out by its quota alone, without a look at its clients.
   */
  get #onlyWithinQuota(): boolean {
    const exempt = this.left.traits & (Trait.RESERVED | Trait.REVOCABLE)
    return exempt === 0 && this.#cluster.ownMinimums === 0
  }

  visit(leaf: number): VisitResult {
    const cluster = this.#cluster
    const client = cluster.clients[leaf]!
    if (isSkipped(cluster, client, this.kind, this.#run)) return SKIP
    if (client.opened <= this.#passedBy) return NEXT
    const tier = this.#tier && tierOf(cluster, client, this.#agent!, this.#run)
    const isLeftOut = tier === Tier.NONE || (tier === this.#tier && this.#awaitsCpus(client))
    this.#hasLeftOut ||= isLeftOut
    if (isLeftOut || tier !== this.#tier) return NEXT
    const offer = this.#offerFor(client)
    if (offer === undefined) return NEXT
    this.#give(client, offer)
    if (this.left === EMPTY) return END
    return this.#setRolePart() ? NEXT : LEAVE
  }

  #give(client: Client, offer: Bundle): void {
    const cluster = this.#cluster
    const { left } = this
    const { quota } = client
    invariant(offer === left || isWithin(offer, left), 'an offer has only free resources')
    invariant(
      quota === undefined || isWithinLimit(offer, quota),
      'no run exceeds the limit of a quota',
    )
    // The quota is charged at once, because the charge restricts the next clients of this walk.
    charge(cluster, this.#agent!, client, offer, 1)
    this.takers.push(client)
    this.taken.push(offer)
    this.left =
      offer === left ? EMPTY : bundleOf(subtract(left.resources, offer.resources), cluster.names)
  }

  /**
   * Whether the client should be left out because other offers have used up the agent's CPUs, or
   * the CPUs that the quotas allow. Say that one client has just got all 4 CPUs and 1 of 16 GB. An
   * offer of the other 15 GB would be declined. Meanwhile it would raise this client's share, so
   * the client would lose its turn when the CPUs come back. General runs do make such offers.
   */
  #awaitsCpus({ requests }: Client): boolean {
    if (this.#run.isGeneral || requests !== undefined) return false
    if (!this.#limited && this.takers.length === 0) return false
    const cpus = this.#cluster.names.number('cpus')
    const { plain, traits } = this.#rolePart
    if ((traits & (Trait.RESERVED | Trait.REVOCABLE)) !== 0) return false
    if (plain[cpus]! > 0) return this.#limited && this.#kept[cpus] === 0
    return this.taken.some((offer) => offer.plain[cpus]! > 0)
  }

  /** The resources that the client would be offered; undefined if none. */
  #offerFor(client: Client): Bundle | undefined {
    const agent = this.#agent!
    const { minimums } = client
    const { minAllocatable } = this.#cluster.settings
    if (!suits(agent, client)) return undefined
    if (minimums === undefined && !this.#worthwhile) return undefined
    if (client.admits !== undefined && !client.admits(agent)) return undefined
    const rolePart = this.#partFor(client)
    const shown = stripIncapableResources(client, rolePart, this.#cluster.names)
    const alreadyChecked = minimums === undefined && shown === this.#rolePart
    if (!alreadyChecked && !isAllocatable(shown, minimums ?? minAllocatable)) return undefined
    const { requests } = client
    const offer = requests ? requestedOf(requests, agent, shown, this.#cluster.names) : shown
    if (offer === EMPTY) return undefined
    if (this.#toGuarantee && !helpsGuarantee(client.quota!, offer.plain)) return undefined
    const untilMs = refusedUntil(client.filters, agent, offer, this.#run.queuedMs)
    if (untilMs === undefined) return offer
    if (untilMs < this.untilMs) this.untilMs = untilMs
    return undefined
  }

  /** Computes the part of the current role. Returns false if that part is empty. */
  #setRolePart(): boolean {
    const { quotas, settings, names } = this.#cluster
    const { path, quota } = this.#role!
    this.#rolePart = usableByRole(this.left, path, this.#toGuarantee, names)
    this.#limited = false
    this.#chopped = undefined
    if (this.#rolePart === EMPTY) return false
    if (quota === undefined && !quotas.pending) {
      this.#worthwhile = isAllocatable(this.#rolePart, settings.minAllocatable)
      return true
    }
    return this.#limitRolePart(quota)
  }

  /** Applies the quotas to the role's part. Returns false if nothing remains. */
  #limitRolePart(quota: Quota | undefined): boolean {
    const { quotas, settings } = this.#cluster
    const { plain, millis, traits } = this.#rolePart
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

  /** Lengthens the vectors when the cluster has got new resource names. */
  #widen(): void {
    const { size } = this.#cluster.names
    if (this.#kept.length >= size) return
    this.#kept = new Float64Array(2 * size)
    this.#reach = new Float64Array(2 * size)
  }

  /**
   * What the client may have of the role's part. A framework is never offered resources that it
   * already has in a lent offer, and a slow client gets only a protected offer within its
   * allowance.
   */
  #partFor(client: Client): Bundle {
    if (!isSlow(client) && client.framework.lentAgents === 0) return this.#choppedRolePart()
    const cluster = this.#cluster
    const agent = this.#agent!
    if (!isSlow(client)) return besideLent(cluster, client, agent, this.#rolePart)
    return protectedPart(cluster, client, agent, this.#rolePart)
  }

  #choppedRolePart(): Bundle {
    if (!this.#limited) return this.#rolePart
    const { names, random } = this.#cluster
    this.#chopped ??= chop(this.#rolePart, this.#kept, names, random)
    return this.#chopped
  }
}

function isWithin({ millis }: Bundle, free: Bundle): boolean {
  return millis.every((amount, name) => amount <= (free.millis[name] ?? 0))
}

function isWithinLimit({ plain }: Bundle, quota: Quota): boolean {
  return plain.every((amount, name) => amount <= withinLimit(quota, name))
}

/** Traits of resources that quotas do not cover. */
const BEYOND_QUOTA = Trait.RESERVED | Trait.REVOCABLE | Trait.UNCOUNTED
