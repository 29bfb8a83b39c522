/**
 * Waits for the instances of a service during a restore. A health check may need the very data that is
 * missing, or data that the backup lacks, so no restore depends on one.
 */

import { setTimeout as pause } from 'node:timers/promises'
import type { WorkTask } from '../../../../protocol/work/index.ts'
import { CommandError } from '../../../base/command-error.ts'
import { poll, realTime } from '../../../base/time.ts'
import { describeService, listInstances } from '../../../submit/client.ts'
import type { Restorer } from './open-restore.ts'

/** An instance may have to pull its image first. */
export const startMs = 600_000
/** How long restored files get to show that their service cannot start on them. */
const trialMs = 30_000
const lookMs = 250

/** Undefined stands for any instance. */
type Indexes = ReadonlyArray<number | undefined>

function allAre(instances: readonly WorkTask[], indexes: Indexes, states: readonly string[]) {
  return indexes.every((index) =>
    instances.some((each) => each.index === (index ?? each.index) && states.includes(each.state)),
  )
}

export async function areAvailable({ client, service }: Restorer, indexes: Indexes) {
  return allAre(await listInstances(client, service), indexes, ['available'])
}

/**
 * Resolves with whether they are available. Otherwise they have run for `patienceMs` without that.
 * @param isOnTrial they have just got other data, so failures are about that
 */
export async function awaitInstances(
  restorer: Restorer,
  indexes: Indexes,
  { patienceMs, isOnTrial = false }: { readonly patienceMs: number; readonly isOnTrial?: boolean },
): Promise<boolean> {
  const { client, service, signal, note } = restorer
  const beginMs = performance.now()
  let [runningMs, noted] = [beginMs, '']
  for (; ; await pause(lookMs, undefined, { signal })) {
    const instances = await listInstances(client, service)
    if (allAre(instances, indexes, ['available'])) return true
    const nowMs = performance.now()
    const areRunning = allAre(instances, indexes, ['available', 'running'])
    if (areRunning && nowMs - runningMs >= patienceMs) return false
    if (!areRunning) runningMs = nowMs
    const { reason, isFailing } = await explain(restorer, indexes)
    if (isFailing && isOnTrial)
      throw new CommandError('NOT_RUNNING', `it does not start: ${reason}`)
    if (!areRunning && nowMs - beginMs > startMs)
      throw new CommandError('NOT_RUNNING', `it is not running: ${reason}`)
    // A restart takes a moment, and is not worth a word.
    if (nowMs - beginMs < 3000 || reason === noted) continue
    noted = reason
    note(`waiting for ${service}: ${reason}`)
  }
}

/** @throws CommandError if instances that have worked before keep failing on their new files */
export async function watchTrial(restorer: Restorer, indexes: Indexes): Promise<void> {
  const { client, service, signal, note } = restorer
  const schedule = {
    everyMs: lookMs,
    forMs: trialMs,
    signal,
    until: (why?: string) => why === undefined,
  }
  const obstacle = await poll(realTime, schedule, async () => {
    if (allAre(await listInstances(client, service), indexes, ['available'])) return undefined
    const { reason, isFailing } = await explain(restorer, indexes)
    if (isFailing)
      throw new CommandError('NOT_RUNNING', `it does not start on the restored files: ${reason}`)
    return reason
  })
  if (obstacle !== undefined) note(`warning: ${service} is not available yet: ${obstacle}`)
}

/** The new data stays, because a health check may ask for something that the backup lacks. */
export async function warnIfUnhealthy(
  restorer: Restorer,
  indexes: Indexes,
  intervalMs: number,
): Promise<void> {
  const { client, service, signal, note } = restorer
  // Until the next check, its result is about the former data.
  await pause(Math.min(intervalMs + 1000, trialMs), undefined, { signal }).catch(() => {})
  const isSettled = await poll(realTime, { everyMs: lookMs, forMs: trialMs }, async () => {
    if (signal.aborted) return true
    const ours = (await listInstances(client, service)).filter((each) =>
      indexes.some((index) => each.index === (index ?? each.index)),
    )
    return ours.length > 0 && ours.every(({ healthy }) => healthy)
  })
  if (!isSettled)
    note(
      `warning: ${service} has the restored data, but does not pass its health check, so it gets no traffic. "meseta service info ${service}" says why`,
    )
}

async function explain({ client, service }: Restorer, indexes: Indexes) {
  const { reasons = [], keeps_failing, count } = (await describeService(client, service)).service
  if (count === 0) throw new CommandError('CONFLICT', 'its count is 0', 'Scale it up first.')
  const causes = reasons.filter(({ code }) => code !== 'DATA_UNRESTORED')
  const isOurs = causes.some(
    ({ code, index }) =>
      code === 'INSTANCE_FAILED' && indexes.some((each) => (each ?? index) === index),
  )
  const reason = causes.map(({ message }) => message).join('; ') || 'it is starting'
  return { reason, isFailing: keeps_failing === true && isOurs }
}
