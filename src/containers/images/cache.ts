/**
 * Records of unpacked images. A container whose image is complete in the store needs no program to
 * unpack it. Each image has a record for its digest, which never changes, and the last one of a name
 * also has one for that name. The name of an image on the host includes its size and time.
 */

import { createHash } from 'node:crypto'
import { basename, isAbsolute, join } from 'node:path'
import { readUtf8OrEmpty } from '../../runtime/disk-text.ts'
import type { Disk } from '../../runtime/index.ts'
import { contentDigest, isContentDigest } from './digests.ts'
import { pulledSuffix, sharesOf, userFile, verifiedPrefix, writeText } from './eviction.ts'
import type { ImageRequest, UnpackedImage } from './job.ts'
import { canonicalName, remote, repositoryOf } from './source.ts'

/**
 * Neither a name nor a digest is secret, so a record serves only those who could get its image. These
 * are the scopes that a request may use, and the first is for its own records. The empty one has
 * what the agent's logins reach.
 */
export function scopesOf({ path, team = '', user, hasLogin }: ImageRequest): string[] {
  if (!path.startsWith(remote)) return [`team ${team} user ${user?.uid ?? 0}`]
  return hasLogin ? [`team ${team}`, ''] : ['', `team ${team}`]
}

/** @param path `docker://NAME`, or a path on the host */
export async function cacheFile(
  store: string,
  path: string,
  disk: Disk,
  scope = '',
): Promise<string> {
  return recordFile(
    store,
    `${canonicalName(path)} ${isAbsolute(path) ? await stampOf(path, disk) : scope}`,
  )
}

function digestFiles(request: ImageRequest, digest: string): string[] {
  const { store, path, name = path } = request
  const source = path.startsWith(remote) ? repositoryOf(canonicalName(path)) : name
  return scopesOf(request).map((scope) => recordFile(store, `${source}@${digest} ${scope}`))
}

function recordFile(store: string, key: string): string {
  return join(store, 'known', createHash('sha256').update(key).digest('hex'))
}

/** Changes when an image on the host changes. */
async function stampOf(path: string, disk: Disk): Promise<string> {
  const found =
    (await disk.stat(`${path}/index.json`)) ??
    (await disk.stat(`${path}/manifest.json`)) ??
    (await disk.stat(path))
  return found === undefined ? '' : `${found.size} ${found.mtimeMs}`
}

/** The image of the digest, or else of the name. It stays in the store for the container. */
export async function findImage(
  request: ImageRequest & { readonly container: string },
  disk: Disk,
): Promise<UnpackedImage | undefined> {
  const { store, path, digest, user } = request
  const scopes = scopesOf(request)
  const files = digest === undefined ? [] : digestFiles(request, digest)
  // Only the program can check whether a user may read an image on the host.
  const mayUseName = path.startsWith(remote) || user === undefined
  if (mayUseName && (digest === undefined || isContentDigest(digest)))
    for (const scope of scopes) files.push(await cacheFile(store, path, disk, scope))
  for (const [at, known] of files.entries()) {
    const image = await findCachedImage({ ...request, known }, disk)
    if (image === undefined) continue
    // It stays in the scope in which it was found.
    await recordDigest({ ...request, hasLogin: scopes[at % scopes.length] !== '' }, image, disk)
    return image
  }
  return undefined
}

/** The image of one record, which stays in the store for the container; undefined if it must be unpacked. */
export async function findCachedImage(
  {
    known,
    store,
    container,
    team = '',
  }: Record<'known' | 'store' | 'container', string> & { readonly team?: string },
  disk: Disk,
): Promise<UnpackedImage | undefined> {
  const image = await readCachedImage(known, disk)
  if (image === undefined) return undefined
  const ids = image.layers.map((layer) => basename(layer))
  if (!ids.every((id) => id.startsWith(verifiedPrefix))) return undefined
  await writeText(userFile(store, container), ids.join('\n'), disk)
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
  if (!text.endsWith('\n')) return undefined
  // The oldest records have no digest, except `manifest` after a second pull.
  const { manifest, ...image } = JSON.parse(text) as UnpackedImage & { readonly manifest?: string }
  return { ...image, digest: image.digest ?? manifest ?? contentDigest(image) }
}

/** Its layers may have left the store. */
export async function readByDigest(
  request: ImageRequest,
  digest: string,
  disk: Disk,
): Promise<UnpackedImage | undefined> {
  for (const file of digestFiles(request, digest)) {
    const image = await readCachedImage(file, disk)
    if (image !== undefined) return image
  }
  return undefined
}

export async function readAllImages(store: string, disk: Disk): Promise<UnpackedImage[]> {
  const images: UnpackedImage[] = []
  for (const name of await disk.list(join(store, 'known')).catch(() => [])) {
    const image = await readCachedImage(join(store, 'known', name), disk)
    if (image !== undefined) images.push(image)
  }
  return images
}

/** Lets later requests find the image by its digest, and later pulls leave out its layers. */
export async function recordDigest(
  request: ImageRequest,
  image: UnpackedImage,
  disk: Disk,
): Promise<void> {
  const [scope = ''] = scopesOf(request)
  for (const layer of request.path.startsWith(remote) ? image.layers : []) {
    const scopes = await pulledBy(layer, disk)
    if (!scopesOf(request).some((each) => scopes.includes(each)))
      await writeText(layer + pulledSuffix, `${JSON.stringify([...scopes, scope])}\n`, disk)
  }
  if ((await readByDigest(request, image.digest, disk)) === undefined)
    await writeText(digestFiles(request, image.digest)[0]!, `${JSON.stringify(image)}\n`, disk)
}

/** The scopes in which a registry has sent the layer. */
export async function pulledBy(layer: string, disk: Disk): Promise<string[]> {
  const text = await readUtf8OrEmpty(layer + pulledSuffix, disk)
  return text.endsWith('\n') ? (JSON.parse(text) as string[]) : []
}
