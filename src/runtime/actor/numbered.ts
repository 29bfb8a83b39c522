/**
 * Values by rising numbers, most of which are removed soon. It does the work of a `Map`, which is slow at this: V8
 * builds its table anew after every few deletions, and each old table keeps all later ones and their values alive
 * until the next full collection.
 */

/** A power of two, as every length is. */
const SLOTS_MAX = 4096

export class Numbered<T extends { readonly number: number }> {
  /** Each value is at its number modulo the length, unless a later one has taken that slot. */
  #slots: Array<T | undefined> = [undefined]
  #displaced: Map<number, T> | undefined
  #size = 0

  get size(): number {
    return this.#size
  }

  /** Its number must be new. */
  add(value: T): void {
    if (++this.#size > (this.#slots.length + 1) / 2 && this.#slots.length < SLOTS_MAX) this.#grow()
    const slot = this.#slotOf(value.number)
    const earlier = this.#slots[slot]
    this.#slots[slot] = value
    if (earlier === undefined) return
    this.#displaced ??= new Map()
    this.#displaced.set(earlier.number, earlier)
  }

  get(number: number): T | undefined {
    const value = this.#slots[this.#slotOf(number)]
    return value?.number === number ? value : this.#displaced?.get(number)
  }

  /** It must be there. */
  delete(value: T): void {
    const slot = this.#slotOf(value.number)
    if (this.#slots[slot] === value) this.#slots[slot] = undefined
    else this.#displaced?.delete(value.number)
    this.#size--
  }

  values(): T[] {
    const inSlots = this.#slots.filter((value) => value !== undefined)
    return [...(this.#displaced?.values() ?? []), ...inSlots]
  }

  #slotOf(number: number): number {
    return number & (this.#slots.length - 1)
  }

  /** Values in different slots stay in different ones. */
  #grow(): void {
    const before = this.#slots
    this.#slots = new Array<T | undefined>(2 * before.length).fill(undefined)
    for (const value of before)
      if (value !== undefined) this.#slots[this.#slotOf(value.number)] = value
  }
}
