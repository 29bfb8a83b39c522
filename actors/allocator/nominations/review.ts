/**
 * The review of nominations. It chooses the demands that have waited while others launched, samples
 * agents that suit them, asks the master what runs there, and makes nominations. ../review.ts runs
 * these steps. The review also ends the nominations that have lapsed, and looks for better agents.
 *
 * A nomination lapses if it has gained nothing for its patience (at least 30 s), or has reached its
 * time-out. It is displaced if another nomination has taken over one of its rooms, and has started
 * a task there.
 */
import { RescindEarlier } from '../../../protocol/allocator/nominations.ts'
import type { Context, Pid } from '../../../src/runtime/index.ts'
import type { Cluster } from '../cluster.ts'
import { shuffle } from '../draw.ts'
import { type Agent, isSlow, wantsMore } from '../model.ts'
import type { Demand } from '../requests/demand.ts'
import { forgetWithdrawn, waitingDemands } from '../requests/demands.ts'
import { idsOf, type Listing, type Review, startReview } from '../review.ts'
import {
  EXCLUSIVE_MS,
  NOMINATE_AFTER_MS,
  REVIEW_AGENTS_MAX,
  REVIEW_DEMANDS_MAX,
  REVIEW_PAUSE_FACTOR,
} from '../tuning.ts'
import { takeCensus } from './census.ts'
import { isNominatable, mayNominate, nominate } from './decision.ts'
import { tasksPerNomination } from './overtaking.ts'
import { placesIn } from './part.ts'
import { endNomination, fill } from './rooms.ts'
import type { Nomination } from './state.ts'

/**
 * The time from a periodic run to a review. Unanswered offers of that run distort shares and
 * quotas.
 */
const DELAY_MS = 400
/** The pause after a review is 20 times its duration, but at most this. */
const PAUSE_MS_MAX = 5000
/**
 * Agents in one question. The master answers a question in one turn, and does nothing else
 * meanwhile.
 */
const AGENTS_PER_LIST = 50

/** What a review needs of the allocator. */
export interface Reviewer {
  readonly cluster: Cluster
  readonly master: Pid
  /** Is called if the review has made or ended a nomination. */
  changed(): void
}

/** Called after each periodic run. Plans a review if any tasks wait. */
export function planNominationReview(reviewer: Reviewer, cx: Context): void {
  const { nominations, demands } = reviewer.cluster
  if (demands.size === 0 || nominations.isReviewPlanned) return
  nominations.isReviewPlanned = true
  cx.after('nominations', DELAY_MS, () => {
    nominations.isReviewPlanned = false
    forgetWithdrawn(reviewer.cluster, cx.monotonic())
    reviewNominations(reviewer, cx)
  })
}

/**
 * Starts a review, unless nominations are off, a review or its pause is in progress, or no demand
 * is due.
 */
export function reviewNominations(reviewer: Reviewer, cx: Context): void {
  const { cluster, master } = reviewer
  const { nominations, settings } = cluster
  const beganMs = cx.monotonic()
  if (settings.nominationTimeoutMs === 0 || beganMs < nominations.nextReviewMs) return
  const demands = chooseDemands(cluster, beganMs)
  if (demands.length === 0) return
  for (const demand of demands) demand.reviewedLaunches = cluster.launches
  const review: Review<Set<Agent>> = {
    schedule: nominations,
    search: () => searchAgents(cluster, demands),
    questions: questionsAbout,
    decide: (_agents, listing) => decide(reviewer, demands, listing, cx),
    pauseMs: (durationMs) => Math.min(PAUSE_MS_MAX, REVIEW_PAUSE_FACTOR * durationMs),
  }
  startReview(cluster, master, review, cx)
}

/**
 * Chooses up to 16 demands. Those with a lapsed or displaced nomination are chosen first. The rest
 * are drawn at random from the demands that are due, those with a priority first. A demand without
 * a priority is due after it has waited for 2 s.
 *
 * The result is in the order of the decisions: demands with a priority, then the longest wait.
 */
function chooseDemands(cluster: Cluster, nowMs: number): Demand[] {
  const { all } = cluster.nominations
  const isDue = ({ priority, sinceMs, reviewedLaunches, client }: Demand) =>
    (priority > 0 || nowMs - sinceMs >= NOMINATE_AFTER_MS) &&
    // Without a launch since its last review, no task has overtaken the demand. But another
    // nomination may be in its way.
    (cluster.launches > reviewedLaunches || all.size > 0) &&
    wantsMore(client)
  const due = waitingDemands(cluster).filter(isDue)
  shuffle(due, cluster.random)
  const lapsed = [...all].filter((each) => needsReview(cluster, each, nowMs))
  const chosen = new Set(lapsed.map(({ demand }) => demand).slice(0, REVIEW_DEMANDS_MAX))
  for (const demand of due.sort((a, b) => Number(b.priority > 0) - Number(a.priority > 0))) {
    if (chosen.size === REVIEW_DEMANDS_MAX) break
    if (mayNominate(cluster, demand, nowMs)) chosen.add(demand)
  }
  return [...chosen].sort(
    (a, b) => Number(b.priority > 0) - Number(a.priority > 0) || a.servedMs - b.servedMs,
  )
}

function needsReview(cluster: Cluster, nomination: Nomination, nowMs: number): boolean {
  const { offeredMs, isDisplaced } = nomination
  return offeredMs === undefined && (isDisplaced || hasLapsed(cluster, nomination, nowMs))
}

function hasLapsed({ settings }: Cluster, nomination: Nomination, nowMs: number): boolean {
  const { progressMs, patienceMs, madeMs } = nomination
  return nowMs - progressMs >= patienceMs || nowMs - madeMs >= settings.nominationTimeoutMs
}

/**
 * Chooses the agents to list for each demand: those on which it has rooms, and up to 200 more than
 * its nomination has tasks, among the agents that could fit a task if they were empty. The search
 * starts at a random agent, so that reviews see different parts of a large cluster. Yields once for
 * each agent.
 */
function* searchAgents(cluster: Cluster, demands: readonly Demand[]): Generator<void, Set<Agent>> {
  const { agentsBySlot, nominations, names, random } = cluster
  const agents = new Set<Agent>()
  const first = random.int(Math.max(1, agentsBySlot.length))
  for (const demand of demands) {
    for (const { rooms } of nominations.byDemand.get(demand) ?? [])
      for (const { agent } of rooms) agents.add(agent)
    let left = REVIEW_AGENTS_MAX + tasksPerNomination(demand)
    for (let step = 0; step < agentsBySlot.length && left > 0; step++) {
      yield
      const agent = agentsBySlot[(first + step) % agentsBySlot.length]
      if (agent === undefined || !isNominatable(cluster, demand, agent)) continue
      if (placesIn(demand, agent.total, 1, names) === 0) continue
      agents.add(agent)
      left--
    }
    for (const agent of agentsOfQuota(cluster, demand)) agents.add(agent)
  }
  return agents
}

/**
 * Up to 200 agents on which the demand's top-level role holds resources, if the role has a quota.
 * Tasks that use up the role's limit are in the way wherever they run.
 */
function agentsOfQuota({ clients }: Cluster, { client: { quota } }: Demand): Agent[] {
  const agents: Agent[] = []
  for (const client of quota === undefined ? [] : clients) {
    if (client === undefined || client.quota !== quota) continue
    for (const agent of client.agents) if (agents.push(agent) === REVIEW_AGENTS_MAX) return agents
  }
  return agents
}

function questionsAbout(agents: ReadonlySet<Agent>) {
  const ids = idsOf(agents)
  const questions = []
  while (ids.length > 0)
    questions.push({ as: 'OCCUPANTS' as const, agent_ids: ids.splice(0, AGENTS_PER_LIST) })
  return questions
}

/**
 * Replaces each demand's lapsed and displaced nominations, and makes new ones. Yields only between
 * demands, so that no run can give away the room between the end of a nomination and its successor.
 */
function* decide(
  { cluster, master, changed }: Reviewer,
  demands: readonly Demand[],
  listing: Listing,
  cx: Context,
): Generator<void, void> {
  const { byDemand, rooms } = cluster.nominations
  const census = yield* takeCensus(cluster, listing.agents)
  for (const demand of demands) {
    yield
    const nowMs = cx.monotonic()
    const ended = (byDemand.get(demand) ?? []).filter((each) => needsReview(cluster, each, nowMs))
    const agents = ended.flatMap((each) => each.rooms.map(({ agent }) => agent))
    for (const nomination of ended) {
      // The tasks in the way have not ended, and may never end. So only tasks that started after
      // this nomination was made count as overtakers from now on.
      if (hasLapsed(cluster, nomination, nowMs))
        demand.sinceMs = Math.max(demand.sinceMs, nomination.madeMs)
      endNomination(cluster, nomination, nowMs)
    }
    const made = withoutNewOffers(cluster, census.keys(), () =>
      nominate(cluster, demand, census, nowMs),
    )
    // A takeover is not progress. If a displaced nomination had 10 s left, its successor has 10 s.
    const displaced = ended.find((each) => !hasLapsed(cluster, each, nowMs))
    for (const each of displaced ? made : [])
      Object.assign(each, { progressMs: displaced!.progressMs, patienceMs: displaced!.patienceMs })
    for (const room of agents.flatMap((agent) => rooms.get(agent) ?? [])) fill(cluster, room, nowMs)
    for (const nomination of made) rescindOwnOffersLater(cluster, nomination, master, cx)
    if (ended.length + made.length > 0) changed()
  }
}

/**
 * Calls `compare` while the pending offers of prompt clients on these agents do not count in
 * shares. An offer of 60 spare GB inflates a share for a few ms, and must not decide who overtakes
 * whom.
 */
function withoutNewOffers<T>({ tree }: Cluster, agents: Iterable<Agent>, compare: () => T): T {
  const offers = [...agents]
    .flatMap(({ holdings }) => holdings)
    .filter(({ run, client }) => run > 0 && !isSlow(client))
    .map(({ client, latest }) => ({ leaf: client.leaf, millis: [...latest.millis] }))
  for (const { leaf, millis } of offers) tree.discount(leaf, millis)
  const result = compare()
  for (const { leaf, millis } of offers)
    tree.discount(
      leaf,
      millis.map((amount) => -amount),
    )
  return result
}

/**
 * Logs a new nomination. The framework may hold earlier offers of the nominated agents, which have
 * resources that the room needs. It gets 500 ms to answer them, and then they are rescinded.
 */
function rescindOwnOffersLater(
  cluster: Cluster,
  nomination: Nomination,
  master: Pid,
  cx: Context,
): void {
  const { demand, rooms, madeMs } = nomination
  const { role, framework } = demand.client
  const hosts = rooms.map(({ agent }) => agent.hostname).join(', ')
  cx.log('debug', 'keeping room', { framework_id: framework.id, role, hosts })
  // The operator has promised that these offers last until they are answered, or time out.
  if (cluster.settings.exclusiveOffers || demand.client.grantedMs !== undefined) return
  cx.after(`nomination ${cx.newId()}`, EXCLUSIVE_MS, () => {
    if (!cluster.nominations.all.has(nomination) || nomination.offeredMs !== undefined) return
    const agent_ids = nomination.rooms.map(({ agent }) => agent.id)
    cx.send(master, RescindEarlier, { framework_id: framework.id, agent_ids, until_ms: madeMs })
  })
}
