/**
 * The JSON mapping of protobuf as Mesos implements it, driven by schemas.
 *
 * It is also applied to MessagePack. So clients may send Base64 text for bytes, or the text "3" for
 * a number, in either format.
 */

import type { TSchema } from 'typebox'
import { isObject } from '../schemas/is-object.ts'
import { bytesEncoding, saturatesAt } from '../schemas/schema.ts'

/** Converts a value towards its schema. Undefined means that the field counts as not set. */
type Normaliser = (value: unknown) => unknown

/** The keywords of JSON Schema that documents use, which the mapping needs. */
export interface Shape {
  readonly type?: string
  readonly contentEncoding?: string
  readonly [saturatesAt]?: number
  readonly const?: unknown
  readonly enum?: readonly unknown[]
  readonly items?: Shape
  readonly required?: readonly string[]
  readonly properties?: Readonly<Record<string, Shape>>
  readonly patternProperties?: Readonly<Record<string, Shape>>
  readonly additionalProperties?: Shape | boolean
  readonly $defs?: Readonly<Record<string, Shape>>
  readonly $ref?: string
}

const normalisers = new WeakMap<TSchema, Normaliser>()

/**
 * Accepts what clients may write:
 * - `null`, undefined and, where an enum is optional, an unknown name mean "not set";
 * - numbers may be text or BigInt, booleans text, bytes Base64 text;
 * - a single value may stand for a list of one;
 * - fields that the schema does not declare are dropped, so that nothing unchecked is kept.
 *
 * Other values are left unchanged, and the check reports them. The input is never modified. If
 * nothing needs to change, the result is the input itself.
 */
export function fromJson(schema: TSchema, value: unknown): unknown {
  let normalise = normalisers.get(schema)
  if (!normalise) {
    normalise = normaliserOf(schema as Shape, {})
    normalisers.set(schema, normalise)
  }
  return normalise(value)
}

/**
 * Converts data to valid JSON. Bytes become Base64 text, BigInts become text, and numbers that JSON
 * lacks become the text that protobuf libraries read ("Infinity"). Returns the input itself if
 * nothing needs to change.
 */
export function toJson(value: unknown): unknown {
  switch (typeof value) {
    case 'number':
      return Number.isFinite(value) ? value : String(value)
    case 'bigint':
      return String(value)
    case 'object':
      if (value === null) return value
      if (value instanceof Uint8Array) return base64(value)
      if (Array.isArray(value)) return mapItems(value, toJson)
      return mapValues(value as Record<string, unknown>, toJson)
    default:
      return value
  }
}

function normaliserOf(shape: Shape, outerDefs: Readonly<Record<string, Shape>>): Normaliser {
  const defs = shape.$defs ?? outerDefs
  if (shape.$ref !== undefined) return referenceNormaliser(shape.$ref, defs)
  if (shape.contentEncoding === bytesEncoding) return bytesOf
  const ceiling = shape[saturatesAt]
  if (ceiling !== undefined) return (value) => atMost(ceiling, numberOf(value))
  switch (shape.type) {
    case 'number':
    case 'integer':
      return numberOf
    case 'boolean':
      return booleanOf
    case 'array':
      return arrayNormaliser(shape, defs)
    case 'object':
      return objectNormaliser(shape, defs)
    default:
      return (value) => value
  }
}

/** Resolved on first use, because documents may refer to themselves. */
function referenceNormaliser(name: string, defs: Readonly<Record<string, Shape>>): Normaliser {
  let normalise: Normaliser | undefined
  return (value) => {
    normalise ??= normaliserOf(defs[name]!, defs)
    return normalise(value)
  }
}

function arrayNormaliser(shape: Shape, defs: Readonly<Record<string, Shape>>): Normaliser {
  const item = fieldNormaliser(shape.items ?? {}, false, defs)
  return (value) => (Array.isArray(value) ? mapItems(value, item) : [item(value)])
}

function objectNormaliser(shape: Shape, defs: Readonly<Record<string, Shape>>): Normaliser {
  if (shape.additionalProperties === true) return (value) => value
  const entryShape =
    shape.additionalProperties || Object.values(shape.patternProperties ?? {})[0] || undefined
  const entry = entryShape && fieldNormaliser(entryShape, true, defs)
  const fields = new Map<string, Normaliser>()
  for (const [name, field] of Object.entries(shape.properties ?? {})) {
    fields.set(name, fieldNormaliser(field, shape.required?.includes(name) === true, defs))
  }
  const field = (each: unknown, name: string) =>
    each === null ? undefined : (fields.get(name) ?? entry)?.(each)
  return (value) => (isObject(value) ? mapValues(value, field) : value)
}

/** An unknown enum name is an error only where the field is required. */
function fieldNormaliser(
  shape: Shape,
  required: boolean,
  defs: Readonly<Record<string, Shape>>,
): Normaliser {
  if (!shape.enum || required) return normaliserOf(shape, defs)
  const names = new Set(shape.enum)
  return (value) => (typeof value === 'string' && !names.has(value) ? undefined : value)
}

/** Each digit can match in only one way, so a long text takes linear time. */
const numberText = /^\s*[+-]?(\d+(\.\d*)?|\.\d+)([eE][+-]?\d+)?\s*$/

function numberOf(value: unknown): unknown {
  if (typeof value === 'bigint') return Number(value)
  return typeof value === 'string' && numberText.test(value) ? Number(value) : value
}

function atMost(ceiling: number, value: unknown): unknown {
  return value === 'Infinity' || (typeof value === 'number' && value > ceiling) ? ceiling : value
}

function booleanOf(value: unknown): unknown {
  if (value === 'true') return true
  return value === 'false' ? false : value
}

/**
 * Standard alphabet with padding, without white space. It repeats no group, because the engine
 * would need stack for each repetition.
 */
const base64Text = /^[A-Za-z0-9+/]*={0,2}$/

function bytesOf(value: unknown): unknown {
  if (typeof value !== 'string' || value.length % 4 !== 0 || !base64Text.test(value)) return value
  // An independent copy, because small Buffers are views into a shared pool.
  return new Uint8Array(Buffer.from(value, 'base64'))
}

function base64(bytes: Uint8Array): string {
  // A copy, because asking a small array for its buffer makes V8 allocate one.
  return Buffer.from(bytes).toString('base64')
}

/**
 * Like `map`, but returns `items` itself if nothing changes, and leaves out items that become
 * undefined.
 */
function mapItems(items: readonly unknown[], change: Normaliser): readonly unknown[] {
  let changed: unknown[] | undefined
  for (let index = 0; index < items.length; index++) {
    const item = change(items[index])
    if (!changed) {
      if (item === items[index]) continue
      changed = items.slice(0, index)
    }
    if (item !== undefined) changed.push(item)
  }
  return changed ?? items
}

/** The same for the fields of an object. */
function mapValues(
  object: Readonly<Record<string, unknown>>,
  change: (value: unknown, name: string) => unknown,
): Readonly<Record<string, unknown>> {
  let changed: Record<string, unknown> | undefined
  for (const name in object) {
    const given = object[name]
    const value = change(given, name)
    if (!changed) {
      if (value === given && value !== undefined) continue
      changed = {}
      for (const earlier in object) {
        if (earlier === name) break
        set(changed, earlier, object[earlier])
      }
    }
    if (value !== undefined) set(changed, name, value)
  }
  return changed ?? object
}

/** Assigning to `__proto__` would change the prototype instead of adding a field. */
function set(object: Record<string, unknown>, name: string, value: unknown): void {
  if (name !== '__proto__') object[name] = value
}
