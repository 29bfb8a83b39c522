import { isTable } from '../literal.ts'

/** APIs and their client libraries write null for fields that are not set, at any depth. */
export function withoutNulls<T>(given: T): T {
  if (Array.isArray(given)) return given.map(withoutNulls) as T
  if (!isTable(given)) return given
  const fields = Object.entries(given).filter(([, value]) => value !== null)
  return Object.fromEntries(fields.map(([name, value]) => [name, withoutNulls(value)])) as T
}
