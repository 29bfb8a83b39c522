/** Explains to operators why a group of tasks cannot be placed. */
import type { SchedulerState } from '../state.ts'

const LISTED_MAX = 5

/** Undefined if no placement has failed. */
export function explainPlacementFailure(
  { placementFailures, feasibility }: SchedulerState,
  group: string,
): string | undefined {
  const never = feasibility.reasons.get(group)
  if (never !== undefined) {
    // `never` already says which amounts are lacking.
    const causes = [...new Set(placementFailures.get(group)?.values())]
      .filter((cause) => !cause.startsWith('lacks '))
      .slice(0, LISTED_MAX)
    return `fits nowhere: ${never}${causes.length > 0 ? ` (${causes.join('; ')})` : ''}`
  }
  const all = [...(placementFailures.get(group) ?? [])]
    .map(([host, why]) => `${host}: ${why}`)
    .sort()
  if (all.length === 0) return undefined
  const more = all.length - LISTED_MAX
  return `no agent fits now; ${[...all.slice(0, LISTED_MAX), ...(more > 0 ? [`${more} more`] : [])].join('; ')}`
}
