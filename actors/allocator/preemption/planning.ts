/**
 * Makes new plans for one demand, room by room, always on the agent where a waiting task costs the
 * least. Killing 2 tasks for 4 waiting tasks costs 0.5 for each, and is better than killing 1 for
 * 1. Single tasks get one plan for each room. A gang gets one plan with all its rooms, or nothing.
 */
import type { Demand } from '../requests/demand.ts'
import type { AgentView } from './agent-view.ts'
import type { Basis, Projection } from './projection.ts'
import { hasVictims } from './rooms.ts'
import { entitlementOf } from './search.ts'
import type { PlannedRoom, Preemptible, Preemption } from './state.ts'
import { ageOf, costOf, VictimSearch } from './victims.ts'

/** A room that could be made on one agent. */
interface Option {
  readonly view: AgentView
  readonly tasks: number
  readonly victims: readonly Preemptible[]
}

/** The rooms of each new plan, and a sentence on why the other tasks get no room. */
export interface PlanningResult {
  readonly plans: ReadonlyArray<readonly PlannedRoom[]>
  readonly obstacle: string | undefined
}

/**
 * Enters a room in its agent's view and in the projection. The room's tasks must have been
 * promised.
 */
export function enterRoom(projection: Projection, view: AgentView, room: PlannedRoom): void {
  view.rooms.push(room)
  projection.occupy(room.demand, room.tasks)
  for (const victim of room.victims) projection.take(victim, 1)
}

/** Undoes the last `enterRoom` on this view. */
export function dropRoom(projection: Projection, view: AgentView): void {
  const room = view.rooms.pop()!
  projection.occupy(room.demand, -room.tasks)
  for (const victim of room.victims) projection.take(victim, -1)
}

export class Planner {
  readonly #preemption: Preemption
  readonly #projection: Projection
  readonly #demand: Demand
  readonly #views: readonly AgentView[]
  /**
   * The best option of each agent, as last computed. Further rooms can only make an option worse,
   * because the victims' roles have less to spare.
   */
  #options = new Map<AgentView, Option>()
  /** The basis for which `#options` was computed. Undefined: all options must be computed again. */
  #basis: Basis | undefined

  constructor(
    preemption: Preemption,
    projection: Projection,
    demand: Demand,
    views: readonly AgentView[],
  ) {
    this.#preemption = preemption
    this.#projection = projection
    this.#demand = demand
    this.#views = views
  }

  /** Plans room for this many tasks, in at most `plans` plans. */
  plan(tasks: number, plans: number): Generator<void, PlanningResult> {
    return this.#demand.together ? this.#planGang(tasks) : this.#planEach(tasks, plans)
  }

  *#planEach(wanted: number, most: number): Generator<void, PlanningResult> {
    const projection = this.#projection
    const demand = this.#demand
    const plans: PlannedRoom[][] = []
    for (let left = wanted; left > 0 && plans.length < most;) {
      const entitlement = entitlementOf(this.#preemption, projection, demand, left)
      if (typeof entitlement === 'string') return { plans, obstacle: entitlement }
      const { basis, tasks } = entitlement
      const option = yield* this.#best(basis, tasks)
      if (option === undefined) return { plans, obstacle: noVictims[basis] }
      projection.promise(demand, option.tasks)
      const room = this.#enter(option, basis)
      if (this.#deserves(basis, [room])) plans.push([room])
      left -= option.tasks
    }
    return { plans, obstacle: undefined }
  }

  *#planGang(wanted: number): Generator<void, PlanningResult> {
    const projection = this.#projection
    const demand = this.#demand
    const entitlement = entitlementOf(this.#preemption, projection, demand, wanted)
    if (typeof entitlement === 'string') return { plans: [], obstacle: entitlement }
    const { basis } = entitlement
    projection.promise(demand, wanted)
    const rooms: PlannedRoom[] = []
    const views: AgentView[] = []
    for (let left = wanted; left > 0;) {
      const option = yield* this.#best(basis, left)
      if (option === undefined) {
        for (const view of views) dropRoom(projection, view)
        projection.promise(demand, -wanted)
        return { plans: [], obstacle: noVictims[basis] }
      }
      rooms.push(this.#enter(option, basis))
      views.push(option.view)
      left -= option.tasks
    }
    return { plans: this.#deserves(basis, rooms) ? [rooms] : [], obstacle: undefined }
  }

  /**
   * Whether the rooms become a plan. A room without victims only keeps free or offered resources
   * from other roles. That is fair only for a role within its guarantee or fair share. Any other
   * role waits for its turn in the order of shares.
   */
  #deserves(basis: Basis, rooms: readonly PlannedRoom[]): boolean {
    return (
      basis === 'guarantee' ||
      hasVictims({ rooms }) ||
      this.#projection.isWithinShare(this.#demand.client)
    )
  }

  #enter({ view, tasks, victims }: Option, basis: Basis): PlannedRoom {
    const yielding = view.yieldingTo(this.#demand, basis)
    const room = { demand: this.#demand, agent: view.agent, tasks, victims, yielding }
    enterRoom(this.#projection, view, room)
    // A gang that is a victim here also frees its other agents at no further cost. Those options
    // have become better, so all options must be computed again.
    if (victims.some(({ isGang, cost }) => isGang && cost > 0)) this.#basis = undefined
    return room
  }

  /**
   * The best room for at most `most` tasks on any agent. Only the best cached option is computed
   * again. If that option has not become worse, no other can beat it, so 200 agents rarely need 200
   * searches.
   */
  *#best(basis: Basis, most: number): Generator<void, Option | undefined> {
    if (basis !== this.#basis) {
      this.#basis = basis
      this.#options = new Map()
      for (const view of this.#views) yield* this.#update(view, basis, most)
    }
    for (;;) {
      let best: Option | undefined
      for (const each of this.#options.values()) if (!best || compare(each, best) < 0) best = each
      if (best === undefined) return undefined
      const fresh = yield* this.#update(best.view, basis, most)
      if (fresh !== undefined && compare(fresh, best) <= 0) return fresh
    }
  }

  /**
   * Computes and caches the agent's best option. Tries room for 1, 2, 4 tasks and so on, because
   * one large victim may be cheaper for each task than the small victims that one task needs.
   */
  *#update(view: AgentView, basis: Basis, most: number): Generator<void, Option | undefined> {
    let best: Option | undefined
    for (let tasks = 1; ;) {
      const option = this.#optionFor(view, basis, tasks, most)
      yield
      if (option === undefined) break
      if (best === undefined || compare(option, best) < 0) best = option
      if (option.tasks === most || option.victims.length === 0) break
      tasks = Math.min(most, 2 * option.tasks)
    }
    if (best === undefined) this.#options.delete(view)
    else this.#options.set(view, best)
    return best
  }

  /**
   * Chooses victims for `least` tasks, and then finds by binary search how many tasks those victims
   * can serve. A victim of 8 CPUs that is chosen for one task of 2 CPUs may serve four, if the
   * waiting role is entitled to four.
   */
  #optionFor(view: AgentView, basis: Basis, least: number, most: number): Option | undefined {
    const found = this.#withSearch(view, basis, least, (search) => {
      const victims = search.choose()
      return victims && { victims, places: search.placesWith(victims, most) }
    })
    if (found === undefined) return undefined
    const { victims } = found
    const isValid = (search: VictimSearch) => search.fitsWith(victims) && search.mayTake(victims)
    let low = least
    let high = found.places
    while (low < high) {
      const middle = Math.ceil((low + high) / 2)
      if (this.#withSearch(view, basis, middle, isValid)) low = middle
      else high = middle - 1
    }
    return { view, tasks: low, victims }
  }

  /** Calls `use` with a search for victims, while these tasks are promised. */
  #withSearch<T>(
    view: AgentView,
    basis: Basis,
    tasks: number,
    use: (search: VictimSearch) => T,
  ): T {
    const projection = this.#projection
    const demand = this.#demand
    // All tasks of a gang have been promised before.
    const promised = demand.together ? 0 : tasks
    projection.promise(demand, promised)
    const result = use(new VictimSearch(view, projection, demand, basis, tasks))
    projection.promise(demand, -promised)
    return result
  }
}

/**
 * Negative if `a` is better: a lower cost for each task, then younger victims, which lose less
 * work.
 */
function compare(a: Option, b: Option): number {
  return (
    costOf(a.victims) / a.tasks - costOf(b.victims) / b.tasks || ageOf(a.victims) - ageOf(b.victims)
  )
}

const noVictims: Readonly<Record<Basis, string>> = {
  guarantee:
    'the tasks that would make room are protected, or within the guarantees of their roles',
  share: 'the tasks that would make room are protected, or within the shares of their roles',
}
