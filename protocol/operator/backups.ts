/** What a server tells the leader about its regular backups. */
import Type, { type Static } from 'typebox'

/** What can be wrong with the directory of the backups. */
export const backupCodes = {
  full: 'BACKUP_DISK_FULL',
  /** The file system of the earlier backups is not mounted, so the server saves none. */
  unmounted: 'BACKUP_UNMOUNTED',
  /** Another file system is mounted in its place, and gets the backups. */
  moved: 'BACKUP_MOVED',
} as const

/** In the directory of a server's host. It says which file system has the backups. */
export const destinationFile = 'server-backups.json'

export const BackupsView = Type.Object({
  /** Absent if the settings are invalid. */
  dir: Type.Optional(Type.String()),
  /** By the server's own clock. Absent if it has found no backup. */
  age_ms: Type.Optional(Type.Number()),
  /** Whether the next backup should have been saved by now, or something else needs an operator. */
  overdue: Type.Boolean(),
  /** The newest backup lacks data that could not be saved. `age_ms` is that of the last complete one. */
  incomplete: Type.Optional(Type.Boolean()),
  /** Why the last attempt has failed. */
  failure: Type.Optional(Type.String()),
  /** The code of that error, or one of `backupCodes`. */
  code: Type.Optional(Type.String()),
})
export type BackupsView = Static<typeof BackupsView>
