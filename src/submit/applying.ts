/** Sends documents to the scheduler, and shows what they change. */
import { hostname, userInfo } from 'node:os'
import { ApplyWork, type WorkChange } from '../../protocol/work/index.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { type Listing, type OutputFormat, renderListing } from '../terminal/listing.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { timestampWithZone } from '../terminal/times.ts'
import type { WorkloadDocuments } from '../workloads/spec.ts'
import { callScheduler } from './client.ts'
import { packFiles, sendFiles } from './local-files.ts'
import {
  explainChanges,
  type PlannedChange,
  renderFieldChanges,
  withQuotaWarnings,
} from './planning.ts'

/** A change, or a removal that a command makes by itself. */
export type ShownChange = Omit<PlannedChange, 'change'> & {
  readonly change: WorkChange['change'] | 'remove'
}

/** Returns the changes, with warnings of updates that cannot proceed, and of exceeded quotas. */
export async function applyWork(
  client: ClusterClient,
  given: Partial<WorkloadDocuments>,
): Promise<readonly WorkChange[]> {
  const packed = packFiles(given)
  const { documents } = packed
  // Afterwards, the first new instance may already have taken the room that it needed.
  const planned = await planRollingUpdates(client, documents)
  await sendFiles(client, packed)
  const changes = await send(client, documents, { plan: false })
  const warned = changes.map((change) => {
    const { warnings } =
      planned.find(({ kind, name }) => kind === change.kind && name === change.name) ?? change
    return warnings === undefined ? change : { ...change, warnings }
  })
  return withQuotaWarnings(client, documents, warned)
}

async function planRollingUpdates(
  client: ClusterClient,
  documents: Partial<WorkloadDocuments>,
): Promise<readonly WorkChange[]> {
  if (Object.keys(documents.service ?? {}).length === 0) return []
  const changes = await send(client, documents, { plan: true })
  const rolling = changes.filter(({ kind, change }) => kind === 'service' && change === 'replace')
  return rolling.length === 0 ? [] : explainChanges(client, documents, rolling)
}

/** What `applyWork` would change. */
export async function planWork(
  client: ClusterClient,
  given: WorkloadDocuments,
): Promise<readonly PlannedChange[]> {
  const { documents, files } = packFiles(given)
  const unsent = [...new Set(files.map(([, { sha256 }]) => sha256))]
  const changes = await send(client, documents, { plan: true, unsent })
  const warned = await withQuotaWarnings(client, documents, changes)
  return explainChanges(client, documents, warned, files)
}

async function send(
  client: ClusterClient,
  documents: Partial<WorkloadDocuments>,
  how: { plan: boolean; unsent?: string[] },
) {
  const apply_work = { work: documents as Record<string, unknown>, ...how, author: localAuthor() }
  return (await callScheduler(client, ApplyWork, { apply_work })).apply_work.changes
}

/** Stands in the history of a service if the connection has no login with a name. */
export function localAuthor(): string {
  try {
    return `${userInfo().username}@${hostname()}`.slice(0, 128)
  } catch {
    // A container may run with a user id that has no name.
    return `${process.getuid?.()}@${hostname()}`
  }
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
  document: (change) => change,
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
