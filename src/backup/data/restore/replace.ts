/** Replaces the data of one service by parts of a backup: all of them, or none. */
import { CommandError, codeOf } from '../../../base/command-error.ts'
import { defined } from '../../../base/defined.ts'
import { describeService, listInstances } from '../../../submit/client.ts'
import type { ServiceDocument } from '../../../workloads/spec.ts'
import { findCommand, restoreDump } from '../dump.ts'
import type { Frames, SavedData, Subject } from '../part.ts'
import { restoreServiceState } from '../state.ts'
import { type Rename, restoreStorage } from '../storage.ts'
import { markRestore, unfinishedRestore } from '../unrestored.ts'
import { areAvailable, awaitInstances, startMs, warnIfUnhealthy, watchTrial } from './instances.ts'
import { OpenRestore, type Restorer } from './open-restore.ts'
import { hasLostQuorum } from './quorum.ts'

/** An instance whose health check may need the data gets this long to pass it anyway. */
const patienceMs = 15_000

/** One part of a backup, and the instance that gets it. */
export interface Step extends Subject, Restorer {
  readonly name: string
  readonly saved: SavedData
  readonly frames: Frames
  readonly rename?: Rename | undefined
}

/** How much of its data the service has lost. After `all`, it has nothing that is worth keeping. */
export type Loss = 'none' | 'some' | 'all'

/** @param steps of one service */
export async function replaceData(steps: readonly Step[], loss: Loss): Promise<void> {
  const isLost = loss === 'all'
  const first = steps[0] as Step
  const { client, service, saved, note } = first
  const described = await describeService(client, service)
  const document = described.document as ServiceDocument
  const indexes = steps.flatMap(({ index }) => index ?? [])
  const working = (await listInstances(client, service))
    .filter(
      ({ index, state }) =>
        state === 'available' && (indexes.length === 0 || indexes.includes(index)),
    )
    .map(({ index }) => index)
  if (saved.source !== 'storage') await prepareLoad(steps, described.service.count, document, loss)
  const replicas = saved.source === 'state' ? (document.state_replicas ?? 0) : 0
  const empty = !isLost && (await hasLostQuorum(first, replicas))
  const restore = await OpenRestore.start(first, {
    source: saved.source,
    ...(empty && { empty }),
    ...defined({ indexes: indexes.length > 0 ? indexes : undefined }),
  })
  if (empty && restore === undefined)
    throw new CommandError(
      'CONFLICT',
      'its state has lost most of its replicas, and the scheduler is too old to start a new one',
      `Upgrade the servers first. Or scale ${service} to 0, wipe it, scale it up, and repeat this command.`,
    )
  if (empty)
    note(
      `${service} has lost most replicas of its state, so its instances start empty. All files of their volume "data" become replaced data, also those beside the state`,
    )
  if (restore === undefined)
    note(
      `${service}: warning: it is restored in place, with no way back: the scheduler runs an older release`,
    )
  const awaited = empty ? [...Array(replicas).keys()] : isLost ? [] : working
  const work = () =>
    saved.source === 'storage'
      ? replaceFiles(steps, restore, document, awaited)
      : load(steps, restore, document, awaited)
  await (restore?.run(work, isLost) ?? work())
  for (const step of steps) await markRestore(step, 'done')
  if (saved.source === 'dump' && document.health !== undefined)
    await warnIfUnhealthy(
      first,
      steps.map(({ index }) => index),
      document.health.interval * 1000,
    )
}

/** Fails before any instance stops, if it can tell that the load would. */
async function prepareLoad(
  steps: readonly Step[],
  count: number,
  { state_replicas = 1 }: ServiceDocument,
  loss: Loss,
): Promise<void> {
  const first = steps[0] as Step
  if (count === 0) throw new CommandError('CONFLICT', 'its count is 0', 'Scale it up first.')
  const replicas = Array.from({ length: Math.min(state_replicas, count) }, (_, index) => index)
  const indexes = first.saved.source === 'state' ? replicas : steps.map(({ index }) => index)
  // Their first start gives them volumes.
  if (loss !== 'none') await awaitInstances(first, indexes, { patienceMs: 0 })
  for (const step of first.saved.source === 'dump' ? steps : [])
    await findCommand(step, 'restore').catch((error) => {
      if (codeOf(error) !== 'NOT_RUNNING') throw error
    })
}

async function replaceFiles(
  steps: readonly Step[],
  restore: OpenRestore | undefined,
  document: ServiceDocument,
  working: readonly number[],
): Promise<void> {
  for (const step of steps) {
    step.note(`restoring ${step.name}`)
    const notes = await restoreStorage(step, step.frames, {
      document,
      restore: restore?.id,
      rename: step.rename,
    })
    for (const line of notes) step.note(`${step.name}: ${line}`)
  }
  if (restore === undefined) return
  await restore.switch()
  if (working.length > 0) await watchTrial(steps[0] as Step, working)
}

async function load(
  steps: readonly Step[],
  restore: OpenRestore | undefined,
  { backup, health, state_replicas }: ServiceDocument,
  working: readonly number[],
): Promise<void> {
  const first = steps[0] as Step
  const isState = first.saved.source === 'state'
  if (restore !== undefined) first.note(`setting the data of ${first.service} aside`)
  const inPlace = restore === undefined || (await restore.switch()).in_place === true
  // A state needs most of its replicas.
  const replicas = working.filter((index) => isState && index < (state_replicas ?? 0))
  const indexes = [...steps.map(({ index }) => index), ...replicas]
  const hasWorked = steps.every(({ index }) => working.includes(index ?? working[0] ?? -1))
  const willWork = isState || (hasWorked && !backup?.empty)
  const isAvailable = await awaitInstances(first, indexes, {
    patienceMs: willWork ? startMs : patienceMs,
    isOnTrial: !inPlace,
  })
  await restore?.load()
  for (const step of steps) {
    step.note(`restoring ${step.name}`)
    if (inPlace && (await unfinishedRestore(step)) === undefined)
      await markRestore(step, 'replacing')
    const attempt = () => (isState ? restoreServiceState : restoreDump)(step, step.frames)
    await attempt().catch(async (error) => {
      if (isAvailable || codeOf(error) !== 'COMMAND_FAILED' || !health) throw error
      // Its server may only have been slow to start.
      const rest = { patienceMs: health.grace * 1000 - patienceMs, isOnTrial: true }
      if (await areAvailable(step, [step.index])) throw error
      if (!(await awaitInstances(step, [step.index], rest).catch(() => false))) throw error
      await attempt()
    })
  }
}
