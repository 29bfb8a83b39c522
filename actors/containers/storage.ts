/**
 * The storage of a service at a path of its image. As with the named volumes of docker, an empty
 * volume first gets the files, the owner and the mode that the image has at that path.
 */
import { posix } from 'node:path'
import type { Resource } from '../../protocol/v1/resources.ts'
import {
  isStorageInImage,
  linkOfVolume,
  serviceReservation,
} from '../../src/resources/service-storage.ts'
import type { Disk, Ports } from '../../src/runtime/index.ts'
import type { IsolatorContext, LaunchInfo } from './isolator.ts'
import { type ContainerPaths, setupPath } from './paths.ts'
import { destroyProgram, forgetProgram, runProgram } from './programs.ts'

const program = 'storage'
/** In the volume, while it is filled. A copy that was interrupted must not count as data. */
const staging = '.meseta-filling'

/** Runs in a mount namespace of its own. Relative paths, because mount options are limited. */
const script = `
set -e
folder=$1 layers=$2 rest=$3 volume=$4 user=$5 heir=$6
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
[ ! -e "$from" ] || [ -d "$from" ] || { echo 'the image has a file there'; exit 1; }
cd -P "$volume"
top=$PWD
if [ ! -d "$from" ] && [ ! -e ${staging} ]; then
  [ ! -O . ] || chown "$user" .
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
  # The user of a team cannot become the one that the image expects.
  [ -z "$heir" ] || chown -hR "$heir" part
  sync -f . && mv part whole
fi
find whole -mindepth 1 -maxdepth 1 -exec mv -t .. {} +
# An init task may have chosen an owner.
if [ -O .. ]; then chmod --reference=whole .. && chown --reference=whole ..; fi
cd .. && sync -f . && rm -rf ${staging}`

/** Call this when the image and the user are known. */
export async function fillStorage(
  context: IsolatorContext,
  { image, uid, gid }: LaunchInfo,
): Promise<void> {
  const { run, containerConfig, user, ports } = context
  const { disk } = ports
  if (image === undefined) return
  // Of an init task. The main task becomes the owner only when it starts, if its image has its user.
  for (const resource of containerConfig.resources.filter(isStorageOfPart)) {
    const volume = `${posix.join(run.sandbox, linkOfVolume(resource))}/.`
    const isNew = (await disk.stat(volume))?.uid === 0 && (await disk.list(volume)).length === 0
    if (isNew && uid !== undefined && gid !== undefined) await disk.giveTo(volume, { uid, gid })
  }
  for (const resource of containerConfig.resources.filter(isStorageInImage)) {
    const path = resource.disk?.volume?.container_path ?? ''
    const volume = posix.join(run.sandbox, linkOfVolume(resource))
    const names = await disk.list(volume)
    if (names.length > 0 && !names.includes(staging)) continue
    const folder = `${setupPath(run)}/${program}.files`
    const layers = await linkLayers(folder, image.layers, disk)
    const owner = `${uid ?? user.ids?.uid ?? 0}:${gid ?? user.ids?.gid ?? 0}`
    const heir = user.isOfTeam ? owner : ''
    const shell = ['/bin/sh', '-c', script, 'sh', folder, layers, path, volume, owner, heir]
    const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' }
    const args = ['--mount', '--propagation', 'slave', ...shell]
    await forgetProgram(program, run, ports)
    await runProgram(program, { command: 'unshare', args, env, cwd: '/' }, context).catch(
      (error: Error) => {
        throw new Error(`could not prepare the storage at ${path}: ${error.message}`)
      },
    )
  }
}

/** Storage in the sandbox, as the executor of a group gives it to init tasks and sidecars. */
function isStorageOfPart(resource: Resource): boolean {
  const isStorage = serviceReservation(resource) !== undefined && !isStorageInImage(resource)
  return isStorage && resource.shared !== undefined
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
