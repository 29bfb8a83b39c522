/** Applies a whole application: its secrets, its documents, and the jobs that others wait for. */
import { mkdirSync } from 'node:fs'
import { StartJob, type WorkChange } from '../../../protocol/work/index.ts'
import { shortName } from '../../../protocol/work/names.ts'
import { CommandError, usage } from '../../base/command-error.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { type AnsweredChange, withoutWarnings } from '../../workloads/changes.ts'
import type { Application } from '../../workloads/import/compose/application/index.ts'
import {
  among,
  mustRunAgain,
  type SecretEffects,
  withDependents,
} from '../../workloads/import/compose/application/steps.ts'
import { isMissing } from '../../workloads/import/compose/index.ts'
import type { WorkloadDocuments } from '../../workloads/spec.ts'
import { applyWork, noteWarnings, planWork, type ShownChange } from '../applying.ts'
import {
  advisedName,
  callScheduler,
  describeJob,
  inAllRoles,
  listServices,
  withConsent,
} from '../client.ts'
import { isActive } from '../job-listings.ts'
import { waitForRuns } from '../job-wait.ts'
import { remove } from '../removing.ts'
import { setSecret } from '../secrets.ts'
import { awaitService, type Clock, systemClock } from './awaiting.ts'
import { warnOfOtherImages } from './shared-images.ts'

export async function planApplication(
  client: ClusterClient,
  application: Application,
  terminal: Terminal,
): Promise<readonly ShownChange[]> {
  const changes = await explained(client, application)
  const effects = await setSecrets(client, application, { plan: true }, terminal)
  await warnOfEnded(client, withUpdates(changes, effects.updated), terminal)
  const due = await dueJobs(client, application, effects)
  warnOfEarlyUpdates(application, due, effects.updated, terminal)
  await warnOfOtherImages(client, application, due, terminal)
  for (const job of due) terminal.note(`job ${job} would run`)
  for (const path of application.livePaths.filter(isMissing))
    terminal.note(`folder ${path} would be created`)
  return [...withUpdates(changes, effects.updated), ...removals(application)]
}

/**
 * A job holds back all that waits for it. If the command is interrupted, the next one goes on.
 * @throws CommandError if such a job fails, or a service that it needs
 */
export async function applyApplication(
  client: ClusterClient,
  application: Application,
  terminal: Terminal,
  clock: Clock = systemClock,
): Promise<readonly ShownChange[]> {
  const { documents, needs, orphans } = application
  // The scheduler may still refuse a secret, and then nothing should have changed.
  const effects = await setSecrets(client, application, { plan: true }, { note() {} })
  const due = await dueJobs(client, application, effects)
  // They may explain why the command waits, or never gets to its list of changes.
  if (due.length > 0) noteWarnings(await explained(client, application), terminal)
  await warnOfOtherImages(client, application, due, terminal)
  createFolders(application, terminal)
  const ofKind = (kind: string) => orphans.flatMap((each) => (each.kind === kind ? each.name : []))
  // Standard output is for the list of changes.
  const silent = { ...terminal, out() {} }
  await remove(client, { services: ofKind('service'), jobs: ofKind('job'), secrets: [] }, silent)
  const { updated } = await setSecrets(client, application, { plan: false }, terminal)
  warnOfEarlyUpdates(application, due, updated, terminal)
  await warnOfEnded(client, withUpdates(application.changes, updated), terminal)
  const changes: AnsweredChange[] = []
  const left = new Set(needs.keys())
  const fromFolder = withConsent(client, { folder_digest: application.folderDigest })
  const apply = async (names: readonly string[]) => {
    if (names.length === 0) return
    const planned = application.changes.filter(({ name }) => among(names, [name]).length > 0)
    changes.push(...(await applyWork(fromFolder, only(documents, names), planned)))
    for (const name of names) left.delete(name)
  }
  for (const [index, job] of due.entries()) {
    const held = withDependents(due.slice(index), needs)
    await apply([...left].filter((name) => !held.has(name)))
    for (const name of (needs.get(job) ?? []).filter((each) => each in documents.service)) {
      const isUpdated = withUpdates(changes, updated).some(
        (each) => shortName(each.name) === shortName(name) && each.change === 'replace',
      )
      const awaited = { job, name, held: [...left], isUpdated }
      await awaitService(client, application, awaited, terminal, clock)
    }
    await apply([job])
    const waiting = [...withDependents([job], needs)].filter((name) => name !== job)
    await runJob(client, job, waiting, updated, terminal)
  }
  await apply([...left])
  return [...withUpdates(withOpenWarnings(changes, application), updated), ...removals(application)]
}

/** The changes of the dry run, with their old and new values and all warnings. */
function explained(client: ClusterClient, application: Application) {
  return planWork(client, application.documents, withOpenWarnings(application.changes, application))
}

/** `apply` sets the project's secrets itself, and has already refused writers that must not share. */
function withOpenWarnings(changes: readonly AnsweredChange[], { secrets }: Application) {
  const supplied = [...secrets.keys()].flatMap((name) => [name, shortName(name)])
  return withoutWarnings(
    changes,
    ({ code, secret = '' }) =>
      code === 'SECOND_WRITER' || (code === 'SECRET_MISSING' && supplied.includes(secret)),
  )
}

function removals({ orphans }: Application): ShownChange[] {
  return orphans.map(({ kind, name }) => ({ kind, name, change: 'remove', fields: [] }))
}

/** Docker Compose would start a service again that has exited. */
async function warnOfEnded(
  client: ClusterClient,
  changes: readonly WorkChange[],
  terminal: Terminal,
): Promise<void> {
  const kept = changes.filter(
    ({ kind, change }) => kind === 'service' && (change === 'none' || change === 'change'),
  )
  if (kept.length === 0) return
  for (const { name, completed, failed } of await listServices(inAllRoles(client)))
    if ((completed || failed) && kept.some((each) => each.name === name))
      terminal.note(
        `warning: service ${name} has ${failed ? 'failed' : 'exited with 0'}, and stays ended. To start it: meseta service restart ${name}`,
      )
}

/** Docker also creates the folders that mounts name. @throws CommandError USAGE */
function createFolders({ livePaths }: Application, terminal: Terminal): void {
  for (const path of livePaths.filter(isMissing)) {
    try {
      mkdirSync(path, { recursive: true })
    } catch (error) {
      throw usage(`could not create ${path}: ${(error as Error).message}`, 'Create it yourself.')
    }
    terminal.note(`folder ${path} was missing on this machine, and starts empty`)
  }
}

/** A new value of a secret replaces instances, although their document stays. */
function withUpdates<T extends WorkChange>(
  changes: readonly T[],
  services: readonly string[],
): T[] {
  return changes.map((each) =>
    each.kind === 'service' && services.includes(each.name)
      ? { ...each, change: 'replace', fields: [...new Set([...each.fields, 'secrets'])] }
      : each,
  )
}

/** The scheduler updates the users of a secret as soon as it is set, and the job may need it. */
function warnOfEarlyUpdates(
  { needs }: Application,
  due: readonly string[],
  updated: readonly string[],
  terminal: Terminal,
): void {
  for (const job of due)
    for (const name of among(withDependents([job], needs), updated))
      if (name !== job)
        terminal.note(
          `warning: service ${name} restarts with its new secret at once, even if job ${job} fails. Only its other changes wait for the job`,
        )
}

async function setSecrets(
  client: ClusterClient,
  { secrets }: Application,
  { plan }: { readonly plan: boolean },
  terminal: Pick<Terminal, 'note'>,
): Promise<SecretEffects> {
  const effects = { changed: [] as string[], updated: [] as string[] }
  for (const [full, value] of secrets) {
    const { name, change, updates, warnings = [] } = await setSecret(client, full, value, { plan })
    for (const warning of warnings) terminal.note(`warning: secret ${name} ${warning}`)
    effects.updated.push(...updates)
    if (change === 'none') continue
    effects.changed.push(name)
    const effect =
      updates.length > 0 ? `, which replaces the instances of ${updates.join(', ')}` : ''
    terminal.note(`secret ${name} ${change === 'create' ? 'is new' : 'changes'}${effect}`)
  }
  return effects
}

function only(documents: WorkloadDocuments, names: readonly string[]): WorkloadDocuments {
  const pick = <T>(all: Readonly<Record<string, T>>) =>
    Object.fromEntries(Object.entries(all).filter(([name]) => names.includes(name)))
  return { service: pick(documents.service), job: pick(documents.job) }
}

async function dueJobs(
  client: ClusterClient,
  application: Application,
  effects: SecretEffects,
): Promise<string[]> {
  const due: string[] = []
  for (const job of [...application.needs.keys()].filter(
    (each) => each in application.documents.job,
  ))
    if (mustRunAgain(job, application, effects) || !(await hasRun(client, job))) due.push(job)
  return due
}

async function hasRun(client: ClusterClient, name: string): Promise<boolean> {
  const { last } = (await describeJob(client, name)).job
  return last !== undefined && (isActive(last) || last.state === 'finished')
}

async function runJob(
  client: ClusterClient,
  name: string,
  waiting: readonly string[],
  updated: readonly string[],
  terminal: Terminal,
): Promise<void> {
  const { run } = (await callScheduler(client, StartJob, { start_job: { name } })).start_job
  terminal.note(`job ${name} runs`)
  if (waiting.length === 0) return
  // Standard output is for the list of changes.
  const quiet = { ...terminal, out: terminal.err }
  const { code } = await waitForRuns(client, [{ name, run: run.number }], { results: '' }, quiet)
  if (code === 0) return
  const early = among(waiting, updated).join(', ')
  throw new CommandError(
    'START_FAILED',
    `job ${name} did not succeed, so these were not applied: ${waiting.join(', ')}${early && `\nThe new secrets still reach: ${early}`}`,
    `For its output: meseta job logs ${advisedName(client, name)}`,
  )
}
