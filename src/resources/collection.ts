/**
 * Collections of resources.
 *
 * A collection is a plain list of valid, non-empty resources in the canonical format, merged as far
 * as possible. The brand on its type distinguishes it from lists that arrive over the wire. It
 * never changes, and the order of its elements has no meaning.
 *
 * A shared resource occurs once for each copy: adding appends a copy, and subtracting removes one.
 * Quantities, and documents for clients (`toWire`), count it once.
 */
import type { Resource } from '../../protocol/v1/resources.ts'
import { upgrade } from './formats.ts'
import { equalResources, isAddable, isIndivisible, isSubtractable } from './resource.ts'
import { validateResource } from './validation.ts'
import { addValues, containsValue, isEmptyValue, multiplyValue, subtractValues } from './values.ts'

declare const merged: unique symbol

/** See the head of this file. Serialises to a list of Mesos v1 `Resource` documents. */
export type Resources = readonly Resource[] & { readonly [merged]: true }

/** The empty collection. */
export const none: Resources = asResources([])

/**
 * A collection of the resources in `list`, converted to the canonical format. Invalid and empty ones are left
 * out silently: to report them, call `validateResources` first.
 */
export function resources(list: readonly Resource[]): Resources {
  const result: Resource[] = []
  for (const resource of list) {
    if (validateResource(resource) === undefined) addTo(result, upgrade(resource))
  }
  return asResources(result)
}

/**
 * A collection of resources that are known to be valid and canonical, such as other collections' elements.
 * They are only merged.
 */
export function merge(elements: Iterable<Resource>): Resources {
  const result: Resource[] = []
  for (const resource of elements) addTo(result, resource)
  return asResources(result)
}

export function add(left: Resources, right: Resources): Resources {
  if (right.length === 0) return left
  if (left.length === 0) return right
  const result = [...left]
  for (const resource of right) addTo(result, resource)
  return asResources(result)
}

export function sum(collections: Iterable<Resources>): Resources {
  const result: Resource[] = []
  for (const collection of collections) {
    for (const resource of collection) addTo(result, resource)
  }
  return asResources(result)
}

/** The sum of this many equal collections. */
export function multiply(collection: Resources, count: number): Resources {
  if (count === 1) return collection
  const result: Resource[] = []
  for (const resource of collection) {
    if (isAddable(resource, resource)) result.push(multiplyValue(resource, count))
    else for (let copy = 0; copy < count; copy++) result.push(resource)
  }
  return asResources(result)
}

/**
 * `left` without `right`. Subtracting more than an element has leaves nothing of it, never a
 * negative amount, and does not affect other elements.
 */
export function subtract(left: Resources, right: Resources): Resources {
  if (right.length === 0 || left.length === 0) return left
  const result = [...left]
  for (const resource of right) takeFrom(result, resource)
  return asResources(result)
}

/**
 * Whether every element of `inner` fits into an element of `outer`. No element is a sum of others:
 * 2 cpus unreserved and 2 reserved do not contain 3.
 *
 * Indivisible elements are matched one to one. Mesos does so for persistent volumes only, by which
 * two equal MOUNT disks would fit into one.
 */
export function contains(outer: Resources, inner: Resources): boolean {
  let taken: Set<number> | undefined
  for (let index = 0; index < inner.length; index++) {
    const resource = inner[index]!
    const atomic = isIndivisible(resource)
    let at = 0
    while (at < outer.length && !(holds(outer[at]!, resource) && !(atomic && taken?.has(at)))) at++
    if (at === outer.length) return false
    if (atomic) {
      taken ??= new Set()
      taken.add(at)
    }
  }
  return true
}

function holds(element: Resource, part: Resource): boolean {
  return isSubtractable(element, part) && containsValue(element, part)
}

/** Whether both have the same contents, in any order. */
export function equals(left: Resources, right: Resources): boolean {
  return (
    left === right ||
    (left.length === right.length && contains(right, left) && contains(left, right))
  )
}

export function filter(
  collection: Resources,
  predicate: (resource: Resource) => boolean,
): Resources {
  return asResources(collection.filter(predicate))
}

/** Applies `change`, which must keep each resource valid, then merges the results. */
export function transform(
  collection: Resources,
  change: (resource: Resource) => Resource,
): Resources {
  const result: Resource[] = []
  for (const resource of collection) addTo(result, change(resource))
  return asResources(result)
}

/** The elements without further copies of shared resources. */
export function distinct(collection: Resources): readonly Resource[] {
  if (collection.every((resource) => resource.shared === undefined)) return collection
  const result: Resource[] = []
  for (const resource of collection) {
    const seen =
      resource.shared !== undefined && result.some((other) => equalResources(other, resource))
    if (!seen) result.push(resource)
  }
  return result
}

function addTo(elements: Resource[], resource: Resource): void {
  if (isEmptyValue(resource)) return
  let at = 0
  while (at < elements.length && !isAddable(elements[at]!, resource)) at++
  if (at === elements.length) elements.push(resource)
  else elements[at] = addValues(elements[at]!, resource)
}

function takeFrom(elements: Resource[], resource: Resource): void {
  let at = 0
  while (at < elements.length && !isSubtractable(elements[at]!, resource)) at++
  if (at === elements.length) return
  const rest = subtractValues(elements[at]!, resource)
  if (rest === undefined) elements.splice(at, 1)
  else elements[at] = rest
}

function asResources(elements: readonly Resource[]): Resources {
  return elements as Resources
}
