/** Which jobs run after which, so that the end of a run need not search all jobs. */

export class Followers {
  /** Records by the name of a parent. */
  readonly #children = new Map<string, Set<string>>()
  /** The reverse, without the jobs that follow none. */
  readonly #parents = new Map<string, ReadonlySet<string>>()

  of(parent: string): Iterable<string> {
    return this.#children.get(parent) ?? []
  }

  /** Replaces the parents of a job. */
  set(record: string, parents: readonly string[]): void {
    for (const parent of this.#parents.get(record) ?? []) {
      const children = this.#children.get(parent)
      children?.delete(record)
      if (children?.size === 0) this.#children.delete(parent)
    }
    if (parents.length === 0) this.#parents.delete(record)
    else this.#parents.set(record, new Set(parents))
    for (const parent of parents)
      this.#children.getOrInsertComputed(parent, () => new Set()).add(record)
  }
}
