/**
 * Records of unpacked images. A container whose image is complete in the store needs no program to
 * unpack it. An image from a registry is identified by its name, and one on the host also by its
 * size and time.
 */

import { createHash } from 'node:crypto'
import { basename, isAbsolute, join } from 'node:path'
import { readUtf8OrEmpty } from '../../input/disk-text.ts'
import type { Disk } from '../../runtime/index.ts'
import { sharesOf, userFile, verifiedPrefix } from './eviction.ts'
import type { UnpackedImage, UnpackJob } from './job.ts'
import { canonicalName } from './source.ts'

/** @param path `docker://NAME`, or a path on the host */
export async function cacheFile(store: string, path: string, disk: Disk): Promise<string> {
  const key = `${canonicalName(path)} ${await stampOf(path, disk)}`
  return join(store, 'known', createHash('sha256').update(key).digest('hex'))
}

/** Changes when an image on the host changes. */
async function stampOf(path: string, disk: Disk): Promise<string> {
  if (!isAbsolute(path)) return ''
  const found =
    (await disk.stat(`${path}/index.json`)) ??
    (await disk.stat(`${path}/manifest.json`)) ??
    (await disk.stat(path))
  return found === undefined ? '' : `${found.size} ${found.mtimeMs}`
}

/** The image, which stays in the store for the container; undefined if it must be unpacked. */
export async function findCachedImage(
  { known, store, container, team = '' }: Pick<UnpackJob, 'known' | 'store' | 'container' | 'team'>,
  disk: Disk,
): Promise<UnpackedImage | undefined> {
  const image = await readCachedImage(known, disk)
  if (image === undefined) return undefined
  const ids = image.layers.map((layer) => basename(layer))
  if (!ids.every((id) => id.startsWith(verifiedPrefix))) return undefined
  await write(userFile(store, container), ids.join('\n'), disk)
  for (const layer of image.layers) {
    if ((await disk.stat(layer)) === undefined) return undefined
    await sharesOf(store, disk).recordUse(layer, team)
  }
  return image
}

export async function readCachedImage(
  known: string,
  disk: Disk,
): Promise<UnpackedImage | undefined> {
  const text = await readUtf8OrEmpty(known, disk)
  // Otherwise it is incomplete.
  return text.endsWith('\n') ? (JSON.parse(text) as UnpackedImage) : undefined
}

function write(path: string, text: string, disk: Disk): Promise<void> {
  return disk.writeFile(path, new TextEncoder().encode(text))
}
