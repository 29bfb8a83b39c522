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
  findImage,
  type ImageRequest,
  imageSource,
  isAdmitted,
  readByDigest,
  renewRetention,
  retain,
  retentionFile,
  scopesOf,
  type UnpackedImage,
  unpackCommand,
} from '../../../src/containers/images/index.ts'
import type { Disk, Ports } from '../../../src/runtime/index.ts'
import { type ContainerConfig, teamOf } from '../config.ts'
import { featureRefusal } from '../host/features.ts'
import type { HostSupport } from '../host/support.ts'
import type { Isolator, IsolatorContext } from '../isolator.ts'
import { sandboxPath } from '../launchers/oci-mounts.ts'
import type { ContainerPaths } from '../paths.ts'
import { destroyProgram, runProgram } from '../programs.ts'
import { secretText } from './secrets.ts'

/** An image that a container uses. */
export interface ImageConfig {
  /** Directory to be removed with the container. */
  readonly files: readonly string[]
  /** File that keeps the image in the store for a while after the container. */
  readonly retention?: string
}

/**
 * The pull of each image that is under way, and its failure if that applies to every task. Others
 * of the same team wait for it. Another team's tasks do not, as it may be far back in its queue.
 */
const pendingPulls = new Map<string, Promise<Error | UnpackedImage | 'dropped'>>()

export const image: Isolator<ImageConfig> = {
  name: 'image',
  plan(containerConfig, support, run) {
    const wanted = containerConfig.container?.mesos?.image
    return wanted === undefined
      ? ok(undefined)
      : planImage(wanted, nameFor(run), containerConfig, support)
  },
  async prepare(config, context) {
    const wanted = context.containerConfig.container?.mesos?.image as Image
    const image = await provisionImage(wanted, config, program, nameFor(context.run), context)
    const mountPoints = await makeMountPoints(context.support.images.store, context.ports.disk)
    const digests = [{ name: wanted.docker?.name ?? '', digest: image.digest }]
    return { image: { ...image, layers: [mountPoints, ...image.layers] }, digests }
  },
  destroy: (config, run, ports) => releaseImage(config, program, run, ports),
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
  { type, docker, retention }: Image,
  user: string,
  containerConfig: ContainerConfig,
  { missing, images }: HostSupport,
): Result<ImageConfig> {
  const name = docker?.name ?? ''
  if (type !== 'DOCKER' || name === '') return err('the image has no docker.name')
  if (docker?.credential !== undefined)
    return err(
      "a login for a registry belongs into docker.config, or the agent's option docker_config",
    )
  const source = imageSource(name)
  if (!source.ok) return source
  const { isRemote } = source.value
  const reason =
    featureRefusal('images', missing) ?? (isRemote && featureRefusal('registry', missing))
  if (reason) return err(reason)
  return ok({
    files: filesOf(images.store, user),
    ...(retention && {
      retention: retentionFile(images.store, teamOf(containerConfig), retention.holder),
    }),
  })
}

export function requestOf(
  { docker, digest }: Pick<Image, 'docker' | 'digest'>,
  { run, user, support, containerConfig }: Omit<IsolatorContext, 'signal'>,
): ImageRequest {
  const source = imageSource(docker?.name ?? '')
  if (!source.ok) throw new Error(source.error)
  const { from, isRemote } = source.value
  return {
    path: isRemote ? from : posix.resolve(run.sandbox, from),
    name: from,
    digest,
    store: support.images.store,
    team: teamOf(containerConfig),
    hasLogin: docker?.config !== undefined,
    ...(user.ids && { user: user.ids }),
  }
}

export async function loginOf({ docker }: Image, context: Omit<IsolatorContext, 'run'>) {
  return docker?.config && secretText('docker.config', docker.config, context)
}

/**
 * Returns the image from the store, or pulls it if it is missing there or must be fresh. Its layers
 * stay in the store until they are released.
 * @param name of the program that fetches them
 */
export async function provisionImage(
  wanted: Image,
  { retention }: ImageConfig,
  name: string,
  container: string,
  context: IsolatorContext,
): Promise<UnpackedImage> {
  if (retention === undefined) return findOrPull(wanted, name, container, context)
  const { disk } = context.ports
  const layersOf = async (image: Pick<Image, 'docker' | 'digest'>) => {
    const request = requestOf(image, context)
    return (image.digest && (await readByDigest(request, image.digest, disk))?.layers) || []
  }
  const former: string[] = []
  for (const { name, digest } of wanted.retention?.former ?? [])
    former.push(...(await layersOf({ docker: { name }, digest })))
  // Before the pull, which may have to make room. It can do so even if the disk is too full for this.
  await retain(retention, { current: await layersOf(wanted), former }, disk).catch(() => {})
  const image = await findOrPull(wanted, name, container, context)
  await retain(retention, { current: image.layers, former }, disk)
  return image
}

async function findOrPull(
  wanted: Image,
  name: string,
  container: string,
  context: IsolatorContext,
): Promise<UnpackedImage> {
  const { support, ports, signal } = context
  const request = { ...requestOf(wanted, context), container }
  const { store, path, team } = request
  const known = await cacheFile(store, path, ports.disk, scopesOf(request)[0])
  const fresh = wanted.cached === false
  const policy = wanted.pull_policy
  const key = [known, team, request.digest, fresh, policy].join()
  const isRemote = !isAbsolute(path)
  for (let sought = fresh ? undefined : request; ;) {
    const found = sought && (await findImage(sought, ports.disk))
    if (found && (await isAdmitted(request, found.digest, ports.disk))) return found
    const pending = pendingPulls.get(key)
    if (pending === undefined) break
    signal.throwIfAborted()
    const end = await Promise.race([pending, once(signal, 'abort').then(() => 'dropped' as const)])
    signal.throwIfAborted()
    if (end instanceof Error) throw end
    // Otherwise many tasks would wait for a silent registry, one after the other.
    if (isRemote && end !== 'dropped') sought = { ...request, digest: end.digest }
  }
  const { sandbox } = context.run
  const { stallMs } = support.fetcher
  const job = { ...support.images, ...request, known, fresh, policy, stallMs, sandbox }
  const pull = loginOf(wanted, context)
    .then((login) => runProgram(name, unpackCommand(job, ports.host.env(), login), context))
    .then((output) => JSON.parse(output) as UnpackedImage)
    .finally(() => pendingPulls.delete(key))
  pendingPulls.set(
    key,
    pull.catch((error: Error) => (isRemote && !signal.aborted ? error : 'dropped')),
  )
  return pull
}

export async function releaseImage(
  { files, retention }: ImageConfig,
  name: string,
  run: ContainerPaths,
  ports: Ports,
): Promise<void> {
  await destroyProgram(name, run, ports)
  // On a full disk, the rest must be removed all the same.
  if (retention !== undefined) await renewRetention(retention, ports.disk).catch(() => {})
  for (const file of files) await ports.disk.removeTree(file)
}
