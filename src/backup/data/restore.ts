/**
 * Gives services their data from a backup. Data that still exists is newer, and stays unless it is forced.
 *
 * A state or a dump needs a running service, which therefore starts on empty volumes. Those look like
 * data that exists. So the cluster notes the unfinished parts, and a repeated command goes on with them.
 */
import { setTimeout as pause } from 'node:timers/promises'
import { pack, unpack } from '../../../protocol/codec.ts'
import { dataRestoreRecord, schedulerStateId } from '../../../protocol/restore.ts'
import { GetScheduler } from '../../../protocol/scheduler-identity.ts'
import { FetchVariable } from '../../../protocol/state.ts'
import { CommandError, codeOf } from '../../base/command-error.ts'
import { type Pid, pid } from '../../runtime/index.ts'
import { callScheduler, describeService, listInstances } from '../../submit/client.ts'
import type { Part } from '../file.ts'
import type { Cluster } from '../parts.ts'
import { checkSection, readSection } from '../sections.ts'
import { setVariable } from '../variables.ts'
import { restoreDump } from './dump.ts'
import { survey } from './losses.ts'
import { type SavedData, type Subject, serviceData } from './part.ts'
import { restoreServiceState } from './state.ts'
import { restoreStorage } from './storage.ts'

/** An instance may have to pull its image first. */
const startMs = 600_000
const lookMs = 1000
const restorers = { storage: restoreStorage, state: restoreServiceState, dump: restoreDump }

export interface DataRestore extends Omit<Cluster, 'nodes'>, Pick<Subject, 'options' | 'signal'> {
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

  const unfinished = await readUnfinished(restore)
  const due: Step[] = []
  await forEach(all, async (step) => {
    const obstacle = await reasonToKeep(step)
    if (obstacle !== undefined && !restore.force && !unfinished.has(step.name))
      return terminal.out(`left out ${step.name}: ${obstacle}\n`)
    terminal.note(`checking ${step.name}`)
    await checkSection(descriptor, step.saved.section)
    due.push(step)
    if (obstacle === undefined) unfinished.add(step.name)
  })
  await writeUnfinished(restore, unfinished)

  const load = async (step: Step): Promise<void> => {
    const { name, saved } = step
    if (saved.source !== 'storage') await awaitInstances(step, terminal.note)
    terminal.note(`restoring ${name}`)
    await restorers[saved.source](step, () => readSection(descriptor, saved.section))
    unfinished.delete(name)
    await writeUnfinished(restore, unfinished)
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
    const { count, reason = 'it is starting' } = (await describeService(client, name)).service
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

/** Only the node of the leading scheduler can write to its log. */
async function schedulerState({ client }: DataRestore): Promise<Pid> {
  const { node } = (await callScheduler(client, GetScheduler, {})).get_scheduler.scheduler
  return pid(schedulerStateId, node)
}

/** A day later, a service has probably got its data in another way, and that must not be replaced. */
const unfinishedMs = 24 * 3_600_000

interface Unfinished {
  readonly parts: readonly string[]
  readonly noted_ms: number
}

async function readUnfinished(restore: DataRestore): Promise<Set<string>> {
  const state = await schedulerState(restore)
  const { value } = await restore.ask(state, FetchVariable, { name: dataRestoreRecord })
  const record = value && (unpack(value) as Unfinished)
  return new Set(record && Date.now() - record.noted_ms < unfinishedMs ? record.parts : [])
}

async function writeUnfinished(restore: DataRestore, parts: ReadonlySet<string>): Promise<void> {
  const record: Unfinished = { parts: [...parts], noted_ms: Date.now() }
  const value = parts.size > 0 ? pack(record) : undefined
  await setVariable(restore.ask, await schedulerState(restore), dataRestoreRecord, value)
}
