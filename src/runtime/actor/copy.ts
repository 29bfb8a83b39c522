/**
 * Local messages have the semantics of remote ones: they carry values, not references. Any value that
 * MessagePack can represent may be sent. A frozen object counts as deeply immutable and is not copied.
 * Fields that are undefined are left out.
 */

/** Deeper nesting is refused, as on the wire. */
const DEPTH_MAX = 64

/** @throws TypeError for values that cannot be sent (functions, class instances, symbols) */
export function copy<T>(value: T): T {
  return copyAt(value, 0) as T
}

function copyAt(value: unknown, depth: number): unknown {
  switch (typeof value) {
    case 'string':
    case 'number':
    case 'boolean':
    case 'bigint':
    case 'undefined':
      return value
    case 'object':
      break
    default:
      throw new TypeError(`a ${typeof value} cannot be sent in a message`)
  }
  if (value === null || Object.isFrozen(value)) return value
  if (depth >= DEPTH_MAX) throw new TypeError(`a message may nest at most ${DEPTH_MAX} levels`)
  if (Array.isArray(value)) {
    const items = new Array<unknown>(value.length)
    for (let i = 0; i < value.length; i++) items[i] = copyAt(value[i] ?? null, depth + 1)
    return items
  }
  if (value instanceof Uint8Array) return new Uint8Array(value)
  const prototype = Object.getPrototypeOf(value)
  if (prototype !== Object.prototype && prototype !== null) {
    throw new TypeError(
      `an instance of ${value.constructor?.name ?? 'a class'} cannot be sent in a message`,
    )
  }
  const source = value as Record<string, unknown>
  const target: Record<string, unknown> = {}
  for (const key in source) {
    const field = source[key]
    // A plain assignment of `__proto__` would set the prototype of the copy.
    if (field !== undefined && key !== '__proto__') target[key] = copyAt(field, depth + 1)
  }
  return target
}
