/** The field `place` of a document: where tasks may run. Pure. */

import type { Pattern } from '../../base/input/regex.ts'
import { attributePattern } from '../../resources/attribute-pattern.ts'
import type { Place } from '../spec.ts'
import type { Obstacle } from './obstacles.ts'

/** A place for a task. */
interface Candidate {
  readonly region: string | undefined
  valueOf(attribute: string): string | undefined
}

interface Sibling {
  /** The attributes of its agent. */
  readonly places: Readonly<Record<string, string>>
  readonly state: string
  readonly ending?: boolean
}

/** Counts the tasks of a service or run by the attributes of their agents. */
export class SpreadCounts {
  readonly #counts: ByPlace = new Map()
  readonly #weights: ByPlace = new Map()
  #ending: SpreadCounts | undefined

  /** A task that is about to end no longer spreads its group, but still counts for `max_per`. */
  static ofTasks(tasks: readonly Sibling[]): SpreadCounts {
    const counts = new SpreadCounts(tasks.filter(({ ending }) => ending !== true))
    counts.#ending = new SpreadCounts(
      tasks.filter(({ ending, state }) => ending && state !== 'unreachable'),
    )
    return counts
  }

  constructor(all: Iterable<Pick<Sibling, 'places'>>) {
    for (const { places } of all) this.add(places)
  }

  add(places: Readonly<Record<string, string>>): void {
    for (const [name, value] of Object.entries(places)) addAt(this.#counts, name, value, 1)
  }

  of(name: string, value: string): number {
    return this.#counts.get(name)?.get(value) ?? 0
  }

  /** Makes a place look more or less crowded for spreading. `max_per` still counts only tasks. */
  weigh(name: string, value: string, change: number): void {
    addAt(this.#weights, name, value, change)
  }

  /** Takes back the weight that has stood for an absent task, if the place has any. */
  release(name: string, value: string): void {
    if ((this.#weights.get(name)?.get(value) ?? 0) > 0) this.weigh(name, value, -1)
  }

  forSpreading(name: string, value: string): number {
    return this.of(name, value) + (this.#weights.get(name)?.get(value) ?? 0)
  }

  copy(): SpreadCounts {
    const copy = new SpreadCounts([])
    for (const [name, counts] of this.#counts) copy.#counts.set(name, new Map(counts))
    for (const [name, weights] of this.#weights) copy.#weights.set(name, new Map(weights))
    copy.#ending = this.#ending
    return copy
  }

  withEnding(name: string, value: string): number {
    return this.of(name, value) + (this.#ending?.of(name, value) ?? 0)
  }
}

/** Numbers by the name of an attribute, and then by its value. */
type ByPlace = Map<string, Map<string, number>>

function addAt(numbers: ByPlace, name: string, value: string, change: number): void {
  const byValue = numbers.get(name) ?? new Map<string, number>()
  numbers.set(name, byValue.set(value, (byValue.get(value) ?? 0) + change))
}

/** The rules in `place`, compiled. */
export class Constraints {
  readonly spread: string
  /** Names of the attributes whose tasks are counted. */
  readonly attributes: readonly string[]
  readonly #on: ReadonlyArray<readonly [string, Pattern, string]>
  readonly #notOn: ReadonlyArray<readonly [string, Pattern, string]>
  readonly #maxPer: ReadonlyArray<readonly [string, number]>
  /** The only region that tasks may use. */
  readonly #region: string | undefined

  /** @param region of the master; tasks leave it only if the rules name regions */
  constructor(place: Place, region?: string) {
    const { spread, on, not_on, max_per } = place
    this.spread = spread
    this.#on = patterns(on)
    this.#notOn = patterns(not_on)
    this.#maxPer = Object.entries(max_per)
    this.attributes = countedAttributes(place)
    const named = [spread, ...[on, not_on, max_per].flatMap((rule) => Object.keys(rule))]
    const isAnywhere = named.includes('region') || Object.hasOwn(on, 'zone')
    this.#region = isAnywhere ? undefined : region
  }

  /** The first rule against this place. */
  broken(candidate: Candidate, counts: SpreadCounts): Obstacle | undefined {
    const { region } = candidate
    if (this.#region !== undefined && region !== undefined && region !== this.#region)
      return { kind: 'region', wanted: this.#region, value: region }
    for (const [name, matches, wanted] of this.#on) {
      const value = candidate.valueOf(name)
      if (!matches(value ?? '')) return { kind: 'attribute', name, wanted, value }
    }
    for (const [name, matches] of this.#notOn) {
      const value = candidate.valueOf(name)
      if (value !== undefined && matches(value)) return { kind: 'excluded', name }
    }
    for (const [name, most] of this.#maxPer) {
      const value = candidate.valueOf(name)
      if (counts.withEnding(name, value ?? '') >= most)
        return { kind: 'max_per', name, most, value }
    }
    return undefined
  }
}

export function countedAttributes({ spread, max_per }: Place): string[] {
  return [...new Set([spread, ...Object.keys(max_per)])]
}

function patterns(sources: Readonly<Record<string, string>>) {
  return Object.entries(sources).map(([name, source]) => {
    const compiled = attributePattern(source)
    const matches = compiled.ok ? compiled.value : (text: string) => text === source
    return [name, matches, source] as const
  })
}
