/** Finds the fields that an import leaves out, so that none is lost in silence. */

/**
 * What becomes of a field:
 * - true: it is converted, or describes only the past
 * - a text: it is left out, with this advice, unless it is empty
 * - a value and a text: the same, unless it has this usual value
 * - a table: of its fields, also in each entry of a list
 */
export type Fate = true | string | readonly [usual: unknown, advice: string] | Fates
export interface Fates {
  readonly [field: string]: Fate
}

/** A sentence for each field that is left out. */
export function unconverted(given: unknown, fates: Fates): string[] {
  return [...new Set(notesOf(given, fates, ''))]
}

function notesOf(given: unknown, fates: Fates, path: string): string[] {
  if (Array.isArray(given)) return given.flatMap((each) => notesOf(each, fates, path))
  if (typeof given !== 'object' || given === null) return []
  return Object.entries(given).flatMap(([name, value]) => {
    const fate = Object.hasOwn(fates, name) ? fates[name] : 'it has no counterpart'
    if (fate === undefined || fate === true) return []
    const place = path + name
    if (typeof fate === 'string')
      return isEmpty(value) ? [] : [`${place} is not converted: ${fate}`]
    if (!isPair(fate)) return notesOf(value, fate, `${place}.`)
    const [usual, advice] = fate
    const isUsual = [null, ''].includes(value) || JSON.stringify(value) === JSON.stringify(usual)
    return isUsual ? [] : [`${place} is not converted: ${advice}`]
  })
}

function isPair(fate: Fates | readonly [unknown, string]): fate is readonly [unknown, string] {
  return Array.isArray(fate)
}

/** Answers of the APIs contain unused fields, too. */
function isEmpty(value: unknown): boolean {
  if (typeof value === 'object' && value !== null) return Object.values(value).every(isEmpty)
  return value === undefined || !value
}
