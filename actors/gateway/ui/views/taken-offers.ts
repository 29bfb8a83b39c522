/** The offers that slow frameworks have lost to others. */
import type { FrameworkState } from '../../../../protocol/v1/state.ts'
import type { TakenOffer } from '../../../../src/ui/view-models/index.ts'
import { rounded, sumsOf } from '../rows.ts'

const shownMax = 10

/** The latest ones, newest first. */
export function takenOffers(frameworks: readonly FrameworkState[]): TakenOffer[] {
  return frameworks
    .flatMap(({ framework_info, lending }) =>
      (lending?.taken ?? []).map((taken) => ({ holder: framework_info, taken })),
    )
    .sort((left, right) => right.taken.time.nanoseconds - left.taken.time.nanoseconds)
    .slice(0, shownMax)
    .map(({ holder, taken: { agent_id, hostname, resources, time, by } }) => {
      const { cpus, mem } = sumsOf(resources)
      return {
        from: { id: holder.id?.value ?? '', name: holder.name },
        ...(by && { by: { id: by.framework_id.value, name: by.name } }),
        agent: agent_id.value,
        host: hostname,
        cpus: rounded(cpus),
        mem: rounded(mem),
        at: time.nanoseconds / 1e6,
      }
    })
}
