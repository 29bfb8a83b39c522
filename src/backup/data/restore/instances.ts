/** Watches the instances of a service during a restore. */
import type { WorkTask } from '../../../../protocol/work/index.ts'
import { CommandError } from '../../../base/command-error.ts'
import { poll, sleepUnless } from '../../../base/time.ts'
import { describeService, listInstances } from '../../../submit/client.ts'
import { volumesInLimit } from '../../../submit/unused-volumes.ts'
import type { Restorer } from './ports.ts'
import { BRIEF_MS, START_MS, TRIAL_MS } from './readiness.ts'

const LOOK_MS = 250
/** A restart takes a moment, and is not worth a word. */
const QUIET_MS = 3000

/** Undefined stands for any instance. */
type Indexes = ReadonlyArray<number | undefined>

type Progress = 'running' | 'ready' | 'ended'

/** A task that has been waited for. */
export interface Server {
  readonly taskId: string
  /** It is available, or passes its health check. Otherwise it has run for long enough without that. */
  readonly isReady: boolean
}

export interface Wait {
  /** @param wasEnded a health check has ended one of the tasks that this watch has seen */
  patienceMs(wasEnded: boolean): number
  /** They have just got other data, so failures are about that. */
  readonly isOnTrial: boolean
  /** For a user who wonders about a long wait. */
  hint?(patienceMs: number): string
}

/** It remembers since when each task has run, from one wait to the next. */
export class InstanceWatch {
  readonly #restorer: Restorer
  /** Monotonic, by task id. */
  readonly #runningSinceMs = new Map<string, number>()

  constructor(restorer: Restorer) {
    this.#restorer = restorer
  }

  ranMs(taskId: string): number {
    const nowMs = this.#restorer.clock.monotonic()
    return nowMs - (this.#runningSinceMs.get(taskId) ?? nowMs)
  }

  /** Resolves with the first one when each is ready, or has run for its patience. */
  async awaitServers(indexes: Indexes, wait: Wait): Promise<Server> {
    const { client, clock, service, signal, note } = this.#restorer
    const beginMs = clock.monotonic()
    let noted = ''
    let hinted = ''
    let wasEnded = false
    const first = await poll(clock, { everyMs: LOOK_MS, signal }, async () => {
      const servers = await this.#look(indexes)
      const patienceMs = wait.patienceMs(wasEnded)
      const isDue = (server?: Server) =>
        server !== undefined && (server.isReady || this.ranMs(server.taskId) >= patienceMs)
      if (servers.every(isDue)) return servers[0]
      const { reason, isFailing, isAtLimit, unhealthy } = await explain(this.#restorer, indexes)
      wasEnded ||= unhealthy.some((taskId) => this.#runningSinceMs.has(taskId))
      if (isFailing && wait.isOnTrial)
        throw new CommandError('NOT_RUNNING', `it does not start: ${reason}`)
      const nowMs = clock.monotonic()
      const areRunning = !servers.includes(undefined)
      if (!areRunning && nowMs - beginMs > START_MS)
        throw new CommandError('NOT_RUNNING', `it is not running: ${reason}`)
      if (nowMs - beginMs < QUIET_MS) return undefined
      if (reason !== noted) note(`waiting for ${service}: ${reason}`)
      const volumes = reason !== noted && isAtLimit && (await volumesInLimit(client, service))
      if (volumes) note(volumes)
      noted = reason
      const isLong = areRunning && nowMs - beginMs > BRIEF_MS && patienceMs > BRIEF_MS
      const hint = (isLong && wait.hint?.(patienceMs)) || hinted
      if (hint !== hinted) note(hint)
      hinted = hint
      return undefined
    })
    return first as Server
  }

  /** Resolves as soon as this task is ready or has ended, or after `forMs`. */
  awaitReady(taskId: string, forMs: number): Promise<Progress> {
    const { client, clock, service, signal } = this.#restorer
    const until = (state: Progress) => state !== 'running'
    return poll(clock, { everyMs: LOOK_MS, forMs, signal, until }, async (): Promise<Progress> => {
      const task = (await listInstances(client, service)).find(({ task_id }) => task_id === taskId)
      if (task === undefined) return 'ended'
      return this.#isReady(task) ? 'ready' : 'running'
    })
  }

  /** Undefined for an index without a running task. */
  async #look(indexes: Indexes): Promise<Array<Server | undefined>> {
    const { client, clock, service } = this.#restorer
    const running = (await listInstances(client, service)).filter(
      ({ state }) => state === 'running' || state === 'available',
    )
    for (const { task_id } of running)
      if (!this.#runningSinceMs.has(task_id)) this.#runningSinceMs.set(task_id, clock.monotonic())
    return indexes.map((index) => {
      const own = running.filter((each) => each.index === (index ?? each.index))
      const task =
        own.find(({ state }) => state === 'available') ??
        own.find((each) => this.#isReady(each)) ??
        own[0]
      return task && { taskId: task.task_id, isReady: this.#isReady(task) }
    })
  }

  /** `healthy_after` may be long, and is about updates. */
  #isReady({ task_id, state, healthy }: WorkTask): boolean {
    const isHealthy = state === 'running' && healthy === true
    return state === 'available' || (isHealthy && this.ranMs(task_id) >= BRIEF_MS)
  }
}

/** @throws CommandError if instances that have worked before keep failing on their new files */
export async function watchTrial(restorer: Restorer, indexes: readonly number[]): Promise<void> {
  const { client, clock, service, signal, note } = restorer
  const until = (obstacle?: string) => obstacle === undefined
  const obstacle = await poll(
    clock,
    { everyMs: LOOK_MS, forMs: TRIAL_MS, signal, until },
    async () => {
      const available = (await listInstances(client, service)).filter(
        ({ state }) => state === 'available',
      )
      if (indexes.every((index) => available.some((each) => each.index === index))) return undefined
      const { reason, isFailing } = await explain(restorer, indexes)
      if (isFailing)
        throw new CommandError('NOT_RUNNING', `it does not start on the restored files: ${reason}`)
      return reason
    },
  )
  if (obstacle !== undefined) note(`warning: ${service} is not available yet: ${obstacle}`)
}

/** The new data stays, because a health check may ask for something that the backup lacks. */
export async function warnIfUnhealthy(
  { client, clock, service, signal, note }: Restorer,
  indexes: Indexes,
  intervalMs: number,
): Promise<void> {
  // Until the next check, its result is about the former data.
  await sleepUnless(signal, clock, Math.min(intervalMs + 1000, TRIAL_MS))
  const isSettled = await poll(clock, { everyMs: LOOK_MS, forMs: TRIAL_MS }, async () => {
    if (signal.aborted) return true
    const ours = (await listInstances(client, service)).filter((each) =>
      indexes.some((index) => each.index === (index ?? each.index)),
    )
    return ours.length > 0 && ours.every(({ healthy }) => healthy)
  })
  if (!isSettled)
    note(
      `warning: ${service} has the restored data, but does not pass its health check, so it gets no traffic. "meseta service info ${service}" says why. Check its data before you discard any`,
    )
}

async function explain({ client, service }: Restorer, indexes: Indexes) {
  const { service: state, failures = [] } = await describeService(client, service)
  const { reasons = [], keeps_failing, count } = state
  if (count === 0) throw new CommandError('CONFLICT', 'its count is 0', 'Scale it up first.')
  const isOurs = (index?: number) => indexes.some((each) => (each ?? index) === index)
  const causes = reasons.filter(({ code }) => code !== 'DATA_UNRESTORED')
  const hasFailed = causes.some(({ code, index }) => code === 'INSTANCE_FAILED' && isOurs(index))
  return {
    reason: causes.map(({ message }) => message).join('; ') || 'it is starting',
    isAtLimit: causes.some(({ code }) => code === 'QUOTA_REACHED'),
    isFailing: keeps_failing === true && hasFailed,
    /** The ids of the tasks that their health checks have ended. */
    unhealthy: failures.flatMap((each) =>
      each.unhealthy && isOurs(each.index) ? each.task_id : [],
    ),
  }
}
