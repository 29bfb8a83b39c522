/**
 * Applies the defaults of a JSON Schema to an event or an input, before the value is checked.
 * TypeBox applies only the defaults of schemas that its own `Type` has made, and authors may bring
 * any JSON Schema.
 *
 * Example: with `{ properties: { count: { default: 1 } } }`, the value `{}` becomes `{ count: 1 }`.
 * Only `undefined` gets a default, so `{ count: null }` stays as it is.
 */
import { Check } from 'typebox/schema'
import type { Fields } from '../../../../protocol/schemas/checkable.ts'
import { isObject } from '../../../../protocol/schemas/is-object.ts'
import { isStandard, validate } from '../../../../protocol/schemas/standard-schema.ts'
import { isPlain } from '../../store/data.ts'
import { splitSchema } from './references.ts'

const ROOT = 'root'

/**
 * Returns a function that completes a value, and leaves the given value unchanged. Undefined if the
 * schema has no defaults. A part that is a Standard Schema, such as one from Zod, may hide a
 * default, and so counts as having one.
 */
export function defaultsOf(schema: object): ((value: unknown) => unknown) | undefined {
  if (!isObject(schema)) return undefined
  let count = 0
  let hasDefaults = false
  const parts = splitSchema(schema, {
    root: ROOT,
    refer: () => `part${count++}`,
    finish(part) {
      hasDefaults ||= 'default' in part || isStandard(part)
      return part
    },
  })
  if (!hasDefaults) return undefined
  const filler = new Filler(Object.fromEntries(parts))
  return (value) => {
    try {
      return filler.fill(parts.get(ROOT), value)
    } catch {
      // A recursive schema may add defaults without end, until the stack overflows, or a check may
      // throw. The value then stays as it was given, and the usual check accepts or refuses it.
      return value
    }
  }
}

class Filler {
  /** The targets of all `$ref`s, by reference (references.ts). */
  readonly #parts: Record<string, object>

  constructor(parts: Record<string, object>) {
    this.#parts = parts
  }

  /**
   * Completes a value from the outside in: first the schema's own default, then the defaults of
   * items or fields, then those of `allOf`, of unions, and of `then` or `else`. So
   * `{ default: {}, properties: { count: { default: 1 } } }` turns `undefined` into `{ count: 1 }`.
   */
  fill(schema: unknown, given: unknown): unknown {
    if (!isObject(schema)) return given
    let value = given === undefined ? defaultOf(schema) : given
    if (typeof schema.$ref === 'string') value = this.fill(this.#parts[schema.$ref], value)
    if (Array.isArray(value)) value = this.#items(schema, value)
    else if (isRecord(value)) value = this.#fields(schema, value)
    for (const part of listOf(schema.allOf)) value = this.fill(part, value)
    for (const union of [schema.anyOf, schema.oneOf]) value = this.#union(listOf(union), value)
    if (schema.if === undefined || value === undefined) return value
    return this.fill(this.#fits(schema.if, value) ? schema.then : schema.else, value)
  }

  /**
   * Completes the items that exist, and adds none. A tuple has two spellings: `prefixItems` with
   * `items`, or, in older drafts, a list in `items` with `additionalItems`.
   */
  #items({ prefixItems, items, additionalItems }: Fields, given: unknown[]): unknown[] {
    const [first, rest] = Array.isArray(items) ? [items, additionalItems] : [prefixItems, items]
    return given.map((item, index) => this.fill(listOf(first)[index] ?? rest, item))
  }

  /**
   * Completes the given fields and the missing ones. A field's schema comes from `properties`, else
   * from the first matching pattern, else from `additionalProperties`.
   */
  #fields(schema: Fields, given: Fields): Fields {
    const properties = new Map(Object.entries(schema.properties ?? {}))
    const patterns = Object.entries(schema.patternProperties ?? {})
    const fields = new Map(Object.entries(given))
    for (const key of new Set([...fields.keys(), ...properties.keys()])) {
      const matching = patterns.find(([pattern]) => new RegExp(pattern, 'u').test(key))?.[1]
      const part = properties.get(key) ?? matching ?? schema.additionalProperties
      const value = this.fill(part, fields.get(key))
      if (value !== undefined) fields.set(key, value)
    }
    return Object.fromEntries(fields)
  }

  /**
   * Completes a value by one branch of `anyOf` or `oneOf`. A branch that the value already fits
   * wins, so that defaults cannot turn the value into a value of another branch. Otherwise the
   * first branch wins that the value fits once it is completed.
   *
   * Example: the first branch requires `card`, with the default `'main'`, and the second requires
   * `iban`. `{ iban }` fits the second branch, and gets no card. `{}` becomes `{ card: 'main' }`.
   */
  #union(branches: readonly unknown[], given: unknown): unknown {
    const own = given === undefined ? undefined : branches.find((each) => this.#fits(each, given))
    if (own !== undefined) return this.fill(own, given)
    for (const branch of branches) {
      const value = this.fill(branch, given)
      if (value !== undefined && this.#fits(branch, value)) return value
    }
    return given
  }

  #fits(schema: unknown, value: unknown): boolean {
    return Check(this.#parts, schema as object, value)
  }
}

/**
 * A Standard Schema shows its default only as the result for `undefined`. A JSON Schema's default
 * is copied, so that an entity which changes the value does not change the schema.
 */
function defaultOf(schema: Fields): unknown {
  if (isStandard(schema)) {
    const result = validate('', schema, undefined)
    return result.ok ? result.value : undefined
  }
  return typeof schema.default === 'function' ? schema.default() : structuredClone(schema.default)
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : []
}

/** Only a plain object has fields to complete. A Date or a Map stays as it is. */
function isRecord(value: unknown): value is Fields {
  return isObject(value) && isPlain(value)
}
