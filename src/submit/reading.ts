/** Reads files with documents, and reports each error with its line. */
import { closeSync, openSync, readSync } from 'node:fs'
import { basename, dirname } from 'node:path'
import { usage } from '../base/command-error.ts'
import { adviceForForeign } from '../workloads/counterparts.ts'
import { type Field, readAs } from '../workloads/fields.ts'
import { type DocumentFile, faultLines, readFile } from '../workloads/files.ts'
import { FILE_BYTES_MAX } from '../workloads/limits.ts'
import { withSourcesFrom } from '../workloads/sources.ts'
import { type WorkloadDocuments, work } from '../workloads/spec.ts'
import { ATTACHED_BYTES_MAX, type Attachments, detach, withAttached } from './attached-files.ts'

export interface OpenedFile {
  /** `-` is standard input. */
  readonly path: string
  readonly file: DocumentFile
  readonly attachments?: Attachments
}

/** @throws CommandError USAGE */
export function openFiles(paths: readonly string[]): OpenedFile[] {
  return paths.map((path) => open(path, FILE_BYTES_MAX, documentsAdvice))
}

/** Another system may describe all that it runs, with every task. */
export function openForeignFiles(paths: readonly string[]): OpenedFile[] {
  return paths.map((path) => open(path, 32 * FILE_BYTES_MAX))
}

function open(path: string, bytesMax: number, advice?: string): OpenedFile {
  const { rest, attachments } = contentsOf(path, bytesMax)
  const file = readFile(basename(path), rest)
  if (file.ok) return { path, file: file.value, attachments }
  throw usage(`${nameOf(path)}: ${file.error}`, advice)
}

function nameOf(path: string): string {
  return path === '-' ? 'standard input' : path
}

/**
 * The combined contents of the files; `-` is standard input.
 * @throws CommandError USAGE with a line for each error
 */
export function readWork(paths: readonly string[]): WorkloadDocuments {
  return workIn(openFiles(paths))
}

export function workIn(opened: readonly OpenedFile[]): WorkloadDocuments {
  const paths = opened.map(({ path }) => path)
  const files = opened.map((each) => {
    const documents = documentIn(each, work, {
      advice: documentsAdvice,
      refuse(content, name) {
        const foreign = adviceForForeign(content, each.path)
        if (foreign !== undefined) throw usage(`${name} describes no service and no job`, foreign)
      },
    })
    const { path, attachments = new Map() } = each
    return withAttached(withSourcesFrom(documents, dirname(path)), attachments, nameOf(path))
  })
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

interface Expectation {
  readonly advice: string
  /** Throws for a document of another system. */
  readonly refuse: (content: unknown, name: string) => void
}

/**
 * The contents of a file of one kind; `-` is standard input.
 * @throws CommandError USAGE with a line for each error
 */
export function readDocument<T>(path: string, kind: Field<T>, expectation: Expectation): T {
  return documentIn(open(path, FILE_BYTES_MAX, expectation.advice), kind, expectation)
}

function documentIn<T>(
  { path, file }: OpenedFile,
  kind: Field<T>,
  { advice, refuse }: Expectation,
): T {
  const name = nameOf(path)
  refuse(file.content, name)
  const read = readAs(kind, file.content)
  if (read.ok) return read.value
  throw usage(faultLines(name, file, read.error).join('\n'), advice)
}

const documentsAdvice = 'docs/run/services.md and docs/run/jobs.md describe all fields.'

/** @param bytesMax without the attachments */
function contentsOf(path: string, bytesMax: number): ReturnType<typeof detach> {
  let bytes: Uint8Array
  try {
    bytes = readAtMost(path, bytesMax + ATTACHED_BYTES_MAX + 1)
  } catch (error) {
    throw usage(`could not read the file: ${(error as Error).message}`)
  }
  const contents = bytes.length <= bytesMax + ATTACHED_BYTES_MAX ? detach(bytes) : undefined
  if (contents !== undefined && contents.rest.length <= bytesMax) return contents
  throw usage(
    `${nameOf(path)} is larger than the limit of ${bytesMax / 2 ** 20} MB`,
    'Split it into several files, and use one at a time.',
  )
}

/** A pipe or a device has no size, and may never end. */
function readAtMost(path: string, count: number): Uint8Array {
  const file = path === '-' ? 0 : openSync(path, 'r')
  try {
    const buffer = Buffer.allocUnsafe(count)
    let length = 0
    for (let more = 1; more > 0 && length < count; length += more)
      more = readSync(file, buffer, length, count - length, null)
    return buffer.subarray(0, length)
  } finally {
    if (path !== '-') closeSync(file)
  }
}
