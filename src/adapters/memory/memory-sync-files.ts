/**
 * The twin of `storage/sync-files.ts`. Like a journalling file system, it keeps its changes in order:
 * a power failure undoes some of the latest, back to the last sync. It has no owners, modes or links.
 */
import { basename, dirname } from 'node:path'
import type { Random } from '../../runtime/ports.ts'
import type { SyncFiles } from '../storage/sync-files.ts'

type Directory = Map<string, Entry>
type Entry = string | Directory

export class MemoryFileSystem {
  /** While this is set, whatever needs space fails with ENOSPC. */
  isFull = false
  #root: Directory = new Map()
  /** For each change since the last sync, a function that undoes it. */
  readonly #unsynced: Array<() => void> = []
  #temporaries = 0

  /** @param beforeChange may throw, as if the process had ended just before that change */
  open(beforeChange: (path: string) => void = () => {}): SyncFiles {
    const exists = (path: string) => this.#find(path) !== undefined
    const sync = () => void this.#unsynced.splice(0)
    const read = (path: string) => {
      const entry = this.#find(path)
      if (typeof entry !== 'string') throw fileError(entry ? 'EISDIR' : 'ENOENT', path)
      return entry
    }
    const put = (path: string, entry: Entry | undefined) => {
      beforeChange(path)
      if (this.isFull && entry !== undefined) throw fileError('ENOSPC', path)
      this.#unsynced.push(this.#link(path, entry))
    }
    const write = (path: string, text: string) => {
      put(path, text)
      sync()
    }
    const makeDirectory = (path: string) => {
      if (exists(path)) return
      makeDirectory(dirname(path))
      put(path, new Map())
    }
    return {
      exists,
      isFile: (path) => typeof this.#find(path) === 'string',
      read,
      readBytes: (path) => Buffer.from(read(path)),
      list: (path) => (exists(path) ? [...this.#directory(path).keys()].sort() : []),
      write,
      rewrite: (path, text) => (this.#find(path) === text ? undefined : write(path, text)),
      makeDirectory,
      makeTemporary: (prefix) => {
        const path = prefix + String(++this.#temporaries).padStart(6, '0')
        put(path, new Map())
        return path
      },
      rename: (from, to) => {
        beforeChange(to)
        this.#rename(from, to)
      },
      remove: (path) => (exists(path) ? put(path, undefined) : undefined),
      sync,
      setMode() {},
      makePrivate() {},
      giveDirectory: makeDirectory,
      shareDirectory() {},
      resolve: (path) => path,
      // The processes of a simulation never interrupt each other's synchronous code.
      lock: () => () => {},
    }
  }

  losePower(random: Random): void {
    const changes = this.#unsynced.splice(0)
    for (const undo of changes.slice(random.int(changes.length + 1)).reverse()) undo()
  }

  clone(): MemoryFileSystem {
    const copy = new MemoryFileSystem()
    copy.#root = structuredClone(this.#root)
    copy.#temporaries = this.#temporaries
    return copy
  }

  /** The paths and contents of all files below a directory. */
  *walk(directory = ''): Generator<[path: string, text: string]> {
    for (const [name, entry] of this.#directory(directory)) {
      if (typeof entry === 'string') yield [`${directory}/${name}`, entry]
      else yield* this.walk(`${directory}/${name}`)
    }
  }

  #rename(from: string, to: string): void {
    const entry = this.#find(from)
    const replaced = this.#find(to)
    if (entry === undefined) throw fileError('ENOENT', from)
    if (replaced instanceof Map && replaced.size > 0) throw fileError('ENOTEMPTY', to)
    const undoTarget = this.#link(to, entry)
    const undoSource = this.#link(from, undefined)
    this.#unsynced.push(() => {
      undoSource()
      undoTarget()
    })
  }

  /** Returns a function that undoes the change. */
  #link(path: string, entry: Entry | undefined): () => void {
    const directory = this.#directory(dirname(path))
    const name = basename(path)
    const former = directory.get(name)
    const set = (value: Entry | undefined) =>
      value === undefined ? directory.delete(name) : directory.set(name, value)
    set(entry)
    return () => set(former)
  }

  #directory(path: string): Directory {
    const entry = this.#find(path)
    if (entry instanceof Map) return entry
    throw fileError(entry === undefined ? 'ENOENT' : 'ENOTDIR', path)
  }

  #find(path: string): Entry | undefined {
    let entry: Entry | undefined = this.#root
    for (const name of path.split('/'))
      if (name !== '') entry = entry instanceof Map ? entry.get(name) : undefined
    return entry
  }
}

function fileError(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${path}`), { code })
}
