/**
 * The projection says what each role will use once the planned preemptions have happened. From that
 * follows what a role is owed, and whether a role may lose a task. A review starts from the present
 * ledger, without pending offers, and enters each room and each victim that it plans.
 *
 * A waiting role is judged with the room that is promised to it. A victim's role is judged only by
 * the tasks that it runs. So no role falls below its guarantee or share if a framework does not use
 * its room.
 *
 * For example, two roles of equal weight share 10 CPUs. `a` uses all of them, and `b` waits with
 * tasks of 1 CPU. `b` may preempt 5 tasks. A sixth would put `a` below its fair share. Amounts are
 * millis.
 */

import { EMPTY } from '../bundles/bundle.ts'
import type { Cluster } from '../cluster.ts'
import type { Client, Need } from '../model.ts'
import type { Quota } from '../quotas/quota.ts'
import type { Demand } from '../requests/demand.ts'
import { NOWHERE, ROOT } from '../shares/share-tree.ts'
import type { Amounts, Preemptible, Preemption } from './state.ts'

/** What entitles waiting tasks to the resources of others: their role's guarantee, or its share. */
export type Basis = 'guarantee' | 'share'

/**
 * A role with its subroles, or the role's own frameworks together, as in the share tree. Single
 * frameworks have no branch, because frameworks of one role never preempt each other.
 */
interface Branch {
  readonly parent: Branch | undefined
  readonly weight: number
  /** The branch runs tasks, or has waiting tasks. Only active branches divide the cluster. */
  isActive: boolean
  /** Sum of the weights of the active children. */
  weights: number
  /** What tasks use, without the victims. */
  readonly used: Float64Array
  /** What is in pending offers. */
  readonly offered: Float64Array
  /** What waiting tasks will get, from plans or from free resources. */
  readonly promised: Float64Array
}

/** Shares are quotients, so equal ones may differ by a rounding error. */
const TOLERANCE = 1e-9

/** What each role will use once the planned preemptions have happened. */
export class Projection {
  readonly #cluster: Cluster
  readonly #totals: Float64Array
  readonly #root: Branch
  /** By node of the share tree. */
  readonly #branches = new Map<number, Branch>()
  /** From the top-level role down to the frameworks of the client's role. */
  readonly #paths = new Map<Client, readonly Branch[]>()
  /** What counts towards each quota, without offers. */
  readonly #consumed = new Map<Quota, Float64Array>()
  /** Resources that no task uses or is about to use. */
  readonly #free: Float64Array
  /** The headroom: what unmet guarantees still require. */
  readonly #required: Float64Array
  /** By the key of a gang: the number of rooms that have it as a victim. */
  readonly #gangs = new Map<string, number>()
  /** Demands within a guarantee that count on resources which are free or on offer. */
  readonly #placed: Demand[] = []

  constructor(cluster: Cluster, { offers }: Preemption, waiting: readonly Demand[]) {
    const { tree, names, quotas } = cluster
    const vector = (at: (i: number) => number) =>
      Float64Array.from({ length: names.size }, (_, i) => at(i))
    this.#cluster = cluster
    this.#totals = vector((i) => tree.amounts(ROOT, i).total)
    this.#root = this.#newBranch(undefined, 1)
    this.#required = vector((i) => quotas.required(i))
    this.#free = vector((i) => quotas.surplus(i) + quotas.required(i))
    const preemptors = new Set(waiting.map(({ client }) => client))
    for (const client of cluster.clients) {
      if (client === undefined || (client.agents.size === 0 && !preemptors.has(client))) continue
      const path = this.#addPath(client)
      const held = vector((i) => tree.amounts(client.leaf, i).held)
      const offered = offers.get(client)?.total ?? EMPTY
      for (const branch of path) {
        addTo(branch.used, held, 1)
        addTo(branch.offered, offered.millis, 1)
      }
      this.lose(client, offered, 1)
      if (preemptors.has(client) || held.some((amount, i) => amount > (offered.millis[i] ?? 0))) {
        for (const branch of path) activate(branch)
      }
    }
  }

  /** Enters the end of a client's tasks, or takes that back if `sign` is -1. */
  lose(client: Client, { millis, plain }: Amounts, sign: 1 | -1): void {
    const path = this.#paths.get(client)
    if (path === undefined) return
    for (const { used } of path) addTo(used, millis, -sign)
    addTo(this.#free, plain, sign)
    const { quota } = client
    if (quota === undefined) return
    this.#changeQuota(client, () => addTo(this.#consumedOf(quota), plain, -sign))
  }

  /**
   * Enters the end of a victim, or undoes that. A gang ends once, however many rooms need its end.
   */
  take({ key, isGang, client, loss }: Preemptible, sign: 1 | -1): void {
    const before = this.#gangs.get(key) ?? 0
    if (isGang) this.#gangs.set(key, before + sign)
    if (before === 0 || before + sign === 0) this.lose(client, loss, sign)
  }

  /** Whether this is a gang that is a victim already, so that its other agents come at no cost. */
  isTaken({ key }: Preemptible): boolean {
    return (this.#gangs.get(key) ?? 0) > 0
  }

  /** Enters waiting tasks that fit into resources which are free or on offer to them. */
  place(demand: Demand, tasks: number): void {
    if (tasks > 0 && this.withinGuarantee(demand) > 0) this.#placed.push(demand)
    this.promise(demand, tasks)
    this.occupy(demand, tasks)
  }

  /**
   * Counts waiting tasks towards the share and quota of their role. A negative number undoes that.
   */
  promise({ client, need }: Demand, tasks: number): void {
    this.#changeQuota(client, () => {
      for (const { promised } of this.#paths.get(client) ?? []) addTasks(promised, need, tasks)
    })
  }

  /** Enters that tasks are about to use free resources. A negative number undoes that. */
  occupy({ need }: Demand, tasks: number): void {
    addTasks(this.#free, need, -tasks)
  }

  /**
   * How many more of the tasks stay within the role's guarantee, in each resource that has one.
   * With 10 CPUs guaranteed, 4 used and 2 promised, that is 2 tasks of 2 CPUs. 0 if none of the
   * tasks' resources has a guarantee.
   */
  withinGuarantee({ client, need }: Demand): number {
    const guarantees = client.quota?.guarantees
    const covered = need.amounts.filter(({ number }) => (guarantees?.[number] ?? 0) > 0)
    return covered.length === 0 ? 0 : this.#tasksUpTo(client, covered, guarantees!)
  }

  /** How many more of the tasks stay within the role's limit. */
  withinLimit({ client, need }: Demand): number {
    const limits = client.quota?.limits
    if (limits === undefined) return Number.POSITIVE_INFINITY
    const covered = need.amounts.filter(({ number }) => number in limits)
    return this.#tasksUpTo(client, covered, limits)
  }

  /** The share of the client's top-level role, divided by its weight. */
  weightedShare(client: Client): number {
    const top = this.#paths.get(client)?.[0]
    return top === undefined ? 0 : this.#share(top.used, top.promised) / top.weight
  }

  /**
   * How many more of the tasks stay within the role's guarantee or its fair share, whichever is
   * more. With a fair share of 50 CPUs and 42 used, that is 4 tasks of 2 CPUs.
   */
  owed(demand: Demand): number {
    const own = this.#paths.get(demand.client)?.at(-1)
    if (own === undefined) return 0
    let tasks = Number.POSITIVE_INFINITY
    for (const { number, millis } of demand.need.amounts) {
      const total = this.#totals[number] ?? 0
      const left = (fairShare(own) + TOLERANCE) * total - own.used[number]! - own.promised[number]!
      if (total > 0) tasks = Math.min(tasks, Math.floor(left / millis))
    }
    return Math.max(tasks, this.withinGuarantee(demand))
  }

  /** Whether the role, with all that is promised to it, has no more than its fair share. */
  isWithinShare(client: Client): boolean {
    const own = this.#paths.get(client)?.at(-1)
    if (own === undefined) return false
    return this.#share(own.used, own.promised) <= fairShare(own) + TOLERANCE
  }

  /**
   * How much of a free resource the client may take without using the headroom: 2 CPUs if 10 are
   * free and guarantees lack 8. Infinity if the client takes the resource for its own guarantee, or
   * if no guarantee needs the resource.
   */
  usableFree(client: Client, basis: Basis, name: number): number {
    const isGuaranteed = basis === 'guarantee' && (client.quota?.guarantees[name] ?? 0) > 0
    const required = this.#required[name] ?? 0
    // Placed tasks of another role make its guarantee count as met, so `required` may be 0. But no
    // room keeps their free resources for them, so this client must still leave those alone.
    const isAwaited = this.#placed.some(
      ({ client: { quota } }) => quota !== client.quota && (quota?.guarantees[name] ?? 0) > 0,
    )
    if (isGuaranteed || (required <= 0 && !isAwaited)) return Number.POSITIVE_INFINITY
    return Math.max(0, this.#free[name]! - required)
  }

  /**
   * The clients that may have resources to spare for the preemptor. This is a quick, generous
   * estimate to choose agents, and `mayLose` has the exact rules. For a guarantee, those are
   * clients of other top-level roles that are above their own guarantee or have offers. For a
   * share, they are clients on a branch with a larger weighted share than the preemptor's.
   */
  donorsFor(preemptor: Client, basis: Basis): Set<Client> {
    const donors = new Set<Client>()
    const own = this.#paths.get(preemptor)
    if (own === undefined) return donors
    for (const [client, path] of this.#paths) {
      const depth = partingOf(own, path)
      if (depth < 0 || client.agents.size === 0) continue
      const { quota } = client
      const isAbove = quota?.guarantees.some((amount, i) => amount < quota.consumed[i]!) ?? true
      const mine = own[depth]!
      const theirs = path[depth]!
      const isDonor =
        basis === 'guarantee'
          ? depth === 0 && (isAbove || theirs.offered.some((amount) => amount > 0))
          : this.#share(mine.used, mine.promised) / mine.weight <
            this.#share(theirs.used, theirs.offered) / theirs.weight
      if (isDonor) donors.add(client)
    }
    return donors
  }

  /**
   * Whether the victim's role may lose these resources to the preemptor, whose tasks must have been
   * promised. A role never loses to itself, and never loses its guarantee. For a guarantee, any
   * other top-level role may lose. For a share, the victim's role must also keep its fair share, at
   * each level from where the two paths part.
   *
   * @param contested numbers of the resources that the waiting tasks lack
   */
  mayLose(
    victim: Client,
    lost: Amounts,
    preemptor: Client,
    basis: Basis,
    contested: readonly number[],
  ): boolean {
    const own = this.#paths.get(preemptor)
    const path = this.#paths.get(victim)
    if (own === undefined || path === undefined) return false
    const depth = partingOf(own, path)
    if (depth < 0 || !this.#keepsGuarantee(victim, lost.plain, contested)) return false
    if (basis === 'guarantee') return depth === 0
    const after = ({ used }: Branch) => this.#share(used, lost.millis, -1)
    if (path.slice(depth).some((branch) => after(branch) < fairShare(branch) - TOLERANCE))
      return false
    // The victim's role must not end up behind the waiting role, or it would take the resources
    // back. Among three roles of equal weight, shares of 0.2 and 0.6 may become 0.4 and 0.4, but
    // not 0.45 and 0.35. And the victim's role must stay above the waiting role's present share, or
    // the two roles would only change places.
    const mine = own[depth]!
    const theirs = (after(path[depth]!) / path[depth]!.weight) * mine.weight
    return (
      this.#share(mine.used, mine.promised) <= theirs + TOLERANCE &&
      this.#share(mine.used, EMPTY.millis) < theirs - TOLERANCE
    )
  }

  /**
   * Whether the role keeps its guarantee if it loses these resources. Take a guarantee of 4 CPUs
   * and 64 GB, and a role that uses 6 CPUs and 8 GB.
   * - The role may lose 2 CPUs with 1 GB. Its guarantee of memory is unmet anyway, and does not
   *   protect its surplus of CPUs, unless memory is what the waiting tasks lack (`contested`).
   * - It may not lose 3 CPUs, because a guarantee that is met must stay met.
   * - It may not lose a task of only memory. The loss must be beyond the guarantee in some
   *   resource, or the role would be entitled to preempt for the same task again.
   */
  #keepsGuarantee({ quota }: Client, lost: Float64Array, contested: readonly number[]): boolean {
    if (quota === undefined) return true
    const consumed = this.#consumedOf(quota)
    let isCovered = false
    let isBeyond = false
    for (const [i, guarantee] of quota.guarantees.entries()) {
      if (guarantee === 0 || (lost[i] ?? 0) === 0) continue
      isCovered = true
      if (consumed[i]! - lost[i]! >= guarantee) isBeyond = true
      else if (consumed[i]! >= guarantee || contested.includes(i)) return false
    }
    return isBeyond || !isCovered
  }

  #tasksUpTo(client: Client, amounts: Need['amounts'], bounds: Float64Array): number {
    let tasks = Number.POSITIVE_INFINITY
    for (const { number, millis } of amounts) {
      const left = bounds[number]! - this.#charged(client, number)
      tasks = Math.min(tasks, Math.floor(left / millis))
    }
    return Math.max(0, tasks)
  }

  /** What counts towards the client's quota, with the promised room. */
  #charged(client: Client, name: number): number {
    const promised = this.#paths.get(client)?.[0]?.promised[name] ?? 0
    return (this.#consumedOf(client.quota!)[name] ?? 0) + promised
  }

  /** Makes a change to what the client's role consumes, and updates what its guarantee requires. */
  #changeQuota(client: Client, change: () => void): void {
    const unmet = () =>
      client.quota?.guarantees.map((amount, i) => Math.max(0, amount - this.#charged(client, i)))
    addTo(this.#required, unmet() ?? EMPTY.millis, -1)
    change()
    addTo(this.#required, unmet() ?? EMPTY.millis, 1)
  }

  #consumedOf(quota: Quota): Float64Array {
    const consumed = this.#consumed.get(quota) ?? quota.consumed.slice()
    this.#consumed.set(quota, consumed)
    return consumed
  }

  /** The dominant share of `amounts` with `more` added, or subtracted if `sign` is -1. */
  #share(amounts: Float64Array, more: Float64Array, sign = 1): number {
    let share = 0
    for (let i = 0; i < amounts.length; i++) {
      const total = this.#totals[i]!
      if (total > 0) share = Math.max(share, (amounts[i]! + sign * (more[i] ?? 0)) / total)
    }
    return share
  }

  #addPath(client: Client): readonly Branch[] {
    const { roles, tree } = this.#cluster
    let role = roles.find(client.role)
    const nodes = [role?.members ?? NOWHERE]
    for (; role !== undefined; role = role.parent) nodes.unshift(role.node)
    const path: Branch[] = []
    for (const node of nodes) {
      const branch =
        this.#branches.get(node) ?? this.#newBranch(path.at(-1) ?? this.#root, tree.weight(node))
      this.#branches.set(node, branch)
      path.push(branch)
    }
    this.#paths.set(client, path)
    return path
  }

  #newBranch(parent: Branch | undefined, weight: number): Branch {
    const vector = () => new Float64Array(this.#totals.length)
    const amounts = { used: vector(), offered: vector(), promised: vector() }
    return { parent, weight, isActive: false, weights: 0, ...amounts }
  }
}

function activate(branch: Branch): void {
  if (!branch.isActive) branch.parent!.weights += branch.weight
  branch.isActive = true
}

/**
 * The fraction of the cluster that a branch's weight earns among its active siblings. With the
 * weights 1 and 3, the first role has 1/4, and each of its two equal subroles has 1/8.
 */
function fairShare({ parent, weight }: Branch): number {
  return parent === undefined ? 1 : (fairShare(parent) * weight) / Math.max(weight, parent.weights)
}

/** The depth at which two paths lead to siblings; -1 for clients of the same role. */
function partingOf(one: readonly Branch[], other: readonly Branch[]): number {
  return one.findIndex((branch, depth) => branch !== other[depth])
}

function addTo(vector: Float64Array, amounts: Float64Array, factor: number): void {
  const length = Math.min(vector.length, amounts.length)
  for (let i = 0; i < length; i++) vector[i]! += factor * amounts[i]!
}

function addTasks(vector: Float64Array, { amounts }: Need, tasks: number): void {
  for (const { number, millis } of amounts) if (number in vector) vector[number]! += tasks * millis
}
