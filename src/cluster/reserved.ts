/**
 * Reservations and volumes under the names that people use, taken from the masters' description of
 * their agents. Pure.
 */
import type { ReservationInfo, Resource } from '../../protocol/v1/resources.ts'
import type { AgentState } from '../../protocol/v1/state.ts'
import { CommandError, commandError, usage } from '../base/command-error.ts'
import {
  contains,
  formatResource,
  isPersistentVolume,
  isShared,
  merge,
  type Resources,
  reservationRole,
  resources,
  sameReservations,
  subtract,
  topReservation,
} from '../resources/index.ts'
import { serviceReservation } from '../resources/service-storage.ts'
import { sizeText } from '../terminal/amounts.ts'
import { idOf } from './agents.ts'

/** All resources of one agent with the same reservation. */
export interface Reservation {
  readonly agent: AgentState
  readonly role: string
  /** The stack of reservations, bottom first. */
  readonly stack: readonly ReservationInfo[]
  readonly resources: Resources
}

/** A persistent volume. */
export interface VolumeEntry {
  readonly agent: AgentState
  readonly id: string
  readonly role: string
  readonly resource: Resource
  /** Used by a task or an executor. */
  readonly used: boolean
}

/** In the order of agents and roles. */
export function reservationsOf(agents: readonly AgentState[]): Reservation[] {
  return agents.flatMap((agent) => {
    const groups: Array<{ stack: readonly ReservationInfo[]; list: Resource[] }> = []
    for (const resource of resources(agent.total_resources ?? [])) {
      const { reservations: stack = [] } = resource
      if (stack.length === 0) continue
      const group = groups.find((each) => sameReservations(each.stack, stack))
      if (group === undefined) groups.push({ stack, list: [resource] })
      else group.list.push(resource)
    }
    return groups
      .map(({ stack, list }) => ({
        agent,
        role: stack.at(-1)?.role ?? '*',
        stack,
        resources: merge(list),
      }))
      .sort((a, b) => (a.role < b.role ? -1 : 1))
  })
}

export function volumesOf(agents: readonly AgentState[]): VolumeEntry[] {
  return agents.flatMap((agent) => {
    const used = resources(agent.allocated_resources ?? [])
    return resources(agent.total_resources ?? [])
      .filter(isPersistentVolume)
      .map((resource) => ({
        agent,
        id: resource.disk?.persistence?.id ?? '',
        role: reservationRole(resource),
        resource,
        used: contains(used, merge([resource])),
      }))
  })
}

/** The resources in a text, with another reservation on top of `below`. */
export function withReservation(
  list: readonly Resource[],
  below: readonly ReservationInfo[],
  top: ReservationInfo,
): Resource[] {
  return list.map((resource) => {
    if (topReservation(resource) !== undefined) {
      throw usage(`${formatResource(resource)}: give the role with --role, not in parentheses`)
    }
    return { ...resource, reservations: [...below, top] }
  })
}

/**
 * A role may have several reservations on an agent: one for each principal, and one for each
 * instance with storage. Instances' reservations are meant only if there are no others.
 */
export function madeByHand(all: readonly Reservation[]): readonly Reservation[] {
  const byHand = all.filter(({ resources }) => !resources.some(serviceReservation))
  return byHand.length > 0 ? byHand : all
}

/** The reservation of an instance whose volumes are all deleted. */
function isEmptyStorage({ resources }: Reservation): boolean {
  return resources.some(serviceReservation) && !resources.some(isPersistentVolume)
}

/** Like `madeByHand`. But a master refuses to remove what a running instance has, so beside one only empty storage is meant. */
export function meantForRemoval(all: readonly Reservation[]): readonly Reservation[] {
  const meant = madeByHand(all)
  const empty = meant.filter(isEmptyStorage)
  const isUsed = ({ agent, stack }: Reservation) =>
    resources(agent.allocated_resources ?? []).some((each) =>
      sameReservations(each.reservations ?? [], stack),
    )
  return empty.length > 0 && meant.some(isUsed) ? empty : meant
}

/** What deleted storage has left of a reservation. `isAlone`: "meseta reservation rm" would remove nothing that is needed. */
export function leftoverOf(
  all: readonly Reservation[],
  { agent, role, resource }: VolumeEntry,
): { readonly reservation: Reservation; readonly isAlone: boolean } | undefined {
  const ofRole = all.filter((each) => idOf(each.agent) === idOf(agent) && each.role === role)
  const reservation = ofRole.find(
    (each) => isEmptyStorage(each) && sameReservations(each.stack, resource.reservations ?? []),
  )
  const removable = ofRole.filter(({ stack }) => stack.at(-1)?.type === 'DYNAMIC')
  return reservation && { reservation, isAlone: meantForRemoval(removable).every(isEmptyStorage) }
}

/**
 * The part of some reservations that `wanted` names, or everything except volumes if it is empty.
 * @throws CommandError NOT_AVAILABLE for resources that are not reserved
 */
export function partOf(
  reservations: readonly Reservation[],
  wanted: readonly Resource[],
): Resource[] {
  const plain = reservations
    .flatMap(({ resources }) => resources)
    .filter((resource) => !isPersistentVolume(resource))
  if (wanted.length === 0) return plain
  return wanted.flatMap((resource) => {
    const parts: Resource[] = []
    let missing: Resource | undefined = resource
    for (const whole of plain) {
      if (missing?.name !== whole.name || missing.type !== whole.type) continue
      const asked = merge([{ ...whole, ...amountOf(missing) }])
      const rest = subtract(asked, merge([whole]))
      parts.push(...subtract(asked, rest))
      missing = rest[0]
    }
    if (missing === undefined) return parts
    const problem = `${formatResource(resource)} is not reserved on this agent`
    throw commandError('NOT_AVAILABLE', { problem })
  })
}

function amountOf({ scalar, ranges, set }: Resource): Partial<Resource> {
  return { ...(scalar && { scalar }), ...(ranges && { ranges }), ...(set && { set }) }
}

/**
 * Reserved disk space of one agent that a volume can be made from.
 * @param root directory of a PATH or MOUNT disk; without it, the agent's own disk
 * @throws CommandError NOT_AVAILABLE with advice
 */
export function spaceFor(
  agent: AgentState,
  role: string,
  megabytes: number,
  root: string | undefined,
): Resource {
  const space = resources(agent.total_resources ?? []).filter((resource) => {
    const source = resource.disk?.source
    return (
      resource.name === 'disk' &&
      !isPersistentVolume(resource) &&
      (source?.path?.root ?? source?.mount?.root) === root
    )
  })
  const sizeOf = ({ scalar }: Resource) => scalar?.value ?? 0
  const own = space.filter(
    (resource) => topReservation(resource) !== undefined && reservationRole(resource) === role,
  )
  const fitting = own.filter((resource) => sizeOf(resource) >= megabytes)
  const found = fitting.find((resource) => !serviceReservation(resource)) ?? fitting[0]
  if (found !== undefined) return { ...found, scalar: { value: megabytes } }
  const host = agent.agent_info.hostname
  const largest = Math.max(0, ...own.map(sizeOf))
  const disk = root === undefined ? 'disk' : `the disk ${root}`
  const has = largest === 0 ? `no ${disk}` : `only ${sizeText(largest)} of ${disk}`
  const problem = `${host} has ${has} reserved for role ${role}, but the volume needs ${sizeText(megabytes)}`
  const free = space
    .filter((resource) => topReservation(resource) === undefined)
    .reduce((sum, resource) => sum + sizeOf(resource), 0)
  const next =
    free >= megabytes && root === undefined
      ? `Reserve it first: meseta reservation create ${host} disk:${megabytes} --role ${role}`
      : `${host} has ${sizeText(free)} of ${disk} unreserved.`
  throw new CommandError('NOT_AVAILABLE', problem, next)
}

/** The kind of a volume in listings. Several tasks may use a shared one at the same time. */
export function kindOf({ resource }: VolumeEntry): string {
  const source = resource.disk?.source?.type.toLowerCase() ?? 'root'
  return isShared(resource) ? `${source}, shared` : source
}
