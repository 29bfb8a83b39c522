/**
 * Decides which of the current offers each waiter may use. A *pool* is such a set of offers. One
 * `Pools` serves one assignment of tasks to offers (assign.ts).
 *
 * An offer is in a waiter's pool if all of this holds:
 * - The offer is for a role that the task may use.
 * - The agent's maintenance is more than an hour away. A global service, which runs one task on
 *   each agent, is exempt.
 *
 * Example: at 12:00, an agent with maintenance at 12:45 is only in the pools of global services.
 */

import { amountsIn } from '../../../src/workloads/fit/amounts.ts'
import { tasksOf } from '../../../src/workloads/parts.ts'
import { usesStorage } from '../../../src/workloads/storage.ts'
import type { PendingTask, TaskGroup } from '../core/groups.ts'
import { rolesOfName } from '../core/roles.ts'
import { maintenanceMs, VACATE_MS } from '../core/state.ts'
import type { Placement, PlacementRequest, RemainingOffer } from './fit.ts'
import { OfferPool, placeOn } from './search.ts'
import type { PlacementState } from './state.ts'
import type { Waiter } from './waiter.ts'

export class Pools {
  readonly #state: PlacementState
  readonly #offers: readonly RemainingOffer[]
  readonly #nowMs: number
  /**
   * The pools so far. Waiters that may use the same offers share a pool, and so share its indexes.
   */
  readonly #pools = new Map<string, OfferPool>()
  #byFreeCpus: readonly RemainingOffer[] | undefined

  constructor(state: PlacementState, offers: readonly RemainingOffer[], nowMs: number) {
    this.#state = state
    this.#offers = offers
    this.#nowMs = nowMs
  }

  usableFor(waiter: Waiter, pendingTask = waiter.group.pending[0]): OfferPool {
    const roles = this.#rolesFor(waiter.group, pendingTask)
    const isGlobal = pendingTask?.agentId !== undefined
    const key = [isGlobal, waiter.isLasting, ...roles].join(' ')
    return this.#pools.getOrInsertComputed(key, () => {
      const admits = ({ offer }: RemainingOffer) =>
        roles.includes(offer.allocation_info?.role ?? this.#state.roles.main) &&
        (isGlobal || maintenanceMs(offer) - this.#nowMs > VACATE_MS)
      return new OfferPool(waiter.isLasting ? this.#offers : this.#fullestFirst(), admits)
    })
  }

  /** Places a task on an offer, and tells all pools, because one offer may be in several. */
  place(candidate: RemainingOffer, request: PlacementRequest): Placement {
    return placeOn(candidate, request, this.#pools.values())
  }

  /**
   * The offers in the order for jobs: the fewest free cpus first. With offers of 8 and of 2 cpus, a
   * task of 1 takes the offer of 2, which leaves the 8 for a large task.
   */
  #fullestFirst(): readonly RemainingOffer[] {
    this.#byFreeCpus ??= this.#offers
      .map((candidate) => ({ candidate, cpus: amountsIn(candidate.offer.resources ?? []).cpus }))
      .sort((a, b) => a.cpus - b.cpus)
      .map(({ candidate }) => candidate)
    return this.#byFreeCpus
  }

  /**
   * The roles whose offers a task may use. `main` and `storage` differ only for work outside all
   * namespaces, because the default role `*` cannot reserve storage.
   */
  #rolesFor(group: TaskGroup, pendingTask: PendingTask | undefined): string[] {
    const { main, storage } = rolesOfName(this.#state.roles, group.name)
    const template = group.template(pendingTask?.version ?? 0)
    if (usesStorage(template)) return [storage]
    // The role of a task's resources decides which secrets the task gets, so a task with secrets
    // must run in `main`.
    return tasksOf(template).some(({ secrets }) => secrets !== undefined) ? [main] : [main, storage]
  }
}
