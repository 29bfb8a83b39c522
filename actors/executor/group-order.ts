/**
 * The order in a group with init tasks or sidecars (`TaskInfo.lifecycle`). Its tasks start one after
 * the other, and end in reverse. Pure: group.ts carries out the steps.
 *
 * The main task stands for the whole group, so a framework needs to watch no other. Its last status
 * comes when all have ended, and tells which of them has failed.
 */

import { isTerminal, type TaskStatus } from '../../protocol/v1/status.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { statusLabels } from '../../protocol/work/reasons.ts'
import { hasFailedByItself } from '../../src/sandbox/task.ts'
import type { TaskRecord } from './group-sandboxes.ts'

/** What the executor says about a task that has no command executor to do so. */
export type Report = Pick<TaskStatus, 'state'> & Partial<TaskStatus>

export type Step =
  | { readonly type: 'start' | 'kill'; readonly id: string }
  | { readonly type: 'report'; readonly id: string; readonly status: Report }

interface Entry {
  readonly task: TaskInfo
  phase: 'waiting' | 'starting' | 'ready' | 'killed' | 'ended'
  /** It is a sidecar that ran before the agent restarted. */
  wasRunning?: boolean
}

export function isOrdered(tasks: readonly TaskInfo[]): boolean {
  return tasks.some(({ lifecycle }) => lifecycle !== undefined)
}

export function inStartOrder(tasks: readonly TaskInfo[]): TaskInfo[] {
  const late = tasks.filter(({ lifecycle }) => lifecycle?.after_main)
  return [...tasks.filter((task) => !late.includes(task)), ...late]
}

/** Why a group with an order cannot go on with these tasks, which have survived a restart. */
export function interruptionOf(
  members: ReadonlyArray<{ readonly task: TaskInfo; readonly record: TaskRecord }>,
): Report | undefined {
  const { group = [], order } = members[0]?.record ?? {}
  const live = members.map(({ task }) => task.task_id.value)
  const waiting = members.find(({ record }) => record.order?.waits)
  // Nobody knows any more whether the task before it has succeeded.
  const before = waiting && group[group.indexOf(waiting.task.task_id.value) - 1]
  const lost = [...(order?.needed ?? []), before].find((id) => id && !live.includes(id))
  const message = `the task ${lost} of its group ended while the agent restarted`
  return lost ? { state: 'TASK_FAILED', reason: 'REASON_AGENT_RESTARTED', message } : undefined
}

export class GroupOrder {
  readonly #entries: readonly Entry[]
  readonly #main: Entry | undefined
  #isEnding = false
  /** The failure of another task that ends the group. */
  #cause: Report | undefined
  /** The end of the main task, while others still run. */
  #held: Report | undefined
  /** The last status that calls the main task running, unless it was withdrawn. */
  #running: TaskStatus | undefined

  /** @param tasks in their order, without those that ended before the agent restarted */
  constructor(tasks: readonly TaskInfo[]) {
    this.#entries = tasks.map((task) => ({ task, phase: 'waiting' }))
    this.#main = this.#entries.find(({ task }) => task.lifecycle === undefined)
  }

  /** The task was started before the agent restarted. */
  recovered(id: string, isRunning: boolean): void {
    const entry = this.#entryOf(id)
    entry.wasRunning = isRunning && entry.task.lifecycle?.type !== 'INIT'
    entry.phase = isRunning && isReady(entry.task, undefined) ? 'ready' : 'starting'
  }

  /** Ends the group. With a cause, the main task reports that instead of TASK_KILLED. */
  end(cause?: Report): Step[] {
    if (!this.#isEnding) this.#cause = cause
    this.#isEnding = true
    return this.next()
  }

  /** Whether the task has been told to end, so that another kill may shorten its grace period. */
  isKilled(id: string): boolean {
    return this.#entryOf(id).phase === 'killed'
  }

  /** The main task counts as unhealthy until the tasks after it are ready. */
  onStatus(status: TaskStatus): Step[] {
    const isWaiting = this.#awaited().length > 0
    const steps = this.#follow(status)
    const isComplete = isWaiting && this.#awaited().length === 0 && !this.#isEnding
    return isComplete ? [...steps, ...this.#completion(status)] : steps
  }

  #awaited(): Entry[] {
    return this.#entries.filter(
      ({ task, phase }) =>
        task.lifecycle?.after_main && (phase === 'waiting' || phase === 'starting'),
    )
  }

  #heldBack(status: TaskStatus): TaskStatus {
    const [late] = this.#awaited()
    if (late === undefined) return status
    const { healthy: _, ...rest } = status
    const waiting = { ...rest, ...waitingFor(late.task, status) }
    // It may have been ready before the restart, so the last verdict stands.
    return late.wasRunning ? waiting : { ...waiting, healthy: false }
  }

  /** @param last another task's status. It supplies the shared network if the agent has restarted */
  #completion(last: TaskStatus): Step[] {
    const main = this.#main
    const healthy = main?.task.health_check === undefined || this.#running?.healthy
    if (main === undefined || !healthy) return []
    const { executor_pid: _, ...shared } = last.container_status ?? {}
    const container_status = this.#running?.container_status ?? shared
    return [
      {
        type: 'report',
        id: idOf(main),
        status: { state: 'TASK_RUNNING', healthy, container_status },
      },
    ]
  }

  #follow(status: TaskStatus): Step[] {
    const id = status.task_id.value
    const entry = this.#entryOf(id)
    const forward: Step = { type: 'report', id, status }
    if (!isTerminal(status.state)) {
      const isRunning = status.state === 'TASK_RUNNING'
      if (isRunning && entry === this.#main) this.#running = status
      if (isRunning && entry.phase === 'starting' && isReady(entry.task, status.healthy))
        entry.phase = 'ready'
      const isUp = isRunning && entry === this.#main && isReady(entry.task, status.healthy)
      return [
        { type: 'report', id, status: isUp ? this.#heldBack(status) : status },
        ...this.next(),
      ]
    }
    entry.phase = 'ended'
    if (entry === this.#main) {
      this.#held = status
      return this.end()
    }
    const mayFinish = entry.task.lifecycle?.type === 'INIT' || entry.task.lifecycle?.may_finish
    const isFine =
      status.state === 'TASK_FINISHED'
        ? mayFinish
        : entry.task.lifecycle?.may_fail && hasFailedByItself(status)
    return [forward, ...(isFine ? this.next() : this.end(causeOf(entry.task, status)))]
  }

  next(): Step[] {
    return this.#isEnding ? this.#ending() : this.#starting()
  }

  #starting(): Step[] {
    const entry = this.#entries.find(({ phase }) => phase !== 'ready' && phase !== 'ended')
    if (entry?.phase !== 'waiting') return []
    entry.phase = 'starting'
    const start: Step = { type: 'start', id: idOf(entry) }
    const { container_status } = this.#running ?? {}
    if (this.#main === undefined || (this.#main.phase !== 'waiting' && !container_status))
      return [start]
    const waiting = waitingFor(entry.task)
    const status: Report = container_status
      ? { state: 'TASK_RUNNING', healthy: false, ...waiting, container_status }
      : { state: 'TASK_STARTING', ...waiting }
    return [{ type: 'report', id: idOf(this.#main), status }, start]
  }

  #ending(): Step[] {
    const steps: Step[] = []
    for (const entry of this.#entries.filter(({ phase }) => phase === 'waiting')) {
      entry.phase = 'ended'
      const status = { state: 'TASK_KILLED', message: 'Its group ended before its turn' } as const
      if (entry === this.#main) this.#held = status
      else steps.push({ type: 'report', id: idOf(entry), status })
    }
    const last = this.#entries.findLast(({ phase }) => phase !== 'ended')
    if (last !== undefined && last.phase !== 'killed') {
      last.phase = 'killed'
      steps.push({ type: 'kill', id: idOf(last) })
    }
    const status = last === undefined ? this.#lastStatus() : this.#withdrawal()
    if (status !== undefined && this.#main !== undefined)
      steps.push({ type: 'report', id: idOf(this.#main), status })
    return steps
  }

  /** A main task that has ended, or is about to fail, must get no more requests. */
  #withdrawal(): Report | undefined {
    if (this.#running === undefined || (this.#held ?? this.#cause) === undefined) return undefined
    const { container_status } = this.#running
    this.#running = undefined
    return { state: 'TASK_RUNNING', healthy: false, ...(container_status && { container_status }) }
  }

  #lastStatus(): Report | undefined {
    const status = this.#held
    this.#held = undefined
    if (status?.state !== 'TASK_KILLED' || this.#cause === undefined) return status
    const { labels: _, reason: __, ...rest } = status
    return { ...rest, ...this.#cause }
  }

  #entryOf(id: string): Entry {
    return this.#entries.find((entry) => idOf(entry) === id) as Entry
  }
}

function idOf({ task }: Entry): string {
  return task.task_id.value
}

/** Whether a running task lets the next one start. */
function isReady({ lifecycle, health_check }: TaskInfo, healthy: boolean | undefined): boolean {
  return lifecycle?.type !== 'INIT' && (health_check === undefined || healthy === true)
}

function titleOf({ lifecycle, name }: TaskInfo): string {
  return `the ${lifecycle?.type === 'INIT' ? 'init task' : 'sidecar'} ${name}`
}

function waitingFor(task: TaskInfo, { labels }: Pick<TaskStatus, 'labels'> = {}) {
  const label = { key: statusLabels.waitsFor, value: titleOf(task) }
  return {
    message: `waits for ${label.value}`,
    labels: { labels: [...(labels?.labels ?? []), label] },
  }
}

function causeOf(task: TaskInfo, { state, reason, message, labels }: TaskStatus): Report {
  // This reason would blame the health check of the main task.
  const isAboutHealth = reason === 'REASON_TASK_HEALTH_CHECK_STATUS_UPDATED'
  const added = [
    { key: statusLabels.failedTask, value: task.task_id.value },
    ...(isAboutHealth ? [{ key: statusLabels.unhealthy }] : []),
  ]
  return {
    state: state === 'TASK_DROPPED' || state === 'TASK_LOST' ? state : 'TASK_FAILED',
    message: `${titleOf(task)} ended: ${message ?? state}`,
    ...(reason !== undefined && !isAboutHealth && { reason }),
    labels: { labels: [...(labels?.labels ?? []), ...added] },
  }
}
