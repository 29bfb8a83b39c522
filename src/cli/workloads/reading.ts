/** Reads files with documents, and reports each error with its line. */
import { closeSync, openSync, readSync } from 'node:fs'
import { basename } from 'node:path'
import { adviceForForeign } from '../../workloads/counterparts.ts'
import { type Field, readAs } from '../../workloads/fields.ts'
import { faultLines, readFile } from '../../workloads/files.ts'
import { FILE_BYTES_MAX } from '../../workloads/limits.ts'
import { noBreakProblem } from '../../workloads/no-break-space.ts'
import { type WorkloadDocuments, work } from '../../workloads/spec.ts'
import { usage } from '../errors.ts'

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
  const file = readFile(basename(path), bytesOf(path, FILE_BYTES_MAX))
  if (!file.ok) throw usage(`${name}: ${file.error}`, advice)
  const { content } = file.value
  refuse(content, name)
  const read = readAs(kind, content)
  if (read.ok) return read.value
  const line = file.value.findNoBreakSpace((variant) => {
    const again = readAs(kind, variant)
    return again.ok ? [] : again.error
  })
  const cause = line === undefined ? [] : [`${name}:${line}: this line ${noBreakProblem}`]
  throw usage([...cause, ...faultLines(name, file.value, read.error)].join('\n'), advice)
}

const documentsAdvice = 'docs/services.md and docs/jobs.md describe all fields.'

/** Another system may describe all that it runs, with every task. */
const foreignBytesMax = 32 * FILE_BYTES_MAX

/**
 * The contents of a file of any kind.
 * @throws CommandError USAGE
 */
export function contentOf(path: string): unknown {
  const file = readFile(basename(path), bytesOf(path, foreignBytesMax))
  if (file.ok) return file.value.content
  throw usage(`${path}: ${file.error}`)
}

function bytesOf(path: string, bytesMax: number): Uint8Array {
  let bytes: Uint8Array
  try {
    bytes = readAtMost(path, bytesMax + 1)
  } catch (error) {
    throw usage(`could not read the file: ${(error as Error).message}`)
  }
  if (bytes.length <= bytesMax) return bytes
  throw usage(
    `${path === '-' ? 'standard input' : path} is larger than the limit of ${bytesMax / 2 ** 20} MB`,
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
