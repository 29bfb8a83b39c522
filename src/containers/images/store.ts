/**
 * The unpacked layers of images, each in its own directory, as overlayfs needs them. A directory
 * gets its name only when it is complete, so several programs may fill the store at the same time.
 */
import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { chmod, mkdtemp, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { systemDisk } from '../../adapters/storage/disk.ts'
import { readCachedImage } from './cache.ts'
import { removeDevices } from './devices.ts'
import {
  evictLayers,
  measure,
  recordUse,
  shareRefusal,
  sharesOf,
  staging,
  verifiedPrefix,
} from './eviction.ts'
import type { UnpackedImage, UnpackJob } from './job.ts'
import { checkLayer, unpackLayer } from './layer.ts'
import type { Layer, Layout } from './layout.ts'
import { run } from './run.ts'
import { translate } from './whiteouts.ts'

/**
 * A digest is not secret, so an image gets a stored layer only if it contains that layer too. Files that
 * have passed this check are not read again.
 */
export async function unpackLayers(
  {
    store,
    container,
    bytesMax,
    known,
    team = '',
  }: Pick<UnpackJob, 'team' | 'known' | 'store' | 'container' | 'bytesMax'>,
  { layers }: Layout,
): Promise<Pick<UnpackedImage, 'layers' | 'sources'>> {
  const ids = idsOf(layers)
  await recordUse(store, container, ids)
  const checked = await readCachedImage(known, systemDisk)
  const sources: string[] = []
  let isNew = false
  const folders: string[] = []
  for (const [index, layer] of layers.entries()) {
    const folder = join(store, ids[index]!)
    const source = await layer.stamp()
    let isChecked = checked?.layers[index] === folder && checked.sources?.[index] === source
    if (!existsSync(folder)) {
      const temporary = await mkdtemp(join(staging(store, container), 'layer-'))
      try {
        await translate(temporary, folders.toReversed(), await unpackLayer(layer, temporary))
        await removeDevices(Buffer.from(temporary))
        await chmod(temporary, 0o755)
        // After a power failure, the name must not stand for empty files.
        await run('sync', ['-f', temporary])
        await rename(temporary, folder)
        await measure(folder)
        isNew = true
        isChecked = true
      } catch (error) {
        await rm(temporary, { recursive: true, force: true })
        // Another program was faster.
        if (!existsSync(folder)) throw error
      }
    }
    if (!isChecked) await checkLayer(layer, join(staging(store, container), 'layer.tar'))
    await sharesOf(store, systemDisk).recordUse(folder, team)
    folders.push(folder)
    sources.push(source)
  }
  if (isNew) {
    await evictLayers(store, bytesMax, systemDisk)
    const refusal = await shareRefusal(store, bytesMax, team, systemDisk)
    if (refusal !== undefined) {
      await recordUse(store, container, [])
      await evictLayers(store, bytesMax, systemDisk)
      throw new Error(refusal)
    }
  }
  return { layers: folders, sources }
}

/**
 * The directory of a layer depends on the layers below it (see whiteouts.ts). So its name does too, or
 * one image could change what another one sees.
 */
function idsOf(layers: readonly Layer[]): string[] {
  const hash = createHash('sha256')
  return layers.map(
    ({ diffId }) => verifiedPrefix + hash.update(`${diffId}\n`).copy().digest('hex'),
  )
}
