/** The documents of services and jobs as a file for `apply`. */

import { isDeepStrictEqual } from 'node:util'
import { qualifyName, roleOfName } from '../../protocol/work/names.ts'
import { mapAtOnce, schedulerCallsAtOnce } from '../cluster/at-once.ts'
import { type OutputFormat, renderJson } from '../terminal/listing.ts'
import type { Field } from '../workloads/fields.ts'
import { type Dependency, renameDependency } from '../workloads/lifecycle.ts'
import { isTable } from '../workloads/literal.ts'
import { partsOf } from '../workloads/parts.ts'
import { job, service } from '../workloads/spec.ts'
import { tomlTable } from '../workloads/toml-text.ts'
import { route } from '../workloads/traffic.ts'

type Kind = 'service' | 'job'
export type Document = Readonly<Record<string, unknown>>

export const aboutExport =
  'Prints TOML, or JSON with -o json, without the fields that have their default. Without names, it prints all.'

/** By name, in the same order. */
export async function readDocuments(
  names: readonly string[],
  read: (name: string) => Promise<Document>,
): Promise<Map<string, Document>> {
  const entryOf = async (name: string) => [name, await read(name)] as const
  return new Map(await mapAtOnce(names, schedulerCallsAtOnce, entryOf))
}

/** @param documents by full name, as the scheduler gives them */
export function renderDocuments(
  kind: Kind,
  documents: ReadonlyMap<string, Document>,
  output: OutputFormat,
): string {
  if (output === 'name') return [...documents.keys()].map((name) => `${name}\n`).join('')
  const field: Field<unknown> = kind === 'job' ? job : service
  const short = [...documents].map(([name, document]) => {
    const { command, image, ...rest } = withoutDefaults(field, withRolesInAfter(name, document))
    const routes = Array.isArray(rest.routes) && {
      routes: rest.routes.map((each) => withoutDefaults(route, each)),
    }
    return [name, { command, image, ...rest, ...routes }] as const
  })
  if (output === 'json') return renderJson({ [kind]: Object.fromEntries(short) })
  return short.flatMap(([name, document]) => tablesOf([kind, name], document)).join('\n')
}

/** Each init task and sidecar gets a table of its own. */
function tablesOf(path: readonly string[], { init, sidecar, ...main }: Document): string[] {
  const parts = Object.entries({ init, sidecar }).flatMap(([kind, tasks]) =>
    Object.entries(tasks ?? {}).map(([name, task]) => tomlTable([...path, kind, name], task)),
  )
  return [tomlTable(path, main), ...parts]
}

/** In a file, a name without a role has its document's role. The scheduler means its default role. */
function withRolesInAfter(name: string, document: Document): Document {
  if (roleOfName(name) === undefined || !Array.isArray(document.after)) return document
  const after = document.after.map((each: Dependency | { readonly job: string }) =>
    typeof each === 'object' && 'job' in each
      ? { ...each, job: qualifyName(each.job, '*') }
      : renameDependency(each, (other) => qualifyName(other, '*')),
  )
  return { ...document, after }
}

/** Tables whose fields have defaults. The others have keys that the user chose. */
const withDefaults = ['health', 'place', 'route', 'scale', 'update']

/** Leaves out each field without which the document means the same. */
function withoutDefaults(field: Field<unknown>, document: Document): Document {
  const read = field.read(document)
  if (!read.ok) return document
  const whole = JSON.stringify(read)
  const meansTheSame = (each: Document) => {
    const other = field.read(each)
    // Equal texts are the usual case, but the order of keys does not matter.
    const text = other.ok ? JSON.stringify(other) : undefined
    return (
      text === whole ||
      (text?.length === whole.length && isDeepStrictEqual(JSON.parse(text), JSON.parse(whole)))
    )
  }
  const paths = Object.entries(document).flatMap(([name, value]) => [
    [name],
    ...(withDefaults.includes(name) && isTable(value) ? Object.keys(value) : []).map((key) => [
      name,
      key,
    ]),
  ])
  for (const { kind, name, task } of partsOf(document)) {
    const checks = Object.keys(task.health ?? {}).map((key) => ['health', key])
    for (const path of [...Object.keys(task).map((key) => [key]), ...checks])
      paths.push([kind, name, ...path])
  }
  // Each try reads the whole document. Most fields have their declared default, so try those at once.
  const { usual = [], others = [] } = Object.groupBy(paths, (path) =>
    hasStandardValue(field, document, path) ? 'usual' : 'others',
  )
  const short = usual.reduce(without, document)
  const [first, left] = meansTheSame(short) ? [short, others] : [document, paths]
  return left.reduce((kept, path) => {
    const shorter = without(kept, path)
    return meansTheSame(shorter) ? shorter : kept
  }, first)
}

function hasStandardValue(
  field: Field<unknown> | undefined,
  value: unknown,
  [name, ...below]: readonly string[],
): boolean {
  if (name === undefined)
    return field?.standard !== undefined && isDeepStrictEqual(value, field.standard.value)
  return isTable(value) && hasStandardValue(field?.fields?.[name], value[name], below)
}

function without(table: Document, [name = '', ...below]: readonly string[]): Document {
  const { [name]: value, ...rest } = table
  return below.length > 0 && isTable(value) ? { ...table, [name]: without(value, below) } : rest
}
