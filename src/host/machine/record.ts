/**
 * The record that binds a directory or a login to its machine. A copy of the disk has the record
 * too, and finds itself on other hardware.
 */
import { hostname } from 'node:os'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import type { SyncFiles } from '../../adapters/storage/sync-files.ts'
import { systemFiles } from '../../adapters/storage/sync-files.ts'
import { CommandError } from '../../base/command-error.ts'
import type { Environment } from '../../settings/config-file.ts'
import { type Hardware, isSameMachine, readHardware } from './hardware.ts'

export interface MachineRecord extends Hardware {
  /** Those under which the data has been in use, the latest first. */
  readonly hostnames: readonly string[]
  /** The operator has turned the check off. */
  readonly any_machine?: boolean | undefined
  /** For a host: how often it had moved when it came to this machine. */
  readonly moves?: number | undefined
  /** For a host: `arriving` until the servers know of its move, `left` once it has moved on. */
  readonly stage?: 'arriving' | 'left' | undefined
  /** For a host that was declared lost, and has ended its tasks: the key of its agent's login then. */
  readonly lost_login?: string | undefined
}

export interface MachineIdentity {
  readonly env: Environment
  hostname(): string
  hardware(): Hardware
}

export interface RecordPorts {
  readonly files: SyncFiles
  readonly machine: MachineIdentity
}

export const systemRecordPorts: RecordPorts = {
  files: systemFiles,
  machine: { env: process.env, hostname, hardware: readHardware },
}

export const recordName = 'machine.json'
const hostnamesMax = 5

/** Set in the tasks of Meseta, Mesos, Kubernetes and Nomad, which move data and start only one copy. */
const schedulerVariables = ['MESOS_TASK_ID', 'KUBERNETES_SERVICE_HOST', 'NOMAD_ALLOC_ID']

/** @param path a directory, or the file of a login */
export function recordPath(path: string, ports: RecordPorts = systemRecordPorts): string {
  return ports.files.isFile(path) ? `${path}.${recordName}` : join(path, recordName)
}

/**
 * Undefined for new data, and for the oldest directories.
 * @throws CommandError NEEDS_OPERATOR if it is damaged
 */
export function readRecord(
  path: string,
  ports: RecordPorts = systemRecordPorts,
): MachineRecord | undefined {
  try {
    const record = JSON.parse(ports.files.read(recordPath(path, ports))) as MachineRecord
    if ([record.firmware, record.cards, record.hostnames].every(Array.isArray)) return record
    throw new Error('a field is missing')
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    if (code === 'ENOENT') return undefined
    throw new CommandError(
      'NEEDS_OPERATOR',
      `cannot read ${recordPath(path, ports)}: ${message}`,
      'It says which machine this data belongs to. If this machine is the original, delete the file.',
    )
  }
}

/** Whether the record was made on another machine. */
export function isCopy(record: MachineRecord, ports: RecordPorts = systemRecordPorts): boolean {
  if (record.any_machine || schedulerVariables.some((name) => ports.machine.env[name])) return false
  return !isSameMachine(record, ports.machine.hardware())
}

/** Makes this machine the owner of a directory or a login. */
export function bindToMachine(
  path: string,
  changes: Partial<MachineRecord> = {},
  ports: RecordPorts = systemRecordPorts,
): void {
  const known = readRecord(path, ports)
  const now = ports.machine.hardware()
  const isSame = known !== undefined && isSameMachine(known, now)
  // Another user may have seen more, and a driver may not be loaded yet.
  const latest = (key: 'firmware' | 'cards') =>
    isSame && now[key].length === 0 ? known[key] : now[key]
  const record: MachineRecord = {
    ...known,
    boot: now.boot,
    firmware: latest('firmware'),
    cards: latest('cards'),
    hostnames: [...new Set([ports.machine.hostname(), ...(known?.hostnames ?? [])])].slice(
      0,
      hostnamesMax,
    ),
    ...changes,
  }
  const file = recordPath(path, ports)
  const hasChanged = !isDeepStrictEqual(record, known)
  if (hasChanged) ports.files.write(file, `${JSON.stringify(record, undefined, 2)}\n`, 0o600)
  if (!ports.files.isFile(path)) ports.files.makePrivate(file)
  // The operator may give a login to any user, whose node must then read this too.
  else if (hasChanged) ports.files.setMode(file, 0o644)
}

/** The same, for data that has passed the check. A full or read-only disk must not prevent a start. */
export function refreshRecord(path: string, ports: RecordPorts = systemRecordPorts): void {
  try {
    bindToMachine(path, {}, ports)
  } catch {
    // The next start tries again.
  }
}
