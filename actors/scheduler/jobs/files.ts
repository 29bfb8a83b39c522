/**
 * Files that are sent with jobs (protocol/work-files.ts). A file is collected in memory, checked, and
 * then written as a record with its chunks as parts. It is removed when no job needs it any more.
 */
import { createHash } from 'node:crypto'
import { decode, encode, formatOf } from '../../../protocol/codec.ts'
import { errorReply, type Failure, fail, failure } from '../../../protocol/errors.ts'
import { ok, type Result } from '../../../protocol/result.ts'
import { subjects } from '../../../protocol/subjects.ts'
import {
  CHUNK_BYTES,
  SENT_FILE_BYTES_MAX,
  sentFileOf,
  validateFileCall,
} from '../../../protocol/work-files.ts'
import { qualifyName, roleOfName } from '../../../protocol/work-names.ts'
import type { JobDocument } from '../../../src/workloads/spec.ts'
import type { Handlers } from '../api/handlers.ts'
import type { SchedulerState } from '../state.ts'
import type { StoredRecord } from '../store.ts'
import { type Splittable, split } from '../store-parts.ts'
import type { Job } from './job.ts'

const filePrefix = 'file/'
const CHUNKS = 'chunks'
const MIB = 1024 * 1024
/** For all files together. The leader keeps them in memory. */
const TOTAL_BYTES_MAX = 256 * MIB
/** How long a file that no job needs is kept, so that its sender can apply the job. */
const UNUSED_MS = 60_000

export interface SentFile {
  readonly size: number
  /** Those received so far. */
  readonly chunks: Uint8Array[]
  /** When it was last sent or loaded (monotonic). */
  touchedMs: number
  lines?: readonly string[]
}

function received({ size, chunks }: SentFile): number {
  return Math.min(size, chunks.length * CHUNK_BYTES)
}

/** Each role has its own files, as it has its own jobs. So a digest gives no access to another's. */
function keyOf(job: string, sha256 = ''): string {
  return qualifyName(sha256, roleOfName(job))
}

function completeFile({ files }: SchedulerState, key: string): SentFile | undefined {
  const file = files.get(key)
  return file !== undefined && received(file) === file.size ? file : undefined
}

/** Loads the stored files, and answers agents until the scheduler's actor ends. */
export function serveFiles(state: SchedulerState, loaded: readonly StoredRecord[]): void {
  const { cx, files } = state
  for (const { name, document, parts } of loaded) {
    if (!name.startsWith(filePrefix)) continue
    const chunks: Uint8Array[] = []
    for (const [key, chunk] of parts?.take(CHUNKS) ?? []) chunks[key] = chunk as Uint8Array
    const { size } = document as Pick<SentFile, 'size'>
    files.set(name.slice(filePrefix.length), { size, chunks, touchedMs: cx.monotonic() })
  }
  sweepLater(state)
  cx.subscribe(subjects(cx.cluster).workFile, ({ data, reply }) => {
    if (reply === undefined) return
    const answer = chunkFor(state, data)
    cx.publish(reply, encode(answer.ok ? answer.value : errorReply(answer.error), formatOf(data)))
  })
}

function chunkFor(state: SchedulerState, request: Uint8Array): Result<object, Failure> {
  const decoded = decode(request)
  if (!decoded.ok) return fail('INVALID_MESSAGE', { problem: decoded.error })
  const call = validateFileCall(decoded.value.value)
  if (!call.ok) return call
  const { role, sha256, chunk } = call.value.get_sent_file
  const isDefault = role === state.roles.main || role === state.roles.storage
  const file =
    completeFile(state, qualifyName(sha256, role)) ??
    (isDefault ? completeFile(state, sha256) : undefined)
  const data = file?.chunks[chunk]
  if (file === undefined || data === undefined)
    return fail('NOT_FOUND', { kind: 'sent file', id: sha256 })
  return ok({ type: call.value.type, get_sent_file: { size: file.size, data } })
}

export const fileCalls: Handlers<'SEND_FILE'> = {
  SEND_FILE(state, { send_file: { name, sha256, size, offset, data } }, answer) {
    const { files, records, cx } = state
    const invalid = (problem: string) => answer.refused(failure('INVALID_MESSAGE', { problem }))
    const key = keyOf(name, sha256)
    const present = files.get(key)
    const refusal = present?.size === size ? undefined : refusalOfFile(state, key, size)
    if (refusal !== undefined) return answer.refused(refusal)
    const file: SentFile = present?.size === size ? present : { size, chunks: [], touchedMs: 0 }
    file.touchedMs = cx.monotonic()
    files.set(key, file)
    sweepLater(state)
    const done = () => answer.done({ send_file: { received: received(file) } })
    if (received(file) === size) return records.whenWritten(filePrefix + key, done)
    // A repeated chunk, or one that was meant for the last leader.
    if (offset !== received(file)) return done()
    const length = Math.min(CHUNK_BYTES, size - offset)
    if (data.length !== length) return invalid(`send_file.data must have ${length} bytes`)
    // A copy, because the data is a view into a buffer of the connection.
    file.chunks.push(new Uint8Array(data))
    if (received(file) < size) return done()
    if (hashOf(file) === sha256) return records.put(filePrefix + key, recordOf(file), done)
    files.delete(key)
    invalid('send_file.sha256 is not that of the data')
  },
}

function refusalOfFile(state: SchedulerState, key: string, size: number): Failure | undefined {
  if (size === 0 || size > SENT_FILE_BYTES_MAX || completeFile(state, key) !== undefined) {
    const problem = `send_file.size must be that of the file, from 1 to ${SENT_FILE_BYTES_MAX} bytes`
    return failure('INVALID_MESSAGE', { problem })
  }
  const total = () => [...state.files.values()].reduce((sum, file) => sum + file.size, size)
  if (total() > TOTAL_BYTES_MAX) sweep(state)
  if (total() <= TOTAL_BYTES_MAX) return undefined
  const problem = `The scheduler has no room for these files: it keeps ${TOTAL_BYTES_MAX / MIB} MiB for all jobs. Remove jobs that are no longer needed with "meseta job rm".`
  return failure('CONFLICT', { problem })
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

function sweepLater(state: SchedulerState): void {
  if (state.files.size === 0) return
  state.cx.after('sweep files', UNUSED_MS, () => {
    sweep(state)
    sweepLater(state)
  })
}

function sweep({ workloads, files, records, cx }: SchedulerState): void {
  const needed = new Set<string>()
  for (const { document } of workloads.values()) {
    if (!('runs' in document)) continue
    const { name, document: current, runs } = document as Job
    // A finished run is not retried, but still shows the lines of its list.
    for (const run of runs) needed.add(keyOf(name, sentFileOf(run.document.each ?? '')))
    const open = runs.filter(({ state }) => state !== 'finished').map((run) => run.document)
    for (const each of new Set([current, ...open]))
      for (const address of sentAddresses(each)) needed.add(keyOf(name, sentFileOf(address)))
  }
  for (const [key, { touchedMs }] of files) {
    if (needed.has(key) || cx.monotonic() - touchedMs < UNUSED_MS) continue
    files.delete(key)
    records.remove(filePrefix + key)
  }
}

function sentAddresses({ fetch = [], each = '' }: JobDocument): string[] {
  return [...fetch, each].filter((address) => sentFileOf(address) !== undefined)
}

/** The lines of a document's list. */
export function linesOf(
  state: SchedulerState,
  job: string,
  { each = '' }: JobDocument,
): readonly string[] | undefined {
  const file = completeFile(state, keyOf(job, sentFileOf(each)))
  if (file === undefined) return undefined
  file.lines ??= Buffer.concat(file.chunks).toString().replace(/\n$/, '').split('\n')
  return file.lines
}

/** What is wrong with the sent files of a document: the end of a sentence. */
export function problemOfFiles(
  state: SchedulerState,
  job: string,
  document: JobDocument,
): string | undefined {
  const missing = sentAddresses(document).find(
    (each) => !completeFile(state, keyOf(job, sentFileOf(each))),
  )
  if (missing !== undefined)
    return `needs the file ${missing}, which the scheduler does not have in its role: send it again with --send or --each`
  const { length } = linesOf(state, job, document) ?? { length: document.count }
  return length === document.count
    ? undefined
    : `has a list of ${length} lines, but a count of ${document.count}`
}
