/**
 * A task without an image works in its sandbox, and finds its volumes there by relative paths. An
 * image may have a working directory of its own. The same paths must lead to the volumes from there,
 * or the task would write its data into the image, and lose it.
 */
import { posix } from 'node:path'
import { err, ok, type Result } from '../../../protocol/result.ts'
import type { UnpackedImage } from '../../../src/containers/images/index.ts'
import type { Disk, DiskError, Mount } from '../../../src/runtime/index.ts'
import { realPath } from '../links.ts'
import { sandboxPath } from './oci-mounts.ts'

/** Its target is relative to the working directory. */
export interface RelativeMount extends Mount {
  /**
   * Whether it must be there, even if it hides files of the image. Frameworks expect volumes in the
   * sandbox only.
   */
  readonly mayHide: boolean
  /** It is meant to take the place of whatever the image has there. */
  readonly replaces?: boolean
}

export function workingDirectory({ directory }: Pick<UnpackedImage, 'directory'>): string {
  return posix.resolve('/', directory || sandboxPath)
}

/**
 * All mounts, each after those that contain it.
 * @param chosen mounts at paths that the task has chosen itself
 */
export async function withRelativeMounts(
  chosen: readonly Mount[],
  wanted: readonly RelativeMount[],
  image: UnpackedImage,
  disk: Disk,
): Promise<Result<Mount[]>> {
  const directory = workingDirectory(image)
  const mounts = [...chosen]
  if (directory === sandboxPath) return ok(mounts)
  const outerFirst = wanted.toSorted((a, b) => a.target.length - b.target.length)
  for (const { mayHide, replaces, ...mount } of outerFirst) {
    const target = posix.resolve(directory, mount.target)
    const contains = (other: Mount) => `${target}/`.startsWith(posix.join(other.target, '/'))
    const outer = chosen.findLast(contains)
    if (outer !== undefined && posix.resolve('/', outer.target) === target) continue
    if (mayHide) {
      const obstacle = await (outer === undefined
        ? obstacleInImage(image, target, disk)
        : obstacleInVolume(outer, target, disk))
      if (obstacle !== undefined)
        return err(`the storage '${mount.target}' cannot be mounted at ${target}: ${obstacle}`)
    } else if (!replaces && (outer !== undefined || (await hasFiles(image, target, disk)))) continue
    mounts.splice(mounts.findLastIndex(contains) + 1, 0, { ...mount, target })
  }
  return ok(mounts)
}

/** A warning for each storage whose place in the working directory the task has given to another volume. */
export async function displacedStorage(
  chosen: readonly Mount[],
  wanted: readonly RelativeMount[],
  image: UnpackedImage,
  disk: Disk,
): Promise<string[]> {
  const warnings: string[] = []
  for (const { source, target } of wanted.filter(({ mayHide }) => mayHide)) {
    const place = posix.resolve(workingDirectory(image), target)
    const other = chosen.findLast((each) => posix.resolve('/', each.target) === place)
    if (other && (await realPath(other.source, disk)) !== (await realPath(source, disk)))
      warnings.push(
        `${place} is another volume, so the storage '${target}' is only in ${sandboxPath}`,
      )
  }
  return warnings
}

/** A directory cannot be mounted on a file. */
async function obstacleInImage(
  { layers }: UnpackedImage,
  path: string,
  disk: Disk,
): Promise<string | undefined> {
  for (const layer of layers.toReversed()) {
    const found = await disk.stat(layer + path)
    if (found?.kind === 'file') return 'the image has a file there; give the storage another name'
    if (found !== undefined || (await removesParent(layer, path, disk))) break
  }
  return undefined
}

/** A layer removes a directory of those below it by putting anything else in its place. */
async function removesParent(layer: string, path: string, disk: Disk): Promise<boolean> {
  const parent = posix.dirname(path)
  const found = await disk.stat(layer + parent)
  if (found !== undefined || parent === '/') return found?.kind !== 'directory'
  return removesParent(layer, parent, disk)
}

/** Files of the host may be the task's data, which must not seem to vanish. */
async function obstacleInVolume(
  { source, target, readOnly }: Mount,
  path: string,
  disk: Disk,
): Promise<string | undefined> {
  const place = posix.join(source, posix.relative(target, path))
  const found = await disk.stat(place)
  if (found === undefined)
    return readOnly
      ? `the volume at ${target} is read-only; create the directory ${place}`
      : undefined
  if (found.kind === 'directory' && (await disk.list(place)).length === 0) return undefined
  return `it would hide ${place} of the volume at ${target}; move that away, or give the storage another name`
}

/** Whether a layer has anything but an empty directory at the path, or a file on the way to it. */
async function hasFiles({ layers }: UnpackedImage, path: string, disk: Disk): Promise<boolean> {
  for (const layer of layers) {
    const isFree = await disk.list(layer + path).then(
      (names) => names.length === 0,
      ({ code }: DiskError) => code === 'NOT_FOUND',
    )
    if (!isFree) return true
  }
  return false
}
