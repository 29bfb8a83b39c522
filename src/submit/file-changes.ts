/** What a change of `files` means: which files are new, gone or different, and in which lines. */
import { isUtf8 } from 'node:buffer'
import { posix } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { structuredPatch } from 'diff'
import { CHUNK_BYTES, GetFile, sentFileOf } from '../../protocol/work/files.ts'
import { type PackedEntry, unpackEntries } from '../../protocol/work/task-files.ts'
import { CommandError } from '../base/command-error.ts'
import { counted } from '../base/counted.ts'
import { defined } from '../base/defined.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import type { Difference } from '../workloads/differences.ts'
import type { TaskDocument } from '../workloads/spec.ts'
import { isBinary } from '../workloads/substitution.ts'
import { longForm, type TaskFile, tasksWithPaths, type WithParts } from '../workloads/task-files.ts'
import { tomlKey } from '../workloads/toml-text.ts'
import { callScheduler } from './client.ts'
import type { PackedWork } from './local-files.ts'

export interface FileChange extends Difference {
  /** The changed lines of a text, in the unified format of `diff`. */
  readonly lines?: readonly string[]
}

type Document = WithParts<Partial<Pick<TaskDocument, 'files'>>>

interface Entry extends Omit<PackedEntry, 'path'> {
  readonly substitute?: boolean | undefined
  /** Set if the scheduler does not have it. */
  readonly address?: string
}

const LINES_MAX = 100
const LINE_LENGTH_MAX = 200
/** It changes with the bundle, and nobody can read its lines. */
const MODULE_SOURCE_MAP = /^module\/.*\.[cm]?[jt]s\.map$/

/**
 * Replaces the differences between addresses by one for each file, also inside folders.
 * @param name of the service or job
 * @param local files that the scheduler may not have
 */
export async function withFileChanges<Change extends Difference>(
  client: ClusterClient,
  name: string,
  changes: readonly Change[],
  documents: { readonly before: Document; readonly after: Document },
  local: PackedWork['files'] = [],
): Promise<Array<Change & FileChange>> {
  const [first] = changes.filter(isOfFiles)
  if (first === undefined) return [...changes]
  const { old: _, new: __, ...common } = first
  const ofFiles = await fileChanges(client, name, documents, local)
  return [
    ...changes.filter((each) => !isOfFiles(each)),
    ...ofFiles.map((each) => ({ ...(common as Change), ...each })),
  ]
}

/** As `  files."app.conf": 12 bytes -> 9 bytes`, with the changed lines below it. */
export function renderFileChange({ path, old, new: next, lines = [] }: FileChange, effect: string) {
  const title = `${path.map(tomlKey).join('.')}: ${old ?? '(no file)'} -> ${next ?? '(no file)'}`
  return `  ${title}${effect}\n${lines.map((line) => `    ${line}\n`).join('')}`
}

function isOfFiles({ path: [field, , ofPart] }: Difference): boolean {
  return (field === 'init' || field === 'sidecar' ? ofPart : field) === 'files'
}

async function fileChanges(
  client: ClusterClient,
  name: string,
  documents: { readonly before: Document; readonly after: Document },
  local: PackedWork['files'],
): Promise<FileChange[]> {
  const expand = async (file: TaskFile | undefined): Promise<Map<string, Entry>> => {
    if (file === undefined) return new Map()
    const { source, content = '', substitute, executable = false } = file
    if (source === undefined)
      return new Map([['', { data: Buffer.from(content), substitute, executable }]])
    const own = local.find(([, { address }]) => address === source)?.[1].data
    const entries = unpackEntries(own ?? (await download(client, name, source)))
    if (!entries.ok) return new Map([['', { address: source, substitute }]])
    return new Map(entries.value.map(({ path, ...entry }) => [path, { ...entry, substitute }]))
  }
  const before = filesIn(documents.before)
  const after = filesIn(documents.after)
  const changes: FileChange[] = []
  for (const key of keysOf(before, after)) {
    if (isDeepStrictEqual(before.get(key), after.get(key))) continue
    const old = await expand(before.get(key))
    const next = await expand(after.get(key))
    const path = JSON.parse(key) as string[]
    for (const below of keysOf(old, next)) {
      const change = changeOf(old.get(below), next.get(below))
      if (change === undefined) continue
      const file = posix.join(path.at(-1) ?? '', below)
      const lines = MODULE_SOURCE_MAP.test(file) ? [] : change.lines
      changes.push({ path: path.with(-1, file), ...change, lines })
    }
  }
  return changes
}

/** By their paths in the document, as JSON. */
function filesIn(document: Document): Map<string, TaskFile> {
  return new Map(
    tasksWithPaths(document).flatMap(([at, { files }]) =>
      Object.entries(files ?? {}).map(
        ([path, file]) => [JSON.stringify([...at, 'files', path]), longForm(file)] as const,
      ),
    ),
  )
}

function keysOf(...maps: ReadonlyArray<ReadonlyMap<string, unknown>>): string[] {
  return [...new Set(maps.flatMap((map) => [...map.keys()]))].sort()
}

/** Empty if the scheduler does not give it: that is no reason to hold up a change. */
async function download(client: ClusterClient, name: string, address: string): Promise<Uint8Array> {
  const sha256 = sentFileOf(address) ?? ''
  const chunks: Uint8Array[] = []
  try {
    for (let size = 1; chunks.length * CHUNK_BYTES < size;) {
      const get_file = { name, sha256, chunk: chunks.length }
      const answer = (await callScheduler(client, GetFile, { get_file })).get_file
      size = answer.size
      chunks.push(new Uint8Array(answer.data))
    }
    return Buffer.concat(chunks)
  } catch (error) {
    if (error instanceof CommandError) return new Uint8Array()
    throw error
  }
}

function changeOf(old: Entry | undefined, next: Entry | undefined) {
  const before = old && describe(old)
  const after = next && describe(next)
  const isSameData = Buffer.compare(old?.data ?? Buffer.of(), next?.data ?? Buffer.of()) === 0
  if (before === after && isSameData) return undefined
  const lines = old && next && !isSameData ? changedLines(old.data, next.data) : []
  return defined({ old: before, new: after, lines })
}

function describe({ data, executable, substitute, address }: Entry): string {
  if (data === undefined) return address ?? 'folder'
  const size = counted(data.length, 'byte')
  return `${size}${executable ? ', executable' : ''}${substitute ? ', substituted' : ''}`
}

function changedLines(...sides: ReadonlyArray<Uint8Array | undefined>): string[] {
  const [old, next] = sides.map((data) =>
    data !== undefined && !isBinary(data) && isUtf8(data)
      ? Buffer.from(data).toString()
      : undefined,
  )
  if (old === undefined || next === undefined) return ['(the content differs)']
  if (old.replaceAll('\r\n', '\n') === next.replaceAll('\r\n', '\n'))
    return ['(only the line ends differ)']
  const options = { context: 2, maxEditLength: 10 * LINES_MAX }
  const patch = structuredPatch('', '', old, next, undefined, undefined, options)
  if (patch === undefined) return [`(more than ${options.maxEditLength} lines differ)`]
  const lines = patch.hunks.flatMap(({ oldStart, oldLines, newStart, newLines, lines }) => [
    `@@ -${oldStart},${oldLines} +${newStart},${newLines} @@`,
    ...lines.map(printable),
  ])
  const more = lines.length - LINES_MAX
  return more > 0 ? [...lines.slice(0, LINES_MAX), `(${more} more lines)`] : lines
}

/** A file must not steer the terminal. */
function printable(line: string): string {
  const text = line.replace(/\r$/, '').replaceAll(/[^\P{Cc}\t]/gu, '?')
  return text.length > LINE_LENGTH_MAX ? `${text.slice(0, LINE_LENGTH_MAX)}...` : text
}
