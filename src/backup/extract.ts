/** Writes the data of one service out of a backup, in the form that other commands and tools read. */
import { createReadStream, mkdtempSync, renameSync, rmSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { unpack } from '../../protocol/encoding/codec.ts'
import { syncToDisk } from '../adapters/storage/whole-file.ts'
import { CommandError, usage } from '../base/command-error.ts'
import { didYouMean } from '../base/input/suggestions.ts'
import { itemsOf } from '../containers/volumes/items.ts'
import { leftSuffix, partName, type SavedData, standsFor } from './data/part.ts'
import { partsNamed } from './data/selection.ts'
import { sizesIn } from './data/storage.ts'
import { servicesIn } from './documents.ts'
import type { Backup, Part } from './file.ts'
import { isData } from './index.ts'
import { isArchiveOf, isStateFileOf } from './saved-files.ts'
import { checkSection, readSection } from './sections.ts'
import { encodeState, type NamedValue } from './state-file.ts'
import { ArchiveWriter, removeAbandoned } from './storage/writing.ts'

export interface Extraction {
  readonly data: SavedData
  /** When the backup began, in ISO 8601. */
  readonly saved: string
  /** Of the open backup. */
  readonly descriptor: number
  readonly signal: AbortSignal
}

type Bytes = Iterable<Uint8Array> | AsyncIterable<Uint8Array>

/** @throws CommandError NOT_FOUND or USAGE, which says why the backup has no such data */
export function findData(backup: Backup, service: string, index: number | undefined): SavedData {
  const contentsOf = (parts: readonly Part[]) => parts.map(({ content }) => content as SavedData)
  const all = contentsOf(backup.parts.filter(isData))
  const named = contentsOf(
    partsNamed(backup.parts.filter(isData), service).filter(
      ({ name }) => name.endsWith(leftSuffix) === service.endsWith(leftSuffix),
    ),
  )
  // Without an index, the user means the data that is in use.
  const inUse = named.filter(({ idle }) => !idle)
  const own = index === undefined && inUse.length > 0 ? inUse : named
  const subjects = [...new Set(own.map((each) => each.service))]
  if (subjects.length > 1)
    throw usage(`${service} mounts several volumes`, `Name one of them: ${subjects.join(', ')}.`)
  // Beside a state, which has no index, each instance may have files.
  const exact = own.filter((each) => each.index === index)
  if (
    exact.length === 1 &&
    own.some(({ source, idle }) => source === 'state' || (idle && index !== undefined))
  )
    return exact[0] as SavedData
  const matching = own.filter((each) => index === undefined || (each.index ?? index) === index)
  const gaps = (backup.missing ?? []).filter(
    ({ name }) =>
      standsFor(name, partName(service, index)) || standsFor(partName(service, index), name),
  )
  const [found] = matching
  if (found !== undefined && matching.length === 1 && (gaps.length === 0 || index !== undefined))
    return found
  const indexes = own.map((each) => each.index).join(', ')
  if (found !== undefined)
    throw usage(`${service} has several instances, so give an index`, `The backup has ${indexes}.`)
  const lacks = (problem: string, next: string) => new CommandError('NOT_FOUND', problem, next)
  const [gap] = gaps
  if (gap !== undefined)
    throw lacks(`the backup lacks ${gap.name}: ${gap.reason}`, 'Try an older backup.')
  if (own.length > 0)
    throw lacks(`the backup has no instance ${index} of ${service}`, `It has ${indexes}.`)
  const known = servicesIn(backup)
  if (!known.includes(service))
    throw unknownService(service, [...known, ...all.map((each) => each.service)])
  throw lacks(
    `the backup has no data of ${service}`,
    '"meseta backup show" lists the parts with data. For the document, add --document.',
  )
}

/** A backup needs no login, so a name without its role is not completed. */
export function unknownService(service: string, known: readonly string[]): CommandError {
  const inRole = [...new Set(known.filter((name) => name.endsWith(`/${service}`)))]
  const next =
    inRole.length > 0
      ? `Give the whole name: ${inRole.join(' or ')}.`
      : (didYouMean(service, known) ?? '"meseta backup show" lists the services with data.')
  return new CommandError('NOT_FOUND', `the backup has no service ${service}`, next)
}

/** For storage or a state. */
export function isEarlierExtract(path: string, { data, descriptor }: Extraction): boolean {
  const { source, service, index = 0, section } = data
  if (source !== 'storage') return isStateFileOf(path, service)
  const folders = Object.keys(sizesIn(() => readSection(descriptor, section)))
  return isArchiveOf(path, { service, index }, folders)
}

/** Replaces the file only once the new one is whole. */
export async function extractToFile(extraction: Extraction, path: string): Promise<void> {
  if (extraction.data.source === 'storage') return writeArchive(extraction, path)
  return writeFile(path, bytesOf(extraction), extraction.signal)
}

/** Yields nothing before it has checked all, so that no program loads half of a damaged dump. */
export async function* extractToStream(extraction: Extraction): AsyncGenerator<Uint8Array> {
  const { data, descriptor } = extraction
  if (data.source !== 'storage') {
    await checkSection(descriptor, data.section)
    return yield* bytesOf(extraction)
  }
  const directory = mkdtempSync(join(tmpdir(), 'meseta-extract-'))
  const path = join(directory, 'storage.tar')
  // The file loses its name before the first byte, because a reader that leaves ends the process.
  const file = await writeArchive(extraction, path)
    .then(() => open(path))
    .finally(() => rmSync(directory, { recursive: true, force: true }))
  yield* createReadStream('', { fd: file })
}

export async function writeFile(path: string, bytes: Bytes, signal: AbortSignal): Promise<void> {
  removeAbandoned(path)
  const draft = `${path}.partial-${process.pid}`
  const file = await open(draft, 'ax', 0o600)
  try {
    for await (const each of bytes) {
      signal.throwIfAborted()
      await file.appendFile(each)
    }
    await file.sync()
    renameSync(draft, path)
    syncToDisk(dirname(path))
  } finally {
    rmSync(draft, { force: true })
    await file.close()
  }
}

/** A dump as its command has printed it, or a state as `meseta store save` writes it. */
function bytesOf({ data, saved, descriptor }: Extraction): Bytes {
  const frames = () => readSection(descriptor, data.section)
  if (data.source === 'dump') return frames()
  async function* pages() {
    let count = 0
    for (const frame of frames()) count += (unpack(frame) as NamedValue[]).length
    for (const frame of frames()) yield { count, variables: unpack(frame) as NamedValue[] }
  }
  return encodeState(pages(), { service: data.service, saved })
}

/** The tar archive of `meseta service save`. */
async function writeArchive(extraction: Extraction, path: string): Promise<void> {
  const { data, saved, descriptor, signal } = extraction
  // Signals arrive only between turns.
  const progress = () => nextTurn().then(() => signal.throwIfAborted())
  const writer = new ArchiveWriter(path)
  try {
    for (const frame of readSection(descriptor, data.section)) {
      for (const item of itemsOf(frame)) writer.take(item)
      await progress()
    }
    await writer.finish({ service: data.service, index: data.index ?? 0, saved }, progress)
  } finally {
    writer.discard()
  }
}
