/** Cuts a bundle down to what a client may have, for example within the limit of its quota. */
import type { Resource } from '../../../protocol/v1/resources.ts'
import {
  fromMillis,
  isIndivisible,
  merge,
  quantityMillis,
  withScalar,
} from '../../../src/resources/index.ts'
import type { Random } from '../../../src/runtime/ports.ts'
import { shuffle } from '../draw.ts'
import { type Bundle, bundleOf, isPlain, type ResourceNames } from './bundle.ts'

/**
 * The bundle with at most `kept` millis of each plain resource, and all other resources. If `kept`
 * has 3 CPUs, then 8 unreserved and 2 reserved CPUs become 3 unreserved and 2 reserved CPUs.
 *
 * A mounted disk cannot be divided, so it fits or is left out. If only one of two disks of 100 GB
 * fits, the choice is random, so that no disk is left out for ever.
 */
export function chop(
  bundle: Bundle,
  kept: Float64Array,
  names: ResourceNames,
  random: Random,
): Bundle {
  const { resources } = bundle
  const left = Float64Array.from(kept)
  const parts: Array<Resource | undefined> = [...resources]
  const order = [...resources.keys()]
  shuffle(order, random)
  for (const index of order) {
    const resource = resources[index]!
    const number = isPlain(resource) ? names.number(resource.name) : -1
    if (number < 0) continue
    const millis = quantityMillis(resource)
    const part = Math.min(millis, left[number] ?? 0)
    if (part === millis) left[number]! -= part
    else if (part === 0 || isIndivisible(resource)) parts[index] = undefined
    else {
      left[number]! -= part
      parts[index] = withScalar(resource, fromMillis(part))
    }
  }
  return bundleOf(merge(parts.filter((part) => part !== undefined)), names)
}

/** The resources with only their first `count` ports: 3 of 31000-32000 are 31000-31002. */
export function firstPorts(resources: readonly Resource[], count: number): Resource[] {
  let left = Math.ceil(count)
  return resources.flatMap((resource) => {
    if (resource.name !== 'ports') return [resource]
    const range = (resource.ranges?.range ?? []).flatMap(({ begin, end }) => {
      const taken = Math.min(left, end - begin + 1)
      left -= taken
      return taken > 0 ? [{ begin, end: begin + taken - 1 }] : []
    })
    return range.length > 0 ? [{ ...resource, ranges: { range } }] : []
  })
}
