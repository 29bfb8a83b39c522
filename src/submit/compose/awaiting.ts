/** Waits for a service that a setup step needs, as long as it may still come up. */
import { setTimeout as pause } from 'node:timers/promises'
import {
  RetryService,
  type ServiceFailure,
  type ServiceState,
} from '../../../protocol/work/index.ts'
import { CommandError } from '../../base/command-error.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import type { Application } from '../../workloads/import/compose/application/index.ts'
import { advisedName, callScheduler, describeService, listInstances } from '../client.ts'

const LOOK_MS = 250
/** A program may fail for a while, until what it needs has come up. Both must be reached. */
const FAILURES_MAX = 3
const FAILING_SECONDS = 60
/** An unhealthy instance is not restarted, and a database may need minutes for its first start. */
const UNHEALTHY_MS = 300_000

export interface Clock {
  now(): number
  pause(ms: number): Promise<unknown>
}

export const systemClock: Clock = { now: () => performance.now(), pause }

/** What the command has seen of a service. */
interface Watch {
  /** The tasks that had failed before. The user may have removed the cause since. */
  readonly earlier: ReadonlySet<string>
  readonly failures: Map<string, ServiceFailure>
  unhealthySinceMs?: number | undefined
}

/**
 * @param held what cannot be applied before the service is ready
 * @param isUpdated whether the command has just given it a new version
 * @throws CommandError START_FAILED if it does not come up, or one that it waits for
 */
export async function awaitService(
  client: ClusterClient,
  { documents, needs, needsStarted }: Pick<Application, 'documents' | 'needs' | 'needsStarted'>,
  {
    job,
    name,
    held,
    isUpdated,
  }: { job: string; name: string; held: readonly string[]; isUpdated: boolean },
  terminal: Pick<Terminal, 'note'>,
  clock: Clock,
): Promise<void> {
  const watches = new Map<string, Watch>()
  const giveUp = (name: string, problem: string): never => {
    const full = advisedName(client, name)
    throw new CommandError(
      'START_FAILED',
      `service ${name} ${problem}\nSo these were not applied: ${held.join(', ')}`,
      `To see why: "meseta service info ${full}" and "meseta service logs ${full} --stderr". Then apply again.`,
    )
  }
  /** Resolves with the service, unless it is ready for the one that needs it. */
  const look = async (by: string, name: string): Promise<ServiceState | undefined> => {
    const { service, failures = [], completed = [] } = await describeService(client, name)
    const { outcome, version } = service
    // The former version may be ready, but the job expects the new one.
    if (by === job && isUpdated && outcome !== undefined && outcome.version > version)
      giveUp(name, `has gone back to version ${version}: ${outcome.reason}`)
    const isStartEnough = needsStarted.get(by)?.includes(name) ?? false
    const useless = isStartEnough ? 0 : completed.filter((each) => each.never_healthy).length
    if (isReady(service, isStartEnough, useless)) {
      watches.delete(name)
      return undefined
    }
    if (service.state === 'running' && useless >= service.count)
      giveUp(name, 'has exited without passing its health check')
    const watch = watches.get(name) ?? (await beginWatch(client, name, service, failures))
    watches.set(name, watch)
    for (const each of failures)
      if (!watch.earlier.has(each.task_id)) watch.failures.set(each.task_id, each)
    const isSick = service.running > 0 && (await isUnhealthy(client, name))
    watch.unhealthySinceMs = isSick ? (watch.unhealthySinceMs ?? clock.now()) : undefined
    const problem = problemOf(service, watch, clock.now())
    if (problem !== undefined) giveUp(name, problem)
    if (service.reasons?.some(({ code }) => code === 'AWAITS_SERVICES'))
      for (const other of needs.get(name) ?? [])
        if (other in documents.service) await look(name, other)
    return service
  }
  for (const said = new Set<string>(); ; await clock.pause(LOOK_MS)) {
    const service = await look(job, name)
    if (service === undefined) return
    const { reason } = service
    const line = `job ${job} waits for ${name}${reason === undefined ? '' : `: ${reason}`}`
    if (!said.has(line)) terminal.note(line)
    said.add(line)
  }
}

/** @param useless the number of completed instances that do not count */
function isReady(service: ServiceState, isStartEnough: boolean, useless: number): boolean {
  const { available, running, completed = 0, count, state } = service
  const ready = (isStartEnough ? running : available) + completed - useless
  return count === 0 || (ready > 0 && !['updating', 'reverting'].includes(state))
}

async function beginWatch(
  client: ClusterClient,
  name: string,
  { keeps_failing }: ServiceState,
  failures: readonly ServiceFailure[],
): Promise<Watch> {
  // Its next attempt could be minutes away.
  if (keeps_failing) await callScheduler(client, RetryService, { retry_service: { name } })
  return { earlier: new Set(failures.map(({ task_id }) => task_id)), failures: new Map() }
}

async function isUnhealthy(client: ClusterClient, name: string): Promise<boolean> {
  return (await listInstances(client, name)).some(({ healthy }) => healthy === false)
}

/** Why further waiting is useless; undefined if it is not. */
function problemOf(
  { state, running, reason, failed = 0, count }: ServiceState,
  { failures, unhealthySinceMs }: Watch,
  nowMs: number,
): string | undefined {
  if (failed >= count) return `stays ended: ${reason}`
  for (const all of Map.groupBy([...failures.values()], ({ index }) => index).values()) {
    const first = all[0]!
    const last = all.at(-1)!
    if (all.length >= FAILURES_MAX && last.ended - first.ended >= FAILING_SECONDS)
      return `keeps failing: ${last.reason}`
  }
  const why = reason === undefined ? '' : `: ${reason}`
  if (nowMs - (unhealthySinceMs ?? nowMs) >= UNHEALTHY_MS)
    return `has been unhealthy for ${UNHEALTHY_MS / 60_000} minutes${why}`
  return state === 'paused' && running === 0 ? `is paused${why}` : undefined
}
