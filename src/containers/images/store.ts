/**
 * The unpacked layers of images, each in its own directory, as overlayfs needs them. A directory
 * gets its name only when it is complete, so several programs may fill the store at the same time.
 */
import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { chmod, mkdtemp, rename, rm } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { systemDisk } from '../../adapters/storage/disk.ts'
import { pulledBy, readAllImages, readCachedImage, scopesOf } from './cache.ts'
import type { MakeRoom } from './compression.ts'
import { removeDevices } from './devices.ts'
import { measure, recordUse, shareRefusal, sharesOf, staging, verifiedPrefix } from './eviction.ts'
import type { UnpackedImage, UnpackJob } from './job.ts'
import { checkLayer, unpackLayer } from './layer.ts'
import type { Layout } from './layout.ts'
import { evictableBytes, limitStore, makeRoom, steps } from './retention.ts'
import { run } from './run.ts'
import { canonicalName, repositoryOf } from './source.ts'
import { translate } from './whiteouts.ts'

/**
 * A digest is not secret, so an image gets a stored layer only if it contains that layer too. Files that
 * have passed this check are not read again.
 */
export async function unpackLayers(
  job: UnpackJob,
  { layers }: Layout,
): Promise<Pick<UnpackedImage, 'layers' | 'sources'>> {
  const { store, container, bytesMax, known, team = '' } = job
  const all = await claim(
    job,
    layers.map(({ diffId }) => diffId),
  )
  const room = makeRoomFor(job)
  const checked = await readCachedImage(known, systemDisk)
  const sources: string[] = []
  let isNew = false
  const folders: string[] = []
  for (const [index, layer] of layers.entries()) {
    const folder = all[index]!
    const source = layer.isStored ? '' : await layer.stamp()
    let isChecked =
      layer.isStored || (checked?.layers[index] === folder && checked.sources?.[index] === source)
    if (!existsSync(folder)) {
      const temporary = await mkdtemp(join(staging(store, container), 'layer-'))
      try {
        await translate(temporary, folders.toReversed(), await unpackLayer(layer, temporary, room))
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
    if (!isChecked) await checkLayer(layer, join(staging(store, container), 'layer.tar'), room)
    await sharesOf(store, systemDisk).recordUse(folder, team)
    folders.push(folder)
    sources.push(source)
  }
  if (isNew) {
    await limitStore(store, bytesMax, systemDisk, Date.now())
    const refusal = await shareRefusal(store, bytesMax, team, systemDisk)
    if (refusal !== undefined) {
      await recordUse(store, container, [])
      await limitStore(store, bytesMax, systemDisk, Date.now())
      throw new Error(refusal)
    }
  }
  return { layers: folders, sources }
}

/** Keeps the layers in the store for the container, and returns their directories. */
async function claim({ store, container }: UnpackJob, diffIds: readonly string[]) {
  const folders = foldersOf(store, diffIds)
  await recordUse(
    store,
    container,
    folders.map((folder) => basename(folder)),
  )
  return folders
}

/** A pull may leave out a stored layer only if a registry has sent it for logins that the task has too. */
export function reusableLayers(job: UnpackJob) {
  const isReusable = async (folder: string) =>
    existsSync(folder) &&
    (await pulledBy(folder, systemDisk)).some((scope) => scopesOf(job).includes(scope))
  return async (diffIds: readonly string[]) =>
    Promise.all((await claim(job, diffIds)).map(isReusable))
}

/** The same for the layers of a manifest, as far as earlier pulls have shown what those contain. */
export function probablyReusableLayers(job: UnpackJob) {
  const repository = repositoryOf(canonicalName(job.path))
  const mayHaveUnlistedLayers = ({ diffIds, name = job.path, layers }: UnpackedImage): boolean =>
    diffIds === undefined &&
    repositoryOf(canonicalName(name)) === repository &&
    layers.some(existsSync)
  return async (blobs: readonly string[]): Promise<boolean[]> => {
    const images = await readAllImages(job.store, systemDisk)
    const known = new Map(images.flatMap(({ diffIds = {} }) => Object.entries(diffIds)))
    // Records of earlier releases have no such list. Then the pull first fetches only the configuration.
    if (!blobs.some((blob) => known.has(blob)) && images.some(mayHaveUnlistedLayers))
      return blobs.map(() => true)
    return reusableLayers(job)(blobs.map((blob) => known.get(blob) ?? blob))
  }
}

export function makeRoomFor({ store }: UnpackJob): MakeRoom {
  return async (bytes, likelyBytes = bytes) => {
    const { total, free } = await systemDisk.space(store)
    // Running tasks write to this disk too.
    const headroom = Math.min(total / 10, 2 ** 30)
    const needed = bytes + headroom / 10
    // The image to revert to must not go for one that cannot fit anyway.
    const canFit =
      free >= needed ||
      free + (await evictableBytes(store, steps.current, systemDisk, Date.now())) >= needed
    const wanted = [likelyBytes + headroom, ...(canFit ? [needed, needed] : [])]
    await makeRoom(store, wanted, systemDisk, Date.now())
  }
}

/**
 * The directory of a layer depends on the layers below it (see whiteouts.ts). So its name does too, or
 * one image could change what another one sees.
 */
export function foldersOf(store: string, diffIds: readonly string[]): string[] {
  const hash = createHash('sha256')
  return diffIds.map((id) =>
    join(store, verifiedPrefix + hash.update(`${id}\n`).copy().digest('hex')),
  )
}
