/** Chooses the agents of a claim or a reservation from the slots that they have for its tasks. */
import { placesOf } from '../../../../src/workloads/fit/attributes.ts'
import { wantedPorts } from '../../../../src/workloads/network.ts'
import type { Host } from './capacity.ts'
import type { Want } from './model.ts'

/**
 * Takes the first slots that the rules of the tasks allow beside each other, up to `most`.
 * @param slots a host for each task that it has room for, the best first
 * @returns the number of tasks on each host
 */
export function takeSlots(slots: Iterable<Host>, want: Want, most: number): Map<Host, number> {
  const { template, constraints } = want.request
  const isSpread = most > 1 && Object.keys(want.waiter.group.place.max_per).length > 0
  const counts = isSpread ? want.request.counts.copy() : undefined
  const hasFixedPort = wantedPorts(template.ports).some((port) => port > 0)
  const chosen = new Map<Host, number>()
  let left = most
  for (const host of slots) {
    if (hasFixedPort && chosen.has(host)) continue
    if (counts && constraints.broken(host.agent, counts) !== undefined) continue
    counts?.add(placesOf(constraints.attributes, host.agent.offer))
    chosen.set(host, 1 + (chosen.get(host) ?? 0))
    if (--left === 0) break
  }
  return chosen
}

export function tasksIn(places: ReadonlyMap<unknown, number>): number {
  return [...places.values()].reduce((sum, tasks) => sum + tasks, 0)
}

export function byAgentId(places: ReadonlyMap<Host, number>): Map<string, number> {
  return new Map([...places].map(([{ id }, tasks]) => [id, tasks]))
}
