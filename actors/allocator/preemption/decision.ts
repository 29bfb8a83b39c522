/**
 * The second part of a review of preemption, which has the tasks that the master has listed. The
 * decision first checks each plan again as if it were new, so that nothing is killed for a reason
 * that no longer holds. If a role has got its guarantee elsewhere during the grace period of 30 s,
 * its plan ends, and the victims live. Then the decision makes plans for the tasks that still wait.
 *
 * `steps` decides in slices, and `conclude` then returns the orders for the master.
 */

import type { ListedUnit } from '../../../protocol/allocator/listing.ts'
import type { Preempt } from '../../../protocol/allocator/preemption.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { Cluster } from '../cluster.ts'
import type { Agent } from '../model.ts'
import type { Demand } from '../requests/demand.ts'
import { isEligible, waitingTasks } from '../requests/demands.ts'
import { tasksIn } from '../requests/need.ts'
import { AgentView } from './agent-view.ts'
import { offeredPlaces } from './offers.ts'
import { dropRoom, enterRoom, Planner } from './planning.ts'
import type { Preemptibles } from './preemptibles.ts'
import { type Basis, Projection } from './projection.ts'
import { hasVictims, tasksOf } from './rooms.ts'
import { entitlementOf, type Search } from './search.ts'
import {
  addPlan,
  executorKey,
  type PlannedRoom,
  type Preemption,
  type PreemptionPlan,
  type RoomOffer,
  removePlan,
  type Unit,
} from './state.ts'
import { VictimSearch } from './victims.ts'

/** Limit for the plans at one time, because each review checks all of them. */
const PLANS_MAX = 1000

type Orders = Payload<typeof Preempt>

export class PreemptionDecision {
  readonly #cluster: Cluster
  readonly #preemption: Preemption
  readonly #listed: ReadonlyMap<Agent, readonly ListedUnit[]>
  readonly #preemptibles: Preemptibles
  // The next four fields are copies from the time of the master's answer, because runs change the
  // allocator's state between the steps of a decision.
  readonly #projection: Projection
  readonly #plans: readonly PreemptionPlan[]
  readonly #roomOffers: ReadonlyMap<Agent, readonly RoomOffer[]>
  readonly #searches: readonly Search[]
  /** By agent: the number of a demand's tasks that fit into the client's pending offers. */
  readonly #offered = new Map<Demand, ReadonlyMap<Agent, number>>()
  /** Number of a demand's tasks that have no place in free resources, in offers or in a plan. */
  readonly #unplaced = new Map<Demand, number>()

  readonly #views = new Map<Agent, AgentView>()
  /** Rooms whose victims are killed now. */
  readonly #due = new Set<PlannedRoom>()
  readonly #newPlans: Array<readonly PlannedRoom[]> = []
  readonly #rescinded: Orders['rescind'] = []

  /**
   * Tasks that fit into free resources or offers need no preemption. If 10 wait and 4 fit, 6 are
   * unplaced. A gang of 10 with 4 places has all 10 unplaced, because its plan must keep all its
   * rooms.
   */
  constructor(
    cluster: Cluster,
    preemption: Preemption,
    waiting: readonly Demand[],
    searches: readonly Search[],
    listed: ReadonlyMap<Agent, readonly ListedUnit[]>,
    preemptibles: Preemptibles,
  ) {
    this.#cluster = cluster
    this.#preemption = preemption
    this.#listed = listed
    this.#preemptibles = preemptibles
    this.#projection = new Projection(cluster, preemption, waiting)
    this.#plans = [...preemption.plans]
    this.#roomOffers = new Map(preemption.roomOffers)
    this.#searches = searches
    for (const { demand, freePlaces } of searches) {
      const offered = offeredPlaces(preemption, demand)
      const wanted = waitingTasks(demand)
      const places = [...offered.values()].reduce((sum, tasks) => sum + tasks, freePlaces)
      const placed = demand.together && places < wanted ? 0 : Math.min(wanted, places)
      this.#projection.place(demand, placed)
      this.#offered.set(demand, offered)
      this.#unplaced.set(demand, wanted - placed)
    }
  }

  *steps(nowMs: number): Generator<void, void> {
    const { clearing } = this.#preemption
    // Creating a view enters the tasks that are being killed in the projection. That must happen
    // for all agents before any plan is judged.
    for (const agent of this.#listed.keys()) {
      if (!this.#viewOf(agent)?.hasEndingTasks) clearing.delete(agent)
      yield
    }
    for (const { rooms } of this.#plans) {
      for (const room of rooms) this.#forgetEnded(room)
      yield
    }
    const projection = this.#projection
    const hasNewcomer = this.#searches.some(
      ({ demand, promising }) =>
        demand.isNew && promising.length > 0 && projection.owed(demand) > 0,
    )
    for (const plan of this.#plans) {
      // A plan beyond what its role is owed ends when a new demand is owed resources. Otherwise the
      // role would get more than its share now, and lose tasks to the newcomer next.
      const yields = hasNewcomer && hasVictims(plan) && projection.owed(plan.demand) < tasksOf(plan)
      if (yields || !this.#confirm(plan, nowMs)) removePlan(this.#preemption, plan)
      yield
    }
    // All roles get what they are owed before any role gets more.
    const unhindered: Search[] = []
    for (const search of this.#searches) {
      search.demand.isNew &&= search.promising.length === 0
      if (yield* this.#planFor(search, projection.owed(search.demand), nowMs))
        unhindered.push(search)
    }
    for (const search of unhindered) yield* this.#planFor(search, Number.POSITIVE_INFINITY, nowMs)
  }

  /**
   * Adds the new plans, and returns what the master must do: all victims, each with its deadline
   * and whether to kill it now, and the offers to rescind. A due plan kills only if its tasks still
   * wait.
   */
  conclude(nowMs: number): Orders {
    const preemption = this.#preemption
    for (const rooms of this.#newPlans) {
      const hadVictims = hasVictims({ rooms })
      const deadlineMs = this.#formerDeadline(rooms) ?? nowMs + preemption.graceMs
      const { demand } = rooms[0]!
      addPlan(preemption, { demand, rooms, deadlineMs, isInDoubt: false, hadVictims })
    }
    // Several rooms may have the same gang as a victim. The oldest plan sets that gang's deadline.
    const victims = new Map<Unit, Orders['victims'][number]>()
    for (const plan of preemption.plans) {
      const kill = this.#due.has(plan.rooms[0]!) && waitingTasks(plan.demand) >= tasksOf(plan)
      for (const room of plan.rooms) {
        for (const { client, isGang, units } of room.victims) {
          for (const unit of units) {
            const { agent, executorId, taskIds } = unit
            if (isGang) preemption.clearing.add(agent)
            const order = victims.get(unit) ?? {
              agent_id: agent.id,
              framework_id: client.framework.id,
              ...(executorId !== undefined && { executor_id: executorId }),
              task_ids: [...taskIds],
              for_role: plan.demand.client.role,
              deadline_ms: plan.deadlineMs,
              kill,
            }
            victims.set(unit, { ...order, kill: kill || order.kill })
          }
        }
        if (!kill) continue
        room.victims = []
        preemption.clearing.add(room.agent)
      }
    }
    return { victims: [...victims.values()], rescind: this.#rescinded }
  }

  /**
   * The latest deadline of the rooms' victims, if all are executors that already have one. A plan
   * is made anew when the tasks of an executor change. An executor that starts a task every 10 s
   * would otherwise get a new grace period of 30 s each time, and never be killed.
   */
  #formerDeadline(rooms: readonly PlannedRoom[]): number | undefined {
    let latest: number | undefined
    for (const { client, units } of rooms.flatMap(({ victims }) => victims)) {
      for (const { agent, executorId } of units) {
        const key = executorKey(agent.id, client.framework.id, executorId)
        const deadlineMs = this.#preemption.deadlines.get(key ?? '')
        if (deadlineMs === undefined) return undefined
        latest = Math.max(latest ?? deadlineMs, deadlineMs)
      }
    }
    return latest
  }

  /**
   * Drops the victims that have ended or are ending. A plan without victims is no longer checked
   * against shares, so the resources that its victims have given back stay with the room.
   */
  #forgetEnded(room: PlannedRoom): void {
    if (room.victims.length === 0) return
    const running = this.#viewOf(room.agent)?.selectable
    if (running === undefined) return
    const keys = new Set(running.map(({ key }) => key))
    room.victims = room.victims.filter(({ key }) => keys.has(key))
  }

  /**
   * Whether the plan stays. Enters a plan that stays in the projection, and drops the victims that
   * it no longer needs. Marks the plan's rooms as due if the deadline has passed, the plan is not
   * in doubt, and the kill would really free all that the rooms need.
   */
  #confirm(plan: PreemptionPlan, nowMs: number): boolean {
    const { demand, rooms } = plan
    const projection = this.#projection
    if (hasVictims(plan) && nowMs < demand.pausedUntilMs) return false
    if (!this.#fitToDemand(plan)) return false
    const basis = this.#fitToEntitlement(plan)
    if (basis === undefined) return false
    const tasks = tasksOf(plan)
    projection.promise(demand, tasks)
    const entered: AgentView[] = []
    let canKill = !plan.isInDoubt
    for (const room of rooms) {
      const view = this.#viewOf(room.agent)
      if (view === undefined || !this.#confirmRoom(view, room, basis)) {
        for (const each of entered) dropRoom(projection, each)
        projection.promise(demand, -tasks)
        return false
      }
      const isDue = nowMs >= plan.deadlineMs
      if (!this.#isFreeOfOffers(view, room, isDue) || this.#awaitsOthers(view, plan))
        canKill = false
      enterRoom(projection, view, room)
      entered.push(view)
    }
    if (canKill && nowMs >= plan.deadlineMs) for (const room of rooms) this.#due.add(room)
    this.#unplaced.set(demand, Math.max(0, (this.#unplaced.get(demand) ?? 0) - tasks))
    return true
  }

  /**
   * Shrinks a plan that has room for more tasks than are unplaced; false if nothing remains. A plan
   * for 3 tasks becomes a plan for 2, but only if two reviews in a row find 2. A framework lowers
   * its count and accepts an offer in two calls, and one review may come between them. A gang's
   * plan cannot change its size, so it ends.
   */
  #fitToDemand(plan: PreemptionPlan): boolean {
    const { demand, rooms } = plan
    const unplaced = this.#unplaced.get(demand) ?? 0
    const isRight = demand.together ? unplaced === tasksOf(plan) : unplaced >= tasksOf(plan)
    const wasInDoubt = plan.isInDoubt
    plan.isInDoubt = !isRight && !wasInDoubt
    if (isRight || !wasInDoubt) return true
    if (demand.together || unplaced === 0) return false
    rooms[0]!.tasks = unplaced
    return true
  }

  /**
   * Shrinks a plan to what its role is entitled to. Returns the basis, or undefined if nothing
   * remains.
   */
  #fitToEntitlement(plan: PreemptionPlan): Basis | undefined {
    const { demand, rooms, hadVictims } = plan
    const tasks = tasksOf(plan)
    // The victims are gone, so dropping the plan would save nobody. Only the limit still applies.
    if (hadVictims && !hasVictims(plan) && this.#projection.withinLimit(demand) >= tasks)
      return 'share'
    const entitlement = entitlementOf(this.#preemption, this.#projection, demand, tasks)
    if (typeof entitlement === 'string') return undefined
    if (!demand.together) rooms[0]!.tasks = entitlement.tasks
    return entitlement.basis
  }

  /** Whether the room's tasks still fit, and the victims' roles may still lose the victims. */
  #confirmRoom(view: AgentView, room: PlannedRoom, basis: Basis): boolean {
    const { demand, agent, tasks } = room
    if (!isEligible(demand, agent) || agent.maintenance !== undefined) return false
    room.yielding = view.yieldingTo(demand, basis)
    const unused = view.stockFor(demand, basis)
    // Once the victims are gone, their resources belong to the room, even if guarantees lack some.
    if (room.victims.length === 0) return tasksIn(unused, demand.need, tasks) === tasks
    const keys = new Set(room.victims.map(({ key }) => key))
    const remaining = view.selectable.filter(({ key }) => keys.has(key))
    const search = new VictimSearch(view, this.#projection, demand, basis, tasks)
    const victims = search.fewestOf(remaining)
    // The search leaves out the free resources that guarantees lack. Those may include what earlier
    // victims of this room have given back, so the fit is checked with all free resources.
    const stock = view.stockWith(demand.client, unused, victims)
    if (tasksIn(stock, demand.need, tasks) < tasks || !search.mayTake(victims)) return false
    room.victims = victims
    return true
  }

  /**
   * Whether the room needs no resources that are on offer. If it does need some, this also orders
   * offers to be rescinded: all offers of the agent once the deadline has passed, and before that
   * the client's own, as soon as no victims are left. Nothing is rescinded on an agent where the
   * room of an earlier plan is on offer.
   */
  #isFreeOfOffers(
    view: AgentView,
    { demand, agent, tasks, victims }: PlannedRoom,
    isDue: boolean,
  ): boolean {
    const { client, need } = demand
    const stock = view.stockWith(client, view.unofferedStockFor(client), victims)
    if (tasksIn(stock, need, tasks) === tasks) return true
    if (view.hasRoomOffers || this.#preemption.roomOffers.has(agent)) return false
    if (isDue) this.#rescinded.push({ agent_id: agent.id })
    else if (victims.length === 0 && this.#preemption.offers.get(client)?.byAgent.has(agent))
      this.#rescinded.push({ agent_id: agent.id, framework_id: client.framework.id })
    return false
  }

  /**
   * Whether an earlier plan on the agent has victims that are not killed yet. This plan may count
   * on their leftovers, so killing its own victims first would not complete its room.
   */
  #awaitsOthers(view: AgentView, plan: PreemptionPlan): boolean {
    return view.rooms.some(
      (room) => room.victims.length > 0 && !this.#due.has(room) && !plan.rooms.includes(room),
    )
  }

  /**
   * Plans room for at most `most` of the demand's unplaced tasks. Returns false if a second call
   * with a larger `most` would be pointless. An agent that the client has on offer is left out,
   * except for a gang, because the client's answer will show whether that agent is of use.
   */
  *#planFor({ demand, promising }: Search, most: number, nowMs: number): Generator<void, boolean> {
    const unplaced = this.#unplaced.get(demand) ?? 0
    const allowed = PLANS_MAX - this.#preemption.plans.size - this.#newPlans.length
    if (unplaced === 0) demand.obstacle = 'there is room for its tasks'
    if (unplaced === 0 || allowed <= 0 || promising.length === 0) return false
    if (nowMs < demand.pausedUntilMs || this.#hasOtherPlan(demand)) return false
    const tasks = Math.min(unplaced, most)
    if (tasks < (demand.together ? unplaced : 1)) return true
    const offered = this.#offered.get(demand)!
    const views = promising
      .filter((agent) => demand.together || !offered.has(agent))
      .flatMap((agent) => this.#viewOf(agent) ?? [])
    const planner = new Planner(this.#preemption, this.#projection, demand, views)
    const { plans, obstacle } = yield* planner.plan(tasks, allowed)
    this.#newPlans.push(...plans)
    this.#unplaced.set(demand, unplaced - tasks)
    demand.obstacle = obstacle
    return obstacle === undefined
  }

  /**
   * Whether another plan rules out a new one. A gang has only one plan. A request without a role is
   * a demand in each role of its framework, but gets room in only one.
   */
  #hasOtherPlan(demand: Demand): boolean {
    const { client, need, together } = demand
    const planned = [...this.#preemption.plans].map(({ rooms }) => rooms).concat(this.#newPlans)
    return planned.some(([room]) => {
      const other = room!.demand
      if (other === demand) return together
      return other.client.framework === client.framework && other.need.kind === need.kind
    })
  }

  /** Undefined if the master did not list the agent. */
  #viewOf(agent: Agent): AgentView | undefined {
    const listed = this.#listed.get(agent)
    if (listed === undefined) return undefined
    const known = this.#views.get(agent)
    if (known !== undefined) return known
    const roomOffers = this.#roomOffers.get(agent) ?? []
    const preemptibles = this.#preemptibles.on(agent, listed)
    const view = new AgentView(
      this.#cluster,
      this.#projection,
      agent,
      listed,
      roomOffers,
      preemptibles,
    )
    this.#views.set(agent, view)
    return view
  }
}
