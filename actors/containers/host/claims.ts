/**
 * Host resources that belong to one container at a time, such as GPUs. Links in a directory
 * record the owners, so that they survive the agent.
 */
import { basename } from 'node:path'
import { type Disk, DiskError } from '../../../src/runtime/index.ts'
import type { ContainerPaths } from '../paths.ts'

/** Claims up to `count` of the names, and returns those that it got. */
export async function claimExclusive(
  names: readonly string[],
  count: number,
  claims: string,
  run: ContainerPaths,
  disk: Disk,
): Promise<string[]> {
  await disk.makeDirectory(claims)
  const taken = new Set(await disk.list(claims))
  const own: string[] = []
  for (const name of names) {
    if (own.length === count) break
    if (!taken.has(name) && (await link(`${claims}/${name}`, basename(run.sandbox), disk)))
      own.push(name)
  }
  return own
}

/** The names that a container has claimed. */
export async function claimedBy(
  claims: string,
  run: ContainerPaths,
  disk: Disk,
): Promise<string[]> {
  const names = await disk.list(claims).catch(() => [])
  const owners = await Promise.all(
    names.map((name) => disk.readlink(`${claims}/${name}`).catch(() => undefined)),
  )
  return names.filter((_, index) => owners[index] === basename(run.sandbox))
}

export async function releaseClaims(
  claims: string,
  run: ContainerPaths,
  disk: Disk,
): Promise<void> {
  for (const name of await claimedBy(claims, run, disk)) await disk.unlink(`${claims}/${name}`)
}

async function link(path: string, owner: string, disk: Disk): Promise<boolean> {
  try {
    await disk.symlink(owner, path)
    return true
  } catch (error) {
    if (error instanceof DiskError && error.code === 'EXISTS') return false
    throw error
  }
}
