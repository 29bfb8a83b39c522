/**
 * A mirror of the master's state, from which any number of readers is served without a call to the master.
 *
 *     const { agents, frameworks, tasks } = await context.mirror.read()
 *     tasks.counts()                       // { TASK_RUNNING: 3 }; also countsOfAgent, countsOfFramework
 *     for (const row of tasks) ...         // id, name, state, list, agent; row.document() is the whole task
 *     await context.mirror.changed(seen)  // resolves when `mirror.version` is beyond `seen`
 *
 * Contents are shared: never change them. Documents are replaced when they change, so the same object means the
 * same content. Events keep tasks, agents and frameworks up to date within moments. Resources and offers have no
 * events: they are as old as the last reading, which is a second in small clusters and a minute in the largest.
 * Roles, quota and the like are read with `context.reads`.
 */
import type { ClusterEvent } from '../../../protocol/master/events.ts'
import type { CallRefused } from '../http/responses.ts'
import { Contents } from './contents.ts'

export type { Contents } from './contents.ts'
export type { TaskList, TaskRow } from './tasks.ts'

/** The readers' side; mirror/feed.ts keeps it up to date while it is used. */
export class Mirror {
  #version = 0
  #contents = new Contents()
  /** Whether readers get an answer without waiting. */
  #isFresh = false
  /** Whether a read takes only a moment. */
  #isQuick = true
  #problem: CallRefused | undefined
  #wasRead = false
  #wake: () => void = () => {}
  #readers: Array<{ resolve(contents: Contents): void; reject(error: CallRefused): void }> = []
  #watchers: Array<() => void> = []
  readonly #listeners = new Map<(event: ClusterEvent) => void, () => void>()
  readonly #fault: (error: unknown) => void

  /** @param fault reports the error of a listener */
  constructor(fault: (error: unknown) => void = () => {}) {
    this.#fault = fault
  }

  /** Increases with every change. */
  get version(): number {
    return this.#version
  }

  /**
   * The current contents; the first reader waits for them. Rejects with CallRefused while no master
   * answers.
   */
  async read(): Promise<Contents> {
    this.#wasRead = true
    if (this.#problem !== undefined) throw this.#problem
    if (this.#isFresh) return this.#contents
    return new Promise((resolve, reject) => {
      this.#readers.push({ resolve, reject })
      this.#wake()
    })
  }

  /**
   * Resolves when the version exceeds `version`, which may already be the case, or when the signal
   * aborts.
   */
  changed(version: number, signal?: AbortSignal): Promise<void> {
    this.#wasRead = true
    if (this.#version > version || signal?.aborted) return Promise.resolve()
    return new Promise((resolve) => {
      const done = () => {
        this.#watchers = this.#watchers.filter((each) => each !== done)
        signal?.removeEventListener('abort', done)
        resolve()
      }
      this.#watchers.push(done)
      signal?.addEventListener('abort', done)
      if (!this.#isFresh) this.#wake()
    })
  }

  /**
   * Calls the listener for each event of the cluster, right after the contents were updated.
   * Together with the result of `read` in the same turn, this is complete. Calls `missed` when
   * events were lost and the contents include them again, and while no master is within reach. A
   * listener that throws has missed its event, and gets no more. Returns a function that stops this.
   */
  listen(listener: (event: ClusterEvent) => void, missed: () => void = () => {}): () => void {
    this.#listeners.set(listener, missed)
    return () => this.#listeners.delete(listener)
  }

  /**
   * Something was changed through this gateway, and its client expects to see the result. Readers
   * therefore wait for the next read.
   */
  outdated(): void {
    if (this.#isQuick) this.#isFresh = false
  }

  // --- For the feed ---

  /** Resolves when a reader waits, or when this is called again. */
  wanted(): Promise<void> {
    this.#wake()
    return new Promise((resolve) => {
      this.#wake = resolve
      if (this.#readers.length > 0) resolve()
    })
  }

  /** Whether there was a reader since the last call, or one waits. */
  wasUsed(): boolean {
    const used =
      this.#wasRead || this.#readers.length + this.#watchers.length + this.#listeners.size > 0
    this.#wasRead = false
    return used
  }

  /** The latest contents; empty at first. */
  get contents(): Contents {
    return this.#contents
  }

  /** Publishes new contents. */
  show(contents: Contents, isQuick: boolean): void {
    const isNew = this.#version === 0 || !contents.isAll(this.#contents)
    this.#contents = contents
    this.#isFresh = true
    this.#isQuick = isQuick
    this.#problem = undefined
    for (const { resolve } of this.#readers.splice(0)) resolve(contents)
    if (isNew) this.changes()
  }

  /** The contents have changed. */
  changes(): void {
    this.#version++
    for (const done of [...this.#watchers]) done()
  }

  /** The cluster has published an event. */
  hear(event: ClusterEvent): void {
    if (event.type !== 'LEADER_ELECTED') {
      this.#contents.apply(event)
      this.changes()
    }
    for (const [listener, missed] of this.#listeners) {
      if (this.#succeeds(() => listener(event))) continue
      this.#listeners.delete(listener)
      this.#succeeds(missed)
    }
  }

  /** Events were lost, and the contents have been read again since. Or the masters are out of reach. */
  missedEvents(): void {
    for (const missed of this.#listeners.values()) this.#succeeds(missed)
  }

  /** Listeners run in the turn of the feed, which serves all other readers too. */
  #succeeds(callback: () => void): boolean {
    try {
      callback()
      return true
    } catch (error) {
      this.#fault(error)
      return false
    }
  }

  /** Whether readers are refused. */
  get hasFailed(): boolean {
    return this.#problem !== undefined
  }

  /** No master answers, so the contents may be wrong. */
  fail(problem: CallRefused): void {
    this.#problem = problem
    for (const { reject } of this.#readers.splice(0)) reject(problem)
  }

  /** There has been no reader for a while. */
  forget(): void {
    this.#contents = new Contents()
    this.#isFresh = false
    this.#problem = undefined
  }
}
