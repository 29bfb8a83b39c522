/** Sends documents to the scheduler, and shows what they change. */
import { hostname } from 'node:os'
import { ApplyWork, type Finding, type WorkChange } from '../../protocol/work/index.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { callerName } from '../cluster/unix-user.ts'
import { type Listing, type OutputFormat, renderListing } from '../terminal/listing.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { timestampWithZone } from '../terminal/times.ts'
import type { AnsweredChange } from '../workloads/changes.ts'
import type { WorkloadDocuments } from '../workloads/spec.ts'
import { callScheduler } from './client.ts'
import { refuseUnkeptVolumes } from './image-volumes.ts'
import { withImageWarnings, withNewImages } from './images.ts'
import { type PackedWork, packFiles, sendFiles } from './local-files.ts'
import {
  explainChanges,
  type PlannedChange,
  renderFieldChanges,
  withPlaceWarnings,
} from './planning.ts'

/** A change, or a removal that a command makes by itself. */
export type ShownChange = Omit<PlannedChange, 'change'> & {
  readonly change: WorkChange['change'] | 'remove'
}

/**
 * Returns the changes, with warnings of updates that cannot proceed.
 * @param planned a dry run that has these documents, if there was one
 */
export async function applyWork(
  client: ClusterClient,
  given: Partial<WorkloadDocuments>,
  planned?: readonly AnsweredChange[],
): Promise<readonly AnsweredChange[]> {
  const packed = await packFiles(given)
  const { documents } = packed
  const hasServices = Object.keys(documents.service ?? {}).length > 0
  const plan = planned ?? (hasServices ? await dryRun(client, packed) : [])
  await refuseUnkeptVolumes(client, documents, plan)
  const rolling = plan.filter(({ kind, change }) => kind === 'service' && change === 'replace')
  // Afterwards, the first new instance may already have taken the room that it needed.
  const explained = rolling.length === 0 ? [] : await explainChanges(client, documents, rolling)
  await sendFiles(client, packed)
  const sent = await sendDocuments(client, documents, { plan: false })
  const changes = await withNewImages(client, documents, sent, localAuthor())
  const byKey = new Map(explained.map((each) => [keyOf(each), each]))
  const warned = changes.map((change) => {
    const { warnings, findings } = byKey.get(keyOf(change)) ?? change
    return { ...change, ...(warnings && { warnings }), ...(findings && { findings }) }
  })
  return withPlaceWarnings(client, documents, warned)
}

/** What `applyWork` would change. */
export async function planWork(
  client: ClusterClient,
  given: WorkloadDocuments,
  planned?: readonly AnsweredChange[],
): Promise<readonly PlannedChange[]> {
  const packed = await packFiles(given)
  const { documents, files } = packed
  const changes = planned ?? (await dryRun(client, packed))
  await refuseUnkeptVolumes(client, documents, changes)
  return explainChanges(
    client,
    documents,
    await withPlaceWarnings(client, documents, changes),
    files,
  )
}

/** @throws CommandError whose details have all refusals */
export async function dryRun(
  client: ClusterClient,
  { documents, files }: PackedWork,
): Promise<AnsweredChange[]> {
  const unsent = [...new Set(files.map(([, { sha256 }]) => sha256))]
  const changes = await sendDocuments(client, documents, { plan: true, unsent })
  return withNewImages(client, documents, await withImageWarnings(client, documents, changes))
}

export async function sendDocuments(
  client: ClusterClient,
  documents: object,
  how: { plan: boolean; unsent?: string[] },
): Promise<AnsweredChange[]> {
  const apply_work = { work: documents as Record<string, unknown>, ...how, author: localAuthor() }
  const { changes, warnings } = (await callScheduler(client, ApplyWork, { apply_work })).apply_work
  return withFindings(changes, warnings)
}

export function withFindings(
  changes: readonly WorkChange[],
  warnings: readonly Finding[],
): AnsweredChange[] {
  const byKey = Map.groupBy(warnings, keyOf)
  return changes.map((change) => {
    const findings = byKey.get(keyOf(change))
    return findings === undefined ? change : { ...change, findings }
  })
}

function keyOf({ kind, name }: Pick<Finding, 'kind' | 'name'>): string {
  return `${kind}/${name}`
}

/** Stands in the history of a service if the connection has no login with a name. */
export function localAuthor(): string {
  return `${callerName()}@${hostname()}`.slice(0, 128)
}

/** The table of changes, and below it their old and new values. */
export function renderPlan(
  changes: readonly ShownChange[],
  output: OutputFormat,
  terminal: Terminal,
): string {
  const table = renderChanges(changes, output, terminal)
  if (output === 'json' || output === 'name') return table
  const details = changes.flatMap(({ kind, name, change, differences }) => {
    if (differences === undefined) return []
    const effect = kind === 'service' && change === 'change' ? ': no instance restarts' : ''
    return `\n${kind} ${name}${effect}\n${renderFieldChanges(differences)}`
  })
  return table + details.join('')
}

export function noteWarnings(changes: readonly ShownChange[], terminal: Terminal): void {
  for (const { kind, name, warnings = [] } of changes) {
    for (const warning of warnings) terminal.note(`warning: ${kind} ${name} ${warning}`)
  }
}

export function renderChanges(
  changes: readonly ShownChange[],
  output: OutputFormat,
  terminal: Terminal,
): string {
  noteWarnings(changes, terminal)
  return renderListing(listing, changes, output, terminal)
}

const words: Readonly<Record<ShownChange['change'], string>> = {
  create: 'new',
  replace: 'changes, and its tasks are replaced',
  change: 'changes',
  none: 'stays',
  remove: 'is removed',
}

const listing: Listing<ShownChange> = {
  empty: 'Nothing changes.',
  name: ({ kind, name }) => `${kind}/${name}`,
  columns: [
    { title: 'KIND', value: ({ kind }) => kind },
    { title: 'NAME', value: ({ name }) => name },
    { title: 'CHANGE', value: ({ change }) => words[change] },
    {
      title: 'FIELDS',
      value: ({ fields, next = [] }) =>
        fields.join(', ') ||
        (next.length > 0 ? `next: ${timestampWithZone(next[0]! * 1000)}` : '-'),
    },
  ],
}
