/**
 * Provisions a container's image: decides whether it must be pulled, and has its layers unpacked into
 * the agent's store, which all containers share.
 */
import { once } from 'node:events'
import { basename, isAbsolute, posix } from 'node:path'
import { err, ok, type Result } from '../../../protocol/result.ts'
import type { Image } from '../../../protocol/v1/resources.ts'
import {
  cacheFile,
  filesOf,
  findCachedImage,
  imageSource,
  type UnpackedImage,
  unpackCommand,
} from '../../../src/containers/images/index.ts'
import type { Disk, Ports } from '../../../src/runtime/index.ts'
import { teamOf } from '../config.ts'
import { featureRefusal } from '../host/features.ts'
import type { HostSupport } from '../host/support.ts'
import type { Isolator, IsolatorContext } from '../isolator.ts'
import { sandboxPath } from '../launchers/oci-mounts.ts'
import type { ContainerPaths } from '../paths.ts'
import { destroyProgram, runProgram } from '../programs.ts'

/** An image that a container uses. */
export interface ImageConfig {
  /** `docker://NAME` in a registry, or a path on the host. */
  readonly path: string
  /** Whether to pull the image again. */
  readonly fresh?: boolean
  /** Directory to be removed with the container. */
  readonly files: readonly string[]
}

/**
 * The pull of each image that is under way, and its failure if that applies to every task. Others
 * of the same team wait for it. Those of another team do not, as it may be far back in its queue.
 */
const pendingPulls = new Map<string, Promise<Error | 'done' | 'dropped'>>()

export const image: Isolator<ImageConfig> = {
  name: 'image',
  plan({ container }, support, run) {
    const wanted = container?.mesos?.image
    return wanted === undefined ? ok(undefined) : planImage(wanted, nameFor(run), support, run)
  },
  async prepare(config, context) {
    const image = await provisionImage(config, program, nameFor(context.run), context)
    const mountPoints = await makeMountPoints(context.support.images.store, context.ports.disk)
    return { image: { ...image, layers: [mountPoints, ...image.layers] } }
  },
  async destroy(config, run, ports) {
    await releaseImage(config, program, run, ports)
  },
}

const program = 'image'

/**
 * The lowest layer of all containers: /tmp, and the mount points that the runtime needs. It would
 * create those that an image lacks, in each container again, and they would have to be removed.
 */
async function makeMountPoints(store: string, disk: Disk): Promise<string> {
  const layer = `${store}/lowest`
  const last = `${layer}/etc/resolv.conf`
  if ((await disk.stat(last)) !== undefined) return layer
  for (const folder of ['dev', 'etc', 'proc', 'sys', sandboxPath])
    await disk.makeDirectory(posix.join(layer, folder), 0o755)
  await disk.makeDirectory(`${layer}/tmp`, 0o1777)
  for (const file of [`${layer}/etc/hosts`, last])
    await disk.writeFile(file, new Uint8Array(), 0o644)
  return layer
}

function nameFor({ sandbox }: ContainerPaths): string {
  return basename(sandbox)
}

/** @param user the name under which the store records the use */
export function planImage(
  { type, docker, cached }: Image,
  user: string,
  { missing, images }: HostSupport,
  run: ContainerPaths,
): Result<ImageConfig> {
  const name = docker?.name ?? ''
  if (type !== 'DOCKER' || name === '') return err('the image has no docker.name')
  if (docker?.config !== undefined || docker?.credential !== undefined)
    return err('logins for registries are set on the agent, by its option docker_config')
  const source = imageSource(name)
  if (!source.ok) return source
  const { from, isRemote } = source.value
  const reason =
    featureRefusal('images', missing) ?? (isRemote && featureRefusal('registry', missing))
  if (reason) return err(reason)
  return ok({
    path: isRemote ? from : posix.resolve(run.sandbox, from),
    files: filesOf(images.store, user),
    ...(cached === false && { fresh: true }),
  })
}

/**
 * Returns the image from the store, or pulls it if it is missing there or must be fresh. Its layers
 * stay in the store until they are released.
 * @param name of the program that fetches them
 */
export async function provisionImage(
  { path, fresh = false }: Pick<ImageConfig, 'path' | 'fresh'>,
  name: string,
  container: string,
  context: IsolatorContext,
): Promise<UnpackedImage> {
  const { user, support, ports, signal } = context
  const { store } = support.images
  const known = await cacheFile(store, path, ports.disk)
  const team = teamOf(context.containerConfig)
  const key = `${known} ${team}`
  const isRemote = !isAbsolute(path)
  // The program checks whether the user may read an image on the host.
  const mayUseStore = isRemote || user.ids === undefined
  for (let mustAsk = fresh; ; ) {
    const found =
      mayUseStore &&
      !mustAsk &&
      (await findCachedImage({ known, store, container, team }, ports.disk))
    if (found) return found
    const pending = pendingPulls.get(key)
    if (pending === undefined) break
    signal.throwIfAborted()
    const end = await Promise.race([pending, once(signal, 'abort')])
    signal.throwIfAborted()
    if (end instanceof Error) throw end
    // Otherwise many tasks would wait for a silent registry, one after the other.
    if (isRemote && end === 'done') mustAsk = false
  }
  const own = user.ids && { user: user.ids }
  const { sandbox } = context.run
  const { stallMs } = support.fetcher
  const job = { path, known, fresh, ...support.images, stallMs, container, team, sandbox, ...own }
  const pull = runProgram(name, unpackCommand(job, ports.host.env()), context).finally(() =>
    pendingPulls.delete(key),
  )
  const shared = (error: Error) => (isRemote && !signal.aborted ? error : 'dropped')
  pendingPulls.set(
    key,
    pull.then(() => 'done' as const, shared),
  )
  return JSON.parse(await pull) as UnpackedImage
}

export async function releaseImage(
  { files }: Pick<ImageConfig, 'files'>,
  name: string,
  run: ContainerPaths,
  ports: Ports,
): Promise<void> {
  await destroyProgram(name, run, ports)
  for (const file of files) await ports.disk.removeTree(file)
}
