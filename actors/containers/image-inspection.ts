/** Finds the digests of images without starting a container. */
import type { Image } from '../../protocol/v1/resources.ts'
import {
  cacheFile,
  contentDigest,
  filesOf,
  readByDigest,
  recordDigest,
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
    // The store may have it without its digest. Only the agent's logins have pulled such images.
    const ofAgent = { ...request, hasLogin: false }
    const stored = await readByDigest(ofAgent, contentDigest(image), ports.disk)
    if (stored) await recordDigest(ofAgent, { ...stored, digest: image.digest }, ports.disk)
    return image
  } finally {
    for (const file of filesOf(store, container)) await ports.disk.removeTree(file)
  }
}
