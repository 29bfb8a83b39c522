/**
 * Gives services their data from a backup.
 *
 *   facts.ts        reads the cluster, and asks the agents
 *   plan.ts         decides for each part: leave out, refuse, or restore
 *   provisional.ts  lets a service that has lost its data start, to load it
 *   machine.ts      restores the parts of one service: all of them, or none
 */
import { CommandError } from '../../../base/command-error.ts'
import { defined } from '../../../base/defined.ts'
import { unusedNotices } from '../../../health/unused-volumes.ts'
import { describeService } from '../../../submit/client.ts'
import type { ServiceDocument } from '../../../workloads/spec.ts'
import { serviceData } from '../part.ts'
import { markOf, markRestore } from '../unrestored.ts'
import { type Place, Survey } from './facts.ts'
import { warnIfUnhealthy } from './instances.ts'
import { prepareJob } from './job.ts'
import { runJob } from './machine.ts'
import type { Request } from './open-restore.ts'
import { type Flags, isLost, type Loss, mayReturn, plan, returnedAmong } from './plan.ts'
import type { RestorePorts, Restorer, Step } from './ports.ts'
import { ProvisionalVolumes } from './provisional.ts'
import type { Unchosen } from './unchosen.ts'

export interface DataRestore extends RestorePorts, Flags {
  /** How long a server that fails its health check runs before it gets a dump. Default: by the check. */
  readonly loadAfterMs?: number | undefined
  /** When the backup was saved. */
  readonly savedMs?: number | undefined
  /** Collects the live copies that are left out. */
  readonly unchosen?: Unchosen
  /** For the results. */
  out(text: string): void
  /** The part has failed because all its lost data has come back, so a repetition has nothing to do. */
  onReturned?(part: string): void
}

interface DueStep extends Step {
  readonly loss: Loss
  /** The ids of the places that this command has found lost, or an interrupted one. */
  readonly lost: readonly string[]
  /** The ids of the places that it does not use. An operator may adopt one while the command runs. */
  readonly unused: readonly string[]
}

/** A service that fails does not hold up the others. Resolves with the names of the parts that have failed. */
export async function restoreData(all: readonly Step[], restore: DataRestore): Promise<string[]> {
  const { signal, note } = restore
  const failed = new Set<string>()
  const attempt = async (steps: readonly Step[], act: () => Promise<void>) => {
    signal.throwIfAborted()
    await act().catch(({ message, advice = '' }: CommandError) => {
      const names = steps.map(({ name }) => name)
      for (const name of names) failed.add(name)
      note(`could not restore ${names.join(', ')}: ${message}\n${advice}`.trim())
      signal.throwIfAborted()
    })
  }
  const isIntact = ({ name }: Step) => !failed.has(name)

  // All are decided before any is checked, which may take long, so that the answers of the agents are fresh.
  const survey = new Survey(restore)
  const decided: DueStep[] = []
  for (const step of all)
    await attempt([step], async () => void decided.push(...(await decide(step, survey, restore))))
  const due = withoutRepeats(decided, restore).filter(
    ({ name, saved, lost }) => !restore.unchosen?.holdsBack(name, saved, lost),
  )
  for (const step of due)
    await attempt([step], async () => {
      note(`checking ${step.name}`)
      await step.contents.check()
      if (step.loss !== 'all') return
      // The mark would let a repetition replace a volume that was adopted during the check.
      if (!restore.force && step.unused.length > 0) await refuseReturned([step], restore)
      await markLost(step, restore)
    })

  // Data that exists is replaced for all instances of a service, or for none. Lost data has nothing to lose.
  const keyOf = ({ loss, name, service, saved }: DueStep) =>
    loss === 'all' ? name : `${saved.source} ${service}`
  const groups = [...Map.groupBy(due.filter(isIntact), keyOf).values()]
  const replace = (steps: readonly DueStep[], volumes?: ProvisionalVolumes) =>
    attempt(steps, async () => {
      const { service, loss } = steps[0] as DueStep
      const broken = all.find((step) => step.service === service && !isIntact(step))
      if (broken !== undefined && loss !== 'all')
        throw new CommandError('INCOMPLETE', `its data is replaced together with ${broken.name}`)
      await replaceData(steps, { ...restore, signal: volumes?.signal ?? signal }).catch((error) =>
        explainReturn(error, steps, volumes, restore),
      )
      await volumes?.close(true)
    })
  // Storage comes first, because the other services may mount it. Those then start all at once,
  // because they may wait for each other.
  const ofStorage = groups.filter(([step]) => step?.saved.source === 'storage')
  const others = groups.filter((steps) => !ofStorage.includes(steps))
  for (const steps of ofStorage) await replace(steps)
  // The restore of a service's files has also ended the mark on its state.
  for (const step of others.flat().filter(({ loss }) => loss === 'all'))
    if (ofStorage.some(([each]) => each?.service === step.service))
      await attempt([step], () => markLost(step, restore))
  const loads = others.map((steps) => {
    const { service } = steps[0] as DueStep
    return { steps, volumes: new ProvisionalVolumes({ ...restore, service }, lostIn(steps)) }
  })
  try {
    for (const { steps, volumes } of restore.isNew ? [] : loads)
      await attempt(steps, () =>
        replaceLostVolumes(steps, volumes, restore).catch((error) =>
          explainReturn(error, steps, undefined, restore),
        ),
      )
    for (const { steps, volumes } of loads) if (steps.every(isIntact)) await replace(steps, volumes)
  } finally {
    // Not before the end, because the others may need a service to run, even without its data.
    await Promise.all(loads.map(({ volumes }) => volumes.close(false)))
  }
  return all.map(({ name }) => name).filter((name) => failed.has(name))
}

/**
 * Brings back the replaced data of a service, or of `@STORAGE`.
 * @throws CommandError that says which data it has
 */
export async function undoRestore(
  restorer: Restorer,
  which: Pick<Request, 'number' | 'partial'>,
): Promise<void> {
  await runJob({
    restorer,
    // Only steps read the document.
    document: {} as ServiceDocument,
    steps: [],
    working: [],
    discards: false,
    request: { source: 'replaced', ...which },
  })
}

/** Services may share one live copy. A second restore would undo what the first has written since. */
function withoutRepeats(steps: readonly DueStep[], { out }: DataRestore): DueStep[] {
  return steps.filter((step) => {
    const { live, section } = step.saved
    const first = live && steps.find(({ saved }) => saved.section.start === section.start)
    if (first === undefined || first === step) return true
    out(`left out ${step.name}: it is the same storage as ${first.name}\n`)
    return false
  })
}

function markLost(step: DueStep, restore: DataRestore): Promise<void> {
  return markRestore({ ...restore, ...step }, 'lost', { homes: [...step.lost] })
}

/** Resolves with the step if it is due. */
async function decide(step: Step, survey: Survey, restore: DataRestore): Promise<DueStep[]> {
  const facts = await survey.factsOf(step, !restore.force && !restore.isNew)
  const decision = plan(step, facts, restore, restore.clock.now())
  if (decision.to === 'refuse') throw decision.error
  if (decision.to === 'leave out') restore.out(`left out ${step.name}: ${decision.reason}\n`)
  if (decision.to === 'await choice')
    restore.unchosen?.add(step.name, step.saved, facts?.places ?? [])
  if (decision.to !== 'restore' || facts === undefined) return []
  const { index, places, unfinished, unused = [] } = facts
  const earlier = returnedAmong(places, unfinished?.homes) ? [] : (unfinished?.homes ?? [])
  const lost = [...new Set([...earlier, ...places.filter(isLost).map(({ id }) => id)])]
  return [{ ...step, index, loss: decision.loss, lost, unused }]
}

/** @param steps of one service */
async function replaceData(steps: readonly DueStep[], restore: DataRestore): Promise<void> {
  const { client, loadAfterMs, savedMs, force, out, note } = restore
  const { service, saved, loss: first } = steps[0] as DueStep
  const loss = steps.some((step) => step.loss === 'some') ? 'some' : first
  const restorer = { ...restore, service }
  const job = await prepareJob(restorer, steps, loss, force ? [] : protectedIn(steps))
  if (!force && loss === 'all') await requireStillLost(steps, restore)
  await runJob({ ...job, loadAfterMs })
  const details = defined({ saved: savedMs && savedMs / 1000 })
  for (const { index } of steps) await markRestore({ client, service, index }, 'done', details)
  const { health } = job.document
  const indexes = steps.map(({ index }) => index)
  if (saved.source === 'dump' && health !== undefined)
    await warnIfUnhealthy(restorer, indexes, health.interval * 1000)
  const as = service === saved.service ? '' : ` as ${service}`
  for (const step of steps) out(`restored ${step.name}${as}: ${serviceData.describe(step.saved)}\n`)
  const state = (await describeService(client, service)).service
  for (const { cause, next } of unusedNotices(state)) note(`warning: ${cause}\n${next}`)
  const last = loss === 'all' ? undefined : state.replaced?.at(-1)
  if (last !== undefined)
    note(
      `${service} keeps replaced data on ${last.hosts.join(', ')}. "meseta backup undo ${service}" brings it back, and "meseta backup discard ${service}" deletes it`,
    )
}

/** The command may have waited long for an instance. `adopt`, `restore` and `wipe` end the mark. */
async function requireStillLost(steps: readonly DueStep[], restore: DataRestore): Promise<void> {
  const { service } = steps[0] as DueStep
  const state = (await describeService(restore.client, service)).service
  if (steps.every(({ index }) => markOf(state, index) !== undefined)) return
  await refuseReturned(steps, restore)
  throw new CommandError(
    'CONFLICT',
    'another command has chosen its data meanwhile',
    `That data may be newer than the backup. To replace it, add: ${service} --force`,
  )
}

async function refuseReturned(steps: readonly DueStep[], restore: DataRestore): Promise<void> {
  const returned = returnedAmong(await placesOf(steps, restore), protectedIn(steps))
  if (returned !== undefined) throw returnOf(returned)
}

function returnOf({ hostname }: Place): CommandError {
  return new CommandError('CONFLICT', `its data on ${hostname} has come back`)
}

/** As they are now. */
async function placesOf(steps: readonly DueStep[], restore: DataRestore): Promise<Place[]> {
  const { service } = steps[0] as DueStep
  const document = (await describeService(restore.client, service)).document as ServiceDocument
  const survey = new Survey(restore)
  const places: Place[] = []
  for (const { index } of steps) places.push(...(await survey.placesOf(service, document, index)))
  return places
}

/** Lets the service start on empty volumes elsewhere, until its restore fails. */
async function replaceLostVolumes(
  steps: readonly DueStep[],
  volumes: ProvisionalVolumes,
  restore: DataRestore,
): Promise<void> {
  const { force } = restore
  const { service } = steps[0] as DueStep
  await volumes.takeOver()
  // Its storage may have been restored since the plan, or its host may have returned.
  const places = await placesOf(steps, restore)
  const refusal = mayReturn(service, places, force)
  if (refusal !== undefined) throw refusal
  const returned = force ? undefined : returnedAmong(places, protectedIn(steps))
  if (returned !== undefined) throw returnOf(returned)
  await volumes.start(places.filter(isLost), force)
}

/** Throws the error, unless that is only a symptom: the scheduler ends the load when lost data returns. */
async function explainReturn(
  error: Error,
  steps: readonly DueStep[],
  volumes: ProvisionalVolumes | undefined,
  { signal, onReturned }: DataRestore,
): Promise<never> {
  if (signal.aborted) throw error
  const cause = [error.message, await volumes?.failure()].find((text) =>
    /^its data on \S+ has come back/.test(text ?? ''),
  )
  if (cause === undefined) throw error
  const { service, name } = steps[0] as DueStep
  const isAll = steps.length === 1 && lostIn(steps).length === 1
  if (isAll) onReturned?.(name)
  const advice = `That host is back, and ${service} goes on with its data, which is newer than the backup.`
  throw new CommandError('CONFLICT', cause, isAll ? `${advice} It needs no restore.` : advice)
}

function lostIn(steps: readonly DueStep[]): string[] {
  return [...new Set(steps.flatMap(({ lost }) => lost))]
}

/** Only --force replaces these places: the lost ones may come back, and the unused ones may be adopted. */
function protectedIn(steps: readonly DueStep[]): string[] {
  return [...new Set([...lostIn(steps), ...steps.flatMap(({ unused }) => unused)])]
}
