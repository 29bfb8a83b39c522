/** The tasks of one framework, from their submission to their end. */
import type { Offer } from '../../../protocol/v1/offer.ts'
import { isTerminal, type TaskStatus } from '../../../protocol/v1/status.ts'
import type { TaskInfo } from '../../../protocol/v1/task.ts'
import type { Need } from '../../framework/needs.ts'
import { Room } from '../../framework/placement.ts'
import { BenchError } from '../failure.ts'
import type { Job } from './jobs.ts'
import type { Tally } from './tally.ts'

/** Only the oldest jobs compete for an offer. Otherwise a long queue would slow the framework down. */
export const jobsConsidered = 16

export class Backlog {
  readonly #role: string
  readonly #tally: Tally
  readonly #queue: Array<{ readonly job: Job; left: number }> = []
  readonly #launched = new Map<string, { readonly job: Job; isRunning: boolean }>()
  #nextId = 0

  constructor(role: string, tally: Tally) {
    this.#role = role
    this.#tally = tally
  }

  /** The number of jobs with tasks to launch. */
  get length(): number {
    return this.#queue.length
  }

  add(job: Job): void {
    this.#tally.submitted(this.#role, job)
    this.#queue.push({ job, left: job.tasks })
  }

  needs(): Need[] {
    return this.#queue
      .slice(0, jobsConsidered)
      .map(({ job, left }) => ({ count: left, ...job.each }))
  }

  /** Takes the tasks that fit into the offer out of the queue. The caller must launch them. */
  place(offer: Offer): TaskInfo[] {
    const queue = this.#queue
    if (queue.length === 0) return []
    const room = new Room(offer)
    const tasks: TaskInfo[] = []
    for (let at = 0; at < Math.min(queue.length, jobsConsidered);) {
      const entry = queue[at]!
      const { job } = entry
      for (; entry.left > 0 && room.lacks(job.each).length === 0; entry.left--) {
        const id = `task-${this.#nextId++}`
        this.#launched.set(id, { job, isRunning: false })
        tasks.push({
          name: id,
          task_id: { value: id },
          agent_id: offer.agent_id,
          resources: room.take(job.each),
          command: { value: `sleep ${job.seconds}` },
        })
      }
      if (entry.left === 0) queue.splice(at, 1)
      else at++
    }
    return tasks
  }

  /**
   * Returns whether the task is back in the queue, where its wait goes on.
   * @throws BenchError if the task has failed
   */
  update({ task_id: { value: id }, state, reason, message }: TaskStatus): boolean {
    const task = this.#launched.get(id)
    if (task === undefined) return false
    const { job } = task
    if (!task.isRunning && (state === 'TASK_RUNNING' || state === 'TASK_FINISHED')) {
      task.isRunning = true
      this.#tally.started(this.#role, job)
    }
    if (!isTerminal(state)) return false
    this.#launched.delete(id)
    if (state === 'TASK_FINISHED') {
      this.#tally.finished(this.#role, job)
      return false
    }
    const isDropped = reason === 'REASON_INVALID_OFFERS' || reason === 'REASON_RECONCILIATION'
    if (task.isRunning || !isDropped)
      throw new BenchError(`${id} of role ${this.#role} is ${state}: ${message}`)
    this.#tally.count('tasks_retried')
    const [first] = this.#queue
    if (first?.job === job) first.left++
    else this.#queue.unshift({ job, left: 1 })
    return true
  }
}
