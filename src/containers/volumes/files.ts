/** Keeps the blocks of a stream (items.ts) in files that are named by number. */
import * as fs from 'node:fs'
import {
  BLOCK_BYTES,
  type Block,
  type Content,
  digestOf,
  type Hashes,
  hashOf,
  isZero,
} from './items.ts'

const PAGE_BYTES = 4096
/** Below PATH_MAX. */
const PATH_BYTES = 4000

export interface ReceivedFile {
  path: string | Buffer
  readonly hashes: Hashes
  /** The room that it takes. */
  bytes: number
  isComplete: boolean
}

export class ReceivedFiles {
  /** The room that all of them take. */
  bytes = 0
  readonly #directory: string
  readonly #files = new Map<number, ReceivedFile>()

  constructor(directory: string) {
    this.#directory = directory
    fs.mkdirSync(directory, { mode: 0o700 })
  }

  write({ file: number, block, data, hash, sparse }: Block): ReceivedFile {
    const file = this.#fileOf(number)
    if (file.isComplete || data.length > BLOCK_BYTES || hashOf(data) !== hash)
      throw new Error('a block has arrived damaged')
    const position = block * BLOCK_BYTES
    this.#change(file, (descriptor) => {
      if (!sparse || file.hashes.has(block)) return writeFully(descriptor, data, position)
      for (let at = 0; at < data.length; at += PAGE_BYTES) {
        const page = data.subarray(at, at + PAGE_BYTES)
        if (!isZero(page)) writeFully(descriptor, page, position + at)
      }
      if (fs.fstatSync(descriptor).size < position + data.length)
        fs.ftruncateSync(descriptor, position + data.length)
    })
    file.hashes.set(block, hash)
    return file
  }

  drop(number: number): ReceivedFile {
    const file = this.#fileOf(number)
    if (file.isComplete) throw new Error('a file is dropped although it has a name')
    fs.rmSync(file.path, { force: true })
    this.bytes -= file.bytes
    this.#files.delete(number)
    return file
  }

  /** Gives a file its size, and checks that no block is missing. */
  complete({ file: number, size, digest }: Content): ReceivedFile {
    const file = this.#fileOf(number)
    if (file.isComplete) return file
    if (digestOf(file.hashes, size) !== digest) throw new Error('a file differs from its original')
    this.#change(file, (descriptor) => fs.ftruncateSync(descriptor, size))
    for (const block of file.hashes.keys())
      if (block * BLOCK_BYTES >= size) file.hashes.delete(block)
    file.isComplete = true
    return file
  }

  #fileOf(number: number): ReceivedFile {
    const path = `${this.#directory}/${number}`
    const file = this.#files.get(number) ?? { path, hashes: new Map(), bytes: 0, isComplete: false }
    this.#files.set(number, file)
    return file
  }

  #change(file: ReceivedFile, work: (descriptor: number) => void): void {
    const descriptor = fs.openSync(file.path, fs.constants.O_WRONLY | fs.constants.O_CREAT, 0o600)
    try {
      work(descriptor)
      const bytes = roomOf(fs.fstatSync(descriptor))
      this.bytes += bytes - file.bytes
      file.bytes = bytes
    } finally {
      fs.closeSync(descriptor)
    }
  }
}

/** A tree can be deeper than the longest path that the kernel takes. An open directory stands for the beginning. */
export function withShortPath<T>(path: string | Buffer, work: (short: Buffer) => T): T {
  const whole = Buffer.from(path)
  if (whole.length <= PATH_BYTES) return work(whole)
  const slash = whole.indexOf('/', PATH_BYTES / 2)
  if (slash < 0) return work(whole)
  const directory = fs.openSync(whole.subarray(0, slash), fs.constants.O_DIRECTORY)
  try {
    return withShortPath(
      Buffer.concat([Buffer.from(`/proc/self/fd/${directory}`), whole.subarray(slash)]),
      work,
    )
  } finally {
    fs.closeSync(directory)
  }
}

export function roomOf({ size, blocks }: fs.Stats | fs.BigIntStats): number {
  return Math.min(Number(size), Number(blocks) * 512)
}

export function writeFully(descriptor: number, data: Uint8Array, position: number): void {
  for (let at = 0; at < data.length;)
    at += fs.writeSync(descriptor, data, at, data.length - at, position + at)
}

/** Shorter only at the end of the file. */
export function readFully(descriptor: number, position: number, length: number): Buffer {
  const data = Buffer.allocUnsafe(length)
  for (let at = 0; at < length;) {
    const count = fs.readSync(descriptor, data, at, length - at, position + at)
    if (count === 0) return data.subarray(0, at)
    at += count
  }
  return data
}
