/**
 * Directories of the in-memory disk. Programs see every change immediately. After a crash, changes
 * made durable by a `sync` of the directory are present, and others only by chance.
 */
import { basename, dirname, join } from 'node:path'
import { DiskError, type Random } from '../../runtime/ports.ts'
import { chooseSurvivors, FileContent } from './memory-file.ts'

/** Numbers of a user and a group. */
export interface Owner {
  readonly uid: number
  readonly gid: number
}
const root: Owner = { uid: 0, gid: 0 }

export interface FileNode {
  readonly kind: 'file'
  readonly content: FileContent
  mtimeMs: number
  owner: Owner
  permissions?: number
}
export interface SymlinkNode {
  readonly kind: 'symlink'
  readonly target: string
  readonly mtimeMs: number
  readonly owner: Owner
}
export interface DirectoryNode {
  readonly kind: 'directory'
  entries: Map<string, Node>
  durable: Map<string, Node>
  mtimeMs: number
  owner: Owner
  readonly permissions: number
}
export type Node = FileNode | SymlinkNode | DirectoryNode

/**
 * The directory changes of one call. As in a journalling file system, all or none of them survive.
 */
type Transaction = ReadonlyArray<{
  readonly directory: DirectoryNode
  readonly name: string
  readonly node: Node | undefined
}>

const symlinksMax = 40

export class MemoryTree {
  readonly #root: DirectoryNode = newDirectory(0)
  #unsynced: Transaction[] = []

  /** The node at `path`, or undefined. Follows symbolic links on the way, and a final one if requested. */
  find(path: string, followLast: boolean): Node | undefined {
    return this.#walk(path, followLast, 0)
  }

  /** @throws DiskError NOT_FOUND, NOT_A_DIRECTORY */
  directory(path: string): DirectoryNode {
    const node = this.#walk(path, true, 0)
    if (node === undefined) throw new DiskError('NOT_FOUND', path, `no such directory: ${path}`)
    if (node.kind === 'directory') return node
    throw new DiskError('NOT_A_DIRECTORY', path, `not a directory: ${path}`)
  }

  /** @throws DiskError NOT_FOUND, IO if it is a directory */
  file(path: string): FileNode {
    const node = this.#walk(path, true, 0)
    if (node === undefined) throw new DiskError('NOT_FOUND', path, `no such file: ${path}`)
    if (node.kind === 'file') return node
    throw new DiskError('IO', path, `is a directory: ${path}`)
  }

  /** Where a file that is opened for writing would be created, after following symbolic links. */
  createFile(path: string, nowMs: number): FileNode {
    let current = path
    for (let hops = 0; hops <= symlinksMax; hops += 1) {
      const node = this.#walk(current, false, 0)
      if (node?.kind !== 'symlink') break
      current = join(dirname(current), node.target)
      if (node.target.startsWith('/')) current = node.target
    }
    const content = new FileContent()
    const file: FileNode = { kind: 'file', content, mtimeMs: nowMs, owner: root }
    this.link(current, file, nowMs)
    return file
  }

  /** Puts a node at `path`, and replaces any other. */
  link(path: string, node: Node, nowMs: number): void {
    const directory = this.directory(dirname(path))
    this.#change([{ directory, name: basename(path), node }], nowMs)
  }

  unlink(path: string, nowMs: number): void {
    const directory = this.directory(dirname(path))
    this.#change([{ directory, name: basename(path), node: undefined }], nowMs)
  }

  /** Moves an entry, and returns the node that it replaced. */
  rename(from: string, to: string, nowMs: number): Node | undefined {
    const source = this.directory(dirname(from))
    const target = this.directory(dirname(to))
    const node = source.entries.get(basename(from))
    if (node === undefined) throw new DiskError('NOT_FOUND', from, `no such file: ${from}`)
    const replaced = target.entries.get(basename(to))
    if (replaced === node) return undefined
    if (replaced !== undefined) requireReplaceable(replaced, node, to)
    this.#change(
      [
        { directory: source, name: basename(from), node: undefined },
        { directory: target, name: basename(to), node },
      ],
      nowMs,
    )
    return replaced
  }

  /** Makes the entries of a directory durable, together with earlier changes that they depend on. */
  sync(path: string): void {
    const touched = new Set([this.directory(path)])
    const kept: Transaction[] = []
    const applied: Transaction[] = []
    for (const transaction of this.#unsynced.toReversed()) {
      const needed = transaction.some((change) => touched.has(change.directory))
      if (needed) for (const change of transaction) touched.add(change.directory)
      ;(needed ? applied : kept).push(transaction)
    }
    for (const transaction of applied.toReversed()) applyDurably(transaction)
    this.#unsynced = kept.toReversed()
  }

  /** The host dies: each unsynced change of entries and contents survives or is lost. */
  crash(random: Random): void {
    const survives = chooseSurvivors(random, this.#unsynced)
    for (const transaction of this.#unsynced) if (survives(transaction)) applyDurably(transaction)
    this.#unsynced = []
    crashNode(this.#root, random, new Set())
  }

  #change(transaction: Transaction, nowMs: number): void {
    for (const { directory, name, node } of transaction) {
      set(directory.entries, name, node)
      directory.mtimeMs = nowMs
    }
    this.#unsynced.push(transaction)
  }

  #walk(path: string, followLast: boolean, hops: number): Node | undefined {
    if (hops > symlinksMax) throw new DiskError('IO', path, `too many symbolic links: ${path}`)
    const names = path.split('/').filter((name) => name !== '' && name !== '.')
    let node: Node = this.#root
    for (const [index, name] of names.entries()) {
      if (node.kind !== 'directory')
        throw new DiskError('NOT_A_DIRECTORY', path, `not a directory: a parent of ${path}`)
      const next: Node | undefined = node.entries.get(name)
      const last = index === names.length - 1
      if (next === undefined) return undefined
      if (next.kind === 'symlink' && (!last || followLast)) {
        const parent = `/${names.slice(0, index).join('/')}`
        const base = next.target.startsWith('/') ? next.target : join(parent, next.target)
        return this.#walk(join(base, ...names.slice(index + 1)), followLast, hops + 1)
      }
      node = next
    }
    return node
  }
}

export function newDirectory(nowMs: number, permissions = 0o755): DirectoryNode {
  const entries = new Map()
  const durable = new Map()
  return { kind: 'directory', entries, durable, mtimeMs: nowMs, owner: root, permissions }
}

export function newSymlink(target: string, nowMs: number): SymlinkNode {
  return { kind: 'symlink', target, mtimeMs: nowMs, owner: root }
}

/** Type and permission bits, as in stat(2). */
export function modeOf(node: Node): number {
  if (node.kind === 'directory') return 0o040000 | node.permissions
  return node.kind === 'symlink' ? 0o120777 : 0o100000 | (node.permissions ?? 0o644)
}

/** A directory can only replace an empty directory, and other nodes cannot replace a directory. */
function requireReplaceable(replaced: Node, by: Node, path: string): void {
  if (replaced.kind === 'directory') {
    if (by.kind !== 'directory') throw new DiskError('IO', path, `is a directory: ${path}`)
    if (replaced.entries.size > 0) throw new DiskError('NOT_EMPTY', path, `not empty: ${path}`)
  } else if (by.kind === 'directory') {
    throw new DiskError('NOT_A_DIRECTORY', path, `not a directory: ${path}`)
  }
}

function applyDurably(transaction: Transaction): void {
  for (const { directory, name, node } of transaction) set(directory.durable, name, node)
}

function set(entries: Map<string, Node>, name: string, node: Node | undefined): void {
  if (node === undefined) entries.delete(name)
  else entries.set(name, node)
}

function crashNode(node: Node, random: Random, seen: Set<Node>): void {
  // A rename that survived only in part of its history can leave two entries for one node.
  if (seen.has(node)) return
  seen.add(node)
  if (node.kind === 'file') node.content.crash(random)
  if (node.kind !== 'directory') return
  node.entries = new Map(node.durable)
  for (const name of [...node.entries.keys()].sort())
    crashNode(node.entries.get(name)!, random, seen)
}
