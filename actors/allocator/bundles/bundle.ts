/**
 * A bundle is the resources of an agent, an offer or a task, in two forms. Mesos' resource
 * documents distinguish reservations, volumes and ports. A vector of integers is enough for shares
 * and quotas, and much faster. Each resource name has a number, which is its index in every vector.
 * If `cpus` is 0 and `mem` is 1, then `cpus:1.5;mem:64` is [1500, 64000].
 *
 * A bundle never changes, so an agent that is offered as a whole passes on its original documents.
 */
import type { Resource } from '../../../protocol/v1/resources.ts'
import {
  distinct,
  hasRefinedReservations,
  isReserved,
  isRevocable,
  isShared,
  none,
  quantityMillis,
  type Resources,
} from '../../../src/resources/index.ts'
import { deepFreeze } from '../../../src/runtime/index.ts'

/** Properties of a bundle that require special treatment, as bits. */
export const Trait = {
  REVOCABLE: 1,
  SHARED: 2,
  REFINED: 4,
  RESERVED: 8,
  /** Ranges or sets. */
  UNCOUNTED: 128,
} as const

/**
 * An immutable set of resources, with the amount of each scalar in millis: 1.5 CPUs are 1500. A
 * vector of millis has one entry for each resource name, at the number of that name.
 */
export interface Bundle {
  readonly resources: Resources
  /** Thousandths of each scalar, indexed by the number of its name. Missing entries are 0. */
  readonly millis: Float64Array
  /**
   * Like `millis`, but only the resources that are neither reserved nor revocable. Quotas limit
   * these. With 4 CPUs of which 1 is reserved, `millis` has 4000 and `plain` has 3000.
   */
  readonly plain: Float64Array
  /** Bits of `Trait`. */
  readonly traits: number
}

/** Maximum number of resource names that take part in fair sharing. No real cluster has as many. */
const NAMES_MAX = 1024

/** Numbers resource names in the order of their first use. */
export class ResourceNames {
  readonly #numbers = new Map<string, number>()

  /** The name with this number. */
  name(number: number): string | undefined {
    return [...this.#numbers.keys()][number]
  }

  /** Number of names, which is the length of a complete vector. */
  get size(): number {
    return this.#numbers.size
  }

  has(name: string): boolean {
    return this.#numbers.has(name)
  }

  /** The number of the name. -1 for names beyond `NAMES_MAX`, which are offered but not counted. */
  number(name: string): number {
    const known = this.#numbers.get(name)
    if (known !== undefined) return known
    if (this.#numbers.size === NAMES_MAX) return -1
    this.#numbers.set(name, this.#numbers.size)
    return this.#numbers.size - 1
  }
}

/** The only bundle without resources, so `bundle === EMPTY` tests for emptiness. */
export const EMPTY: Bundle = Object.freeze({
  resources: deepFreeze(none),
  millis: new Float64Array(0),
  plain: new Float64Array(0),
  traits: 0,
})

/** The bundle of a collection. A shared volume counts once, however many copies of it there are. */
export function bundleOf(collection: Resources, names: ResourceNames): Bundle {
  if (collection.length === 0) return EMPTY
  let traits = 0
  let length = 0
  for (const resource of collection) {
    traits |= traitsOf(resource)
    if (resource.type === 'SCALAR') length = Math.max(length, names.number(resource.name) + 1)
  }
  const millis = new Float64Array(length)
  const plain = (traits & NOT_PLAIN) === 0 ? millis : new Float64Array(length)
  const counted = (traits & Trait.SHARED) === 0 ? collection : distinct(collection)
  for (const resource of counted) {
    if (resource.type !== 'SCALAR') continue
    const number = names.number(resource.name)
    if (number < 0) continue
    const amount = quantityMillis(resource)
    millis[number]! += amount
    if (plain !== millis && isPlain(resource)) plain[number]! += amount
  }
  return { resources: collection, millis, plain, traits }
}

/** Whether the resource is a scalar that is neither reserved nor revocable. */
export function isPlain(resource: Resource): boolean {
  return resource.type === 'SCALAR' && !isReserved(resource) && !isRevocable(resource)
}

const NOT_PLAIN = Trait.RESERVED | Trait.REVOCABLE

function traitsOf(resource: Resource): number {
  return (
    (isRevocable(resource) ? Trait.REVOCABLE : 0) |
    (isShared(resource) ? Trait.SHARED : 0) |
    (hasRefinedReservations(resource) ? Trait.REFINED : 0) |
    (isReserved(resource) ? Trait.RESERVED : 0) |
    (resource.type === 'SCALAR' ? 0 : Trait.UNCOUNTED)
  )
}

/** Quantities that an offer must all contain, as pairs of a name's number and thousandths. */
export type Minimum = ReadonlyArray<readonly [number: number, millis: number]>
