/**
 * Data that outlives its instance. An instance with storage is bound to one agent, where
 * resources and volumes are reserved for it by a label. It runs nowhere else, unless an operator
 * gives up the data. The agent's id may change (moved.ts). Pure, except that a placed
 * instance uses up its part of the offer.
 */

import { createHash } from 'node:crypto'
import type { Offer, OfferOperation, Resource } from '../../../../protocol/v1/index.ts'
import { homeLabel } from '../../../../protocol/work/index.ts'
import { defined } from '../../../../src/base/defined.ts'
import { operations, type Room } from '../../../../src/framework/index.ts'
import { isPersistentVolume } from '../../../../src/resources/index.ts'
import {
  AMOUNT_NAMES,
  addAmounts,
  amountsIn,
  toAmounts,
} from '../../../../src/workloads/fit/amounts.ts'
import { type Obstacle, shortageIn } from '../../../../src/workloads/fit/obstacles.ts'
import { launchAmounts } from '../../../../src/workloads/parts.ts'
import type { Template } from '../../../../src/workloads/spec.ts'
import { ownStorage } from '../../../../src/workloads/storage.ts'
import type { VolumeBinding } from '../../core/groups.ts'

export interface BoundVolumes {
  readonly binding: VolumeBinding
  readonly resources: readonly Resource[]
  readonly operations: readonly OfferOperation[]
}

/** The id of the binding that a resource is reserved for. */
export function bindingIdOf({ reservations = [] }: Resource): string | undefined {
  return reservations.at(-1)?.labels?.labels?.find(({ key }) => key === homeLabel)?.value
}

export function volumeId(binding: Pick<VolumeBinding, 'id'>, folder: string): string {
  if (!folder.startsWith('/')) return `${binding.id}-${folder}`
  // An id is the name of a directory, so it is short and has no slashes.
  const digest = createHash('sha256').update(folder).digest('hex').slice(0, 8)
  const end = folder.slice(1).slice(-24)
  return `${binding.id}-_${end.replaceAll(/[^\w.-]/g, '-')}-${digest}`
}

/** Whether an offer contains volumes of a binding. Their ids are unique in the cluster. */
export function holdsVolumes({ resources = [] }: Offer, binding: VolumeBinding): boolean {
  return Object.keys(binding.volumes).some(
    (folder) => volumeIn(resources, volumeId(binding, folder)) !== undefined,
  )
}

/** Only resources of a named role can be reserved. */
export function canBind({ allocation_info }: Offer): boolean {
  return (allocation_info?.role ?? '*') !== '*'
}

/** Undefined if the instance fits. */
export function bindingFailure(
  template: Template,
  binding: VolumeBinding | undefined,
  offer: Offer,
  room: Room,
): Obstacle | undefined {
  const own = ownResources(offer, binding)
  if (binding?.used === true) {
    if (binding.agent_id !== offer.agent_id.value)
      return { kind: 'data_elsewhere', host: binding.host }
    const lost = Object.keys(binding.volumes).find(
      (folder) => volumeIn(own, volumeId(binding, folder)) === undefined,
    )
    if (lost !== undefined) return { kind: 'volume_unavailable', id: volumeId(binding, lost) }
  }
  const lack = shortageIn(room, missingAmounts(template, own))
  if (lack !== undefined) return lack
  const trial = room.copy()
  trial.take(missingAmounts(template, own))
  for (const [folder, megabytes] of Object.entries(ownStorage(template) ?? {})) {
    if (binding !== undefined && volumeIn(own, volumeId(binding, folder)) !== undefined) continue
    const taken = takeVolume(trial, megabytes)
    if ('kind' in taken) return taken
  }
  return undefined
}

/** A volume cannot span several resources. */
export function takeVolume(room: Room, megabytes: number): Resource | Obstacle {
  const amounts = toAmounts({ disk: megabytes })
  const shortage = shortageIn(room, amounts)
  if (shortage !== undefined) return shortage
  const [taken, ...others] = room.take(amounts)
  return taken && others.length === 0 ? taken : { kind: 'disk_in_pieces', wanted: megabytes }
}

/** Call this only if the instance fits. `newId` and `newOwner` are for a new binding. */
export function bindVolumes(
  template: Template,
  known: VolumeBinding | undefined,
  offer: Offer,
  room: Room,
  newId: string,
  newOwner: string | undefined,
): BoundVolumes {
  const own = ownResources(offer, known)
  const id = known !== undefined && (known.used || own.length > 0) ? known.id : newId
  const owner = known?.id === id ? known.owner : newOwner
  const used = known?.id === id && known.used
  const principal = owner === undefined ? {} : { principal: owner }
  const role = offer.allocation_info?.role as string
  const resources: Resource[] = []
  const reserved: Resource[] = []
  const created: Resource[] = []
  /** Reserves what is not reserved yet. */
  const claim = (taken: Resource): Resource => {
    const claimed = reservedFor(taken, id, role, owner)
    if (claimed !== taken) reserved.push(claimed)
    return claimed
  }
  for (const name of AMOUNT_NAMES) {
    let left = launchAmounts(template)[name] ?? 0
    for (const resource of own.filter((each) => each.name === name && !isPersistentVolume(each))) {
      const value = Math.min(left, amountOf(resource))
      if (value > 0) resources.push(allocated({ ...resource, scalar: { value } }, role))
      left = rounded(left - value)
    }
  }
  resources.push(...room.take(missingAmounts(template, own)).map(claim))
  const volumes: Record<string, number> = { ...known?.volumes }
  for (const [folder, megabytes] of Object.entries(ownStorage(template) ?? {})) {
    const present = volumeIn(own, volumeId({ id }, folder))
    if (present !== undefined) {
      resources.push(allocated(present, role))
      volumes[folder] = amountOf(present)
      continue
    }
    const [taken] = room.take({ cpus: 0, mem: 0, disk: megabytes })
    const volume: Resource = {
      ...claim(taken as Resource),
      disk: {
        persistence: { id: volumeId({ id }, folder), ...principal },
        volume: { mode: 'RW', container_path: folder },
      },
    }
    created.push(volume)
    resources.push(volume)
    volumes[folder] = megabytes
  }
  const { agent_id, hostname: host } = offer
  const created_ms = used ? known.created_ms : undefined
  return {
    binding: defined({ id, owner, agent_id: agent_id.value, host, volumes, used, created_ms }),
    resources,
    operations: [
      ...(reserved.length > 0 ? [operations.reserve(reserved)] : []),
      ...(created.length > 0 ? [operations.create(created)] : []),
    ],
  }
}

/** With the reservation of a binding, unless it has another one. */
export function reservedFor(
  resource: Resource,
  id: string,
  role: string,
  principal: string | undefined,
): Resource {
  if (isReserved(resource)) return resource
  const labels = { labels: [{ key: homeLabel, value: id }] }
  const owned = principal === undefined ? {} : { principal }
  return { ...resource, reservations: [{ type: 'DYNAMIC', role, ...owned, labels }] }
}

function ownResources({ resources = [] }: Offer, binding: VolumeBinding | undefined): Resource[] {
  if (binding === undefined) return []
  // A volume on a statically reserved disk has no label.
  const ids = Object.keys(binding.volumes).map((folder) => volumeId(binding, folder))
  return resources.filter(
    (each) => bindingIdOf(each) === binding.id || ids.includes(each.disk?.persistence?.id ?? ''),
  )
}

function volumeIn(resources: readonly Resource[], id: string): Resource | undefined {
  return resources.find(({ disk }) => disk?.persistence?.id === id)
}

/** What the instance needs beyond its reservations. */
function missingAmounts(template: Template, own: readonly Resource[]) {
  const reserved = amountsIn(own.filter((each) => !isPersistentVolume(each)))
  const missing = addAmounts(toAmounts(launchAmounts(template)), reserved, -1)
  for (const name of AMOUNT_NAMES) missing[name] = Math.max(0, rounded(missing[name]))
  return missing
}

export function isReserved({ reservations, role }: Resource): boolean {
  return (reservations?.length ?? 0) > 0 || (role !== undefined && role !== '*')
}

function allocated(resource: Resource, role: string): Resource {
  return { ...resource, allocation_info: { role } }
}

function amountOf({ scalar }: Resource): number {
  return scalar?.value ?? 0
}

function rounded(value: number): number {
  return Math.round(value * 1000) / 1000
}
