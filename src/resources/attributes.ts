/** Attributes of agents: parsing, comparing, looking up. */
import { ok } from '../../protocol/result.ts'
import type { Attribute } from '../../protocol/v1/resources.ts'
import { refuse, splitEntries } from './entries.ts'
import type { Checked } from './fault.ts'
import { equalRanges } from './ranges.ts'
import { equalScalars } from './scalar.ts'
import { equalSets } from './sets.ts'
import { formatValue, parseValue } from './value-text.ts'

/**
 * Parses `--attributes`: `rack:r7;zone:b;ports:[1-5]`, items separated by semicolons or line
 * breaks. Only the first colon of an item counts, and spaces inside a value stay: `site:Bad
 * Homburg`.
 */
export function parseAttributes(text: string): Checked<Attribute[]> {
  const attributes: Attribute[] = []
  for (const item of splitEntries(text)) {
    const colon = item.indexOf(':')
    const name = item.slice(0, Math.max(colon, 0)).trim()
    const amount = item.slice(colon + 1).trim()
    if (name === '' || amount === '') {
      return refuse(item, 'must be NAME:VALUE, as in rack:r7')
    }
    const value = parseValue(amount)
    if (!value.ok) return refuse(item, value.error)
    if (value.value.type === 'SET') return refuse(item, 'must not be a set')
    attributes.push({ name, ...value.value })
  }
  return ok(attributes)
}

/** `rack:r7;zone:b` */
export function formatAttributes(attributes: readonly Attribute[]): string {
  return attributes.map((attribute) => `${attribute.name}:${formatValue(attribute)}`).join(';')
}

/** Whether both have the same items, in any order. */
export function equalAttributes(left: readonly Attribute[], right: readonly Attribute[]): boolean {
  return left.length === right.length && containsAll(left, right) && containsAll(right, left)
}

/** In the format of Mesos' v0 JSON: scalars as numbers, everything else as text. */
export function attributesToV0(attributes: readonly Attribute[]): Record<string, number | string> {
  return Object.fromEntries(
    attributes.map((attribute) => [
      attribute.name,
      attribute.type === 'SCALAR' ? Number(formatValue(attribute)) : formatValue(attribute),
    ]),
  )
}

function containsAll(outer: readonly Attribute[], inner: readonly Attribute[]): boolean {
  return inner.every((wanted) => outer.some((attribute) => equalAttribute(attribute, wanted)))
}

function equalAttribute(a: Attribute, b: Attribute): boolean {
  return (
    a.name === b.name &&
    a.type === b.type &&
    a.text?.value === b.text?.value &&
    equalScalars(a.scalar?.value ?? 0, b.scalar?.value ?? 0) &&
    equalRanges(a.ranges?.range ?? [], b.ranges?.range ?? []) &&
    equalSets(a.set?.item ?? [], b.set?.item ?? [])
  )
}
