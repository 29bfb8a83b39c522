/** A set of names in order, for lists in pages. It is kept in runs, so that a change moves few names. */

const RUN_MAX = 512

export class SortedNames {
  /** None is empty. */
  readonly #runs: string[][] = []

  has(name: string): boolean {
    const run = this.#runs[this.#runOf(name)]
    return run !== undefined && run[placeIn(run, name)] === name
  }

  /** The name must be new. */
  add(name: string): void {
    const at = Math.min(this.#runOf(name), this.#runs.length - 1)
    const run = this.#runs[at]
    if (run === undefined) this.#runs.push([name])
    else {
      run.splice(placeIn(run, name), 0, name)
      if (run.length > RUN_MAX) this.#runs.splice(at + 1, 0, run.splice(RUN_MAX / 2))
    }
  }

  /** The name must be there. */
  delete(name: string): void {
    const at = this.#runOf(name)
    const run = this.#runs[at]!
    run.splice(placeIn(run, name), 1)
    if (run.length === 0) this.#runs.splice(at, 1)
  }

  /** The names that do not sort before `first`. */
  *from(first: string): Generator<string> {
    for (let at = this.#runOf(first); at < this.#runs.length; at++) {
      const run = this.#runs[at]!
      for (let index = placeIn(run, first); index < run.length; index++) yield run[index]!
    }
  }

  /** The number of names that begin with `prefix`. */
  count(prefix: string): number {
    const isBefore = (name: string) => name < prefix
    return (
      this.#countWhile((name) => isBefore(name) || name.startsWith(prefix)) -
      this.#countWhile(isBefore)
    )
  }

  #countWhile(test: (name: string) => boolean): number {
    const whole = countWhile(this.#runs, (run) => test(run.at(-1)!))
    const rest = countWhile(this.#runs[whole] ?? [], test)
    return this.#runs.slice(0, whole).reduce((total, { length }) => total + length, rest)
  }

  #runOf(name: string): number {
    return countWhile(this.#runs, (run) => run.at(-1)! < name)
  }
}

function placeIn(run: readonly string[], name: string): number {
  return countWhile(run, (other) => other < name)
}

/** A binary search: the items that pass the test must come first. */
function countWhile<T>(items: readonly T[], test: (item: T) => boolean): number {
  let low = 0
  let high = items.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (test(items[middle]!)) low = middle + 1
    else high = middle
  }
  return low
}
