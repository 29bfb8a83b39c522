/**
 * Users that only an image knows. The image may be among the downloads of its task, so the isolators
 * work for a provisional user (user.ts). Afterwards the image's user takes over what they have made.
 */
import { posix } from 'node:path'
import { taskUser } from '../../protocol/agent/task-user.ts'
import { findImageUser } from '../../src/containers/images/index.ts'
import { isPersistentVolume } from '../../src/resources/index.ts'
import { isStorageInImage } from '../../src/resources/service-storage.ts'
import type { Disk } from '../../src/runtime/index.ts'
import { isTeamId } from './confinement.ts'
import type { IsolatorContext, LaunchInfo } from './isolator.ts'
import { isImageVolume } from './isolators/image-volumes.ts'
import { isNameFile } from './isolators/name-files.ts'
import { setupPath } from './paths.ts'
import type { UserInImage } from './user.ts'

interface Owner {
  readonly uid: number
  readonly gid: number
}

/** Prepares the container, and adds the user to the result if it is one of the image. */
export async function withImageUser(
  context: IsolatorContext,
  prepare: () => Promise<LaunchInfo>,
): Promise<LaunchInfo> {
  const { run, user, ports } = context
  const { disk } = ports
  if (user.inImage === undefined) return prepare()
  if (user.ids !== undefined) await disk.giveTo(run.sandbox, user.ids)
  // Now, because a downloaded archive could replace their links.
  const volumes = await ownVolumes(context)
  const prepared = await prepare()
  const { image, mounts = [] } = prepared
  if (image === undefined) throw new Error('a user of the image needs an image')
  const { home, ...ids } = chosenUser(user.inImage, image)
  // What was made for this container alone, such as its secrets. Images keep their own owners.
  const made = mounts
    .map(({ source }) => source)
    .filter((path) => path.startsWith(`${setupPath(run)}/`))
    .filter((path) => !isImageVolume(path, run) && !isNameFile(path, run))
  for (const path of [run.sandbox, ...made]) await giveTree(path, user.ids?.uid ?? 0, ids, disk)
  // An image that starts as root gives its data to a user of its choice.
  for (const volume of ids.uid === 0 ? [] : volumes) await disk.giveTo(volume, ids)
  // Last, because the image's own variable wins.
  return { ...prepared, ...ids, image: { ...image, env: [...image.env, `HOME=${home}`] } }
}

/** @throws Error if the image lacks the user, or gives it ids that it may not have */
export function chosenUser(
  { name, hostname, mayBeRoot, maySwitch }: UserInImage,
  {
    user = '',
    accounts = { passwd: '', group: '' },
  }: Pick<NonNullable<LaunchInfo['image']>, 'user' | 'accounts'>,
) {
  const wanted = name || user
  const found = findImageUser(wanted, accounts)
  if (!found.ok) {
    const isLookedUp = hostname !== undefined && !wanted.includes(':')
    throw new Error(
      isLookedUp ? `there is no user ${wanted} on ${hostname}, or in the image` : found.error,
    )
  }
  const isRoot = found.value.uid === 0
  if (isRoot && !mayBeRoot)
    throw new Error(`the user ${wanted} is root in the image: ask for root, or set image_user`)
  const { uid, groups } = found.value
  if (!mayBeRoot && [uid, ...groups].some(isTeamId))
    throw new Error(`the user ${wanted} has an id that is reserved for the users of teams`)
  if (!mayBeRoot && [uid, ...groups].includes(taskUser.uid))
    throw new Error(`the user ${wanted} has the id that is reserved for ${taskUser.name}`)
  if (!isRoot && !maySwitch)
    throw new Error(
      `cannot run a command as ${wanted}: the agent was started with --no-switch-user`,
    )
  return found.value
}

/** Paths on the host of the persistent volumes that no other task uses. */
async function ownVolumes({ run, containerConfig, ports }: IsolatorContext): Promise<string[]> {
  const paths: string[] = []
  for (const volume of containerConfig.resources.filter(isPersistentVolume)) {
    const { disk, shared } = volume
    // See storage.ts.
    if (shared !== undefined || isStorageInImage(volume)) continue
    const link = posix.join(run.sandbox, disk?.volume?.container_path ?? '')
    paths.push(posix.resolve(posix.dirname(link), await ports.disk.readlink(link)))
  }
  return paths
}

/** The directories, and the files that the provisional user owns. It follows no link. */
async function giveTree(path: string, from: number, to: Owner, disk: Disk): Promise<void> {
  const { kind, uid } = (await disk.stat(path)) ?? {}
  const isFolder = kind === 'directory'
  for (const name of isFolder ? await disk.list(path) : [])
    await giveTree(`${path}/${name}`, from, to, disk)
  if (isFolder || (kind === 'file' && uid === from)) await disk.giveTo(path, to)
}
