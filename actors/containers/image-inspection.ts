/** Finds the digests of images without starting a container. */
import { isAbsolute } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import type { Image } from '../../protocol/v1/resources.ts'
import {
  cacheFile,
  contentDigest,
  filesOf,
  type ImageRequest,
  isContentDigest,
  layersOf,
  readAllImages,
  readByDigest,
  readCachedImage,
  recordDigest,
  scopesOf,
  type UnpackedImage,
  unpackCommand,
} from '../../src/containers/images/index.ts'
import type { IsolatorContext } from './isolator.ts'
import { loginOf, requestOf } from './isolators/image.ts'
import { setupPath } from './paths.ts'
import { runProgram } from './programs.ts'

type Context = Omit<IsolatorContext, 'run'>

/** The image that the name stands for now. Its layers are not fetched. */
export async function newestImage(wanted: Image, context: Context): Promise<UnpackedImage> {
  const { support, ports } = context
  const { store } = support.images
  const container = `inspection-${ports.random.uuid()}`
  const folder = `${store}/staging/${container}`
  const run = { sandbox: folder, control: `${folder}/run` }
  const request = requestOf(wanted, { ...context, run })
  const known = await cacheFile(store, request.path, ports.disk)
  const job = { ...support.images, ...request, known, container, fresh: true, onlyInspects: true }
  try {
    await ports.disk.makeDirectory(store)
    await ports.disk.makeDirectory(setupPath(run))
    const command = unpackCommand(job, ports.host.env(), await loginOf(wanted, context))
    const image = JSON.parse(
      await runProgram('image', command, { ...context, run }),
    ) as UnpackedImage
    // The store may have it from an earlier release. Those had only the agent's logins.
    const ofAgent = { ...request, hasLogin: false }
    const stored = await readByDigest(ofAgent, contentDigest(image), ports.disk)
    if (stored) await recordDigest(ofAgent, { ...stored, digest: image.digest }, ports.disk)
    return image
  } finally {
    for (const file of filesOf(store, container)) await ports.disk.removeTree(file)
  }
}

/**
 * The image of a container that has not reported its digest, because an earlier release started it.
 * @param container its id; undefined if it has ended
 */
export async function imageOfContainer(
  wanted: Image,
  container: string | undefined,
  context: Context,
): Promise<UnpackedImage | undefined> {
  const request = requestOf(wanted, { ...context, run: { sandbox: '/', control: '/' } })
  const image = await findUsed(request, container, context)
  if (image === undefined) return undefined
  await recordDigest(request, image, context.ports.disk)
  if (!isContentDigest(image.digest) || request.name !== request.path) return image
  const newest = await newestImage(wanted, context).catch(() => undefined)
  return newest && contentDigest(newest) === image.digest ? newest : image
}

async function findUsed(
  request: ImageRequest,
  container: string | undefined,
  { ports: { disk } }: Context,
): Promise<UnpackedImage | undefined> {
  const { store, path } = request
  const used = container === undefined ? undefined : await layersOf(store, container, disk)
  const isUsed = ({ layers }: UnpackedImage) =>
    used?.some((each) => isDeepStrictEqual(each, layers)) ?? !isAbsolute(path)
  const [scope] = scopesOf({ ...request, hasLogin: false })
  const named = await readCachedImage(await cacheFile(store, path, disk, scope), disk)
  if (named !== undefined && isUsed(named)) return named
  if (!isAbsolute(path)) return undefined
  // The file may have been replaced since, and then no name leads to its record.
  const all = (await readAllImages(store, disk)).filter(isUsed)
  return new Set(all.map(contentDigest)).size === 1 ? all[0] : undefined
}
