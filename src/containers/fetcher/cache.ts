/**
 * A cache of downloaded files, named by the hash of their address, with a maximum size. The least
 * recently used files are removed first. Agents of one host, and fetchers of one agent, may use it
 * at the same time.
 */
import { type FileHandle, mkdir, open, readdir, rename, rm, stat, utimes } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { cacheEntry } from './job.ts'

export interface CacheOptions {
  readonly directory: string
  readonly bytesMax: number
  /** A download that has not grown for this long was abandoned by another fetcher. */
  readonly stallMs: number
}

const pollMs = 50
const partial = '.part'

/** The open file for an address, which stays readable after the cache has removed it. */
export async function cached(
  address: string,
  options: CacheOptions,
  load: (path: string) => Promise<void>,
): Promise<FileHandle> {
  const entry = cacheEntry(options.directory, address)
  await mkdir(options.directory, { recursive: true, mode: 0o700 })
  const hasStalled = stallWatch(`${entry}${partial}`, options.stallMs)
  for (;;) {
    const found = await openUsed(entry)
    if (found !== undefined) return found
    if (!(await claim(`${entry}${partial}`))) {
      if (await hasStalled()) await rm(`${entry}${partial}`, { force: true })
      await pause(pollMs)
      continue
    }
    // The fetcher that had the claim may have finished since the first look.
    const meanwhile = await openUsed(entry)
    if (meanwhile !== undefined) {
      await rm(`${entry}${partial}`, { force: true })
      return meanwhile
    }
    try {
      await load(`${entry}${partial}`)
      await rename(`${entry}${partial}`, entry)
    } catch (error) {
      await rm(`${entry}${partial}`, { force: true })
      throw error
    }
    const loaded = await openUsed(entry)
    await evict(options)
    if (loaded !== undefined) return loaded
  }
}

async function openUsed(entry: string): Promise<FileHandle | undefined> {
  try {
    const file = await open(entry, 'r')
    const now = new Date()
    await utimes(entry, now, now).catch(() => undefined)
    return file
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
}

/** Whether this fetcher must download it. */
async function claim(part: string): Promise<boolean> {
  try {
    await (await open(part, 'wx')).close()
    return true
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
  }
  return false
}

/**
 * Tells whether another fetcher's download has stopped. The time of the file is compared with the
 * clock only once, because the clock may be set meanwhile.
 */
function stallWatch(part: string, stallMs: number): () => Promise<boolean> {
  let last: { readonly mtimeMs: number; readonly sinceMs: number } | undefined
  return async () => {
    const { mtimeMs } = (await stat(part).catch(() => undefined)) ?? {}
    if (mtimeMs === undefined) return false
    if (mtimeMs !== last?.mtimeMs) {
      const ageMs = last === undefined ? Math.max(0, Date.now() - mtimeMs) : 0
      last = { mtimeMs, sinceMs: performance.now() - ageMs }
    }
    return performance.now() - last.sinceMs > stallMs
  }
}

async function evict({ directory, bytesMax }: CacheOptions): Promise<void> {
  const entries: Array<{ path: string; size: number; mtimeMs: number }> = []
  for (const name of await readdir(directory)) {
    const path = join(directory, name)
    const found = name.endsWith(partial) ? undefined : await stat(path).catch(() => undefined)
    if (found !== undefined) entries.push({ path, size: found.size, mtimeMs: found.mtimeMs })
  }
  let total = entries.reduce((sum, { size }) => sum + size, 0)
  for (const { path, size } of entries.sort((a, b) => a.mtimeMs - b.mtimeMs)) {
    if (total <= bytesMax) return
    await rm(path, { force: true })
    total -= size
  }
}
