/** Describes a field of a call without its value, which may be a secret. */

import type { ErrorCode } from '../../../protocol/errors.ts'
import type { CallFault } from '../../../protocol/scheduler/dropped-calls.ts'
import { isObject } from '../../../protocol/schemas/is-object.ts'
import { counted } from '../../../src/base/counted.ts'

/** Names of fields, and indices of lists. */
export type Path = ReadonlyArray<string | number>

/** A sender chooses the names of unknown fields, and the keys of maps. */
const PLAIN_NAME = /^[A-Za-z_][\w-]{0,39}$/

/** @example pathText(['accept', 'operations', 0, 'type']) // 'accept.operations[0].type' */
export function pathText(path: Path): string {
  const step = (each: string | number) =>
    typeof each === 'number' ? `[${each}]` : `.${PLAIN_NAME.test(each) ? each : '<name>'}`
  return path.map(step).join('').slice(1)
}

/** The value in a call as it was sent, where a single value may stand for a list of one. */
export function valueAt(call: unknown, path: Path): unknown {
  let value = call
  for (const step of path) {
    if (typeof step === 'string') value = isObject(value) ? value[step] : undefined
    else if (Array.isArray(value)) value = value[step]
  }
  return value
}

/** @example typeAndSize([1, 2]) // 'a list of 2 items' */
export function typeAndSize(value: unknown): string {
  if (value === undefined) return 'missing'
  if (value === null) return 'null'
  if (value instanceof Uint8Array) return `binary data of ${counted(value.length, 'byte')}`
  if (Array.isArray(value)) return `a list of ${counted(value.length, 'item')}`
  if (typeof value === 'object') return `a map of ${counted(Object.keys(value).length, 'field')}`
  if (typeof value === 'boolean') return 'a boolean'
  if (typeof value !== 'string') return Number.isInteger(value) ? 'an integer' : 'a float'
  if (value.includes('\ufffd'))
    return `a string of ${counted(value.length, 'character')}, not in UTF-8`
  return `a string of ${counted(Buffer.byteLength(value), 'byte')}`
}

/** @param expected such as 'must be a map' */
export function mismatch(expected: string, given: unknown): string {
  return `${expected}, but is ${typeAndSize(given)}`
}

/** A part of a call that the master ignores. */
export function ignored(
  call: string,
  field: string,
  problem: string,
  code: ErrorCode = 'INVALID_MESSAGE',
): CallFault {
  return { call, partial: true, code, field, message: `${field}: ${problem}` }
}

/** A call that has no effect. */
export function dropped(
  call: string | undefined,
  field: string | undefined,
  problem: string,
  code: ErrorCode = 'INVALID_MESSAGE',
): CallFault {
  const reason =
    field === undefined ? { message: problem } : { field, message: `${field}: ${problem}` }
  return { ...(call !== undefined && { call }), partial: false, code, ...reason }
}
