/** The schemas of an OpenAPI document. Generators of clients follow only references to whole components. */
import { isDeepStrictEqual } from 'node:util'
import type { Fields } from '../../../protocol/checkable.ts'
import { isStandard, jsonSchemaOf } from '../../../protocol/standard-schema.ts'
import { splitSchema } from '../define/schemas/references.ts'

const PREFIX = '#/components/schemas/'
const JSON_TYPES = ['null', 'boolean', 'integer', 'number', 'string', 'array', 'object']

export class Components {
  readonly #schemas = new Map<string, object>()

  get schemas(): object {
    return Object.fromEntries([...this.#schemas].map(([ref, each]) => [nameOf(ref), each]))
  }

  /**
   * Adds a schema of any library. Its named parts keep their names, unless one of those means something else here.
   * @param getsDefaults the receiver applies its defaults, so a sender may leave those fields out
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
        // Zod and ArkType number the parts that have no name.
        const isShared = mayShare && !/^(__schema\d+|intersection\d+|union\d+|\d*)$/.test(name)
        const wanted = isShared ? name : `${nameOf(root)}.${name.replace(/^_+/, '') || 'part'}`
        const ref = unique(wanted, isTaken)
        own.add(ref)
        return ref
      },
      // A copy, because Zod marks its JSON Schema as a Standard Schema too.
      replace: (part) => (isStandard(part) ? { ...jsonSchemaOf(part) } : undefined),
      finish,
    })
  }
}

function nameOf(ref: string): string {
  return ref.slice(PREFIX.length)
}

function unique(wanted: string, isTaken: (ref: string) => boolean): string {
  const ref = PREFIX + wanted.replaceAll(/[^\w.-]/g, '_')
  for (let number = 1; ; number++) {
    const numbered = number === 1 ? ref : `${ref}${number}`
    if (!isTaken(numbered)) return numbered
  }
}

function withOptionalDefaults(part: Fields): Fields {
  if (!Array.isArray(part.required)) return part
  const properties = (part.properties ?? {}) as Record<string, Fields | undefined>
  const required = part.required.filter((name) => properties[name]?.default === undefined)
  return { ...part, required: required.length > 0 ? required : undefined }
}

function asJson(part: Fields): Fields {
  const replace = (_key: string, value: unknown) =>
    typeof value === 'bigint' ? Number(value) : value instanceof RegExp ? value.source : value
  return JSON.parse(JSON.stringify(part, replace))
}

/** `Type` and older schemas use earlier drafts, and types that JSON lacks. */
function inDraft2020({ id: _, additionalItems, ...part }: Fields): Fields {
  if (Array.isArray(part.items)) {
    if (part.items.length > 0) part.prefixItems = part.items
    if (additionalItems === undefined) delete part.items
    else part.items = additionalItems
  }
  // Many generators know `maxItems`, but not a schema that is `false`.
  if (part.items === false) {
    delete part.items
    part.maxItems ??= (part.prefixItems as unknown[] | undefined)?.length ?? 0
  }
  for (const [flag, bound] of Object.entries({
    exclusiveMinimum: 'minimum',
    exclusiveMaximum: 'maximum',
  })) {
    if (typeof part[flag] !== 'boolean') continue
    if (part[flag] && bound in part) part[flag] = part[bound]
    else delete part[flag]
  }
  const { '^.*$': entry, ...patterns } = (part.patternProperties ?? {}) as Fields
  if (entry !== undefined && Object.keys(patterns).length === 0 && part.properties === undefined) {
    delete part.patternProperties
    part.additionalProperties = entry
  }
  if (![part.type ?? []].flat().every((type) => JSON_TYPES.includes(type as string))) {
    // A value of another type has no JSON, except a bigint, which an answer has as a string.
    const { type, description } = part
    if (type === 'bigint')
      return { type: 'string', ...(description !== undefined && { description }) }
    return type === 'undefined' || type === 'void' ? { type: 'null' } : {}
  }
  return part
}
