/** How many instances a service needs for its load. Pure. */
import type { ScaleDocument } from '../../../src/workloads/traffic.ts'
import type { Service } from './service.ts'

/** Usage of one instance, in percent of its request. */
export interface Usage {
  readonly cpu?: number
  readonly mem?: number
}

export interface Estimate {
  readonly atMs: number
  readonly count: number
}

/** Fewer instances must have been enough for this long before any is removed. */
export const STABILIZATION_MS = 300_000
/** Smaller differences from the target are ignored, as a fraction. */
const TOLERANCE = 0.1

/** The number of instances that would bring usage to its target, within the limits. */
export function estimate({ min, max, target }: ScaleDocument, usages: readonly Usage[]): number {
  const needs = (['cpu', 'mem'] as const).flatMap((name) => {
    const aim = target[name]
    if (aim === undefined) return []
    const ratio = usages.reduce((sum, use) => sum + (use[name] ?? 0), 0) / aim
    return Math.abs(ratio - usages.length) <= TOLERANCE * usages.length
      ? usages.length
      : Math.ceil(ratio)
  })
  return Math.min(max, Math.max(min, ...needs))
}

/**
 * The new count. Instances are added at once, but removed only if all estimates of the last minutes
 * agree. Keeps `estimates` up to date.
 */
export function scaledCount(
  service: Service,
  usages: readonly Usage[],
  estimates: Estimate[],
  nowMs: number,
): number {
  const { document, count, update } = service
  const { scale } = document
  // An update distorts the usage, and needs room itself.
  if (scale === undefined || update !== undefined || count === 0) {
    estimates.length = 0
    return count
  }
  if (usages.length === 0) return count
  const needed = estimate(scale, usages)
  estimates.push({ atMs: nowMs, count: needed })
  if (needed > count) return needed
  const isLong = nowMs - (estimates[0]?.atMs ?? nowMs) >= STABILIZATION_MS
  while (estimates.length > 1 && nowMs - (estimates[1]?.atMs ?? nowMs) >= STABILIZATION_MS)
    estimates.shift()
  // Instances that were not measured may carry load, too.
  if (!isLong || usages.length < count) return count
  return Math.min(count, Math.max(...estimates.map((each) => each.count)))
}
