/**
 * What is free on an agent by the master's listing, for commands that work without a scheduler. The
 * scheduler answers for services and jobs, with a trial placement. Pure.
 */
import type { Resource } from '../../../protocol/v1/resources.ts'
import type { AgentState } from '../../../protocol/v1/state.ts'
import {
  inRanges,
  isAllocatableTo,
  isRevocable,
  portRanges,
  quantitiesOf,
  resources,
} from '../../resources/index.ts'
import { serviceReservation } from '../../resources/service-storage.ts'
import type { SomeAmounts } from './amounts.ts'
import type { Obstacle } from './obstacles.ts'

type Listed = Pick<AgentState, 'total_resources' | 'allocated_resources' | 'offered_resources'>

export interface Needs extends SomeAmounts {
  /** It may use revocable resources. */
  readonly revocable?: boolean
  /** Ports of the host; 0 for each free one. */
  readonly ports?: readonly number[]
  /** It may also use what is reserved for this role. Default: for any role. */
  readonly role?: string | undefined
}

export interface Vacancy {
  /** How many such tasks the agent could run at the same time. */
  readonly count: number
  readonly obstacles: readonly Obstacle[]
}

export function vacancyOn(agent: Listed, needs: Needs): Vacancy {
  const { cpus, mem, disk, gpus, revocable, role, ports = [] } = needs
  const usable = (list: readonly Resource[] = []) =>
    resources(list).filter(
      (each) =>
        each.disk === undefined &&
        serviceReservation(each) === undefined &&
        (role === undefined || isAllocatableTo(each, role)),
    )
  const total = usable(agent.total_resources)
  const used = usable(agent.allocated_resources)
  const offered = usable(agent.offered_resources)
  const millisIn = (list: readonly Resource[], name: string, isLent = false) =>
    quantitiesOf(resources(list.filter((each) => isRevocable(each) === isLent))).get(name) ?? 0
  const freeMillis = (name: string, isLent = false) =>
    Math.max(0, millisIn(total, name, isLent) - millisIn([...used, ...offered], name, isLent))
  const fixed = ports.filter((port) => port > 0)
  const obstacles = fixed.flatMap((port): Obstacle[] => {
    if (!inRanges(portRanges(total), port))
      return [{ kind: 'port', port, offered: portRanges(total) }]
    return inRanges(portRanges(used), port) ? [{ kind: 'port', port }] : []
  })
  let count = fixed.length > 0 ? 1 : Number.POSITIVE_INFINITY
  for (const [name, wanted = 0] of Object.entries({ cpus, mem, disk, gpus, ports: ports.length })) {
    const millis = Math.round(wanted * 1000)
    if (millis === 0) continue
    // A task has either revocable or non-revocable resources of a name, never both.
    const lent = revocable ? Math.floor(freeMillis(name, true) / millis) : 0
    const places = Math.floor(freeMillis(name) / millis) + lent
    count = Math.min(count, places)
    if (places > 0) continue
    const others = { total: millisIn(total, name) / 1000, offered: millisIn(offered, name) / 1000 }
    const shortage = { name, wanted, free: freeMillis(name) / 1000, ...others }
    obstacles.push({ kind: 'amounts', shortages: [shortage] })
  }
  return { count: obstacles.length > 0 ? 0 : count, obstacles }
}
