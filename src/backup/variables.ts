/** Reads and replaces all variables of a state. Their values are opaque. */
import { setTimeout as pause } from 'node:timers/promises'
import { CatchUp, Positions } from '../../protocol/log/index.ts'
import {
  ExpungeVariable,
  FetchVariable,
  LEASE_PREFIX,
  StoreVariable,
} from '../../protocol/state/index.ts'
import {
  applySplice,
  bytesOf,
  decodeRecord,
  recordsOf,
  type Single,
  type Stored,
} from '../../protocol/state/records.ts'
import { CommandError, codeOf } from '../base/command-error.ts'
import type { Ask } from '../framework/asking.ts'
import { readRange } from '../framework/log-reading.ts'
import { type Pid, pid } from '../runtime/index.ts'
import type { Replica } from './replicas.ts'

export type Variables = ReadonlyMap<string, Uint8Array>

/** An election and reading the log may come first. */
const timeoutMs = 60_000
/** A request may get lost, so a read is repeated within `timeoutMs`. */
const fetchMs = 15_000
/** The log may be truncated while it is read. */
const readsMax = 10
/** Number of variables that are written at the same time. */
const writersMax = 16
/** Another node was the writer for a moment, too many requests wait, or one got lost. */
const passing = new Set(['LOG_NOT_ELECTED', 'LOG_NOT_WRITER', 'LOG_BUSY', 'TIMEOUT'])

/**
 * The variables as of one position, read from the log. Requests to the state would see different
 * moments, and would take the log from the node that writes to it.
 * @param alone reads this replica without asking whether others have more
 */
export async function readVariables(
  ask: Ask,
  { log, node }: Replica,
  alone = false,
): Promise<Variables> {
  const replica = pid(log, node)
  for (let attempt = 1; ; attempt++) {
    try {
      if (!alone) await ask(replica, CatchUp, {}, timeoutMs)
      return await replay(ask, replica)
    } catch (error) {
      if (codeOf(error) !== 'LOG_POSITION' || attempt === readsMax) throw error
    }
  }
}

async function replay(ask: Ask, replica: Pid): Promise<Variables> {
  const { begin, learned } = await ask(replica, Positions, {})
  /** Undefined: the snapshot before a difference is truncated, so a later record must replace it. */
  const values = new Map<string, Stored | undefined>()
  let epoch = 0
  for await (const part of readRange(ask, replica, { from: begin, to: learned }, timeoutMs)) {
    for (const { position, data } of part) {
      const entry = decodeRecord(data)
      if (!entry.ok) throw unreadable(replica, `entry ${position} is invalid: ${entry.error}`)
      if (entry.value.epoch < epoch) continue
      epoch = entry.value.epoch
      for (const record of recordsOf(entry.value.record))
        if (!record.name.startsWith(LEASE_PREFIX)) apply(values, record)
    }
  }
  for (const [name, value] of values) {
    if (value === undefined) throw unreadable(replica, `the value of ${name} is incomplete`)
    values.set(name, bytesOf(value))
  }
  return values as Variables
}

function apply(values: Map<string, Stored | undefined>, record: Single): void {
  const { name } = record
  const before = values.get(name)
  if (record.type === 'EXPUNGE') values.delete(name)
  // A copy: what was read is a view into a much larger part of the log.
  else if (record.type === 'SNAPSHOT')
    values.set(name, record.value instanceof Uint8Array ? record.value.slice() : record.value)
  else values.set(name, before === undefined ? undefined : applySplice(before, record.splice))
}

function unreadable(replica: Pid, problem: string): CommandError {
  return new CommandError('LOG_POSITION', `could not read the state in ${replica}: ${problem}`)
}

/** Names of the present variables that a restore of `saved` would change or remove. */
export function lostBy(present: Variables, saved: Variables): string[] {
  return [...present].flatMap(([name, value]) => (isSame(value, saved.get(name)) ? [] : name))
}

/** Makes the variables of a state equal to `saved`. */
export async function replaceVariables(
  ask: Ask,
  state: Pid,
  present: Variables,
  saved: Variables,
): Promise<void> {
  const names = new Set([...present.keys(), ...saved.keys()]).values()
  const writer = async () => {
    for (const name of names) await setVariable(ask, state, name, saved.get(name))
  }
  await Promise.all(Array.from({ length: writersMax }, writer))
}

/** Sets or removes a variable, whatever its version. */
export async function setVariable(
  ask: Ask,
  state: Pid,
  name: string,
  value: Uint8Array | undefined,
): Promise<void> {
  const untilMs = performance.now() + timeoutMs
  for (;;) {
    try {
      const { version, value: present } = await ask(state, FetchVariable, { name }, fetchMs)
      if (isSame(present, value)) return
      const { changed } = await (value === undefined
        ? ask(state, ExpungeVariable, { name, version }, timeoutMs)
        : ask(state, StoreVariable, { name, value, version }, timeoutMs))
      if (changed) return
      if (performance.now() >= untilMs)
        throw new CommandError('CONFLICT', `another program keeps changing ${name} in ${state}`)
    } catch (error) {
      if (!passing.has(codeOf(error)) || performance.now() >= untilMs) throw error
    }
    await pause(100 + Math.random() * 400)
  }
}

function isSame(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a === undefined || b === undefined ? a === b : Buffer.compare(a, b) === 0
}
