/**
 * Bounds for what several owners share. An owner that is alone can have all of it, and none can take
 * the part of another.
 */

/** An owner, and the number of equal parts that a limit is divided into. */
export interface Share {
  readonly owner: string
  readonly parts: number
}

/** The share of an owner that has no others. */
export const wholeShare: Share = { owner: '', parts: 1 }

/**
 * Whether an owner may add to what cannot be taken back. Beyond the limit, it may until it holds its
 * part, so the total stays below twice the limit.
 */
export function hasRoom<T>(
  { owner, parts }: Share,
  max: number,
  held: { readonly size: number; values(): Iterable<T> },
  ownerOf: (item: T) => string,
): boolean {
  if (held.size < max) return true
  let own = 0
  for (const item of held.values()) if (ownerOf(item) === owner) own++
  return own < max / parts
}

/** Counts what is under way, such as calls, by the rule of `hasRoom`. */
export class Slots {
  readonly #max: number
  readonly #taken = new Set<{ readonly owner: string }>()

  constructor(max: number) {
    this.#max = max
  }

  /** Returns a function that frees the slot; undefined if the owner gets none. */
  take(share: Share): (() => void) | undefined {
    if (!hasRoom(share, this.#max, this.#taken, ({ owner }) => owner)) return undefined
    const slot = { owner: share.owner }
    this.#taken.add(slot)
    return () => void this.#taken.delete(slot)
  }
}

/** The first item of the owner that holds the most. */
export function firstOfLargest<T>(
  items: Iterable<T>,
  ownerOf: (item: T) => string,
  weightOf: (item: T) => number = () => 1,
): T | undefined {
  const owners = new Map<string, { readonly first: T; weight: number }>()
  for (const item of items) {
    const known = owners.get(ownerOf(item)) ?? { first: item, weight: 0 }
    known.weight += weightOf(item)
    owners.set(ownerOf(item), known)
  }
  return [...owners.values()].sort((a, b) => b.weight - a.weight)[0]?.first
}

/** A map, oldest first. When it is full, it drops the oldest entry of the owner that holds the most. */
export class FairMap<Key, Value> implements Iterable<[Key, Value]> {
  readonly #max: number
  readonly #values = new Map<Key, Value>()
  readonly #keysByOwner = new Map<string, Set<Key>>()
  /** Where the last entry was dropped. A new iterator would first pass the gaps of all dropped keys. */
  #cursor: { readonly of: Set<Key>; readonly keys: Iterator<Key> } | undefined

  constructor(max: number) {
    this.#max = max
  }

  get size(): number {
    return this.#values.size
  }

  has(key: Key): boolean {
    return this.#values.has(key)
  }

  get(key: Key): Value | undefined {
    return this.#values.get(key)
  }

  keys(): IterableIterator<Key> {
    return this.#values.keys()
  }

  values(): IterableIterator<Value> {
    return this.#values.values()
  }

  [Symbol.iterator](): Iterator<[Key, Value]> {
    return this.#values.entries()
  }

  /** The newest value that matches. */
  findLast(matches: (value: Value) => boolean): Value | undefined {
    let found: Value | undefined
    for (const value of this.#values.values()) if (matches(value)) found = value
    return found
  }

  /** Adds the entry as the newest. Returns the value that it has dropped for it. */
  set(key: Key, value: Value, owner: string): Value | undefined {
    this.delete(key)
    this.#values.set(key, value)
    const own = this.#keysByOwner.get(owner) ?? new Set<Key>()
    this.#keysByOwner.set(owner, own.add(key))
    if (this.size <= this.#max) return undefined
    let largest: Set<Key> | undefined
    for (const keys of this.#keysByOwner.values())
      if (keys.size > (largest?.size ?? 0)) largest = keys
    // Of equal owners, the one that adds gives way, unless it would lose its only entry.
    if (own.size === largest!.size && own.size > 1) largest = own
    const cursor =
      this.#cursor?.of === largest ? this.#cursor! : { of: largest!, keys: largest!.values() }
    const oldest = cursor.keys.next().value as Key
    const dropped = this.#values.get(oldest)
    this.delete(oldest)
    this.#cursor = cursor
    return dropped
  }

  delete(key: Key): void {
    if (!this.#values.delete(key)) return
    // An iterator that rests keeps all former tables of its set in memory.
    this.#cursor = undefined
    for (const [owner, keys] of this.#keysByOwner) {
      if (!keys.delete(key)) continue
      if (keys.size === 0) this.#keysByOwner.delete(owner)
      return
    }
  }
}
