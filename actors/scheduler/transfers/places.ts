/** Finds the agent that has the volumes of an instance, and those that could get them. Pure. */

import type { Offer, OfferOperation, Resource } from '../../../protocol/v1/index.ts'
import type { AgentState } from '../../../protocol/v1/state.ts'
import { idPrefixOf } from '../../../protocol/work/names.ts'
import { resources, subtract, unallocate } from '../../../src/resources/index.ts'
import { namedStoragePrefix } from '../../../src/resources/service-storage.ts'
import { featuresOf } from '../../../src/workloads/fit/features.ts'
import { rolesOfName } from '../core/roles.ts'
import { type Holder, type Host, isSameHolder, type Member, nameOf } from '../data/colocation.ts'
import { serviceOf, templateOf } from '../data/holders.ts'
import type { Part } from '../data/transfer.ts'
import { type VolumeBinding, volumeId } from '../data/volumes/bindings.ts'
import { NAMED_FOLDER } from '../data/volumes/named.ts'
import { tryMembers } from '../placement/colocated-host.ts'
import { Constraints, SpreadCounts } from '../placement/constraints.ts'
import { RemainingOffer } from '../placement/fit.ts'
import { wholeOffer } from '../placement/forecast.ts'
import { type SchedulerState, VACATE_MS } from '../state.ts'

export function idOf({ agent_info }: AgentState): string {
  return agent_info.id?.value ?? ''
}

/** Ids, by directory. */
export function volumeIds(binding: VolumeBinding): Record<string, string> {
  return Object.fromEntries(
    Object.keys(binding.volumes).map((folder) => [folder, volumeId(binding, folder)]),
  )
}

/** The volumes of a binding that an agent has, by directory. */
export function volumesOn(agent: AgentState, binding: VolumeBinding): Map<string, Resource> {
  const all = agent.total_resources ?? []
  return new Map(
    Object.entries(volumeIds(binding)).flatMap(([folder, id]) => {
      const volume = all.find(({ disk }) => disk?.persistence?.id === id)
      return volume === undefined ? [] : [[folder, volume] as const]
    }),
  )
}

/** The agent may have a new id (moved-volumes.ts). */
export function agentOf(
  agents: readonly AgentState[],
  binding: VolumeBinding,
): AgentState | undefined {
  return (
    agents.find((each) => idOf(each) === binding.agent_id) ??
    agents.find((each) => volumesOn(each, binding).size > 0)
  )
}

/** A binding as its agent has it now: volumes may have grown, or been deleted. */
export function presentOn(agent: AgentState, binding: VolumeBinding): VolumeBinding {
  const sizes = [...volumesOn(agent, binding)].map(([folder, { scalar }]) => [
    folder,
    scalar?.value ?? 0,
  ])
  const { hostname: host } = agent.agent_info
  return { ...binding, agent_id: idOf(agent), host, volumes: Object.fromEntries(sizes) }
}

/** The beginning of the ids of its bindings. */
export function bindingPrefixOf(holder: Holder): string {
  return 'storage' in holder
    ? namedStoragePrefix(holder.storage)
    : `${idPrefixOf(holder.service)}-${holder.index}-`
}

export interface Place extends Host {
  readonly bindings: ReadonlyMap<Part, VolumeBinding>
  /** They reserve its resources, and create its volumes. */
  readonly operations: readonly OfferOperation[]
}

export interface Wanted {
  readonly part: Part
  /** In MB, by directory. */
  readonly sizes: Readonly<Record<string, number>>
}

/**
 * The agents that have room for the volumes and their instances, the best first, and why the others have not.
 * @param members of the group, which must follow
 * @param mustFit whether an agent needs room for all members, or is only better for it
 */
export function placesFor(
  state: SchedulerState,
  agents: readonly AgentState[],
  wanted: readonly Wanted[],
  members: readonly Member[],
  mustFit: boolean,
): { readonly places: Place[]; readonly reasons: string[] } {
  const role = rolesOfName(state.roles, nameOf((wanted[0] as Wanted).part)).storage
  const isPart = ({ name: service }: Member, index: number) =>
    wanted.some(({ part }) => isSameHolder(part, { service, index }))
  const reasons: string[] = []
  const fitting = agents.flatMap((agent) => {
    const offer = freeOffer(agent, role)
    const refused = (reason: string) => {
      reasons.push(`${offer.hostname}: ${reason}`)
      return []
    }
    const leavesMs = state.maintenance.get(idOf(agent)) ?? Number.POSITIVE_INFINITY
    // The time of a drain stays in the map until the next offer.
    const isLeaving = leavesMs > state.cx.now() && leavesMs - state.cx.now() <= VACATE_MS
    if (!agent.active || isLeaving)
      return refused('is drained, deactivated, disconnected or due for maintenance')
    const room = new RemainingOffer(offer)
    const bindings = new Map<Part, VolumeBinding>()
    const operations: OfferOperation[] = []
    let near = 0
    for (const each of wanted) {
      const taken = takeRoom(state, room, each)
      if (typeof taken === 'string') return refused(taken)
      bindings.set(each.part, taken.binding)
      operations.push(...taken.operations)
      near += taken.near
    }
    const unfit = [...tryMembers(state, members, room, isPart)]
    if (mustFit && unfit.length > 0)
      return refused(unfit.map(([{ name }, why]) => `${why.text} for ${name}`).join(', '))
    const disk = offer.resources?.find(({ name }) => name === 'disk')?.scalar?.value ?? 0
    const place = { agent_id: idOf(agent), host: offer.hostname, bindings, operations }
    return [{ ...place, unfit: unfit.length, near, disk }]
  })
  fitting.sort((a, b) => a.unfit - b.unfit || a.near - b.near || b.disk - a.disk)
  return { places: fitting, reasons }
}

interface Taken {
  readonly binding: VolumeBinding
  readonly operations: readonly OfferOperation[]
  /** The number of its siblings there. */
  readonly near: number
}

/** Or the reason why it does not fit. */
function takeRoom(
  state: SchedulerState,
  room: RemainingOffer,
  { part, sizes }: Wanted,
): Taken | string {
  const newId = bindingPrefixOf(part) + state.cx.newId().slice(0, 8)
  if ('storage' in part) {
    const { storage: name } = part
    const { owner } = state.namedStorage.get(name) ?? {}
    const claimed = room.claimStorage([{ name, size: sizes[NAMED_FOLDER] ?? 1, newId, owner }])
    if ('text' in claimed) return claimed.text
    return {
      binding: claimed.bindings.get(name) as VolumeBinding,
      operations: claimed.operations,
      near: 0,
    }
  }
  const service = serviceOf(state, part.service)?.document
  if (service === undefined) return 'the service was removed'
  const whole = templateOf(service)
  const siblings = service.members.filter((task) => task.index !== part.index)
  const constraints = new Constraints(service.document.place, state.region)
  const request = {
    template: { ...whole, storage: sizes },
    features: featuresOf(whole),
    ...{ constraints, counts: SpreadCounts.ofTasks(siblings), random: 0 },
    ...{ newBindingId: newId, owner: service.owner },
  }
  const reason = room.placementFailure(request)
  if (reason !== undefined) return reason.text
  const { spread } = constraints
  const near = siblings.filter(({ places }) => places[spread] === room.valueOf(spread)).length
  const { binding, operations } = room.take(request)
  return { binding: binding as VolumeBinding, operations, near }
}

function freeOffer(agent: AgentState, role: string): Offer {
  const used = unallocate(resources(agent.allocated_resources ?? []))
  const free = subtract(resources(agent.total_resources ?? []), used)
  return {
    ...wholeOffer({ ...agent, total_resources: [...free] }, role),
    allocation_info: { role },
  }
}
