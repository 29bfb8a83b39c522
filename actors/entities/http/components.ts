/**
 * Collects the schemas of an OpenAPI document. A *component* is a named schema under
 * `#/components/schemas/`. A *part* is a piece of a schema that `$ref` refers to, such as an entry
 * of `$defs`.
 *
 * Generators of clients follow only references to whole components. So each part becomes a
 * component of its own, and is rewritten in JSON Schema 2020-12, which OpenAPI 3.1 uses.
 */
import { isDeepStrictEqual } from 'node:util'
import type { Fields } from '../../../protocol/schemas/checkable.ts'
import { isStandard, jsonSchemaOf } from '../../../protocol/schemas/standard-schema.ts'
import { splitSchema } from '../define/schemas/references.ts'

const PREFIX = '#/components/schemas/'
const JSON_TYPES = ['null', 'boolean', 'integer', 'number', 'string', 'array', 'object']

export class Components {
  /** The components by reference, such as `#/components/schemas/Address`. */
  readonly #schemas = new Map<string, object>()

  /** The components by name, as the document lists them. */
  get schemas(): object {
    return Object.fromEntries([...this.#schemas].map(([ref, each]) => [nameOf(ref), each]))
  }

  /**
   * Adds a schema of any library, and returns the reference to that schema.
   *
   * Named parts keep their names, so that schemas can share them. But if any of those names already
   * stands for a different schema, all parts of the new schema get its name as a prefix. Example:
   * `orders.create` and `users.create` each have a part `Address`. If the two parts are equal,
   * there is one component `Address`. Otherwise the second is `users.create.Address`.
   * @param getsDefaults the receiver fills in the schema's defaults, so a sender may leave those
   *   fields out
   */
  add(name: string, schema: object, getsDefaults = false): { readonly $ref: string } {
    const finish = (part: Fields) =>
      inDraft2020(asJson(getsDefaults ? withOptionalDefaults(part) : part))
    const root = unique(name, (ref) => this.#schemas.has(ref))
    let parts = this.#split(schema, root, true, finish)
    const differs = ([ref, part]: [string, object]) =>
      !isDeepStrictEqual(this.#schemas.get(ref) ?? part, part)
    if ([...parts].some(differs)) parts = this.#split(schema, root, false, finish)
    for (const [ref, part] of parts) this.#schemas.set(ref, part)
    return { $ref: root }
  }

  /**
   * Splits a schema into components, by reference, without adding them.
   * @param mayShare named parts keep their names, even if a component has such a name already
   */
  #split(
    schema: object,
    root: string,
    mayShare: boolean,
    finish: (part: Fields) => Fields,
  ): Map<string, object> {
    const own = new Set([root])
    const isTaken = (ref: string) => own.has(ref) || (!mayShare && this.#schemas.has(ref))
    return splitSchema(schema, {
      root,
      refer(name = '') {
        // Zod and ArkType number the parts that have no name, as in `__schema0`. Such a name means
        // something else in each schema, so it always gets the prefix.
        const isShared = mayShare && !/^(__schema\d+|intersection\d+|union\d+|\d*)$/.test(name)
        const wanted = isShared ? name : `${nameOf(root)}.${name.replace(/^_+/, '') || 'part'}`
        const ref = unique(wanted, isTaken)
        own.add(ref)
        return ref
      },
      // A Standard Schema, such as one of Zod, is replaced by its JSON Schema. Zod marks that
      // result as a Standard Schema too, and the copy removes the mark.
      replace: (part) => (isStandard(part) ? { ...jsonSchemaOf(part) } : undefined),
      finish,
    })
  }
}

function nameOf(ref: string): string {
  return ref.slice(PREFIX.length)
}

/**
 * A free reference for a name: `Order`, or else `Order2`, `Order3` and so on. Characters that
 * OpenAPI does not allow in a name become `_`.
 */
function unique(wanted: string, isTaken: (ref: string) => boolean): string {
  const ref = PREFIX + wanted.replaceAll(/[^\w.-]/g, '_')
  for (let number = 1; ; number++) {
    const numbered = number === 1 ? ref : `${ref}${number}`
    if (!isTaken(numbered)) return numbered
  }
}

/** Takes the fields that have a default off the list of required fields. */
function withOptionalDefaults(part: Fields): Fields {
  if (!Array.isArray(part.required)) return part
  const properties = (part.properties ?? {}) as Record<string, Fields | undefined>
  const required = part.required.filter((name) => properties[name]?.default === undefined)
  return { ...part, required: required.length > 0 ? required : undefined }
}

/** A copy with only JSON values: the limit `10n` becomes 10, and a RegExp becomes its pattern. */
function asJson(part: Fields): Fields {
  const replace = (_key: string, value: unknown) =>
    typeof value === 'bigint' ? Number(value) : value instanceof RegExp ? value.source : value
  return JSON.parse(JSON.stringify(part, replace))
}

/**
 * Rewrites one schema, without its children, in draft 2020-12. TypeBox's `Type` and older schemas
 * use keywords of earlier drafts, and types that JSON lacks.
 */
function inDraft2020({ id: _, additionalItems, ...part }: Fields): Fields {
  // A tuple: `items: [A, B], additionalItems: C` becomes `prefixItems: [A, B], items: C`.
  if (Array.isArray(part.items)) {
    if (part.items.length > 0) part.prefixItems = part.items
    if (additionalItems === undefined) delete part.items
    else part.items = additionalItems
  }
  // Many generators know `maxItems`, but not a schema that is `false`. So a pair with `items:
  // false` gets `maxItems: 2`.
  if (part.items === false) {
    delete part.items
    part.maxItems ??= (part.prefixItems as unknown[] | undefined)?.length ?? 0
  }
  // Draft 4 writes "above 0" as `minimum: 0, exclusiveMinimum: true`, and draft 2020-12 writes it
  // as `exclusiveMinimum: 0`.
  for (const [flag, bound] of Object.entries({
    exclusiveMinimum: 'minimum',
    exclusiveMaximum: 'maximum',
  })) {
    if (typeof part[flag] !== 'boolean') continue
    if (part[flag] && bound in part) part[flag] = part[bound]
    else delete part[flag]
  }
  // A record with any keys has a single pattern that matches everything. `additionalProperties`
  // says the same, and is the usual way to describe a map.
  const { '^.*$': entry, ...patterns } = (part.patternProperties ?? {}) as Fields
  if (entry !== undefined && Object.keys(patterns).length === 0 && part.properties === undefined) {
    delete part.patternProperties
    part.additionalProperties = entry
  }
  if (![part.type ?? []].flat().every((type) => JSON_TYPES.includes(type as string))) {
    // JSON lacks this type. An answer has a bigint as a string, and `undefined` as null. Any other
    // such type becomes `{}`, which allows every value.
    const { type, description } = part
    if (type === 'bigint')
      return { type: 'string', ...(description !== undefined && { description }) }
    return type === 'undefined' || type === 'void' ? { type: 'null' } : {}
  }
  return part
}
