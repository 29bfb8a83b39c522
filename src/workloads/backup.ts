/** The field `backup`: how the backups of a cluster save the data of a service or job. Without it, they copy the files. */
import { flag, oneOf, optional, type Read, table, withRule, withShortForm } from './fields.ts'
import { isTable } from './literal.ts'
import { type InstanceWithStorage, usesStorage } from './storage.ts'
import { command } from './task-spec.ts'

const fields = table({
  /** `live` is the default without its limit on the size. `none` says that the data needs no backup. */
  data: oneOf('state', 'storage', 'live', 'dump', 'none'),
  /** Stops the instance while the last changes of its storage are copied. */
  stop: optional(flag()),
  /** Runs in an instance, and writes the data to standard output. */
  dump: optional(command),
  /** Runs in an instance, and reads that data from standard input. */
  restore: optional(command),
  /** `restore` runs in an instance that has started on empty storage, and not on a copy of the present. */
  empty: optional(flag()),
})
export type BackupDocument = Read<typeof fields>

export const backup = withRule(withShortForm(fields, longFormOf), (given) => {
  if (given.stop && given.data !== 'storage') return 'has stop, which is only for data = "storage"'
  if (given.empty && given.data !== 'dump') return 'has empty, which is only for a dump'
  const commands = [given.dump, given.restore].filter((each) => each !== undefined)
  if (given.data === 'dump' && commands.length < 2)
    return 'needs two commands: dump prints the data, and restore reads it from standard input'
  if (given.data !== 'dump' && commands.length > 0)
    return `has commands, which data = "${given.data}" does not run: leave out data, or the commands`
  return undefined
})

/** A job has no instance that could print a dump. */
export const jobBackup = withShortForm(
  table({ data: oneOf('storage', 'live', 'none') }),
  longFormOf,
)

/** Whether backups have any data of the service. */
export function isBackedUp(given: Omit<WithBackup, 'state_replicas'>): boolean {
  return given.backup === undefined ? usesStorage(given) : given.backup.data !== 'none'
}

function longFormOf(given: unknown): unknown {
  if (!isTable(given)) return { data: given }
  return 'dump' in given || 'restore' in given ? { data: 'dump', ...given } : given
}

interface WithBackup extends InstanceWithStorage {
  readonly backup: BackupDocument | undefined
  readonly state_replicas: number | undefined
}

/** An error in the combination of `backup` with other fields: the end of a sentence. */
export function validateBackup(given: WithBackup): string | undefined {
  const hasState = given.state_replicas !== undefined
  if (given.backup?.data === 'state' && !hasState)
    return 'asks for a backup of its state, but has no state_replicas'
  if (given.backup?.empty && !usesStorage(given))
    return 'asks for a restore into empty storage, but has no storage'
  if (given.backup?.data !== 'storage' && given.backup?.data !== 'live') return undefined
  if (!usesStorage(given)) return 'asks for a backup of its storage, but has none'
  return hasState && given.backup.data === 'storage'
    ? 'has state_replicas, whose files cannot be copied one by one: use backup = "state"'
    : undefined
}
