/**
 * The share tree determines which client is served next. Leaves are clients, and inner nodes are
 * roles. A walk visits the active leaves depth first, and siblings in the order of the policy. If
 * role `dev` has a share of 0.1 and `ops` has 0.4, all clients of `dev` are asked before any client
 * of `ops`. One tree replaces Mesos' role sorter and framework sorters.
 *
 * Most clients get nothing in most walks, whatever the agent. So a node has a queue for each kind
 * of walk (sibling-queue.ts), and a skipped child leaves that queue until it is woken. With 1,000
 * idle clients and 2 that wait, a walk for waiting clients visits 2 leaves. runs/skips.ts has the
 * kinds.
 */
import { invariant } from '../../../src/base/invariant.ts'
import type { Random } from '../../../src/runtime/ports.ts'
import type { ResourceNames } from '../bundles/bundle.ts'
import { WeightedSampler } from '../draw.ts'
import type { Policy } from './policies.ts'
import { ShareNode, ShareRanking } from './share-node.ts'
import { SiblingQueue } from './sibling-queue.ts'

export const ROOT = 0
/** Means that there is no node. */
export const NOWHERE = -1

/**
 * The results of a visit to a leaf: `NEXT` goes on, `LEAVE` leaves out the leaf's remaining
 * siblings, and `END` ends the walk.
 */
export const NEXT = 0
export const LEAVE = 1
export const END = 2
/** Like `NEXT`, and walks of the same kind need not visit the leaf until it is woken. */
export const SKIP = 3
export type VisitResult = typeof NEXT | typeof LEAVE | typeof END | typeof SKIP

/** Visits the nodes of a tree. A visitor must not change the tree during the walk. */
export interface Visitor {
  /** A small number. Walks of one kind skip the same leaves. Default 0. */
  readonly kind?: number
  /** Whether `ignores` may return true. Ignored nodes are excluded from random draws. */
  readonly selective: boolean
  /** Whether to skip this leaf, or the whole subtree of this inner node. */
  ignores(node: number): boolean
  /** Called at an inner node before its children. False skips them. */
  enter(node: number): boolean
  visit(leaf: number): VisitResult
}

export interface ShareTreeOptions {
  readonly names: ResourceNames
  readonly policy: Policy
  readonly random: Random
  /** Resource names that do not count in shares. */
  readonly excluded: readonly string[]
}

/** The roles (inner nodes) and clients (leaves), in the order in which they are served. */
export class ShareTree {
  readonly #policy: Policy
  readonly #random: Random
  readonly #excluded: ReadonlySet<number>
  readonly #root = new ShareNode(ROOT, undefined, '')
  /** By id. */
  readonly #nodes: Array<ShareNode | undefined> = [this.#root]
  readonly #freeIds: number[] = []
  /** Thousandths in the whole cluster, by the number of the resource name. 0 for excluded names. */
  readonly #totals: number[] = []
  /** Increases when the totals change, because every share depends on them. */
  #version = 0
  readonly #ranking: ShareRanking
  /** By kind of walk: the nodes that have skipped children. */
  readonly #skipping: Array<Set<ShareNode> | undefined> = []
  #activeLeaves = 0

  constructor(options: ShareTreeOptions) {
    this.#policy = options.policy
    this.#random = options.random
    this.#excluded = new Set(options.excluded.map((name) => options.names.number(name)))
    this.#ranking = new ShareRanking(options.policy, this.#totals, this.#nodes)
  }

  /** Adds an inactive child without any holdings. */
  add(parent: number, name: string): number {
    const id = this.#freeIds.pop() ?? this.#nodes.length
    const node = new ShareNode(id, this.#node(parent), name)
    this.#nodes[id] = node
    node.parent!.children.add(node)
    return id
  }

  /** Removes a node that has no children and holds nothing. */
  remove(id: number): void {
    const node = this.#node(id)
    invariant(node.children.size === 0, 'a role leaves the share tree after its frameworks')
    this.deactivate(id)
    node.parent!.children.delete(node)
    for (const skipping of this.#skipping) skipping?.delete(node)
    this.#nodes[id] = undefined
    this.#freeIds.push(id)
  }

  /** Makes a leaf visible to walks. Returns false if the leaf was visible already. */
  activate(leaf: number): boolean {
    let node = this.#node(leaf)
    if (node.isActive) return false
    for (; node.parent !== undefined && !node.isActive; node = node.parent) node.activate()
    this.#activeLeaves++
    this.wake(leaf)
    return true
  }

  /** Hides a leaf from walks. The leaf's holdings still count for the roles above it. */
  deactivate(leaf: number): void {
    let node = this.#node(leaf)
    if (!node.isActive) return
    for (; node.parent !== undefined && node.active.length === 0; node = node.parent)
      node.deactivate()
    this.#activeLeaves--
  }

  /** Must be called when the reason for which a walk has skipped this leaf may have ended. */
  wake(leaf: number): void {
    if (leaf === NOWHERE) return
    for (let node = this.#node(leaf); node.isActive; node = node.parent!) {
      for (const queue of node.parent!.queues) queue?.include(node)
    }
  }

  /** Wakes all leaves, but only for one kind of walk. */
  forgetSkips(kind: number): void {
    for (const parent of this.#skipping[kind] ?? []) {
      for (const node of parent.active) parent.queues[kind]!.include(node)
    }
    this.#skipping[kind] = undefined
  }

  setWeight(id: number, weight: number): void {
    const node = this.#node(id)
    node.weight = weight
    node.move()
    if (node.parent !== undefined) node.parent.sampler = undefined
  }

  /** Adds `millis` to the totals of the cluster, or subtracts them if `sign` is -1. */
  changeTotals(millis: Float64Array, sign: 1 | -1): void {
    for (let i = 0; i < millis.length; i++)
      this.#totals[i] = (this.#totals[i] ?? 0) + (this.#excluded.has(i) ? 0 : sign * millis[i]!)
    this.#version++
  }

  /** Adds an allocation to a leaf and its ancestors. */
  allocated(leaf: number, millis: Float64Array): void {
    for (let node = this.#nodes[leaf]; node !== undefined; node = node.parent) {
      node.count++
      node.hold(millis, 1)
      node.move()
    }
  }

  /** Subtracts released resources from a leaf and its ancestors. */
  released(leaf: number, millis: Float64Array): void {
    for (let node = this.#nodes[leaf]; node !== undefined; node = node.parent) {
      node.hold(millis, -1)
      node.move()
    }
  }

  /** Leaves these amounts of a leaf's holdings out of the order. Negative amounts undo that. */
  discount(leaf: number, millis: readonly number[]): void {
    for (let node = this.#nodes[leaf]; node !== undefined; node = node.parent) {
      node.discount(millis)
      node.move()
    }
  }

  /** The largest fraction of any resource that the subtree holds. */
  dominantShare(node: number): number {
    return this.#node(node).dominantShare(this.#totals)
  }

  /**
   * Whether the policy serves `leaf` before `other`. The siblings at which their paths part decide:
   * for clients of `dev/a` and `ops`, those are the roles `dev` and `ops`. False for equal ranks.
   *
   * @param gain is added to the share on the side of `other`
   */
  isAhead(leaf: number, other: number, gain = 0): boolean {
    const pathOf = (node: ShareNode | undefined): ShareNode[] =>
      node === undefined ? [] : [...pathOf(node.parent), node]
    const own = pathOf(this.#nodes[leaf])
    const theirs = pathOf(this.#nodes[other])
    const depth = own.findIndex((node, at) => node !== theirs[at])
    const first = own[depth]
    const second = theirs[depth]
    if (first === undefined || second === undefined) return false
    const policy = this.#policy
    const keysOf = (node: ShareNode, more: number): [rank: number, tie: number] => {
      const share = node.rankedShare(this.#totals) + more
      if (policy.order === 'drawn') return [share / node.weight, 0]
      return [policy.rank(share, node.weight), policy.tie?.(share, node.weight) ?? 0]
    }
    const [rank, tie] = keysOf(first, 0)
    const [otherRank, otherTie] = keysOf(second, gain)
    return (rank - otherRank || tie - otherTie) < 0
  }

  /** The dominant share by which the node is ordered. */
  rankedShare(node: number): number {
    return this.#node(node).rankedShare(this.#totals)
  }

  /**
   * Returns a function for the fair share of a node. The function is valid until the tree changes.
   *
   * A node divides its parent's fair share by weight with those siblings that hold resources. Take
   * roles with the weights 1, 1 and 2, of which only the first two hold resources. Each of those
   * two has a fair share of 1/2. The third has 2/4, because the node itself always counts.
   *
   * @param ignored leaves that count as if they held nothing
   */
  fairShares(ignored: readonly number[] = []): (node: number) => number {
    const doubtful = new Set<ShareNode>()
    for (const leaf of ignored) {
      for (let node: ShareNode | undefined = this.#node(leaf); node; node = node.parent)
        doubtful.add(node)
    }
    const holds = (node: ShareNode): boolean =>
      doubtful.has(node) ? [...node.children].some(holds) : node.dominantShare(this.#totals) > 0
    const weightsByParent = new Map<ShareNode, number>()
    const weightsBelow = ({ children }: ShareNode) =>
      [...children].reduce((sum, child) => (holds(child) ? sum + child.weight : sum), 0)
    const shareOf = (node: ShareNode): number => {
      const { parent, weight } = node
      if (parent === undefined) return 1
      const weights = weightsByParent.get(parent) ?? weightsBelow(parent)
      weightsByParent.set(parent, weights)
      return (shareOf(parent) * weight) / (holds(node) ? weights : weights + weight)
    }
    return (id) => shareOf(this.#node(id))
  }

  /** Thousandths of one resource, by its number: in the cluster, and in the subtree. */
  amounts(node: number, name: number): { readonly total: number; readonly held: number } {
    return { total: this.#totals[name] ?? 0, held: this.#node(node).held[name] ?? 0 }
  }

  weight(node: number): number {
    return this.#node(node).weight
  }

  hasChildren(node: number): boolean {
    return this.#node(node).children.size > 0
  }

  get activeLeaves(): number {
    return this.#activeLeaves
  }

  /** Whether no client takes offers. */
  get isEmpty(): boolean {
    return this.#activeLeaves === 0
  }

  /** Visits the active leaves in the order in which they are served. */
  walk(visitor: Visitor): void {
    this.#walkFrom(this.#root, visitor)
  }

  /**
   * Walks the subtree. Returns `SKIP` if all leaves below are skipped, so the parent is skipped
   * too.
   */
  #walkFrom(parent: ShareNode, visitor: Visitor): VisitResult {
    if (this.#policy.order === 'drawn') return this.#drawFrom(parent, visitor)
    // Most roles have only one child: the node of their own frameworks.
    if (parent.active.length === 1) {
      const result = this.#step(parent.active[0]!, visitor)
      return result === LEAVE ? NEXT : result
    }
    const kind = visitor.kind ?? 0
    const queue = this.#sorted(parent, kind)
    for (let at = 0; at < queue.length;) {
      const node = this.#nodes[queue.idAt(at)]!
      const result = this.#step(node, visitor)
      if (result === END) return END
      if (result === LEAVE) return NEXT
      if (result === NEXT) at++
      else this.#skip(node, kind)
    }
    return queue.length === 0 ? SKIP : NEXT
  }

  #step(node: ShareNode, visitor: Visitor): VisitResult {
    // Inner nodes without active children are never active, so this node is a leaf.
    if (node.active.length === 0) return visitor.visit(node.id)
    return visitor.enter(node.id) ? this.#walkFrom(node, visitor) : NEXT
  }

  #skip(node: ShareNode, kind: number): void {
    node.parent!.queues[kind]!.exclude(node)
    this.#skipping[kind] ??= new Set()
    this.#skipping[kind].add(node.parent!)
  }

  /**
   * The parent's queue for this kind of walk, in order. New totals change every share, so all move.
   */
  #sorted(parent: ShareNode, kind: number): SiblingQueue<ShareNode> {
    if (parent.sortedAt !== this.#version) {
      for (const queue of parent.queues) queue?.moveAll(this.#nodes)
      parent.sortedAt = this.#version
    }
    let queue = parent.queues[kind]
    if (queue === undefined) {
      queue = new SiblingQueue(kind)
      parent.queues[kind] = queue
      for (const node of parent.active) queue.include(node)
    }
    queue.sort(this.#ranking)
    return queue
  }

  /**
   * The walk for the policy `random`: draws the children by weight, and never skips for later
   * walks.
   */
  #drawFrom(parent: ShareNode, visitor: Visitor): VisitResult {
    const { selective } = visitor
    const nodes = selective ? parent.active.filter(({ id }) => !visitor.ignores(id)) : parent.active
    const sampler =
      (selective ? undefined : parent.sampler) ??
      new WeightedSampler(Float64Array.from(nodes, ({ weight }) => weight))
    if (!selective) parent.sampler = sampler
    sampler.refill()
    for (let i = 0; i < nodes.length; i++) {
      const result = this.#step(nodes[sampler.draw(this.#random)]!, visitor)
      if (result === END) return END
      if (result === LEAVE) break
    }
    return NEXT
  }

  #node(id: number): ShareNode {
    const node = this.#nodes[id]
    invariant(node !== undefined, 'only nodes of the share tree are used')
    return node
  }
}
