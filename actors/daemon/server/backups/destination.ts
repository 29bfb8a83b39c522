/**
 * Remembers which file system has the backups of a server. A directory whose mount is missing looks
 * like one without backups, so the record is on the server's own disk, where it survives a reboot.
 */
import { isDeepStrictEqual } from 'node:util'
import { backupCodes, destinationFile } from '../../../../protocol/operator/backups.ts'
import { CommandError } from '../../../../src/base/command-error.ts'
import type { Host } from '../../../../src/host/files/host.ts'
import type { FileSystem } from '../../../../src/host/ports/backups.ts'
import type { BackupFile } from './files.ts'

/** The content of `destinationFile`. It is outside `server/`, so that it outlasts a restore. */
export interface Destination {
  readonly dir: string
  readonly file_system: FileSystem
  /** The time of the last complete backup that was seen there. */
  readonly saved_ms?: number
}

const pathOf = (host: Host) => host.path(destinationFile)

/** Undefined before the first backup in `dir`. This forgets the record of any other directory. */
export function readDestination(host: Host, dir: string): Destination | undefined {
  const { files } = host.ports
  if (!files.exists(pathOf(host))) return undefined
  const destination = parse(files.read(pathOf(host)))
  if (destination === undefined)
    throw new CommandError('DAMAGED', `${pathOf(host)} is damaged: check the mount, and delete it`)
  if (destination.dir === dir) return destination
  files.remove(pathOf(host))
  return undefined
}

function parse(text: string): Destination | undefined {
  try {
    const found = JSON.parse(text) as Destination
    return typeof found.file_system.mount_point === 'string' ? found : undefined
  } catch {
    return undefined
  }
}

export function saveDestination(host: Host, destination: Destination): void {
  host.ports.files.rewrite(pathOf(host), `${JSON.stringify(destination, undefined, 2)}\n`, 0o600)
}

/** Notes the backups that the directory has. */
export function updateDestination(host: Host, destination: Destination): void {
  try {
    saveDestination(host, destination)
  } catch {
    // A server whose own disk fails needs its backups most. The next look tries again.
  }
}

/** The alert, if the directory shows what lies beneath the mount point of the earlier backups. */
export function unmounted(known: Destination, present: FileSystem): CommandError | undefined {
  const earlier = known.file_system.mount_point
  const now = present.mount_point
  if (earlier === now || !earlier.startsWith(now === '/' ? now : `${now}/`)) return undefined
  return new CommandError(
    backupCodes.unmounted,
    `${earlier} is not mounted, and the earlier backups are on ${known.file_system.source}`,
  )
}

/**
 * The alert, if the directory is on another file system than the earlier backups. A disk or a file
 * server that has only got a new name still has the last of them.
 */
export function changeOf(
  known: Destination,
  present: FileSystem,
  files: readonly BackupFile[],
): CommandError | undefined {
  const earlier = known.file_system
  const isRenamed =
    present.mount_point === earlier.mount_point &&
    files.some(({ savedMs }) => savedMs === known.saved_ms)
  if (isRenamed || isDeepStrictEqual(present, earlier)) return undefined
  return new CommandError(
    backupCodes.moved,
    `${known.dir} is now on ${textOf(present)}, but the earlier backups are on ${textOf(earlier)}`,
  )
}

const textOf = ({ source, type, mount_point }: FileSystem) =>
  `${source} (${type} at ${mount_point})`
