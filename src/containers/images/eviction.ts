/**
 * Limits the size of the store. A container records which layers it uses before it looks for them.
 * Of the others, the least recently used are removed first.
 */

import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { readUtf8OrEmpty } from '../../input/disk-text.ts'
import type { Disk } from '../../runtime/index.ts'
import { run } from './run.ts'

/**
 * Begins the name of each layer that matched its digest. Layers without it come from releases that
 * did not check them. They stay for the containers that use them, and no other gets them.
 */
export const verifiedPrefix = 'checked-'

const layer = new RegExp(`^(${verifiedPrefix})?[0-9a-f]{64}$`)
const size = '.size'
export const lastUse = '.used'
const evictedSuffix = '.going'

export async function recordUse(
  store: string,
  container: string,
  ids: readonly string[],
): Promise<void> {
  await mkdir(usersOf(store), { recursive: true })
  await writeFile(userFile(store, container), ids.join('\n'))
}

/** Files to remove with a container: the record of its layers, and its unfinished ones. */
export function filesOf(store: string, container: string): string[] {
  return [userFile(store, container), staging(store, container)]
}

export function userFile(store: string, container: string): string {
  return join(usersOf(store), container)
}

/** Directory in which a container's program unpacks. */
export function staging(store: string, container: string): string {
  return join(store, 'staging', container)
}

export async function measure(folder: string): Promise<void> {
  const kilobytes = Number.parseInt(await run('du', ['-skx', folder]), 10)
  await writeFile(`${folder}${size}`, String(kilobytes * 1024))
}

/**
 * Removes layers until the others fit.
 * @param kept ids of layers to keep although nothing uses them
 * @returns the size of the removed layers
 */
export async function evictLayers(
  store: string,
  bytesMax: number,
  disk: Disk,
  kept: ReadonlySet<string> = new Set(),
): Promise<number> {
  const layers: Array<{ path: string; id: string; bytes: number; mtimeMs: number }> = []
  for (const id of (await namesIn(store, disk)).filter((name) => layer.test(name))) {
    const path = join(store, id)
    const bytes = Number(await readUtf8OrEmpty(`${path}${size}`, disk))
    const found = await disk.stat(`${path}${lastUse}`)
    layers.push({ path, id, bytes, mtimeMs: found?.mtimeMs ?? 0 })
  }
  const before = layers.reduce((sum, { bytes }) => sum + bytes, 0)
  let total = before
  for (const { path, id, bytes } of layers.sort((a, b) => a.mtimeMs - b.mtimeMs)) {
    if (total <= bytesMax) break
    if (kept.has(id) || (await used(store, disk)).has(id)) continue
    const gone = `${path}${evictedSuffix}`
    // Another program may have removed it.
    if (!(await moved(path, gone, disk))) continue
    // A program that just started to use the layer has it back, or has unpacked its own.
    if ((await used(store, disk)).has(id) && (await moved(gone, path, disk))) continue
    await disk.removeTree(gone)
    if ((await disk.stat(path)) !== undefined) continue
    for (const suffix of [size, lastUse]) await disk.removeTree(`${path}${suffix}`)
    total -= bytes
  }
  return before - total
}

async function moved(from: string, to: string, disk: Disk): Promise<boolean> {
  return disk.rename(from, to).then(
    () => true,
    () => false,
  )
}

async function used(store: string, disk: Disk): Promise<Set<string>> {
  const ids = new Set<string>()
  for (const name of await namesIn(usersOf(store), disk))
    for (const id of (await readUtf8OrEmpty(join(usersOf(store), name), disk)).split('\n'))
      ids.add(id)
  return ids
}

async function namesIn(folder: string, disk: Disk): Promise<string[]> {
  return (await disk.stat(folder)) === undefined ? [] : disk.list(folder)
}

function usersOf(store: string): string {
  return join(store, 'users')
}
