/**
 * One agent as a review of preemption sees it: the tasks that may be killed, and the rooms that the
 * review has confirmed or planned there so far. The view answers how much a further room could
 * have.
 *
 * For example, an agent has 16 CPUs. Running tasks use 12, a task that is being killed uses 2, and
 * 2 are on offer. An earlier room needs 3 CPUs and has a victim of 1. A further room could have 16
 * - 12 + 1 - 3 = 2 CPUs without further victims, if the offer were rescinded.
 */

import type { ListedUnit } from '../../../protocol/allocator/listing.ts'
import { add, merge, type Resources, sum } from '../../../src/resources/index.ts'
import { type Bundle, bundleOf } from '../bundles/bundle.ts'
import type { Cluster } from '../cluster.ts'
import { usableBy } from '../eligibility/eligibility.ts'
import { availableOf, remainderOf } from '../ledger/ledger.ts'
import type { Agent, Client } from '../model.ts'
import type { NominatedRoom, Nomination } from '../nominations/state.ts'
import { mayTake } from '../nominations/takeover.ts'
import type { Demand } from '../requests/demand.ts'
import { type Stock, stockOf } from '../requests/need.ts'
import type { Basis, Projection } from './projection.ts'
import { stockAfter, type TasksOnAgent } from './rooms.ts'
import type { PlannedRoom, Preemptible } from './state.ts'

/** What a nomination keeps on the agent when the review begins. */
interface KeptRoom extends Pick<NominatedRoom, 'nomination' | 'kept'> {
  /** Whether the nomination's role has at most its fair share without this room. */
  readonly isWithinShare: boolean
}

export class AgentView {
  readonly agent: Agent
  /** The rooms that this review has confirmed or planned, in order. */
  readonly rooms: PlannedRoom[] = []
  readonly #cluster: Cluster
  readonly #projection: Projection
  /** Rooms of earlier plans that are on offer. Further rooms must leave their resources alone. */
  readonly #roomOffers: readonly TasksOnAgent[]
  /** Youngest first. */
  readonly #preemptibles: readonly Preemptible[]
  /** Resources of tasks that are being killed. */
  readonly #ending: Resources
  /** Resources that are free, on offer, kept, or about to be free. */
  readonly #unused: Bundle
  readonly #keptRooms: readonly KeptRoom[]
  readonly #stocks = new Map<Client, Map<Bundle, Stock>>()

  /** Also enters the tasks that are being killed in the projection, as a loss of their roles. */
  constructor(
    cluster: Cluster,
    projection: Projection,
    agent: Agent,
    listed: readonly ListedUnit[],
    roomOffers: readonly TasksOnAgent[],
    preemptibles: readonly Preemptible[],
  ) {
    const ending: Resources[] = []
    const staying: Resources[] = []
    for (const each of listed) {
      const bundle = bundleOf(merge(each.resources), cluster.names)
      const client = cluster.frameworks.get(each.framework_id)?.clients.get(each.role)
      if (each.state === 'ENDING') ending.push(bundle.resources)
      else staying.push(bundle.resources)
      if (client !== undefined && each.state === 'ENDING') projection.lose(client, bundle, 1)
    }
    this.agent = agent
    this.#cluster = cluster
    this.#roomOffers = roomOffers
    this.#preemptibles = preemptibles
    this.#projection = projection
    this.#ending = sum(ending)
    this.#unused = remainderOf(agent.total, sum(staying), cluster.names)
    this.#keptRooms = (cluster.nominations.rooms.get(agent) ?? []).map(({ nomination, kept }) => ({
      nomination,
      kept,
      isWithinShare: projection.isWithinShare(nomination.demand.client),
    }))
  }

  get hasEndingTasks(): boolean {
    return this.#ending.length > 0
  }

  get hasRoomOffers(): boolean {
    return this.#roomOffers.length > 0
  }

  /**
   * The preemptibles that are not victims here yet, youngest first. A gang that is already a victim
   * on another agent costs nothing more.
   */
  get selectable(): Preemptible[] {
    const taken = new Set(this.#victims.map(({ key }) => key))
    return this.#preemptibles
      .filter(({ key }) => !taken.has(key))
      .map((each) => (this.#projection.isTaken(each) ? { ...each, cost: 0 } : each))
  }

  /**
   * The nominations whose kept room the demand may take. A small share alone is not enough: while
   * the room gathers, the roles whose tasks end there fall below their share, and would empty the
   * room each time. So for a share, the nomination's role must have more than its own already, or
   * the table of takeovers must allow it.
   */
  yieldingTo(demand: Demand, basis: Basis): Nomination[] {
    const yields = ({ nomination, isWithinShare }: KeptRoom) =>
      basis === 'guarantee' ||
      !isWithinShare ||
      nomination.demand === demand ||
      mayTake(demand, nomination) !== 'never'
    return this.#keptRooms.filter(yields).map(({ nomination }) => nomination)
  }

  /** What a further room of the demand could have without further victims, if offers were rescinded. */
  stockFor(demand: Demand, basis: Basis): Stock {
    const { client } = demand
    const yielding = this.yieldingTo(demand, basis)
    let unused = this.#unused
    for (const { nomination, kept } of this.#keptRooms) {
      if (yielding.includes(nomination)) continue
      unused = remainderOf(unused, kept.resources, this.#cluster.names)
    }
    const stock = this.stockWith(client, this.#stockOf(client, unused), this.#victims)
    return stockAfter(stock, [...this.#roomOffers, ...this.rooms])
  }

  /** Like `stockFor`, but without the resources that are on offer: 0 CPUs in the example above. */
  unofferedStockFor(client: Client): Stock {
    const { resources } = availableOf(this.#cluster, this.agent)
    const free = bundleOf(add(resources, this.#ending), this.#cluster.names)
    return stockAfter(
      this.stockWith(client, this.#stockOf(client, free), this.#victims),
      this.rooms,
    )
  }

  /** The stock plus those resources of the victims that the client could use. */
  stockWith(client: Client, stock: Stock, victims: readonly Preemptible[]): Stock {
    const own = new Float64Array(this.#cluster.names.size)
    own.set(stock.own)
    const resources = [...stock.resources]
    let { ports } = stock
    for (const { bundle } of victims) {
      const freed = this.#stockOf(client, bundle)
      for (let i = 0; i < freed.own.length; i++) own[i]! += freed.own[i]!
      resources.push(...freed.resources)
      ports += freed.ports
    }
    return { ...stock, own, ports, resources }
  }

  get #victims(): Preemptible[] {
    return this.rooms.flatMap(({ victims }) => victims)
  }

  #stockOf(client: Client, bundle: Bundle): Stock {
    const { names } = this.#cluster
    const known = this.#stocks.get(client) ?? new Map<Bundle, Stock>()
    const stock = known.get(bundle) ?? stockOf(usableBy(client, bundle, names), names)
    this.#stocks.set(client, known.set(bundle, stock))
    return stock
  }
}
