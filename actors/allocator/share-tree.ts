/**
 * The share tree determines which client is served next. Leaves are frameworks, inner nodes are
 * roles. Each node knows the total holdings of its subtree, and keeps its active children in the
 * order in which they are served. One tree replaces Mesos' role sorter and framework sorters.
 *
 * Nodes are small integers, and their data is stored in columns of typed arrays. An allocation
 * moves one node on each level of its path to its new place. Any other change marks an order as
 * stale, and the next walk sorts it.
 */
import type { Random } from '../../src/runtime/ports.ts'
import type { ResourceNames } from './bundle.ts'
import { WeightedSampler } from './draw.ts'
import type { Policy } from './policies.ts'
import { moveBack, type Progress } from './progress.ts'

export const ROOT = 0
/** Means that there is no node. */
export const NOWHERE = -1

/** Results of a visit to a leaf: continue, skip its siblings, or end the walk. */
export const NEXT = 0
export const LEAVE = 1
export const END = 2
/** The same as NEXT, and later walks of the same kind need not visit the leaf. */
export const SKIP = 3
export type Verdict = typeof NEXT | typeof LEAVE | typeof END | typeof SKIP

/** Visits the nodes of a tree. It must not change the tree during the walk. */
export interface Visitor {
  /** A small number. Walks of one kind skip the same leaves, until `forgetSkips`. Default 0. */
  readonly kind?: number
  /** Whether `ignores` may return true. Ignored nodes are excluded from random draws. */
  readonly selective: boolean
  /** Whether to skip this leaf, or the whole subtree of this inner node. */
  ignores(node: number): boolean
  /** Called at an inner node before its children. False skips them. */
  enter(node: number): boolean
  visit(leaf: number): Verdict
}

export interface ShareTreeOptions {
  readonly names: ResourceNames
  readonly policy: Policy
  readonly random: Random
  /** Resource names that do not count in shares. */
  readonly excluded: readonly string[]
}

const SORTED_NEVER = -1

export class ShareTree {
  readonly #names: ResourceNames
  readonly #policy: Policy
  readonly #random: Random
  readonly #excluded: ReadonlySet<number>

  /**
   * Thousandths in the whole cluster, indexed by the number of the resource name. 0 for excluded
   * names.
   */
  #totals = new Float64Array(8)
  /** Increases when the totals change, because every share depends on them. */
  #version = 0

  // Columns, indexed by node.
  #parent = new Int32Array(64)
  #weight = new Float64Array(64)
  /** Sort keys among siblings: rank, then tie, then count, then name. */
  #rank = new Float64Array(64)
  #tie = new Float64Array(64)
  /** Allocations in the subtree since the node was created. */
  #count = new Float64Array(64)
  /** Version of the totals for which the active children were sorted. */
  #sortedAt = new Int32Array(64)
  #childCount = new Int32Array(64)
  /** Number of active children, which come first. */
  #activeCount = new Int32Array(64)
  readonly #children: Int32Array[] = []
  /** Weights of the active children, for policies with random draws. Created on demand. */
  readonly #samplers: Array<WeightedSampler | undefined> = []
  readonly #name: string[] = []
  /** Holdings of the subtree. Each row is as long as `#totals`. */
  #held = new Float64Array(64 * 8)
  /** The part of the holdings that does not count in the order. */
  #discounted = new Float64Array(64 * 8)
  /** By node and kind of walk. */
  readonly #progress = new Map<number, Array<Progress | undefined>>()
  readonly #free: number[] = []

  constructor(options: ShareTreeOptions) {
    this.#names = options.names
    this.#policy = options.policy
    this.#random = options.random
    this.#excluded = new Set(options.excluded.map((name) => options.names.number(name)))
    this.#create(NOWHERE, '')
  }

  /** Adds an inactive child without any holdings. */
  add(parent: number, name: string): number {
    const node = this.#create(parent, name)
    let children = this.#children[parent]!
    const count = this.#childCount[parent]!
    if (count === children.length) {
      const grown = new Int32Array(Math.max(4, count * 2))
      grown.set(children)
      this.#children[parent] = children = grown
    }
    children[count] = node
    this.#childCount[parent] = count + 1
    return node
  }

  /** Removes a node that has no children and holds nothing. */
  remove(node: number): void {
    this.deactivate(node)
    const parent = this.#parent[node]!
    const children = this.#children[parent]!
    const last = --this.#childCount[parent]!
    children[children.indexOf(node)] = children[last]!
    this.#free.push(node)
  }

  /** Makes a leaf visible to walks. Returns false if it already was. */
  activate(leaf: number): boolean {
    for (let node = leaf; node !== ROOT; node = this.#parent[node]!) {
      const parent = this.#parent[node]!
      const children = this.#children[parent]!
      const active = this.#activeCount[parent]!
      const at = children.indexOf(node)
      if (at < active) return node !== leaf
      children[at] = children[active]!
      children[active] = node
      this.#activeCount[parent] = active + 1
      this.#sortedAt[parent] = SORTED_NEVER
      this.#samplers[parent] = undefined
      if (active > 0) return true
    }
    return true
  }

  /** Hides a leaf from walks. Its holdings still count for the nodes above. */
  deactivate(leaf: number): void {
    for (let node = leaf; node !== ROOT; node = this.#parent[node]!) {
      const parent = this.#parent[node]!
      const children = this.#children[parent]!
      const active = this.#activeCount[parent]!
      const at = children.indexOf(node)
      if (at >= active) return
      // The following children move up, so the order stays sorted.
      children.copyWithin(at, at + 1, active)
      children[active - 1] = node
      this.#activeCount[parent] = active - 1
      this.#samplers[parent] = undefined
      if (active > 1) return
    }
  }

  setWeight(node: number, weight: number): void {
    this.#weight[node] = weight
    if (node === ROOT) return
    const parent = this.#parent[node]!
    this.#sortedAt[parent] = SORTED_NEVER
    this.#samplers[parent] = undefined
  }

  /** Adds `millis` to the totals of the cluster, or subtracts them if `sign` is -1. */
  changeTotals(millis: Float64Array, sign: 1 | -1): void {
    this.#widen()
    for (let i = 0; i < millis.length; i++) {
      if (!this.#excluded.has(i)) this.#totals[i]! += sign * millis[i]!
    }
    this.#version++
  }

  /** Adds an allocation to a leaf, and moves it and its ancestors to their new places. */
  allocated(leaf: number, millis: Float64Array): void {
    this.#widen()
    for (let node = leaf; node !== NOWHERE; node = this.#parent[node]!) {
      this.#count[node]! += 1
      this.#hold(node, millis, 1)
      if (node !== ROOT) this.#reposition(node)
    }
  }

  /** Subtracts released resources from a leaf and its ancestors. */
  released(leaf: number, millis: Float64Array): void {
    this.#widen()
    for (let node = leaf; node !== NOWHERE; node = this.#parent[node]!) {
      this.#hold(node, millis, -1)
      if (node !== ROOT) this.#sortedAt[this.#parent[node]!] = SORTED_NEVER
    }
  }

  /** The largest fraction of any resource that the subtree holds. */
  dominantShare(node: number): number {
    const totals = this.#totals
    const row = node * totals.length
    let share = 0
    for (let i = 0; i < totals.length; i++) {
      const total = totals[i]!
      if (total > 0) share = Math.max(share, this.#held[row + i]! / total)
    }
    return share
  }

  /** Takes these amounts of a leaf's holdings out of the order. Negative amounts count again. */
  discount(leaf: number, millis: readonly number[]): void {
    this.#widen()
    for (let node = leaf; node !== ROOT; node = this.#parent[node]!) {
      const row = node * this.#totals.length
      for (let i = 0; i < millis.length; i++) this.#discounted[row + i]! += millis[i]!
      this.#sortedAt[this.#parent[node]!] = SORTED_NEVER
    }
  }

  /** The dominant share by which the node is ordered. */
  rankedShare(node: number): number {
    const totals = this.#totals
    const row = node * totals.length
    let share = 0
    for (let i = 0; i < totals.length; i++) {
      const total = totals[i]!
      if (total > 0)
        share = Math.max(share, (this.#held[row + i]! - this.#discounted[row + i]!) / total)
    }
    return share
  }

  /**
   * Returns a function for the share that the weights give a node beside the nodes that hold
   * resources. It is valid until the tree changes.
   */
  fairShares(): (node: number) => number {
    const holds = (node: number) => this.dominantShare(node) > 0
    const weightsByParent = new Map<number, number>()
    const weightsBelow = (parent: number) =>
      this.#children[parent]!.subarray(0, this.#childCount[parent]).reduce(
        (sum, child) => (holds(child) ? sum + this.#weight[child]! : sum),
        0,
      )
    const shareOf = (node: number): number => {
      if (node === ROOT) return 1
      const parent = this.#parent[node]!
      const weight = this.#weight[node]!
      const weights = weightsByParent.get(parent) ?? weightsBelow(parent)
      weightsByParent.set(parent, weights)
      return (shareOf(parent) * weight) / (holds(node) ? weights : weights + weight)
    }
    return shareOf
  }

  /** Whether the policy ranks one leaf strictly before another. Random draws go by weighted share. */
  precedes(leaf: number, other: number): boolean {
    const policy = this.#policy
    const path = this.#pathTo(leaf)
    const otherPath = this.#pathTo(other)
    const depth = path.findIndex((node, at) => node !== otherPath[at])
    const keysOf = (node: number) => {
      const share = this.rankedShare(node)
      const weight = this.#weight[node]!
      if (policy.order === 'drawn') return { rank: share / weight, tie: 0 }
      return { rank: policy.rank(share, weight), tie: policy.tie?.(share, weight) ?? 0 }
    }
    const own = keysOf(path[depth]!)
    const others = keysOf(otherPath[depth]!)
    return (own.rank - others.rank || own.tie - others.tie) < 0
  }

  /** The nodes from below the root down to this one. */
  #pathTo(node: number): number[] {
    return node === ROOT ? [] : [...this.#pathTo(this.#parent[node]!), node]
  }

  /** Thousandths of one resource, by its number: in the cluster, and in the subtree. */
  amounts(node: number, name: number): { readonly total: number; readonly held: number } {
    this.#widen()
    const total = this.#totals[name] ?? 0
    return { total, held: this.#held[node * this.#totals.length + name] ?? 0 }
  }

  weight(node: number): number {
    return this.#weight[node]!
  }

  hasChildren(node: number): boolean {
    return this.#childCount[node]! > 0
  }

  /** Whether there are no active clients. */
  get idle(): boolean {
    return this.#activeCount[ROOT] === 0
  }

  /** Visits the active leaves in the order in which they are served. */
  walk(visitor: Visitor): void {
    this.#walkFrom(ROOT, visitor)
  }

  /** Must be called before a walk if anything but allocations has happened since the last one. */
  forgetSkips(): void {
    this.#progress.clear()
  }

  /** Returns SKIP if that is the verdict on all leaves below. */
  #walkFrom(parent: number, visitor: Visitor): Verdict {
    if (this.#policy.order === 'drawn') return this.#drawFrom(parent, visitor)
    if (this.#sortedAt[parent] !== this.#version) this.#sort(parent)
    const children = this.#children[parent]!
    const active = this.#activeCount[parent]!
    // Most walks end at the first child, and need no record.
    let progress =
      this.#progress.size > 0 ? this.#progress.get(parent)?.[visitor.kind ?? 0] : undefined
    for (let i = 0; progress !== undefined && i < progress.remaining.length; i++) {
      const verdict = this.#step(progress.remaining[i]!, visitor)
      if (verdict === END || verdict === LEAVE) return verdict === END ? END : NEXT
      if (verdict === SKIP) progress.remaining.splice(i--, 1)
    }
    for (let i = progress?.seen ?? 0; i < active; i++) {
      const verdict = this.#step(children[i]!, visitor)
      if (verdict === END || verdict === LEAVE) return verdict === END ? END : NEXT
      if (active === 1) return verdict
      if (verdict === SKIP) progress ??= this.#beginProgress(parent, visitor, i)
      else progress?.remaining.push(children[i]!)
      if (progress !== undefined) progress.seen = i + 1
    }
    return progress?.remaining.length === 0 ? SKIP : NEXT
  }

  /** The walk has met the first child that it skips, at this place. */
  #beginProgress(parent: number, { kind = 0 }: Visitor, seen: number): Progress {
    const byKind = this.#progress.get(parent) ?? []
    const progress = { seen, remaining: [...this.#children[parent]!.subarray(0, seen)] }
    byKind[kind] = progress
    this.#progress.set(parent, byKind)
    return progress
  }

  #drawFrom(parent: number, visitor: Visitor): Verdict {
    const children = this.#drawn(parent, visitor)
    const sampler = this.#sampler(parent, children, visitor)
    for (let i = 0; i < children.length; i++) {
      const verdict = this.#step(children[sampler.draw(this.#random)]!, visitor)
      if (verdict === END) return END
      if (verdict === LEAVE) break
    }
    return NEXT
  }

  #step(node: number, visitor: Visitor): Verdict {
    // Inner nodes without active children are never active, so this node is a leaf.
    if (this.#activeCount[node] === 0) return visitor.visit(node)
    return visitor.enter(node) ? this.#walkFrom(node, visitor) : NEXT
  }

  #sort(parent: number): void {
    const active = this.#children[parent]!.subarray(0, this.#activeCount[parent])
    for (const node of active) this.#evaluate(node)
    // Most roles have only one child: the node of their own frameworks.
    if (active.length > 1) {
      active.sort((a, b) => this.#compare(a, b))
      this.#progress.delete(parent)
    }
    this.#sortedAt[parent] = this.#version
  }

  /** The candidates of a draw: the active children that the visitor does not ignore. */
  #drawn(parent: number, visitor: Visitor): Int32Array {
    const active = this.#children[parent]!.subarray(0, this.#activeCount[parent])
    return visitor.selective ? active.filter((node) => !visitor.ignores(node)) : active
  }

  /** A full sampler with the weights of these children. Cached if they are all active children. */
  #sampler(parent: number, children: Int32Array, { selective }: Visitor): WeightedSampler {
    const known = selective ? undefined : this.#samplers[parent]
    known?.refill()
    if (known !== undefined) return known
    const sampler = new WeightedSampler(Float64Array.from(children, (node) => this.#weight[node]!))
    if (!selective) this.#samplers[parent] = sampler
    return sampler
  }

  #evaluate(node: number): void {
    if (this.#policy.order === 'drawn') return
    const share = this.rankedShare(node)
    const weight = this.#weight[node]!
    this.#rank[node] = this.#policy.rank(share, weight)
    this.#tie[node] = this.#policy.tie?.(share, weight) ?? 0
  }

  #compare(a: number, b: number): number {
    return (
      this.#rank[a]! - this.#rank[b]! ||
      this.#tie[a]! - this.#tie[b]! ||
      this.#count[a]! - this.#count[b]! ||
      (this.#name[a]! < this.#name[b]! ? -1 : 1)
    )
  }

  /** Moves an active node to its place. Its siblings must be sorted. */
  #reposition(node: number): void {
    const parent = this.#parent[node]!
    const active = this.#activeCount[parent]!
    // A second child makes the order stale, so the rank of an only child is never read.
    if (active === 1 || this.#sortedAt[parent] !== this.#version) return
    const children = this.#children[parent]!
    // Usually the first one was served. Methods of typed arrays are slow to call.
    const from = children[0] === node ? 0 : children.indexOf(node)
    if (from >= active) return
    this.#evaluate(node)
    // An allocation never moves a node forward.
    let low = from + 1
    let high = active
    // Among equal siblings, it goes to the end.
    if (low < high && this.#compare(children[high - 1]!, node) < 0) low = high
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#compare(children[middle]!, node) < 0) low = middle + 1
      else high = middle
    }
    if (low === from + 1) return
    children.copyWithin(from, from + 1, low)
    children[low - 1] = node
    if (this.#progress.size === 0) return
    for (const progress of this.#progress.get(parent) ?? []) {
      if (progress !== undefined)
        moveBack(progress, node, from, low - 1, (other) => this.#compare(other, node) > 0)
    }
  }

  #hold(node: number, millis: Float64Array, sign: 1 | -1): void {
    const row = node * this.#totals.length
    for (let i = 0; i < millis.length; i++) this.#held[row + i]! += sign * millis[i]!
  }

  #create(parent: number, name: string): number {
    const node = this.#free.pop() ?? this.#children.length
    if (node === this.#parent.length) this.#grow()
    this.#parent[node] = parent
    this.#name[node] = name
    this.#children[node] = new Int32Array(0)
    this.#weight[node] = 1
    this.#count[node] = 0
    this.#childCount[node] = 0
    this.#activeCount[node] = 0
    this.#sortedAt[node] = SORTED_NEVER
    this.#samplers[node] = undefined
    for (const column of [this.#held, this.#discounted])
      column.fill(0, node * this.#totals.length, (node + 1) * this.#totals.length)
    return node
  }

  #grow(): void {
    const length = this.#parent.length * 2
    this.#parent = moved(this.#parent, new Int32Array(length))
    this.#weight = moved(this.#weight, new Float64Array(length))
    this.#rank = moved(this.#rank, new Float64Array(length))
    this.#tie = moved(this.#tie, new Float64Array(length))
    this.#count = moved(this.#count, new Float64Array(length))
    this.#sortedAt = moved(this.#sortedAt, new Int32Array(length))
    this.#childCount = moved(this.#childCount, new Int32Array(length))
    this.#activeCount = moved(this.#activeCount, new Int32Array(length))
    this.#held = moved(this.#held, new Float64Array(length * this.#totals.length))
    this.#discounted = moved(this.#discounted, new Float64Array(this.#held.length))
  }

  /** Extends the rows for new resource names. */
  #widen(): void {
    const width = this.#totals.length
    if (this.#names.size <= width) return
    const wider = Math.max(this.#names.size, width * 2)
    const widened = (rows: Float64Array) => {
      const wide = new Float64Array(this.#parent.length * wider)
      for (let node = 0; node < this.#children.length; node++) {
        wide.set(rows.subarray(node * width, (node + 1) * width), node * wider)
      }
      return wide
    }
    this.#held = widened(this.#held)
    this.#discounted = widened(this.#discounted)
    this.#totals = moved(this.#totals, new Float64Array(wider))
  }
}

function moved<T extends Int32Array | Float64Array>(from: T, to: T): T {
  to.set(from)
  return to
}
