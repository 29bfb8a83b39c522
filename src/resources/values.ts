/**
 * Arithmetic on resource values of any type. Both sides have the same identity, or at least the
 * same name and type. Results keep the identity of the left side.
 */
import type { Resource, ValueRange } from '../../protocol/v1/resources.ts'
import {
  containsRanges,
  countRanges,
  equalRanges,
  type RangeList,
  subtractRanges,
  unionRanges,
} from './ranges.ts'
import { addScalars, equalScalars, fromMillis, toMillis } from './scalar.ts'
import { containsSet, equalSets, type ItemList, subtractSets, unionSets } from './sets.ts'

/** The scalar of a resource, 0 if it has none. */
export function scalarOf(resource: Resource): number {
  return resource.scalar?.value ?? 0
}

export function rangesOf(resource: Resource): RangeList {
  return resource.ranges?.range ?? []
}

export function itemsOf(resource: Resource): ItemList {
  return resource.set?.item ?? []
}

export function isEmptyValue(resource: Resource): boolean {
  switch (resource.type) {
    case 'SCALAR':
      return toMillis(scalarOf(resource)) === 0
    case 'RANGES':
      return rangesOf(resource).length === 0
    default:
      return itemsOf(resource).length === 0
  }
}

export function addValues(left: Resource, right: Resource): Resource {
  switch (left.type) {
    case 'SCALAR':
      return withScalar(left, addScalars(scalarOf(left), scalarOf(right)))
    case 'RANGES':
      return withRanges(left, unionRanges(rangesOf(left), rangesOf(right)))
    default:
      return withItems(left, unionSets(itemsOf(left), itemsOf(right)))
  }
}

/**
 * The sum of this many equal values. Ranges and sets do not change, because they contain no item
 * twice.
 */
export function multiplyValue(resource: Resource, count: number): Resource {
  if (resource.type !== 'SCALAR') return resource
  return withScalar(resource, fromMillis(toMillis(scalarOf(resource)) * count))
}

/** The rest of `left`; undefined if it is empty or would be negative. */
export function subtractValues(left: Resource, right: Resource): Resource | undefined {
  switch (left.type) {
    case 'SCALAR': {
      const millis = toMillis(scalarOf(left)) - toMillis(scalarOf(right))
      return millis > 0 ? withScalar(left, fromMillis(millis)) : undefined
    }
    case 'RANGES': {
      const rest = subtractRanges(rangesOf(left), rangesOf(right))
      return rest.length > 0 ? withRanges(left, rest) : undefined
    }
    default: {
      const rest = subtractSets(itemsOf(left), itemsOf(right))
      return rest.length > 0 ? withItems(left, rest) : undefined
    }
  }
}

export function containsValue(outer: Resource, inner: Resource): boolean {
  switch (outer.type) {
    case 'SCALAR':
      return toMillis(scalarOf(inner)) <= toMillis(scalarOf(outer))
    case 'RANGES':
      return containsRanges(rangesOf(outer), rangesOf(inner))
    default:
      return containsSet(itemsOf(outer), itemsOf(inner))
  }
}

export function equalValues(left: Resource, right: Resource): boolean {
  switch (left.type) {
    case 'SCALAR':
      return equalScalars(scalarOf(left), scalarOf(right))
    case 'RANGES':
      return equalRanges(rangesOf(left), rangesOf(right))
    default:
      return equalSets(itemsOf(left), itemsOf(right))
  }
}

/** Thousandths of the scalar, or a thousand for each integer of the ranges or item of the set. */
export function quantityMillis(resource: Resource): number {
  switch (resource.type) {
    case 'SCALAR':
      return toMillis(scalarOf(resource))
    case 'RANGES':
      return countRanges(rangesOf(resource)) * 1000
    default:
      return itemsOf(resource).length * 1000
  }
}

export function withScalar(resource: Resource, value: number): Resource {
  const { name, type, scalar } = resource
  return scalar && isBare(resource)
    ? { name, type, scalar: { value } }
    : { ...resource, scalar: { value } }
}

function withRanges(resource: Resource, range: RangeList): Resource {
  const { name, type } = resource
  // Wire types are mutable lists, but ours never change, so sharing them is safe.
  const ranges = { range: range as ValueRange[] }
  return resource.ranges && isBare(resource) ? { name, type, ranges } : { ...resource, ranges }
}

/** Most have only a name, a type and a value. Copying a frozen object with a spread takes ten times as long. */
function isBare(resource: Resource): boolean {
  let fields = 0
  for (const _ in resource) fields++
  return fields === 3
}

function withItems(resource: Resource, item: ItemList): Resource {
  return { ...resource, set: { item: item as string[] } }
}
