/**
 * Chooses which of this scheduler's tasks to end for a task of a higher class. Pure.
 */
import type { Offer, Resource } from '../../../protocol/v1/index.ts'
import { groupBy } from '../../../src/base/group-by.ts'
import { lastingAmounts } from '../../../src/workloads/parts.ts'
import type { Template } from '../../../src/workloads/spec.ts'
import type { TaskRecord } from '../core/task-records.ts'
import { type PlacementRequest, RemainingOffer } from './fit.ts'

export interface Victim {
  readonly task: TaskRecord
  readonly template: Template
  readonly rank: number
}

/**
 * The fewest tasks on one agent whose end makes room for the request. Lower classes and younger
 * tasks go first. Undefined if nothing helps.
 * @param agents the last offer of each agent, with what is free now
 */
export function victimsFor(
  request: PlacementRequest,
  agents: readonly Offer[],
  victims: readonly Victim[],
): readonly Victim[] | undefined {
  let best: readonly Victim[] | undefined
  const byAgent = groupBy(victims, ({ task }) => task.agent_id)
  for (const offer of agents) {
    const there = (byAgent.get(offer.agent_id.value) ?? []).sort(
      (a, b) => a.rank - b.rank || b.task.launched_ms - a.task.launched_ms,
    )
    const fits = (without: readonly Victim[]) =>
      new RemainingOffer(offerWithout(offer, without)).placementFailure(request) === undefined
    if (!fits(there)) continue
    let needed: readonly Victim[] = there
    // Spares as many as possible, the most important first.
    for (const victim of [...there].reverse()) {
      const fewer = needed.filter((each) => each !== victim)
      if (fits(fewer)) needed = fewer
    }
    if (best === undefined || needed.length < best.length) best = needed
  }
  return best
}

/** The offer as it would be if these tasks had ended. */
function offerWithout(offer: Offer, without: readonly Victim[]): Offer {
  const scalars = (['cpus', 'mem', 'disk', 'gpus'] as const).map((name): Resource => {
    const value = without.reduce(
      (sum, { template }) => sum + (lastingAmounts(template)[name] ?? 0),
      0,
    )
    return { name, type: 'SCALAR', scalar: { value } }
  })
  const range = without
    .flatMap(({ task }) => Object.values(task.ports))
    .map((port) => ({ begin: port, end: port }))
  const ports: Resource = { name: 'ports', type: 'RANGES', ranges: { range } }
  return { ...offer, resources: [...(offer.resources ?? []), ...scalars, ports] }
}
