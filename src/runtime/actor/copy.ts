/**
 * Local messages have the semantics of remote ones: they carry values, not references. Any value that
 * MessagePack can represent may be sent. A frozen object counts as deeply immutable and is not copied.
 * Fields that are undefined are left out.
 */

/** Deeper nesting is refused, also on the wire. */
export const DEPTH_MAX = 64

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
      throw unsendable(value)
  }
  if (value === null || Object.isFrozen(value)) return value
  if (value instanceof Uint8Array) return new Uint8Array(value)
  if (depth >= DEPTH_MAX) throw tooDeep()
  if (Array.isArray(value)) {
    const items = new Array<unknown>(value.length)
    for (let i = 0; i < value.length; i++) items[i] = copyAt(value[i] ?? null, depth + 1)
    return items
  }
  const source = requirePlain(value)
  const target: Record<string, unknown> = {}
  for (const key in source) {
    const field = source[key]
    if (field !== undefined) setField(target, key, copyAt(field, depth + 1))
  }
  return target
}

/** The data of a publication. @throws TypeError for anything but bytes, or the text that JavaScript may pass */
export function payloadOf(data: Uint8Array | string = ''): Uint8Array {
  if (data instanceof Uint8Array) return data
  if (typeof data === 'string') return new TextEncoder().encode(data)
  throw new TypeError('a raw subject carries only a Uint8Array: encode the value first')
}

/** @throws TypeError for an instance of a class, which would not arrive as one */
export function requirePlain(value: object): Record<string, unknown> {
  const prototype = Object.getPrototypeOf(value)
  if (prototype !== Object.prototype && prototype !== null) throw unsendable(value)
  return value as Record<string, unknown>
}

/** As `JSON.parse` does it. A plain assignment of `__proto__` would set the prototype. */
export function setField(target: Record<string, unknown>, key: string, value: unknown): void {
  if (key !== '__proto__') target[key] = value
  else
    Object.defineProperty(target, key, {
      value,
      enumerable: true,
      writable: true,
      configurable: true,
    })
}

export function unsendable(value: unknown): TypeError {
  const what =
    typeof value === 'object'
      ? `an instance of ${value?.constructor?.name ?? 'a class'}`
      : `a ${typeof value}`
  return new TypeError(
    `${what} cannot be sent in a message: use plain objects, arrays, strings, numbers and Uint8Array`,
  )
}

export function tooDeep(): TypeError {
  return new TypeError(`a message may nest at most ${DEPTH_MAX} levels, and cannot contain itself`)
}
