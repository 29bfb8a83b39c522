/** Applies the defaults of a JSON Schema. TypeBox applies only those of schemas that `Type` has made. */
import { Check } from 'typebox/schema'
import type { Fields } from '../../../../protocol/checkable.ts'
import { isObject } from '../../../../protocol/is-object.ts'
import { isStandard, validate } from '../../../../protocol/standard-schema.ts'
import { isPlain } from '../../store/data.ts'
import { splitSchema } from './references.ts'

const ROOT = 'root'

/** Returns a function that completes a value, and leaves the given one unchanged. Undefined if there are no defaults. */
export function defaultsOf(schema: object): ((value: unknown) => unknown) | undefined {
  if (!isObject(schema)) return undefined
  let [count, hasDefaults] = [0, false]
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
      // A default may contain itself without end, or a check may throw. The check of the value then decides.
      return value
    }
  }
}

class Filler {
  readonly #parts: Record<string, object>

  constructor(parts: Record<string, object>) {
    this.#parts = parts
  }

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

  #items({ prefixItems, items, additionalItems }: Fields, given: unknown[]): unknown[] {
    const [first, rest] = Array.isArray(items) ? [items, additionalItems] : [prefixItems, items]
    return given.map((item, index) => this.fill(listOf(first)[index] ?? rest, item))
  }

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

  /** A value that fits a branch as it is must not become one of another branch. */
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

/** A Date or a Map has no fields to complete. */
function isRecord(value: unknown): value is Fields {
  return isObject(value) && isPlain(value)
}
