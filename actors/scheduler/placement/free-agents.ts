/**
 * Looks beyond the current offers for agents that are worth waiting for (spread.ts). An agent may
 * have free room and yet no offer for the task's role, for example while another role has the
 * offer. The survey shows such room.
 *
 * Example: the only offer is of agent a, which runs 2 instances. The survey shows room on b, which
 * runs none. Then b is a *rival* of that offer, and the service waits for b.
 */
import type { SomeAmounts } from '../../../src/workloads/fit/amounts.ts'
import { lastingAmounts } from '../../../src/workloads/parts.ts'
import { newVolumesMb, type Placement, type PlacementRequest, type RemainingOffer } from './fit.ts'
import { OfferPool, placeOn, SpreadWalk, siblingsOn } from './search.ts'
import type { PlacementState } from './state.ts'
import { freeAgents } from './survey.ts'

type Test = (candidate: RemainingOffer) => boolean

/**
 * What is free on each agent by the last survey, less the launches that have been placed on the
 * current offers.
 */
export class FreeAgents {
  readonly #state: PlacementState
  /** By role: the agents without planned maintenance, as offers of what that role could get there. */
  readonly #free = new Map<string, OfferPool>()
  readonly #launches: Array<readonly [PlacementRequest, Placement]> = []

  constructor(state: PlacementState) {
    this.#state = state
  }

  /** Call this for each placed task, whose room is then no longer free. */
  occupy(request: PlacementRequest, placed: Placement): void {
    this.#launches.push([request, placed])
    for (const pool of this.#free.values()) occupy(pool, request, placed)
  }

  /**
   * Returns a test for a series of equal tasks of one group: whether the next task would have fewer
   * siblings on another agent than on its `best` offer. That other agent may even have an offer,
   * but one that is too small. The test remembers how far it has searched, so that it need not look
   * at all agents for each task.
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
   * How many of `count` equal tasks each agent would get if all free room were offered, by agent
   * id.
   *
   * Example: agents a, b and c run 2, 0 and 0 instances, and `count` is 4. Then b and c get 2 tasks
   * each. With `isFirstRound` only the agents with the fewest siblings get a task, so b and c get 1
   * each.
   * @param request must have its own copy of `counts`, because the tasks are added to those counts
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

  /** The agents that have free room for the task, but none of the `fitting` offers. */
  besides(fitting: readonly RemainingOffer[], request: PlacementRequest): RemainingOffer[] {
    const offered = new Set(fitting.map(({ offer }) => offer.agent_id.value))
    return this.#freeFor(roleOf(fitting[0])).offers.filter(
      (each) =>
        !offered.has(each.offer.agent_id.value) && each.placementFailure(request) === undefined,
    )
  }

  #freeFor(role: string): OfferPool {
    return this.#free.getOrInsertComputed(role, () => {
      const isOpen: Test = ({ offer }) => !this.#state.maintenance.has(offer.agent_id.value)
      const pool = new OfferPool(freeAgents(this.#state, role), isOpen)
      for (const [request, placed] of this.#launches) occupy(pool, request, placed)
      return pool
    })
  }
}

interface PlacesOptions {
  readonly count: number
  readonly avoided: readonly string[]
  readonly isFirstRound: boolean
}

function occupy(pool: OfferPool, { template, binding }: PlacementRequest, placed: Placement): void {
  // An instance with data runs on resources that are reserved with its storage, so it takes only
  // ports from the free room.
  const amounts: SomeAmounts = binding?.used ? {} : lastingAmounts(template)
  const disk = binding?.used ? 0 : (amounts.disk ?? 0) + newVolumesMb(template)
  for (const agent of pool.onAgent(placed.offer.agent_id.value).offers)
    agent.occupy({ ...amounts, disk }, Object.values(placed.ports))
}

/**
 * Which agents may replace the best offer. An avoided agent may not. A task without GPUs does not
 * wait for a host with GPUs, unless its best offer is of such a host too.
 */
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
