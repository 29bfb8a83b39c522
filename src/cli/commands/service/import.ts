/** `meseta service import`: the files of other systems as our documents. */
import { relative } from 'node:path'
import { usage } from '../../../base/command-error.ts'
import * as option from '../../../settings/option.ts'
import { outputSettings } from '../../../settings/shared-settings.ts'
import { openForeignFiles } from '../../../submit/reading.ts'
import { renderJson } from '../../../terminal/listing.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { convertChecked, roleOfProject } from '../../../workloads/import/compose/checking.ts'
import {
  findingText,
  type Location,
  type Project,
} from '../../../workloads/import/compose/index.ts'
import { type Imported, importDocuments } from '../../../workloads/import/index.ts'
import { tomlTable, tomlValue } from '../../../workloads/toml-text.ts'
import { command } from '../../options/command.ts'
import { type ComposeOptions, composeSettings, projectIn, siteOf } from '../../options/files.ts'

export const serviceImport = command({
  name: 'import',
  operands: '<files...>',
  summary: 'Convert Compose files, Marathon apps and Chronos jobs to documents.',
  about:
    'Prints a document for "apply", and all differences on standard error. The files belong to one Compose project, or contain answers of the APIs of Marathon or Chronos: one app or job, a list, or a group.',
  examples: [
    ['meseta service import compose.yaml > shop.toml', 'then: meseta plan -f shop.toml'],
    ['meseta service import apps.json > shop.toml', 'apps of Marathon'],
    ['curl -s marathon:8080/v2/apps | meseta service import -', 'from standard input'],
  ],
  shared: {
    role: option.text('role that a Compose project goes under, such as your team', 'ROLE'),
    ...outputSettings,
  },
  own: composeSettings,
  async run({ options, operands, terminal }) {
    const files = openForeignFiles(operands)
    const project = projectIn(files, options, terminal)
    if (project !== undefined) return importProject(project, options, terminal)
    const found = files.map(({ file }) => importDocuments(file.content))
    const all = found.flat()
    if (all.length === 0) {
      throw usage(
        `${operands.join(', ')}: no apps or jobs found`,
        'Use a Compose file, or the answer to GET /v2/apps of Marathon or GET /v1/scheduler/jobs of Chronos.',
      )
    }
    for (const { path } of files.filter((_, at) => found[at]?.length === 0))
      terminal.note(`warning: ${path} is ignored, because it has no apps or jobs`)
    for (const { name, notes } of all) for (const note of notes) terminal.note(`${name}: ${note}`)
    terminal.out(renderWork(all, options.output))
  },
})

function renderWork(
  all: ReadonlyArray<Omit<Imported, 'notes'>>,
  output: string,
  role?: string,
): string {
  if (output === 'json') {
    const work: Record<string, Record<string, unknown>> = {}
    for (const { kind, name, document } of all) work[kind] = { ...work[kind], [name]: document }
    return renderJson({ role, ...work })
  }
  const tables = all.map(({ kind, name, document }) => tomlTable([kind, name], document))
  return [...(role === undefined ? [] : [`role = ${tomlValue(role)}\n`]), ...tables].join('\n')
}

/** Also says what `apply` does for a Compose file, and a document cannot. */
async function importProject(
  project: Project,
  options: ComposeOptions & { readonly role: string; readonly output: string },
  terminal: Terminal,
): Promise<void> {
  const role = roleOfProject(project, options.role || undefined)
  const { work, secrets } = await convertChecked(project, siteOf(options), terminal)
  const note = (at: Location, problem: string) =>
    terminal.note(`warning: ${findingText({ ...at, problem, isError: false })}`)
  for (const { at, name } of secrets)
    note(at.at, `is not in the document: meseta secret set ${role}/${name}`)
  for (const { kind, at, name, needs } of work) {
    if (kind === 'job')
      note(at.at, `becomes a job, which you start: meseta job start ${role}/${name}`)
    const jobs = work.filter((each) => each.kind === 'job' && needs.includes(each.name))
    for (const job of jobs)
      note(
        (at.get('depends_on') ?? at).at,
        `waits for ${job.name} only if you apply the Compose file itself`,
      )
  }
  const folder = relative('.', project.directory)
  if (folder !== '' && /"files":/.test(JSON.stringify(work.map(({ document }) => document))))
    terminal.note(`Save the document in ${folder}, where the paths of its files begin.`)
  terminal.out(renderWork(work, options.output, role))
}
