/**
 * Chooses the victims on one agent: the cheapest set that makes room, and of equally cheap sets the
 * youngest, which loses the least work. The exact answer is a knapsack problem, so the search takes
 * the better of two greedy answers: youngest first, and most gain for the cost first.
 *
 * For example, a task lacks 4 CPUs, and each victim costs 1. The agent runs four young tasks of
 * 1 CPU and an old task of 4 CPUs. Youngest first costs 4, and most gain first costs 1, so the old
 * task is chosen.
 */

import { EMPTY } from '../bundles/bundle.ts'
import type { Need } from '../model.ts'
import type { Demand } from '../requests/demand.ts'
import { provides, type Stock, tasksIn } from '../requests/need.ts'
import type { AgentView } from './agent-view.ts'
import type { Basis, Projection } from './projection.ts'
import type { Preemptible } from './state.ts'

/**
 * The search for a room for `tasks` waiting tasks on one agent. The caller must have promised those
 * tasks in the projection, so that the waiting role is judged with the room that it would get.
 */
export class VictimSearch {
  readonly #view: AgentView
  readonly #projection: Projection
  readonly #demand: Demand
  readonly #basis: Basis
  readonly #tasks: number
  /** What the room could have without victims. Leaves out the headroom of other roles. */
  readonly #stock: Stock
  /** Numbers of the resources of which that stock has too little. */
  readonly #contested: readonly number[]

  constructor(
    view: AgentView,
    projection: Projection,
    demand: Demand,
    basis: Basis,
    tasks: number,
  ) {
    const { client, need } = demand
    const stock = view.stockFor(demand, basis)
    const own = stock.own.map((amount, i) =>
      Math.min(amount, projection.usableFree(client, basis, i)),
    )
    this.#view = view
    this.#projection = projection
    this.#demand = demand
    this.#basis = basis
    this.#tasks = tasks
    this.#stock = { ...stock, own }
    this.#contested = need.amounts
      .filter(({ number, millis }) => (own[number] ?? 0) < tasks * millis)
      .map(({ number }) => number)
  }

  /** Number of tasks that fit once the victims have ended, at most `most`. */
  placesWith(victims: readonly Preemptible[], most: number): number {
    return tasksIn(this.#stockWith(this.#stock, victims), this.#demand.need, most)
  }

  /** Whether all the tasks fit once the victims have ended. */
  fitsWith(victims: readonly Preemptible[]): boolean {
    return this.placesWith(victims, this.#tasks) === this.#tasks
  }

  /**
   * Whether the victims' roles may lose all of the victims. Each victim is judged after the loss of
   * those before it: a role that is 1 CPU above its guarantee may lose either of two tasks of
   * 1 CPU, but not both.
   */
  mayTake(victims: readonly Preemptible[]): boolean {
    const taken: Preemptible[] = []
    for (const victim of victims) if (this.#mayLose(victim)) this.#take(victim, taken)
    this.#restore(taken)
    return taken.length === victims.length
  }

  /**
   * Leaves out the victims that are not needed, beginning with the most expensive and oldest. If
   * 4 CPUs are lacking, and victims of 1 and 4 CPUs were chosen, the victim of 1 CPU is spared.
   */
  fewestOf(victims: readonly Preemptible[]): readonly Preemptible[] {
    let needed = victims
    for (const victim of victims.toSorted((a, b) => b.cost - a.cost || b.age - a.age)) {
      const fewer = needed.filter((each) => each !== victim)
      if (this.fitsWith(fewer)) needed = fewer
    }
    return needed
  }

  /** The victims, which may be none. Undefined if no permitted set of victims makes room. */
  choose(): readonly Preemptible[] | undefined {
    if (this.fitsWith([])) return []
    const selectable = this.#view.selectable.filter((each) => this.#mayLose(each))
    if (!this.fitsWith(selectable)) return undefined
    const youngest = this.#greedily(selectable, undefined)
    const largest = this.#greedily(selectable, (gain, { cost }) => gain / cost)
    if (youngest === undefined || largest === undefined) return youngest ?? largest
    return (costOf(largest) - costOf(youngest) || ageOf(largest) - ageOf(youngest)) < 0
      ? largest
      : youngest
  }

  /**
   * Adds the candidate with the highest `value` until the tasks fit. Without `value`, adds the
   * youngest candidate that frees something which is lacking. Undefined if the tasks never fit.
   */
  #greedily(
    selectable: readonly Preemptible[],
    value: ((gain: number, preemptible: Preemptible) => number) | undefined,
  ): readonly Preemptible[] | undefined {
    const { need } = this.#demand
    const left = new Set(selectable)
    const taken: Preemptible[] = []
    let stock = this.#stock
    for (let lack = lackOf(stock, need, this.#tasks); lack > 0;) {
      let best: { victim: Preemptible; worth: number } | undefined
      for (const victim of left) {
        const gain = lack - lackOf(this.#stockWith(stock, [victim]), need, this.#tasks)
        const worth = value?.(gain, victim) ?? 0
        if (gain <= 0 || (best !== undefined && worth <= best.worth)) continue
        if (this.#mayLose(victim)) best = { victim, worth }
        if (best !== undefined && value === undefined) break
      }
      if (best === undefined) break
      left.delete(best.victim)
      this.#take(best.victim, taken)
      stock = this.#stockWith(stock, [best.victim])
      lack = lackOf(stock, need, this.#tasks)
    }
    this.#restore(taken)
    return this.fitsWith(taken) ? this.fewestOf(taken) : undefined
  }

  #stockWith(stock: Stock, victims: readonly Preemptible[]): Stock {
    return this.#view.stockWith(this.#demand.client, stock, victims)
  }

  #mayLose(victim: Preemptible): boolean {
    const loss = this.#projection.isTaken(victim) ? EMPTY : victim.loss
    const preemptor = this.#demand.client
    return this.#projection.mayLose(victim.client, loss, preemptor, this.#basis, this.#contested)
  }

  #take(victim: Preemptible, taken: Preemptible[]): void {
    this.#projection.take(victim, 1)
    taken.push(victim)
  }

  #restore(taken: readonly Preemptible[]): void {
    for (const victim of taken) this.#projection.take(victim, -1)
  }
}

/**
 * How far the stock is from fitting the tasks: the sum of the missing fractions of all resources.
 * With 1 of 4 CPUs and 2 of 4 GB, that is 0.75 + 0.5. Each missing volume or port range adds 1.
 */
function lackOf(stock: Stock, { amounts, ports, unique }: Need, tasks: number): number {
  const missing = (has: number, wants: number) => (has < wants ? 1 - has / wants : 0)
  let lack = ports > 0 ? missing(stock.ports, tasks * ports) : 0
  for (const { number, millis } of amounts) lack += missing(stock.own[number] ?? 0, tasks * millis)
  for (const wanted of unique) if (!stock.resources.some((each) => provides(each, wanted))) lack++
  return lack
}

export function costOf(victims: readonly Preemptible[]): number {
  return victims.reduce((sum, { cost }) => sum + cost, 0)
}

/** The age of the oldest victim, in seconds. */
export function ageOf(victims: readonly Preemptible[]): number {
  return victims.reduce((oldest, { age }) => Math.max(oldest, age), 0)
}
