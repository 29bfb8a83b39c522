/**
 * Gives services their data from a backup.
 *
 *   facts.ts     reads the cluster, and asks the agents
 *   plan.ts      decides for each part: leave out, refuse, or restore
 *   machine.ts   restores the parts of one service: all of them, or none
 */
import { ForgetNamedStorage, ForgetStorage } from '../../../../protocol/work/index.ts'
import { CommandError, codeOf } from '../../../base/command-error.ts'
import { groupBy } from '../../../base/group-by.ts'
import { retry } from '../../../base/time.ts'
import { callScheduler, describeService } from '../../../submit/client.ts'
import type { ServiceDocument } from '../../../workloads/spec.ts'
import { serviceData } from '../part.ts'
import { markRestore } from '../unrestored.ts'
import { Survey } from './facts.ts'
import { warnIfUnhealthy } from './instances.ts'
import { prepareJob } from './job.ts'
import { runJob } from './machine.ts'
import type { Request } from './open-restore.ts'
import { type Flags, isLost, type Loss, mayReturn, plan } from './plan.ts'
import type { RestorePorts, Restorer, Step } from './ports.ts'
import { START_MS } from './readiness.ts'

export interface DataRestore extends RestorePorts, Flags {
  /** How long a server that fails its health check runs before it gets a dump. Default: by the check. */
  readonly loadAfterMs?: number | undefined
  /** For the results. */
  out(text: string): void
}

interface DueStep extends Step {
  readonly loss: Loss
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
  const due: DueStep[] = []
  for (const step of all)
    await attempt([step], async () => void due.push(...(await decide(step, survey, restore))))
  for (const step of due)
    await attempt([step], async () => {
      note(`checking ${step.name}`)
      await step.contents.check()
      if (step.loss === 'all') await markRestore({ ...restore, ...step }, 'lost')
    })

  // Data that exists is replaced for all instances of a service, or for none. Lost data has nothing to lose.
  const keyOf = ({ loss, name, service }: DueStep) => (loss === 'all' ? name : service)
  const groups = [...groupBy(due.filter(isIntact), keyOf).values()]
  const replace = (steps: readonly DueStep[]) =>
    attempt(steps, async () => {
      const { service, loss } = steps[0] as DueStep
      const broken = all.find((step) => step.service === service && !isIntact(step))
      if (broken !== undefined && loss !== 'all')
        throw new CommandError('INCOMPLETE', `its data is replaced together with ${broken.name}`)
      await replaceData(steps, restore)
    })
  // Storage comes first, because the other services may mount it. Those then start all at once,
  // because they may wait for each other.
  const ofStorage = groups.filter(([step]) => step?.saved.source === 'storage')
  const others = groups.filter((steps) => !ofStorage.includes(steps))
  for (const steps of ofStorage) await replace(steps)
  for (const steps of restore.isNew ? [] : others)
    await attempt(steps, async () => {
      for (const step of steps) await forgetLostVolumes(step, restore)
    })
  for (const steps of others) if (steps.every(isIntact)) await replace(steps)
  return all.map(({ name }) => name).filter((name) => failed.has(name))
}

/** Brings back replaced data. @throws CommandError that says which data the service has */
export async function undoRestore(
  restorer: Restorer,
  which: Pick<Request, 'number' | 'partial'>,
): Promise<void> {
  const { document } = await describeService(restorer.client, restorer.service)
  await runJob({
    ...{ restorer, document: document as ServiceDocument, steps: [], working: [], discards: false },
    request: { source: 'replaced', ...which },
  })
}

/** Resolves with the step if it is due. */
async function decide(step: Step, survey: Survey, restore: DataRestore): Promise<DueStep[]> {
  const facts = await survey.factsOf(step, !restore.force && !restore.isNew)
  const decision = plan(step, facts, restore, restore.clock.now())
  if (decision.to === 'refuse') throw decision.error
  if (decision.to === 'restore') return [{ ...step, index: facts?.index, loss: decision.loss }]
  restore.out(`left out ${step.name}: ${decision.reason}\n`)
  return []
}

/** @param steps of one service */
async function replaceData(steps: readonly DueStep[], restore: DataRestore): Promise<void> {
  const { client, loadAfterMs, out, note } = restore
  const { service, saved, loss: first } = steps[0] as DueStep
  const loss = steps.some((step) => step.loss === 'some') ? 'some' : first
  const restorer = { ...restore, service }
  const job = await prepareJob(restorer, steps, loss)
  await runJob({ ...job, loadAfterMs })
  for (const { index } of steps) await markRestore({ client, service, index }, 'done')
  const { health } = job.document
  const indexes = steps.map(({ index }) => index)
  if (saved.source === 'dump' && health !== undefined)
    await warnIfUnhealthy(restorer, indexes, health.interval * 1000)
  const as = service === saved.service ? '' : ` as ${service}`
  for (const step of steps) out(`restored ${step.name}${as}: ${serviceData.describe(step.saved)}\n`)
  if (loss === 'all') return
  const last = (await describeService(client, service)).service.replaced?.at(-1)
  if (last !== undefined)
    note(
      `${service} keeps replaced data on ${last.hosts.join(', ')}. "meseta backup undo ${service}" brings it back, and "meseta backup discard ${service}" deletes it`,
    )
}

/** Lets the service start on empty volumes elsewhere. */
async function forgetLostVolumes({ service, index }: Step, restore: DataRestore): Promise<void> {
  const { client, clock, signal, force, note } = restore
  // Its storage may have been restored since the plan, or its host may have returned.
  const { document } = await describeService(client, service)
  const places = await new Survey(restore).placesOf(service, document as ServiceDocument, index)
  const refusal = mayReturn(service, places, force)
  if (refusal !== undefined) throw refusal
  let refusals = 0
  // The scheduler refuses until it has heard that the tasks of a gone agent have ended.
  const mayPass = (error: unknown) => {
    if (!['INVALID_MESSAGE', 'CONFLICT'].includes(codeOf(error))) return false
    if (++refusals === 1)
      note(`waiting to give up the lost volumes of ${service}: ${(error as Error).message}`)
    return true
  }
  for (const { storage, index = 0 } of places.filter(isLost))
    await retry(clock, { everyMs: 1000, forMs: START_MS, signal, mayPass }, async () => {
      if (storage === undefined)
        await callScheduler(client, ForgetStorage, { forget_storage: { name: service, index } })
      else
        await callScheduler(client, ForgetNamedStorage, {
          forget_named_storage: { name: storage, keep: true },
        })
    })
}
