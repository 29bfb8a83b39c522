/**
 * The constants that decide who is offered what, and when. docs/reference/allocation.md promises
 * some of them to the authors of frameworks, so read that page before you change one.
 */
import { invariant } from '../../src/base/invariant.ts'

// Prompt and slow: see lending/standing.ts.

/** How long an offer is exclusive at least. A client that takes longer to answer becomes slow. */
export const EXCLUSIVE_MS = 500
/**
 * How long an offer is exclusive for a client that has launched promptly. Such a client will
 * probably use the offer even after a pause of a second to collect garbage.
 */
export const WORKING_MS = 2000

// Protection: see lending/account.ts.

/** The shortest term, and the first one of each client. */
export const TERM_MS = 12_000
/**
 * The term doubles after each unused one (12, 24, 48, 96, 192 s), so a slow gang starts in the end.
 */
export const TERM_MS_MAX = 16 * TERM_MS
/**
 * In the long run, unused protected offers take at most this part of a client's fair share. A
 * frozen client with a fair share of 50 CPUs keeps 10 CPUs idle on average.
 */
export const WASTE_MAX = 0.2
/** A client that launches, and still owes more than these 4 s, has more offers than it needs. */
export const SURPLUS_DEBT_MS = TERM_MS / 3
/**
 * This part of a protected offer's CPUs counts in its client's share: 2 CPUs for an offer of 8. If
 * all counted, a client that thinks for 3 s and runs tasks of 5.5 s would lose a third of its
 * tasks. If none counted, only other clients would pay for its thinking.
 */
export const COUNTED_PART = 0.25
/** A client below its fair share waits this long before it recalls protected offers of others. */
export const RECALL_MS = 1000
/** Lent offers begin at one of this many ports, so that two frameworks rarely pick the same. */
export const PORT_STARTS = 16

// When the master lends an offer: see master/offers/lending.ts.

/** The time between two of the master's searches for offers that are overdue. */
export const CHECK_MS = EXCLUSIVE_MS / 2
/** How long the ACCEPT of a lent offer waits for another offer of its resources to end. */
export const ACQUIRE_MS = 2 * EXCLUSIVE_MS
/**
 * A framework may take this many times as long to answer as the quickest other framework, up to
 * `PATIENCE_MS_MAX`. If the quickest takes 300 ms, offers are lent after 1200 ms. When the master
 * or the broker is overloaded, all answers are late, and lending would only add work.
 */
export const PATIENCE_FACTOR = 4
export const PATIENCE_MS_MAX = 5000
/**
 * While the master is behind with calls, offers stay exclusive for longer, but by at most this
 * time. Otherwise a framework could keep its offers by flooding the master.
 */
export const BACKLOG_MS_MAX = 10_000

// Waiting and idle: see runs/precedence.ts.

/** How many offers a client may decline after a launch before it counts as idle. */
export const DECLINES_AFTER_LAUNCH = 8
/**
 * For these 48 s after REVIVE, a client that launches nothing may recall protected offers, however
 * many offers it declines. The resources that it needs may all be in protected offers.
 */
export const REVIVED_MS = 4 * TERM_MS
/**
 * The size that is assumed for the tasks of a client without requests: a launch of 8 CPUs counts as
 * four tasks. If the client then leaves 2 CPUs unused, it does not wait for more.
 */
export const TASK_CPUS_MAX = 2
/**
 * For this long, freed resources also go to idle clients. An idle client may have new work without
 * saying so, and would otherwise lose its fair share of a full cluster.
 */
export const FRESH_MS = 100
/**
 * After such an offer, an idle client gets no further one for this multiple of the time that it
 * takes to answer: 600 ms if it answers in 20 ms. So idle clients rarely delay waiting clients.
 */
export const REST_FACTOR = 30
export const REST_MS_MAX = 10_000
/** The longest rest of a client that has revived or launched, and may have seen only scraps since. */
export const SHORT_REST_MS = 2000
/** Unused rest that a client can save up. With rests of 30 ms, it can get 17 offers in a row. */
export const REST_CREDIT_MS = 500

// Runs for waiting clients: see runs/portions.ts and runs/pacing.ts.

/**
 * Number of offers after REVIVE. Each further portion is `PORTION_GROWTH` times larger: 128, 512.
 */
export const FIRST_PORTION = 32
export const PORTION_GROWTH = 4
export const PORTION_PAUSE_MS = 25
/**
 * The pause after a run is this multiple of its duration: 40 ms after a run of 10 ms. So runs for
 * waiting clients take at most a fifth of the time.
 */
export const RUN_FACTOR = 4
/** A shorter pause is left out, because hardly any calls would arrive during it. */
export const PAUSE_MS_MIN = 4
/** The longest pause after a run or a portion, even if a framework floods the master with calls. */
export const PAUSE_MS_MAX = 250

// Room for waiting tasks: see preemption/ and nominations/.

/** The demands for which one review (review.ts) searches. The other demands take turns. */
export const REVIEW_DEMANDS_MAX = 16
/** The agents that a review compares for each demand, beyond those that a gang needs. */
export const REVIEW_AGENTS_MAX = 200
/** The pause after a review, as a multiple of its duration: 2 s after a review of 100 ms. */
export const REVIEW_PAUSE_FACTOR = 20

/** How long the offer of room that was made for a demand stays exclusive, at most. */
export const ROOM_OFFER_MS = 30_000
/**
 * For this long, declined room is offered again. A framework may wait a little for a better offer.
 */
export const KEEP_MS = 12_000
/**
 * Replaces `KEEP_MS` for a nomination of one task, if the client's offers are cut to its requests.
 * Such an offer has exactly what the client asked for, so a better one will not come.
 */
export const KEEP_PART_MS = 3000
/** A demand whose room was not used gets none for this long. The pause doubles: 1, 2, 4 minutes. */
export const UNUSED_PAUSE_MS = 60_000
export const UNUSED_PAUSE_MS_MAX = 3_600_000

/** How long a request without a priority waits before room is kept for it. */
export const NOMINATE_AFTER_MS = 2000
/** A nomination for which nothing comes free lasts at least this long. */
export const LAPSE_MS = 30_000
/** The default for the longest life of a nomination. */
export const NOMINATION_TIMEOUT_MS = 24 * 3_600_000
/**
 * A role gets a second nomination only while all nominations together want at most this part of the
 * cluster: 100 of 1,000 CPUs.
 */
export const NOMINATED_PART = 0.1
/** An exclusive offer of this age (750 ms) is not about to come back, so it counts like a task. */
export const ANSWER_MS = EXCLUSIVE_MS + CHECK_MS

invariant(KEEP_MS < ROOM_OFFER_MS, 'an unanswered room lasts longer than a declined one')
invariant(EXCLUSIVE_MS + CHECK_MS < ACQUIRE_MS, 'an ACCEPT outwaits a borrower that never answers')
invariant(EXCLUSIVE_MS < WORKING_MS, 'a launch earns time')
invariant(
  Math.max(WORKING_MS, PATIENCE_MS_MAX) < TERM_MS,
  'a protected offer outlasts any other exclusive offer',
)
invariant(EXCLUSIVE_MS + CHECK_MS < RECALL_MS, 'overdue offers are lent before protected ones')
invariant(
  WASTE_MAX > 0 && WASTE_MAX < 1,
  'a debt grows while the fair share is unused, and is repaid',
)
invariant(Number.isInteger(1024 * COUNTED_PART), 'shares have no rounding errors')
invariant(PAUSE_MS_MAX < EXCLUSIVE_MS, 'a pause alone makes no ACCEPT wait in vain')
invariant(FRESH_MS < REST_CREDIT_MS, 'a rested client sees all that a task frees')
