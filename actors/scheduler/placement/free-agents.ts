/** Looks beyond the offers of one assignment, for the agents that are worth waiting for (spread.ts). */
import type { SomeAmounts } from '../../../src/workloads/fit/amounts.ts'
import { lastingAmounts } from '../../../src/workloads/parts.ts'
import { ownStorage } from '../../../src/workloads/storage.ts'
import type { Placement, PlacementRequest, RemainingOffer } from './fit.ts'
import { OfferPool, placeOn, SpreadWalk, siblingsOn } from './search.ts'
import type { PlacementState } from './state.ts'
import { unusedAgents } from './surveyed-agents.ts'

type Test = (candidate: RemainingOffer) => boolean

/** What is free on the agents by the last survey, less the launches of one assignment. */
export class FreeAgents {
  readonly #state: PlacementState
  /** By role. */
  readonly #free = new Map<string, OfferPool>()
  readonly #launches: Array<readonly [PlacementRequest, Placement]> = []

  constructor(state: PlacementState) {
    this.#state = state
  }

  occupy(request: PlacementRequest, placed: Placement): void {
    this.#launches.push([request, placed])
    for (const pool of this.#free.values()) occupy(pool, request, placed)
  }

  /**
   * For tasks of one group that need the same: whether the next one would have fewer siblings on
   * another agent than on its best offer. That agent may have an offer, too, which is too small.
   */
  rivalsOf(
    request: PlacementRequest,
  ): (best: RemainingOffer, avoided: readonly string[]) => boolean {
    const walks = new Map<string, SpreadWalk>()
    return (best, avoided) => {
      const siblings = siblingsOn(best, request)
      if (siblings === 0) return false
      const key = `${roleOf(best)} ${best.hasGpus} ${avoided}`
      const walk = walks.get(key) ?? new SpreadWalk(this.#freeFor(roleOf(best)), request)
      walks.set(key, walk)
      return walk.best(alternativesTo(best, request, avoided), siblings) !== undefined
    }
  }

  /**
   * How many of `count` equal tasks each agent would get, by id.
   * @param request with counts of its own, to which the tasks are added
   * @param isFirstRound only the agents with the fewest siblings get one
   */
  placesFor(
    best: RemainingOffer,
    request: PlacementRequest,
    { count, avoided, isFirstRound }: PlacesOptions,
  ): Map<string, number> {
    const pool = new OfferPool(this.#freeFor(roleOf(best)).offers.map((each) => each.copy()))
    const walk = new SpreadWalk(pool, request)
    const isOpen = alternativesTo(best, request, avoided)
    const places = new Map<string, number>()
    let limit = Number.POSITIVE_INFINITY
    for (let left = count; left > 0; left--) {
      const agent = walk.best(isOpen, limit)
      if (agent === undefined) break
      if (isFirstRound) limit = siblingsOn(agent, request) + 1
      const id = placeOn(agent, request, [pool]).offer.agent_id.value
      places.set(id, (places.get(id) ?? 0) + 1)
    }
    return places
  }

  /** The agents that have room for a task, but no offer in the pool that it fits. */
  besides(fitting: readonly RemainingOffer[], request: PlacementRequest): RemainingOffer[] {
    const offered = new Set(fitting.map(({ offer }) => offer.agent_id.value))
    return this.#freeFor(roleOf(fitting[0])).offers.filter(
      (each) =>
        !offered.has(each.offer.agent_id.value) && each.placementFailure(request) === undefined,
    )
  }

  #freeFor(role: string): OfferPool {
    const known = this.#free.get(role)
    if (known !== undefined) return known
    const pool = new OfferPool(unusedAgents(this.#state, role))
    for (const [request, placed] of this.#launches) occupy(pool, request, placed)
    this.#free.set(role, pool)
    return pool
  }
}

interface PlacesOptions {
  readonly count: number
  readonly avoided: readonly string[]
  readonly isFirstRound: boolean
}

function occupy(pool: OfferPool, { template, binding }: PlacementRequest, placed: Placement): void {
  // An instance with data runs on its own reservation.
  const amounts: SomeAmounts = binding?.used ? {} : lastingAmounts(template)
  const volumes = binding?.used ? [] : Object.values(ownStorage(template) ?? {})
  const disk = volumes.reduce((sum, size) => sum + size, amounts.disk ?? 0)
  for (const agent of pool.onAgent(placed.offer.agent_id.value).offers)
    agent.occupy({ ...amounts, disk }, Object.values(placed.ports))
}

function alternativesTo(
  best: RemainingOffer,
  { template }: PlacementRequest,
  avoided: readonly string[],
): Test {
  const mayUseGpus = best.hasGpus || Boolean(template.gpus)
  return ({ offer, hasGpus }) => (mayUseGpus || !hasGpus) && !avoided.includes(offer.agent_id.value)
}

export function roleOf(candidate: RemainingOffer | undefined): string {
  return candidate?.offer.allocation_info?.role ?? '*'
}
