/**
 * The `Disk` port on files of the operating system. Both implementations of the port add these rules:
 *
 * - Modes `write` and `append` create the file if necessary, never truncate it, and permit reads. Each
 *   permits only its own kind of write (else DENIED).
 * - Changes through one handle take effect in the order of the calls. `sync` covers all earlier calls,
 *   awaited or not.
 * - All calls except `stat` follow symbolic links.
 */
import {
  close,
  constants,
  fchmod,
  promises as fs,
  open,
  readFileSync,
  type Stats,
  writeFile,
} from 'node:fs'
import { dirname, isAbsolute, resolve } from 'node:path'
import { promisify } from 'node:util'
import { inOrder } from '../../base/in-order.ts'
import {
  type Disk,
  DiskError,
  type DiskErrorCode,
  type FileHandle,
  type FileStat,
} from '../../runtime/ports.ts'
import { cutOutput } from './cut-output.ts'
import { removeTree } from './remove-tree.ts'

/** From statfs(2). */
const OVERLAYFS_MAGIC = 0x794c7630

const errorCodes: Readonly<Record<string, DiskErrorCode>> = {
  ENOENT: 'NOT_FOUND',
  EEXIST: 'EXISTS',
  ENOSPC: 'NO_SPACE',
  EDQUOT: 'NO_SPACE',
  EACCES: 'DENIED',
  EPERM: 'DENIED',
  EROFS: 'DENIED',
  ENOTDIR: 'NOT_A_DIRECTORY',
  ENOTEMPTY: 'NOT_EMPTY',
}

export type FileMode = Parameters<Disk['open']>[1]
export type FileChange = 'write' | 'append' | 'truncate'

const openFlags = {
  read: constants.O_RDONLY,
  write: constants.O_RDWR | constants.O_CREAT,
  append: constants.O_RDWR | constants.O_CREAT | constants.O_APPEND,
} as const

/** An error of the operating system as a `DiskError`; unknown codes become `IO`. */
export function diskError(error: unknown, path: string): DiskError {
  if (error instanceof DiskError) return error
  const { code = 'unknown', message = String(error) } = error as NodeJS.ErrnoException
  return new DiskError(errorCodes[code] ?? 'IO', path, message, { cause: error })
}

/** Whether an error, of the port or of the operating system, says that bytes, inodes or a quota are used up. */
export function isNoSpace(error: unknown): boolean {
  const { code = '' } = Object(error) as NodeJS.ErrnoException
  return (errorCodes[code] ?? code) === 'NO_SPACE'
}

/** @throws DiskError NOT_FOUND: a relative path would depend on where the node was started */
export function requireAbsolute(path: string): void {
  if (!isAbsolute(path)) throw new DiskError('NOT_FOUND', path, `path is not absolute: ${path}`)
}

/** @throws DiskError DENIED unless a handle opened with `mode` may do `operation` */
export function requireMode(path: string, mode: FileMode, operation: FileChange): void {
  if (operation === 'truncate' ? mode !== 'read' : mode === operation) return
  throw new DiskError('DENIED', path, `cannot ${operation}: ${path} was opened to ${mode}`)
}

async function attempt<T>(path: string, work: () => Promise<T>): Promise<T> {
  requireAbsolute(path)
  try {
    return await work()
  } catch (error) {
    throw diskError(error, path)
  }
}

function kindOf(stat: Stats): FileStat['kind'] {
  if (stat.isFile()) return 'file'
  if (stat.isDirectory()) return 'directory'
  return stat.isSymbolicLink() ? 'symlink' : 'other'
}

/** Needs no `FileHandle`, which costs more than writing a small file. */
const writeWhole = promisify(writeFile)
const openDescriptor = promisify(open)
const changeMode = promisify(fchmod)
const closeDescriptor = promisify(close)

/** Sets the mode by descriptor, because another process may remove the file as soon as it exists. */
async function writeWithMode(path: string, data: Uint8Array, mode: number): Promise<void> {
  const descriptor = await openDescriptor(path, 'w', mode)
  try {
    await writeWhole(descriptor, data)
    await changeMode(descriptor, mode)
  } finally {
    await closeDescriptor(descriptor)
  }
}

/**
 * The kernel's counters of out-of-memory kills, which each container's actor reads for itself. That is
 * cheaper than five turns in the thread pool. Other files of control groups are slower, and are read for
 * all tasks at once, which must not block the event loop.
 */
const killCounters = /^\/sys\/fs\/cgroup\/.*\/memory\.(events|oom_control)$/

async function readWhole(path: string): Promise<Uint8Array> {
  return killCounters.test(path) ? readFileSync(path) : fs.readFile(path)
}

/** Checks the open file instead of its path, which may lead elsewhere a moment later. */
async function openBelow(directory: string, path: string): Promise<FileHandle> {
  const file = await fs.open(path, constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOCTTY)
  try {
    const opened = await fs.readlink(`/proc/self/fd/${file.fd}`).catch(() => fs.realpath(path))
    if (opened.startsWith(`${await fs.realpath(directory)}/`) && (await file.stat()).isFile())
      return new SystemFile(file, path, 'read')
    throw new DiskError('NOT_FOUND', path, `${path} is not a file in ${directory}`)
  } catch (error) {
    await file.close()
    throw error
  }
}

async function inDirectoryBelow<T>(
  directory: string,
  path: string,
  work: (held: string) => Promise<T>,
): Promise<T> {
  await using handle = await attempt(path, () =>
    fs.open(path, constants.O_RDONLY | constants.O_DIRECTORY),
  )
  const held = await attempt(path, async () => {
    const link = `/proc/self/fd/${handle.fd}`
    const opened = await fs.readlink(link).catch(() => undefined)
    const real = opened ?? (await fs.realpath(path))
    if (`${real}/`.startsWith(`${await fs.realpath(directory)}/`)) return opened ? link : real
    throw new DiskError('NOT_FOUND', path, `${path} is not a directory in ${directory}`)
  })
  return await work(held)
}

/** The files of this machine. */
export const systemDisk: Disk = {
  open: (path, mode) =>
    attempt(
      path,
      async () => new SystemFile(await fs.open(path, openFlags[mode], 0o644), path, mode),
    ),
  readFile: (path) => attempt(path, () => readWhole(path)),
  writeFile: (path, data, mode) =>
    attempt(path, () =>
      mode === undefined ? writeWhole(path, data) : writeWithMode(path, data, mode),
    ),
  rename: (from, to) => attempt(from, () => fs.rename(from, to)),
  unlink: (path) => attempt(path, () => fs.unlink(path)),
  list: (path) => attempt(path, async () => (await fs.readdir(path)).sort()),
  makeDirectory: (path, mode) =>
    attempt(path, async () => {
      const first = await fs.mkdir(path, { recursive: true, mode })
      if (mode === undefined || first === undefined) return
      for (let made = resolve(path); made.startsWith(resolve(first)); made = dirname(made))
        await fs.chmod(made, mode)
    }),
  removeTree: (path) => attempt(path, () => removeTree(path)),
  symlink: (target, path) => attempt(path, () => fs.symlink(target, path)),
  readlink: (path) => attempt(path, () => fs.readlink(path)),
  giveTo: (path, { uid, gid }) => attempt(path, () => fs.chown(path, uid, gid)),
  setMode: (path, mode) => attempt(path, () => fs.chmod(path, mode)),
  openBelow: (directory, path) => attempt(path, () => openBelow(directory, path)),
  inDirectoryBelow,
  cutOutput: (directory, path, keptBytes) =>
    attempt(path, () => cutOutput(directory, path, keptBytes)),
  stat: (path) =>
    attempt(path, async () => {
      try {
        const stat = await fs.lstat(path)
        const { size, mtimeMs, ctimeMs, mode, nlink: links, uid, gid, rdev } = stat
        return {
          kind: kindOf(stat),
          size,
          allocated: stat.blocks * 512,
          mtimeMs,
          ctimeMs,
          mode,
          links,
          uid,
          gid,
          ...(rdev > 0 && { rdev }),
        }
      } catch (error) {
        const { code } = error as NodeJS.ErrnoException
        if (code === 'ENOENT' || code === 'ENOTDIR') return undefined
        throw error
      }
    }),
  syncDirectory: (path) =>
    attempt(path, async () => {
      const directory = await fs.open(path, constants.O_RDONLY | constants.O_DIRECTORY)
      try {
        await directory.sync()
      } finally {
        await directory.close()
      }
    }),
  space: (path) =>
    attempt(path, async () => {
      const { bsize, blocks, bavail, files, ffree } = await fs.statfs(path)
      // File systems without a fixed number of inodes, such as Btrfs, report none.
      return {
        total: blocks * bsize,
        free: bavail * bsize,
        ...(files > 0 && { freeInodes: ffree }),
      }
    }),
  isOverlay: (path) => attempt(path, async () => (await fs.statfs(path)).type === OVERLAYFS_MAGIC),
}

class SystemFile implements FileHandle {
  readonly #file: fs.FileHandle
  readonly #path: string
  readonly #mode: FileMode
  /** Each change waits for the previous one, because the thread pool does not keep their order. */
  readonly #inOrder = inOrder()

  constructor(file: fs.FileHandle, path: string, mode: FileMode) {
    this.#file = file
    this.#path = path
    this.#mode = mode
  }

  read(position: number, length: number): Promise<Uint8Array> {
    return attempt(this.#path, async () => {
      const buffer = new Uint8Array(length)
      let filled = 0
      while (filled < length) {
        const at = position + filled
        const { bytesRead } = await this.#file.read(buffer, filled, length - filled, at)
        if (bytesRead === 0) break
        filled += bytesRead
      }
      return buffer.subarray(0, filled)
    })
  }

  write(position: number, data: Uint8Array): Promise<void> {
    return this.#change('write', () => this.#writeAll(data, position))
  }

  append(data: Uint8Array): Promise<void> {
    return this.#change('append', () => this.#writeAll(data, null))
  }

  truncate(size: number): Promise<void> {
    return this.#change('truncate', () => this.#file.truncate(size))
  }

  size(): Promise<number> {
    return attempt(this.#path, async () => (await this.#file.stat()).size)
  }

  // fdatasync skips only timestamps; content and size are durable.
  sync(): Promise<void> {
    return this.#enqueue(() => this.#file.datasync())
  }

  close(): Promise<void> {
    return this.#enqueue(() => this.#file.close())
  }

  async #change(operation: FileChange, work: () => Promise<void>): Promise<void> {
    requireMode(this.#path, this.#mode, operation)
    await this.#enqueue(work)
  }

  #enqueue(work: () => Promise<void>): Promise<void> {
    return this.#inOrder(() => attempt(this.#path, work))
  }

  async #writeAll(data: Uint8Array, position: number | null): Promise<void> {
    for (let written = 0; written < data.length;) {
      const at = position === null ? null : position + written
      const { bytesWritten } = await this.#file.write(data, written, data.length - written, at)
      written += bytesWritten
    }
  }
}
