/**
 * Files that are sent with services and jobs (protocol/work/files.ts). A file is collected in memory,
 * checked, and then written as a record with its chunks as parts. It is removed when no version of a
 * service and no job needs it any more. A spare one stays until its room is needed.
 */

import { createHash } from 'node:crypto'
import type { Failure } from '../../../protocol/errors.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import { subjects } from '../../../protocol/subjects.ts'
import {
  CHUNK_BYTES,
  type GetFile,
  SENT_FILE_BYTES_MAX,
  type SendFile,
  sentFileOf,
  validateFileCall,
} from '../../../protocol/work/files.ts'
import type { Finding } from '../../../protocol/work/index.ts'
import { qualifyName, roleOfName } from '../../../protocol/work/names.ts'
import { mebibyte } from '../../../src/base/bytes.ts'
import { COUNT_MAX } from '../../../src/workloads/job-spec.ts'
import { localModuleOf } from '../../../src/workloads/module.ts'
import type { JobDocument, Template, WorkloadDocuments } from '../../../src/workloads/spec.ts'
import { isLocal, sourcesIn } from '../../../src/workloads/task-files.ts'
import { eachDocument } from '../../../src/workloads/uses.ts'
import { conflict, invalid, maybe, notFound, refusalAbout } from '../core/reasons.ts'
import { serve } from '../core/requests.ts'
import type { Core } from '../core/state.ts'
import type { StoredRecord } from '../core/store.ts'
import { type Splittable, split } from '../core/store-parts.ts'
import type { Workload } from '../core/workload.ts'

const filePrefix = 'file/'
const CHUNKS = 'chunks'
/** For all files together. The leader keeps them in memory. */
export const STORED_BYTES_MAX = 256 * mebibyte
/** How long a file that nothing needs is kept, so that its sender can apply the document. */
const UNUSED_MS = 60_000

interface SentFile {
  readonly size: number
  /** Those received so far. */
  readonly chunks: Uint8Array[]
  /** When it was last sent or loaded (monotonic). */
  touchedMs: number
  lines?: readonly string[]
}

export interface FilesState extends Core {
  /** By `ROLE/SHA-256`; the default role has no prefix. */
  readonly files: Map<string, SentFile>
}

function received({ size, chunks }: SentFile): number {
  return Math.min(size, chunks.length * CHUNK_BYTES)
}

/** Each role has its own files, as it has its own jobs. So a digest gives no access to another's. */
function keyOf(job: string, sha256 = ''): string {
  return qualifyName(sha256, roleOfName(job))
}

function completeFile({ files }: FilesState, key: string): SentFile | undefined {
  const file = files.get(key)
  return file !== undefined && received(file) === file.size ? file : undefined
}

/** Loads the stored files, and answers agents until the scheduler's actor ends. */
export function serveFiles(core: Core, loaded: readonly StoredRecord[]): FilesState {
  const { cx } = core
  const state: FilesState = { ...core, files: new Map() }
  for (const { name, document, parts } of loaded) {
    if (!name.startsWith(filePrefix)) continue
    const chunks: Uint8Array[] = []
    for (const [key, chunk] of parts?.take(CHUNKS) ?? []) chunks[key] = chunk as Uint8Array
    const { size } = document as Pick<SentFile, 'size'>
    state.files.set(name.slice(filePrefix.length), { size, chunks, touchedMs: cx.monotonic() })
  }
  sweepLater(state)
  serve(cx, subjects(cx.cluster).workFile, ({ value, respond }) => {
    const call = validateFileCall(value)
    if (!call.ok) return respond(call)
    const { role, sha256, chunk } = call.value.get_sent_file
    const isDefault = role === state.roles.main || role === state.roles.storage
    const file =
      completeFile(state, qualifyName(sha256, role)) ??
      (isDefault ? completeFile(state, sha256) : undefined)
    const found = chunkIn(file, sha256, chunk)
    respond(found.ok ? ok({ type: call.value.type, get_sent_file: found.value }) : found)
  })
  return state
}

/** A chunk of a file that a service or job of this name uses. */
export function chunkOf(
  state: FilesState,
  { name, sha256, chunk }: Payload<typeof GetFile>['get_file'],
) {
  const isUsed = [...state.workloads.values()].some(
    (workload) =>
      workload.document.name === name &&
      workload.sentFiles().some((each) => sentFileOf(each) === sha256),
  )
  return chunkIn(isUsed ? completeFile(state, keyOf(name, sha256)) : undefined, sha256, chunk)
}

function chunkIn(file: SentFile | undefined, sha256: string, chunk: number) {
  const data = file?.chunks[chunk]
  return file && data ? ok({ size: file.size, data }) : err(notFound('sent file', sha256))
}

/** Calls `then` with the number of bytes that it has. If that is all, the file is written. */
export function receiveChunk(
  state: FilesState,
  { name, sha256, size, offset, data }: Payload<typeof SendFile>['send_file'],
  then: (received: Result<{ readonly received: number }, Failure>) => void,
): void {
  const { files, records, cx } = state
  const key = keyOf(name, sha256)
  const present = files.get(key)
  const refusal = present?.size === size ? undefined : refusalOfFile(state, key, size)
  if (refusal !== undefined) return void then(err(refusal))
  const file: SentFile = present?.size === size ? present : { size, chunks: [], touchedMs: 0 }
  file.touchedMs = cx.monotonic()
  files.set(key, file)
  sweepLater(state)
  const done = () => then(ok({ received: received(file) }))
  if (received(file) === size) return void records.whenWritten(filePrefix + key, done)
  // A repeated chunk, or one that was meant for the last leader.
  if (offset !== received(file)) return void done()
  const length = Math.min(CHUNK_BYTES, size - offset)
  if (data.length !== length)
    return void then(err(invalid(`send_file.data must have ${length} bytes`)))
  // A copy, because the data is a view into a buffer of the connection.
  file.chunks.push(new Uint8Array(data))
  if (received(file) < size) return void done()
  if (hashOf(file) === sha256) return void records.put(filePrefix + key, recordOf(file), done)
  files.delete(key)
  then(err(invalid('send_file.sha256 does not match the data')))
}

function refusalOfFile(state: FilesState, key: string, size: number): Failure | undefined {
  if (size === 0 || size > SENT_FILE_BYTES_MAX || completeFile(state, key) !== undefined) {
    const problem = `send_file.size must be the size of the file, from 1 to ${SENT_FILE_BYTES_MAX} bytes`
    return invalid(problem)
  }
  const total = () => [...state.files.values()].reduce((sum, file) => sum + file.size, size)
  const fits = () => total() <= STORED_BYTES_MAX
  if (!fits()) makeRoom(state, fits)
  if (fits()) return undefined
  const problem = `The scheduler has no room for these files: it keeps ${STORED_BYTES_MAX / mebibyte} MiB for all services and jobs. Remove those that are no longer needed, as with "meseta job rm".`
  return conflict(problem)
}

/** False for the further chunks of a file, and for one that its role has already. */
export function addsFile(
  { files }: FilesState,
  { name, sha256, size }: { readonly name: string; readonly sha256: string; readonly size: number },
): boolean {
  return files.get(keyOf(name, sha256))?.size !== size
}

function hashOf({ chunks }: SentFile): string {
  return chunks.reduce((hash, chunk) => hash.update(chunk), createHash('sha256')).digest('hex')
}

function recordOf({ size, chunks }: SentFile): Splittable {
  const unwritten = [...chunks.entries()]
  return {
    [split]: () => ({ head: { size }, sets: new Map([[CHUNKS, new Map(unwritten.splice(0))]]) }),
  }
}

function sweepLater(state: FilesState): void {
  if (state.files.size === 0) return
  state.cx.after('sweep files', UNUSED_MS, () => {
    removeUnusedFiles(state)
    sweepLater(state)
  })
}

function removeUnusedFiles(state: FilesState): void {
  const spare = keysOf(state, (workload) => workload.spareFiles?.() ?? [])
  for (const key of removableFiles(state)) if (!spare.has(key)) removeFile(state, key)
}

/**
 * Removes the unused files, and then spare ones until there is enough room, the oldest first.
 * @param mayYield gets the full name of a file, which has its role
 */
export function makeRoom(
  state: FilesState,
  isEnough: () => boolean,
  mayYield = (_name: string) => true,
): void {
  removeUnusedFiles(state)
  for (const key of removableFiles(state).filter(mayYield)) {
    if (isEnough()) return
    removeFile(state, key)
  }
}

/** The oldest first. */
function removableFiles(state: FilesState): string[] {
  const needed = keysOf(state, (workload) => workload.sentFiles())
  const beforeMs = state.cx.monotonic() - UNUSED_MS
  return [...state.files]
    .filter(([key, { touchedMs }]) => !needed.has(key) && touchedMs <= beforeMs)
    .sort(([, a], [, b]) => a.touchedMs - b.touchedMs)
    .map(([key]) => key)
}

function keysOf(
  { workloads }: FilesState,
  addressesOf: (workload: Workload) => string[],
): Set<string> {
  return new Set(
    [...workloads.values()].flatMap((workload) =>
      addressesOf(workload).map((each) => keyOf(workload.document.name, sentFileOf(each))),
    ),
  )
}

function removeFile({ files, records }: FilesState, key: string): void {
  files.delete(key)
  records.remove(filePrefix + key)
}

/** The lines of a document's list. */
export function linesOf(
  state: FilesState,
  job: string,
  { each = '' }: JobDocument,
): readonly string[] | undefined {
  const file = completeFile(state, keyOf(job, sentFileOf(each)))
  if (file === undefined) return undefined
  // A file of empty lines would otherwise take many times its size.
  file.lines ??= Buffer.concat(file.chunks)
    .toString()
    .replace(/\n$/, '')
    .split('\n', COUNT_MAX + 1)
  return file.lines
}

/**
 * Why the `files` of these documents cannot be used.
 * @param isComing whether a file may be missing: a plan changes nothing, so its files are not sent
 */
export function sourceRefusals(
  state: FilesState,
  documents: WorkloadDocuments,
  isComing: (sha256: string) => boolean,
): Finding[] {
  return eachDocument(documents).flatMap((each) => {
    const problem = problemOfSource(state, each.name, each.document, isComing)
    return refusalAbout(each, maybe('FILE_MISSING', problem), 'files')
  })
}

function problemOfSource(
  state: FilesState,
  name: string,
  document: Template | JobDocument,
  isComing = (_sha256: string) => false,
): string | undefined {
  if (localModuleOf(document) !== undefined)
    return `has the module ${document.module}, which is not in its files: use "meseta apply", or add it there`
  const sources = sourcesIn(document)
  const local = sources.find(isLocal)
  if (local !== undefined)
    return `has the source ${local} in files, which the scheduler cannot read: use "meseta apply", or give a content`
  const missing = sources.find((each) => {
    const sha256 = sentFileOf(each) ?? ''
    return !completeFile(state, keyOf(name, sha256)) && !isComing(sha256)
  })
  return missing === undefined
    ? undefined
    : `has the source ${missing} in files, which the scheduler does not have in its role: give the path of the file instead`
}

/** What is wrong with the sent files of a run's document: the end of a sentence. */
export function problemOfFiles(
  state: FilesState,
  job: string,
  document: JobDocument,
): string | undefined {
  return problemOfSource(state, job, document) ?? problemOfInputs(state, job, document)
}

/** What is wrong with the files of `--send` and `--each`: the end of a sentence. */
export function problemOfInputs(
  state: FilesState,
  job: string,
  document: JobDocument,
): string | undefined {
  const missing = [...(document.fetch ?? []), document.each ?? ''].find(
    (each) => !isLocal(each) && !completeFile(state, keyOf(job, sentFileOf(each))),
  )
  if (missing !== undefined)
    return `needs the file ${missing}, which the scheduler does not have in its role: send it again with --send or --each`
  const { length } = linesOf(state, job, document) ?? { length: document.count }
  if (length > COUNT_MAX) return `has a list of more than ${COUNT_MAX} lines`
  return length === document.count
    ? undefined
    : `has a list of ${length} lines, but a count of ${document.count}`
}
