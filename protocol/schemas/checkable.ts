/** Makes a schema as people write it into one that TypeBox checks in full, or says that this is impossible. */
import type { TSchema } from 'typebox'
import { asTypeBox, isStandard, propsOf, validate } from './standard-schema.ts'

/** The keywords of JSON Schema that hold a schema or a list of them, and those that hold a map. */
const PART_KEYWORDS = new Set([
  ...['items', 'prefixItems', 'additionalItems', 'unevaluatedItems', 'contains', 'contentSchema'],
  ...['additionalProperties', 'unevaluatedProperties', 'propertyNames'],
  ...['allOf', 'anyOf', 'oneOf', 'not', 'if', 'then', 'else'],
])
const MAP_KEYWORDS = new Set([
  ...['properties', 'patternProperties', 'dependentSchemas', '$defs', 'definitions'],
])
/** The other keywords that limit a value. */
const LIMITS =
  /^(type|enum|const|required|format|pattern|multipleOf|uniqueItems|dependen\w+|\$\w*[rR]ef|(exclusive)?[mM](in|ax)(imum|Length|Items|Properties|Contains))$/
/** Those that only describe it. */
const NOTES =
  /^(title|description|default|examples?|deprecated|nullable|readOnly|writeOnly|content(Encoding|MediaType)|(\$|x-).*)$/

export type Fields = Record<string, unknown>

const converted = new WeakMap<object, object>()
/** The results with a part that nothing checks. */
const unchecked = new WeakSet<object>()

/**
 * JSON Schema ignores what it does not know. This returns a schema in which the parts from other libraries, and
 * fields without an object around them, are checked too. It warns of a part for which that is impossible.
 * @param name of the message or document
 */
export function checkable(name: string, schema: TSchema): TSchema {
  if (Object(schema) !== schema) return schema
  let result = converted.get(schema)
  if (result === undefined) {
    result = convert(name, schema as Fields)
    converted.set(schema, result).set(result, result)
  }
  return result
}

/** @param schema a result of `checkable` */
export function isFullyChecked(schema: TSchema): boolean {
  return !unchecked.has(schema)
}

/** Calls `change` for each schema directly inside this one. Returns a copy if one of them changes. */
export function mapSubschemas(schema: object, change: (part: object) => object): object {
  return mapParts(schema, (field, key) => {
    if (MAP_KEYWORDS.has(key)) return mapParts(field, change)
    if (!PART_KEYWORDS.has(key)) return field
    return Array.isArray(field) ? mapParts(field, change) : change(field)
  })
}

function convert(name: string, schema: Fields): object {
  if (isStandard(schema)) {
    // Valibot marks its asynchronous schemas.
    if (schema.async === true || isAsync(propsOf(schema).validate)) warnOfAsync(name)
    return asTypeBox(schema)
  }
  const isBare = hasBareField(schema)
  if (isForeign(schema) || (isBare ? !Object.values(schema).every(isSchema) : isUnknown(schema))) {
    console.warn(
      `warning: a part of the schema of ${name} is not fully checked. Write the whole schema with Type, or with one library that implements Standard Schema, such as Zod from 3.24 on.`,
    )
    unchecked.add(schema)
    return schema
  }
  let isChecked = true
  const ofPart = (part: object) => {
    const result = checkable(name, part)
    isChecked &&= isFullyChecked(result)
    return result
  }
  const result = isBare
    ? { type: 'object', properties: mapParts(schema, ofPart), required: requiredOf(schema) }
    : withoutAsync(name, mapSubschemas(schema, ofPart))
  if (!isChecked) unchecked.add(result)
  return result
}

/** TypeBox would take the promise of a refinement for `true`. */
function withoutAsync(name: string, schema: object): object {
  const refinements = (schema as Fields)['~refine'] as Array<{ check: unknown }> | undefined
  if (!refinements?.some(({ check }) => isAsync(check))) return schema
  warnOfAsync(name)
  const value = [{ check: () => false, error: () => 'its schema is asynchronous' }]
  const fields: PropertyDescriptorMap = Object.getOwnPropertyDescriptors(schema)
  return Object.defineProperties({}, { ...fields, '~refine': { ...fields['~refine'], value } })
}

function isAsync(check: unknown): boolean {
  return Object.prototype.toString.call(check) === '[object AsyncFunction]'
}

function warnOfAsync(name: string): void {
  console.warn(
    `warning: a check in the schema of ${name} is asynchronous, so it refuses each value. A turn cannot wait: do that check in an invoked promise.`,
  )
}

function requiredOf(fields: Fields): string[] {
  return Object.keys(fields).filter((key) => !isOptional(fields[key] as object))
}

/** As in `{ cents: 'number' }`: it means to limit the value, but JSON Schema knows none of its keywords. */
function isUnknown(schema: Fields): boolean {
  if ('~kind' in schema || '~unsafe' in schema || '~refine' in schema) return false
  const keys = Object.keys(schema).filter((key) => !NOTES.test(key) || LIMITS.test(key))
  const isKnown = (key: string) =>
    LIMITS.test(key) || PART_KEYWORDS.has(key) || MAP_KEYWORDS.has(key)
  return keys.length > 0 && !keys.some(isKnown)
}

/** Copies the object or array only if a part changes. A copy keeps the hidden properties of TypeBox. */
function mapParts(whole: object, change: (part: object, key: string) => object): object {
  let copy: PropertyDescriptorMap | undefined
  for (const key in whole) {
    const part = (whole as Fields)[key]
    const value = Object(part) === part ? change(part as object, key) : part
    if (Object.is(value, part)) continue
    copy ??= Object.getOwnPropertyDescriptors(whole)
    copy[key] = { ...copy[key], value }
  }
  return copy ? Object.defineProperties(Array.isArray(whole) ? [] : {}, copy) : whole
}

/** As in `{ cents: Type.Number() }`. */
function hasBareField(schema: Fields): boolean {
  if (typeof schema.type === 'string' || '~kind' in schema) return false
  return Object.keys(schema).some(
    (key) => !MAP_KEYWORDS.has(key) && !PART_KEYWORDS.has(key) && isSchema(schema[key]),
  )
}

function isOptional(schema: object): boolean {
  return '~optional' in schema || (isStandard(schema) && validate('', schema, undefined).ok)
}

function isSchema(value: unknown): boolean {
  return Object(value) === value && ('~kind' in (value as object) || isForeign(value as Fields))
}

/** `Type.Optional` copies a schema without its methods. Zod then keeps `_zod`, and a function its `length`. */
function isForeign(schema: Fields): boolean {
  if ('~kind' in schema || '~refine' in schema) return false
  const method = schema.validate ?? schema.parse ?? schema.decode
  if (typeof schema === 'function' || typeof method === 'function') return true
  return '~standard' in schema || '_zod' in schema || ('~optional' in schema && 'length' in schema)
}
