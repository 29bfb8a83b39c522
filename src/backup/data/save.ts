/**
 * Adds the data of services to a backup, one part after another. A part that fails is left out and
 * named, so that no service can keep the others from their backup.
 */
import type { ServiceState } from '../../../protocol/work/index.ts'
import { roleOfName } from '../../../protocol/work/names.ts'
import { mebibyte } from '../../base/bytes.ts'
import { CommandError, codeOf } from '../../base/command-error.ts'
import { defined } from '../../base/defined.ts'
import { ignoreRefusal } from '../../cluster/refusals.ts'
import { unrestoredAdvice } from '../../health/backups.ts'
import { readAgents } from '../../health/facts.ts'
import { describeService, listInstances } from '../../submit/client.ts'
import { readNamedStorage } from '../../submit/storage.ts'
import { bytesText, sizeText } from '../../terminal/amounts.ts'
import { oneLine } from '../../terminal/plain-text.ts'
import { ownStorage } from '../../workloads/storage.ts'
import { type Draft, isOwnDiskFull } from '../archive.ts'
import type { MissingPart, Part } from '../file.ts'
import { reportToParent } from '../progress.ts'
import type { Section, SectionWriter } from '../sections.ts'
import { type Documents, indexesWithData, readJobDocuments } from './coverage.ts'
import { saveDump } from './dump.ts'
import { frameworkIdsOf } from './origin.ts'
import { type SavedData, type Sink, type Subject, serviceData, storageOfSubject } from './part.ts'
import { saveServiceState } from './state.ts'
import { saveStorage } from './storage.ts'
import { type Inventory, nameOf, type Unit, unitsOf } from './units.ts'
import { markOf } from './unrestored.ts'

/** All parts of a team together may take this many times as long as one part. */
const timeoutsPerTeam = 4
/** A part may take this many times the size of its storage, or the minimum. A save has three passes. */
const sizeFactor = 3
const sizeLimitMbMin = 1024
/** For the live copies of one service. More would make backups slow and large without anybody's choice. */
const liveLimitMb = 10 * 1024
/** A service can word its own refusal, which then goes into the header and the cluster's health. */
const reasonLengthMax = 300

export interface DataOptions extends Pick<Subject, 'options' | 'client' | 'signal'> {
  readonly draft: Draft
  /** For each part. */
  readonly timeoutMs: number
  /** A state without a quorum is read from one replica. */
  readonly stale: boolean
  wants(name: string): boolean
  note(line: string): void
}

class TooLarge extends CommandError {
  constructor({ service, index, users, ifTooLarge }: Unit, bytes: number) {
    const storage = storageOfSubject(service)
    const problem = `its files take ${bytesText(bytes)}, and a backup copies only ${sizeText(liveLimitMb)} unless a document asks for more`
    const whose = storage === undefined ? service : users?.join(' or ')
    const instance = index === undefined ? service : `${service} ${index}`
    const command = storage === undefined ? `service save ${instance}` : `storage save ${storage}`
    const advice =
      ifTooLarge === 'fail'
        ? `Add a line to the document of ${whose}: backup = "live" copies all files, and backup = "none" leaves them out. For a database, see docs/operate/backup.md.`
        : `Save them with "meseta ${command} --file FILE".`
    super('NO_SPACE', problem, advice)
  }
}

export async function saveData(
  documents: Documents,
  settings: DataOptions,
): Promise<{ readonly parts: Part[]; readonly missing: MissingPart[] }> {
  const { timeoutMs, signal, wants, note } = settings
  const parts: Part[] = []
  const missing: MissingPart[] = []
  const spentMsByTeam = new Map<string, number>()
  const units = unitsOf(await readInventory(settings, documents))
  const framework_ids = units.length > 0 ? await frameworkIdsOf(settings.client) : []
  const copies = new Copies(settings)
  for (const unit of units) {
    const name = nameOf(unit)
    if (!wants(name)) continue
    if (unit.excuse !== undefined) {
      missing.push({ name, reason: unit.excuse, failed: false })
      continue
    }
    const team = roleOfName(storageOfSubject(unit.service) ?? unit.service)?.split('/')[0] ?? name
    const spentMs = spentMsByTeam.get(team) ?? 0
    const startMs = performance.now()
    try {
      if (spentMs >= timeoutsPerTeam * timeoutMs)
        throw new Error(`the other services of ${team} have used up its time`)
      note(`saving ${name}`)
      await reportToParent({ type: 'copying', part: name })
      const content = { ...(await copies.save(unit)), framework_ids }
      parts.push({ name, kind: serviceData.kind, content })
    } catch (error) {
      signal.throwIfAborted()
      const away = isOwnDiskFull(error) ? undefined : await absenceOf(unit, settings, error)
      const { message, advice = '' } = away ?? (error as CommandError)
      const [reason, rest] = splitReason(message)
      const cause = isOwnDiskFull(error)
        ? { reason: 'the disk of the backup is full', disk_full: true }
        : { reason }
      missing.push({
        name,
        ...cause,
        failed: !isExpected(unit, error),
      })
      for (const line of [rest, ...advice.split(/[\r\n]/), wipeAdvice(unit)].filter(Boolean))
        note(`${name}: ${line}`)
    }
    spentMsByTeam.set(team, spentMs + performance.now() - startMs)
  }
  return { parts, missing }
}

function wipeAdvice({ service, index, removed, idle, left }: Unit): string | undefined {
  if (removed)
    return `The service was removed. If you no longer need its data: meseta service wipe ${service} --yes`
  // An instance that has dropped a volume may still use its others.
  if (!idle || left) return undefined
  return `No instance uses this data. If you no longer need it: meseta service wipe ${service} ${index} --yes`
}

/** A service may have a second copy of an instance's volumes, as when a lost host has returned. */
export function unusedVolumesOf({ name, unused_volumes = [] }: ServiceState): MissingPart[] {
  return unused_volumes.map(({ volume }) => ({
    name: `volume:${volume}`,
    reason: `${name} uses another volume in its place: see "meseta status"`,
    failed: false,
  }))
}

function isExpected({ live, ifTooLarge }: Unit, error: unknown): boolean {
  if (error instanceof TooLarge) return ifTooLarge === 'leave out'
  // No task has started on its volumes yet, or it has just been removed.
  return live !== undefined && codeOf(error) === 'NOT_FOUND'
}

/** The cause of a failure, if the host with the data does not answer. Whatever has failed is then a symptom. */
async function absenceOf(
  { service, index, source }: Unit,
  { client }: DataOptions,
  error: unknown,
): Promise<CommandError | undefined> {
  // A state does without some of its hosts, and the failure of a transfer names the host.
  if (source !== 'dump') return undefined
  if (!['NOT_RUNNING', 'TIMEOUT', 'NO_RESPONDERS'].includes(codeOf(error))) return undefined
  const { agents = [] } = (await readAgents(client.master).catch(ignoreRefusal)) ?? {}
  const instances = (await listInstances(client, service).catch(ignoreRefusal)) ?? []
  const { reasons = [] } =
    (await describeService(client, service).catch(ignoreRefusal))?.service ?? {}
  const isMeant = (each: { readonly index?: number }) => each.index === (index ?? each.index)
  const isAway = (id: string) =>
    agents.some((each) => each.id === id && !['active', 'deactivated'].includes(each.state))
  const host =
    instances.find((each) => isMeant(each) && isAway(each.agent_id))?.hostname ??
    reasons.find((each) => each.code === 'DATA_UNREACHABLE' && isMeant(each))?.host
  if (host === undefined) return undefined
  return new CommandError(
    codeOf(error),
    `it is not running, because its host ${host} is down or out of service`,
    `Bring ${host} back, and repeat the backup. Keep your earlier backups: if ${host} is lost, only they have this data. See "meseta service info ${service}".`,
  )
}

/** The first sentence of a message, cut after a word if it is too long, and the other sentences. */
export function splitReason(message: string): [reason: string, rest: string] {
  const [first = '', ...others] = oneLine(message).split(/\. (?=[A-Z])/)
  const isLong = first.length > reasonLengthMax
  const reason = isLong ? `${first.slice(0, reasonLengthMax - 4).replace(/ \S*$/, '')} ...` : first
  return [reason, others.join('. ')]
}

async function readInventory({ client }: DataOptions, services: Documents): Promise<Inventory> {
  const { all, retained } = await readNamedStorage(client)
  const storage = all.filter(({ location }) => location)
  const jobs = await readJobDocuments(
    client,
    storage.flatMap((each) => each.jobs),
  )
  const indexes = new Map<string, number[]>()
  for (const [name, document] of services)
    if (ownStorage(document)) indexes.set(name, await indexesWithData(client, name, document))
  return { services, jobs, storage, indexes, retained }
}

/** Writes the sections of one backup. */
class Copies {
  readonly #settings: DataOptions
  /** By service. */
  readonly #liveBytes = new Map<string, number>()
  /** Services that have nothing but the same named storage share one copy. */
  readonly #shared = new Map<string, Section>()

  constructor(settings: DataOptions) {
    this.#settings = settings
  }

  async save(unit: Unit): Promise<SavedData> {
    const { options, client, signal, draft, timeoutMs } = this.#settings
    const { service, index, source, live, users, removed, idle, left, storageMb } = unit
    const late = new AbortController()
    const timer = setTimeout(
      () => late.abort(new Error(`it took longer than the data timeout of ${timeoutMs / 1000} s`)),
      timeoutMs,
    )
    const subject = {
      options,
      client,
      service,
      index,
      signal: AbortSignal.any([signal, late.signal]),
    }
    const key = sharingKeyOf(unit)
    let stale: true | undefined
    const write = async (writer: SectionWriter) => {
      const limitMb = Math.max(
        sizeLimitMbMin,
        sizeFactor * Math.max(storageMb, live ? liveLimitMb : 0),
      )
      const sink = limited(writer, limitMb)
      if (source === 'state')
        stale = (await saveServiceState(subject, sink, this.#settings)) || undefined
      else if (source === 'dump') await saveDump(subject, sink)
      else await this.#saveFiles(unit, subject, sink)
      // A restore may have begun during the copy.
      if (!removed) await requireRestored(subject)
    }
    try {
      if (!removed) await requireRestored(subject)
      const section = (key && this.#shared.get(key)) || (await draft.add(write))
      if (key) this.#shared.set(key, section)
      return defined({ service, index, source, section, live, users, removed, idle, left, stale })
    } finally {
      clearTimeout(timer)
    }
  }

  #saveFiles(unit: Unit, subject: Subject, sink: Sink): Promise<void> {
    const { service, live, ifTooLarge = 'save', stops = false } = unit
    const onBegin = (bytes: number) => {
      if (ifTooLarge === 'save') return
      const total = (this.#liveBytes.get(service) ?? 0) + bytes
      this.#liveBytes.set(service, total)
      if (total > liveLimitMb * mebibyte) throw new TooLarge(unit, total)
    }
    return saveStorage(subject, sink, { stops, only: live?.volumes, onBegin })
  }
}

function sharingKeyOf({ service, index, live }: Unit): string | undefined {
  if (live === undefined || index !== undefined) return undefined
  const role = roleOfName(storageOfSubject(service) ?? service)
  return JSON.stringify([role, live.volumes.toSorted()])
}

/** Copies of empty or partial data would displace the good ones. */
async function requireRestored(subject: Subject): Promise<void> {
  if (storageOfSubject(subject.service) !== undefined) return
  const { service } = await describeService(subject.client, subject.service)
  if (markOf(service, subject.index) === undefined) return
  const advice = unrestoredAdvice(service)
  throw new CommandError('CONFLICT', 'its restore has not finished', advice)
}

/** An endless dump must not fill the disk that all backups share. */
function limited(writer: SectionWriter, limitMb: number): Sink {
  return {
    clear: () => writer.clear(),
    write(content) {
      writer.write(content)
      if (writer.section.length <= limitMb * mebibyte) return
      const problem = `it takes more than ${sizeText(limitMb)}: raise "storage" in its document`
      throw new CommandError('NO_SPACE', problem)
    },
  }
}
