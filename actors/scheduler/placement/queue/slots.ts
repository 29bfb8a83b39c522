/**
 * Chooses the agents for the tasks of a claim or a reservation. A `Host` is an agent as the queue
 * sees it, and a *slot* is room for one task there. `placesOf` gives an agent's values of
 * attributes, whereas `places` is a number of tasks for each host.
 */
import { placesOf } from '../../../../src/workloads/fit/attributes.ts'
import { wantedPorts } from '../../../../src/workloads/network.ts'
import type { Host } from './capacity.ts'
import type { Want } from './model.ts'

/**
 * Takes up to `most` slots in their order, and skips each slot that the tasks' rules forbid beside
 * the slots already taken. A task with a fixed port needs a host of its own, and `max_per` limits
 * the tasks for each value of an attribute.
 *
 * Example: the slots are a, a, b, c, and `most` is 3. The result is 2 tasks on a and 1 on b. With
 * the fixed port 80, the result is 1 task each on a, b and c.
 * @param slots each host once for every task that the host has room for, the best slot first
 * @param most at least 1
 * @returns the number of tasks on each host. The sum may be less than `most`.
 */
export function takeSlots(slots: Iterable<Host>, want: Want, most: number): Map<Host, number> {
  const { constraints } = want.request
  // A single task has no other chosen slot to conflict with.
  const isSpread = most > 1 && Object.keys(want.waiter.group.place.max_per).length > 0
  // The tasks for each value of an attribute. A copy, because the chosen tasks have not started.
  const counts = isSpread ? want.request.counts.copy() : undefined
  const isExclusive = hasFixedPort(want)
  const chosen = new Map<Host, number>()
  let left = most
  for (const host of slots) {
    if (isExclusive && chosen.has(host)) continue
    if (counts && constraints.broken(host.agent, counts) !== undefined) continue
    counts?.add(placesOf(constraints.attributes, host.agent.offer))
    chosen.set(host, 1 + (chosen.get(host) ?? 0))
    if (--left === 0) break
  }
  return chosen
}

/** Whether a task of the want may rule out a slot for another, by `max_per` or a fixed port. */
export function excludesSiblings(want: Want): boolean {
  return hasFixedPort(want) || Object.keys(want.waiter.group.place.max_per).length > 0
}

/** The port 0 stands for any free port. */
export function portsOf({ request }: Want): readonly number[] {
  return wantedPorts(request.template.ports)
}

export function hasFixedPort(want: Want): boolean {
  return portsOf(want).some((port) => port > 0)
}

export function tasksIn(places: ReadonlyMap<unknown, number>): number {
  return [...places.values()].reduce((sum, tasks) => sum + tasks, 0)
}

export function byAgentId(places: ReadonlyMap<Host, number>): Map<string, number> {
  return new Map([...places].map(([{ id }, tasks]) => [id, tasks]))
}
