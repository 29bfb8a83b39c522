/** Follows one run of a pool, and reports the start and the end of each task with what it has written. */
import { posix } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { ListFiles } from '../../../protocol/operator/index.ts'
import { GetRun, type RunState, type RunTask } from '../../../protocol/work/index.ts'
import { codeOf } from '../../base/command-error.ts'
import { realTime, sleepUnless } from '../../base/time.ts'
import { forEachAtOnce } from '../../cluster/at-once.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { followCall } from '../../cluster/sandbox.ts'
import { readParts } from '../../sandbox/sandbox-file.ts'
import { hasEnded } from '../../workloads/run-result.ts'
import { callScheduler } from '../client.ts'
import { listRunTasks, passing, type RunId } from '../runs.ts'
import { findSandbox } from '../sandboxes.ts'
import { NO_PYTHON, poolFiles, problemOf, type RunEvent, type TaskEnd } from './messages.ts'

/** The scheduler reports an end at once. A start shows only at the next look. */
const LOOK_MS = 100
const LOOK_MS_PER_RUN = 10
const IDLE_LOOK_MS = 1000
/** After a list of tasks, so that a large array does not keep the scheduler busy. */
const PAUSE_MS_PER_TASK = 0.5
const TASKS_AT_ONCE = 8
/** An agent that restarts is back within this time. */
export const LOST_MS = 30_000
/** Of each stream of a task. */
const OUTPUT_BYTES_MAX = 1_000_000

/** What the followers of a pool share. */
export interface Surroundings {
  readonly client: ClusterClient
  readonly retries: number
  /** Number of runs that are being followed. */
  following: number
  /** The agent has been silent for LOST_MS. */
  isLost(agentId: string): boolean
}

export interface FollowedRun {
  readonly id: RunId
  readonly count: number
  /** The tasks that the pool has stopped. */
  readonly stopped: ReadonlySet<number>
  /** Aborts when the pool no longer needs the run. */
  readonly signal: AbortSignal
  stop(indexes: readonly number[]): void
  emit(event: RunEvent): Promise<void>
}

const nothingRead = { has_begun: false, stdout: new Uint8Array(), stderr: new Uint8Array() }

export class Follower {
  readonly #pool: Surroundings
  readonly #run: FollowedRun
  /** The tasks whose end is not reported yet. */
  readonly #open: Set<number>
  readonly #started = new Set<number>()
  /** Since when the files of a task cannot be read (monotonic). */
  readonly #unreadableMs = new Map<number, number>()
  #tasks: readonly RunTask[] = []
  #listedFor = ''
  #reason = ''

  constructor(pool: Surroundings, run: FollowedRun) {
    this.#pool = pool
    this.#run = run
    this.#open = new Set(Array(run.count).keys())
  }

  /** Resolves when each task is reported. It waits for a scheduler without limit. */
  async follow(): Promise<void> {
    const { signal } = this.#run
    let run: RunState | undefined
    while (this.#open.size > 0 && !signal.aborted) {
      let pauseMs = 0
      try {
        run = await this.#nextState(run)
        pauseMs = await this.#report(run)
      } catch (error) {
        if (codeOf(error) === 'NOT_FOUND')
          return this.#endUnlisted([...this.#open], 'its job was removed')
        if (!passing.includes(codeOf(error))) throw error
        if (codeOf(error) === 'NO_SCHEDULER') await this.#waits(problemOf(error))
        pauseMs = IDLE_LOOK_MS
      }
      if (pauseMs > 0 && this.#open.size > 0) await sleepUnless(signal, realTime, pauseMs)
    }
  }

  async #nextState(last: RunState | undefined): Promise<RunState> {
    const { finished = 0, failed = 0, stopped = 0, waiting = 0 } = last?.progress ?? {}
    const lookMs = (waiting > 0 ? LOOK_MS : IDLE_LOOK_MS) + LOOK_MS_PER_RUN * this.#pool.following
    // The command's requests have a time-out of a few seconds.
    const wait_ms = last === undefined ? 0 : Math.min(lookMs, 2 * IDLE_LOOK_MS)
    const get_run = { ...this.#run.id, wait_ms, ended_tasks: finished + failed + stopped }
    return (await callScheduler(this.#pool.client, GetRun, { get_run })).get_run.run
  }

  /** Resolves with the pause before the next look. */
  async #report(run: RunState): Promise<number> {
    const { progress, reasons = [] } = run
    const [{ code = '', message = '' } = {}] = run.state === 'finished' ? [] : reasons
    await this.#waits({ code, message })
    const news = JSON.stringify([run.state, progress, run.failures, run.preemptions, code])
    const isNew = news !== this.#listedFor
    if (isNew) this.#tasks = await listRunTasks(this.#pool.client, this.#run.id)
    this.#listedFor = news
    const tasks = this.#tasks.filter(({ index }) => this.#open.has(index))
    const indexes = tasks.map(({ index }) => index).filter((index) => !this.#started.has(index))
    for (const index of indexes) this.#started.add(index)
    if (indexes.length > 0) await this.#run.emit({ type: 'started', indexes })
    await forEachAtOnce(tasks, TASKS_AT_ONCE, (task) => this.#endIfOver(task))
    // A task that was stopped before its start is not listed.
    const unlisted = [...this.#open].filter((index) => !this.#started.has(index))
    const isOver = hasEnded(run) || (progress.waiting === 0 && (progress.stopped ?? 0) > 0)
    const stopped = unlisted.filter((index) => isOver || this.#run.stopped.has(index))
    await this.#endUnlisted(stopped, run.reason ?? 'it had not started')
    return hasEnded(run) ? IDLE_LOOK_MS : isNew ? PAUSE_MS_PER_TASK * this.#tasks.length : 0
  }

  async #waits({ code, message }: { code: string; message: string }): Promise<void> {
    if (message === this.#reason) return
    this.#reason = message
    await this.#run.emit({ type: 'waiting', code, message })
  }

  async #endIfOver(task: RunTask): Promise<void> {
    const { index, hostname: host, exit_code = null, out_of_memory = false } = task
    let state = this.#stateOf(task)
    if (state === undefined) return
    let reason = task.reason ?? (state === 'lost' ? `${host} does not answer` : 'by its run')
    let read: Pick<TaskEnd, keyof typeof nothingRead> = nothingRead
    try {
      if (state !== 'lost') read = await this.#readSandbox(task)
    } catch (error) {
      if (codeOf(error) === 'DENIED') throw error
      const sinceMs = this.#unreadableMs.getOrInsert(index, performance.now())
      if (state === 'finished' && performance.now() - sinceMs < LOST_MS) return
      if (state === 'finished') [state, reason] = ['lost', problemOf(error).message]
    }
    if (task.state === 'waiting' || task.state === 'running') this.#run.stop([index])
    await this.#end(index, { state, host, reason, exit_code, out_of_memory, ...read })
  }

  /** Undefined while the scheduler may still get it done. */
  #stateOf(task: RunTask): TaskEnd['state'] | undefined {
    const { state, reason, exit_code, failures, agent_id = '' } = task
    switch (state) {
      case 'running':
        // A job waits for such a host without limit, because its tasks must not run twice.
        return reason !== undefined || this.#pool.isLost(agent_id) ? 'lost' : undefined
      case 'waiting':
        // Another attempt would only delay the same error.
        return task.out_of_memory || exit_code === NO_PYTHON ? 'failed' : undefined
      case 'failed':
        // The scheduler leaves retries unused only if the outcome is unknown.
        return failures <= this.#pool.retries ? 'lost' : 'failed'
      default:
        return state
    }
  }

  async #readSandbox(task: RunTask): Promise<Pick<TaskEnd, keyof typeof nothingRead>> {
    const { client } = this.#pool
    const { index } = task
    const { agentId, path } = await findSandbox(client, task)
    const { list_files } = await client.agent(agentId, ListFiles, { list_files: { path } })
    const sizes = new Map(
      list_files.file_infos?.map((file) => [posix.basename(file.path), file.size ?? 0]),
    )
    const partsOf = (name: string, offset: number) =>
      readParts(followCall({ client, agentId }), { path: `${path}/${name}`, offset })
    const outputOf = async (name: string): Promise<Uint8Array> => {
      const size = sizes.get(name) ?? 0
      if (size === 0) return new Uint8Array()
      const offset = Math.max(0, size - OUTPUT_BYTES_MAX)
      const note =
        offset > 0 ? `[the pool leaves out the first ${offset} bytes of this task]\n` : ''
      return Buffer.concat([Buffer.from(note), await buffer(partsOf(name, offset))])
    }
    let offset = 0
    for await (const data of sizes.get(poolFiles.results) ? partsOf(poolFiles.results, 0) : []) {
      this.#run.signal.throwIfAborted()
      await this.#run.emit({ type: 'results', index, offset, data })
      offset += data.length
    }
    const [stdout, stderr] = await Promise.all([outputOf('stdout'), outputOf('stderr')])
    return { has_begun: sizes.has(poolFiles.results), stdout, stderr }
  }

  async #endUnlisted(indexes: readonly number[], reason: string): Promise<void> {
    const end = { host: '', reason, exit_code: null, out_of_memory: false, ...nothingRead }
    for (const index of indexes) await this.#end(index, { state: 'stopped', ...end })
  }

  #end(index: number, end: TaskEnd): Promise<void> {
    this.#open.delete(index)
    return this.#run.emit({ type: 'ended', index, ...end })
  }
}
