/**
 * Decides which demands get a nomination, and on which agents. Kept room is idle, so there is a
 * bound: each top-level role may have one nomination, and gets more only while all nominations
 * together want at most a tenth of the cluster. In a cluster of 100 CPUs, a role gets one
 * nomination for a task of 16 CPUs, or two for tasks of 4 CPUs.
 */
import type { Cluster } from '../cluster.ts'
import type { Agent } from '../model.ts'
import type { Demand } from '../requests/demand.ts'
import { waitingTasks } from '../requests/demands.ts'
import { ROOT } from '../shares/share-tree.ts'
import { KEEP_MS, LAPSE_MS, NOMINATED_PART } from '../tuning.ts'
import type { Census } from './census.ts'
import { hasPreemptionPlan } from './offers.ts'
import { Overtaking, type Place, tasksPerNomination, When } from './overtaking.ts'
import { addNomination, endNomination, hasDeclined, isSuitable } from './rooms.ts'
import type { Nomination } from './state.ts'
import { mayTake, topRoleOf } from './takeover.ts'

/** Whether a demand may take what a nomination keeps. */
type TakeoverRule = (demand: Demand, nomination: Nomination) => boolean

/**
 * Whether the demand may get one more nomination. It may not
 * - if all its tasks of the highest priority have a nomination,
 * - during its pause after unused room,
 * - while a preemption makes room for the same client or quota,
 * - for 12 s after the framework has declined an offer that fitted such a task,
 * - if the same request has a nomination in another role of the framework,
 * - beyond the bound. Nominations of the same role that the demand may replace do not count.
 */
export function mayNominate(
  cluster: Cluster,
  demand: Demand,
  nowMs: number,
  takesFrom: TakeoverRule = mayEverTake,
): boolean {
  const { byDemand, all } = cluster.nominations
  const nominated = (byDemand.get(demand)?.length ?? 0) * tasksPerNomination(demand)
  if (waitingTasks(demand) === 0 || nominated >= demand.countAtPriority) return false
  if (nowMs < demand.pausedUntilMs || hasPreemptionPlan(cluster, demand)) return false
  if (nowMs < demand.declinedMs + KEEP_MS) return false
  for (const other of byDemand.keys()) if (isSameRequest(demand, other)) return false
  const others = [...all].filter((each) => !mayReplace(demand, each, takesFrom))
  return isWithinBound(cluster, demand, others)
}

/**
 * A request without a role is a demand in each role of its framework, but gets room in only one.
 */
function isSameRequest({ client, need }: Demand, other: Demand): boolean {
  return (
    other.client !== client &&
    other.client.framework === client.framework &&
    other.need.kind === need.kind
  )
}

/** Whether one more nomination for the demand, beside `others`, stays within the bound. */
function isWithinBound(cluster: Cluster, demand: Demand, others: readonly Nomination[]): boolean {
  if (!others.some((each) => topRoleOf(each.demand) === topRoleOf(demand))) return true
  return partWanted(cluster, [demand, ...others.map((each) => each.demand)]) <= NOMINATED_PART
}

/**
 * The part of the cluster that one nomination for each demand wants, as a sum of dominant shares. A
 * task with 4 % of the CPUs and 1 % of the memory wants 0.04, and a gang of three of them 0.12.
 */
function partWanted({ tree }: Cluster, demands: readonly Demand[]): number {
  let part = 0
  for (const demand of demands) {
    const shares = demand.need.amounts.map(({ number, millis }) => {
      const { total } = tree.amounts(ROOT, number)
      return total > 0 ? millis / total : 0
    })
    part += tasksPerNomination(demand) * Math.max(...shares)
  }
  return part
}

/** The demand may take the room, and then wait there for the rest of what it needs. */
const mayAlwaysTake: TakeoverRule = (demand, nomination) => mayTake(demand, nomination) === 'always'

/** The demand may take the room, at least if its tasks then start at once. */
const mayEverTake: TakeoverRule = (demand, nomination) => mayTake(demand, nomination) !== 'never'

/**
 * Whether the demand may end this nomination of its own top-level role, to stay within the bound.
 */
function mayReplace(demand: Demand, nomination: Nomination, takesFrom: TakeoverRule): boolean {
  return topRoleOf(nomination.demand) === topRoleOf(demand) && takesFrom(demand, nomination)
}

/**
 * Makes the nominations that the demand needs and may have, and returns them. First come those that
 * are complete at once by a takeover, and then those that must wait for tasks to end.
 */
export function nominate(
  cluster: Cluster,
  demand: Demand,
  census: Census,
  nowMs: number,
): Nomination[] {
  if (!mayNominate(cluster, demand, nowMs)) return []
  const overtaking = new Overtaking(cluster, demand, census, nowMs)
  const agents = [...census.keys()].filter((agent) => !hasDeclined(cluster, demand, agent, nowMs))
  const search = { demand, overtaking, agents, nowMs }
  // A self-ordered framework keeps room against its own tasks by itself. So unless a task of
  // another framework overtakes the demand, only a takeover is of use.
  const latest = demand.isSelfOrdered && !overtaking.meetsOthers ? When.TAKEOVER : When.OVERTAKERS
  return [
    ...nominateUntil(When.TAKEOVER, mayEverTake, cluster, search),
    ...nominateUntil(latest, mayAlwaysTake, cluster, search),
  ]
}

interface Search {
  readonly demand: Demand
  readonly overtaking: Overtaking
  readonly agents: readonly Agent[]
  readonly nowMs: number
}

/**
 * Makes the nominations that will be complete by the stage `latest` of `When`. Each gets the places
 * with the shortest estimated wait: one place for a task, and five for a gang of five.
 *
 * @param takesFrom says from which nominations the new ones may take room
 */
function nominateUntil(
  latest: number,
  takesFrom: TakeoverRule,
  cluster: Cluster,
  { demand, overtaking, agents, nowMs }: Search,
): Nomination[] {
  const { all } = cluster.nominations
  const places = agents
    .filter((agent) => isNominatable(cluster, demand, agent, takesFrom))
    .flatMap((agent) => overtaking.placesOn(agent))
    .sort((a, b) => a.waitMs - b.waitMs || a.when - b.when)
  demand.yieldsToShares = overtaking.meetsSmallerShare && places.length < overtaking.tasks
  const yielding = () => [...all].filter((each) => takesFrom(demand, each))
  const made: Nomination[] = []
  while (places.length >= overtaking.tasks && mayNominate(cluster, demand, nowMs, takesFrom)) {
    const chosen = places.splice(0, overtaking.tasks)
    const when = overtaking.whenReady(chosen, yielding())
    // A task that fits now needs no nomination. It only has to wait for an offer.
    if (when === When.NOW || when > latest) break
    if (!overtaking.isGuaranteed && wouldExceedRivals(cluster, demand, chosen)) break
    if (when !== When.TAKEOVER && !isWithinBound(cluster, demand, [...all])) {
      for (const each of all)
        if (mayReplace(demand, each, takesFrom)) endNomination(cluster, each, nowMs)
    }
    const nomination = newNomination(demand, overtaking.isGuaranteed, nowMs)
    const tasksByAgent = new Map<Agent, number>()
    for (const { agent } of chosen) tasksByAgent.set(agent, 1 + (tasksByAgent.get(agent) ?? 0))
    addNomination(cluster, nomination, tasksByAgent, yielding())
    made.push(nomination)
  }
  return made
}

/**
 * Whether the agent suits the demand, and the demand may take over all rooms that are kept there.
 * So an agent gets a second room only by a takeover.
 */
export function isNominatable(
  cluster: Cluster,
  demand: Demand,
  agent: Agent,
  takesFrom: TakeoverRule = mayEverTake,
): boolean {
  const rooms = cluster.nominations.rooms.get(agent) ?? []
  return (
    isSuitable(cluster, demand, agent) &&
    rooms.every(({ nomination }) => takesFrom(demand, nomination))
  )
}

/**
 * Whether the client's unfinished nominations will already give it a larger share than a rival: a
 * client whose tasks are in the way of these places. A further nomination would then be unfair.
 *
 * The gain counts twice, because the rivals lose the resources that the client gains. Say that the
 * client has a share of 0.3 and a rival has 0.4. Nominations that want 0.06 lead to 0.36 and 0.34,
 * so the client gets no further nomination.
 */
function wouldExceedRivals(
  cluster: Cluster,
  { client }: Demand,
  places: readonly Place[],
): boolean {
  const own = [...cluster.nominations.all].filter(
    ({ demand, rooms }) =>
      demand.client === client && rooms.some((each) => each.places < each.tasks),
  )
  const gain = partWanted(
    cluster,
    own.map(({ demand }) => demand),
  )
  return places.some(({ rivals }) =>
    rivals.some(({ leaf }) => cluster.tree.isAhead(leaf, client.leaf, 2 * gain)),
  )
}

function newNomination(demand: Demand, isGuaranteed: boolean, nowMs: number): Nomination {
  // The patience is twice the wait so far, and at least 30 s: a task that has waited 5 minutes
  // shows that the tasks in its way are long, and gets 10 minutes.
  const patienceMs = Math.max(LAPSE_MS, 2 * (nowMs - demand.servedMs))
  const times = { madeMs: nowMs, progressMs: nowMs, offeredMs: undefined }
  return { demand, rooms: [], isGuaranteed, patienceMs, isDisplaced: false, ...times }
}
