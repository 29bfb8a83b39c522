/**
 * The field `files`: what a task finds at each path when it starts. A source is a path while a command
 * reads the document. The command sends what is there (protocol/work/files.ts), so the scheduler gets
 * only addresses.
 */
import { posix } from 'node:path'
import { err, ok } from '../../protocol/result.ts'
import { sentFileOf } from '../../protocol/work/files.ts'
import { mapValues } from '../base/map-values.ts'
import {
  anyText,
  type Field,
  type FieldError,
  flag,
  mapOf,
  mustBe,
  optional,
  table,
  text,
} from './fields.ts'
import { isTable } from './literal.ts'

/** A file or a folder. It has either a source or a content. */
export interface TaskFile {
  readonly source?: string | undefined
  readonly content?: string | undefined
  /** Replaces `${NAME}` by the task's variable. */
  readonly substitute?: boolean | undefined
  /** For a content. A source keeps its own execute bit. */
  readonly executable?: boolean | undefined
  /** A write to it fails, so that none is lost with the task. */
  readonly read_only?: boolean | undefined
  /** It is copied into the storage at or above its path, where it replaces nothing that a task has written. */
  readonly into_storage?: boolean | undefined
}

/** By path in the sandbox, or in the image. A text is a source. */
export type TaskFiles = Readonly<Record<string, string | TaskFile>>

export function longForm(file: string | TaskFile): TaskFile {
  return typeof file === 'string' ? { source: file } : file
}

/** Equal files must be written alike, or they would make a new version. */
function shortForm(file: TaskFile): TaskFiles[string] {
  const { source, content } = file
  const names = ['substitute', 'executable', 'read_only', 'into_storage'] as const
  const flags = names.flatMap((name) => (file[name] ? [[name, true] as const] : []))
  if (source === undefined) return { content, ...Object.fromEntries(flags) }
  return flags.length > 0 ? { source, ...Object.fromEntries(flags) } : source
}

const source = text('the path of a file or folder', /^[^\0\n]+$/)

const long = table({
  source: optional(source),
  content: optional(anyText),
  substitute: optional(flag()),
  executable: optional(flag()),
  read_only: optional(flag()),
  into_storage: optional(flag()),
})

const file: Field<TaskFiles[string]> = {
  isText: true,
  read(value) {
    if (!isTable(value)) {
      const read = source.read(value)
      return read.ok ? read : mustBe('a path, as in "./app.conf", or { content = "..." }', value)
    }
    const read = long.read(value)
    if (!read.ok) return read
    const { source: path, content, executable } = read.value
    if ((path === undefined) === (content === undefined))
      return err([{ path: [], problem: 'needs one of source and content' }])
    if (path !== undefined && executable !== undefined)
      return err([{ path: ['executable'], problem: 'is for a content: use chmod on the source' }])
    const other = (['substitute', 'read_only'] as const).find((name) => read.value[name])
    if (read.value.into_storage && other !== undefined)
      return err([{ path: [other], problem: 'is not possible with into_storage' }])
    return ok(shortForm(read.value))
  },
}

const byPath = mapOf(file, {
  takes: 'a path',
  key: /^[^\0\n]+$/,
  whole: 'a table, as in { "app.conf" = "./app.conf" }',
})

export const files: Field<TaskFiles> = {
  read(value) {
    const read = byPath.read(value)
    if (!read.ok) return read
    const errors: FieldError[] = []
    const all = new Map<string, TaskFiles[string]>()
    for (const [written, each] of Object.entries(read.value)) {
      const path = normalPath(written)
      const problem = all.has(path) ? `is the second entry for ${path}` : pathProblem(path)
      if (problem !== undefined) errors.push({ path: [written], problem })
      all.set(path, each)
    }
    return errors.length > 0 ? err(errors) : ok(Object.fromEntries(all))
  },
}

export function normalPath(path: string): string {
  return posix.normalize(path).replace(/(?<=.)\/$/, '')
}

function pathProblem(path: string): string | undefined {
  if (path === '.' || path === '/') return 'must name a file or a folder, as in "app" or "/app"'
  const [first = ''] = path.split('/')
  if (first === '..') return 'must be inside the sandbox'
  if (first === 'stdout' || first === 'stderr') return 'would replace the output of the task'
  return path === '__proto__' ? 'is a reserved name' : undefined
}

export function isBelow(path: string, folder: string): boolean {
  return path.startsWith(`${folder}/`)
}

interface WithFiles {
  readonly files?: TaskFiles | undefined
  readonly image?: string | undefined
  readonly volumes?: readonly string[] | undefined
  readonly secrets?: Readonly<Record<string, string>> | undefined
  readonly storage?: Readonly<Record<string, unknown>> | undefined
}

/** An error in the combination of `files` with other fields: the end of a sentence. */
export function validateFiles(task: WithFiles): string | undefined {
  const { files = {}, image, volumes = [], secrets = {}, storage = {} } = task
  const ofVolumes = volumes.map((volume) => normalPath(volume.split(':')[1] ?? ''))
  const ofSecrets = Object.keys(secrets)
    .filter((name) => name.includes('/'))
    .map(normalPath)
  for (const [path, file] of Object.entries(files)) {
    const isAbsolute = posix.isAbsolute(path)
    const { read_only, into_storage } = longForm(file)
    if (!isAbsolute && (read_only || into_storage))
      return `has ${read_only ? 'read_only' : 'into_storage'} for the files at ${path}, which needs a path in an image`
    if (isAbsolute && image === undefined)
      return `has files at ${path}, but no image: use a path in the sandbox, as in ${path.slice(1)}`
    if (ofSecrets.includes(path)) return `has ${path} in both files and secrets`
    if (ofVolumes.includes(path)) return `has ${path} in both files and volumes`
    if (Object.hasOwn(storage, path) && !into_storage)
      return `has ${path} in both files and storage${isAbsolute ? ': to copy the files there, set into_storage = true' : ''}`
    // In an image, they are mounted on top of it.
    const lasting = isAbsolute ? [] : [...ofVolumes, ...Object.keys(storage)]
    const outer = lasting.find((each) => isBelow(path, each))
    if (outer !== undefined)
      return `has files at ${path}, which would be written into its data at ${outer}: choose another path`
  }
  return undefined
}

/** A main task with its init tasks and sidecars. */
export type WithParts<Task> = Task & {
  readonly init?: Readonly<Record<string, Task>> | undefined
  readonly sidecar?: Readonly<Record<string, Task>> | undefined
}

/** Each task of a document, and the path of its fields there. */
export function tasksWithPaths<Task>(
  document: WithParts<Task>,
): Array<readonly [path: readonly string[], task: Task]> {
  const parts = (['init', 'sidecar'] as const).flatMap((kind) =>
    Object.entries(document[kind] ?? {}).map(([name, task]) => [[kind, name], task] as const),
  )
  return [[[], document], ...parts]
}

/** The sources of all its tasks. */
export function sourcesIn(document: WithParts<WithFiles>): string[] {
  return tasksWithPaths<WithFiles>(document).flatMap(([, { files }]) =>
    Object.values(files ?? {}).flatMap((each) => longForm(each).source ?? []),
  )
}

/** Whether a source is a path on the user's machine, and not the address of what was sent. */
export function isLocal(source: string): boolean {
  return sentFileOf(source) === undefined
}

/** The document with other entries in `files`. `change` gets the path of each in the document. */
export function mapFiles<Document extends WithParts<Task>, Task extends WithFiles>(
  document: Document,
  change: (file: TaskFile, path: readonly string[], task: Task) => TaskFile,
): Document {
  const ofTask = <T extends Task>(task: T, at: readonly string[]): T => {
    if (task.files === undefined) return task
    const files = mapValues(task.files, (each, path) =>
      shortForm(change(longForm(each), [...at, 'files', path], task)),
    )
    return { ...task, files }
  }
  const { init, sidecar } = document
  return {
    ...ofTask(document, []),
    ...(init && { init: mapValues(init, (task, name) => ofTask(task, ['init', name])) }),
    ...(sidecar && {
      sidecar: mapValues(sidecar, (task, name) => ofTask(task, ['sidecar', name])),
    }),
  }
}
