/**
 * The order in which images leave the store. A service names, with each launch, the images that it
 * would revert to. They outlast other unused images, and its own image outlasts them, because its
 * instance may be between two attempts.
 */
import { createHash } from 'node:crypto'
import { basename, dirname, join } from 'node:path'
import { readUtf8OrEmpty } from '../../runtime/disk-text.ts'
import type { Disk } from '../../runtime/index.ts'
import { sumOf } from '../shares.ts'
import { evictLayers, layersIn, namesIn, usedLayers, writeText } from './eviction.ts'

/** Layers that one container of a service wants to keep. */
interface Retained {
  readonly current: readonly string[]
  readonly former: readonly string[]
}

/** A service counts as gone if its image has been unused for this long. It exceeds the longest back-off. */
const idleMs = 900_000
const filesMax = 10_000

/** Layers are evicted in these steps: unused ones, ones to revert to, and absent instances' layers. */
export const steps = { unused: 0, former: 1, current: 2 } as const

export function retentionFile(store: string, team: string, holder: string): string {
  return join(store, 'retained', createHash('sha256').update(`${team} ${holder}`).digest('hex'))
}

export async function retain(file: string, { current, former }: Retained, disk: Disk) {
  const ids = (layers: readonly string[]) => layers.map((layer) => basename(layer))
  await disk.makeDirectory(dirname(file), 0o700)
  await writeText(file, `${JSON.stringify({ current: ids(current), former: ids(former) })}\n`, disk)
}

/** Call this when the container ends: its idle time begins. */
export async function renewRetention(file: string, disk: Disk): Promise<void> {
  const text = await readUtf8OrEmpty(file, disk)
  if (text !== '') await writeText(file, text, disk)
}

/** For each of the `steps`, the ids of the layers that outlast it. */
async function keptLayers(store: string, disk: Disk, nowMs: number): Promise<Array<Set<string>>> {
  const used = await usedLayers(store, disk)
  const all: Retained[] = []
  for (const name of await namesIn(join(store, 'retained'), disk)) {
    const file = join(store, 'retained', name)
    const text = await readUtf8OrEmpty(file, disk)
    const retained: Retained = text.endsWith('\n') ? JSON.parse(text) : { current: [], former: [] }
    const isRecent = nowMs - ((await disk.stat(file))?.mtimeMs ?? 0) < idleMs
    const isRunning = used.has(retained.current.at(-1) ?? 'none')
    if ((isRecent || isRunning) && all.length < filesMax) all.push(retained)
    else await disk.removeTree(file)
  }
  const current = all.flatMap((each) => each.current)
  return [new Set([...current, ...all.flatMap((each) => each.former)]), new Set(current), new Set()]
}

/** Removes layers until the others fit into `bytesMax`. */
export async function limitStore(store: string, bytesMax: number, disk: Disk, nowMs: number) {
  for (const kept of await keptLayers(store, disk, nowMs))
    await evictLayers(store, bytesMax, disk, kept)
}

/**
 * Removes layers until the disk has room.
 * @param wanted for each of the first `steps`, the free bytes at which it ends
 */
export async function makeRoom(
  store: string,
  wanted: readonly number[],
  disk: Disk,
  nowMs: number,
): Promise<void> {
  if ((await disk.stat(store)) === undefined) return
  for (const [step, bytes] of wanted.entries()) {
    const lack = bytes - (await disk.space(store)).free
    if (lack <= 0) continue
    const kept = (await keptLayers(store, disk, nowMs))[step]
    const bytesMax = sumOf(await layersIn(store, disk)) - lack
    // The share of a team protects only what its services may need.
    await evictLayers(store, bytesMax, disk, kept, step !== steps.unused)
  }
}

/** What the steps up to this one could free. */
export async function evictableBytes(store: string, step: number, disk: Disk, nowMs: number) {
  if ((await disk.stat(store)) === undefined) return 0
  const layers = await layersIn(store, disk, (await keptLayers(store, disk, nowMs))[step])
  return sumOf(layers.filter(({ isKept }) => !isKept))
}
