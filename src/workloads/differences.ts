/** Compares two documents of a service or job, value by value. */
import { isDeepStrictEqual } from 'node:util'
import { isTable } from './literal.ts'

export interface Difference {
  /** The field, and the keys in it. */
  readonly path: readonly string[]
  /** Absent if it is added, or removed. */
  readonly old?: unknown
  readonly new?: unknown
}

export function differencesOf(
  before: unknown,
  after: unknown,
  path: readonly string[] = [],
): Difference[] {
  if (isTable(before) && isTable(after)) {
    const keys = [...new Set([...Object.keys(before), ...Object.keys(after)])].sort()
    const own = (table: typeof before, key: string) =>
      Object.hasOwn(table, key) ? (table[key] ?? undefined) : undefined
    return keys.flatMap((key) => differencesOf(own(before, key), own(after, key), [...path, key]))
  }
  if (isDeepStrictEqual(before, after)) return []
  return [
    {
      path,
      ...(before !== undefined && { old: before }),
      ...(after !== undefined && { new: after }),
    },
  ]
}
