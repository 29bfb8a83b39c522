/** Turns a file of saved storage (description.ts) into a stream, which ends only if the file is whole. */
import { createHash } from 'node:crypto'
import * as fs from 'node:fs'
import { CommandError } from '../../base/command-error.ts'
import { defined } from '../../base/defined.ts'
import { readFully } from '../../containers/volumes/files.ts'
import {
  BLOCK_BYTES,
  blockCount,
  type Content,
  digestOf,
  type Hashes,
  hashOf,
  type Item,
} from '../../containers/volumes/items.ts'
import { isBackup } from '../file.ts'
import { checksumName, Description, descriptionName } from './description.ts'
import { type Header, paddingOf, RECORD_BYTES, readHeader } from './tar.ts'

/** Rejects if the command is interrupted. */
export type Progress = (doing: string, bytes: number, total: number) => Promise<void>

/** A file in the archive, and where its data begins. */
interface Stored {
  readonly header: Header
  readonly position: number
}

/** A whole file, or an archive inside the file of a project. */
export type Source =
  string | { readonly path: string; readonly start: number; readonly size: number }

export class ArchiveReader {
  readonly description: Description
  readonly size: number
  position = 0
  readonly #path: string
  readonly #start: number
  readonly #descriptor: number
  #digest = createHash('sha256')

  /** Call `close` in any case. */
  constructor(source: Source) {
    const { path, start, size } =
      typeof source === 'string'
        ? { path: source, start: 0, size: fs.statSync(source).size }
        : source
    this.#path = path
    this.#start = start
    this.#descriptor = fs.openSync(path, 'r')
    this.size = size
    if (isBackup(readFully(this.#descriptor, start, RECORD_BYTES)))
      throw new CommandError(
        'CONFLICT',
        `${path} is a backup of the cluster, and not a file of "meseta service save"`,
        `Nothing has changed. Use: meseta backup restore-data ${path} SERVICE`,
      )
    const header = this.size < RECORD_BYTES ? undefined : readHeader(this.#read)
    if (header?.name !== descriptionName)
      throw this.#damaged('is not a file of "meseta service save", or is compressed')
    const description = parseJson(this.#text(header)) as Description | undefined
    if (Number(description?.format) > 1) throw this.#damaged('comes from a newer release')
    if (description === undefined || Description.check(description)) throw this.#damaged()
    this.description = description
  }

  close(): void {
    fs.closeSync(this.#descriptor)
  }

  /** The room that each volume needs. */
  sizesOf(folders: ReadonlyMap<string, string>): Record<string, number> {
    const wanted = this.description.volumes.filter(({ folder }) => folders.has(folder))
    return Object.fromEntries(wanted.map(({ folder, bytes }) => [folders.get(folder), bytes]))
  }

  /** @param folders the volume that gets each one of the file. Others are left out. */
  *items(folders: ReadonlyMap<string, string>): Generator<Item | undefined> {
    const { volumes, user } = this.description
    yield defined({ type: 'begin' as const, volumes: this.sizesOf(folders), user })
    const contents = new Map<string, Content>()
    const leftOut = new Map<string, Stored>()
    for (let file = 0; ; file++) {
      const expected = this.#digest.copy().digest('hex')
      const header = readHeader(this.#read)
      if (header?.name === checksumName) {
        if (this.#text(header).trim() !== expected) throw this.#damaged()
        if (this.#read(2 * RECORD_BYTES).some((byte) => byte !== 0)) throw this.#damaged()
        break
      }
      const within = volumes.find(({ directory }) => header?.name.startsWith(`${directory}/`))
      if (header === undefined || header.kind === 'pax' || within === undefined)
        throw this.#damaged()
      const { name, kind, mode, uid, gid, mtime, target = '', device } = header
      const volume = folders.get(within.folder)
      const isLinked = kind === 'link'
      if (kind === 'file' && volume === undefined && folders.size > 0)
        leftOut.set(name, { header, position: this.position })
      const content = kind === 'file' ? yield* this.#blocks(header, file, volume) : undefined
      if (volume === undefined) {
        yield
        continue
      }
      if (content !== undefined) contents.set(name, content)
      const missed = isLinked && !contents.has(target) ? leftOut.get(target) : undefined
      if (missed !== undefined) contents.set(target, yield* this.#readAgain(missed, file, volume))
      const linked = isLinked ? contents.get(target) : content
      if (isLinked && linked === undefined) throw this.#damaged()
      yield {
        type: 'entry',
        volume,
        kind: isLinked ? 'file' : kind,
        mode,
        uid,
        gid,
        mtime,
        path: name.slice(within.directory.length + 1).replace(/\/$/, ''),
        ...(linked && { content: linked }),
        ...(kind === 'symlink' && { target }),
        ...((kind === 'block' || kind === 'character') && device && { device }),
      }
    }
    yield { type: 'pass', final: true }
  }

  /** For a hard link into a volume that is left out. The checksum covers the first reading. */
  *#readAgain(
    { header, position }: Stored,
    file: number,
    volume: string,
  ): Generator<Item | undefined, Content> {
    const resumeAt = this.position
    const digest = this.#digest.copy()
    this.position = position
    const content = yield* this.#blocks(header, file, volume)
    this.position = resumeAt
    this.#digest = digest
    return content
  }

  *#blocks(
    { size: stored, realSize }: Header,
    file: number,
    volume: string | undefined,
  ): Generator<Item | undefined, Content> {
    const end = this.position + stored
    if (end > this.size) throw this.#damaged('is cut off')
    const size = realSize ?? stored
    const sparse = realSize !== undefined
    const hashes: Hashes = new Map()
    for (const block of sparse ? this.#map(end) : Array(blockCount(size)).keys()) {
      if (!Number.isInteger(block) || block < 0 || block >= blockCount(size)) throw this.#damaged()
      const data = this.#read(Math.min(BLOCK_BYTES, size - block * BLOCK_BYTES))
      const hash = volume === undefined ? '' : hashOf(data)
      hashes.set(block, hash)
      yield volume === undefined ? undefined : { type: 'block', file, block, data, hash, sparse }
    }
    if (this.position !== end) throw this.#damaged()
    this.#read(paddingOf(stored))
    return { file, size, digest: digestOf(hashes, size) }
  }

  /** The blocks of a sparse file. Its map has a count, and then an offset and a length for each. */
  #map(end: number): number[] {
    const numbers: number[] = []
    for (let rest = ''; numbers.length <= 2 * (numbers[0] ?? 0);) {
      if (this.position >= end || rest.length > RECORD_BYTES) throw this.#damaged()
      const lines = (rest + this.#read(RECORD_BYTES).toString('latin1')).split('\n')
      rest = lines.pop() ?? ''
      numbers.push(...lines.map(Number))
    }
    return numbers.flatMap((offset, at) =>
      at % 2 === 1 && numbers[at + 1] !== 0 ? offset / BLOCK_BYTES : [],
    )
  }

  #text({ size }: Header): string {
    if (size > 2 ** 20) throw this.#damaged()
    return this.#read(size + paddingOf(size)).toString('utf8', 0, size)
  }

  readonly #read = (length: number): Buffer => {
    const data = readFully(this.#descriptor, this.#start + this.position, length)
    if (data.length < length) throw this.#damaged('is cut off')
    this.position += length
    this.#digest.update(data)
    return data
  }

  #damaged(problem = 'is damaged'): CommandError {
    return new CommandError('DAMAGED', `${this.#path} ${problem}`, 'Nothing has changed.')
  }
}

/** Reads only the beginning of the file. @throws CommandError DAMAGED */
export function describeArchive(source: Source): Description {
  const reader = new ArchiveReader(source)
  reader.close()
  return reader.description
}

/** Reads the whole file. @throws CommandError DAMAGED */
export async function checkArchive(source: Source, progress: Progress): Promise<Description> {
  const reader = new ArchiveReader(source)
  try {
    for (const _ of reader.items(new Map()))
      await progress('checking', reader.position, reader.size)
    return reader.description
  } finally {
    reader.close()
  }
}

export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text) ?? undefined
  } catch {
    return undefined
  }
}
