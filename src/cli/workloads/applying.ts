/**
 * Documents for the scheduler: reads them, reports each error with its line, and shows what they
 * change.
 */
import { readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { GetAgents } from '../../../protocol/operator.ts'
import { ApplyWork, type WorkChange } from '../../../protocol/work.ts'
import { adviceForForeign } from '../../workloads/counterparts.ts'
import { type Field, readAs } from '../../workloads/fields.ts'
import { faultLines, readFile } from '../../workloads/files.ts'
import { type WorkloadDocuments, work } from '../../workloads/spec.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { usage } from '../errors.ts'
import { type Listing, type OutputFormat, renderListing } from '../output/listing.ts'
import type { Terminal } from '../output/terminal.ts'
import { timestampWithZone } from '../output/times.ts'
import { callScheduler } from './client.ts'
import { findUnplaceable } from './fitting.ts'

/**
 * The combined contents of the files; `-` is standard input.
 * @throws CommandError USAGE with a line for each error
 */
export function readWork(paths: readonly string[]): WorkloadDocuments {
  const files = paths.map((path) =>
    readDocument(path, work, {
      advice: documentsAdvice,
      refuse(content, name) {
        const foreign = adviceForForeign(content, path)
        if (foreign !== undefined) throw usage(`${name} describes no service and no job`, foreign)
      },
    }),
  )
  const all = { service: {}, job: {} } as {
    [K in keyof WorkloadDocuments]: Record<string, WorkloadDocuments[K][string]>
  }
  for (const file of files) {
    for (const kind of ['service', 'job'] as const) {
      for (const [name, document] of Object.entries(file[kind])) {
        if (Object.hasOwn(all[kind], name)) throw usage(`duplicate ${kind} ${name}`)
        Object.assign(all[kind], { [name]: document })
      }
    }
  }
  if (Object.keys({ ...all.service, ...all.job }).length === 0) {
    throw usage(`${paths.join(', ')}: no services or jobs found`, documentsAdvice)
  }
  return all
}

/**
 * The contents of a file of one kind; `-` is standard input.
 * @param refuse throws for a document of another system
 * @throws CommandError USAGE with a line for each error
 */
export function readDocument<T>(
  path: string,
  kind: Field<T>,
  {
    advice,
    refuse,
  }: { readonly advice: string; readonly refuse: (content: unknown, name: string) => void },
): T {
  const name = path === '-' ? 'standard input' : path
  const file = readFile(basename(path), bytesOf(path))
  if (!file.ok) throw usage(`${name}: ${file.error}`, advice)
  const { content } = file.value
  refuse(content, name)
  const read = readAs(kind, content)
  if (read.ok) return read.value
  throw usage(faultLines(name, file.value, read.error).join('\n'), advice)
}

const documentsAdvice = 'docs/services.md and docs/jobs.md describe all fields.'

/**
 * The contents of a file of any kind.
 * @throws CommandError USAGE
 */
export function contentOf(path: string): unknown {
  const file = readFile(basename(path), bytesOf(path))
  if (file.ok) return file.value.content
  throw usage(`${path}: ${file.error}`)
}

function bytesOf(path: string): Uint8Array {
  try {
    return readFileSync(path === '-' ? 0 : path)
  } catch (error) {
    throw usage(`could not read the file: ${(error as Error).message}`)
  }
}

/** Sends the documents to the scheduler, or only shows what they would change. */
export async function applyWork(
  client: ClusterClient,
  documents: Partial<WorkloadDocuments>,
  { plan = false } = {},
): Promise<readonly WorkChange[]> {
  const fields = { apply_work: { work: documents as Record<string, unknown>, plan } }
  const { changes } = (await callScheduler(client, ApplyWork, fields)).apply_work
  if (!plan) return changes
  const excess = findUnplaceable(documents, (await client.master(GetAgents)).get_agents.agents)
  return changes.map((change) => {
    const found = excess.get(`${change.kind}/${change.name}`)
    return found === undefined
      ? change
      : { ...change, warnings: [found, ...(change.warnings ?? [])] }
  })
}

export function renderChanges(
  changes: readonly WorkChange[],
  output: OutputFormat,
  terminal: Terminal,
): string {
  for (const { kind, name, warnings = [] } of changes) {
    for (const warning of warnings) terminal.note(`warning: ${kind} ${name} ${warning}`)
  }
  return renderListing(listing, changes, output, terminal)
}

const words: Readonly<Record<WorkChange['change'], string>> = {
  create: 'new',
  replace: 'changes, and its tasks are replaced',
  change: 'changes',
  none: 'stays',
}

const listing: Listing<WorkChange> = {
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
