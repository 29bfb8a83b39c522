/**
 * A doubly linked list, for members that come and go a hundred thousand times a second. A `Set` would
 * rebuild its table all the time, and its former tables would keep removed members alive until the
 * next full garbage collection.
 */

/** The place of a member, which is needed to remove it. */
export interface ChainLink<T> {
  readonly member: T
  previous: ChainLink<T> | undefined
  next: ChainLink<T> | undefined
}

export class Chain<T> implements Iterable<T> {
  #first: ChainLink<T> | undefined
  #last: ChainLink<T> | undefined
  #size = 0

  get size(): number {
    return this.#size
  }

  add(member: T): ChainLink<T> {
    return this.append({ member, previous: undefined, next: undefined })
  }

  /** Adds a link that is in no chain. A record that is its own link saves an object. */
  append<Link extends ChainLink<T>>(link: Link): Link {
    link.previous = this.#last
    if (this.#last === undefined) this.#first = link
    else this.#last.next = link
    this.#last = link
    this.#size++
    return link
  }

  /** Does nothing if the link was removed before. */
  remove(link: ChainLink<T>): void {
    const { previous, next } = link
    if (previous !== undefined) previous.next = next
    else if (this.#first === link) this.#first = next
    else return
    if (next === undefined) this.#last = previous
    else next.previous = previous
    link.previous = link.next = undefined
    this.#size--
  }

  /** The current members, oldest first. Later changes do not affect the iteration. */
  [Symbol.iterator](): Iterator<T> {
    const members: T[] = []
    for (let link = this.#first; link !== undefined; link = link.next) members.push(link.member)
    return members.values()
  }
}
