/**
 * The `Disk` port in memory, for tests and simulations: a tree of inodes with volatile pages, crashes
 * and injected faults. It follows the rules in `disk.ts`.
 */
import {
  type Clock,
  type Disk,
  DiskError,
  type FileHandle,
  type FileStat,
  type Random,
} from '../../runtime/ports.ts'
import type { FileMode } from '../storage/disk.ts'
import { DiskCalls, type DiskFaults } from './memory-calls.ts'
import { MemoryHandle } from './memory-handle.ts'
import {
  type FileNode,
  MemoryTree,
  modeOf,
  type Node,
  newDirectory,
  newSymlink,
  type Owner,
} from './memory-tree.ts'
import { Volume } from './memory-volume.ts'
import { Timing } from './timing.ts'

export type { DiskFaults } from './memory-calls.ts'

export interface MemoryDiskOptions {
  readonly clock: Clock
  /** Default: calls take no time. */
  readonly timing?: Timing
}

/** An empty disk of 1 TiB. It exists as long as this object, across `crash`. */
export function memoryDisk({ clock, timing = new Timing(clock) }: MemoryDiskOptions): MemoryDisk {
  return new MemoryDisk(clock, timing)
}

export class MemoryDisk implements Disk {
  readonly #clock: Clock
  readonly #calls: DiskCalls
  readonly #volume: Volume
  #tree = new MemoryTree()

  constructor(clock: Clock, timing: Timing) {
    this.#clock = clock
    this.#calls = new DiskCalls(clock, timing)
    this.#volume = new Volume(clock)
  }

  /** Replaces the current faults. */
  setFaults(faults: DiskFaults): void {
    this.#calls.setFaults(faults)
  }

  /** Sets the capacity in bytes. A write that does not fit is cut short at the byte. */
  setCapacity(bytes: number): void {
    this.#volume.capacity = bytes
  }

  /**
   * The host dies. Synced data is kept. Each unsynced page, size and directory entry survives or is
   * lost, as `random` decides. Open handles and pending calls never return.
   */
  crash(random: Random): void {
    this.#calls.endProcess()
    this.#tree.crash(random)
    this.#volume.measure(this.#tree.directory('/'))
  }

  /** The host dies, and returns with an empty disk. */
  wipe(): void {
    this.#calls.endProcess()
    this.#tree = new MemoryTree()
    this.#volume.measure(this.#tree.directory('/'))
  }

  /** The node's process dies: pending calls stop and never return. All data is kept. */
  endProcess(): void {
    this.#calls.endProcess()
  }

  /** Silent corruption of one bit. */
  flipBit(path: string, position: number, bit: number): void {
    this.#tree.file(path).content.flipBit(position, bit)
  }

  open(path: string, mode: FileMode): Promise<FileHandle> {
    return this.#calls.run('open', path, () => {
      const file = mode === 'read' ? this.#tree.file(path) : this.#fileToWrite(path)
      return new MemoryHandle(this.#calls, this.#volume, file, path, mode)
    })
  }

  readFile(path: string): Promise<Uint8Array> {
    return this.#calls.runInParts('read', path, this.#readFile(path))
  }

  writeFile(path: string, data: Uint8Array, mode?: number): Promise<void> {
    return this.#calls.runInParts('write', path, this.#writeFile(path, data.slice(), mode))
  }

  /**
   * A write by another process of the host: immediate, and unaffected by crashes. `create`: only if the name
   * does not exist.
   * @throws DiskError
   */
  writeElsewhere(path: string, data: Uint8Array, mode: 'create' | 'append' | 'replace'): void {
    this.#calls.requireLuck('write', path)
    if (mode === 'create' && this.#tree.find(path, false) !== undefined)
      throw new DiskError('EXISTS', path, `exists already: ${path}`)
    const file = this.#fileToWrite(path)
    if (mode === 'replace') this.#volume.truncate(file, 0)
    this.#volume.write(file, path, file.content.size, data.slice())
  }

  rename(from: string, to: string): Promise<void> {
    return this.#calls.run('rename', from, () => {
      const replaced = this.#tree.rename(from, to, this.#clock.now())
      if (replaced !== undefined) this.#volume.release(replaced)
    })
  }

  unlink(path: string): Promise<void> {
    return this.#calls.run('unlink', path, () => {
      const node = this.#existing(path)
      if (node.kind === 'directory') throw new DiskError('IO', path, `is a directory: ${path}`)
      this.#remove(path, node)
    })
  }

  list(path: string): Promise<string[]> {
    return this.#calls.run('list', path, () => this.listElsewhere(path))
  }

  /**
   * The names in a directory, as another process of the host finds them now.
   * @throws DiskError
   */
  listElsewhere(path: string): string[] {
    return [...this.#tree.directory(path).entries.keys()].sort()
  }

  makeDirectory(path: string, mode?: number): Promise<void> {
    return this.#calls.runInParts('makeDirectory', path, this.#makeDirectory(path, mode))
  }

  removeTree(path: string): Promise<void> {
    if (this.#calls.timing.takesTime)
      return this.#calls
        .run('removeTree', path, () => this.#removeOrList(path))
        .then((names) => this.#removeDirectory(path, names))
    return this.#calls.run('removeTree', path, () => {
      const node = this.#tree.find(path, false)
      if (node !== undefined) this.#remove(path, node)
    })
  }

  symlink(target: string, path: string): Promise<void> {
    return this.#calls.run('symlink', path, () => {
      if (this.#tree.find(path, false) !== undefined)
        throw new DiskError('EXISTS', path, `exists already: ${path}`)
      const nowMs = this.#clock.now()
      this.#tree.link(path, newSymlink(target, nowMs), nowMs)
    })
  }

  readlink(path: string): Promise<string> {
    return this.#calls.run('stat', path, () => {
      const node = this.#existing(path)
      if (node.kind === 'symlink') return node.target
      throw new DiskError('IO', path, `not a symbolic link: ${path}`)
    })
  }

  /** Owners and permissions are recorded, but not enforced. */
  giveTo(path: string, { uid, gid }: Owner): Promise<void> {
    return this.#calls.run('stat', path, () => {
      const node = this.#tree.find(path, true)
      if (node === undefined || node.kind === 'symlink')
        throw new DiskError('NOT_FOUND', path, `does not exist: ${path}`)
      node.owner = { uid, gid }
    })
  }

  stat(path: string): Promise<FileStat | undefined> {
    return this.#calls.run('stat', path, () => {
      const node = this.#findOrNothing(path)
      if (node === undefined) return undefined
      const { kind, mtimeMs, owner } = node
      const size = kind === 'file' ? node.content.size : 0
      return { kind, size, mtimeMs, mode: modeOf(node), links: 1, ...owner }
    })
  }

  syncDirectory(path: string): Promise<void> {
    return this.#calls.run('syncDirectory', path, () => this.#tree.sync(path))
  }

  space(path: string): Promise<{ readonly total: number; readonly free: number }> {
    return this.#calls.run('stat', path, () => {
      return { total: this.#volume.capacity, free: this.#volume.free }
    })
  }

  /** Node reads at most the size that it has found first, unless that was 0. */
  *#readFile(path: string): Generator<void, Uint8Array> {
    const { content } = this.#tree.file(path)
    const { size } = content
    yield
    return content.read(0, size || content.size)
  }

  /** A reader may find the file empty, and so may the next process. */
  *#writeFile(path: string, data: Uint8Array, mode: number | undefined): Generator<void, void> {
    const file = this.#fileToWrite(path)
    this.#volume.truncate(file, 0)
    yield
    this.#volume.write(file, path, 0, data)
    if (mode !== undefined) file.permissions = mode
  }

  /** A reader may find only the first directories of the path, and so may the next process. */
  *#makeDirectory(path: string, mode: number | undefined): Generator<void, void> {
    // Like Node, it makes a parent again that somebody has removed meanwhile.
    while (this.#makeFirstMissing(path, mode)) yield
  }

  /** Returns false if no directory of the path is missing. */
  #makeFirstMissing(path: string, mode: number | undefined): boolean {
    let current = ''
    for (const name of path.split('/').filter((part) => part !== '')) {
      current = `${current}/${name}`
      const node = this.#tree.find(current, true)
      if (node?.kind === 'directory') continue
      if (node !== undefined) throw notADirectory(path, current)
      this.#tree.link(current, newDirectory(this.#clock.now(), mode), this.#clock.now())
      return true
    }
    return false
  }

  /** Removes anything but a directory with entries. Returns the names of those. */
  #removeOrList(path: string): string[] {
    const node = this.#tree.find(path, false)
    if (node?.kind === 'directory' && node.entries.size > 0) return [...node.entries.keys()]
    if (node !== undefined) this.#remove(path, node)
    return []
  }

  /**
   * Node removes all entries at the same time, so a reader or the next process may find any part of
   * the tree. It fails if somebody has added an entry meanwhile.
   */
  async #removeDirectory(path: string, names: readonly string[]): Promise<void> {
    if (names.length === 0) return
    const { timing } = this.#calls
    await Promise.all(
      names.map(async (name) => {
        const entry = `${path}/${name}`
        await this.#removeDirectory(entry, await timing.call(() => this.#removeOrList(entry)))
      }),
    )
    const added = await timing.late(() => this.#removeOrList(path))
    if (added.length > 0) throw new DiskError('NOT_EMPTY', path, `directory not empty: ${path}`)
  }

  #fileToWrite(path: string): FileNode {
    const exists = this.#tree.find(path, true) !== undefined
    return exists ? this.#tree.file(path) : this.#tree.createFile(path, this.#clock.now())
  }

  #existing(path: string): Node {
    const node = this.#tree.find(path, false)
    if (node === undefined) throw new DiskError('NOT_FOUND', path, `no such file: ${path}`)
    return node
  }

  /** Like lstat(2), except that a parent that is not a directory counts as missing. */
  #findOrNothing(path: string): Node | undefined {
    try {
      return this.#tree.find(path, false)
    } catch (error) {
      if (error instanceof DiskError && error.code === 'NOT_A_DIRECTORY') return undefined
      throw error
    }
  }

  #remove(path: string, node: Node): void {
    this.#tree.unlink(path, this.#clock.now())
    this.#volume.release(node)
  }
}

function notADirectory(path: string, current: string): DiskError {
  const code = current === path ? 'EXISTS' : 'NOT_A_DIRECTORY'
  return new DiskError(code, path, `not a directory: ${current}`)
}
