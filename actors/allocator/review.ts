/**
 * A review decides how to make room for waiting tasks. Nominations and preemption both use it, each
 * with its own search and decision (nominations/review.ts, preemption/review.ts). A review has four
 * steps:
 *
 * 1. Search the allocator's own model for agents that are worth a closer look.
 * 2. Ask the master what runs on those agents. The answer is the listing. The allocator stores no
 *    tasks, so tasks cost it nothing while nobody waits.
 * 3. Decide.
 * 4. Pause, so that a request that waits for ever takes only a small part of the master's time.
 *
 * Steps 1 and 3 are generators that run in slices. Other messages are handled between two slices,
 * so agents and clients may change while a review is in progress.
 */
import {
  type GangMember,
  type ListedOccupant,
  type ListedUnit,
  ListOccupants,
} from '../../protocol/allocator/listing.ts'
import type { Payload } from '../../protocol/schemas/message.ts'
import { type Context, inSlices, type Pid } from '../../src/runtime/index.ts'
import type { Cluster } from './cluster.ts'
import type { Agent } from './model.ts'

/** The master's answer for one agent. The question says which of the two lists is filled. */
export interface ListedAgent {
  readonly agent: Agent
  readonly occupants: readonly ListedOccupant[]
  readonly units: readonly ListedUnit[]
  /** Monotonic ms at which the answer came. The ages in both lists count back from this time. */
  readonly atMs: number
}

/** The master's answers to all questions of one review. */
export interface Listing {
  /** Leaves out the agents that have been removed since the search. */
  readonly agents: readonly ListedAgent[]
  readonly gangMembers: readonly GangMember[]
  /** Number of agents that have not returned since a failover. */
  readonly awaitedAgents: number
  /** False if the master failed to answer a question. Later questions were then not asked. */
  readonly isComplete: boolean
}

type Question = Payload<typeof ListOccupants>

/** The parts in which the reviews of nominations and of preemption differ. */
export interface Review<Found> {
  /** `nextReviewMs` is Infinity while the review is in progress, and then the end of its pause. */
  readonly schedule: { nextReviewMs: number }
  search(): Generator<void, Found>
  /** The master answers each question in one turn, and gets the next one after that. */
  questions(found: Found): Question[]
  decide(found: Found, listing: Listing): Generator<void, void>
  /**
   * The pause after a review that took this long, including the wait for the master. With a factor
   * of 20, a review of 100 ms is followed by 2 s without one.
   */
  pauseMs(durationMs: number): number
}

/** Starts the review. The caller must have checked that `schedule.nextReviewMs` has passed. */
export function startReview<Found>(
  cluster: Cluster,
  master: Pid,
  review: Review<Found>,
  cx: Context,
): void {
  const beganMs = cx.monotonic()
  review.schedule.nextReviewMs = Number.POSITIVE_INFINITY
  const pause = () => {
    const nowMs = cx.monotonic()
    review.schedule.nextReviewMs = nowMs + review.pauseMs(nowMs - beganMs)
  }
  inSlices(review.search(), cx, (found) =>
    askForListing(cluster, master, review.questions(found), cx, (listing) =>
      inSlices(review.decide(found, listing), cx, pause),
    ),
  )
}

function askForListing(
  cluster: Cluster,
  master: Pid,
  questions: readonly Question[],
  cx: Context,
  then: (listing: Listing) => void,
): void {
  const agents: ListedAgent[] = []
  const gangMembers: GangMember[] = []
  let awaitedAgents = 0
  const finish = (isComplete: boolean) => then({ agents, gangMembers, awaitedAgents, isComplete })
  const ask = (index: number): void => {
    const question = questions[index]
    if (question === undefined) return void finish(true)
    cx.ask(master, ListOccupants, question, {}, (outcome) => {
      if (!outcome.ok) return finish(false)
      for (const { agent_id, occupants, units } of outcome.value.agents) {
        const agent = cluster.agents.get(agent_id)
        if (agent !== undefined) agents.push({ agent, occupants, units, atMs: cx.monotonic() })
      }
      for (const member of outcome.value.gang_members) gangMembers.push(member)
      awaitedAgents = outcome.value.awaited
      ask(index + 1)
    })
  }
  ask(0)
}

export function idsOf(agents: Iterable<Agent>): string[] {
  return [...agents].map(({ id }) => id)
}
