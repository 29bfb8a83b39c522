/**
 * Reserves: room on the disk that a restore leaves for its own revert. Only the revert frees what the
 * restore has written, but the agent must write to its store first, or even open it. So a reserve is a
 * snapshot (snapshots.ts) that needs no store:
 *
 *     NAME-reserve/room/N          the files that hold the room. Without them, the reserve is spent
 *     NAME-reserve/writers/ID      a link to the sandbox of each container that got the volume since
 */
import { posix } from 'node:path'
import { diskSpace } from '../../../protocol/agent/disk-space.ts'
import { reserveSuffix } from '../../../protocol/agent/volume-copies.ts'
import type { Resource } from '../../../protocol/v1/resources.ts'
import { mebibyte } from '../../../src/base/bytes.ts'
import { isPersistentVolume } from '../../../src/resources/index.ts'
import { type Disk, DiskError, type Ports, type Random } from '../../../src/runtime/index.ts'
import { destroy } from '../../executor/index.ts'
import { namesIn } from '../disk/paths.ts'
import type { Volumes } from './snapshots.ts'
import { MissingVolume, snapshotsOf, volumeLocation } from './volumes.ts'

/** LevelDB rewrites up to 8 MB of its logs when it opens. */
const RESERVE_BYTES = 16 * mebibyte
/** A disk may also run out of inodes. */
const FILES = 16
/** File systems refuse writes before their last block is gone. */
const FULL_BYTES = mebibyte
/** The scheduler removes a reserve long before, unless it is gone or has lost its records. */
const SPENT_MS = 600_000

/** On a small or nearly full disk, it takes less. */
export async function makeReserves(
  { disk, workDir, paths }: Volumes,
  name: string,
  random: Random,
): Promise<void> {
  const { total, free } = await disk.space(workDir)
  const bytes = Math.min(RESERVE_BYTES, total / 20, free / 2) / paths.length
  // A file system that compresses would keep no room for zeros.
  const data = random.bytes(Math.floor(bytes / FILES))
  for (const path of paths) {
    const reserve = `${snapshotsOf(workDir, path)}/${name}`
    try {
      for (const folder of ['room', 'writers']) await disk.makeDirectory(`${reserve}/${folder}`)
      for (let file = 0; file < FILES; file++) await disk.writeFile(`${reserve}/room/${file}`, data)
    } catch (error) {
      if (!(error instanceof DiskError && error.code === 'NO_SPACE')) throw error
    }
  }
}

export async function removeReserves({ disk, workDir, paths }: Volumes): Promise<void> {
  for (const path of paths)
    for (const reserve of await reservesIn(snapshotsOf(workDir, path), disk))
      await disk.removeTree(reserve)
}

/**
 * Notes a container that is about to get these resources.
 * @throws MissingVolume if a reserve is spent, because the container would fill the disk again
 */
export async function noteWriter(
  workDir: string,
  sandbox: string,
  resources: readonly Resource[],
  { disk, clock }: Pick<Ports, 'disk' | 'clock'>,
): Promise<void> {
  for (const volume of resources.filter(isPersistentVolume)) {
    if (volume.disk?.source !== undefined || volume.disk?.volume?.mode === 'RO') continue
    const { path } = volumeLocation(workDir, volume)
    for (const reserve of await reservesIn(snapshotsOf(workDir, path), disk)) {
      if (await isSpent(reserve, disk)) {
        if (clock.now() - ((await disk.stat(reserve))?.mtimeMs ?? 0) > SPENT_MS) continue
        throw new MissingVolume(`the disk with ${workDir} has filled up during a restore`)
      }
      const link = `${reserve}/writers/${posix.basename(sandbox)}`
      await disk.symlink(sandbox, link).catch((error: unknown) => {
        // The executor has had the volume before, or the restore has just ended.
        if (!(error instanceof DiskError && ['EXISTS', 'NOT_FOUND'].includes(error.code)))
          throw error
      })
    }
  }
}

/**
 * Gives the room of all reserves to the agent. Their writers end first, or they would take it.
 * Returns whether there was any.
 */
export async function spendReserves(workDir: string, ports: Ports): Promise<boolean> {
  const { disk, log } = ports
  const unspent: string[] = []
  for (const reserve of await allReserves(workDir, disk))
    if (!(await isSpent(reserve, disk))) unspent.push(reserve)
  for (const reserve of unspent) {
    log.write('warn', 'the disk is full: ending the tasks of a restore', { reserve })
    for (const name of await namesIn(`${reserve}/writers`, disk)) {
      const sandbox = await disk.readlink(`${reserve}/writers/${name}`)
      await destroy({ sandbox, control: sandbox }, ports).catch((error: Error) =>
        log.write('warn', 'could not clean up after a task', { sandbox, error: error.message }),
      )
    }
  }
  for (const reserve of unspent) await disk.removeTree(`${reserve}/room`)
  return unspent.length > 0
}

/** Whether the disk is full, or was since the reserve with this name was made. */
export async function hasFilledUp(workDir: string, name: string, disk: Disk): Promise<boolean> {
  const { total, free } = diskSpace(workDir, await disk.space(workDir))
  // A file system that reports no size is not full.
  if (total > 0 && free < FULL_BYTES) return true
  for (const reserve of await allReserves(workDir, disk))
    if (posix.basename(reserve) === name && (await isSpent(reserve, disk))) return true
  return false
}

async function isSpent(reserve: string, disk: Disk): Promise<boolean> {
  return (await disk.stat(`${reserve}/room`)) === undefined
}

async function reservesIn(folder: string, disk: Disk): Promise<string[]> {
  const names = await namesIn(folder, disk)
  return names.filter((name) => name.endsWith(reserveSuffix)).map((name) => `${folder}/${name}`)
}

async function allReserves(workDir: string, disk: Disk): Promise<string[]> {
  const root = `${workDir}/volumes/snapshots`
  const all: string[] = []
  for (const role of await namesIn(root, disk))
    for (const volume of await namesIn(`${root}/${role}`, disk))
      all.push(...(await reservesIn(`${root}/${role}/${volume}`, disk)))
  return all
}
