/** The offers of one assignment (assign.ts), and which of them each group may use. */

import type { Offer } from '../../../protocol/v1/index.ts'
import { teamOf } from '../../../src/security/acl/team-shares.ts'
import { tasksOf } from '../../../src/workloads/parts.ts'
import { usesStorage } from '../../../src/workloads/storage.ts'
import type { PendingTask, TaskGroup } from '../core/groups.ts'
import { rolesOfName, topRoleOf } from '../core/roles.ts'
import { maintenanceMs, VACATE_MS } from '../core/state.ts'
import type { Placement, PlacementRequest, RemainingOffer } from './fit.ts'
import { barrierFor } from './hold.ts'
import { OfferPool, placeOn } from './search.ts'
import type { Hold, PlacementState, Waiter } from './state.ts'

export class Pools {
  readonly #state: PlacementState
  #candidates: readonly RemainingOffer[]
  /** The offers of agents whose maintenance is near. Only global services go there. */
  readonly #vacated: readonly RemainingOffer[]
  /** Shared by the groups that may use the same offers, while `#hold` lasts. */
  readonly #pools = new Map<string, OfferPool>()
  #hold: Hold | undefined

  constructor(state: PlacementState, offers: readonly RemainingOffer[], nowMs: number) {
    this.#state = state
    this.#candidates = offers.filter(({ offer }) => maintenanceMs(offer) - nowMs > VACATE_MS)
    this.#vacated = offers.filter(({ offer }) => maintenanceMs(offer) - nowMs <= VACATE_MS)
  }

  usableFor(waiter: Waiter, pendingTask = waiter.group.pending[0]): OfferPool {
    const state = this.#state
    if (state.hold !== this.#hold) this.#pools.clear()
    this.#hold = state.hold
    const { rank } = waiter.workload
    const barrier = barrierFor(state, waiter)
    waiter.wait.isBehind = barrier !== undefined
    const roles = this.#rolesFor(waiter.group, pendingTask)
    const isGlobal = pendingTask?.agentId !== undefined
    const key = [rank, isGlobal, barrier, barrier && topRoleOf(waiter.role), ...roles].join(' ')
    const known = this.#pools.get(key)
    if (known !== undefined) return known
    const team = teamOf(state.rules.known, waiter.role)
    const pool = new OfferPool(this.#offersFor(pendingTask), ({ offer }) => {
      const agentId = offer.agent_id.value
      // A higher class has preempted tasks there, and may not have launched yet.
      const taker = state.preemptedAgents.get(agentId)
      const isTaken = taker !== undefined && taker.rank > rank && taker.team === team
      const isBarred = barrier === 'all' || (barrier && state.hold?.forecast.agents.has(agentId))
      return roles.includes(this.#roleOf(offer)) && !isTaken && !isBarred
    })
    this.#pools.set(key, pool)
    return pool
  }

  /** The offers that the first gang in the queue keeps. */
  held(): RemainingOffer[] {
    const { hold } = this.#state
    if (hold === undefined) return []
    const { group } = hold.waiter
    const roles = this.#rolesFor(group, group.pending[0])
    return this.#offersFor(group.pending[0]).filter(
      ({ offer }) =>
        roles.includes(this.#roleOf(offer)) && hold.forecast.agents.has(offer.agent_id.value),
    )
  }

  place(candidate: RemainingOffer, request: PlacementRequest): Placement {
    return placeOn(candidate, request, this.#pools.values())
  }

  /** Replaces offers by the copies on which a trial has succeeded. */
  replace(copies: ReadonlyMap<RemainingOffer, RemainingOffer>): void {
    this.#candidates = this.#candidates.map((each) => copies.get(each) ?? each)
    this.#pools.clear()
  }

  #offersFor(pendingTask: PendingTask | undefined): readonly RemainingOffer[] {
    const isGlobal = pendingTask?.agentId !== undefined
    return isGlobal ? [...this.#candidates, ...this.#vacated] : this.#candidates
  }

  #roleOf({ allocation_info }: Offer): string {
    return allocation_info?.role ?? this.#state.roles.main
  }

  /** The roles whose offers a task may use. */
  #rolesFor(group: TaskGroup, pendingTask: PendingTask | undefined): string[] {
    const { main, storage } = rolesOfName(this.#state.roles, group.name)
    const template = group.template(pendingTask?.version ?? 0)
    if (usesStorage(template)) return [storage]
    // The role of its resources decides which secrets a task gets.
    return tasksOf(template).some(({ secrets }) => secrets !== undefined) ? [main] : [main, storage]
  }
}
