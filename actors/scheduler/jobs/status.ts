/** Describes runs and their tasks to operators. */

import type { RunState, RunTask } from '../../../protocol/work/index.ts'
import { explainPlacementFailure, explainQuota } from '../placement/failures.ts'
import type { SeesFramework } from '../placement/holders.ts'
import { Shares } from '../placement/order.ts'
import { preemptionText } from '../preemptions.ts'
import type { SchedulerState } from '../state.ts'
import type { TaskRecord } from '../task-records.ts'
import { usageFrom, usageOfRun } from '../task-usage.ts'
import type { HeldWork } from '../workload.ts'
import { awaitedParents } from './awaiting.ts'
import type { JobLookup } from './graph.ts'
import { isActive, isStopping, type Job, type Run } from './job.ts'
import { isQueued, runsWithTurn } from './reconciler.ts'
import { ownSettings } from './settings.ts'

/** Maximum number of tasks in one answer, which must fit into a message. */
const TASKS_MAX = 10_000
/** Of a run whose tasks do not fit. */
const FIRST_TASKS = 3

export function groupName({ name }: Job, { number }: Run): string {
  return `${name}-${number}`
}

export function progressOf(run: Run): NonNullable<RunState['progress']> {
  const { count, finished, failed } = run.elements
  const running = run.members.length
  const waiting = isActive(run) ? Math.max(0, count - finished - failed - running) : 0
  return { count, finished, failed, running, waiting }
}

export function preemptionsOf({ preemptions }: Run): string | undefined {
  return preemptions && preemptionText(preemptions.role, preemptions.count)
}

/** Describes the runs of one answer. Those that come first get their tasks listed. */
export class RunDescriber {
  readonly #state: SchedulerState
  readonly #sees: SeesFramework | undefined
  #room: number
  #shares: Shares | undefined
  readonly #queueReasons = new Map<Job, string>()

  constructor(state: SchedulerState, sees?: SeesFramework, room = TASKS_MAX) {
    this.#sees = sees
    this.#state = state
    this.#room = room
  }

  describe(job: Job, run: Run): RunState {
    const { number, due_ms, cause, begun_ms, ended_ms, failures, elements } = run
    const own = this.#waitReason(job, run) ?? run.reason
    const preempted = preemptionsOf(run)
    // Why it failed or was stopped matters more.
    const reasons = isActive(run) ? [preempted, own] : [own ?? preempted]
    const reason = reasons.filter((each) => each !== undefined).join('; ')
    const fits = elements.count <= Math.max(this.#room, FIRST_TASKS)
    const tasks = [...tasksOf(run, fits ? elements.count : FIRST_TASKS)]
    this.#room -= tasks.length
    const usage = usageOfRun(run)
    const settings = ownSettings(job, run)
    return {
      number,
      due: due_ms / 1000,
      cause,
      state: run.state,
      ...(isStopping(run) && { stopping: true }),
      ...(begun_ms !== undefined && { begun: begun_ms / 1000 }),
      ...(ended_ms !== undefined && { ended: ended_ms / 1000 }),
      ...(reason !== '' && { reason }),
      failures,
      ...(run.preemptions !== undefined && { preemptions: run.preemptions.count }),
      ...(settings && { settings }),
      progress: progressOf(run),
      ...(usage && { usage }),
      tasks: tasks.map(({ index, task_id, agent_id, hostname }) => ({
        ...{ index, task_id, hostname },
        ...(agent_id !== undefined && { agent_id }),
      })),
      ...(!fits && { tasks_omitted: true }),
    }
  }

  #quotaReason(name: string): string | undefined {
    const wait = this.#state.waits.get(name)
    if (wait === undefined || wait.lack !== undefined) return undefined
    this.#shares ??= new Shares(this.#state)
    return explainQuota(this.#state, wait.group, this.#shares)
  }

  #waitReason(job: Job, run: Run): string | undefined {
    if (!isActive(run)) return undefined
    if (run.members.length > 0) return unreachableReason(run.members)
    if (!isQueued(run)) {
      const name = groupName(job, run)
      return this.#quotaReason(name) ?? explainPlacementFailure(this.#state, name, this.#sees)
    }
    if (!this.#queueReasons.has(job)) this.#queueReasons.set(job, queueReason(job))
    return this.#queueReasons.get(job)
  }
}

function queueReason(job: Job): string {
  const runs = runsWithTurn(job)
  const [first, ...more] = runs
  if (first === undefined) return 'waits for its turn'
  const awaited = more.length === 0 ? `run ${first.number}` : `one of ${runs.length} runs`
  const cause = unreachableReason(runs.flatMap(({ members }) => members))
  return `waits for ${awaited} to end${cause === undefined ? '' : `; ${cause}`}`
}

/** Such tasks may still run, so nothing replaces them. */
function unreachableReason(tasks: readonly TaskRecord[]): string | undefined {
  const away = tasks.filter(({ state }) => state === 'unreachable')
  const [host, ...more] = new Set(away.map((task) => task.host))
  if (host === undefined) return undefined
  const hosts = more.length === 0 ? `${host} is` : `${host} and ${more.length} more are`
  return `${hosts} unreachable, and must return or be marked gone`
}

/** The last task of each index from `from` to below `to`. */
export function* tasksOf(run: Run, to: number, from = 0): Iterable<RunTask> {
  const live = new Map<number, TaskRecord>(run.members.map((task) => [task.index, task]))
  for (let index = from; index < to; index++) {
    const [task, element] = [live.get(index), run.elements.get(index)]
    const { failures = 0, preemptions } = element ?? {}
    const counts = { failures, ...(preemptions !== undefined && { preemptions }) }
    if (task !== undefined) {
      const { task_id, agent_id, host } = task
      const reason = unreachableReason([task])
      yield {
        index,
        task_id,
        agent_id,
        hostname: host,
        state: 'running',
        ...counts,
        ...(reason !== undefined && { reason }),
      }
    } else if (element !== undefined) {
      const { task_id, agent_id, host, state, reason, exit_code } = element
      yield {
        ...{ index, task_id, hostname: host, ...counts },
        state: state === 'waiting' && !isActive(run) ? 'stopped' : state,
        ...(agent_id !== undefined && { agent_id }),
        ...(reason !== undefined && { reason }),
        ...(exit_code !== undefined && { exit_code }),
        ...(element.used && usageFrom(element.used, run.document.cpus)),
      }
    }
  }
}

/** The work of a job that waits for something other than resources. */
export function heldWork(job: Job, lookUp: JobLookup, nowMs: number): HeldWork[] {
  const queued = queueReason(job)
  const held = job.runs.filter(isActive).flatMap((run): HeldWork[] => {
    const reason = isQueued(run) ? queued : pauseReason(run, nowMs)
    const tasks = progressOf(run).waiting
    if (reason === undefined || tasks === 0) return []
    return [{ run: run.number, tasks, submittedMs: run.due_ms, reason }]
  })
  const [parent] = awaitedParents(job, lookUp).flatMap((name) => {
    const run = lookUp(name)?.runs.find((each) => isActive(each) || isStopping(each))
    return run === undefined ? [] : { reason: `waits for the job ${name}`, submittedMs: run.due_ms }
  })
  return parent === undefined ? held : [...held, { ...parent, tasks: job.document.count }]
}

function pauseReason(run: Run, nowMs: number): string | undefined {
  const { members, document, elements, clearing, resume_ms = 0 } = run
  const { parallelism = Number.POSITIVE_INFINITY } = document
  if (clearing && run.requeued) return `${preemptionsOf(run)}; waits for its tasks to end`
  if (clearing) return 'waits for its other tasks to end'
  if (members.length >= parallelism) return `may run ${parallelism} of its tasks at a time`
  const { pending, nextMs } = elements.startable(members, 1, nowMs)
  const untilMs = resume_ms > nowMs ? resume_ms : pending.length === 0 ? nextMs : nowMs
  if (untilMs <= nowMs || untilMs === Number.POSITIVE_INFINITY) return undefined
  return `tries again in ${Math.ceil((untilMs - nowMs) / 1000)} s, after a failure`
}
