/** Values: from memory, or read again from their positions in the log. */
import { type Failure, failure } from '../../protocol/errors.ts'
import { isTruncatedRead } from '../../protocol/log/index.ts'
import {
  applySplice,
  bytesOf,
  decodeRecord,
  recordsOf,
  type Single,
  type Stored,
} from '../../protocol/state/records.ts'
import { mebibyte } from '../../src/base/bytes.ts'
import { readRun } from '../../src/framework/log-reading.ts'
import type { Context } from '../../src/runtime/index.ts'
import { close, failureOf, inTerm, type Named, type StateActor } from './state.ts'

const READ_TIMEOUT_MS = 10_000
/** Number of entries that one request reads at a time. */
const READS_MAX = 8
/** The values of one answer, except that the first one may be larger. */
const PAGE_BYTES = 2 * mebibyte

/** A value is undefined if the log lacks it. */
export type Values = ReadonlyArray<Uint8Array | undefined>

export interface Reader {
  readonly done: (values: Values) => void
  readonly fail: (error: Failure) => void
}

/** The first items, as many as fit into one answer. */
export function pageOf<T>(items: Iterable<T>, bytesOf: (item: T) => number, limit: number): T[] {
  const page: T[] = []
  let bytes = 0
  for (const item of items) {
    bytes += bytesOf(item)
    if (page.length === limit || (page.length > 0 && bytes > PAGE_BYTES)) break
    page.push(item)
  }
  return page
}

export function sizeOf([, { bytes, diffs }]: Named): number {
  return bytes + (diffs?.bytes ?? 0)
}

/** Reads the values that the variables had when the catalog held these records. Reads each entry once. */
export function readValues(
  state: StateActor,
  variables: readonly Named[],
  cx: Context,
  reader: Reader,
): void {
  const { catalog, replica, readers, epoch } = state
  const current = inTerm(state)
  const cached = variables.map(([name, variable]) =>
    catalog.variables.get(name) === variable ? catalog.values.get(name) : undefined,
  )
  /** By position and name. A record is undefined until it has been read. */
  const records = new Map<number, Map<string, Single | undefined>>()
  for (const named of variables.filter((_, index) => cached[index] === undefined))
    for (const position of positionsOf(named))
      records.set(position, (records.get(position) ?? new Map()).set(named[0], undefined))
  const unread = [...records.keys()].sort((a, b) => b - a)
  let left = unread.length
  const fail = (error: Failure) => {
    readers.delete(records)
    left = -1
    reader.fail(error)
  }
  const finish = () => {
    const values = variables.map((named, index) => cached[index] ?? fold(named, records))
    for (const [index, [name, variable]] of variables.entries())
      if (values[index] === undefined && catalog.variables.get(name) === variable)
        catalog.unreadable.add(name)
    readers.delete(records)
    reader.done(values)
  }
  // This writer truncates nothing that a reader needs, so another one has.
  const overtaken = () => {
    const details = { log: state.writer, epoch, reason: 'another writer has truncated the log' }
    const error = failure('LOG_NOT_WRITER', details)
    if (current()) close(state, error, cx)
    fail(error)
  }
  const readNext = () => {
    const position = unread.pop()
    if (position === undefined) return
    const range = { from: position, to: position }
    readRun(cx, replica, range, READ_TIMEOUT_MS, (outcome) => {
      if (left < 0) return
      if (!outcome.ok)
        return isTruncatedRead(outcome.error) ? overtaken() : fail(failureOf(outcome.error))
      pick(outcome.value.entries[0]?.data, records.get(position)!)
      if (--left === 0) finish()
      else readNext()
    })
  }
  if (left === 0) finish()
  else readers.set(records, unread.at(-1)!)
  for (let started = 0; started < READS_MAX; started++) readNext()
}

function positionsOf([, { position, diffs }]: Named): number[] {
  return [position, ...(diffs?.positions ?? [])]
}

function pick(data: Uint8Array | undefined, wanted: Map<string, Single | undefined>): void {
  const entry = data && decodeRecord(data)
  for (const record of entry?.ok ? recordsOf(entry.value.record) : [])
    if (wanted.has(record.name)) wanted.set(record.name, record)
}

function fold(
  named: Named,
  records: ReadonlyMap<number, ReadonlyMap<string, Single | undefined>>,
): Uint8Array | undefined {
  let value: Stored | undefined
  for (const position of positionsOf(named)) {
    const record = records.get(position)?.get(named[0])
    if (record?.type === 'SNAPSHOT') value = record.value
    else if (record?.type === 'DIFF' && value !== undefined)
      value = applySplice(value, record.splice)
    else return undefined
  }
  return value === undefined ? undefined : bytesOf(value)
}
