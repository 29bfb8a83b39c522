/**
 * The encoding of states, bodies and answers: MessagePack, with a tag for each value that it lacks. What would
 * not come back as it was is refused.
 */
import { decode, pack } from '../../protocol/codec.ts'

/** With this key, an object is stored only as what it is: the `cx` of its entity, or the `root` of its machine. */
export const STANDS_FOR: unique symbol = Symbol.for('meseta.stands-for')

const TAG = '$meseta'
/** Decoding allows a little more. */
const DEPTH_MAX = 60
/** Keeps the place of the root in a state that is migrated. */
const absentRoot: object = Object.create({ [STANDS_FOR]: 'root' })

/** @throws TypeError for functions, symbols, instances of other classes, and cycles */
export function encodeData(value: unknown): Uint8Array {
  // A copy, because a packed value is a view that would keep a large buffer alive.
  return new Uint8Array(pack([tagged(value, 0)]))
}

/** @param cx takes the place of the one that the value held, and so does `root` */
export function decodeData(bytes: Uint8Array, cx?: object, root = cx && absentRoot): unknown {
  const decoded = decode(bytes)
  if (!decoded.ok) throw new Error(decoded.error)
  return untagged((decoded.value.value as unknown[])[0], { cx, root })
}

function tagged(value: unknown, depth: number): unknown {
  if (value === undefined) return { [TAG]: 'undefined' }
  if (typeof value === 'bigint') return { [TAG]: 'bigint', value: String(value) }
  if (typeof value === 'string' && /\p{Surrogate}/u.test(value))
    return { [TAG]: 'utf16', value: Buffer.from(value, 'utf16le') }
  if (typeof value === 'function' || typeof value === 'symbol')
    throw unstorable(`a ${typeof value}`)
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value
  if (depth >= DEPTH_MAX) throw unstorable(`a value with a cycle or over ${DEPTH_MAX} levels`)
  if (Array.isArray(value)) return [...value].map((item) => tagged(item, depth + 1))
  const as = (tag: string, content?: unknown) => ({ [TAG]: tag, value: tagged(content, depth + 1) })
  if (typeof (value as { getInitialSnapshot?: unknown }).getInitialSnapshot === 'function')
    throw new TypeError(
      'an inline actor cannot be stored: name it in setup({ actors }), and spawn that name',
    )
  const prototype = Object.getPrototypeOf(value)
  if (prototype === Object.prototype || prototype === null) {
    // The decoder would rename `__proto__`.
    if (TAG in value || Object.hasOwn(value, '__proto__'))
      return as('object', Object.entries(value))
    const fields: Record<string, unknown> = {}
    for (const key in value) {
      const field = value[key as never]
      if (field !== undefined) fields[key] = tagged(field, depth + 1)
    }
    return fields
  }
  if (STANDS_FOR in value) return { [TAG]: value[STANDS_FOR] }
  if (value instanceof Date) return as('date', value.getTime())
  if (value instanceof Map) return as('map', [...value])
  if (value instanceof Set) return as('set', [...value])
  if (!(value instanceof Error)) throw unstorable(`an instance of ${value.constructor?.name}`)
  const { name, message, code } = value as Error & { code?: unknown }
  return as('error', { name, message, code })
}

function untagged(value: unknown, own: Readonly<Record<'cx' | 'root', unknown>>): unknown {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value
  if (Array.isArray(value)) return value.map((item) => untagged(item, own))
  const fields = value as Record<string, unknown>
  for (const key in fields) fields[key] = untagged(fields[key], own)
  const content = fields.value as never
  switch (fields[TAG] as string | undefined) {
    case undefined:
      return value
    case 'undefined':
      return undefined
    case 'cx':
      return own.cx
    case 'root':
      return own.root
    case 'bigint':
      return BigInt(content)
    case 'utf16':
      return Buffer.from(content).toString('utf16le')
    case 'object':
      return Object.fromEntries(content)
    case 'date':
      return new Date(content)
    case 'map':
      return new Map(content)
    case 'set':
      return new Set(content)
    case 'error':
      return Object.assign(new Error(), content)
    default:
      throw new Error(`a value has the unknown type ${fields[TAG]}`)
  }
}

function unstorable(what: string): TypeError {
  return new TypeError(
    `${what} cannot be stored: use plain objects, arrays, strings, numbers, Uint8Array, Date, Map and Set`,
  )
}
