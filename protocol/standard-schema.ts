/** Schemas of other libraries, such as Zod, Valibot and ArkType. See https://standardschema.dev. */
import Type, { type Static, type TSchema, type TUnsafe } from 'typebox'
import { err, ok, type Result } from './result.ts'

export interface StandardSchema<Input = unknown, Output = Input> {
  readonly '~standard': {
    readonly version: 1
    readonly vendor: string
    readonly validate: (value: unknown) => Validation<Output> | Promise<Validation<Output>>
    readonly types?: { readonly input: Input; readonly output: Output } | undefined
  }
}

type Validation<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly Issue[] }

interface Issue {
  readonly message: string
  readonly path?: ReadonlyArray<PropertyKey | { readonly key: PropertyKey }> | undefined
}

/** What a sender passes to a schema of any library. */
export type InputOf<Schema extends TSchema> = Schema extends StandardSchema
  ? NonNullable<Schema['~standard']['types']>['input']
  : Static<Schema>

/** What a receiver gets from it, after its defaults and transforms. */
export type OutputOf<Schema extends TSchema> = Schema extends StandardSchema
  ? NonNullable<Schema['~standard']['types']>['output']
  : Static<Schema>

/** An issue may quote the value, which the sender chooses. */
const SENTENCE_LENGTH_MAX = 500

export function isStandard(schema: unknown): schema is StandardSchema {
  return typeof (schema as StandardSchema | undefined)?.['~standard']?.validate === 'function'
}

/** Returns the output of the schema, or a sentence that begins with `name`. It never throws. */
export function validate(
  name: string,
  schema: StandardSchema,
  value: unknown,
): Result<unknown, string> {
  try {
    const result = schema['~standard'].validate(value)
    if ('then' in result) {
      result.then(undefined, () => {})
      return err(`${name}: its schema is asynchronous or has thrown, and a turn cannot wait`)
    }
    if (!result.issues) return ok(result.value)
    const { message = 'is not valid', path = [] } = result.issues[0] ?? {}
    const keys = Array.from(path, (step) => String(typeof step === 'object' ? step.key : step))
    return err(`${[name, ...keys].join('.')}: ${message}`.slice(0, SENTENCE_LENGTH_MAX))
  } catch (error) {
    return err(`${name}: its schema has thrown: ${(error as Error)?.message}`)
  }
}

/** Wraps the schema, so that code which knows only TypeBox checks it too. */
function asTypeBox(schema: StandardSchema): TUnsafe<unknown> {
  const isValid = (value: unknown) => validate('', schema, value).ok
  const wrapper = Type.Refine(Type.Unsafe({}), isValid, () => 'does not match its schema')
  return Object.defineProperty(wrapper, '~standard', { value: schema['~standard'] })
}

/** With these options, a library describes the other fields beside one that JSON Schema lacks. */
const LENIENT: Readonly<Record<string, object>> = {
  zod: { unrepresentable: 'any' },
  valibot: { errorMode: 'ignore' },
  arktype: { fallback: ({ base }: { readonly base: object }) => base },
}

/** The JSON Schema 2020-12 of a schema's input. It is `{}` if the library cannot tell. */
export function jsonSchemaOf(schema: TSchema): object {
  if (!isStandard(schema)) return schema
  const { jsonSchema, vendor } = schema['~standard'] as {
    vendor: string
    jsonSchema?: { input(options: { target: string; libraryOptions: unknown }): object }
  }
  try {
    return jsonSchema?.input({ target: 'draft-2020-12', libraryOptions: LENIENT[vendor] }) ?? {}
  } catch {
    // JSON Schema cannot describe every type, such as a Date.
    return {}
  }
}

/** The keywords of JSON Schema that hold a schema or a list of them, and those that hold a map. */
const PART_KEYWORDS = new Set([
  ...['items', 'prefixItems', 'additionalItems', 'unevaluatedItems', 'contains', 'contentSchema'],
  ...['additionalProperties', 'unevaluatedProperties', 'propertyNames'],
  ...['allOf', 'anyOf', 'oneOf', 'not', 'if', 'then', 'else'],
])
const MAP_KEYWORDS = new Set(['properties', 'patternProperties', 'dependentSchemas', '$defs'])

type Fields = Record<string, unknown>

const converted = new WeakMap<object, object>()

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

function convert(name: string, schema: Fields): object {
  if (isStandard(schema)) return asTypeBox(schema)
  const isBare = hasBareField(schema)
  if (isForeign(schema) || (isBare && !Object.values(schema).every(isSchema))) {
    console.warn(
      `warning: a part of the schema of ${name} is not fully checked. Write the whole schema with Type, or with one library that implements Standard Schema, such as Zod from 3.24 on.`,
    )
    return schema
  }
  const ofPart = (part: object) => checkable(name, part)
  if (isBare) {
    const required = Object.keys(schema).filter((key) => !isOptional(schema[key] as object))
    return { type: 'object', properties: mapParts(schema, ofPart), required }
  }
  return mapParts(schema, (field, key) => {
    if (MAP_KEYWORDS.has(key)) return mapParts(field, ofPart)
    if (!PART_KEYWORDS.has(key)) return field
    return Array.isArray(field) ? mapParts(field, ofPart) : ofPart(field)
  })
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
