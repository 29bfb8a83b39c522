/** The bounds of audit records, their order, and whose share each of them uses. */
import type { AuditRecord } from '../../../protocol/access/audit.ts'
import type { CommandInfo } from '../../../protocol/v1/command.ts'
import type { ContainerInfo } from '../../../protocol/v1/container.ts'
import { withoutUrlLogin } from '../../base/input/looks-secret.ts'
import { shellWord } from '../../base/input/shell.ts'

/** What the writer of a record knows. */
export type AuditEntry = Pick<AuditRecord, 'call' | 'of'> & {
  readonly [Field in Exclude<keyof AuditRecord, 'time_ms' | 'id' | 'node' | 'call' | 'of'>]?:
    | string
    | undefined
}

/** The fields of an entry, in the order of a line, with their maximum lengths. */
const lengthsMax: Readonly<Record<keyof AuditEntry, number>> = {
  call: 60,
  by: 200,
  unix_user: 200,
  client: 60,
  of: 1000,
  task: 300,
  users: 100,
  command: 2000,
  details: 2000,
  refused: 60,
}

/** Without unknown and undefined fields. A text that is cut says so. */
export function bounded(entry: AuditEntry): Omit<AuditRecord, 'time_ms' | 'id'> {
  const fields = Object.entries(lengthsMax).flatMap(([name, max]) => {
    const text = entry[name as keyof AuditEntry]
    if (text === undefined) return []
    return [[name, text.length <= max ? text : `${text.slice(0, max - 6)} [cut]`]]
  })
  return Object.fromEntries(fields)
}

/** The field `of` for these names. */
export function objectsText(names: Iterable<string | undefined>): string {
  return [...new Set(names)].filter((name) => name !== undefined).join(', ')
}

/**
 * Without its variables, which may be secret. The caller chooses the first argument, so it shows the program.
 * Undefined if an image says all of it.
 */
export function commandLine(command: CommandInfo): string | undefined {
  const { shell = true, value, arguments: words = [] } = command
  const line = shell ? value : (value ? [value, ...words.slice(1)] : words).map(shellWord).join(' ')
  return line || undefined
}

/** The field `details` for a container with an image. */
export function imageDetails(container: ContainerInfo | undefined): string | undefined {
  const { docker, appc } = container?.mesos?.image ?? {}
  const name = docker?.name ?? appc?.name ?? container?.docker?.image
  return name && `image=${shellWord(withoutUrlLogin(name))}`
}

/** By type of call: the fields that say what changes. Others stay out, because they may hold secrets. */
const detailed: Readonly<Record<string, readonly string[]>> = {
  ADD_TEAM: ['settings'],
  ADD_MEMBER: ['as_default'],
  SET_ACLS: ['acls'],
  UPDATE_QUOTA: ['quota_configs'],
  UPDATE_WEIGHTS: ['weight_infos'],
  UPDATE_OFFER_GRANT: ['framework', 'timeout_ms'],
  REMOVE_OFFER_GRANT: ['framework'],
  SCALE_SERVICE: ['count'],
  REVERT_SERVICE: ['version'],
  PAUSE_JOB: ['paused'],
  STOP_RUN: ['run'],
  LEASE_LOGIN: ['purpose', 'framework'],
}

/** The field `details` for a call, as in `count=3`. */
export function detailsOf(call: { readonly type: string }): string | undefined {
  const body = Object(call)[call.type.toLowerCase()] ?? {}
  const given = (detailed[call.type] ?? []).filter((name) => body[name] !== undefined)
  const textOf = (value: unknown) =>
    JSON.stringify(value, (name, each) => {
      // A team's settings store "no limit" as 0.
      if (name === 'processes' && each === 0) return 'none'
      return typeof each === 'bigint' ? String(each) : each
    })
  return given.map((name) => `${name}=${textOf(body[name])}`).join(' ') || undefined
}

/** A record can push out only records in its share. Records without a login have three shares. */
export function shareOf({ by, unix_user, client }: AuditRecord): string {
  // All tasks of a role count as one, because their team chooses their users.
  if (by !== undefined) return `login-${by.split(':', 2).join(':')}`
  if (unix_user !== undefined) return 'admins'
  return client === undefined ? 'nodes' : 'strangers'
}

type Place = Pick<AuditRecord, 'time_ms' | 'id'>

export function inOrder(a: Place, b: Place): number {
  return a.time_ms - b.time_ms || Number(a.id > b.id) - Number(a.id < b.id)
}

/** Small enough for any broker, and for a short turn of the master. */
const MESSAGE_BYTES_MAX = 96 * 1024

/** As many of the first records as fit into one message. */
export function fitting(records: readonly AuditRecord[]): AuditRecord[] {
  let bytes = 0
  const end = records.findIndex((record) => {
    bytes += Buffer.byteLength(JSON.stringify(record))
    return bytes > MESSAGE_BYTES_MAX
  })
  return records.slice(0, end === -1 ? records.length : Math.max(1, end))
}
