/**
 * Limits the growth of a node's heap. V8 lets the old generation grow up to fourfold between two full
 * collections, and returns little of that memory. A master to which 50,000 agents return at once would keep 700
 * MB for 180 MB of data. So large heaps are kept tighter here, at the price of more collections. Small heaps
 * are left to V8, because the collections would cost more.
 */
import { constants, PerformanceObserver } from 'node:perf_hooks'
import { getHeapStatistics, setFlagsFromString } from 'node:v8'

/** Heap size from which growth is limited, and the limit as a share of that size. */
const FREE_MIB = 192
const GROWTH_PERCENT_MIN = 40
/** V8's default. */
const UNBOUNDED = 0

/**
 * How far a heap may grow beyond the live data, in percent, after the next full collection. By then the live
 * data may have doubled, because agents often return all at once.
 */
export function growthPercent(aliveMiB: number): number {
  if (4 * aliveMiB <= FREE_MIB) return UNBOUNDED
  const expected = 2 * aliveMiB
  return Math.max(GROWTH_PERCENT_MIN, Math.round((100 * (FREE_MIB - expected)) / expected))
}

/** Applies for as long as the process lives. */
export function boundHeap(): void {
  let percent = UNBOUNDED
  const observer = new PerformanceObserver((list) => {
    if (!list.getEntries().some(isFullCollection)) return
    const next = growthPercent(getHeapStatistics().used_heap_size / 2 ** 20)
    if (next === percent) return
    percent = next
    setFlagsFromString(`--heap-growing-percent=${percent}`)
  })
  observer.observe({ entryTypes: ['gc'] })
}

function isFullCollection(entry: object): boolean {
  const { detail } = entry as { readonly detail?: { readonly kind?: number } }
  return detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR
}
