/**
 * A cache of downloaded files, named by the hash of their address, with a maximum size. The shares
 * of the teams decide which files are removed. Agents of one host, and fetchers of one agent, may use it
 * at the same time.
 *
 * A fetcher claims an entry by creating its `.part` file, and touches that file while it lives. It
 * writes only through its own handle, so losing the claim cannot damage another one's download.
 */
import { randomUUID } from 'node:crypto'
import { type FileHandle, mkdir, open, readdir, rename, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { systemDisk } from '../../adapters/storage/disk.ts'
import { type Entry, Shares } from '../shares.ts'
import { type CacheOptions, cacheEntry } from './job.ts'

export interface Content {
  /** Whether a file of the cache is the wanted one. If not, a new download replaces it. */
  matches(file: FileHandle): Promise<boolean>
  /** Fills the file. If this rejects, the cache keeps what it had. */
  load(file: FileHandle): Promise<void>
}

const pollMs = 50
const touchMs = 1000
/** A claim that was not touched for this long belongs to a fetcher that was killed. */
const abandonedMs = 10_000
const partial = '.part'

/** The open file for an address, which stays readable after the cache has removed it. */
export async function cached(
  address: string,
  options: CacheOptions,
  content: Content,
): Promise<FileHandle> {
  const entry = cacheEntry(options.directory, address)
  await mkdir(options.directory, { recursive: true, mode: 0o700 })
  const get = async () =>
    (await openMatching(entry, options, content)) ?? (await claimAndLoad(entry, options, content))
  const first = await get()
  if (first !== undefined) return first
  await awaitClaim(`${entry}${partial}`)
  // Waiting only once keeps the time-outs of a stalled server from adding up.
  return (await get()) ?? loadUncached(entry, content)
}

export async function recordUse(entry: string, { directory, team }: CacheOptions): Promise<void> {
  if (team !== undefined) await sharesOf(directory).recordUse(entry, team)
}

function sharesOf(directory: string): Shares {
  return new Shares(`${directory}-teams`, systemDisk)
}

async function openMatching(
  entry: string,
  options: CacheOptions,
  content: Content,
): Promise<FileHandle | undefined> {
  const file = await open(entry, 'r').catch(ignoring('ENOENT'))
  if (file === undefined) return undefined
  if (await content.matches(file)) {
    await touch(file)
    await recordUse(entry, options)
    return file
  }
  await file.close()
  return undefined
}

/** Undefined if another fetcher has the claim. */
async function claimAndLoad(
  entry: string,
  options: CacheOptions,
  content: Content,
): Promise<FileHandle | undefined> {
  const part = `${entry}${partial}`
  const file = await open(part, 'wx+').catch(ignoring('EEXIST'))
  if (file === undefined) return undefined
  const heartbeat = setInterval(() => touch(file), touchMs)
  const hasClaim = async () => (await file.stat()).nlink > 0
  try {
    // The fetcher that had the claim may have finished since the first look.
    const meanwhile = await openMatching(entry, options, content)
    if (meanwhile === undefined) {
      await content.load(file)
      // Without a checksum, nothing would notice that a power failure has emptied it.
      await file.datasync()
      if ((await file.stat()).size <= options.bytesMax) await recordUse(entry, options)
      if (await hasClaim()) await rename(part, entry).catch(ignoring('ENOENT'))
    } else {
      if (await hasClaim()) await rm(part, { force: true })
      await file.close()
      return meanwhile
    }
  } catch (error) {
    if (await hasClaim()) await rm(part, { force: true })
    await file.close()
    throw error
  } finally {
    clearInterval(heartbeat)
  }
  await evict(options)
  return file
}

async function loadUncached(entry: string, content: Content): Promise<FileHandle> {
  const path = `${entry}.${randomUUID()}${partial}`
  const file = await open(path, 'wx+')
  await rm(path)
  await content.load(file)
  return file
}

/**
 * Waits until the current claim has ended, and removes it if it was abandoned. The time of the file
 * is compared with the clock only once, because the clock may be set meanwhile.
 */
async function awaitClaim(part: string): Promise<void> {
  const file = await open(part, 'r').catch(ignoring('ENOENT'))
  if (file === undefined) return
  try {
    let last = await file.stat()
    let sinceMs = performance.now() - Math.max(0, Date.now() - last.mtimeMs)
    for (;;) {
      const found = await stat(part).catch(ignoring('ENOENT'))
      // No other file can get this number while the file is open.
      if (found?.ino !== last.ino) return
      if (found.mtimeMs !== last.mtimeMs) sinceMs = performance.now()
      last = found
      if (performance.now() - sinceMs > abandonedMs) return await rm(part, { force: true })
      await pause(pollMs)
    }
  } finally {
    await file.close()
  }
}

async function evict({ directory, bytesMax }: CacheOptions): Promise<void> {
  const entries: Entry[] = []
  for (const name of await readdir(directory)) {
    const path = join(directory, name)
    const found = await stat(path).catch(ignoring('ENOENT'))
    if (found === undefined) continue
    const { size, mtimeMs } = found
    const isPartial = name.endsWith(partial)
    // A file that can never fit must not push out the others first.
    if (isPartial ? Date.now() - mtimeMs > abandonedMs : size > bytesMax)
      await rm(path, { force: true })
    else if (!isPartial) entries.push({ name, bytes: size, usedMs: mtimeMs })
  }
  for (const { name } of await sharesOf(directory).giveUp(entries, bytesMax))
    await rm(join(directory, name), { force: true })
}

function touch(file: FileHandle): Promise<void> {
  const now = new Date()
  return file.utimes(now, now).catch(() => undefined)
}

function ignoring(code: string): (error: NodeJS.ErrnoException) => undefined {
  return (error) => {
    if (error.code !== code) throw error
  }
}
