/**
 * Chooses among the offers that a task fits. A task's *siblings* on an offer are the tasks of its
 * group that have the same value of the attribute `place.spread`: by default, those on the same
 * host. The preferences are, the strongest first:
 * 1. A task without GPUs takes a host without GPUs.
 * 2. The task takes an offer with the fewest siblings.
 * 3. The task takes an offer that already has a task, so that fewer offers are broken up.
 *
 * Example: hosts a, b and c run 1, 0 and 0 instances of a service. Three more instances go to b, to
 * c, and then to b again, whose offer is already in use.
 *
 * While tasks are placed, offers only shrink and the numbers of siblings only grow. So the search
 * for a group's next task goes on where the last search ended, and need not look at all offers
 * again.
 */

import { usesStorage } from '../../../src/workloads/storage.ts'
import { canBind } from '../data/volumes/bindings.ts'
import type { Placement, PlacementRequest, RemainingOffer } from './fit.ts'

type Offers = readonly RemainingOffer[]
type Test = (candidate: RemainingOffer) => boolean

/** A set of offers, with the indexes that all searches in those offers share. */
export class OfferPool {
  readonly offers: Offers
  readonly hasGpus: boolean
  /** The offers that have tasks. Each is a list of its own, because a `Round` takes lists. */
  readonly used: Offers[]
  /** The kinds of task (`kindOf` in assign.ts) that fit none of the offers. */
  readonly rejections = new Set<string>()
  readonly #byAttribute = new Map<string, readonly Offers[]>()
  #members: ReadonlySet<RemainingOffer> | undefined
  #byAgent: ReadonlyMap<string, Offers> | undefined

  constructor(all: Offers, admits: Test = () => true) {
    this.offers = all.filter(admits)
    this.hasGpus = this.offers.some(({ hasGpus }) => hasGpus)
    this.used = this.offers.filter(({ tasks }) => tasks > 0).map((each) => [each])
  }

  /**
   * Call this when an offer has got a task. With its first task, an offer of this pool joins
   * `used`.
   */
  noteTask(candidate: RemainingOffer): void {
    if (candidate.tasks > 1) return
    this.#members ??= new Set(this.offers)
    if (this.#members.has(candidate)) this.used.push([candidate])
  }

  /** The offers, in one list for each value of the attribute. */
  by(attribute: string): readonly Offers[] {
    return this.#byAttribute.getOrInsertComputed(attribute, () => [
      ...Map.groupBy(this.offers, (each) => each.valueOf(attribute) ?? '').values(),
    ])
  }

  onAgent(agentId: string): OfferPool {
    this.#byAgent ??= Map.groupBy(this.offers, ({ offer }) => offer.agent_id.value)
    return new OfferPool(this.#byAgent.get(agentId) ?? [])
  }

  fitting(request: PlacementRequest): RemainingOffer[] {
    return this.offers.filter(
      (each) => isEligible(request, each) && each.placementFailure(request) === undefined,
    )
  }
}

/** The search for a series of tasks of one group that all need the same. */
export class OfferSearch {
  readonly #request: PlacementRequest
  readonly #withoutGpus: SpreadWalk | undefined
  readonly #anywhere: SpreadWalk

  constructor(pool: OfferPool, request: PlacementRequest) {
    this.#request = request
    this.#anywhere = new SpreadWalk(pool, request)
    if (pool.hasGpus && !request.template.gpus) this.#withoutGpus = new SpreadWalk(pool, request)
  }

  /**
   * The best offer for the next task, or undefined if none fits.
   * @param isOpen an offer that this test refuses once is not considered for later tasks either
   */
  best(isOpen: Test = () => true): RemainingOffer | undefined {
    const isUsable: Test = (each) => isOpen(each) && isEligible(this.#request, each)
    return (
      this.#withoutGpus?.best((each) => !each.hasGpus && isUsable(each)) ??
      this.#anywhere.best(isUsable)
    )
  }
}

/**
 * Goes through all offers without siblings, then through those with one sibling, and so on. For
 * each number, the offers that already have tasks come first.
 */
export class SpreadWalk {
  readonly #request: PlacementRequest
  readonly #used: Round
  readonly #unused: Round
  /** A lower bound: no fitting offer has fewer siblings than this. */
  #least = 0

  constructor(pool: OfferPool, request: PlacementRequest) {
    const siblings = (each: RemainingOffer) => siblingsOn(each, request)
    this.#request = request
    this.#used = new Round(pool.used, siblings)
    this.#unused = new Round(pool.by(request.constraints.spread), siblings)
  }

  /**
   * The fitting offer with the fewest siblings.
   * @param limit the offer must have fewer siblings than this
   */
  best(isOpen: Test, limit = Number.POSITIVE_INFINITY): RemainingOffer | undefined {
    const fits: Test = (each) => isOpen(each) && each.placementFailure(this.#request) === undefined
    while (this.#least < limit) {
      const found =
        this.#used.first(this.#least, fits) ??
        this.#unused.first(this.#least, (each) => each.tasks === 0 && fits(each))
      if (found !== undefined) return found
      this.#least = Math.min(this.#used.rewind(), this.#unused.rewind())
    }
    return undefined
  }
}

/**
 * A cursor over lists of offers. All offers of one list have the same number of siblings, so one
 * look can skip a whole list: a rack of 40 hosts costs one comparison.
 */
class Round {
  /** The lists. `OfferPool.used` grows during the search. */
  readonly #lists: readonly Offers[]
  readonly #siblings: (candidate: RemainingOffer) => number
  /**
   * The lists that the cursor has reached. In each, the offers before `from` did not fit, and are
   * never tried again.
   */
  #rests: Array<{ readonly offers: Offers; from: number }> = []
  #reached = 0
  #at = 0

  constructor(lists: readonly Offers[], siblings: (candidate: RemainingOffer) => number) {
    this.#lists = lists
    this.#siblings = siblings
  }

  /**
   * The next offer that fits and has at most `most` siblings. The cursor stays on that offer, which
   * may also fit the next task.
   */
  first(most: number, fits: Test): RemainingOffer | undefined {
    for (;;) {
      if (this.#at === this.#rests.length) {
        const offers = this.#lists[this.#reached]
        if (offers === undefined) return undefined
        this.#reached++
        this.#rests.push({ offers, from: 0 })
      }
      const rest = this.#rests[this.#at]!
      const candidate = rest.offers[rest.from]
      if (candidate === undefined || this.#siblings(candidate) > most) this.#at++
      else if (fits(candidate)) return candidate
      else rest.from++
    }
  }

  /**
   * Moves the cursor back to the first list. Returns the fewest siblings among the offers that are
   * left, or Infinity if none is left.
   */
  rewind(): number {
    this.#at = 0
    this.#rests = this.#rests.filter(({ offers, from }) => from < offers.length)
    return this.#rests.reduce(
      (least, { offers, from }) => Math.min(least, this.#siblings(offers[from]!)),
      Number.POSITIVE_INFINITY,
    )
  }
}

export function siblingsOn(
  candidate: RemainingOffer,
  { constraints: { spread }, counts }: PlacementRequest,
): number {
  return counts.forSpreading(spread, candidate.valueOf(spread) ?? '')
}

/** Places a task on an offer that it fits, and counts the task as a sibling of the next ones. */
export function placeOn(
  candidate: RemainingOffer,
  request: PlacementRequest,
  pools: Iterable<OfferPool>,
): Placement {
  const placed = candidate.take(request)
  const { counts, binding, constraints } = request
  counts.add(placed.places)
  // While the instance was down, its data counted as a sibling here (group-progress.ts). Now the
  // task itself counts.
  if (binding?.used) counts.release(constraints.spread, placed.places[constraints.spread] ?? '')
  for (const pool of pools) pool.noteTask(candidate)
  return placed
}

/** Places all tasks of one group, and uses up `candidates`. Undefined if one task fits nowhere. */
export function placeAll(
  requests: Iterable<PlacementRequest>,
  candidates: Offers,
): Placement[] | undefined {
  const pool = new OfferPool(candidates)
  const searches = new Map<PlacementRequest['template'], OfferSearch>()
  const all: Placement[] = []
  for (const request of requests) {
    const search = searches.getOrInsertComputed(
      request.template,
      () => new OfferSearch(pool, request),
    )
    const best = search.best()
    if (best === undefined) return undefined
    all.push(placeOn(best, request, [pool]))
  }
  return all
}

/** Storage needs reserved resources, and only an offer for a named role can be reserved. */
function isEligible({ template }: PlacementRequest, { offer }: RemainingOffer): boolean {
  return !usesStorage(template) || canBind(offer)
}
