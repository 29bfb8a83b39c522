/**
 * Frees space on a full disk by removing unused images, and then the contents of ended tasks' sandboxes, oldest first,
 * until there is enough. It relies only on the records of their processes, because the agent's
 * store may not open on a full disk. The records stay, since a status may not have been written
 * yet.
 */
import { mebibyte } from '../../../src/base/bytes.ts'
import { makeRoom } from '../../../src/containers/images/index.ts'
import { readUtf8 } from '../../../src/runtime/disk-text.ts'
import { type Disk, type Ports, parseIdentity, recordSuffixes } from '../../../src/runtime/index.ts'
import { namesIn, runFolders } from '../disk/paths.ts'

/** The output of tasks stays, unless it is what fills the disk. */
const outputMax = mebibyte

/** Enough for the store's files and for a few sandboxes. */
const inodesWanted = 100

/** Space that the agent's store needs to open and to work for a while, bytes. */
function wantedOf(total: number): number {
  return Math.min(64 * mebibyte, total / 20)
}

/** Whether there is enough room afterwards. */
export async function reclaimDisk(workDir: string, ports: Ports): Promise<boolean> {
  const { disk } = ports
  const isEnough = async () => {
    const { total, free, freeInodes = inodesWanted } = await disk.space(workDir)
    return free >= wantedOf(total) && freeInodes >= inodesWanted
  }
  if (await isEnough()) return true
  const wanted = wantedOf((await disk.space(workDir)).total)
  await makeRoom(`${workDir}/images`, [wanted, wanted], disk, ports.clock.now())
  if (await isEnough()) return true
  for (const path of await oldestFirst(disk, workDir)) {
    if (!(await hasEnded(path, ports))) continue
    ports.log.write('warn', 'the disk is full: removing the sandbox of a completed task', { path })
    await clear(path, disk)
    if (await isEnough()) return true
  }
  return false
}

/** The sandboxes of all tasks that have not been removed yet. */
async function oldestFirst(disk: Disk, workDir: string): Promise<string[]> {
  const found: Array<readonly [path: string, mtimeMs: number]> = []
  for (const folder of await runFolders(workDir, disk)) {
    for (const name of await namesIn(folder, disk)) {
      const stat = await disk.stat(`${folder}/${name}`)
      if (stat?.kind === 'directory') found.push([`${folder}/${name}`, stat.mtimeMs])
    }
  }
  return found.sort(([, a], [, b]) => a - b).map(([path]) => path)
}

/** Whether its command has run and ended. */
async function hasEnded(sandbox: string, { disk, processes }: Ports): Promise<boolean> {
  const { exit, pid, shim } = recordSuffixes
  const identityIn = async (path: string) =>
    (await disk.stat(path))?.kind === 'file' ? parseIdentity(await readUtf8(path, disk)) : undefined
  if ((await disk.stat(sandbox + exit)) !== undefined) return true
  const watched = await identityIn(sandbox + shim)
  // It is about to start.
  if (watched === undefined) return false
  for (const each of [watched, await identityIn(sandbox + pid)]) {
    if (each !== undefined && (await processes.adopt(each.pid, each.startTime)) !== undefined)
      return false
  }
  return true
}

async function clear(sandbox: string, disk: Disk): Promise<void> {
  for (const name of await disk.list(sandbox)) {
    const path = `${sandbox}/${name}`
    const isOutput = name === 'stdout' || name === 'stderr'
    const size = (await disk.stat(path))?.size ?? 0
    if (!isOutput || size > outputMax) await disk.removeTree(path)
  }
}
