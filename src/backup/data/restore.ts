/**
 * Gives services their data from a backup. Data that still exists is newer, and stays unless it is forced.
 *
 * A state or a dump needs a running service, which therefore starts on empty volumes. Those look like
 * data that exists. So the scheduler marks the unfinished parts, and a repeated command goes on with them.
 */
import { setTimeout as pause } from 'node:timers/promises'
import { CommandError, codeOf } from '../../base/command-error.ts'
import { describeService, listInstances } from '../../submit/client.ts'
import type { Part } from '../file.ts'
import type { Cluster } from '../parts.ts'
import { checkSection, readSection } from '../sections.ts'
import { restoreDump } from './dump.ts'
import { survey } from './losses.ts'
import { type SavedData, type Subject, serviceData } from './part.ts'
import { restoreServiceState } from './state.ts'
import { restoreStorage } from './storage.ts'
import { markRestore, unfinishedRestore } from './unrestored.ts'

/** An instance may have to pull its image first. */
const startMs = 600_000
const lookMs = 1000
/** A day later, a service may have new data of value, which only --force replaces. */
const resumeMs = 24 * 3_600_000
const restorers = { storage: restoreStorage, state: restoreServiceState, dump: restoreDump }

export interface DataRestore
  extends Pick<Cluster, 'client' | 'terminal'>,
    Pick<Subject, 'options' | 'signal'> {
  /** Of the backup file. */
  readonly descriptor: number
  readonly force: boolean
}

interface Step extends Subject {
  readonly name: string
  readonly saved: SavedData
}

/** A part that fails does not hold up the others. Resolves with the names of those that failed. */
export async function restoreData(parts: readonly Part[], restore: DataRestore): Promise<string[]> {
  const { options, client, signal, terminal, descriptor } = restore
  const failed: string[] = []
  const forEach = async (steps: readonly Step[], act: (step: Step) => Promise<void>) => {
    for (const step of steps.filter(({ name }) => !failed.includes(name))) {
      signal.throwIfAborted()
      await act(step).catch(({ message, advice = '' }: CommandError) => {
        signal.throwIfAborted()
        failed.push(step.name)
        terminal.note(`could not restore ${step.name}: ${message}\n${advice}`.trim())
      })
    }
  }
  const all = parts.map(({ name, content }): Step => {
    const saved = content as SavedData
    return { options, client, signal, name, saved, service: saved.service, index: saved.index }
  })

  const due: Step[] = []
  await forEach(all, async (step) => {
    const obstacle = await reasonToKeep(step)
    const unfinished = await unfinishedRestore(step)
    const resumes = Date.now() - (unfinished?.lost ?? 0) * 1000 < resumeMs
    if (obstacle !== undefined && !restore.force && !resumes) {
      if (unfinished === undefined) return terminal.out(`left out ${step.name}: ${obstacle}\n`)
      throw new CommandError('CONFLICT', `an earlier restore has not finished, but ${obstacle}`)
    }
    terminal.note(`checking ${step.name}`)
    await checkSection(descriptor, step.saved.section)
    due.push(step)
    if (obstacle === undefined) await markRestore(step, 'lost')
  })

  const load = async (step: Step): Promise<void> => {
    const { name, saved } = step
    if (saved.source !== 'storage') await awaitInstances(step, terminal.note)
    terminal.note(`restoring ${name}`)
    if ((await unfinishedRestore(step)) === undefined) await markRestore(step, 'replacing')
    await restorers[saved.source](step, () => readSection(descriptor, saved.section))
    await markRestore(step, 'done')
    terminal.out(`restored ${name}: ${serviceData.describe(saved)}\n`)
  }
  // Storage comes first, because the other services may mount it. Those then start all at once,
  // because they may wait for each other.
  const ofStorage = due.filter(({ saved }) => saved.source === 'storage')
  const others = due.filter((step) => !ofStorage.includes(step))
  await forEach(ofStorage, load)
  await forEach(others, forgetLostVolumes)
  await forEach(others, load)
  return failed
}

async function reasonToKeep(subject: Subject): Promise<string | undefined> {
  const { hasStorage, lost, present } = await survey(subject)
  const force = `To replace it, add: ${subject.service} --force`
  if (!hasStorage) return `it keeps its data outside the cluster's storage. ${force}`
  if (present.length === 0) return undefined
  const hosts = [...new Set(present.map(({ hostname }) => hostname))].join(', ')
  return `it has ${lost.length > 0 ? 'a part of its data' : 'data'} on ${hosts}. ${force}`
}

async function forgetLostVolumes(subject: Subject): Promise<void> {
  // The scheduler refuses until it has heard that the tasks of a gone agent have ended.
  for (const { forget } of (await survey(subject)).lost)
    await retry(subject, ['INVALID_MESSAGE', 'CONFLICT'], forget)
}

async function awaitInstances(subject: Subject, note: (line: string) => void): Promise<void> {
  const { client, service: name, index } = subject
  let lastReason: string | undefined
  await retry(subject, ['NOT_RUNNING'], async () => {
    const isUp = (await listInstances(client, name)).some(
      (each) => each.index === (index ?? each.index) && each.state === 'available',
    )
    if (isUp) return
    const { count, reasons = [] } = (await describeService(client, name)).service
    const causes = reasons.filter(({ code }) => code !== 'DATA_UNRESTORED')
    const reason = causes.map(({ message }) => message).join('; ') || 'it is starting'
    if (count === 0) throw new CommandError('CONFLICT', 'its count is 0', 'Scale it up first.')
    if (reason !== lastReason) note(`waiting for ${name}: ${reason}`)
    lastReason = reason
    throw new CommandError('NOT_RUNNING', `it is not available: ${reason}`)
  })
}

async function retry(
  { signal }: Subject,
  codes: readonly string[],
  attempt: () => Promise<unknown>,
): Promise<unknown> {
  for (const untilMs = performance.now() + startMs; ; await pause(lookMs, undefined, { signal })) {
    try {
      return await attempt()
    } catch (error) {
      if (!codes.includes(codeOf(error)) || performance.now() > untilMs) throw error
    }
  }
}
