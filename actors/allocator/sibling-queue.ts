/**
 * The order in which one kind of walk visits the active children of a node of the share tree. A
 * change takes one child out, and the next walk puts it back at its place. So the work depends on
 * the number of changes, and a queue that no walk uses costs almost nothing.
 */

/** A child. In each queue it is placed, pending, or skipped if it has neither bit. */
export interface Sibling {
  readonly id: number
  /** A bit for each kind of queue in which it has its place. */
  placed: number
  /** A bit for each kind of queue in which it waits for its place. */
  pending: number
}

export interface Ranking<Node> {
  /** Computes the sort keys of a node. */
  evaluate(node: Node): void
  /** Whether the evaluated node is served before the placed one with this id. */
  precedes(node: Node, id: number): boolean
}

export class SiblingQueue<Node extends Sibling> {
  /** The first `length` are the ids of the placed children, in order. */
  ids = new Int32Array(4)
  length = 0
  readonly #bit: number
  readonly #pending: Node[] = []

  constructor(kind: number) {
    this.#bit = 1 << kind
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
      // Usually the first one was served. Methods of typed arrays are slow to call.
      const at = this.ids[0] === node.id ? 0 : this.ids.indexOf(node.id)
      this.ids.copyWithin(at, at + 1, this.length--)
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
    // They are placed from the last pending one on, so most of them need no search.
    while (this.length > 0) {
      const node = nodes[this.ids[--this.length]!]!
      node.placed &= ~this.#bit
      this.include(node)
    }
  }

  /** Gives all pending children their places. */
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
    // Among equal siblings, the one that was served goes to the end.
    if (high === 0 || !ranking.precedes(node, this.ids[high - 1]!)) return high
    while (low < high) {
      const middle = (low + high) >>> 1
      if (ranking.precedes(node, this.ids[middle]!)) high = middle
      else low = middle + 1
    }
    return low
  }

  #insert(id: number, at: number): void {
    if (this.length === this.ids.length) {
      const grown = new Int32Array(2 * this.length)
      grown.set(this.ids)
      this.ids = grown
    }
    if (at < this.length) this.ids.copyWithin(at + 1, at, this.length)
    this.ids[at] = id
    this.length++
  }
}
