/**
 * Limits the size of the store. A container records which layers it uses before it looks for them.
 * Of the others, the shares of the teams decide which are removed.
 */

import { mkdir, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { readUtf8OrEmpty } from '../../runtime/disk-text.ts'
import type { Disk } from '../../runtime/index.ts'
import { type Entry, Shares, sumOf } from '../shares.ts'
import { run } from './run.ts'

/**
 * Begins the name of each layer that matched its digest. Layers without it were stored
 * unchecked. They stay for the containers that use them, and no other gets them.
 */
export const verifiedPrefix = 'checked-'

const layer = new RegExp(`^(${verifiedPrefix})?[0-9a-f]{64}$`)
const size = '.size'
/** Beside a layer that no team has used, if an earlier release has stored it. */
const lastUse = '.used'
/** Beside a layer that has come from a registry (cache.ts). */
export const pulledSuffix = '.pulled'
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
 * @param keepsShares whether a team keeps its share even if the others then do not fit
 * @returns the size of the removed layers
 */
export async function evictLayers(
  store: string,
  bytesMax: number,
  disk: Disk,
  kept: ReadonlySet<string> = new Set(),
  keepsShares = true,
): Promise<number> {
  const layers = await layersIn(store, disk, kept)
  const surplus = await sharesOf(store, disk).giveUp(layers, bytesMax, keepsShares)
  let freed = 0
  for (const { name: id, bytes } of surplus) {
    if ((await usedLayers(store, disk)).has(id)) continue
    const path = join(store, id)
    const gone = `${path}${evictedSuffix}`
    // Another program may have removed it.
    if (!(await moved(path, gone, disk))) continue
    // A program that just started to use the layer has it back, or has unpacked its own.
    if ((await usedLayers(store, disk)).has(id) && (await moved(gone, path, disk))) continue
    await disk.removeTree(gone)
    if ((await disk.stat(path)) !== undefined) continue
    for (const suffix of [size, lastUse, pulledSuffix]) await disk.removeTree(`${path}${suffix}`)
    freed += bytes
  }
  if (surplus.length > 0) await removeStaleRecords(store, disk)
  return freed
}

/** Removes the records of images that have lost a layer. */
async function removeStaleRecords(store: string, disk: Disk): Promise<void> {
  // A program may be about to unpack the layers that it has recorded.
  const present = new Set([...(await usedLayers(store, disk)), ...(await namesIn(store, disk))])
  for (const name of await namesIn(join(store, 'known'), disk)) {
    const file = join(store, 'known', name)
    const text = await readUtf8OrEmpty(file, disk)
    const layers: string[] = text.endsWith('\n') ? JSON.parse(text).layers : []
    if (!layers.every((each) => present.has(basename(each)))) await disk.removeTree(file)
  }
}

export function sharesOf(store: string, disk: Disk): Shares {
  return new Shares(join(store, 'teams'), disk)
}

/**
 * Why a team may not keep what it has added. Layers in use can exceed the size of the store, but
 * must leave room on the disk for the shares of the other teams.
 */
export async function shareRefusal(
  store: string,
  bytesMax: number,
  team: string,
  disk: Disk,
): Promise<string | undefined> {
  const layers = await layersIn(store, disk)
  if (team === '' || sumOf(layers) <= bytesMax) return undefined
  const { share, held, owed } = await sharesOf(store, disk).standingOf(team, layers, bytesMax)
  if (held <= share || owed <= (await disk.space(store)).free) return undefined
  const mb = (bytes: number) => `${Math.round(bytes / 2 ** 20)} MB`
  return `the team ${team} would use ${mb(held)} of images on this agent, where its share is ${mb(share)}, and the rest of the disk is kept for other teams. Stop tasks that have other images, or use a smaller image`
}

export async function layersIn(store: string, disk: Disk, kept: ReadonlySet<string> = new Set()) {
  const inUse = await usedLayers(store, disk)
  const layers: Entry[] = []
  for (const name of (await namesIn(store, disk)).filter((each) => layer.test(each))) {
    const path = join(store, name)
    const bytes = Number(await readUtf8OrEmpty(`${path}${size}`, disk))
    const usedMs = (await disk.stat(`${path}${lastUse}`))?.mtimeMs ?? 0
    layers.push({ name, bytes, usedMs, isKept: kept.has(name) || inUse.has(name) })
  }
  return layers
}

async function moved(from: string, to: string, disk: Disk): Promise<boolean> {
  return disk.rename(from, to).then(
    () => true,
    () => false,
  )
}

export async function usedLayers(store: string, disk: Disk): Promise<Set<string>> {
  const ids = new Set<string>()
  for (const name of await namesIn(usersOf(store), disk))
    for (const id of (await readUtf8OrEmpty(join(usersOf(store), name), disk)).split('\n'))
      ids.add(id)
  return ids
}

export async function namesIn(folder: string, disk: Disk): Promise<string[]> {
  return (await disk.stat(folder)) === undefined ? [] : disk.list(folder)
}

export function writeText(path: string, text: string, disk: Disk): Promise<void> {
  return disk.writeFile(path, new TextEncoder().encode(text))
}

function usersOf(store: string): string {
  return join(store, 'users')
}
