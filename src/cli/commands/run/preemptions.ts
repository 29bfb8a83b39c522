/** Tells the user once that tasks will be preempted, and again if they may stay. */
import type { Preemption } from '../../../framework/index.ts'

/** The master rescinds an inverse offer just before it sends the one that replaces it. */
const REPLACEMENT_MS = 500
/** It also rescinds one when it kills. This allows for a difference between the clocks. */
const DEADLINE_MARGIN_MS = 1000

export class PreemptionNotes {
  readonly #note: (text: string) => void
  readonly #isRunning: (taskId: string) => boolean
  /** By id. */
  readonly #pending = new Map<string, Preemption>()

  constructor(note: (text: string) => void, isRunning: (taskId: string) => boolean) {
    this.#note = note
    this.#isRunning = isRunning
  }

  started(preemption: Preemption): void {
    const { id, role, taskIds, deadlineMs } = preemption
    const added = taskIds.filter((each) => !this.#isAnnounced(each, deadlineMs))
    this.#pending.set(id, preemption)
    if (added.length === 0) return
    const seconds = Math.max(0, Math.round((deadlineMs - Date.now()) / 1000))
    this.#note(`the role ${role} waits for resources: ${who(added)} will be killed in ${seconds} s`)
  }

  ended(id: string): void {
    const preemption = this.#pending.get(id)
    if (preemption === undefined) return
    const isEarly = Date.now() < preemption.deadlineMs - DEADLINE_MARGIN_MS
    setTimeout(() => {
      this.#pending.delete(id)
      const spared = preemption.taskIds.filter(
        (each) => this.#isRunning(each) && !this.#isAnnounced(each),
      )
      if (isEarly && spared.length > 0)
        this.#note(`the preemption is withdrawn: ${who(spared)} will not be killed`)
    }, REPLACEMENT_MS).unref()
  }

  /** With `atMs`, only for about that time. */
  #isAnnounced(taskId: string, atMs?: number): boolean {
    return [...this.#pending.values()].some(
      ({ taskIds, deadlineMs }) =>
        taskIds.includes(taskId) &&
        Math.abs(deadlineMs - (atMs ?? deadlineMs)) < DEADLINE_MARGIN_MS,
    )
  }
}

function who(taskIds: readonly string[]): string {
  return taskIds.length > 3 ? `${taskIds.length} tasks` : taskIds.join(', ')
}
