/** Describes runs and their tasks to operators. */

import type {
  Dependency,
  Reason,
  ReasonCode,
  RunState,
  RunTask,
} from '../../../protocol/work/index.ts'
import { parseRunId, runIdOf } from '../../../protocol/work/run-ids.ts'
import { defined } from '../../../src/base/defined.ts'
import { type EndedTask, summarize, type UsageSummary } from '../../../src/usage/task-usage.ts'
import { sentAddresses } from '../../../src/workloads/uses.ts'
import { because, explained, maybe } from '../core/reasons.ts'
import { outrankedText, preemptionText, type TaskRecord } from '../core/task-records.ts'
import type { HeldWork } from '../core/workload.ts'
import { explainPlacementFailure, explainWait } from '../placement/explain/failures.ts'
import type { SeesFramework } from '../placement/explain/held-offers.ts'
import type { PlacementState } from '../placement/state.ts'
import { awaitedParents } from './awaiting.ts'
import type { JobLookup } from './graph.ts'
import { isActive, isStopping, type Job, type Run, submitterOf } from './job.ts'
import { isQueued, limitMs, runsWithTurn } from './reconciler.ts'
import { ownSettings } from './settings.ts'
import { usageFrom } from './task-usage.ts'

/** Maximum number of tasks in one answer. It has fewer if a message may not hold them with long names. */
const TASKS_MAX = 10_000
const TASK_BYTES_MAX = 512
/** How many are listed of a run whose tasks do not fit. */
const FIRST_TASKS = 3

export function groupName({ name }: Job, { number }: Run): string {
  return `${name}-${number}`
}

export function progressOf(run: Run): RunState['progress'] {
  const { count, finished, failed, stopped } = run.elements
  const running = run.members.length
  const waiting = isActive(run) ? Math.max(0, count - finished - failed - running) : 0
  return {
    count,
    finished,
    failed: failed - stopped,
    running,
    waiting,
    ...(stopped > 0 && { stopped }),
  }
}

export function preemptionsOf({ preemptions, outranked_by }: Run): string | undefined {
  const texts = [
    preemptions && preemptionText(preemptions.role, preemptions.count),
    outranked_by && outrankedText(outranked_by),
  ]
  return texts.filter(Boolean).join('; ') || undefined
}

/** Describes the runs of one answer. Those that come first get their tasks listed. */
export class RunDescriber {
  readonly #state: PlacementState
  readonly #sees: SeesFramework | undefined
  #room: number
  readonly #queueReasons = new Map<Job, Reason[]>()

  constructor(state: PlacementState, sees?: SeesFramework, room = TASKS_MAX) {
    this.#sees = sees
    this.#state = state
    this.#room = Math.min(room, state.cx.maxPayload / TASK_BYTES_MAX)
  }

  describe(job: Job, run: Run): RunState {
    const { number, due_ms, cause, begun_ms, ended_ms, failures, elements } = run
    const waits = this.#waitReasons(job, run)
    // A run that has finished still stores the last failure before its retries.
    const result = run.state === 'finished' ? undefined : maybe(codeOfResult(run), run.reason)
    const own = waits.length > 0 ? waits : [result]
    const preempted = maybe('PREEMPTED', preemptionsOf(run))
    // Why it failed or was stopped matters more.
    const reasons = isActive(run) ? [preempted, ...own] : [own[0] ?? preempted]
    const fits = elements.count <= Math.max(this.#room, FIRST_TASKS)
    const tasks = [...tasksOf(run, fits ? elements.count : FIRST_TASKS)]
    this.#room -= tasks.length
    const usage = usageOfRun(run)
    const settings = ownSettings(job, run)
    const failed = firstFailed(run)
    return {
      id: runIdOf(job.name, job.created_ms, number),
      ...defined({ submitter: submitterOf(run), key: run.keyed?.key, owner: run.keyed?.owner }),
      ...(run.keyed?.released_ms !== undefined && { released: true }),
      number,
      due: due_ms / 1000,
      cause,
      state: run.state,
      ...(isStopping(run) && { stopping: true }),
      ...(begun_ms !== undefined && { begun: begun_ms / 1000 }),
      ...(ended_ms !== undefined && { ended: ended_ms / 1000 }),
      ...explained(reasons),
      ...defined({ failed_step: run.failed_step }),
      failures,
      ...(run.preemptions !== undefined && { preemptions: run.preemptions.count }),
      ...(settings && { settings }),
      ...(sentAddresses(run.document).length > 0 && { has_sent_files: true }),
      progress: progressOf(run),
      ...(usage && { usage }),
      tasks: tasks.map(recorded),
      ...(failed.length > 0 && { failed_tasks: failed.map(recorded) }),
      ...(!fits && { tasks_omitted: true }),
    }
  }

  #waitReasons(job: Job, run: Run): Reason[] {
    if (!isActive(run)) return []
    if (run.members.length > 0) return unreachableReasons(run.members)
    if (run.after !== undefined) return dependencyReasons(run.after)
    if (isQueued(run)) return this.#queueReasons.getOrInsertComputed(job, queueReasons)
    const name = groupName(job, run)
    const wait = this.#state.waits.get(name)
    if (wait === undefined || wait.lack !== undefined)
      return explainPlacementFailure(this.#state, name, this.#sees)
    return explainWait(this.#state, wait.group, this.#sees)
  }
}

function recorded({ index, task_id, agent_id, hostname }: RunTask): RunState['tasks'][number] {
  return defined({ index, task_id, hostname, agent_id })
}

function firstFailed(run: Run): RunTask[] {
  const { elements } = run
  const wanted = Math.min(FIRST_TASKS, elements.failed - elements.stopped)
  const found: RunTask[] = []
  for (let index = 0; index < elements.count && found.length < wanted; index++) {
    const element = elements.get(index)
    if (element?.state === 'failed' && !element.stopped)
      found.push(...tasksOf(run, index + 1, index))
  }
  return found
}

/** What the stored reason of a run is about. */
function codeOfResult(run: Run): ReasonCode {
  const { count, finished, failed } = run.elements
  if (isActive(run)) return 'TASK_FAILED'
  if (run.state !== 'failed' || failed === 0) return 'RUN_ENDED'
  if (count === 1 || run.document.together) return 'TASK_FAILED'
  // Tasks that finish after a time limit has ended the run leave its reason as it is.
  return finished + failed >= count && (run.ended_ms ?? 0) < limitMs(run)
    ? 'TASKS_FAILED'
    : 'RUN_ENDED'
}

function dependencyReasons([first, ...more]: readonly Dependency[]): Reason[] {
  const { id = '' } = first ?? {}
  const others = more.length === 0 ? '' : ` and ${more.length} more`
  return [because('AWAITS_JOB', `waits for ${id}${others}`, defined({ job: parseRunId(id)?.name }))]
}

function queueReasons(job: Job): Reason[] {
  const runs = runsWithTurn(job)
  const [first, ...more] = runs
  if (first === undefined) return [because('AWAITS_TURN', 'waits for its turn')]
  const awaited = more.length === 0 ? `run ${first.number}` : `one of ${runs.length} runs`
  const causes = unreachableReasons(runs.flatMap(({ members }) => members))
  return [because('AWAITS_TURN', `waits for ${awaited} to end`), ...causes]
}

/** Such tasks may still run, so nothing replaces them. */
function unreachableReasons(tasks: readonly TaskRecord[]): Reason[] {
  const away = tasks.filter(({ state }) => state === 'unreachable')
  const [host, ...more] = new Set(away.map((task) => task.host))
  if (host === undefined) return []
  const hosts = more.length === 0 ? `${host} is` : `${host} and ${more.length} more are`
  return [because('AGENT_SILENT', `${hosts} unreachable, and must return or be marked gone`)]
}

/** The last task of each index from `from` to below `to`. */
export function* tasksOf(run: Run, to: number, from = 0): Iterable<RunTask> {
  const live = new Map<number, TaskRecord>(run.members.map((task) => [task.index, task]))
  for (let index = from; index < to; index++) {
    const task = live.get(index)
    const element = run.elements.get(index)
    const { failures = 0, preemptions } = element ?? {}
    const counts = { failures, ...(preemptions !== undefined && { preemptions }) }
    if (task !== undefined) {
      const { task_id, agent_id, host } = task
      const outranked = task.outranked_by && outrankedText(task.outranked_by)
      const reason = unreachableReasons([task])[0]?.message ?? outranked
      yield {
        index,
        task_id,
        agent_id,
        hostname: host,
        state: 'running',
        ...counts,
        ...defined({ reason }),
      }
    } else if (element?.task_id) {
      const { task_id, agent_id, host, state, reason, exit_code } = element
      const { unhealthy, failed_part, missing_volume, out_of_memory } = element
      yield {
        ...defined({ index, task_id, agent_id, hostname: host, reason, exit_code }),
        ...counts,
        state: element.stopped || (state === 'waiting' && !isActive(run)) ? 'stopped' : state,
        ...defined({ unhealthy, failed_part, missing_volume, out_of_memory }),
        ...(element.used && usageFrom(element.used, run.document.cpus)),
      }
    }
  }
}

/** The work of a job that waits for something other than resources. */
export function heldWork(job: Job, lookUp: JobLookup, nowMs: number): HeldWork[] {
  const queued = queueReasons(job)
  const held = job.runs.filter(isActive).flatMap((run): HeldWork[] => {
    const own = run.after && dependencyReasons(run.after)
    const reasons = own ?? (isQueued(run) ? queued : pauseReasons(run, nowMs))
    const { waiting: tasks, running } = progressOf(run)
    if (reasons.length === 0 || tasks === 0) return []
    return [{ run: run.number, tasks, running, submittedMs: run.due_ms, reasons }]
  })
  const [parent] = awaitedParents(job, lookUp).flatMap((name) => {
    const run = lookUp(name)?.runs.find((each) => isActive(each) || isStopping(each))
    const reasons = [because('AWAITS_JOB', `waits for the job ${name}`, { job: name })]
    return run === undefined ? [] : { reasons, submittedMs: run.due_ms }
  })
  return parent === undefined ? held : [...held, { ...parent, tasks: job.document.count }]
}

function pauseReasons(run: Run, nowMs: number): Reason[] {
  const { members, document, elements, clearing, resume_ms = 0 } = run
  const { parallelism = Number.POSITIVE_INFINITY } = document
  const turn = (message: string) => [because('AWAITS_TURN', message)]
  if (clearing && (run.requeued || members.some(({ outranked_by }) => outranked_by)))
    return [because('PREEMPTED', `${preemptionsOf(run)}`), ...turn('waits for its tasks to end')]
  if (clearing) return turn('waits for its other tasks to end')
  if (members.length >= parallelism) return turn(`may run ${parallelism} of its tasks at a time`)
  const { pending, nextMs } = elements.startable(members, 1, nowMs)
  const untilMs = resume_ms > nowMs ? resume_ms : pending.length === 0 ? nextMs : nowMs
  if (untilMs <= nowMs || untilMs === Number.POSITIVE_INFINITY) return []
  const seconds = Math.ceil((untilMs - nowMs) / 1000)
  return [because('BACKOFF', `tries again in ${seconds} s, after a failure`)]
}

const summaries = new WeakMap<
  Run,
  { readonly retried: number; readonly summary: UsageSummary | undefined }
>()

/** Only once the run and all its tasks have ended, so that its elements are read once. */
function usageOfRun(run: Run): UsageSummary | undefined {
  if (run.ended_ms === undefined || run.members.length > 0) return undefined
  if (summaries.get(run)?.retried !== run.retried)
    summaries.set(run, { retried: run.retried, summary: summarize(endedTasks(run)) })
  return summaries.get(run)?.summary
}

function* endedTasks({ elements, document }: Run): Iterable<EndedTask> {
  for (const { used, state } of elements.values()) {
    if (used === undefined) continue
    const { usage, asked } = usageFrom(used, document.cpus)
    yield { usage, asked, isFinished: state === 'finished' }
  }
}
