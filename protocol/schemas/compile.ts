/**
 * Compiles a schema to a function. TypeBox writes out the code for a part wherever that occurs, which makes a megabyte
 * for ACCEPT: too much for V8 to optimise. So each large object is compiled once, and the others call it.
 */
import Type, { type TSchema } from 'typebox'
import { Build } from 'typebox/schema'
import { isObject } from './is-object.ts'

export type Predicate = (value: unknown) => boolean

type Schema = Readonly<Record<string, unknown>>

/** Number of nested objects and arrays from which a call pays. */
const separateFrom = 24
const plainKeys = new Set<PropertyKey>([
  ...['type', 'properties', 'required', 'items', 'title', 'description'],
  ...['~kind', '~optional', '~unsafe'],
])
const sizes = new WeakMap<object, number>()
/** By `properties`, which an optional or described copy shares with its original. */
const calls = new WeakMap<object, { readonly required: unknown; readonly call: TSchema }>()

export function compile(schema: TSchema): Predicate {
  const isDivisible = Number.isFinite(sizeOf(schema))
  const compiled = Build(isDivisible ? withCalls(schema as Schema) : schema).Evaluate()
  return (value) => compiled.Check(value)
}

function withCalls(schema: Schema): Schema {
  if (!isPlain(schema)) return schema
  const { items, properties } = schema
  if (isObject(items)) return { ...schema, items: partOf(items) }
  if (!isObject(properties)) return schema
  const parts = Object.entries(properties).map(([key, each]) => [key, partOf(each as Schema)])
  return { ...schema, properties: Object.fromEntries(parts) }
}

function partOf(schema: Schema): object {
  if (!isPlain(schema) || sizeOf(schema) < separateFrom) return schema
  const { type, properties, required, items } = schema
  if (type !== 'object' || !isObject(properties) || items !== undefined) return withCalls(schema)
  const known = calls.get(properties)
  if (known !== undefined && known.required === required) return known.call
  const call = Type.Refine(Type.Unknown(), compile(schema))
  calls.set(properties, { required, call })
  return call
}

/** Infinite if a part may depend on its surroundings. `Type.Cyclic` carries all that it refers to. */
function sizeOf(value: unknown): number {
  if (typeof value !== 'object' || value === null) return 0
  const { $defs, $ref } = value as Schema
  if (isObject($defs) && Object.hasOwn($defs, String($ref))) return 1
  let size = sizes.get(value)
  if (size === undefined) {
    size = 1
    for (const [key, each] of Object.entries(value))
      size += /^(\$|unevaluated)/.test(key) ? Number.POSITIVE_INFINITY : sizeOf(each)
    sizes.set(value, size)
  }
  return size
}

function isPlain(schema: unknown): boolean {
  return isObject(schema) && Reflect.ownKeys(schema).every((key) => plainKeys.has(key))
}
