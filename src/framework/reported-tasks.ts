/**
 * What the author of a framework has been told about each task, and which statuses are news.
 * `_tasks.py` in the Python package has the same rules:
 *
 * - A task ends once. Only after its loss does the real end follow.
 * - A task without a volume is lost if the master still cannot reach it after `lostAfterMs`.
 * - A task that runs after its reported end must be killed, because nobody else would stop it.
 * - The master's copy of a final status has no `data`, so the author waits for the executor's own.
 *
 * Only here may an author lack PARTITION_AWARE. As in Mesos, an unreachable task with a volume then
 * gets a TASK_LOST that is not final.
 */
import { LRUCache } from 'lru-cache'
import { volumeLabel } from '../../protocol/scheduler/task-volumes.ts'
import { isTerminal, type TaskState, type TaskStatus } from '../../protocol/v1/status.ts'
import { hex } from '../base/uuid.ts'

const LOST_AFTER_MS = 30_000
const ENDS_MAX = 100_000

const losses: ReadonlySet<TaskState> = new Set([
  'TASK_DROPPED',
  'TASK_GONE',
  'TASK_GONE_BY_OPERATOR',
  'TASK_LOST',
])

/** A status as the SDK reports it. */
export interface TaskUpdate extends TaskStatus {
  /** This is the real end of a task that was reported as lost before. */
  readonly was_lost?: true
}

/** What to do with a status. */
export type Verdict =
  | { readonly type: 'tell'; readonly status: TaskUpdate }
  | { readonly type: 'skip' }
  | { readonly type: 'kill' }
  /** The agent has yet to send the real end. */
  | { readonly type: 'await' }

const SKIP: Verdict = { type: 'skip' }

interface Live {
  hasVolume: boolean
  isReported: boolean
  /** Of its last status that had one. */
  uuid?: string | undefined
  /** Monotonic time since which it has been unreachable or unknown. */
  missingMs?: number | undefined
}

interface End {
  readonly state: TaskState
  /** Undefined while only the master or the SDK has reported it. */
  uuid: string | undefined
}

export class ReportedTasks {
  /** Whether the author knows the states that TASK_LOST stands for. */
  readonly isPartitionAware: boolean
  /** Of the tasks that have not ended. */
  readonly states = new Map<string, TaskState>()
  readonly #lostAfterMs: number
  readonly #live = new Map<string, Live>()
  /** The master's copies of final statuses that have yet to arrive. */
  readonly #copies = new Map<string, TaskStatus>()
  readonly #givenUp = new Set<string>()
  // With `max`, the cache would allocate all of its room at once.
  readonly #ends = new LRUCache<string, End>({ maxSize: ENDS_MAX, sizeCalculation: () => 1 })

  constructor(isPartitionAware: boolean, lostAfterMs = LOST_AFTER_MS) {
    this.isPartitionAware = isPartitionAware
    this.#lostAfterMs = lostAfterMs
  }

  /** Whether a final status is on its way from an agent. */
  get awaitsEnd(): boolean {
    return this.#copies.size > 0
  }

  /** Whether the task counts as lost, but may return with its agent. */
  isGivenUp(taskId: string): boolean {
    return this.#givenUp.has(taskId)
  }

  /** Whether a task with this id may still run. */
  isTaken(taskId: string): boolean {
    return this.#live.has(taskId) || this.#givenUp.has(taskId)
  }

  launched(taskId: string, hasVolume: boolean): void {
    this.#add(taskId).hasVolume = hasVolume
  }

  /** The author has asked for the states of all tasks, so each answer is news. */
  asked(): void {
    for (const task of this.#live.values()) task.isReported = false
  }

  /** When a missing task will count as lost, on the monotonic clock. Infinity for any other. */
  deadlineOf(taskId: string): number {
    const { missingMs = Infinity, hasVolume } = this.#live.get(taskId) ?? {}
    return hasVolume ? Infinity : missingMs + this.#lostAfterMs
  }

  record(status: TaskStatus, nowMs: number): Verdict {
    const taskId = status.task_id.value
    const end = this.#live.has(taskId) ? undefined : this.#endOf(taskId)
    // The master may have refused a task because an older one has its id.
    const isOlder = end?.state === 'TASK_ERROR' && !isTerminal(status.state)
    if (end !== undefined && !isOlder) return this.#afterEnd(status, end)
    const copy = this.#copies.get(taskId)
    this.#copies.delete(taskId)
    if (isTerminal(status.state) && !isCopy(status)) {
      // An earlier instance has acknowledged the real end in the meantime.
      const isForgotten = status.state === 'TASK_GONE' && status.reason === 'REASON_RECONCILIATION'
      const end = isForgotten ? (copy ?? status) : status
      return this.#end(end, this.#isAway(taskId) && !losses.has(end.state))
    }
    const task = this.#live.get(taskId) ?? this.#add(taskId)
    task.hasVolume ||= status.labels?.labels?.some(({ key }) => key === volumeLabel) === true
    task.missingMs = isMissing(status) ? (task.missingMs ?? nowMs) : undefined
    if (isCopy(status)) {
      this.#copies.set(taskId, status)
      return { type: 'await' }
    }
    if (!isMissing(status)) return this.#progress(task, status)
    if (status.state === 'TASK_UNKNOWN' && !this.isPartitionAware)
      return this.#end({ ...status, state: 'TASK_LOST' }, false)
    if (nowMs >= this.deadlineOf(taskId)) return this.#giveUp(status)
    if (this.isPartitionAware) return this.#progress(task, status)
    // No later loss will come, so this author must hear of it now. The task may return.
    const isNews = task.hasVolume && this.states.delete(taskId)
    return isNews ? { type: 'tell', status: { ...status, state: 'TASK_LOST' } } : SKIP
  }

  /** Whether TASK_LOST has only stood for TASK_UNREACHABLE. */
  #isAway(taskId: string): boolean {
    return this.#live.has(taskId) && !this.states.has(taskId)
  }

  #add(taskId: string): Live {
    const task = { hasVolume: false, isReported: false }
    this.#live.set(taskId, task)
    this.states.set(taskId, 'TASK_STAGING')
    return task
  }

  #endOf(taskId: string): End | undefined {
    if (this.#givenUp.has(taskId)) return { state: 'TASK_LOST', uuid: undefined }
    return this.#ends.peek(taskId)
  }

  #progress(task: Live, status: TaskStatus): Verdict {
    const uuid = uuidOf(status)
    const isSameState = task.isReported && status.state === this.states.get(status.task_id.value)
    if (uuid === undefined ? isSameState : uuid === task.uuid) return SKIP
    task.uuid = uuid ?? task.uuid
    task.isReported = true
    this.states.set(status.task_id.value, status.state)
    return { type: 'tell', status }
  }

  #giveUp(status: TaskStatus): Verdict {
    const isUnreachable = status.state === 'TASK_UNREACHABLE'
    const what = isUnreachable ? 'its agent has been unreachable' : 'the master has not known it'
    const message = `${what} for ${this.#lostAfterMs / 1000} s`
    if (isUnreachable) this.#givenUp.add(status.task_id.value)
    const reason = isUnreachable ? 'REASON_AGENT_REMOVED' : 'REASON_TASK_UNKNOWN'
    return this.#end({ ...status, state: 'TASK_LOST', reason, message }, false)
  }

  #end(status: TaskStatus, wasLost: boolean): Verdict {
    const taskId = status.task_id.value
    this.#live.delete(taskId)
    this.states.delete(taskId)
    this.#ends.set(taskId, { state: status.state, uuid: uuidOf(status) })
    const told = this.isPartitionAware ? status : plain(status)
    if (!wasLost) return { type: 'tell', status: told }
    return told.state === 'TASK_LOST' ? SKIP : { type: 'tell', status: { ...told, was_lost: true } }
  }

  #afterEnd(status: TaskStatus, end: End): Verdict {
    const taskId = status.task_id.value
    if (status.state === 'TASK_UNKNOWN') this.#givenUp.delete(taskId)
    if (isMissing(status) || status.state === 'TASK_KILLING') return SKIP
    if (!isTerminal(status.state)) return { type: 'kill' }
    if (isCopy(status)) return this.#givenUp.has(taskId) ? { type: 'await' } : SKIP
    if (this.#givenUp.delete(taskId)) return this.#end(status, true)
    if (end.uuid !== undefined || status.uuid === undefined) return SKIP
    const isOtherEnd = status.state !== end.state && !losses.has(status.state)
    if (isOtherEnd || status.data !== undefined) return this.#end(status, losses.has(end.state))
    end.uuid = uuidOf(status)
    return SKIP
  }
}

function isMissing({ state }: TaskStatus): boolean {
  return state === 'TASK_UNREACHABLE' || state === 'TASK_UNKNOWN'
}

/** Whether the master repeats an end that an executor has reported. A command has no data. */
function isCopy({ state, uuid, executor_id }: TaskStatus): boolean {
  const isReported = state === 'TASK_FINISHED' || state === 'TASK_FAILED' || state === 'TASK_KILLED'
  return isReported && uuid === undefined && executor_id !== undefined
}

/** A final status as the cluster reports it to frameworks without PARTITION_AWARE. */
function plain(status: TaskStatus): TaskStatus {
  if (!losses.has(status.state)) return status
  const isDrained = status.reason === 'REASON_AGENT_DRAINING'
  const isByOperator = status.reason === 'REASON_AGENT_REMOVED_BY_OPERATOR'
  const state = isDrained ? 'TASK_KILLED' : 'TASK_LOST'
  return { ...status, state, ...(isByOperator && { reason: 'REASON_AGENT_REMOVED' }) }
}

function uuidOf({ uuid }: TaskStatus): string | undefined {
  return uuid && hex(uuid)
}
