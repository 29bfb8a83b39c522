/**
 * Takes a JSON Schema apart at its references, so that each part can be used without the schema
 * around it. defaults.ts needs that to check a single branch of a union, and the OpenAPI document
 * needs it to list the parts as components. A *part* is the schema itself, or any schema nested in
 * it.
 *
 * Example: `{ items: { $ref: '#/$defs/Line' }, $defs: { Line: { type: 'string' } } }` becomes two
 * schemas. If the new references are `root` and `part0`, then `root` is
 * `{ items: { $ref: 'part0' } }`, and `part0` is `{ type: 'string' }`.
 */
import { Pointer } from 'typebox/value'
import { type Fields, mapSubschemas } from '../../../../protocol/schemas/checkable.ts'
import { isObject } from '../../../../protocol/schemas/is-object.ts'

/**
 * The keywords that name, hold or point to parts, and the draft. Copies lose them, and get a new
 * `$ref`.
 */
const PLACE_KEYWORDS = ['$schema', '$id', '$anchor', '$defs', 'definitions', '$ref']

/** How the caller of `splitSchema` names and changes the parts. */
export interface Splitting {
  /** The new reference to the whole schema. */
  readonly root: string
  /**
   * Returns a new reference for a part.
   * @param name the end of the old reference, such as `Line` for `#/$defs/Line`, if there is one
   */
  refer(name: string | undefined): string
  /** Returns a schema that takes the place of a part. Its references are resolved within itself. */
  replace?(part: Fields): Fields | undefined
  /** Changes the copy of each part, after the parts that are nested in it. */
  finish?(part: Fields): Fields
}

/** A part, with the schemas around it, outermost first. */
type SchemaPath = readonly Fields[]

/**
 * Returns copies of the whole schema and of each part that it refers to, by their new references. A
 * part gets one reference, however often it is referred to. A `$ref` that leads nowhere is dropped.
 */
export function splitSchema(schema: object, how: Splitting): Map<string, object> {
  const parts = new Map<string, object>()
  const references = new Map<object, string>()
  const add = (place: SchemaPath, reference: string): string => {
    // The reference is known before the part is copied, so a recursive schema finds it and the
    // copying ends. The empty placeholder keeps a part ahead of the parts that it refers to.
    references.set(place.at(-1)!, reference)
    parts.set(reference, {}).set(reference, copy(place))
    return reference
  }
  const copy = (place: SchemaPath): object => {
    const part = place.at(-1)!
    const replaced = how.replace?.(part)
    if (replaced !== undefined) {
      if (references.has(part)) references.set(replaced, references.get(part)!)
      return copy([replaced])
    }
    // Descriptors keep the fields that are not enumerable, such as TypeBox's own marks.
    const fields: PropertyDescriptorMap = Object.getOwnPropertyDescriptors(part)
    for (const keyword of PLACE_KEYWORDS) delete fields[keyword]
    const target = typeof part.$ref === 'string' ? resolve(part.$ref, place) : undefined
    if (target !== undefined) {
      const name = /[^/#]+$/.exec(part.$ref as string)?.[0]
      const value = references.get(target.at(-1)!) ?? add(target, how.refer(name))
      fields.$ref = { value, enumerable: true }
    }
    const bare = Object.defineProperties({}, fields)
    const copied = mapSubschemas(bare, (inner) => copy([...place, inner as Fields])) as Fields
    return how.finish?.(copied) ?? copied
  }
  add([schema as Fields], how.root)
  return parts
}

/**
 * Finds the target of a reference `ID#FRAGMENT` that stands in the last part of `place`.
 *
 * The id chooses a *resource*. Without an id, that is the nearest enclosing part with an `$id`, or
 * else the whole schema. With an id, it is the nearest part whose `$id` ends in that id, so
 * `line.json` finds `https://example.com/line.json`. Nothing is fetched.
 *
 * The fragment chooses a part of the resource: `#/$defs/Line` is a JSON Pointer, and `#line` names
 * an `$anchor`. No fragment means the whole resource.
 */
function resolve(reference: string, place: SchemaPath): SchemaPath | undefined {
  const [id = '', fragment = ''] = reference.split('#')
  const outwards = place.map((_, index) => place.slice(0, place.length - index))
  const hasId = ({ $id }: Fields) => typeof $id === 'string' && `/${$id}`.endsWith(`/${id}`)
  const resources =
    id === ''
      ? outwards.filter((each) => each.length === 1 || typeof each.at(-1)!.$id === 'string')
      : outwards.map((each) => search(each, hasId))
  const resource = resources.find((each) => each !== undefined)
  if (resource === undefined || fragment === '') return resource
  if (!fragment.startsWith('/')) return search(resource, ({ $anchor }) => $anchor === fragment)
  const found = Pointer.Get(resource.at(-1), decodeURIComponent(fragment))
  return isObject(found) ? [...resource, found] : undefined
}

/** The first wanted part, depth first, in the last part of `place` or nested in it. */
function search(place: SchemaPath, isWanted: (part: Fields) => boolean): SchemaPath | undefined {
  if (isWanted(place.at(-1)!)) return place
  let found: SchemaPath | undefined
  mapSubschemas(place.at(-1)!, (inner) => {
    found ??= search([...place, inner as Fields], isWanted)
    return inner
  })
  return found
}
