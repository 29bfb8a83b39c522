/**
 * Finds the hosts that fail every task of a role's jobs, as a host does that lacks a shared folder.
 * Tasks end quickly there, so such a host always has room, and would use up the retries of a whole
 * array.
 *
 * A *streak* is the failures of a role's tasks on one agent since a task last worked there. From 3
 * failures on, the agent is *suspected*: it gets the role's tasks only if no other agent has room.
 * An agent that is *barred* gets no task of a run at all, unless no other agent could ever run that
 * task.
 *
 * A faulty program fails everywhere, so an agent is barred for all runs only when a task has worked
 * on another agent. If the other agents are busy, only a run that has failed on this agent alone
 * waits, until it has tried another. Each role has its own records, so that no team can keep
 * another team off a host.
 *
 * Example: 3 tasks of a run fail on agent a, and then a task of that run finishes on b. Agent a is
 * now barred for 15 minutes from its last failure.
 */
import type { FailingHost } from '../../../protocol/work/index.ts'
import { rolesOfName } from '../core/roles.ts'
import { type Core, groupsOf } from '../core/state.ts'
import type { TaskRecord } from '../core/task-records.ts'

/** The length of a streak from which its agent is suspected. */
const FAILURES_MIN = 3
/**
 * A task that still runs counts as working once it has outlived the failed tasks by this much. If
 * the failures took up to 2 s, that is after 7 s.
 */
const MARGIN_MS = 5000
/**
 * If only another run has worked elsewhere, an agent is barred this long for each failure: 60 s for
 * 3 failures. After that time the agent is only suspected.
 */
const BARRED_MS = 20_000
const BARRED_MS_MAX = 900_000
/** A streak is forgotten this long after its last failure. */
const FORGOTTEN_MS = 3_600_000
/** The shortest time between two looks at all running tasks. */
const REFRESH_MS = 1000
const REASON_LENGTH_MAX = 200

/**
 * Identifies a run of a job by the array of its live tasks, which stays the same object while the
 * run lasts.
 */
type RunKey = readonly TaskRecord[]

/** The failures of one role on one agent since a task of that role last worked there. */
interface Streak {
  readonly host: string
  /** When the first failed task was launched. Times are on the wall clock. */
  readonly beginMs: number
  /** The runs that have failed here. */
  readonly runs: WeakSet<RunKey>
  lastRun: RunKey
  failures: number
  lastMs: number
  /** The longest time from a launch to its failure. */
  longestMs: number
  reason: string
  /**
   * What has worked on another agent meanwhile: a task of a run that has failed here, or only a
   * task of another run.
   */
  workedElsewhere?: 'same run' | 'other run'
  /** A run currently waits for another host because of this streak. */
  isAvoided?: boolean
}

export class FailingHosts {
  readonly #core: Core
  /** The streaks by role, and then by agent id. */
  readonly #streaks = new Map<string, Map<string, Streak>>()
  /** The runs of which a task has finished successfully. */
  readonly #proven = new WeakSet<RunKey>()
  #refreshedMs = Number.NEGATIVE_INFINITY

  constructor(core: Core) {
    this.#core = core
  }

  /** Call this when a task of a job has failed. The agent's streak begins, or grows by one. */
  failed(role: string, run: RunKey, task: TaskRecord, reason: string, nowMs: number): void {
    const streaks = this.#streaks.getOrInsertComputed(role, () => new Map<string, Streak>())
    const { agent_id, host, launched_ms } = task
    const before = streaks.get(agent_id)
    for (const other of streaks.values())
      if (other !== before && other.runs.has(run)) delete other.isAvoided
    streaks.set(agent_id, {
      host,
      beginMs: launched_ms,
      ...before,
      runs: (before?.runs ?? new WeakSet<RunKey>()).add(run),
      lastRun: run,
      failures: (before?.failures ?? 0) + 1,
      lastMs: nowMs,
      longestMs: Math.max(before?.longestMs ?? 0, nowMs - launched_ms),
      reason: reason.slice(0, REASON_LENGTH_MAX),
    })
  }

  /** Call this when a task of a job has finished successfully. */
  finished(role: string, run: RunKey, task: TaskRecord): void {
    this.#proven.add(run)
    this.#worked(role, run, task, () => true)
  }

  /** The ids of the agents that get a task of the role only if no other agent has room. */
  suspected(role: string): string[] {
    return this.#longStreaks(role).map(([agentId]) => agentId)
  }

  /**
   * The ids of the agents that get a task of the run only if no other agent could ever run that
   * task. A suspected agent is barred, from its last failure on:
   * - for 15 minutes, if a run that has failed there has worked elsewhere;
   * - for 15 minutes, if this run has failed only there, and none of its tasks has finished;
   * - for 20 s per failure, up to 15 minutes, if only another run has worked elsewhere;
   * - otherwise not at all.
   */
  barred(role: string, run: RunKey): Set<string> {
    const long = this.#longStreaks(role)
    if (long.length === 0) return new Set()
    const nowMs = this.#core.cx.now()
    const tried = [...(this.#streaks.get(role)?.values() ?? [])].filter(({ runs }) => runs.has(run))
    const only = tried.length === 1 && !this.#proven.has(run) ? tried[0] : undefined
    const barredMs = (streak: Streak) => {
      if (streak === only || streak.workedElsewhere === 'same run') return BARRED_MS_MAX
      return streak.workedElsewhere === undefined
        ? 0
        : Math.min(streak.failures * BARRED_MS, BARRED_MS_MAX)
    }
    return new Set(long.flatMap(([id, each]) => (nowMs < each.lastMs + barredMs(each) ? id : [])))
  }

  /** Call this when a run really does without these barred agents, so that `list` reports them. */
  avoided(role: string, agentIds: ReadonlySet<string>): void {
    for (const [id, streak] of this.#longStreaks(role))
      if (agentIds.has(id)) streak.isAvoided = true
  }

  /**
   * The suspected agents to show to operators: those with evidence from another agent, and those
   * that a run avoids.
   */
  list(): FailingHost[] {
    return [...this.#streaks.keys()].flatMap((role) =>
      this.#longStreaks(role).flatMap(
        ([agent_id, { host, failures, reason, workedElsewhere, isAvoided }]) =>
          workedElsewhere || isAvoided ? { agent_id, hostname: host, role, failures, reason } : [],
      ),
    )
  }

  /** The role's streaks with at least `FAILURES_MIN` failures, each with its agent id. */
  #longStreaks(role: string): Array<[string, Streak]> {
    const long = () =>
      [...(this.#streaks.get(role) ?? [])].filter(([, { failures }]) => failures >= FAILURES_MIN)
    if (long().length === 0) return []
    this.#refresh()
    return long()
  }

  /**
   * Forgets old streaks, and takes tasks that have run long enough as evidence that their agents
   * work.
   */
  #refresh(): void {
    const { cx, roles } = this.#core
    if (cx.monotonic() - this.#refreshedMs < REFRESH_MS) return
    this.#refreshedMs = cx.monotonic()
    const nowMs = cx.now()
    for (const [role, streaks] of this.#streaks) {
      for (const [id, { lastMs }] of streaks) if (nowMs - lastMs > FORGOTTEN_MS) streaks.delete(id)
      if (streaks.size === 0) this.#streaks.delete(role)
    }
    for (const { name, run, members } of groupsOf(this.#core)) {
      const role = rolesOfName(roles, name).main
      if (run === undefined || !this.#streaks.has(role)) continue
      for (const task of members.filter(({ state }) => state === 'running')) {
        const ageMs = nowMs - task.launched_ms
        // A task that was launched long before the failures began says nothing about tasks that
        // start now.
        const counts = ({ beginMs, longestMs }: Streak) =>
          task.launched_ms >= beginMs - MARGIN_MS && ageMs > longestMs + MARGIN_MS
        this.#worked(role, members, task, counts)
      }
    }
  }

  /**
   * Call this when a task has worked on its agent. That ends the agent's own streak, and is
   * evidence against the other agents with streaks.
   * @param counts whether the task is evidence about a streak
   */
  #worked(
    role: string,
    run: RunKey,
    { agent_id }: TaskRecord,
    counts: (streak: Streak) => boolean,
  ): void {
    const streaks = this.#streaks.get(role)
    const own = streaks?.get(agent_id)
    if (streaks === undefined || (own !== undefined && !counts(own))) return
    streaks.delete(agent_id)
    for (const [id, streak] of streaks) {
      if (streak.workedElsewhere === 'same run' || !counts(streak)) continue
      if (streak.runs.has(run)) streak.workedElsewhere = 'same run'
      // The run that last failed on that agent has failed on this working agent too. So the fault
      // was in the run's program, and that agent's streak is void.
      else if (own?.runs.has(streak.lastRun)) streaks.delete(id)
      else streak.workedElsewhere = 'other run'
    }
  }
}
