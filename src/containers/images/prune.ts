/** Removes images from the store that no container uses. */
import { basename } from 'node:path'
import { ok, type Result } from '../../../protocol/result.ts'
import type { Disk } from '../../runtime/index.ts'
import { cacheFile, readAllImages, readCachedImage } from './cache.ts'
import { evictLayers } from './eviction.ts'
import { canonicalName, imageSource } from './source.ts'

/**
 * @param excluded names of images to keep
 * @returns the number of bytes that were freed, or why a name is invalid
 */
export async function pruneImages(
  store: string,
  excluded: readonly string[],
  disk: Disk,
): Promise<Result<number>> {
  const kept = new Set<string>()
  const all = await readAllImages(store, disk)
  for (const name of excluded) {
    const source = imageSource(name)
    if (!source.ok) return source
    const { from } = source.value
    const images = all.filter((each) => canonicalName(each.name ?? '') === canonicalName(from))
    for (const image of [
      ...images,
      await readCachedImage(await cacheFile(store, from, disk), disk),
    ])
      for (const layer of image?.layers ?? []) kept.add(basename(layer))
  }
  // Not even empty layers may stay.
  return ok(await evictLayers(store, -1, disk, kept))
}
