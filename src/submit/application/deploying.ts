/** Applies a whole application: its secrets, its documents, and the jobs that others wait for. */
import { mkdirSync } from 'node:fs'
import { GetJob, GetServices, StartJob, type WorkChange } from '../../../protocol/work/index.ts'
import { shortName } from '../../../protocol/work/names.ts'
import { missingSecretWarning } from '../../../protocol/work/secrets.ts'
import { CommandError, usage } from '../../base/command-error.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { isMissing } from '../../workloads/import/compose/index.ts'
import { tasksOf } from '../../workloads/parts.ts'
import type { WorkloadDocuments } from '../../workloads/spec.ts'
import { applyWork, noteWarnings, type ShownChange } from '../applying.ts'
import { advisedName, callScheduler } from '../client.ts'
import { isActive } from '../job-listings.ts'
import { waitForRuns } from '../job-wait.ts'
import { type SecretChange, setSecret } from '../secrets.ts'
import type { Application } from './application.ts'
import { awaitService, type Clock, systemClock } from './awaiting.ts'
import { planBesideOrphans } from './orphans.ts'
import { remove } from './removing.ts'

export async function planApplication(
  client: ClusterClient,
  application: Application,
  terminal: Terminal,
): Promise<readonly ShownChange[]> {
  const changes = await planBesideOrphans(client, application)
  const secrets = await setSecrets(client, application, { plan: true }, terminal)
  const updated = updatedBy(secrets)
  await warnOfEnded(client, application, withUpdates(changes, updated), terminal)
  const due = await dueJobs(client, application, changes, secrets)
  warnOfEarlyUpdates(application, due, updated, terminal)
  for (const job of due) terminal.note(`job ${job} would run`)
  for (const path of missingPaths(application)) terminal.note(`folder ${path} would be created`)
  const planned = withoutSuppliedSecrets(withUpdates(changes, updated), application)
  return [...planned, ...removals(application)]
}

/** The scheduler warns of missing secrets, also of those that `apply` sets. */
function withoutSuppliedSecrets(
  changes: readonly ShownChange[],
  { secrets }: Application,
): ShownChange[] {
  // Names in the scheduler's default role have no prefix.
  const supplied = [...secrets.keys()]
    .flatMap((name) => [name, shortName(name)])
    .map(missingSecretWarning)
  return changes.map(({ warnings = [], ...change }) => {
    const left = warnings.filter((each) => !supplied.includes(each))
    return left.length === 0 ? change : { ...change, warnings: left }
  })
}

/** Docker Compose would start them again. */
async function warnOfEnded(
  client: ClusterClient,
  { needs }: Application,
  changes: readonly WorkChange[],
  terminal: Terminal,
): Promise<void> {
  const kept = changes.filter(
    ({ kind, change }) => kind === 'service' && (change === 'none' || change === 'change'),
  )
  if (needs.size === 0 || kept.length === 0) return
  const answer = await callScheduler({ ...client, role: '' } as ClusterClient, GetServices, {})
  for (const { name, completed } of answer.get_services.services)
    if (completed && kept.some((each) => each.name === name))
      terminal.note(
        `warning: service ${name} has exited with 0, and stays ended. To start it: meseta service restart ${name}`,
      )
}

function removals({ orphans }: Application): ShownChange[] {
  return orphans.map(({ kind, name }) => ({ kind, name, change: 'remove', fields: [] }))
}

function missingPaths({ livePaths }: Application): string[] {
  return livePaths.filter(isMissing)
}

/** As Docker does. @throws CommandError USAGE */
function createFolders(application: Application, terminal: Terminal): void {
  for (const path of missingPaths(application)) {
    try {
      mkdirSync(path, { recursive: true })
    } catch (error) {
      throw usage(`could not create ${path}: ${(error as Error).message}`, 'Create it yourself.')
    }
    terminal.note(`folder ${path} was missing on this machine, and starts empty`)
  }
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
  if (needs.size === 0) return applyWork(client, documents)
  // The scheduler may still refuse the documents, and then nothing should have changed.
  const planned = await planBesideOrphans(client, application)
  const secrets = await setSecrets(client, application, { plan: true }, { note() {} })
  const due = await dueJobs(client, application, planned, secrets)
  // They may explain why the command waits, or never gets to its list of changes.
  if (due.length > 0) noteWarnings(withoutSuppliedSecrets(planned, application), terminal)
  createFolders(application, terminal)
  const ofKind = (kind: string) => orphans.flatMap((each) => (each.kind === kind ? each.name : []))
  // Standard output is for the list of changes.
  const silent = { ...terminal, out() {} }
  await remove(client, { services: ofKind('service'), jobs: ofKind('job'), secrets: [] }, silent)
  const updated = updatedBy(await setSecrets(client, application, { plan: false }, terminal))
  warnOfEarlyUpdates(application, due, updated, terminal)
  await warnOfEnded(client, application, withUpdates(planned, updated), terminal)
  const changes: WorkChange[] = []
  const left = new Set(needs.keys())
  const apply = async (names: readonly string[]) => {
    if (names.length > 0) changes.push(...(await applyWork(client, only(documents, names))))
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
  return [...withUpdates(changes, updated), ...removals(application)]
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

function updatedBy(secrets: readonly SecretChange[]): string[] {
  return secrets.flatMap(({ updates }) => updates)
}

/** Answers leave out the scheduler's default role. */
function among(names: Iterable<string>, answered: readonly string[]): string[] {
  return [...names].filter((name) => answered.map(shortName).includes(shortName(name)))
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
): Promise<SecretChange[]> {
  const changes: SecretChange[] = []
  for (const [full, value] of secrets) {
    const { name, change, updates, warnings = [] } = await setSecret(client, full, value, { plan })
    for (const warning of warnings) terminal.note(`warning: secret ${name} ${warning}`)
    const effect =
      updates.length > 0 ? `, which replaces the instances of ${updates.join(', ')}` : ''
    if (change !== 'none')
      terminal.note(`secret ${name} ${change === 'create' ? 'is new' : 'changes'}${effect}`)
    changes.push({ name, change, updates })
  }
  return changes
}

function only(documents: WorkloadDocuments, names: readonly string[]): WorkloadDocuments {
  const pick = <T>(all: Readonly<Record<string, T>>) =>
    Object.fromEntries(Object.entries(all).filter(([name]) => names.includes(name)))
  return { service: pick(documents.service), job: pick(documents.job) }
}

function withDependents(names: readonly string[], needs: Application['needs']): Set<string> {
  const all = new Set(names)
  for (const [name, needed] of needs) if (needed.some((each) => all.has(each))) all.add(name)
  return all
}

/** Those that have not succeeded yet, or that change or get a new secret, or whose dependents get new instances. */
async function dueJobs(
  client: ClusterClient,
  { documents, needs }: Application,
  changes: readonly WorkChange[],
  secrets: readonly SecretChange[],
): Promise<string[]> {
  // Answers leave out the scheduler's default role.
  const changeOf = (full: string) =>
    changes.find(({ name }) => shortName(name) === shortName(full))?.change
  const newValues = secrets.flatMap(({ name, change }) => (change === 'none' ? [] : name))
  const due: string[] = []
  for (const name of [...needs.keys()].filter((each) => each in documents.job)) {
    const affected = [...withDependents([name], needs)]
    const used = tasksOf(documents.job[name]!).flatMap((task) => Object.values(task.secrets ?? {}))
    const isDue =
      changeOf(name) !== 'none' ||
      affected.some((each) => ['create', 'replace'].includes(changeOf(each) ?? '')) ||
      among(used, newValues).length > 0 ||
      among(affected, updatedBy(secrets)).length > 0 ||
      !(await hasRun(client, name))
    if (isDue) due.push(name)
  }
  return due
}

async function hasRun(client: ClusterClient, name: string): Promise<boolean> {
  const { last } = (await callScheduler(client, GetJob, { get_job: { name } })).get_job.job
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
