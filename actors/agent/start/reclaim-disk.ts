/**
 * Frees space on a full disk by removing unused images, and then the contents of ended tasks' sandboxes, as far as that
 * gains anything, until there is enough. It relies only on the records of their processes, because the agent's
 * store may not open on a full disk. The records stay, since a status may not have been written
 * yet.
 */
import { mebibyte } from '../../../src/base/bytes.ts'
import { makeRoom } from '../../../src/containers/images/index.ts'
import { readUtf8 } from '../../../src/runtime/disk-text.ts'
import { type Disk, type Ports, parseIdentity, recordSuffixes } from '../../../src/runtime/index.ts'
import { worthRemoving } from '../disk/gain.ts'
import { namesIn, runFolders } from '../disk/paths.ts'
import { bytesIn, emptySandbox } from '../disk/sandbox-files.ts'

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
  const ended = []
  for (const path of await oldestFirst(disk, workDir)) {
    if (!(await hasEnded(path, ports))) continue
    const isJob = (await disk.stat(path + recordSuffixes.job)) !== undefined
    ended.push({ path, isJob, bytes: await bytesIn(disk, [path]) })
  }
  const { total } = await disk.space(workDir)
  for (const { path } of worthRemoving(ended, { total, free: 0 })) {
    ports.log.write('warn', 'the disk is full: removing the sandbox of a completed task', { path })
    await emptySandbox(disk, path)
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
  const { exit, pid, shim, stopping } = recordSuffixes
  const identityIn = async (path: string) =>
    (await disk.stat(path))?.kind === 'file' ? parseIdentity(await readUtf8(path, disk)) : undefined
  if ((await disk.stat(sandbox + exit)) !== undefined) return true
  const watched = await identityIn(sandbox + shim)
  // It is about to start, or the rest of its processes may still be saving their data.
  if (watched === undefined || (await disk.stat(sandbox + stopping)) !== undefined) return false
  for (const each of [watched, await identityIn(sandbox + pid)]) {
    if (each !== undefined && (await processes.adopt(each.pid, each.startTime)) !== undefined)
      return false
  }
  return true
}
