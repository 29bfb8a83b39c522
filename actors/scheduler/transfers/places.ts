/** Finds the agents that could get the volumes of a transfer. Pure. */

import type { Offer, OfferOperation } from '../../../protocol/v1/index.ts'
import { resources, subtract, unallocate } from '../../../src/resources/index.ts'
import { Constraints, SpreadCounts } from '../../../src/workloads/fit/constraints.ts'
import { obstacleText } from '../../../src/workloads/fit/obstacles.ts'
import type { VolumeBinding } from '../core/groups.ts'
import { rolesOfName } from '../core/roles.ts'
import { VACATE_MS } from '../core/state.ts'
import { idOf, type SurveyedAgent } from '../core/survey.ts'
import type { Member } from '../data/colocation.ts'
import type { DataState } from '../data/state.ts'
import { bindingPrefixOf, type Host, isSameHolder, nameOf } from '../data/subjects.ts'
import type { Part } from '../data/transfer.ts'
import { NAMED_FOLDER } from '../data/volumes/named.ts'
import { tryMembers } from '../placement/colocated-host.ts'
import { RemainingOffer, trialRequest } from '../placement/fit.ts'
import { wholeOffer } from '../placement/survey.ts'
import { templateToLaunch } from '../services/service.ts'
import { serviceOf } from '../services/workload.ts'

export interface Destination extends Host {
  readonly bindings: ReadonlyMap<Part, VolumeBinding>
  /** The operations that reserve the resources and create the volumes. */
  readonly operations: readonly OfferOperation[]
  /** Why members of the group cannot run there. */
  readonly unfit: readonly string[]
}

export interface WantedVolumes {
  readonly part: Part
  /** In MB, by directory. */
  readonly sizes: Readonly<Record<string, number>>
}

/**
 * The agents that have room for the volumes and their instances, best first, and a reason for each
 * other agent. The best agent fits the most members, then has the fewest siblings, then the most
 * free disk.
 * @param members the services and jobs of the colocation, which must follow the data
 * @param mustFit whether an agent needs room for all members, or only ranks higher with it
 */
export function placesFor(
  state: DataState,
  agents: readonly SurveyedAgent[],
  wanted: readonly WantedVolumes[],
  members: readonly Member[],
  mustFit: boolean,
): { readonly places: Destination[]; readonly reasons: string[] } {
  const role = rolesOfName(state.roles, nameOf((wanted[0] as WantedVolumes).part)).storage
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
    const unfit = [...tryMembers(state, members, room, isPart)].map(
      ([{ name }, why]) => `${obstacleText(why)} for ${name}`,
    )
    if (mustFit && unfit.length > 0) return refused(unfit.join(', '))
    const disk = offer.resources?.find(({ name }) => name === 'disk')?.scalar?.value ?? 0
    const place = { agent_id: idOf(agent), host: offer.hostname, bindings, operations }
    return [{ ...place, unfit, near, disk }]
  })
  fitting.sort((a, b) => a.unfit.length - b.unfit.length || a.near - b.near || b.disk - a.disk)
  return { places: fitting, reasons }
}

interface Taken {
  readonly binding: VolumeBinding
  readonly operations: readonly OfferOperation[]
  /** The number of the service's other instances on the agent, or in its spread domain. */
  readonly near: number
}

/** Takes the room for one part's volumes and instance, or returns why they do not fit. */
function takeRoom(
  state: DataState,
  room: RemainingOffer,
  { part, sizes }: WantedVolumes,
): Taken | string {
  const newId = bindingPrefixOf(part) + state.cx.newId().slice(0, 8)
  if ('storage' in part) {
    const { storage: name } = part
    const { owner } = state.namedStorage.get(name) ?? {}
    const storageTaken = room.takeStorage([{ name, size: sizes[NAMED_FOLDER] ?? 1, newId, owner }])
    if ('kind' in storageTaken) return obstacleText(storageTaken)
    const binding = storageTaken.bindings.get(name) as VolumeBinding
    return { binding, operations: storageTaken.operations, near: 0 }
  }
  const service = serviceOf(state, part.service)?.document
  if (service === undefined) return 'the service was removed'
  const whole = templateToLaunch(service)
  const siblings = service.members.filter((task) => task.index !== part.index)
  const constraints = new Constraints(service.document.place, state.master.region)
  const request = trialRequest(whole, constraints, SpreadCounts.ofTasks(siblings), {
    template: { ...whole, storage: sizes },
    newBindingId: newId,
    owner: service.owner,
  })
  const reason = room.placementFailure(request)
  if (reason !== undefined) return obstacleText(reason)
  const { spread } = constraints
  const { state_replicas: replicas = 0 } = whole
  // A replica of a state minds only the other replicas, which must not be lost together.
  const rivals = siblings.filter(({ index }) => part.index >= replicas || index < replicas)
  const near = rivals.filter(({ places }) => places[spread] === room.valueOf(spread)).length
  const { binding, operations } = room.take(request)
  return { binding: binding as VolumeBinding, operations, near }
}

/** The unallocated resources of an agent, as an offer for a trial placement. */
function freeOffer(agent: SurveyedAgent, role: string): Offer {
  const used = unallocate(resources(agent.allocated_resources ?? []))
  const free = subtract(resources(agent.total_resources ?? []), used)
  return {
    ...wholeOffer({ ...agent, total_resources: [...free] }, role),
    allocation_info: { role },
  }
}
