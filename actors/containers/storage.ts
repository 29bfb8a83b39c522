/**
 * The storage of a service at a path of its image. As with the named volumes of docker, an empty
 * volume first gets the files, the owner and the mode that the image has at that path.
 */
import { posix } from 'node:path'
import type { Resource } from '../../protocol/v1/resources.ts'
import {
  isLinkedVolume,
  isStorageInImage,
  linkOfVolume,
  serviceReservation,
} from '../../src/resources/service-storage.ts'
import type { Disk, Ports } from '../../src/runtime/index.ts'
import type { IsolatorContext, LaunchInfo } from './isolator.ts'
import { hostPathOf, namedMountsOf } from './named-storage.ts'
import { type ContainerPaths, setupPath } from './paths.ts'
import { destroyProgram, hostCommand, runAgain } from './programs.ts'
import { enterSubpath, pinPath } from './subpaths.ts'

const program = 'storage'
/** In the volume, while it is filled. A copy that was interrupted must not count as data. */
const staging = '.meseta-filling'

const isEmpty = '[ -z "$(find . -mindepth 1 -maxdepth 1 -print -quit)" ]'

/** For a subpath that is mounted in the sandbox, where an image has no files for it. */
const subpathScript = `
set -e
volume=$1 inside=$2 pin=$3 user=$4
cd -P "$volume"
${enterSubpath}
if [ -n "$user" ] && [ -O . ] && ${isEmpty}; then chown "$user" .; fi`

/** Storage with nothing but root's directories has only been mounted by tasks that read subpaths. */
const claimScript = `
set -e
cd -P "$1"
exec 9< .. && flock 9
used=$(find . \\( ! -type d -o ! -user 0 -o ! -perm 755 \\) -print -quit)
[ -n "$used" ] || chown -hR "$2" .`

/** Runs in a mount namespace of its own. Relative paths, because mount options are limited. */
const script = `
set -e
volume=$1 inside=$2 pin=$3 user=$4 folder=$5 layers=$6 rest=$7 heir=$8
cd "$folder"
LIBMOUNT_FORCE_MOUNT2=always mount -t overlay overlay -o "ro,lowerdir=$layers" root
# Links must stay inside the image.
found= links=0
while [ -n "$rest" ]; do
  name=\${rest%%/*}
  case $rest in */*) rest=\${rest#*/} ;; *) rest= ;; esac
  case $name in '' | .) continue ;; ..) found=\${found%/*}; continue ;; esac
  if [ ! -L "root$found/$name" ]; then found=$found/$name; continue; fi
  [ $((links += 1)) -le 40 ] || { echo 'the image has a loop of links there'; exit 1; }
  target=$(readlink "root$found/$name")
  case $target in /*) found= ;; esac
  rest=$target/$rest
done
from=$folder/root$found
cd -P "$volume"
# Containers that share the volume may start at once. No task can open the directory above it.
exec 9< .. && flock 9
${enterSubpath}
top=$PWD
[ -e ${staging} ] || ${isEmpty} || exit 0
[ ! -e "$from" ] || [ -d "$from" ] || { echo 'the image has a file there'; exit 1; }
if [ ! -d "$from" ] && [ ! -e ${staging} ]; then
  [ -z "$user" ] || [ ! -O . ] || chown "$user" .
  exit 0
fi
[ -e ${staging} ] || mkdir -m 700 ${staging}
# Another task may be using the volume, and must not be able to divert the copy.
cd -P ${staging}
[ "$PWD" = "$top/${staging}" ] && [ "$(stat -c %u:%a .)" = 0:700 ] ||
  { echo 'remove ${staging} from the volume'; exit 1; }
if [ ! -d whole ]; then
  rm -rf part
  [ ! -d "$from" ] || cp -a "$from" part
  mkdir -p part
  # A built-in user cannot become the one that the image expects.
  [ -z "$heir" ] || chown -hR "$heir" part
  sync -f . && mv part whole
fi
find whole -mindepth 1 -maxdepth 1 -exec mv -t .. {} +
# An init task may have chosen an owner.
if [ -O .. ]; then chmod --reference=whole .. && chown --reference=whole ..; fi
cd .. && sync -f . && rm -rf ${staging}`

/** A place where a task has storage. */
interface Place {
  /** On the host. */
  readonly volume: string
  /** In the image or the sandbox. */
  readonly path: string
  readonly isNamed?: boolean
  /** The task is the main one of its instance, and this is the instance's own storage. */
  readonly isOfMain?: boolean
  readonly subpath?: string | undefined
  readonly pin?: string | undefined
  /** A task that only reads must not become the owner. */
  readonly readOnly?: boolean
}

/** Call this when the image and the user are known. */
export async function fillStorage(context: IsolatorContext, launch: LaunchInfo): Promise<void> {
  const { run, containerConfig, user, ports } = context
  const { image, uid = user.ids?.uid, gid = user.ids?.gid } = launch
  const { disk } = ports
  const owner = uid === undefined || gid === undefined ? undefined : { uid, gid }
  const ids = owner === undefined ? '' : `${uid}:${gid}`
  // An init task needs it before the main task starts and becomes the owner.
  const own = containerConfig.resources
    .filter((each) => image !== undefined && (isStorageOfPart(each) || isStorageInImage(each)))
    .map((resource) => ({
      volume: posix.join(run.sandbox, linkOfVolume(resource)),
      path: resource.disk?.volume?.container_path ?? '',
      isInImage: isStorageInImage(resource),
      isOfMain: resource.shared === undefined,
    }))
  const named = namedMountsOf(containerConfig).map((each) => ({
    ...each,
    isNamed: true,
    volume: hostPathOf(each, context),
    pin: image && each.subpath && pinPath(run, each.number),
    isInImage: posix.isAbsolute(each.path),
  }))
  const all: Array<Place & { readonly isInImage: boolean }> = [...own, ...named]
  // A subpath makes its storage no longer empty.
  for (const place of all.sort((a, b) => (a.subpath?.length ?? 0) - (b.subpath?.length ?? 0))) {
    const { volume, path, subpath, pin = '', readOnly, isInImage } = place
    const names = subpath === undefined ? await disk.list(volume) : []
    const isOfRoot = async () => (await disk.stat(`${volume}/.`))?.uid === 0
    if (names.length > 0 && !(isInImage && names.includes(staging))) {
      if (place.isNamed && owner?.uid && !readOnly && (await isOfRoot()))
        await prepareWith('/bin/sh', ['-c', claimScript, 'sh', volume, ids], path, context)
      continue
    }
    if (place.isOfMain && owner?.uid) await takeFromPart(`${volume}/.`, owner.uid, disk)
    // A team has only one user, and no root that could give the rest of the storage to it later.
    if (subpath !== undefined && user.isOfTeam && owner !== undefined && (await isOfRoot()))
      await disk.giveTo(`${volume}/.`, owner)
    const args = [volume, subpath ?? '', pin, readOnly ? '' : ids]
    if (image !== undefined && isInImage) {
      const folder = `${setupPath(run)}/${program}.files`
      const layers = await linkLayers(folder, image.layers, disk)
      const shell = ['/bin/sh', '-c', script, 'sh', ...args, folder, layers, path]
      const unshare = ['--mount', '--propagation', 'slave', ...shell, user.isBuiltIn ? ids : '']
      await prepareWith('unshare', unshare, path, context)
    } else if (subpath !== undefined)
      await prepareWith('/bin/sh', ['-c', subpathScript, 'sh', ...args], path, context)
    else if (owner !== undefined && !readOnly && (await isOfRoot()))
      await disk.giveTo(`${volume}/.`, owner)
  }
}

/** A sidecar starts first, and so gets the empty volume. It can still write there, through its group. */
async function takeFromPart(folder: string, uid: number, disk: Disk): Promise<void> {
  const present = await disk.stat(folder)
  if (present === undefined || present.uid === 0 || present.uid === uid) return
  await disk.giveTo(folder, { uid, gid: present.gid })
  await disk.setMode?.(folder, (present.mode & 0o777) | 0o070)
}

async function prepareWith(
  command: string,
  args: readonly string[],
  path: string,
  context: IsolatorContext,
): Promise<void> {
  await runAgain(program, hostCommand(command, ...args), context).catch((error: Error) => {
    throw new Error(`could not prepare the storage at ${path}: ${error.message}`)
  })
}

/** Storage in the sandbox, as the executor of a group gives it to init tasks and sidecars. */
function isStorageOfPart(resource: Resource): boolean {
  const isStorage = serviceReservation(resource) !== undefined && !isStorageInImage(resource)
  return isStorage && isLinkedVolume(resource) && resource.shared !== undefined
}

export function stopFilling(run: ContainerPaths, ports: Ports): Promise<void> {
  return destroyProgram(program, run, ports)
}

/** Returns the option `lowerdir`. */
async function linkLayers(folder: string, layers: readonly string[], disk: Disk): Promise<string> {
  await disk.removeTree(folder)
  await disk.makeDirectory(`${folder}/root`)
  for (const [index, layer] of layers.entries()) await disk.symlink(layer, `${folder}/${index}`)
  return [...layers.keys()].reverse().join(':')
}
