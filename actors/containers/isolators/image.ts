/** Images: unpacks the layers into the agent's store, shared by all containers. */
import { basename, isAbsolute, posix } from 'node:path'
import { err, ok, type Result } from '../../../protocol/result.ts'
import type { Image } from '../../../protocol/v1/resources.ts'
import {
  filesOf,
  imageSource,
  knownFile,
  recall,
  type UnpackedImage,
  unpackCommand,
} from '../../../src/containers/images/index.ts'
import type { Disk, Ports } from '../../../src/runtime/index.ts'
import { write } from '../host/cgroup-tree.ts'
import { refusal } from '../host/features.ts'
import type { Means } from '../host/support.ts'
import type { Step, Work } from '../isolator.ts'
import { sandboxPath } from '../launchers/oci-config.ts'
import { destroyProgram, runProgram } from '../programs.ts'
import type { Run } from '../run.ts'

/** An image that a container uses. */
export interface ImagePart {
  /** `docker://NAME` in a registry, or a path on the host. */
  readonly path: string
  /** Whether to pull the image again. */
  readonly fresh?: boolean
  /** Directory to be removed with the container. */
  readonly files: readonly string[]
}

/**
 * The latest container that fetches each image. The next one for the same image waits, and then
 * finds it in the store.
 */
const underWay = new Map<string, Promise<unknown>>()

export const image: Step<ImagePart> = {
  name: 'image',
  plan({ container }, means, run) {
    const wanted = container?.mesos?.image
    return wanted === undefined ? ok(undefined) : planImage(wanted, nameFor(run), means, run)
  },
  async prepare(part, work) {
    const image = await getImage(part, program, nameFor(work.run), work)
    const mountPoints = await makeMountPoints(work.means.images.store, work.ports.disk)
    return { image: { ...image, layers: [mountPoints, ...image.layers] } }
  },
  async destroy(part, run, ports) {
    await letGoOfImage(part, program, run, ports)
  },
}

const program = 'image'

/**
 * The lowest layer of all containers: the places at which the runtime mounts something. It would
 * create those that an image lacks, in each container again, and they would have to be removed.
 */
async function makeMountPoints(store: string, disk: Disk): Promise<string> {
  const layer = `${store}/mount-points`
  const last = `${layer}/etc/resolv.conf`
  if ((await disk.stat(last)) !== undefined) return layer
  for (const folder of ['dev', 'etc', 'proc', 'sys', sandboxPath])
    await disk.makeDirectory(posix.join(layer, folder))
  for (const file of [`${layer}/etc/hosts`, last]) await write(disk, file, '')
  return layer
}

function nameFor({ sandbox }: Run): string {
  return basename(sandbox)
}

/** @param user the name under which the store records the use */
export function planImage(
  { type, docker, cached }: Image,
  user: string,
  { missing, images }: Means,
  run: Run,
): Result<ImagePart> {
  const name = docker?.name ?? ''
  if (type !== 'DOCKER' || name === '') return err('the image has no docker.name')
  if (docker?.config !== undefined || docker?.credential !== undefined)
    return err('logins for registries are set on the agent, by its option docker_config')
  const source = imageSource(name)
  if (!source.ok) return source
  const { from, isRemote } = source.value
  const reason = refusal('images', missing) ?? (isRemote && refusal('registry', missing))
  if (reason) return err(reason)
  return ok({
    path: isRemote ? from : posix.resolve(run.sandbox, from),
    files: filesOf(images.store, user),
    ...(cached === false && { fresh: true }),
  })
}

/**
 * Its layers, which stay in the store until they are released.
 * @param name of the program that fetches them
 */
export async function getImage(
  { path, fresh = false }: Pick<ImagePart, 'path' | 'fresh'>,
  name: string,
  container: string,
  work: Work,
): Promise<UnpackedImage> {
  const { user, means } = work
  const { store } = means.images
  const known = await knownFile(store, path, work.ports.disk)
  // The program checks whether the user may read an image on the host.
  const isKnown = !fresh && (user.ids === undefined || !isAbsolute(path))
  const find = async () =>
    isKnown ? recall({ known, store, container }, work.ports.disk) : undefined
  const get = async () => {
    const found = await find()
    if (found !== undefined) return found
    const own = user.ids && { user: user.ids }
    const job = { path, known, fresh, ...means.images, container, ...own }
    const said = await runProgram(name, unpackCommand(job, work.ports.host.env()), work)
    return JSON.parse(said) as UnpackedImage
  }
  const found = underWay.has(known) ? undefined : await find()
  if (found !== undefined) return found
  const turn = (underWay.get(known) ?? Promise.resolve()).then(get, get)
  underWay.set(known, turn)
  try {
    return await turn
  } finally {
    if (underWay.get(known) === turn) underWay.delete(known)
  }
}

export async function letGoOfImage(
  { files }: Pick<ImagePart, 'files'>,
  name: string,
  run: Run,
  ports: Ports,
): Promise<void> {
  await destroyProgram(name, run, ports)
  for (const file of files) await ports.disk.removeTree(file)
}
