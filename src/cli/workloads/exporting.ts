/** `meseta service export` and `meseta job export`: documents as a file for `apply`. */
import { isDeepStrictEqual } from 'node:util'
import Type from 'typebox'
import {
  GetJob,
  GetJobs,
  GetService,
  GetServices,
  GetVersions,
} from '../../../protocol/work/index.ts'
import { qualifyName, roleOfName } from '../../../protocol/work/names.ts'
import { usage } from '../../base/command-error.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { notFound } from '../../cluster/ids.ts'
import { outputSettings } from '../../settings/shared-settings.ts'
import { callScheduler, roleSetting } from '../../submit/client.ts'
import { exactName } from '../../submit/planning.ts'
import { type OutputFormat, renderJson } from '../../terminal/listing.ts'
import type { Field } from '../../workloads/fields.ts'
import { isTable } from '../../workloads/literal.ts'
import { partsOf } from '../../workloads/parts.ts'
import { job, service } from '../../workloads/spec.ts'
import { tomlTable } from '../../workloads/toml-text.ts'
import { route } from '../../workloads/traffic.ts'
import { clusterCommand } from '../options/cluster-command.ts'
import { resolveWorkload } from './names.ts'

type Kind = 'service' | 'job'
type Document = Readonly<Record<string, unknown>>

const shared = { ...roleSetting, ...outputSettings }
const about =
  'Prints TOML, or JSON with -o json, without the fields that have their default. Without names, it prints all.'

export const serviceExport = clusterCommand({
  name: 'export',
  section: 'service_export',
  operands: '[names...]',
  summary: 'Print the documents of services as a file for "apply".',
  about,
  examples: [
    ['meseta service export web > web.toml', 'edit it, then: meseta apply -f web.toml'],
    ['meseta service export web --at 3', 'the document of version 3'],
  ],
  shared,
  own: {
    at: Type.Integer({
      description: 'number of a version, as in "service history"; 0 is the current one',
      default: 0,
      minimum: 0,
      placeholder: 'VERSION',
    }),
  },
  async run({ options: { at, output }, operands, client, terminal }) {
    if (at > 0 && operands.length !== 1) throw usage('--at needs the name of one service')
    const documents = new Map<string, Document>()
    for (const name of await namesOf(client, 'service', operands))
      documents.set(name, await serviceDocument(client, name, at))
    terminal.out(renderDocuments('service', documents, output))
  },
})

export const jobExport = clusterCommand({
  name: 'export',
  section: 'job_export',
  operands: '[names...]',
  summary: 'Print the documents of jobs as a file for "apply".',
  about,
  examples: [
    ['meseta job export backup > backup.toml', 'edit it, then: meseta apply -f backup.toml'],
  ],
  shared,
  async run({ options, operands, client, terminal }) {
    const documents = new Map<string, Document>()
    for (const name of await namesOf(client, 'job', operands)) {
      const { get_job } = await callScheduler(client, GetJob, { get_job: { name } })
      documents.set(name, get_job.document)
    }
    terminal.out(renderDocuments('job', documents, options.output))
  },
})

async function namesOf(
  client: ClusterClient,
  kind: Kind,
  given: readonly string[],
): Promise<string[]> {
  if (given.length > 0) return Promise.all(given.map((each) => resolveWorkload(client, kind, each)))
  const all =
    kind === 'job'
      ? (await callScheduler(client, GetJobs, {})).get_jobs.jobs
      : (await callScheduler(client, GetServices, {})).get_services.services
  return all.map(({ name }) => exactName(client, name))
}

async function serviceDocument(client: ClusterClient, name: string, at: number): Promise<Document> {
  if (at === 0)
    return (await callScheduler(client, GetService, { get_service: { name } })).get_service.document
  const { versions } = (await callScheduler(client, GetVersions, { get_versions: { name } }))
    .get_versions
  const version = versions.find(({ number }) => number === at)
  if (version !== undefined) return version.document
  throw notFound(
    'version',
    String(at),
    versions.map(({ number }) => ({ id: String(number) })),
  )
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

/** In a file, a name without a role has that of its document. The scheduler means its default role. */
function withRolesInAfter(name: string, document: Document): Document {
  if (roleOfName(name) === undefined || !Array.isArray(document.after)) return document
  const after = document.after.map((each: string | { readonly job: string }) =>
    typeof each === 'string'
      ? qualifyName(each, '*')
      : { ...each, job: qualifyName(each.job, '*') },
  )
  return { ...document, after }
}

/** Tables whose fields have defaults. The others have keys that the user chose. */
const withDefaults = ['health', 'place', 'route', 'scale', 'update']

/** Leaves out each field without which the document means the same. */
function withoutDefaults(field: Field<unknown>, document: Document): Document {
  const meaning = (each: Document) => JSON.parse(JSON.stringify(field.read(each)))
  const whole = field.read(document).ok ? meaning(document) : undefined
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
  return paths.reduce((kept, path) => {
    const shorter = without(kept, path)
    return isDeepStrictEqual(meaning(shorter), whole) ? shorter : kept
  }, document)
}

function without(table: Document, [name = '', ...below]: readonly string[]): Document {
  const { [name]: value, ...rest } = table
  return below.length > 0 && isTable(value) ? { ...table, [name]: without(value, below) } : rest
}
