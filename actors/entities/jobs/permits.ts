/** Limits how much asynchronous work runs at once. The rest waits in the order of its arrival. */
export class Permits {
  #free: number
  /** A set, because it keeps its order, and removing its first item is cheap. */
  readonly #waiting = new Set<() => void>()

  constructor(count: number) {
    this.#free = count
  }

  async with<T>(work: () => Promise<T>): Promise<T> {
    if (this.#free > 0) this.#free--
    else await new Promise<void>((resolve) => this.#waiting.add(resolve))
    try {
      return await work()
    } finally {
      const [next] = this.#waiting
      if (next === undefined) this.#free++
      else if (this.#waiting.delete(next)) next()
    }
  }
}
