/** The `Storage` and `Store` ports on LevelDB (`classic-level`), with group commit. */
import { chmod, realpath, stat } from 'node:fs/promises'
import type { ClassicLevel } from 'classic-level'
import { mebibyte } from '../../base/bytes.ts'
import { DiskError, type Storage, type Store, type StoreOperation } from '../../runtime/ports.ts'
import { type CommitGroup, CommitQueue, reasonOf } from './commit-queue.ts'
import { diskError, systemDisk } from './disk.ts'
import { makeDurableDirectory } from './durable-directory.ts'
import { noteClosed, noteDurable, replaceFiles, requireRoom, requireWhole } from './level-files.ts'
import { Reclaimer } from './level-reclaimer.ts'

/** How often an open store records how much of it is durable. */
const noteMs = 1_000

/**
 * Four and eight times LevelDB's defaults. With those, large entries are written nearly four times, each in a block of
 * its own, and appends wait for compactions. Compression stays on, because it costs little where it saves nothing.
 */
const logOptions = { writeBufferSize: 16 * mebibyte, blockSize: 32 * 1024 }

type Level = ClassicLevel<string, Uint8Array>

/**
 * The real paths of this process's stores. LevelDB refuses a second open too, but closes a descriptor of
 * `LOCK` as it does, which ends the lock of the first.
 */
const openPaths = new Set<string>()

/** LevelDB databases, each in its own directory. */
export const levelStorage: Storage = {
  async open(path, { isLog = false } = {}) {
    await makeDurableDirectory(systemDisk, path)
    try {
      await closeToOthers(path)
      await requireWhole(path)
      await requireRoom(path)
    } catch (error) {
      throw diskError(error, path)
    }
    return openLevel(path, isLog)
  },
  replace: (path, begin) =>
    replaceFiles(path, async (next) => {
      const store = await openLevel(next)
      try {
        await begin(store)
      } finally {
        await store.close()
      }
    }),
}

/** LevelDB creates its files with the umask, so only the directory can keep other users out. */
async function closeToOthers(path: string): Promise<void> {
  const { mode } = await stat(path)
  if ((mode & 0o077) === 0) return
  // A mount point or a shared folder may have an owner and a mode that its administrator has fixed.
  await chmod(path, mode & 0o7700).catch((error: NodeJS.ErrnoException) => {
    if (!['EPERM', 'ENOTSUP', 'EROFS'].includes(error.code ?? '')) throw error
  })
}

async function openLevel(path: string, isLog = false): Promise<Store> {
  // Loaded on demand, because most commands open no store.
  const { ClassicLevel } = await import('classic-level')
  const real = await realpath(path).catch(() => path)
  if (openPaths.has(real)) throw alreadyOpen(path)
  openPaths.add(real)
  const level: Level = new ClassicLevel(path, {
    keyEncoding: 'utf8',
    valueEncoding: 'view',
    ...(isLog && logOptions),
  })
  try {
    await level.open()
  } catch (error) {
    openPaths.delete(real)
    throw openError(error, path)
  }
  level.once('closed', () => openPaths.delete(real))
  return new LevelStore(level, path)
}

/** The caller must not change values until their commit has resolved. */
class LevelStore implements Store {
  readonly #level: Level
  readonly #path: string
  readonly #commits: CommitQueue
  readonly #reads = new Set<Promise<unknown>>()
  readonly #reclaimer: Reclaimer
  /** Runs until the next note is due. */
  #noted: NodeJS.Timeout | undefined
  /** Something was written since the last note. */
  #isAhead = false

  constructor(level: Level, path: string) {
    this.#level = level
    this.#path = path
    this.#reclaimer = new Reclaimer(level, this.#reads, (keys) =>
      this.commit(keys.map((key) => ({ type: 'delete', key }))),
    )
    this.#commits = new CommitQueue(path, async (group) => {
      try {
        await write(level, group)
      } catch (error) {
        throw levelError(error, path, 'write')
      }
      await this.#note()
    })
  }

  get(key: string): Promise<Uint8Array | undefined> {
    return this.#read(() => this.#level.get(key))
  }

  range(from: string, to: string, limit = -1): Promise<Array<readonly [string, Uint8Array]>> {
    return this.#read(async () => this.#level.iterator({ gte: from, lt: to, limit }).all())
  }

  commit(operations: readonly StoreOperation[]): Promise<void> {
    return this.#commits.commit(operations)
  }

  reclaim(from: string, to: string): void {
    this.#reclaimer.request(from, to)
  }

  async close(): Promise<void> {
    this.#reclaimer.close()
    await this.#commits.close()
    clearTimeout(this.#noted)
    await this.#level.close()
    // A full disk has no room for the record.
    await noteClosed(this.#path).catch(() => undefined)
  }

  /** The first write is noted at once, so that a store in use is never taken for a new one. */
  async #note(): Promise<void> {
    this.#isAhead = this.#noted !== undefined
    if (this.#isAhead) return
    // A store without a note opens too, but is checked less thoroughly.
    await noteDurable(this.#path).catch(() => undefined)
    this.#noted = setTimeout(() => {
      this.#noted = undefined
      // In turn with the writes, because none may be in progress.
      if (this.#isAhead) void this.#commits.commit([]).catch(() => undefined)
    }, noteMs).unref()
  }

  async #read<T>(work: () => Promise<T>): Promise<T> {
    this.#commits.requireUsable()
    const read = work()
    this.#reads.add(read)
    try {
      return await read
    } catch (error) {
      throw levelError(error, this.#path, 'read')
    } finally {
      this.#reads.delete(read)
    }
  }
}

/** Faster than a batch given as an array. */
async function write(level: Level, group: CommitGroup): Promise<void> {
  if (group.every((operations) => operations.length === 0)) return
  const batch = level.batch()
  for (const operations of group) {
    for (const operation of operations) {
      if (operation.type === 'put') batch.put(operation.key, operation.value)
      else batch.del(operation.key)
    }
  }
  await batch.write({ sync: true })
}

/** LevelDB's messages for a file that is missing, truncated or a directory, and for a full disk. */
const damage = /(\.(ldb|sst): Invalid argument|: (No such file or|Is a|Not a) directory)$/
const noSpace = /: (No space left on device|Disk quota exceeded)$/

function levelError(error: unknown, path: string, what: 'open' | 'read' | 'write'): DiskError {
  const reason = reasonOf(error)
  const { code, cause } = error as { readonly code?: string; readonly cause?: { code?: string } }
  if ([code, cause?.code].includes('LEVEL_CORRUPTION') || damage.test(reason)) {
    const message = `store ${path} is corrupt: ${reason}`
    return new DiskError('CORRUPT', path, message, { cause: error })
  }
  const message = `cannot ${what} store ${path}: ${reason}`
  return new DiskError(noSpace.test(reason) ? 'NO_SPACE' : 'IO', path, message, { cause: error })
}

function alreadyOpen(path: string): DiskError {
  return new DiskError('EXISTS', path, `store ${path} is already open, by this or another process`)
}

function openError(error: unknown, path: string): DiskError {
  const { cause } = error as Error
  if ((cause as { code?: string } | undefined)?.code === 'LEVEL_LOCKED') return alreadyOpen(path)
  return levelError(error, path, 'open')
}
