/**
 * Local messages have the semantics of remote ones: they carry values, not references. Any value that
 * MessagePack can represent may be sent. A frozen object counts as deeply immutable and is not copied.
 * Fields that are undefined are left out.
 */
import type { Outcome } from './envelope.ts'

/** Deeper nesting is refused, also on the wire. */
export const DEPTH_MAX = 64

/** Roughly what V8 needs for an object, an array or a buffer, and for each value in one. */
const OBJECT_BYTES = 48
const BUFFER_BYTES = 192
const VALUE_BYTES = 16

const ANSWER_BYTES = sizeOf({ ok: true, value: null })

/** Counted on the way, because a second walk would slow every local message. */
let copied = 0

/** The `sizeOf` the last copy, without its frozen parts, which are shared. */
export function sizeOfCopy(): number {
  return copied
}

/** An estimate of the memory that a body takes, bytes. */
export function sizeOf(value: unknown): number {
  if (typeof value === 'string') return value.length
  if (typeof value !== 'object' || value === null) return 0
  if (value instanceof Uint8Array) return BUFFER_BYTES + value.length
  let size = OBJECT_BYTES
  if (Array.isArray(value)) for (const item of value) size += VALUE_BYTES + sizeOf(item)
  else
    for (const key in value)
      size += VALUE_BYTES + key.length + sizeOf((value as Record<string, unknown>)[key])
  return size
}

/** @throws TypeError for values that cannot be sent (functions, class instances, symbols) */
export function copy<T>(value: T): T {
  copied = 0
  return copyAt(value, 0) as T
}

/** The same as `copy`, without a walk over the fields that every answer has. */
export function copyOutcome(outcome: Outcome<unknown>): Outcome<unknown> {
  if (!outcome.ok || outcome.value === undefined) return copy(outcome)
  copied = ANSWER_BYTES
  return { ok: true, value: copyAt(outcome.value, 1) }
}

function copyAt(value: unknown, depth: number): unknown {
  switch (typeof value) {
    case 'string':
      copied += value.length
      return value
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
  if (value instanceof Uint8Array) {
    copied += BUFFER_BYTES + value.length
    return new Uint8Array(value)
  }
  if (value === null || Object.isFrozen(value)) return value
  copied += OBJECT_BYTES
  if (depth >= DEPTH_MAX) throw tooDeep()
  if (Array.isArray(value)) {
    copied += VALUE_BYTES * value.length
    const items = new Array<unknown>(value.length)
    for (let i = 0; i < value.length; i++) items[i] = copyAt(value[i] ?? null, depth + 1)
    return items
  }
  const source = requirePlain(value)
  const target: Record<string, unknown> = {}
  for (const key in source) {
    const field = source[key]
    copied += VALUE_BYTES + key.length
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
