/**
 * A backup on disk. Without data of services, the file is only its index (file.ts). Otherwise it has:
 *
 * 1. a line with the format, which makes older releases refuse the file
 * 2. a section (sections.ts) for each part with data
 * 3. the index
 * 4. the size of the index (4 bytes, big-endian)
 */
import * as fs from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { isNoSpace } from '../adapters/storage/disk.ts'
import { syncToDisk } from '../adapters/storage/whole-file.ts'
import { writeFully } from '../containers/volumes/files.ts'
import { formatWithData, isBackup } from './file.ts'
import { checkSection, type Section, SectionWriter } from './sections.ts'
import { removeAbandoned } from './storage/writing.ts'

const firstLine = Buffer.from(`${JSON.stringify({ format: formatWithData })}\n`)
const sizeBytes = 4

/** A backup that is being written. Call `discard` in any case. */
export class Draft {
  readonly #path: string
  readonly #partial: string
  #descriptor: number | undefined
  #end = firstLine.length

  /** @param path `-` is standard output */
  constructor(path: string) {
    this.#path = path
    this.#partial = `${path}.partial-${process.pid}`
  }

  /** Adds a section, and reads it back. If that fails, the file keeps nothing of it. */
  async add(fill: (writer: SectionWriter) => Promise<void>): Promise<Section> {
    const descriptor = this.#open()
    const writer = new SectionWriter(descriptor, this.#end)
    try {
      await fill(writer)
      await checkSection(descriptor, writer.section)
    } catch (error) {
      writer.clear()
      throw error
    }
    this.#end += writer.section.length
    return writer.section
  }

  get hasData(): boolean {
    return this.#end > firstLine.length
  }

  /** Replaces the file once the new one is durable. */
  async finish(index: Buffer): Promise<void> {
    const descriptor = this.#open()
    if (this.hasData) {
      const size = Buffer.alloc(sizeBytes)
      size.writeUInt32BE(index.length)
      writeFully(descriptor, firstLine, 0)
      writeFully(descriptor, Buffer.concat([index, size]), this.#end)
    } else writeFully(descriptor, index, 0)
    if (this.#path === '-') {
      const bytes = fs.createReadStream('', { fd: descriptor, start: 0, autoClose: false })
      return pipeline(bytes, process.stdout, { end: false })
    }
    fs.fsyncSync(descriptor)
    fs.renameSync(this.#partial, this.#path)
    syncToDisk(dirname(this.#path))
  }

  discard(): void {
    if (this.#descriptor === undefined) return
    fs.rmSync(this.#partial, { force: true })
    fs.closeSync(this.#descriptor)
    this.#descriptor = undefined
  }

  #open(): number {
    if (this.#descriptor !== undefined) return this.#descriptor
    const isOutput = this.#path === '-'
    if (!isOutput) removeAbandoned(this.#path)
    const path = isOutput ? scratchPath() : this.#partial
    this.#descriptor = fs.openSync(path, 'wx+', 0o600)
    if (isOutput) fs.rmSync(path)
    return this.#descriptor
  }
}

/** Whether a write of this process has found no room. A refusal from the cluster has no `syscall`. */
export function isOwnDiskFull(error: unknown): boolean {
  return isNoSpace(error) && (error as NodeJS.ErrnoException).syscall !== undefined
}

export interface Archive {
  readonly index: Buffer
  /** For reading the sections. Absent for a pipe that has none. */
  readonly file?: FileHandle
}

/** Nothing here blocks, because the file is often on another machine. `-` is standard input. */
export async function withArchive<T>(
  path: string,
  use: (archive: Archive) => T | Promise<T>,
): Promise<T> {
  const isFile = path !== '-' && (await fs.promises.stat(path)).isFile()
  const source = isFile
    ? await open(path)
    : await receive(path === '-' ? process.stdin : fs.createReadStream(path))
  if (Buffer.isBuffer(source)) return use({ index: source })
  try {
    return await use({ index: await indexOf(source), file: source })
  } finally {
    await source.close()
  }
}

/** A pipe can be read only once, so a backup with sections goes into a file without a name. */
async function receive(pipe: AsyncIterable<Buffer>): Promise<Buffer | FileHandle> {
  const chunks: Buffer[] = []
  let file: FileHandle | undefined
  for await (const chunk of pipe) {
    chunks.push(chunk)
    if (file === undefined && Buffer.concat(chunks, firstLine.length).equals(firstLine)) {
      const path = scratchPath()
      file = await open(path, 'ax+', 0o600)
      fs.rmSync(path)
    }
    await file?.appendFile(Buffer.concat(chunks.splice(0)))
  }
  return file ?? Buffer.concat(chunks)
}

/** If there is no index, this returns the beginning of the file, and decoding that names the problem. */
async function indexOf(file: FileHandle): Promise<Buffer> {
  const read = async (position: number, length: number): Promise<Buffer> => {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, position)
    return buffer.subarray(0, bytesRead)
  }
  const { size } = await file.stat()
  const beginning = await read(0, 100)
  if (!isBackup(beginning)) return beginning
  if (!beginning.subarray(0, firstLine.length).equals(firstLine)) return file.readFile()
  const length = (await read(size - sizeBytes, sizeBytes)).readUInt32BE()
  const start = size - sizeBytes - length
  const isThere = start > 0 && isBackup(await read(start, firstLine.length))
  return isThere ? read(start, length) : beginning
}

function scratchPath(): string {
  return join(tmpdir(), `meseta-backup-${crypto.randomUUID()}`)
}
