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
export function asTypeBox(schema: StandardSchema): TUnsafe<unknown> {
  const wrapper = Type.Refine(Type.Unsafe({}), (value) => validate('', schema, value).ok)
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
const sound = new WeakSet<object>()

/** JSON Schema ignores what it does not know. This finds the parts of a schema that would check nothing. */
export function ignoredPartOf(schema: unknown): string | undefined {
  if (Object(schema) !== schema || sound.has(schema as object)) return undefined
  const fields = schema as Record<string, unknown>
  if (isForeign(fields))
    return 'write the whole schema with Type, or with one library that implements Standard Schema, such as Zod from 3.24 on'
  for (const key in fields) {
    const field = fields[key]
    if (Object(field) !== field) continue
    if (MAP_KEYWORDS.has(key) || PART_KEYWORDS.has(key)) {
      const parts = MAP_KEYWORDS.has(key) || Array.isArray(field) ? Object.values(field!) : [field]
      for (const part of parts) {
        const problem = ignoredPartOf(part)
        if (problem !== undefined) return problem
      }
    } else if (typeof fields.type !== 'string' && !('~kind' in fields) && isSchema(field!))
      return `wrap its fields, as in z.object({ ${key}: ... }) or Type.Object({ ${key}: ... })`
  }
  sound.add(fields)
  return undefined
}

function isSchema(value: object): boolean {
  return '~kind' in value || isForeign(value as Record<string, unknown>)
}

/** `Type.Optional` copies a schema without its methods. Zod then keeps `_zod`, and a function its `length`. */
function isForeign(schema: Record<string, unknown>): boolean {
  if ('~kind' in schema || '~refine' in schema) return false
  const method = schema.validate ?? schema.parse ?? schema.decode
  if (typeof schema === 'function' || typeof method === 'function') return true
  return '~standard' in schema || '_zod' in schema || ('~optional' in schema && 'length' in schema)
}
