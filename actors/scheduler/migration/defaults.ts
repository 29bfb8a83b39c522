/**
 * Keeps stored work as it runs when a default changes. The former value is written into its documents,
 * and its record notes the field. The note stays until an operator applies a document that has the field.
 */
import type { Failure } from '../../../protocol/errors.ts'
import type { Finding, FormerDefault as Noted } from '../../../protocol/work/index.ts'
import { defaultSurge } from '../../../src/workloads/shared-files.ts'
import type { ServiceDocument, WorkloadDocuments } from '../../../src/workloads/spec.ts'
import { eachDocument } from '../../../src/workloads/uses.ts'
import { digestOf } from '../core/labels.ts'
import { because, invalid, withRefusals } from '../core/reasons.ts'
import type { Core } from '../core/state.ts'
import { jobPrefix, servicePrefix, type Workload } from '../core/workload.ts'
import type { Job } from '../jobs/job.ts'
import type { JobWorkload } from '../jobs/workload.ts'
import { type Service, VERSION_FORMAT, type Version, versionOf } from '../services/service.ts'
import { documentOf, settingsOf, templateOf } from '../services/updates/versions.ts'
import { ServiceWorkload } from '../services/workload.ts'
import { composeRestart } from './compose-restart.ts'
import type { Defaults, Document, FormerDefault } from './former-default.ts'
import { openPorts } from './open-ports.ts'
import { openServices } from './open-services.ts'
import { formerUser } from './users.ts'

const formerDefaults: readonly FormerDefault[] = [
  composeRestart,
  formerUser,
  openPorts,
  openServices,
]

interface Kept<D> {
  readonly document: D
  readonly fields: readonly string[]
}

function keepDefaults<D extends Document>(stored: D, defaults: Defaults): Kept<D> {
  let document = stored
  const fields: string[] = []
  for (const { field, keep } of formerDefaults) {
    const kept = keep(document, defaults)
    if (kept === undefined) continue
    document = kept
    fields.push(field)
  }
  return { document, fields }
}

/** A leader of an earlier release may have added versions to a migrated record, so each has a format. */
export function keepDefaultsOfService(service: Service, defaults: Defaults): void {
  const present = service.document
  const migrate = (stored: ServiceDocument) => keepDefaults(withoutFormerSurge(stored), defaults)
  if (versionOf(service)?.format === undefined) {
    note(service, migrate(documentOf(service)).fields)
    service.document = migrate(present).document
  }
  service.versions = service.versions.map((version): Version => {
    if (version.format !== undefined) return version
    const { settings = settingsOf(present, service.count) } = version
    const { document } = migrate({ ...settings, ...version.template })
    const template = templateOf(document)
    const digest = digestOf(template)
    const former = digestOf(version.template)
    if (digest !== former) service.former_digests = { ...service.former_digests, [former]: digest }
    const kept = version.settings && settingsOf(document, settings.count ?? service.count)
    return { ...version, format: VERSION_FORMAT, template, ...(kept && { settings: kept }) }
  })
}

/** Up to release 0.9.0, a document without a surge got 1. The new default only affects later updates. */
function withoutFormerSurge(stored: ServiceDocument): ServiceDocument {
  if (stored.update.surge !== 1 || defaultSurge(stored) === 1) return stored
  const update = { ...stored.update, ignores_surge: true }
  return { ...stored, update }
}

export function keepDefaultsOfJob(job: Job, defaults: Defaults): void {
  const own = keepDefaults(job.document, defaults)
  // Runs that share a document store it once.
  const documents = new Map([[job.document, own.document]])
  for (const run of job.runs)
    run.document = documents.getOrInsertComputed(
      run.document,
      (stored) => keepDefaults(stored, defaults).document,
    )
  job.document = own.document
  // A job that was submitted as a command has no file to correct.
  if (!job.one_off) note(job, own.fields)
}

function note(record: Service | Job, fields: readonly string[]): void {
  if (fields.length > 0)
    record.former_defaults = [...new Set([...(record.former_defaults ?? []), ...fields])]
}

function storedDocumentOf(workload: Workload): Document {
  return workload instanceof ServiceWorkload
    ? documentOf(workload.document)
    : (workload as JobWorkload).document.document
}

function notedIn({ document }: Workload): FormerDefault[] {
  return formerDefaults.filter(({ field }) => document.former_defaults?.includes(field))
}

/** The fields of a status that list them. */
export function describeFormerDefaults(workload: Workload): { former_defaults?: Noted[] } {
  const noted = notedIn(workload).map(({ field, lines }) => ({
    field,
    ...lines(storedDocumentOf(workload)),
  }))
  return noted.length > 0 ? { former_defaults: noted } : {}
}

/**
 * The noted fields that documents lack.
 * @param documents as they were given, before the scheduler has written its defaults into them
 */
export function lackingFormerDefaults(
  { workloads, defaultUser }: Core,
  documents: WorkloadDocuments,
): Finding[] {
  return eachDocument(documents).flatMap(({ kind, name, document }): Finding[] => {
    const workload = workloads.get((kind === 'job' ? jobPrefix : servicePrefix) + name)
    if (workload?.document.former_defaults === undefined) return []
    const stored = storedDocumentOf(workload)
    return notedIn(workload)
      .filter(({ isLacking }) => isLacking(document, stored, { defaultUser }))
      .map(({ field, lines }) => {
        const { keep, take } = lines(stored)
        const message = `does not set ${field}, whose default has changed since it was applied. Add one of these:\n  to keep it as it is:      ${keep}\n  to take the new default:  ${take}`
        return { ...because('FORMER_DEFAULT', message), kind, name, field }
      })
  })
}

export function refusalOfLacking(lacking: readonly Finding[]): Failure | undefined {
  if (lacking.length === 0) return undefined
  const refusals = lacking.map((each) => ({
    ...each,
    message: `${each.kind}.${each.name} ${each.message}`,
  }))
  // The catalogue would cut a long list short.
  const message = refusals.map((each) => each.message).join('\n')
  return withRefusals({ ...invalid(message), message }, refusals)
}

/** For a plan, which shows what else a file changes before its author has chosen. */
export function withFormerDefaults(
  { frameworkUser: user }: Core,
  documents: WorkloadDocuments,
  lacking: readonly Finding[],
): WorkloadDocuments {
  const kept = { service: { ...documents.service }, job: { ...documents.job } }
  for (const { kind = 'service', name = '', field } of lacking) {
    const all: Record<string, Document> = kept[kind]
    const given = all[name] as Document
    all[name] = formerDefaults.find((each) => each.field === field)?.keep(given, { user }) ?? given
  }
  return kept
}
