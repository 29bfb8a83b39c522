/**
 * Detects damage to the files of a LevelDB store that LevelDB itself would not report. Without `CURRENT` it
 * starts a new store and deletes the other files. It also takes a log file that is missing, truncated or
 * unreadable for an empty one.
 */
import { mkdir, open, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { DiskError } from '../../runtime/ports.ts'
import { diskError, systemDisk } from './disk.ts'
import { isBroken, neededLog } from './level-log.ts'

/** Files with data, unlike `LOCK` and the text file `LOG`. */
const dataFile = /^(CURRENT|MANIFEST-\d+|\d+\.(log|ldb|sst))$/
const logFile = /^\d+\.log$/
/** The only file of a store whose first open was interrupted. */
const firstManifest = 'MANIFEST-000001'
/** Meseta's own record of a store that was closed in order. LevelDB ignores unknown files. */
const closingFile = 'CLOSED'
/** Also Meseta's own: how much of an open store's log file is durable. */
const durableFile = 'DURABLE'
/** Exists only for a moment, to find out whether the disk has this much room. */
const roomFile = 'ROOM'
const roomBytes = 512 * 1024
/** The store that replaces a damaged one. */
const nextDirectory = 'next'
const asideDirectory = /^damaged-(\d+)$/
/** Number of damaged stores that are kept. */
const asideMax = 3

interface Closing {
  /** Changes at every open, which outdates this record. */
  readonly current: string
  /** By name: the size, and for files that LevelDB does not check itself the CRC-32. */
  readonly files: Readonly<Record<string, readonly [size: number, sum?: number]>>
}

interface Durable {
  /** Becomes outdated like `Closing.current`. */
  readonly current: string
  readonly log: string
  readonly size: number
}

/**
 * @throws DiskError CORRUPT if a file is missing, truncated or changed; DENIED if it may not be
 * read
 */
export async function requireWhole(path: string): Promise<void> {
  const names = await readdir(path)
  const corrupt = (what: string) =>
    new DiskError('CORRUPT', path, `store ${path} is corrupt: ${what}`)
  for (const name of names.filter((each) => dataFile.test(each))) {
    if (!(await stat(join(path, name))).isFile()) throw corrupt(`${name} is not a file`)
    // LevelDB ignores a log that it cannot open.
    if (logFile.test(name)) await (await open(join(path, name))).close()
  }
  if (!names.includes('CURRENT')) {
    const remains = names.filter((name) => belongsToStore(name) || name === nextDirectory)
    if (remains.some((name) => name !== firstManifest)) throw corrupt('CURRENT is missing')
    return
  }
  const current = await readFile(join(path, 'CURRENT'), 'latin1')
  if (current !== `${firstManifest}\n` && !names.some((name) => logFile.test(name)))
    throw corrupt('its log file is missing')
  const closing = await readNote<Closing>(path, closingFile)
  if (closing?.current !== current) {
    // The store was not closed in order, so only the end of its log may be torn.
    const logs = names.filter((name) => logFile.test(name)).sort(byNumber)
    const durable = await readNote<Durable>(path, durableFile)
    const isKnown = durable?.current === current
    // LevelDB removes a log when a newer one has replaced it.
    if (isKnown && logs.every((name) => byNumber(name, durable.log) < 0))
      throw corrupt(`${durable.log} is missing`)
    // LevelDB would take a lost end of its MANIFEST for a torn write, and overwrite the newest table.
    const manifest = names.find((name) => current === `${name}\n`)
    const needed = manifest && neededLog(await readFile(join(path, manifest)))
    if (needed && logs.every((name) => Number.parseInt(name, 10) > needed))
      throw corrupt(`${manifest} is cut short, or its log file is missing`)
    for (const name of logs) {
      const size = isKnown && name === durable.log ? durable.size : 0
      if (isBroken(await readFile(join(path, name)), size)) throw corrupt(`${name} was changed`)
    }
    return
  }
  for (const [name, [size, sum]] of Object.entries(closing.files)) {
    if (!names.includes(name)) throw corrupt(`${name} is missing`)
    const found = await stat(join(path, name))
    if (found.size !== size) throw corrupt(`${name} has ${found.size} bytes, it had ${size}`)
    if (sum !== undefined && sum !== (await sumOf(join(path, name))))
      throw corrupt(`${name} has changed since it was closed`)
  }
}

/**
 * LevelDB writes whenever it opens a store, and an attempt that fails leaves files behind. A store that
 * opens with the last few bytes would also fail again at once. Only a real write shows whether there is
 * room, because of quotas, inodes and the blocks that are reserved for root.
 */
export async function requireRoom(path: string): Promise<void> {
  const probe = join(path, roomFile)
  const file = await open(probe, 'w')
  try {
    await rm(probe, { force: true })
    await file.writeFile(Buffer.alloc(roomBytes))
  } finally {
    await file.close()
  }
}

/**
 * Records the files of a store that was just closed. Without this record it still opens, but is
 * checked less thoroughly.
 */
export async function noteClosed(path: string): Promise<void> {
  const files: Record<string, [number, number?]> = {}
  for (const name of (await readdir(path)).filter((each) => dataFile.test(each))) {
    const { size } = await stat(join(path, name))
    files[name] = name.endsWith('.ldb') ? [size] : [size, await sumOf(join(path, name))]
  }
  const current = await readFile(join(path, 'CURRENT'), 'latin1')
  await writeFile(join(path, closingFile), JSON.stringify({ current, files } satisfies Closing))
}

/**
 * Notes the size of an open store's log file, all of which must be durable. If a part of it is missing after a
 * crash, the crash is not the reason.
 */
export async function noteDurable(path: string): Promise<void> {
  const log = (await readdir(path))
    .filter((name) => logFile.test(name))
    .sort(byNumber)
    .at(-1)
  if (log === undefined) return
  const { size } = await stat(join(path, log))
  const current = await readFile(join(path, 'CURRENT'), 'latin1')
  const next = join(path, `${durableFile}.next`)
  await writeFile(next, JSON.stringify({ current, log, size } satisfies Durable))
  await rename(next, join(path, durableFile))
}

async function readNote<Note>(path: string, name: string): Promise<Note | undefined> {
  try {
    return JSON.parse(await readFile(join(path, name), 'utf8')) as Note
  } catch {
    // It does not exist, or is incomplete.
    return undefined
  }
}

/** The names begin with numbers of six digits or more. */
function byNumber(a: string, b: string): number {
  return Number.parseInt(a, 10) - Number.parseInt(b, 10)
}

function belongsToStore(name: string): boolean {
  return dataFile.test(name) || name === closingFile || name === durableFile
}

async function sumOf(file: string): Promise<number> {
  return crc32(await readFile(file))
}

/**
 * Replaces a damaged store by the one that `make` creates, and moves the damaged one to a subdirectory,
 * because the path itself may be a mount point. It moves `CURRENT` away first and puts the new one in place
 * last. After a crash in between, the store still counts as damaged.
 */
export async function replaceFiles(
  path: string,
  make: (next: string) => Promise<void>,
): Promise<string> {
  try {
    const next = join(path, nextDirectory)
    await rm(next, { recursive: true, force: true })
    await make(next)
    const numbers = (await readdir(path)).flatMap((name) => asideDirectory.exec(name)?.[1] ?? [])
    const kept = numbers.map(Number).sort((a, b) => a - b)
    const aside = join(path, `damaged-${(kept.at(-1) ?? 0) + 1}`)
    await mkdir(aside)
    await moveFiles(path, aside, currentFirst)
    await moveFiles(next, path, (a, b) => currentFirst(b, a))
    await systemDisk.syncDirectory(path)
    await rm(next, { recursive: true })
    for (const number of kept.slice(0, Math.max(0, kept.length + 1 - asideMax)))
      await rm(join(path, `damaged-${number}`), { recursive: true })
    return aside
  } catch (error) {
    throw diskError(error, path)
  }
}

async function moveFiles(
  from: string,
  to: string,
  order: (a: string, b: string) => number,
): Promise<void> {
  const names = (await readdir(from)).filter(belongsToStore)
  for (const name of names.sort(order)) await rename(join(from, name), join(to, name))
}

function currentFirst(a: string, b: string): number {
  return Number(b === 'CURRENT') - Number(a === 'CURRENT')
}
