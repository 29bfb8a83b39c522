/** Limits on documents. docs/run/services.md states them. */

import { mebibyte } from '../base/bytes.ts'
import { isTable } from './literal.ts'

/** Of a file for `apply`: its contents go to the scheduler in one message. */
export const FILE_BYTES_MAX = 8 * mebibyte
/** Of one service or job: it is stored in one record, with earlier versions. */
const DOCUMENT_BYTES_MAX = mebibyte
/** Of tables and lists inside each other. */
export const DEPTH_MAX = 64

export const tooDeep = `tables and lists are nested more than ${DEPTH_MAX} deep`

/** Also true for a value that contains itself, as an alias in YAML can. */
export function isTooDeep(value: unknown, depth = 0): boolean {
  if (!Array.isArray(value) && !isTable(value)) return false
  return depth >= DEPTH_MAX || Object.values(value).some((each) => isTooDeep(each, depth + 1))
}

/** The end of a sentence about a service or job; undefined if it is small enough. */
export function validateSize(document: object): string | undefined {
  return Buffer.byteLength(JSON.stringify(document)) > DOCUMENT_BYTES_MAX
    ? `is larger than the limit of ${DOCUMENT_BYTES_MAX / mebibyte} MB: let its tasks get large data with fetch`
    : undefined
}
