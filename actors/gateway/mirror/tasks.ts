/**
 * Stores tasks compactly: the fields for lists and filters are directly available, and the rest is
 * packed.
 */

import { pack, unpack } from '../../../protocol/encoding/codec.ts'
import type { Task, TaskState, TaskStatus } from '../../../protocol/v1/index.ts'
import { enteredAt, withStatus } from '../../../protocol/v1/status.ts'
import { entryOf } from '../entry-of.ts'

/**
 * The master's list that contains the task. An ended task is active until its end is acknowledged.
 */
export type TaskList = 'active' | 'unreachable' | 'completed'

/** One task. It is immutable: a change creates a new row. */
export class TaskRow {
  readonly id: string
  readonly name: string
  readonly framework: string
  readonly agent: string
  /** The user that it runs as. */
  readonly user: string | undefined
  /** The role that its resources are allocated to. */
  readonly role: string | undefined
  readonly state: TaskState
  readonly list: TaskList
  /**
   * Times of the first and of the latest status, in seconds since the Unix epoch; 0 without one.
   */
  readonly begun: number
  readonly updated: number
  readonly #packed: Uint8Array

  constructor(task: Task, list: TaskList) {
    const { statuses = [] } = task
    this.id = task.task_id.value
    this.name = task.name
    this.framework = task.framework_id.value
    this.agent = task.agent_id.value
    this.user = task.user
    this.role = task.resources?.[0]?.allocation_info?.role
    this.state = task.state
    this.list = list
    this.begun = enteredAt(statuses[0]) ?? 0
    this.updated = statuses.at(-1)?.timestamp ?? 0
    this.#packed = pack(task)
  }

  /** The whole task, as GET_TASKS has it. */
  document(): Task {
    return unpack(this.#packed) as Task
  }

  /** The task after a status, which replaces a directly preceding one with the same state. */
  after(status: TaskStatus, state: TaskState): TaskRow {
    const task = this.document()
    const { statuses = [] } = task
    const list = state === 'TASK_UNREACHABLE' ? 'unreachable' : this.list
    return new TaskRow({ ...task, state, statuses: withStatus(statuses, status) }, list)
  }

  in(list: TaskList): TaskRow {
    return list === this.list ? this : new TaskRow(this.document(), list)
  }
}

/** Number of tasks in each state, without empty states. */
export type StateCounts = Readonly<Counts>
type Counts = Partial<Record<TaskState, number>>

const noCounts = (): Counts => ({})

export class TaskTable implements Iterable<TaskRow> {
  /** Active and unreachable tasks, with one entry for each id of a framework. */
  readonly #present = new Map<string, TaskRow>()
  /** The id may have been reused since. */
  readonly #completed = new Map<string, TaskRow>()
  readonly #counts = noCounts()
  readonly #agents = new Map<string, Counts>()
  readonly #frameworks = new Map<string, Counts>()

  get size(): number {
    return this.#present.size + this.#completed.size
  }

  *[Symbol.iterator](): Iterator<TaskRow> {
    yield* this.#present.values()
    yield* this.#completed.values()
  }

  /** The active or unreachable task with this id. */
  find(framework: string, id: string): TaskRow | undefined {
    return this.#present.get(keyOf({ framework, id }))
  }

  /** The known row of the same task, if it has had no status since. */
  findSame(row: TaskRow): TaskRow | undefined {
    const known = this.#present.get(keyOf(row)) ?? this.#completed.get(completedKeyOf(row))
    const isSame =
      known?.updated === row.updated && known.state === row.state && known.list === row.list
    return isSame ? known : undefined
  }

  /** Adds a task, or replaces it. */
  put(row: TaskRow): void {
    const [rows, key] =
      row.list === 'completed'
        ? [this.#completed, completedKeyOf(row)]
        : [this.#present, keyOf(row)]
    const known = rows.get(key)
    if (known !== undefined) this.#count(known, -1)
    rows.set(key, row)
    this.#count(row, 1)
  }

  /** An active or unreachable task is now completed. */
  complete(row: TaskRow): void {
    this.#present.delete(keyOf(row))
    this.#count(row, -1)
    this.put(row.in('completed'))
  }

  counts(): StateCounts {
    return this.#counts
  }

  countsOfAgent(id: string): StateCounts {
    return this.#agents.get(id) ?? {}
  }

  countsOfFramework(id: string): StateCounts {
    return this.#frameworks.get(id) ?? {}
  }

  #count({ agent, framework, state }: TaskRow, by: 1 | -1): void {
    countIn(this.#counts, state, by)
    countIn(entryOf(this.#agents, agent, noCounts), state, by)
    countIn(entryOf(this.#frameworks, framework, noCounts), state, by)
  }
}

function countIn(counts: Counts, state: TaskState, by: 1 | -1): void {
  const count = (counts[state] ?? 0) + by
  if (count === 0) delete counts[state]
  else counts[state] = count
}

function keyOf({ framework, id }: Pick<TaskRow, 'framework' | 'id'>): string {
  return `${framework}\n${id}`
}

function completedKeyOf(row: TaskRow): string {
  return `${keyOf(row)}\n${row.begun}`
}
