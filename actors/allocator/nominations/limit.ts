/**
 * Lets a nominated room keep a part of its role's limit, for the resources that it still lacks.
 *
 * Take a role at its limit of 10 CPUs, with a room for a task of 4 CPUs. Its own small tasks end on
 * other agents, which frees quota. Tasks of other roles end on the nominated agent, which frees
 * CPUs. The two never happen at the same moment, and new small tasks of the role would take the
 * quota in between. So the room keeps freed quota too, in `Quota.nominated`. Amounts are
 * thousandths.
 */
import type { Bundle } from '../bundles/bundle.ts'
import { withinLimit } from '../quotas/quota.ts'
import type { NominatedRoom } from './state.ts'

/**
 * Keeps as much of the limit as the room lacks beside the resources `part`, or as much as is left.
 * A room for 4 CPUs that has 1 keeps 3 of the limit. Returns whether enough was left. The caller
 * must have released what the room kept before.
 */
export function keepLimit(room: NominatedRoom, part: Bundle): boolean {
  const { client, need } = room.nomination.demand
  const { quota } = client
  if (quota === undefined) return true
  const millis = new Float64Array(quota.limits.length)
  let isEnough = true
  for (const { number, millis: each } of need.amounts) {
    if (!Number.isFinite(quota.limits[number])) continue
    const lacking = Math.max(0, room.tasks * each - (part.millis[number] ?? 0))
    const kept = Math.min(lacking, withinLimit(quota, number))
    millis[number] = kept
    quota.nominated[number]! += kept
    isEnough &&= kept === lacking
  }
  room.keptLimit = { quota, millis }
  return isEnough
}

/** Gives the part of the limit that the room keeps back to its role. */
export function releaseLimit(room: NominatedRoom): void {
  if (room.keptLimit === undefined) return
  const { quota, millis } = room.keptLimit
  for (const [name, amount] of millis.entries()) quota.nominated[name]! -= amount
  room.keptLimit = undefined
}

/** How much of its role's quota the room takes in all: its kept resources plus its kept limit. */
export function quotaKeptBy({ kept, keptLimit }: NominatedRoom): Float64Array {
  const length = Math.max(kept.plain.length, keptLimit?.millis.length ?? 0)
  return Float64Array.from({ length }, (_, i) => (kept.plain[i] ?? 0) + (keptLimit?.millis[i] ?? 0))
}
