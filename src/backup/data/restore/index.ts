/**
 * Gives services their data from a backup. Data that still exists is newer, and stays unless it is forced.
 *
 * A service that has lost its state or its database starts on empty volumes. Those look like data that
 * exists. So the scheduler marks the unfinished parts, and a repeated command goes on with them.
 */

import { CommandError, codeOf } from '../../../base/command-error.ts'
import { groupBy } from '../../../base/group-by.ts'
import { realTime, retry } from '../../../base/time.ts'
import { describeService, listInstances, unlessMissing } from '../../../submit/client.ts'
import type { ServiceDocument } from '../../../workloads/spec.ts'
import { ownStorage } from '../../../workloads/storage.ts'
import type { Part } from '../../file.ts'
import type { Cluster } from '../../parts.ts'
import { checkSection, readSection } from '../../sections.ts'
import { type SavedData, type Subject, serviceData } from '../part.ts'
import type { Rename } from '../storage.ts'
import { markRestore, unfinishedRestore } from '../unrestored.ts'
import { startMs } from './instances.ts'
import { type Survey, survey } from './losses.ts'
import { hasLostQuorum, hasQuorum } from './quorum.ts'
import { type Loss, replaceData, type Step } from './replace.ts'

const lookMs = 1000
/** A day later, a service may have new data of value, which only --force replaces. */
const resumeMs = 24 * 3_600_000

export interface DataRestore
  extends Pick<Cluster, 'client' | 'terminal'>,
    Pick<Subject, 'options' | 'signal'> {
  /** Of the backup file. */
  readonly descriptor: number
  readonly force: boolean
  /** The user has named the services, so it is an error if one does not exist. */
  readonly areNamed: boolean
  /** Another service gets the data. */
  readonly into?: { readonly service: string; readonly rename: Rename; readonly isNew: boolean }
}

interface DueStep extends Step {
  readonly loss: Loss
}

/** A service that fails does not hold up the others. Resolves with the parts that are not restored. */
export async function restoreData(parts: readonly Part[], restore: DataRestore): Promise<Part[]> {
  const { options, client, signal, terminal, descriptor, into } = restore
  const failed = new Set<string>()
  const attempt = async (steps: readonly Step[], act: () => Promise<void>) => {
    signal.throwIfAborted()
    await act().catch(({ message, advice = '' }: CommandError) => {
      const names = steps.map(({ name }) => name)
      for (const name of names) failed.add(name)
      terminal.note(`could not restore ${names.join(', ')}: ${message}\n${advice}`.trim())
      signal.throwIfAborted()
    })
  }

  const all = parts.map(({ name, content }): Step => {
    const saved = content as SavedData
    const frames = () => readSection(descriptor, saved.section)
    const subject = { options, client, signal, service: into?.service ?? saved.service }
    return {
      ...subject,
      name,
      saved,
      frames,
      index: saved.index,
      rename: into?.rename,
      note: terminal.note,
    }
  })
  const due: DueStep[] = []
  for (const step of all)
    await attempt([step], async () => void due.push(...(await check(step, restore))))

  // Data that exists is replaced for all instances of a service, or for none. Lost data has nothing to lose.
  const groups = [
    ...groupBy(due, (step) => (step.loss === 'all' ? step.name : step.service)).values(),
  ]
  const replace = async (steps: DueStep[]) => {
    const { service, loss } = steps[0] as DueStep
    const isLost = loss === 'all'
    const broken = all.find((step) => step.service === service && failed.has(step.name))
    if (broken !== undefined && !isLost)
      throw new CommandError('INCOMPLETE', `its data is replaced together with ${broken.name}`)
    await replaceData(steps, steps.some((step) => step.loss === 'some') ? 'some' : loss)
    for (const { name, saved } of steps)
      terminal.out(
        `restored ${name}${into ? ` as ${service}` : ''}: ${serviceData.describe(saved)}\n`,
      )
    if (!isLost) await nameReplaced(steps[0] as DueStep)
  }
  // Storage comes first, because the other services may mount it. Those then start all at once,
  // because they may wait for each other.
  const ofStorage = groups.filter(([step]) => step?.saved.source === 'storage')
  const others = groups.filter((steps) => !ofStorage.includes(steps))
  for (const steps of ofStorage) await attempt(steps, () => replace(steps))
  for (const steps of into?.isNew ? [] : others)
    await attempt(steps, async () => {
      for (const step of steps) await forgetLostVolumes(step, restore.force)
    })
  for (const steps of others.filter(([step]) => !failed.has(step?.name ?? '')))
    await attempt(steps, () => replace(steps))
  return parts.filter(({ name }) => failed.has(name))
}

/** Resolves with the step if it is due, and its part is whole. */
async function check(given: Step, restore: DataRestore): Promise<DueStep[]> {
  const { terminal, descriptor, force, areNamed, into } = restore
  const { client, service, name, saved } = given
  const leaveOut = (reason: string) => {
    terminal.out(`left out ${name}: ${reason}\n`)
    return []
  }
  const found = await unlessMissing(describeService(client, service))
  if (found === undefined) {
    const advice = `To bring it back, apply the output of "meseta backup extract FILE ${service} --document" first.`
    if (areNamed) throw new CommandError('NOT_FOUND', `there is no service ${service}`, advice)
    return leaveOut(`the service was removed. ${advice}`)
  }
  const document = found.document as ServiceDocument
  // Its instances may have got storage of their own since the backup.
  const isOwn = saved.source !== 'state' && ownStorage(document) !== undefined
  const step = { ...given, index: saved.index ?? (isOwn ? 0 : undefined) }
  const unfinished = await unfinishedRestore(step)
  const replicas = saved.source === 'state' ? (document.state_replicas ?? 0) : 0
  // Then a replica that is away or lost does not call for a restore of the state.
  if (!force && !into?.isNew && unfinished === undefined && (await hasQuorum(step, replicas)))
    return leaveOut(`most replicas of its state run. To replace it, add: ${saved.service} --force`)
  const places = await survey(step, force)
  if (!(await hasInstance(step, found.service.count, document, places)))
    return leaveOut(`it has no instance ${step.index} now. Scale it up to restore that part`)
  const obstacle = into?.isNew ? undefined : reasonToKeep(step, places)
  const resumes = Date.now() - (unfinished?.lost ?? 0) * 1000 < resumeMs
  if (obstacle !== undefined && !force && !resumes) {
    const lostReplicas = places.lost.filter(({ index = replicas }) => index < replicas)
    // Replicas that were wiped have volumes again, so only they can tell.
    if (lostReplicas.length > replicas / 2 || (await hasLostQuorum(step, replicas)))
      throw new CommandError(
        'CONFLICT',
        `its state has lost most of its replicas, and cannot answer, but ${obstacle}`,
      )
    if (unfinished === undefined) return leaveOut(obstacle)
    throw new CommandError('CONFLICT', `an earlier restore has not finished, but ${obstacle}`)
  }
  terminal.note(`checking ${name}`)
  await checkSection(descriptor, saved.section)
  if (obstacle === undefined) await markRestore(step, 'lost')
  const loss = obstacle === undefined ? 'all' : places.lost.length > 0 ? 'some' : 'none'
  return [{ ...step, loss }]
}

/** The volumes of an instance that was scaled away can get files, but nothing can load a dump there. */
async function hasInstance(
  { client, service, index, saved }: Step,
  count: number,
  { mode }: ServiceDocument,
  { present, lost }: Survey,
): Promise<boolean> {
  if (index === undefined || count === 0 || index < count || mode === 'global') return true
  if (saved.source === 'storage' && [...present, ...lost].some((each) => each.index === index))
    return true
  return (await listInstances(client, service)).some((each) => each.index === index)
}

function reasonToKeep({ saved }: Step, { hasStorage, lost, present }: Survey): string | undefined {
  const force = `To replace it, add: ${saved.service} --force`
  if (!hasStorage) return `it keeps its data outside the cluster's storage. ${force}`
  if (present.length === 0) return undefined
  const hosts = [...new Set(present.map(({ hostname }) => hostname))].join(', ')
  return `it has ${lost.length > 0 ? 'a part of its data' : 'data'} on ${hosts}. ${force}`
}

async function nameReplaced({ client, service, note }: Step): Promise<void> {
  const last = (await describeService(client, service)).service.replaced?.at(-1)
  if (last === undefined) return
  note(
    `${service} keeps replaced data on ${last.hosts.join(', ')}. "meseta backup undo ${service}" brings it back, and "meseta backup discard ${service}" deletes it`,
  )
}

async function forgetLostVolumes(step: Step, force: boolean): Promise<void> {
  const { service, signal, note } = step
  let refusals = 0
  // The scheduler refuses until it has heard that the tasks of a gone agent have ended.
  const mayPass = (error: unknown) => {
    if (!['INVALID_MESSAGE', 'CONFLICT'].includes(codeOf(error))) return false
    if (++refusals === 1)
      note(`waiting to give up the lost volumes of ${service}: ${(error as Error).message}`)
    return true
  }
  for (const { forget } of (await survey(step, force)).lost)
    await retry(realTime, { everyMs: lookMs, forMs: startMs, signal, mayPass }, forget)
}
