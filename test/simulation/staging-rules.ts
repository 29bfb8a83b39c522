/** T6: no task stays staging on a healthy agent. */
import type { Task } from '../../protocol/v1/index.ts'
import { Violation } from './history.ts'

/** The tasks of a simulation download nothing, so a framework must hear of each within two minutes. */
const stagingMsMax = 120_000

export class StagingHistory {
  #sinceMs = new Map<Task, number>()

  /** @param tasks those that are staging now, on agents that are registered and connected */
  look(tasks: Iterable<Task>, nowMs: number): void {
    const before = this.#sinceMs
    this.#sinceMs = new Map()
    for (const task of tasks) {
      const sinceMs = before.get(task) ?? nowMs
      if (nowMs - sinceMs > stagingMsMax) {
        const { task_id, agent_id } = task
        throw new Violation('T6', `${task_id.value} stays staging on ${agent_id.value}`)
      }
      this.#sinceMs.set(task, sinceMs)
    }
  }
}
