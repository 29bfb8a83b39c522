/**
 * A runtime applies `ro` and `nodev` only to the top of a volume, not to the file systems that are
 * mounted below it. crun's `rro` would, but versions before 1.4 skip that option in silence.
 */
import { posix } from 'node:path'
import type { Disk, Mount } from '../../../src/runtime/index.ts'
import { isWithin } from '../links.ts'
import { restrictionsOf, submountsOf } from './host-mounts.ts'
import { lastOfEach, type PlannedMount } from './oci-mounts.ts'

interface RestrictedVolumes {
  /** For the runtime. */
  readonly mounts: readonly PlannedMount[]
  /** For the launcher, which mounts them in the bundle and restricts them throughout. */
  readonly prepared: readonly Mount[]
}

/** @param hostPaths the sources that the task names by their path on the host */
export async function restrictVolumes(
  planned: readonly PlannedMount[],
  hostPaths: readonly string[],
  bundle: string,
  disk: Disk,
): Promise<RestrictedVolumes> {
  // crun would clear the flags of the host's mount.
  const ofHost = await restrictionsOf(hostPaths, disk)
  const mounts: PlannedMount[] = []
  const prepared: Mount[] = []
  for (const [index, given] of planned.entries()) {
    const { role, source = '', destination, options = [] } = given
    const wanted = options.filter((each) => each === 'ro' || each === 'nodev')
    const flags = ofHost.get(source)
    const mount = flags ? { ...given, options: lastOfEach([...options, ...flags]) } : given
    const readOnly = wanted.includes('ro')
    if (role !== 'volume' || wanted.length === 0 || !(await isDirectory(source, disk))) {
      mounts.push(mount)
    } else if (
      flags &&
      !(readOnly && (await lacksMountPoint(mount, planned.slice(index + 1), disk)))
    ) {
      const target = `${bundle}/restricted/${index}`
      await disk.makeDirectory(target)
      prepared.push({ source, target, readOnly, opensDevices: !wanted.includes('nodev') })
      mounts.push({ ...mount, source: target })
    } else {
      // The runtime makes its mounts read-only last, so it can still add a mount point to these.
      const covers = (await submountsOf(source, disk)).map(({ path, flags }) => ({
        destination: posix.join(destination, path),
        type: 'bind',
        source: posix.join(source, path),
        options: ['rbind', ...new Set([...wanted, ...flags])],
      }))
      mounts.push(mount, ...covers)
    }
  }
  return { mounts, prepared }
}

async function isDirectory(path: string, disk: Disk): Promise<boolean> {
  return (await disk.stat(`${path}/.`).catch(() => undefined))?.kind === 'directory'
}

/** Whether the runtime must create something in the volume for one of the later mounts. */
async function lacksMountPoint(
  { source = '', destination: top }: PlannedMount,
  later: readonly PlannedMount[],
  disk: Disk,
): Promise<boolean> {
  for (const { destination } of later.filter((each) => isWithin(each.destination, top))) {
    const path = posix.join(source, posix.relative(top, destination))
    if ((await disk.stat(path).catch(() => undefined)) === undefined) return true
  }
  return false
}
