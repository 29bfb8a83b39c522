/**
 * Small files that are read and written synchronously, such as keys and settings. No other code of the
 * process runs between two steps of a change. `memory/memory-sync-files.ts` is the twin.
 */
import {
  chmodSync,
  closeSync,
  constants,
  existsSync,
  fchmodSync,
  fchownSync,
  fstatSync,
  lchownSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { lock } from './lock-file.ts'
import { entriesBelow } from './tree.ts'
import { rewrite, syncToDisk, writeWhole } from './whole-file.ts'

export interface FileOwner {
  readonly uid: number
  readonly gid: number
}

/** Errors have Node's codes, such as ENOENT and ENOSPC. */
export interface SyncFiles {
  exists(path: string): boolean
  isFile(path: string): boolean
  read(path: string): string
  readBytes(path: string): Uint8Array
  /** The names in a directory; none if it is missing. */
  list(directory: string): string[]
  /** Replaces a file atomically. It survives a power failure once this returns. */
  write(path: string, text: string, mode: number): void
  /** Like `write`, but skips an unchanged file, and keeps the owner, mode and link of an existing one. */
  rewrite(path: string, text: string, mode?: number): void
  /** Also makes the parents. */
  makeDirectory(path: string, mode?: number): void
  /** Makes a private directory whose path begins with `prefix`, and returns that path. */
  makeTemporary(prefix: string): string
  rename(from: string, to: string): void
  /** Removes a file or a tree, if it exists. */
  remove(path: string): void
  /** Makes the renames and removals in a directory survive a power failure. */
  sync(directory: string): void
  setMode(path: string, mode: number): void
  /** Leaves a file to the owner of its directory alone, also if root has written it. */
  makePrivate(path: string): void
  /** Creates a private directory for the owner, or hands over one that root has used so far. */
  giveDirectory(path: string, owner: FileOwner | undefined): void
  /** Lets a user read the files in a directory. Root writes there, so that user must not. */
  shareDirectory(path: string, reader: FileOwner | undefined): void
  /** Follows symbolic links. */
  resolve(path: string): string
  /** Waits for other processes that hold this lock file. Returns a function that releases it. */
  lock(path: string): () => void
}

export const systemFiles: SyncFiles = {
  exists: existsSync,
  isFile: (path) => statSync(path, { throwIfNoEntry: false })?.isFile() ?? false,
  read: (path) => readFileSync(path, 'utf8'),
  readBytes: (path) => readFileSync(path),
  list: (directory) => (existsSync(directory) ? readdirSync(directory) : []),
  write: writeWhole,
  rewrite,
  makeDirectory: (path, mode = 0o777) => void mkdirSync(path, { recursive: true, mode }),
  makeTemporary: (prefix) => mkdtempSync(prefix),
  rename: renameSync,
  remove: (path) => rmSync(path, { recursive: true, force: true }),
  sync: syncToDisk,
  setMode: chmodSync,
  makePrivate(path) {
    const { uid, gid } = statSync(dirname(path))
    // The owner of the directory may have put a link there.
    const file = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
    try {
      const found = fstatSync(file)
      if (found.uid !== uid && process.getuid?.() === 0) fchownSync(file, uid, gid)
      if (found.mode & 0o077) fchmodSync(file, 0o600)
    } finally {
      closeSync(file)
    }
  },
  giveDirectory(path, owner) {
    mkdirSync(dirname(path), { recursive: true })
    mkdirSync(path, { recursive: true, mode: 0o700 })
    if (owner === undefined || statSync(path).uid === owner.uid) return
    for (const { parentPath, name } of entriesBelow(path))
      lchownSync(join(parentPath, name), owner.uid, owner.gid)
    lchownSync(path, owner.uid, owner.gid)
  },
  shareDirectory(path, reader) {
    if (reader === undefined) return
    for (const name of [...readdirSync(path), '.']) {
      lchownSync(join(path, name), 0, reader.gid)
      chmodSync(join(path, name), name === '.' ? 0o750 : 0o640)
    }
  },
  resolve: (path) => realpathSync(path),
  lock,
}
