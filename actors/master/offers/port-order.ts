/**
 * Most frameworks take the first free port of an offer. Lent offers overlap with other offers, so
 * their holders would all take the same port, and lose launches although ports are plentiful.
 *
 * An offer to a slow framework therefore lists its ports from another one on, and the lower ones last. It still has
 * all of them, so a framework that needs a certain port gets it.
 */
import type { Share } from '../../../protocol/allocator.ts'
import type { Resource } from '../../../protocol/v1/index.ts'
import { countRanges } from '../../../src/resources/index.ts'
import { TERM_MS } from '../../allocator/index.ts'
import type { OfferBatch } from '../books/state.ts'

/** Multiples of the golden ratio spread evenly, however many there are. */
const GOLDEN_RATIO = (1 + Math.sqrt(5)) / 2

/**
 * The batch as its framework sees it. The books keep ranges in ascending order.
 * @param serial differs between batches
 */
export function withPortsRotated(batch: OfferBatch, serial: number): OfferBatch {
  if (!batch.shares.some(isForSlow)) return batch
  // Prompt frameworks use the lowest quarter, and the first range must not become short.
  const start = 0.25 + ((serial * GOLDEN_RATIO) % 1) / 2
  // Agents of a kind share one list, which is encoded only once.
  const lists = new Map<readonly Resource[], Resource[]>()
  const shares = batch.shares.map((share): Share => {
    if (!isForSlow(share)) return share
    const resources =
      lists.get(share.resources) ?? share.resources.map((each) => rotated(each, start))
    lists.set(share.resources, resources)
    return { ...share, resources }
  })
  return { ...batch, shares }
}

/** A protected offer may be lent later. */
function isForSlow({ lent, exclusive_ms = 0 }: Share): boolean {
  return lent === true || exclusive_ms >= TERM_MS
}

/** @param start the fraction of the ports that moves to the end */
function rotated(resource: Resource, start: number): Resource {
  const ranges = resource.name === 'ports' ? resource.ranges?.range : undefined
  if (ranges === undefined) return resource
  const lower: typeof ranges = []
  const upper: typeof ranges = []
  let left = Math.floor(start * countRanges(ranges))
  for (const { begin, end } of ranges) {
    const moved = Math.min(left, end - begin + 1)
    left -= moved
    if (moved > 0) lower.push({ begin, end: begin + moved - 1 })
    if (begin + moved <= end) upper.push({ begin: begin + moved, end })
  }
  return { ...resource, ranges: { range: [...upper, ...lower] } }
}
