/** Explains the queue's reservations: to the work that has one, and to the work behind it. */
import type { Reason } from '../../../protocol/work/index.ts'
import { roleOfName } from '../../../protocol/work/names.ts'
import type { TaskGroup } from '../core/groups.ts'
import { because } from '../core/reasons.ts'
import { explainRooms } from './kept-rooms.ts'
import { capacityOf } from './queue/capacity.ts'
import { reservationOf } from './queue/findings.ts'
import type { Reservation } from './queue/model.ts'
import type { PlacementState } from './state.ts'

/** Undefined unless the group has a reservation. For a single task it must also have an agent. */
export function explainReservation(state: PlacementState, group: TaskGroup): Reason | undefined {
  const { waits, decision, surveyor, master } = state
  const wait = waits.get(group.name)
  const reservation = wait && reservationOf(decision, wait)
  if (reservation === undefined || surveyor.last === undefined) return undefined
  const { places, missing } = reservation
  if (group.together) {
    const message =
      places.size === 0
        ? 'is next, when its role is far enough below its quota'
        : `is next, and holds free resources until all ${group.pending.length} tasks fit`
    return because('HOLDS_RESOURCES', message)
  }
  const { byId } = capacityOf(surveyor.last)
  const rooms = [...places.keys()].flatMap((id) => {
    const hostname = byId.get(id)?.agent.offer.hostname
    return hostname === undefined ? [] : { hostname, missing: missing.get(id) ?? {} }
  })
  return explainRooms(rooms, master.isPreempting === true)
}

/** @param name of the group that may not pass the reservation */
export function explainBarrier({ want, startMs }: Reservation, name: string): Reason {
  const { group, workload } = want.waiter
  const run = group.run === undefined ? '' : `run ${group.run} of `
  // The reader may be in another team.
  const isNamed = roleOfName(group.name) === roleOfName(name)
  const holder = isNamed ? `${run}${workload.document.name}` : 'work of another role'
  const way = Number.isFinite(startMs)
    ? '; a job passes only if its time_limit ends before that work can start'
    : ''
  return because('QUEUED_BEHIND', `waits behind ${holder}${way}`)
}
