/**
 * Snapshots: other contents of a volume, which wait beside it under a name. A snapshot is complete as
 * soon as it exists, and goes with its volume. Each function may be repeated after a crash at any point.
 */
import { posix } from 'node:path'
import { completePath, treePath } from '../../../src/containers/volumes/index.ts'
import type { Disk } from '../../../src/runtime/index.ts'
import { closedMode } from '../../containers/index.ts'
import { snapshotsOf } from './volumes.ts'

export interface Volumes {
  readonly disk: Disk
  readonly workDir: string
  readonly paths: readonly string[]
}

/** @param staging has a new tree for each volume. Without it, the snapshots are empty */
export async function makeSnapshots(
  { disk, workDir, paths }: Volumes,
  name: string,
  staging?: string,
): Promise<void> {
  await disk.makeDirectory(`${workDir}/volumes/snapshots`, closedMode)
  for (const [at, path] of paths.entries()) {
    const folder = snapshotsOf(workDir, path)
    if (await exists(disk, `${folder}/${name}`)) continue
    await disk.makeDirectory(folder)
    if (staging === undefined) await disk.makeDirectory(`${folder}/${name}`)
    else if (await exists(disk, completePath(staging)))
      await rename(disk, treePath(staging, at), `${folder}/${name}`)
    else throw new Error('the new contents are lost')
    for (const up of ['.', '..', '../..', '../../..'])
      await disk.syncDirectory(posix.join(folder, up))
  }
}

interface Swap {
  readonly take: string
  readonly keep: string
  readonly if_exists?: boolean | undefined
}

/** The same call with the names exchanged reverts it, however far it has got. */
export async function swapSnapshots(
  { disk, workDir, paths }: Volumes,
  { take, keep, if_exists }: Swap,
): Promise<void> {
  const due = []
  for (const path of paths) {
    const folder = snapshotsOf(workDir, path)
    const taken = `${folder}/${take}`
    const kept = `${folder}/${keep}`
    if (await exists(disk, taken)) due.push({ path, taken, kept })
    else if (!if_exists && !(await exists(disk, kept)))
      throw new Error(`the snapshot ${taken} is missing`)
  }
  for (const { path, taken, kept } of due) {
    if (await exists(disk, path)) await rename(disk, path, kept)
    else await disk.makeDirectory(posix.dirname(path), closedMode)
    await rename(disk, taken, path)
  }
}

export async function removeSnapshots(
  { disk, workDir, paths }: Volumes,
  name: string,
): Promise<void> {
  for (const path of paths) {
    const snapshot = `${snapshotsOf(workDir, path)}/${name}`
    // A tree that is half deleted must not pass for a snapshot.
    const removed = `${snapshot}.removed`
    if (await exists(disk, snapshot)) await rename(disk, snapshot, removed)
    await disk.removeTree(removed)
  }
}

async function exists(disk: Disk, path: string): Promise<boolean> {
  return (await disk.stat(path)) !== undefined
}

export async function rename(disk: Disk, from: string, to: string): Promise<void> {
  await disk.rename(from, to)
  for (const each of [to, from]) await disk.syncDirectory(posix.dirname(each))
}
