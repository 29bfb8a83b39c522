/** A local message shares a frozen object, whatever it contains (copy.ts). These functions make that safe. */
import { DEPTH_MAX, requirePlain, setField, tooDeep, unsendable } from './copy.ts'

/**
 * A copy that nobody can change, so that messages within a node share it. The original stays as it is. Bytes cannot
 * be frozen, so each message still copies them, and the objects that lead to them.
 * @example
 * const prices = frozenCopy({ apple: { cents: 40 } })
 * for (const till of tills) cx.send(till, Prices, prices)
 * @throws TypeError for values that cannot be sent
 */
export function frozenCopy<T>(value: T): T {
  return frozenAt(value, 0) as T
}

/** Trusts no frozen part: it may have getters, or parts that are not frozen. */
function frozenAt(value: unknown, depth: number): unknown {
  if (typeof value === 'function' || typeof value === 'symbol') throw unsendable(value)
  if (typeof value !== 'object' || value === null) return value
  if (value instanceof Uint8Array) return new Uint8Array(value)
  if (depth >= DEPTH_MAX) throw tooDeep()
  if (Array.isArray(value))
    return frozenIfWhole(Array.from(value, (item) => frozenAt(item ?? null, depth + 1)))
  const fields: Record<string, unknown> = {}
  for (const [key, field] of Object.entries(requirePlain(value)))
    if (field !== undefined) setField(fields, key, frozenAt(field, depth + 1))
  return frozenIfWhole(fields)
}

function frozenIfWhole(parts: object): object {
  return Object.values(parts).every(Object.isFrozen) ? Object.freeze(parts) : parts
}

/**
 * Freezes a tree of our own plain data in place. A part that is already frozen counts as deeply frozen, and nobody
 * may change the bytes in it.
 */
export function deepFreeze<T>(value: T): T {
  if (typeof value !== 'object' || value === null || Object.isFrozen(value)) return value
  // Typed arrays with elements cannot be frozen.
  if (ArrayBuffer.isView(value)) return value
  if (Array.isArray(value)) for (const each of value) deepFreeze(each)
  else for (const name in value) deepFreeze(value[name])
  return Object.freeze(value)
}
