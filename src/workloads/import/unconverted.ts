/** Finds the fields that an import leaves out, so that none is lost silently. */

/**
 * What becomes of a field:
 * - true: it is converted, or describes only the past
 * - a text: it is left out, with this advice, unless it is empty
 * - a value and a text: the same, unless it has this usual value
 * - a table: of its fields, also in each entry of a list
 */
type FieldMapping = true | string | readonly [usual: unknown, advice: string] | FieldMappings
export interface FieldMappings {
  readonly [field: string]: FieldMapping
}

/** A sentence for each field that is left out. */
export function unconvertedNotes(given: unknown, mappings: FieldMappings): string[] {
  return [...new Set(notesOf(given, mappings, ''))]
}

function notesOf(given: unknown, mappings: FieldMappings, path: string): string[] {
  if (Array.isArray(given)) return given.flatMap((each) => notesOf(each, mappings, path))
  if (typeof given !== 'object' || given === null) return []
  return Object.entries(given).flatMap(([name, value]) => {
    const mapping = Object.hasOwn(mappings, name) ? mappings[name] : 'it has no counterpart'
    if (mapping === undefined || mapping === true) return []
    const place = path + name
    if (typeof mapping === 'string')
      return isEmpty(value) ? [] : [`${place} is not converted: ${mapping}`]
    if (!isPair(mapping)) return notesOf(value, mapping, `${place}.`)
    const [usual, advice] = mapping
    const isUsual = [null, ''].includes(value) || JSON.stringify(value) === JSON.stringify(usual)
    return isUsual ? [] : [`${place} is not converted: ${advice}`]
  })
}

function isPair(
  mapping: FieldMappings | readonly [unknown, string],
): mapping is readonly [unknown, string] {
  return Array.isArray(mapping)
}

/** Answers of the APIs contain unused fields, too. */
function isEmpty(value: unknown): boolean {
  if (typeof value === 'object' && value !== null) return Object.values(value).every(isEmpty)
  return value === undefined || !value
}
