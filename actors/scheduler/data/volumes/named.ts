/** Finds or creates the volumes of named storage in an offer. Pure, except that it uses up the offer. */
import type { Offer, OfferOperation, Resource } from '../../../../protocol/v1/index.ts'
import { namedStoragePath } from '../../../../protocol/work/index.ts'
import { shortName } from '../../../../protocol/work/names.ts'
import { defined } from '../../../../src/base/defined.ts'
import { operations, type Room } from '../../../../src/framework/index.ts'
import type { Obstacle } from '../../../../src/workloads/fit/obstacles.ts'
import type { VolumeBinding } from '../../core/groups.ts'
import { isReserved, reservedFor, takeVolume, volumeId } from './bindings.ts'

/** The one volume in the binding of named storage. */
export const NAMED_FOLDER = 'data'

export interface StorageNeed {
  /** With its role. */
  readonly name: string
  readonly binding?: VolumeBinding | undefined
  /** The following are for a new volume. */
  readonly size: number
  readonly newId: string
  readonly owner?: string | undefined
}

export interface TakenStorage {
  /** By full name. */
  readonly bindings: ReadonlyMap<string, VolumeBinding>
  readonly resources: readonly Resource[]
  readonly operations: readonly OfferOperation[]
}

/** The named storage in one offer, with what the tasks that were placed on it create. */
export class NamedVolumes {
  readonly #offer: Offer
  #created = new Map<string, readonly [VolumeBinding, Resource]>()
  /** The masters let only one task group of an ACCEPT have a shared volume. */
  #ofGroups = new Set<string>()

  constructor(offer: Offer) {
    this.#offer = offer
  }

  copy(): NamedVolumes {
    const copy = new NamedVolumes(this.#offer)
    copy.#created = new Map(this.#created)
    copy.#ofGroups = new Set(this.#ofGroups)
    return copy
  }

  /** If that fails, it returns the reason, and this and `room` must not be used again. */
  take(needs: readonly StorageNeed[], room: Room, isGroup = false): TakenStorage | Obstacle {
    const role = this.#offer.allocation_info?.role ?? '*'
    const bindings = new Map<string, VolumeBinding>()
    const resources: Resource[] = []
    const steps: OfferOperation[] = []
    for (const need of needs) {
      const { name } = need
      if (isGroup && this.#ofGroups.has(name))
        return { kind: 'storage_starting', storage: shortName(name) }
      if (isGroup) this.#ofGroups.add(name)
      const found = this.#created.get(name) ?? this.#find(need) ?? this.#create(need, room, steps)
      if ('kind' in found) return found
      const [binding, volume] = found
      bindings.set(name, binding)
      const disk = {
        ...volume.disk,
        volume: { mode: 'RW' as const, container_path: namedStoragePath },
      }
      resources.push({ ...volume, disk, allocation_info: { role } })
    }
    return { bindings, resources, operations: steps }
  }

  #find({ name, binding }: StorageNeed): readonly [VolumeBinding, Resource] | Obstacle | undefined {
    if (binding === undefined) return undefined
    const id = volumeId(binding, NAMED_FOLDER)
    const { agent_id, resources = [] } = this.#offer
    const storage = shortName(name)
    if (binding.agent_id !== agent_id.value)
      return binding.used ? { kind: 'data_elsewhere', host: binding.host, storage } : undefined
    const volume = resources.find(({ disk }) => disk?.persistence?.id === id)
    if (volume !== undefined) return [binding, volume]
    return binding.used ? { kind: 'storage_unavailable', storage } : undefined
  }

  #create(
    { name, size, newId: id, owner }: StorageNeed,
    room: Room,
    steps: OfferOperation[],
  ): readonly [VolumeBinding, Resource] | Obstacle {
    const taken = takeVolume(room, size)
    if ('kind' in taken) return taken
    const { agent_id, hostname: host, allocation_info } = this.#offer
    const reserved = reservedFor(taken, id, allocation_info?.role ?? '*', owner)
    const volume: Resource = {
      ...reserved,
      disk: {
        persistence: { id: volumeId({ id }, NAMED_FOLDER), ...(owner && { principal: owner }) },
        volume: { mode: 'RW', container_path: namedStoragePath },
      },
      shared: {},
    }
    if (!isReserved(taken)) steps.push(operations.reserve([reserved]))
    steps.push(operations.create([volume]))
    const volumes = { [NAMED_FOLDER]: size }
    const binding = defined({ id, owner, agent_id: agent_id.value, host, volumes, used: false })
    this.#created.set(name, [binding, volume])
    return [binding, volume]
  }
}
