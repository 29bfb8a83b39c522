/**
 * Copies the files that a document sends into its storage, and keeps what tasks have written there.
 * A record in the storage has the digest of each file as it was last sent, so it follows every move
 * and backup. A file that differs from the record is the task's. One that is no longer sent stays,
 * because the storage may have its only copy.
 *
 * Other tasks may be using the storage, and root must not follow their links. So each name is opened
 * in its open directory, as in walk.ts.
 */
import { createHash } from 'node:crypto'
import * as fs from 'node:fs'
import { posix } from 'node:path'
import { FILES_BYTES_MAX } from '../../../protocol/work/task-files.ts'
import { readFully } from './files.ts'
import type { Owner } from './items.ts'
import { syncFileSystem } from './programs.ts'
import type { SentFilesJob } from './sent-files-job.ts'

const { O_RDONLY, O_DIRECTORY, O_NOFOLLOW, O_NONBLOCK } = fs.constants
const RECORD = '.meseta-files'
const PARTIAL = '.meseta-files.new'
const FOLDER = 'folder'
/** A link, a device, or a file that is too large to have been sent. */
const OTHER = 'other'
const EMPTY = digestOf(Buffer.alloc(0))

interface Sent {
  /** Of a file, or `FOLDER`. */
  readonly digest: string
  readonly data?: Buffer
  readonly mode?: number
}

/**
 * Returns the files that both sides have changed. Nothing changes in their directories, because the
 * files of a database belong together.
 */
export function copySentFiles({ volume, subpath = '', sources, owner }: SentFilesJob): string[] {
  using tree = new Tree(volume, subpath)
  const sent = new Map(sources.flatMap(({ from, to }) => [...entriesAt(from, to)]))
  const record = recordIn(tree)
  if (owner !== undefined) tree.claim([...record.keys()], owner)
  const wanted = (path: string) => sent.get(path)?.digest
  // An old journal would damage the database that replaces its own.
  const journals = [...record.keys()].filter((path) => sent.has(databaseOf(path)))
  const changed = [...new Set([...journals, ...sent.keys()])]
    .filter((path) => record.get(path) !== wanted(path))
    .sort()
  if (changed.length === 0) return []
  const isWritten = (path: string) => {
    const found = tree.digestAt(path)
    // The runtime creates an empty file to mount another on it.
    return found !== wanted(path) && (found ?? EMPTY) !== (record.get(path) ?? EMPTY)
  }
  const conflicts = changed.filter((path) => withJournals(path).some(isWritten))
  const held = new Set(conflicts.map((path) => posix.dirname(path)))
  const due = changed.filter((path) => !held.has(posix.dirname(path)))
  const isReplaced = (path: string) =>
    !sent.has(path) || (record.get(path) === FOLDER) !== (wanted(path) === FOLDER)
  for (const path of due.filter(isReplaced).reverse())
    if (tree.digestAt(path) !== wanted(path)) tree.remove(path)
  for (const path of due) {
    const entry = sent.get(path)
    if (entry === undefined) record.delete(path)
    else if (tree.digestAt(path) === entry.digest || tree.write(path, entry))
      record.set(path, entry.digest)
  }
  // The record must never name a file that a loss of power has undone.
  syncFileSystem(volume)
  tree.write(RECORD, { data: Buffer.from(JSON.stringify([...record])) })
  syncFileSystem(volume)
  return conflicts
}

/** SQLite may have written only to its journal, which fits no other copy of the database. */
function withJournals(path: string): string[] {
  const database = databaseOf(path)
  return [...new Set([path, database, `${database}-wal`, `${database}-journal`])]
}

function databaseOf(path: string): string {
  return path.replace(/-(?:wal|shm|journal)$/, '')
}

function* entriesAt(from: string, to: string): Generator<readonly [string, Sent]> {
  const stat = fs.lstatSync(from)
  if (to === RECORD || to === PARTIAL) return
  if (stat.isDirectory()) {
    if (to !== '') yield [to, { digest: FOLDER }]
    for (const name of fs.readdirSync(from))
      yield* entriesAt(`${from}/${name}`, posix.join(to, name))
    return
  }
  if (to === '') throw new Error('its source must be a folder')
  const data = fs.readFileSync(from)
  yield [to, { digest: digestOf(data), data, mode: stat.mode & 0o100 ? 0o755 : 0o644 }]
}

/** Tasks can change the record. Without one, every file that exists counts as theirs. */
function recordIn(tree: Tree): Map<string, string> {
  const isValid = (entry: unknown): entry is [string, string] =>
    Array.isArray(entry) &&
    entry.length === 2 &&
    entry.every((each) => typeof each === 'string') &&
    String(entry[0])
      .split('/')
      .every((name: string) => /^(?!\.\.?$)[^\0]+$/.test(name))
  try {
    const entries: unknown[] = JSON.parse(String(tree.read(RECORD)))
    return new Map(entries.filter(isValid))
  } catch {
    return new Map()
  }
}

function digestOf(data: Buffer): string {
  return createHash('sha256').update(data).digest('hex')
}

/** A directory of a volume. What is created gets the owner of the directory around it. */
class Tree implements Disposable {
  readonly #top: number

  constructor(volume: string, subpath: string) {
    const whole = fs.openSync(volume, O_RDONLY | O_DIRECTORY)
    const top = openBelow(whole, subpath, true)
    fs.closeSync(whole)
    if (top === undefined) throw new Error('its subpath leads through a link or a file')
    this.#top = top
  }

  [Symbol.dispose](): void {
    fs.closeSync(this.#top)
  }

  /** Undefined if nothing is there. */
  digestAt(path: string): string | undefined {
    const stat = this.#at(path, false, (handle) => fs.lstatSync(handle, { throwIfNoEntry: false }))
    if (stat === undefined) return undefined
    if (stat.isDirectory()) return FOLDER
    const data = stat.isFile() ? this.read(path) : undefined
    return data === undefined ? OTHER : digestOf(data)
  }

  read(path: string): Buffer | undefined {
    return this.#opened(path, (descriptor, stat) =>
      stat.isFile() && stat.size <= FILES_BYTES_MAX
        ? readFully(descriptor, 0, stat.size)
        : undefined,
    )
  }

  /** Returns false if something of a task is in the way. */
  write(path: string, { data, mode = 0o644 }: Pick<Sent, 'data' | 'mode'>): boolean {
    if (data === undefined) return this.#at(`${path}/.`, true, () => true) ?? false
    const put = (handle: string, directory: number) => {
      if (fs.lstatSync(handle, { throwIfNoEntry: false })?.isDirectory()) return false
      const partial = handleOf(directory, PARTIAL)
      fs.rmSync(partial, { force: true })
      const descriptor = fs.openSync(partial, 'wx', mode)
      fs.writeFileSync(descriptor, data)
      inherit(descriptor, directory, mode)
      fs.closeSync(descriptor)
      fs.renameSync(partial, handle)
      return true
    }
    return this.#at(path, true, put) ?? false
  }

  /** A directory stays if a task has put something into it. */
  remove(path: string): void {
    this.#at(path, false, (handle) => {
      const stat = fs.lstatSync(handle, { throwIfNoEntry: false })
      if (stat?.isFile()) fs.unlinkSync(handle)
      else if (stat?.isDirectory()) unless(['ENOTEMPTY'], () => fs.rmdirSync(handle))
    })
  }

  /** So far only root has used it, or tasks that read. */
  claim(paths: readonly string[], { uid, gid }: Owner): void {
    if (uid === 0 || fs.fstatSync(this.#top).uid !== 0) return
    for (const path of paths)
      this.#opened(path, (descriptor, stat) => {
        if (stat.uid === 0) fs.fchownSync(descriptor, uid, gid)
      })
    fs.fchownSync(this.#top, uid, gid)
  }

  #opened<T>(path: string, work: (descriptor: number, stat: fs.Stats) => T): T | undefined {
    return this.#at(path, false, (handle) => {
      const stat = fs.lstatSync(handle, { throwIfNoEntry: false })
      if (!stat?.isFile() && !stat?.isDirectory()) return undefined
      const descriptor = fs.openSync(handle, O_RDONLY | O_NOFOLLOW | O_NONBLOCK)
      try {
        return work(descriptor, fs.fstatSync(descriptor))
      } finally {
        fs.closeSync(descriptor)
      }
    })
  }

  /** Undefined if the way to it is missing, or leads through a link or a file. */
  #at<T>(path: string, creates: boolean, work: (handle: string, directory: number) => T) {
    const directory = openBelow(this.#top, posix.dirname(path), creates)
    if (directory === undefined) return undefined
    try {
      return work(handleOf(directory, posix.basename(path)), directory)
    } finally {
      fs.closeSync(directory)
    }
  }
}

function openBelow(top: number, path: string, creates: boolean): number | undefined {
  let parent = fs.openSync(handleOf(top, '.'), O_RDONLY | O_DIRECTORY)
  for (const name of path.split('/').filter((each) => each !== '' && each !== '.')) {
    const handle = handleOf(parent, name)
    const isNew = creates && fs.lstatSync(handle, { throwIfNoEntry: false }) === undefined
    if (isNew) fs.mkdirSync(handle)
    const next = unless(['ENOENT', 'ENOTDIR', 'ELOOP'], () =>
      fs.openSync(handle, O_RDONLY | O_DIRECTORY | O_NOFOLLOW),
    )
    if (isNew && next !== undefined) inherit(next, parent, 0o755)
    fs.closeSync(parent)
    if (next === undefined) return undefined
    parent = next
  }
  return parent
}

function inherit(descriptor: number, directory: number, mode: number): void {
  const { uid, gid } = fs.fstatSync(directory)
  fs.fchownSync(descriptor, uid, gid)
  fs.fchmodSync(descriptor, mode)
}

function handleOf(directory: number, name: string): string {
  return `/proc/self/fd/${directory}/${name}`
}

function unless<T>(codes: readonly string[], work: () => T): T | undefined {
  try {
    return work()
  } catch (error) {
    if (!codes.includes((error as NodeJS.ErrnoException).code ?? '')) throw error
    return undefined
  }
}
