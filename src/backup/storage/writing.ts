/**
 * Makes a file of saved storage from a stream. Later passes change what earlier ones have sent, so
 * the contents wait in a directory beside the file until the stream ends.
 */
import { createHash } from 'node:crypto'
import * as fs from 'node:fs'
import { dirname } from 'node:path'
import { freeBytes } from '../../adapters/storage/free-space.ts'
import { syncToDisk } from '../../adapters/storage/whole-file.ts'
import { CommandError } from '../../base/command-error.ts'
import {
  type ReceivedFile,
  ReceivedFiles,
  readFully,
  writeFully,
} from '../../containers/volumes/files.ts'
import {
  type Begin,
  BLOCK_BYTES,
  blockCount,
  blocksOf,
  type Entry,
  hashOf,
  type Item,
  megabytesText,
} from '../../containers/volumes/items.ts'
import { checksumName, type Description, descriptionName, directoriesOf } from './description.ts'
import { checkArchive, type Progress } from './reading.ts'
import { encodeHeader, type Header, padded, paddingOf, RECORD_BYTES } from './tar.ts'

/** Without `saved`, the data is from now. */
type Origin = Pick<Description, 'service' | 'index'> & Partial<Pick<Description, 'saved'>>

export class ArchiveWriter {
  isComplete = false
  readonly #path: string
  readonly #directory: string
  readonly #files: ReceivedFiles
  readonly #entries: Entry[] = []
  readonly #digest = createHash('sha256')
  #begin: Begin | undefined
  #descriptor = -1
  #size = 0

  /** Call `discard` in any case. */
  constructor(path: string) {
    this.#path = path
    removeAbandoned(path)
    this.#directory = `${path}.partial-${process.pid}`
    this.#files = new ReceivedFiles(this.#directory)
  }

  take(item: Item): void {
    if (item.type === 'block') this.#files.write(item)
    else if (item.type === 'drop') this.#files.drop(item.file)
    else if (item.type === 'entry') this.#entries.push(item)
    else if (item.type === 'pass') this.isComplete = item.final
    else {
      this.#begin = item
      const bytes = Object.values(item.volumes).reduce((sum, each) => sum + each, 0)
      const free = freeBytes(this.#directory)
      if (bytes <= free) return
      const problem = `${dirname(this.#path)} has room for ${Math.floor(free / 2 ** 20)} MB, but the data takes ${megabytesText(bytes)}`
      throw new CommandError('NO_SPACE', problem, 'Free some space, or choose another --file.')
    }
  }

  /** Replaces the file once the new one is durable and has been read back. Resolves with its size. */
  async finish(of: Origin, progress: Progress): Promise<number> {
    const draft = `${this.#directory}/archive`
    this.#descriptor = fs.openSync(draft, 'wx', 0o600)
    try {
      await this.#writeAll(of, progress)
      fs.fsyncSync(this.#descriptor)
    } finally {
      fs.closeSync(this.#descriptor)
    }
    await checkArchive(draft, progress)
    fs.renameSync(draft, this.#path)
    syncToDisk(dirname(this.#path))
    return this.#size
  }

  discard(): void {
    fs.rmSync(this.#directory, { recursive: true, force: true })
  }

  async #writeAll(of: Origin, progress: Progress): Promise<void> {
    const { volumes = {}, user } = this.#begin ?? {}
    const folders = Object.keys(volumes)
    const directories = directoriesOf(folders)
    const bytes = folders.map(() => 0)
    const counted = new Set<ReceivedFile>()
    for (const { volume, content } of this.#entries) {
      const file = content && this.#files.complete(content)
      if (file === undefined || counted.has(file)) continue
      counted.add(file)
      bytes[folders.indexOf(volume)]! += file.bytes
    }
    const description: Description = {
      format: 1,
      ...of,
      saved: of.saved ?? new Date().toISOString(),
      ...(user && { user }),
      volumes: folders.map((folder, at) => ({
        folder,
        directory: directories[at]!,
        bytes: bytes[at]!,
      })),
    }
    this.#writeText(
      descriptionName,
      Buffer.from(JSON.stringify(description, null, 2)).toString('latin1'),
    )
    const names = new Map<ReceivedFile, string>()
    for (const entry of this.#entries) {
      const { volume, path, kind, content } = entry
      const slash = kind === 'directory' && path !== '' ? '/' : ''
      const name = `${directories[folders.indexOf(volume)]}/${path}${slash}`
      const file = content && this.#files.complete(content)
      const first = file && names.get(file)
      const link = first === undefined ? {} : ({ kind: 'link', target: first } as const)
      const header = { ...entry, name, size: 0, ...link }
      if (content && file && first === undefined) {
        names.set(file, name)
        await this.#writeFile(header, file, content.size, progress)
      } else this.#append(encodeHeader(header))
      await progress('writing', this.#size, this.#files.bytes)
    }
    this.#writeText(checksumName, this.#digest.copy().digest('hex'))
    this.#append(Buffer.alloc(2 * RECORD_BYTES))
  }

  async #writeFile(header: Header, file: ReceivedFile, size: number, progress: Progress) {
    const blocks = blocksOf(file.hashes, size)
    const lengthOf = (block: number) => Math.min(BLOCK_BYTES, size - block * BLOCK_BYTES)
    const isSparse = blocks.length < blockCount(size) || file.bytes < size
    const ranges = [...blocks.map((block) => [block * BLOCK_BYTES, lengthOf(block)]), [size, 0]]
    const map = padded(isSparse ? `${[ranges.length, ...ranges.flat()].join('\n')}\n` : '')
    const stored = blocks.reduce((sum, block) => sum + lengthOf(block), map.length)
    this.#append(encodeHeader({ ...header, size: stored, ...(isSparse && { realSize: size }) }))
    this.#append(map)
    const descriptor = fs.openSync(file.path, 'r')
    try {
      for (const block of blocks) {
        const data = readFully(descriptor, block * BLOCK_BYTES, lengthOf(block))
        if (hashOf(data) !== file.hashes.get(block))
          throw new CommandError('DAMAGED', 'the disk returns other data than was written')
        this.#append(data)
        await progress('writing', this.#size, this.#files.bytes)
      }
    } finally {
      fs.closeSync(descriptor)
    }
    this.#append(Buffer.alloc(paddingOf(stored)))
    // So the disk needs room for only one file twice.
    fs.unlinkSync(file.path)
  }

  #writeText(name: string, text: string): void {
    const attributes = { mode: 0o600, uid: 0, gid: 0, mtime: Math.floor(Date.now() / 1000) }
    this.#append(encodeHeader({ name, kind: 'file', size: text.length + 1, ...attributes }))
    this.#append(padded(`${text}\n`))
  }

  #append(data: Uint8Array): void {
    writeFully(this.#descriptor, data, this.#size)
    this.#digest.update(data)
    this.#size += data.length
  }
}

/** The directories of commands that were killed. */
export function removeAbandoned(path: string): void {
  for (const name of fs.readdirSync(dirname(path))) {
    const [, of, pid] = /^(.*)\.partial-(\d+)$/s.exec(`${dirname(path)}/${name}`) ?? []
    if (of?.replace(/^\/\//, '/') === path && !isOtherProcess(Number(pid)))
      fs.rmSync(`${of}.partial-${pid}`, { recursive: true, force: true })
  }
}

function isOtherProcess(pid: number): boolean {
  try {
    return pid !== process.pid && process.kill(pid, 0)
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}
