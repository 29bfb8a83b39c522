/**
 * Turns a stream (items.ts) into trees, in a directory that only the agent can enter. Anybody may
 * have made the stream: a name is only ever created, and only in a directory of the same stream.
 */
import * as fs from 'node:fs'
import { freeBytes } from '../../adapters/storage/free-space.ts'
import { type ReceivedFile, ReceivedFiles, readFully, withShortPath } from './files.ts'
import {
  type Begin,
  BLOCK_BYTES,
  type Entry,
  hashOf,
  type Item,
  megabytesText,
  shownPath,
} from './items.ts'
import { completePath, treePath, type WriteJob } from './job.ts'
import { ownership, usersProblem } from './owners.ts'
import { makeNode, syncFileSystem } from './programs.ts'

/** Left on the disk for the agent and the other tasks. */
export const SPARE_BYTES = 16 * 2 ** 20
const nodeTypes = { fifo: 'p', character: 'c', block: 'b' } as const

export class VolumeWriter {
  /** Entries that did not get their owner or mode. */
  changed = 0
  isComplete = false
  readonly #job: WriteJob
  readonly #files: ReceivedFiles
  /** The lengths of the blocks that have not been read back yet. */
  readonly #unverified = new Map<ReceivedFile, Map<number, number>>()
  readonly #named = new Set<ReceivedFile>()
  /** By full path, parents first. */
  readonly #directories = new Map<string, Entry>()
  /** Bytes, by volume. */
  readonly #used = new Map<string, number>()
  #source: Begin | undefined

  constructor(job: WriteJob) {
    this.#job = job
    fs.mkdirSync(job.staging, { mode: 0o700 })
    this.#files = new ReceivedFiles(`${job.staging}/files`)
  }

  take(item: Item): void {
    if (this.isComplete) throw new Error('the stream goes on after its end')
    if (item.type === 'begin') this.#begin(item)
    else if (item.type === 'drop') this.#unverified.delete(this.#files.drop(item.file))
    else if (item.type === 'entry') this.#create(item)
    else if (item.type === 'pass') this.#endPass(item.final)
    else {
      this.#checkDisk(item.data.length)
      const file = this.#files.write(item)
      const lengths = this.#unverified.get(file) ?? new Map<number, number>()
      this.#unverified.set(file, lengths.set(item.block, item.data.length))
      // A pass also brings files that are deleted before its end.
      if (this.#files.bytes > 2 * sum(this.#job.volumes.map(({ bytes }) => bytes)) + SPARE_BYTES)
        throw new Error('the data is larger than its volumes')
    }
  }

  #begin(source: Begin): void {
    const problem = usersProblem(this.#job.owners, source)
    if (problem !== undefined) throw new Error(problem)
    this.#source = source
    const { volumes } = source
    for (const [volume, bytes] of Object.entries(volumes)) this.#checkSize(volume, bytes)
    this.#checkDisk(sum(Object.values(volumes)))
  }

  #checkDisk(bytes: number): void {
    const free = Math.max(0, freeBytes(this.#job.staging) - SPARE_BYTES)
    if (bytes > free)
      throw new Error(
        `the disk has room for ${Math.floor(free / 2 ** 20)} MB, but ${megabytesText(bytes)} more are needed`,
      )
  }

  #checkSize(volume: string, bytes: number): void {
    const most = this.#job.volumes[this.#positionOf(volume)]?.bytes ?? 0
    if (bytes > most)
      throw new Error(
        `the volume ${volume} has room for ${megabytesText(most)}, but the data takes ${megabytesText(bytes)}: raise "storage" in the service's document`,
      )
  }

  #positionOf(volume: string): number {
    const position = this.#job.volumes.findIndex(({ folder }) => folder === volume)
    if (position < 0) throw new Error(`the service has no volume ${JSON.stringify(volume)}`)
    return position
  }

  #rootOf(position: number): string {
    return Buffer.from(treePath(this.#job.staging, position)).toString('latin1')
  }

  #create(entry: Entry): void {
    const { kind, volume } = entry
    const root = this.#rootOf(this.#positionOf(volume))
    const full = entry.path === '' ? root : `${root}/${entry.path}`
    const slash = full.lastIndexOf('/')
    const isInside =
      entry.path === ''
        ? kind === 'directory'
        : this.#directories.has(full.slice(0, slash)) &&
          !/^\.{0,2}$|[\0\u0100-\uffff]/.test(full.slice(slash + 1))
    if (!isInside) throw new Error(`${shownPath(entry)} is not in a directory of its volume`)
    withShortPath(Buffer.from(full, 'latin1'), (path) => this.#createAt(path, full, entry))
  }

  #createAt(path: Buffer, full: string, entry: Entry): void {
    const { kind, content, target, device, volume } = entry
    if (kind === 'directory') {
      fs.mkdirSync(path, { mode: 0o700 })
      this.#directories.set(full, entry)
      return
    }
    if (kind === 'symlink') fs.symlinkSync(Buffer.from(target ?? '', 'latin1'), path)
    else if (kind === 'file') {
      if (content === undefined) throw new Error(`${shownPath(entry)} has no content`)
      const file = this.#files.complete(content)
      // Unlike a rename, a link never replaces a name.
      withShortPath(file.path, (existing) => fs.linkSync(existing, path))
      if (this.#named.has(file)) return
      fs.unlinkSync(file.path)
      file.path = Buffer.from(full, 'latin1')
      this.#named.add(file)
      this.#used.set(volume, (this.#used.get(volume) ?? 0) + file.bytes)
    } else {
      if (kind !== 'fifo' && this.#job.owners.others !== 'trusted')
        throw new Error(`${shownPath(entry)} is a device, which only an administrator can restore`)
      const node = `${this.#job.staging}/node`
      makeNode(node, nodeTypes[kind], device && kind !== 'fifo' ? [device.major, device.minor] : [])
      fs.linkSync(node, path)
      fs.unlinkSync(node)
    }
    this.#setAttributes(path, entry)
  }

  #setAttributes(path: Buffer, entry: Entry): void {
    const { uid, gid, mode, isChanged } = ownership(this.#job.owners, this.#source, entry)
    if (isChanged) this.changed++
    // Any other agent runs all tasks as itself. The mode comes later, because this clears setuid.
    if (process.getuid?.() === 0) fs.lchownSync(path, uid, gid)
    if (entry.kind !== 'symlink') fs.chmodSync(path, mode)
    // Node takes a negative number for the present time, but not such a text. It rounds down.
    const time = String(entry.mtime + 5e-7)
    fs.lutimesSync(path, time, time)
  }

  #endPass(isFinal: boolean): void {
    const { staging, volumes } = this.#job
    if (isFinal) {
      for (const [position, { folder }] of volumes.entries()) {
        if (!this.#directories.has(this.#rootOf(position)))
          throw new Error(`the data lacks the volume ${folder}`)
        this.#checkSize(folder, this.#used.get(folder) ?? 0)
      }
      for (const [full, entry] of [...this.#directories].reverse())
        withShortPath(Buffer.from(full, 'latin1'), (path) => this.#setAttributes(path, entry))
    }
    syncFileSystem(staging)
    for (const [file, lengths] of this.#unverified) verify(file, lengths)
    this.#unverified.clear()
    if (!isFinal) return
    fs.mkdirSync(completePath(staging))
    const descriptor = fs.openSync(staging, 'r')
    fs.fsyncSync(descriptor)
    fs.closeSync(descriptor)
    this.isComplete = true
  }
}

function verify({ path, hashes }: ReceivedFile, lengths: ReadonlyMap<number, number>): void {
  const descriptor = withShortPath(path, (short) => fs.openSync(short, 'r'))
  try {
    for (const [block, length] of lengths) {
      const hash = hashes.get(block)
      if (hash !== undefined && hash !== hashOf(readFully(descriptor, block * BLOCK_BYTES, length)))
        throw new Error('the disk returns other data than was written')
    }
  } finally {
    fs.closeSync(descriptor)
  }
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0)
}
