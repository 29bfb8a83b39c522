/**
 * The unpacked layers of images, each in its own directory, as overlayfs needs them. A directory
 * gets its name only when it is complete, so several programs may fill the store at the same time.
 */
import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { chmod, mkdtemp, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { systemDisk } from '../../adapters/storage/disk.ts'
import { removeDevices } from './devices.ts'
import { evictLayers, lastUse, measure, recordUse, staging, verifiedPrefix } from './eviction.ts'
import type { UnpackJob } from './job.ts'
import { unpackLayer } from './layer.ts'
import type { Layer, Layout } from './layout.ts'
import { translate } from './whiteouts.ts'

/** Directories of the layers, lowest first. */
export async function unpackLayers(
  { store, container, bytesMax }: Pick<UnpackJob, 'store' | 'container' | 'bytesMax'>,
  { layers }: Layout,
): Promise<string[]> {
  const ids = idsOf(layers)
  await recordUse(store, container, ids)
  let isNew = false
  const folders: string[] = []
  for (const [index, layer] of layers.entries()) {
    const folder = join(store, ids[index]!)
    if (!existsSync(folder)) {
      const temporary = await mkdtemp(join(staging(store, container), 'layer-'))
      try {
        await translate(temporary, folders.toReversed(), await unpackLayer(layer, temporary))
        await removeDevices(Buffer.from(temporary))
        await chmod(temporary, 0o755)
        await rename(temporary, folder)
        await measure(folder)
        isNew = true
      } catch (error) {
        await rm(temporary, { recursive: true, force: true })
        // Another program was faster.
        if (!existsSync(folder)) throw error
      }
    }
    // The least recently used layers are removed first.
    await writeFile(`${folder}${lastUse}`, '')
    folders.push(folder)
  }
  if (isNew) await evictLayers(store, bytesMax, systemDisk)
  return folders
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
