/**
 * A task without an image works in its sandbox, and finds its volumes there by relative paths. An
 * image may have a working directory of its own. The same paths must lead to the volumes from there,
 * or the task would write its data into the image, and lose it.
 */
import { posix } from 'node:path'
import type { UnpackedImage } from '../../../src/containers/images/index.ts'
import type { Disk, DiskError, Mount } from '../../../src/runtime/index.ts'
import { sandboxPath } from './oci-config.ts'

/** Its target is relative to the working directory. */
export interface RelativeMount extends Mount {
  /** Whether it may hide files of the image. Frameworks expect volumes in the sandbox only. */
  readonly mayHide: boolean
}

export function workingDirectory({ directory }: Pick<UnpackedImage, 'directory'>): string {
  return posix.resolve('/', directory || sandboxPath)
}

/**
 * Outer mounts come first.
 * @param others mounts at paths that the task has chosen itself, which stay as they are
 */
export async function inWorkingDirectory(
  wanted: readonly RelativeMount[],
  image: UnpackedImage,
  others: readonly Mount[],
  disk: Disk,
): Promise<Mount[]> {
  const directory = workingDirectory(image)
  if (directory === sandboxPath) return []
  const mounts: Mount[] = []
  for (const { mayHide, ...mount } of wanted) {
    const target = posix.resolve(directory, mount.target)
    const isTaken = others.some((other) => `${target}/`.startsWith(posix.join(other.target, '/')))
    if (isTaken || (!mayHide && (await hasFiles(image, target, disk)))) continue
    mounts.push({ ...mount, target })
  }
  return mounts.sort((a, b) => a.target.length - b.target.length)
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
