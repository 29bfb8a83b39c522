/**
 * A node of the share tree, and the order of siblings. A leaf is a client, and an inner node is a
 * role. Each node has the sum of the holdings below it, from which its share is computed. With 20
 * of 100 CPUs and 50 of 1,000 GB, a node has a share of 0.2.
 */
import { invariant } from '../../../src/base/invariant.ts'
import type { WeightedSampler } from '../draw.ts'
import type { Policy } from './policies.ts'
import type { Ranking, Sibling, SiblingQueue } from './sibling-queue.ts'

const INACTIVE = -1

export class ShareNode implements Sibling {
  readonly id: number
  readonly parent: ShareNode | undefined
  readonly name: string
  weight = 1
  /** Holdings of the subtree. */
  readonly held: number[] = []
  /**
   * The part of `held` that does not count in the order, such as most of a slow client's exclusive
   * offers. The vector has the same length as `held`.
   */
  readonly #discounted: number[] = []

  // Sort keys among siblings: rank, then tie, then count, then name.
  rank = 0
  tie = 0
  /** Allocations in the subtree since the node was created. */
  count = 0
  /** `placed` and `pending` say in which of the parent's queues the node is (sibling-queue.ts). */
  placed = 0
  pending = 0
  /** The node's index in `parent.active`. */
  #index = INACTIVE

  readonly children = new Set<ShareNode>()
  /** The children with a client below them that takes offers, in no order. */
  readonly active: ShareNode[] = []
  /** The active children in order, for each kind of walk. Created on demand. */
  readonly queues: Array<SiblingQueue<ShareNode> | undefined> = []
  /** Version of the cluster's totals for which the queues are sorted. */
  sortedAt = 0
  /** Weights of the active children, for policies with random draws. Created on demand. */
  sampler: WeightedSampler | undefined

  constructor(id: number, parent: ShareNode | undefined, name: string) {
    this.id = id
    this.parent = parent
    this.name = name
  }

  get isActive(): boolean {
    return this.#index !== INACTIVE
  }

  activate(): void {
    const parent = this.parent!
    this.#index = parent.active.push(this) - 1
    parent.sampler = undefined
  }

  deactivate(): void {
    const parent = this.parent!
    const last = parent.active.pop()!
    if (last !== this) parent.active[this.#index] = last
    last.#index = this.#index
    this.#index = INACTIVE
    parent.sampler = undefined
    for (const queue of parent.queues) queue?.exclude(this)
  }

  /** Must be called when the node's sort keys change. The next walk finds its new position. */
  move(): void {
    if (this.placed === 0) return
    for (const queue of this.parent!.queues) queue?.move(this)
  }

  hold(millis: Float64Array, sign: 1 | -1): void {
    const { held } = this
    this.#widen(millis.length)
    for (let i = 0; i < millis.length; i++) {
      held[i]! += sign * millis[i]!
      invariant(held[i]! >= 0, 'a client releases only what it holds')
    }
  }

  discount(millis: readonly number[]): void {
    this.#widen(millis.length)
    for (let i = 0; i < millis.length; i++) this.#discounted[i]! += millis[i]!
  }

  dominantShare(totals: readonly number[]): number {
    return this.held.reduce((most, held, i) => Math.max(most, totals[i] ? held / totals[i] : 0), 0)
  }

  /**
   * The share without the discounted holdings: 0.14 for 20 of 100 CPUs, of which 6 are discounted.
   */
  rankedShare(totals: readonly number[]): number {
    const { held } = this
    const length = Math.min(held.length, totals.length)
    let share = 0
    for (let i = 0; i < length; i++) {
      if (totals[i]! > 0) share = Math.max(share, (held[i]! - this.#discounted[i]!) / totals[i]!)
    }
    return share
  }

  #widen(length: number): void {
    while (this.held.length < length) {
      this.held.push(0)
      this.#discounted.push(0)
    }
  }
}

/** Orders siblings by a policy. Of equal siblings, the one with fewer allocations comes first. */
export class ShareRanking implements Ranking<ShareNode> {
  readonly #policy: Policy
  readonly #totals: readonly number[]
  readonly #nodes: ReadonlyArray<ShareNode | undefined>

  /** The tree keeps changing `totals` and `nodes`, and the ranking reads their current contents. */
  constructor(
    policy: Policy,
    totals: readonly number[],
    nodes: ReadonlyArray<ShareNode | undefined>,
  ) {
    this.#policy = policy
    this.#totals = totals
    this.#nodes = nodes
  }

  evaluate(node: ShareNode): void {
    const policy = this.#policy
    const share = node.rankedShare(this.#totals)
    const { weight } = node
    if (policy.order === 'drawn') node.rank = share / weight
    else {
      node.rank = policy.rank(share, weight)
      node.tie = policy.tie?.(share, weight) ?? 0
    }
  }

  precedes(node: ShareNode, id: number): boolean {
    const other = this.#nodes[id]!
    const difference = node.rank - other.rank || node.tie - other.tie || node.count - other.count
    return difference === 0 ? node.name < other.name : difference < 0
  }
}
