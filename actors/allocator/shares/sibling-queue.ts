/**
 * The order in which one kind of walk visits the active children of a node of the share tree. A
 * change takes one child out of the order, and the next walk puts the child back by binary search.
 * If 1 of 1,000 frameworks has got an offer, that costs at most about 10 comparisons, not a sort. A
 * queue that no walk uses costs almost nothing.
 */

/**
 * A child of the node. In each queue, the child is in one of three states:
 * - placed: the child has its position in the order.
 * - pending: the next `sort` gives the child a position.
 * - skipped: the child has neither bit, and walks do not visit it.
 */
export interface Sibling {
  readonly id: number
  /** Bit k is set if the child is placed in the queue of kind k. */
  placed: number
  /** Bit k is set if the child is pending in the queue of kind k. */
  pending: number
}

export interface Ranking<Node> {
  /** Computes the sort keys of a node. */
  evaluate(node: Node): void
  /** Whether the evaluated node is served before the placed node with this id. */
  precedes(node: Node, id: number): boolean
}

export class SiblingQueue<Node extends Sibling> {
  /**
   * The ids of the placed children, in order, from `#start` to before `#end`. The child that is
   * served usually goes from the front to the back. That only raises both indices, and moves no
   * other id.
   */
  #ids = new Int32Array(4)
  #start = 0
  #end = 0
  readonly #bit: number
  readonly #pending: Node[] = []

  constructor(kind: number) {
    this.#bit = 1 << kind
  }

  /** Number of placed children. */
  get length(): number {
    return this.#end - this.#start
  }

  idAt(place: number): number {
    return this.#ids[this.#start + place]!
  }

  /** Adds a child that is new or skipped. */
  include(node: Node): void {
    if (((node.placed | node.pending) & this.#bit) !== 0) return
    node.pending |= this.#bit
    this.#pending.push(node)
  }

  /** Removes a child until it is included again. */
  exclude(node: Node): void {
    if ((node.pending & this.#bit) !== 0) {
      node.pending &= ~this.#bit
      this.#pending.splice(this.#pending.indexOf(node), 1)
    } else if ((node.placed & this.#bit) !== 0) {
      node.placed &= ~this.#bit
      if (this.idAt(0) === node.id) this.#start++
      else {
        const at = this.#ids.indexOf(node.id, this.#start)
        this.#ids.copyWithin(at, at + 1, this.#end--)
      }
    }
  }

  /** Must be called when the sort keys of a child change. A skipped child stays skipped. */
  move(node: Node): void {
    if ((node.placed & this.#bit) === 0) return
    this.exclude(node)
    this.include(node)
  }

  /** Must be called when the sort keys of all children change. */
  moveAll(nodes: ReadonlyArray<Node | undefined>): void {
    // `sort` takes the last pending child first. Pushing the children from the back makes it place
    // them in their old order, so most go to the end without a search.
    while (this.length > 0) {
      const node = nodes[this.#ids[--this.#end]!]!
      node.placed &= ~this.#bit
      this.include(node)
    }
  }

  /** Gives all pending children their positions. */
  sort(ranking: Ranking<Node>): void {
    for (let node = this.#pending.pop(); node !== undefined; node = this.#pending.pop()) {
      ranking.evaluate(node)
      this.#insert(node.id, this.#placeOf(node, ranking))
      node.pending &= ~this.#bit
      node.placed |= this.#bit
    }
  }

  #placeOf(node: Node, ranking: Ranking<Node>): number {
    let low = 0
    let high = this.length
    // Try the end first: among equal siblings, the child that was just served belongs there.
    if (high === 0 || !ranking.precedes(node, this.idAt(high - 1))) return high
    while (low < high) {
      const middle = (low + high) >>> 1
      if (ranking.precedes(node, this.idAt(middle))) high = middle
      else low = middle + 1
    }
    return low
  }

  #insert(id: number, place: number): void {
    if (this.#end === this.#ids.length) this.#makeRoom()
    const at = this.#start + place
    if (at < this.#end) this.#ids.copyWithin(at + 1, at, this.#end)
    this.#ids[at] = id
    this.#end++
  }

  /**
   * Moves the ids to the front of the array, or into a larger array if they fill over half of it.
   */
  #makeRoom(): void {
    const { length } = this
    const ids = 2 * length > this.#ids.length ? new Int32Array(4 * length) : this.#ids
    for (let place = 0; place < length; place++) ids[place] = this.idAt(place)
    this.#ids = ids
    this.#start = 0
    this.#end = length
  }
}
