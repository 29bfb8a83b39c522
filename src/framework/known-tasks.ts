/**
 * The live tasks of a scheduler, and those being reconciled. All unfinished tasks are reconciled
 * explicitly, with truncated exponential back-off until each has an answer.
 */
import { LRUCache } from 'lru-cache'
import type { KillPolicy } from '../../protocol/v1/command.ts'
import { type TaskState, type TaskStatus, terminalTaskStates } from '../../protocol/v1/status.ts'

/**
 * Temporary states. The master also reports TASK_UNKNOWN and TASK_UNREACHABLE for tasks of which it only knows
 * the agent. When the agent returns, there is no update for a task that never arrived there.
 */
const passing: ReadonlySet<TaskState> = new Set([
  'TASK_STAGING',
  'TASK_STARTING',
  'TASK_UNKNOWN',
  'TASK_UNREACHABLE',
])

/** The requested kill of a task. */
export interface Kill {
  readonly agentId?: string
  readonly killPolicy?: KillPolicy
}

const alive: ReadonlySet<TaskState> = new Set(['TASK_STAGING', 'TASK_STARTING', 'TASK_RUNNING'])

const forgotten: ReadonlySet<TaskState> = new Set(['TASK_GONE', 'TASK_LOST', 'TASK_UNKNOWN'])

interface Known {
  readonly agentId: string
  state: TaskState
  /** Monotonic time of the launch or of the last status. */
  heardMs: number
  /** Reconciliation has asked, and there has been no answer yet. */
  asked: boolean
  /** A question has been sent, so an answer may come after its end. */
  wasAsked?: boolean
  /** The last kill, if there was one. */
  kill?: Kill
  /** The uuids of the final statuses of former tasks with its id. */
  readonly formerEnds?: readonly Uint8Array[] | undefined
  /** The running task whose id it was given. That one goes on if the master refuses this one. */
  readonly namesake?: Known | undefined
}

/** Number of task ids whose final statuses are remembered, in case they are used again. */
const ENDS_MAX = 1000
/** Final statuses for each id. A late one may arrive after the id was used again more than once. */
const ENDS_PER_ID = 16

const includes = (uuids: readonly Uint8Array[], uuid: Uint8Array): boolean =>
  uuids.some((other) => Buffer.compare(other, uuid) === 0)

/** Limited by the number of unfinished tasks that the owner launched. */
export class KnownTasks {
  readonly #tasks = new Map<string, Known>()
  readonly #ends = new LRUCache<string, readonly Uint8Array[]>({ max: ENDS_MAX })
  readonly #endsAfterQuestion = new LRUCache<string, TaskState>({ max: ENDS_MAX })

  get size(): number {
    return this.#tasks.size
  }

  stateOf(taskId: string): TaskState | undefined {
    return this.#tasks.get(taskId)?.state
  }

  states(): Map<string, TaskState> {
    return new Map(this.#tasks.entries().map(([taskId, { state }]) => [taskId, state]))
  }

  launched(taskId: string, agentId: string, nowMs: number): void {
    const formerEnds = this.#ends.get(taskId)
    const state = 'TASK_STAGING'
    this.#endsAfterQuestion.delete(taskId)
    const known = this.#tasks.get(taskId)
    const namesake = known?.state === 'TASK_RUNNING' ? known : undefined
    this.#tasks.set(taskId, { agentId, state, heardMs: nowMs, asked: false, formerEnds, namesake })
  }

  /** Whether a status repeats the end of a task whose id has been launched again since. */
  isEndOfFormer({ task_id, uuid }: TaskStatus): boolean {
    const ends = this.#tasks.get(task_id.value)?.formerEnds
    return ends !== undefined && uuid !== undefined && includes(ends, uuid)
  }

  /**
   * A question about a task may cross its end. The master has then forgotten it, and would give it
   * a second, different end. Such an answer repeats the real end instead.
   */
  withKnownEnd(status: TaskStatus): TaskStatus {
    const { task_id, state, reason } = status
    if (reason !== 'REASON_RECONCILIATION' || !forgotten.has(state)) return status
    const end = this.#tasks.has(task_id.value)
      ? undefined
      : this.#endsAfterQuestion.get(task_id.value)
    return end === undefined ? status : { ...status, state: end }
  }

  killed(taskId: string, kill: Kill): void {
    const known = this.#tasks.get(taskId)
    if (known !== undefined) known.kill = kill
  }

  isKilled(taskId: string): boolean {
    return this.#tasks.get(taskId)?.kill !== undefined
  }

  /**
   * The kill to repeat after a status. If the master itself reports the task alive, as after a
   * failover or when an agent returns, it may not know of the kill.
   */
  killToRepeat({ task_id, state, source }: TaskStatus): Kill | undefined {
    if (source !== 'SOURCE_MASTER' || !alive.has(state)) return undefined
    return this.#tasks.get(task_id.value)?.kill
  }

  /** Records a status. A terminal one removes the task. */
  heard(status: TaskStatus, nowMs: number): void {
    const taskId = status.task_id.value
    const namesake = status.state === 'TASK_ERROR' ? this.#tasks.get(taskId)?.namesake : undefined
    if (namesake !== undefined) {
      this.#tasks.set(taskId, namesake)
      return
    }
    if (terminalTaskStates.has(status.state)) {
      if (this.#tasks.get(taskId)?.wasAsked) this.#endsAfterQuestion.set(taskId, status.state)
      this.#tasks.delete(taskId)
      if (status.uuid !== undefined) this.#rememberEnd(taskId, status.uuid)
      return
    }
    const known = this.#tasks.get(taskId)
    if (known !== undefined) {
      known.state = status.state
      known.heardMs = nowMs
      known.asked = false
    } else if (status.agent_id !== undefined) {
      const agentId = status.agent_id.value
      this.#tasks.set(taskId, { agentId, state: status.state, heardMs: nowMs, asked: false })
    }
  }

  /** Records the master's copy of an end. The questions go on until the real one has arrived. */
  awaitEnd(copy: TaskStatus, nowMs: number): void {
    this.heard({ ...copy, state: 'TASK_UNKNOWN' }, nowMs)
  }

  forget(taskId: string): void {
    this.#tasks.delete(taskId)
  }

  #rememberEnd(taskId: string, uuid: Uint8Array): void {
    const ends = this.#ends.get(taskId) ?? []
    // A copy, because the uuid may be a view into a whole message.
    if (!includes(ends, uuid))
      this.#ends.set(taskId, [...ends, new Uint8Array(uuid)].slice(-ENDS_PER_ID))
  }

  /** Marks all of them for reconciliation. */
  markAllUnreconciled(): void {
    for (const known of this.#tasks.values()) known.asked = true
  }

  markUnreconciled(taskId: string): void {
    const known = this.#tasks.get(taskId)
    if (known !== undefined) known.asked = true
  }

  /** Marks the tasks of a lost agent about which the master has said nothing. Returns whether there are any. */
  markAgentUnreconciled(agentId: string): boolean {
    let isAny = false
    for (const known of this.#tasks.values()) {
      if (known.agentId !== agentId || known.state === 'TASK_UNREACHABLE') continue
      known.asked = true
      isAny = true
    }
    return isAny
  }

  /** Marks the tasks that outlive their kills, which may have been lost. */
  markKilledUnreconciled(): void {
    for (const known of this.#tasks.values()) known.asked ||= known.kill !== undefined
  }

  /** Marks tasks in a temporary state without an update for `silenceMs`. */
  markSilentUnreconciled(nowMs: number, silenceMs: number): void {
    for (const known of this.#tasks.values()) {
      if (passing.has(known.state) && nowMs - known.heardMs >= silenceMs) known.asked = true
    }
  }

  /** The tasks to reconcile, in the format of the call. */
  unreconciled(): Array<{ task_id: { value: string }; agent_id: { value: string } }> {
    const asked = []
    for (const [taskId, known] of this.#tasks) {
      if (!known.asked) continue
      known.wasAsked = true
      asked.push({ task_id: { value: taskId }, agent_id: { value: known.agentId } })
    }
    return asked
  }
}
