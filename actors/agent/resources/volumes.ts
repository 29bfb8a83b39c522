/**
 * Persistent volumes as directories. A volume exists exactly while the agent's resources contain
 * it. Tasks without an image see it as a symbolic link in their sandbox.
 */
import { createHash } from 'node:crypto'
import { posix } from 'node:path'
import type { Resource } from '../../../protocol/v1/resources.ts'
import { isPersistentVolume } from '../../../src/resources/index.ts'
import {
  isLinkedVolume,
  isStorageInImage,
  linkOfVolume,
} from '../../../src/resources/service-storage.ts'
import { type Context, type Disk, DiskError } from '../../../src/runtime/index.ts'
import {
  closedMode,
  makeInSandbox,
  type VolumeLocation,
  volumeLocation,
} from '../../containers/index.ts'

export { type VolumeLocation, volumeLocation }

/** Why a volume cannot be a directory; undefined if it can. */
export function volumeProblem({ disk, provider_id }: Resource): string | undefined {
  if (provider_id !== undefined) return 'the agent has no resource providers'
  const { source } = disk ?? {}
  if (source === undefined || source.type === 'PATH') return undefined
  if (source.type !== 'MOUNT') return `cannot create a volume on a ${source.type} disk`
  return source.mount?.root === undefined ? 'the MOUNT disk has no root' : undefined
}

/** Volumes to remove, and then volumes to create. Both may be repeated after a crash. */
export interface VolumeChanges {
  readonly remove: readonly VolumeLocation[]
  readonly make: readonly VolumeLocation[]
}

/** The directories around a volume's own: role, `roles`, `volumes`. */
const PARENTS = 4

/** @throws DiskError: part of the work may be done, and all of it must be repeated */
export async function changeVolumes(disk: Disk, { remove, make }: VolumeChanges): Promise<void> {
  for (const { path, mounted } of remove) {
    if (mounted) await empty(disk, path)
    else await disk.removeTree(path)
    // Otherwise a power failure could restore the old contents for a new volume with this name.
    const changed = mounted ? path : posix.dirname(path)
    if ((await disk.stat(changed)) !== undefined) await disk.syncDirectory(changed)
  }
  for (const { path, mounted } of make) {
    if (mounted) continue
    await disk.makeDirectory(posix.join(path, '../..'), 0o755)
    await disk.makeDirectory(posix.dirname(path), closedMode)
    await disk.makeDirectory(path, 0o755)
    // New parent directories must survive a crash of the host, too.
    let parent = path
    for (let level = 0; level < PARENTS; level++) {
      parent = posix.dirname(parent)
      await disk.syncDirectory(parent)
    }
  }
}

export interface VolumeHost {
  readonly disk: Disk
  readonly workDir: string
  readonly cx: Pick<Context, 'log'>
}

/**
 * An immutable file or a mount point would stop the agent at every start. So it stays, and a mark keeps
 * tasks out of a later volume in that place. The agent never tries again: the disk may have another use by then.
 */
export async function destroyVolume(
  { disk, workDir, cx }: VolumeHost,
  volume: VolumeLocation,
): Promise<void> {
  const isInWorkDir = volume.path.startsWith(`${posix.resolve(workDir)}/volumes/roles/`)
  const snapshots = { path: snapshotsOf(workDir, volume.path), mounted: false }
  try {
    const hasSnapshots = isInWorkDir && (await disk.stat(snapshots.path)) !== undefined
    await changeVolumes(disk, { remove: hasSnapshots ? [snapshots, volume] : [volume], make: [] })
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    const cause = (error.cause as NodeJS.ErrnoException | undefined)?.code
    // In a deep tree, the length of the path hides the real reason.
    const isStuck = cause === 'EBUSY' || cause === 'ENAMETOOLONG'
    if ((error.code === 'IO' && !isStuck) || error.code === 'NO_SPACE') throw error
    const mark = undeletedMark(workDir, volume.path)
    await disk.makeDirectory(mark)
    for (const up of ['..', '../..', '../../..']) await disk.syncDirectory(posix.join(mark, up))
    cx.log('error', 'cannot delete the files of a destroyed volume: delete them by hand', {
      path: volume.path,
      reason: error.message,
    })
  }
}

/** The directory with the snapshots of a volume in the work directory (snapshots.ts). */
export function snapshotsOf(workDir: string, path: string): string {
  return `${workDir}/volumes/snapshots/${posix.relative(`${workDir}/volumes/roles`, path)}`
}

function undeletedMark(workDir: string, path: string): string {
  return `${workDir}/volumes/undeleted/${createHash('sha256').update(path).digest('hex')}`
}

async function empty(disk: Disk, path: string): Promise<void> {
  if ((await disk.stat(path)) === undefined) return
  for (const name of await disk.list(path)) await disk.removeTree(`${path}/${name}`)
}

/**
 * Why a task cannot use its volumes; undefined if it can.
 * @param hasImage whether it has its own root directory, where a volume can be anywhere
 */
export function containerPathProblem(
  list: readonly Resource[] = [],
  hasImage = false,
): string | undefined {
  for (const { disk } of list.filter(isPersistentVolume)) {
    const path = disk?.volume?.container_path ?? ''
    const where = `container_path '${path}' of the volume '${disk?.persistence?.id}'`
    const normal = posix.normalize(path)
    if (posix.isAbsolute(path)) {
      if (hasImage && normal !== '/') continue
      return `${where} must be relative to the sandbox: a task without an image shares the host's root`
    }
    if (normal === '.' || normal.split('/').includes('..')) {
      return `${where} must be inside the sandbox`
    }
  }
  return undefined
}

export class MissingVolume extends Error {
  /** Absent if the directory is there, but cannot be used. */
  readonly volume: string | undefined

  constructor(message: string, volume?: string) {
    super(message)
    this.volume = volume
  }
}

/**
 * The disk of a volume may not be mounted. A task must not start on an empty directory instead, nor
 * on the files of a destroyed volume.
 * @throws MissingVolume
 */
export async function requireVolumes(
  disk: Disk,
  workDir: string,
  list: readonly Resource[],
): Promise<void> {
  for (const volume of list.filter(isPersistentVolume)) {
    const { path } = volumeLocation(workDir, volume)
    const id = volume.disk?.persistence?.id
    if ((await disk.stat(path)) === undefined)
      throw new MissingVolume(`the directory of the volume ${id} is missing: ${path}`, id)
    const mark = undeletedMark(workDir, path)
    if ((await disk.stat(mark)) === undefined) continue
    if ((await disk.list(path)).length > 0)
      throw new MissingVolume(
        `the volume ${id} has files of a destroyed one, which the agent could not delete: empty ${path}`,
      )
    await disk.removeTree(mark)
    await disk.syncDirectory(posix.dirname(mark))
  }
}

export interface VolumeConsumer {
  readonly workDir: string
  readonly sandbox: string
  /** The user that it runs as, if not the agent's. */
  readonly owner: { readonly uid: number; readonly gid: number } | undefined
  /** All tasks of a team have its user, so it can own their shared volumes too. */
  readonly isOfTeam?: boolean
}

/**
 * Makes volumes visible in a sandbox. Files that the task has put there stay. The task's user
 * becomes the owner of volumes that no other task uses, unless its image decides that.
 */
export async function linkVolumes(
  disk: Disk,
  { workDir, sandbox, owner, isOfTeam }: VolumeConsumer,
  list: readonly Resource[],
): Promise<void> {
  for (const volume of list.filter(isLinkedVolume)) {
    const link = posix.join(sandbox, linkOfVolume(volume))
    const { path } = volumeLocation(workDir, volume)
    const heir = isStorageInImage(volume) ? undefined : owner
    await makeInSandbox({ disk, sandbox, owner: heir }, posix.dirname(link))
    if (heir !== undefined && (volume.shared === undefined || isOfTeam))
      await disk.giveTo(path, heir)
    try {
      // The user may have no access to the directories above the work directory, so the link starts
      // inside it.
      const isOurs = path.startsWith(`${workDir}/`) && link.startsWith(`${workDir}/`)
      await disk.symlink(isOurs ? posix.relative(posix.dirname(link), path) : path, link)
    } catch (error) {
      // An earlier task of the same executor used the volume there.
      if (!(error instanceof DiskError && error.code === 'EXISTS')) throw error
    }
  }
}
