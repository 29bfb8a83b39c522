/**
 * Chooses the tasks of lower classes that preempt.ts kills, so that a waiting task or a whole gang fits.
 * These tasks are the victims. The choice is a pure function, and kills nothing itself.
 */
import type { Offer, Resource } from '../../../protocol/v1/index.ts'
import { AMOUNT_NAMES, totalOf } from '../../../src/workloads/fit/amounts.ts'
import { placesOf } from '../../../src/workloads/fit/attributes.ts'
import { lastingAmounts } from '../../../src/workloads/parts.ts'
import type { Template } from '../../../src/workloads/spec.ts'
import type { TaskRecord } from '../core/task-records.ts'
import type { Workload } from '../core/workload.ts'
import { type PlacementRequest, RemainingOffer } from './fit.ts'

export interface Victim {
  readonly task: TaskRecord
  readonly template: Template
  readonly workload: Workload
}

/**
 * The agents on which `count` such tasks fit with the fewest victims, and the victims on each, by agent id.
 * The result is empty unless all `count` tasks would fit, because a part of a gang cannot start.
 *
 * Example: a gang has 2 tasks of 4 cpus. Agent a is idle, b runs one candidate of 4 cpus, and c runs two
 * of 2. The result is a without victims, and b with one. A gang of 4 such tasks gets nothing.
 * @param agents one offer for each agent, with what is free there now
 * @param candidates the tasks that may be killed
 */
export function victimsFor(
  request: PlacementRequest,
  count: number,
  agents: readonly Offer[],
  candidates: readonly Victim[],
): Map<string, readonly Victim[]> {
  const byAgent = Map.groupBy(candidates, ({ task }) => task.agent_id)
  const slots = agents
    .flatMap((offer) => slotsOn(offer, request, count, byAgent.get(offer.agent_id.value) ?? []))
    .sort((a, b) => a.victims.length - b.victims.length)
  const { constraints } = request
  const counts = request.counts.copy()
  const chosen = new Map<string, readonly Victim[]>()
  let left = count
  for (const { offer, victims } of slots) {
    if (constraints.broken(new RemainingOffer(offer), counts) !== undefined) continue
    counts.add(placesOf(constraints.attributes, offer))
    chosen.set(offer.agent_id.value, victims)
    if (--left === 0) return chosen
  }
  return new Map()
}

/** Room for one more task on an agent. Its victims also make the room of the agent's earlier slots. */
interface VictimSlot {
  readonly offer: Offer
  readonly victims: readonly Victim[]
}

/** The slots for a first task on the agent, a second, and so on. Lower classes and younger tasks are killed first. */
function slotsOn(
  offer: Offer,
  request: PlacementRequest,
  most: number,
  candidates: readonly Victim[],
): VictimSlot[] {
  const sorted = candidates.toSorted(
    (a, b) => a.workload.rank - b.workload.rank || b.task.launched_ms - a.task.launched_ms,
  )
  const slots: VictimSlot[] = []
  const fitsNext = (victims: readonly Victim[]) =>
    hasRoom(offerWithout(offer, victims), request, slots.length + 1)
  while (slots.length < most && fitsNext(sorted)) {
    let victims: readonly Victim[] = sorted
    // Spares as many candidates as possible, the most important first.
    for (const candidate of sorted.toReversed()) {
      const fewer = victims.filter((each) => each !== candidate)
      if (fitsNext(fewer)) victims = fewer
    }
    slots.push({ offer, victims })
  }
  return slots
}

function hasRoom(offer: Offer, request: PlacementRequest, tasks: number): boolean {
  const rest = new RemainingOffer(offer)
  for (let fitting = 1; rest.placementFailure(request) === undefined; fitting++) {
    if (fitting === tasks) return true
    rest.take(request)
  }
  return false
}

/** The offer as it would be if these tasks had ended. */
function offerWithout(offer: Offer, without: readonly Victim[]): Offer {
  const freed = totalOf(without.map(({ template }) => lastingAmounts(template)))
  const scalars = AMOUNT_NAMES.map(
    (name): Resource => ({ name, type: 'SCALAR', scalar: { value: freed[name] } }),
  )
  const range = without
    .flatMap(({ task }) => Object.values(task.ports))
    .map((port) => ({ begin: port, end: port }))
  const ports: Resource = { name: 'ports', type: 'RANGES', ranges: { range } }
  return { ...offer, resources: [...(offer.resources ?? []), ...scalars, ports] }
}
