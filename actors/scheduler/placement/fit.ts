/**
 * Decides whether a task fits an offer, and takes the task's resources out of the offer. A task
 * fits if the agent satisfies the task's rules (`place` in its document) and has its features, and
 * if the offer has its resources, storage and ports.
 *
 * Example: an offer has 4 cpus. `take` places a task of 3, and `placementFailure` then reports a
 * lack of cpus for a task of 2.
 */

import type { Offer, OfferOperation, Resource } from '../../../protocol/v1/index.ts'
import { invariant } from '../../../src/base/invariant.ts'
import { mapValues } from '../../../src/base/map-values.ts'
import { Room } from '../../../src/framework/index.ts'
import {
  countRanges,
  inRanges,
  type RangeList,
  subtractRanges,
} from '../../../src/resources/index.ts'
import { type Amounts, amountsIn, type SomeAmounts } from '../../../src/workloads/fit/amounts.ts'
import { attributeOf, placesOf } from '../../../src/workloads/fit/attributes.ts'
import type { Constraints, SpreadCounts } from '../../../src/workloads/fit/constraints.ts'
import { type Feature, featuresOf, missingInOffer } from '../../../src/workloads/fit/features.ts'
import { type Obstacle, shortageIn } from '../../../src/workloads/fit/obstacles.ts'
import { hostPorts, wantedPorts } from '../../../src/workloads/network.ts'
import { launchAmounts, partsOf } from '../../../src/workloads/parts.ts'
import type { Template } from '../../../src/workloads/spec.ts'
import { ownStorage } from '../../../src/workloads/storage.ts'
import type { VolumeBinding } from '../core/groups.ts'
import { bindingFailure, bindingIdOf, bindVolumes } from '../data/volumes/bindings.ts'
import { NamedVolumes, type StorageNeed, type TakenStorage } from '../data/volumes/named.ts'
import type { PortsToLeave } from './host-ports.ts'

/** What a placed task has got from an offer. */
export interface Placement {
  readonly offer: Offer
  readonly resources: readonly Resource[]
  readonly ports: Readonly<Record<string, number>>
  /** The agent's values of the attributes that the task's rules count, such as `{ rack: 'r1' }`. */
  readonly places: Readonly<Record<string, string>>
  /** Where the task's data is, if the task has its own storage. */
  readonly binding?: VolumeBinding
  /** The operations that reserve and create the task's own storage before the launch. */
  readonly operations: readonly OfferOperation[]
  /**
   * The task's named storage, whose resources are also in `resources`. Its operations are separate,
   * because other tasks on this offer may need the same volumes even if this task is cancelled.
   */
  readonly storage?: TakenStorage
}

/** What is left of an offer after the tasks that were placed on it. */
export class RemainingOffer {
  readonly offer: Offer
  /** Number of tasks that were placed on the offer. */
  tasks = 0
  /** The region of the agent's fault domain. */
  readonly region: string | undefined
  /** The agent has GPUs, even if all are in use and the offer has none. */
  readonly hasGpus: boolean
  /**
   * The remaining resources and ports. They are parsed on first use, because a large cluster sends
   * far more offers than a task looks at.
   */
  #parsedRoom: Room | undefined
  #parsedPorts: readonly Ports[] | undefined
  #named: NamedVolumes | undefined
  readonly #portsToLeave: PortsToLeave | undefined
  #portsForOthers: number | undefined

  constructor(offer: Offer, portsToLeave?: PortsToLeave, hostHasGpus = false) {
    this.offer = offer
    this.#portsToLeave = portsToLeave
    this.region = offer.domain?.fault_domain?.region.name
    this.hasGpus = hostHasGpus || offersGpus(offer)
  }

  get #room(): Room {
    this.#parsedRoom ??= roomOf(this.offer)
    return this.#parsedRoom
  }

  get #ports(): readonly Ports[] {
    this.#parsedPorts ??= portsOf(this.offer)
    return this.#parsedPorts
  }

  /** An independent copy, for a trial. */
  copy(): RemainingOffer {
    const copy = new RemainingOffer(this.offer, this.#portsToLeave, this.hasGpus)
    copy.tasks = this.tasks
    copy.#named = this.#named?.copy()
    copy.#parsedRoom = this.#parsedRoom?.copy()
    copy.#parsedPorts = this.#parsedPorts
    return copy
  }

  /**
   * Subtracts resources and ports without placing a task. For an offer that stands for a whole
   * agent, this leaves out what is in use.
   */
  occupy({ cpus = 0, mem = 0, disk = 0, gpus = 0 }: SomeAmounts, ports: readonly number[]): void {
    this.#room.take({ cpus, mem, disk, gpus })
    for (const port of ports) this.#takePort(port)
  }

  /** The amounts that are left. */
  amounts(): Amounts {
    const all = Number.POSITIVE_INFINITY
    return amountsIn(this.#room.copy().take({ cpus: all, mem: all, disk: all, gpus: all }))
  }

  valueOf(attribute: string): string | undefined {
    return attributeOf(this.offer, attribute)
  }

  /** The first reason why the task could not run on this agent, however much were free there. */
  mismatch({ constraints, counts, barred, features }: PlacementRequest): Obstacle | undefined {
    const rule = constraints.broken(this, counts)
    if (rule !== undefined) return rule
    const reason = barred?.(this.offer)
    if (reason !== undefined) return { kind: 'barred', reason }
    return features?.length ? missingInOffer(this.offer, features) : undefined
  }

  /**
   * The first reason why the task does not fit, or undefined if the task fits. The offer stays as
   * it is.
   */
  placementFailure(request: PlacementRequest): Obstacle | undefined {
    const { template, binding, isSpare, agentId } = request
    if (agentId !== undefined && agentId !== this.offer.agent_id.value)
      return { kind: 'other_host' }
    const mismatch = this.mismatch(request)
    if (mismatch !== undefined) return mismatch
    const rest = request.storage?.length ? this.copy() : this
    const storage = rest.#takeStorageFor(request)
    if (storage !== undefined && 'kind' in storage) return storage
    const shortage =
      ownStorage(template) === undefined
        ? shortageIn(rest.#room, amountsOf(template, isSpare))
        : bindingFailure(template, binding, this.offer, rest.#room)
    return shortage ?? this.#portProblem(wantedPorts(template.ports))
  }

  /**
   * Why the task cannot get its ports, where 0 stands for any free port. A team must leave some
   * ports to other teams (host-ports.ts): with 10 free ports of which 8 are for others, a task gets
   * 2, but not 3.
   */
  #portProblem(wanted: readonly number[]): Obstacle | undefined {
    if (wanted.length === 0) return undefined
    const taken = wanted.find(
      (port) => port > 0 && !this.#ports.some(({ free }) => inRanges(free, port)),
    )
    if (taken !== undefined) return { kind: 'port', port: taken }
    const free = countOf(this.#ports)
    this.#portsForOthers ??= this.#portsToLeave?.(this.offer, countOf(portsOf(this.offer))) ?? 0
    if (free - this.#portsForOthers >= wanted.length) return undefined
    const kept = free < wanted.length ? 0 : this.#portsForOthers
    return { kind: 'ports', wanted: wanted.length, free, kept }
  }

  /**
   * Takes named storage out of the offer. On failure the result is the reason, and this object must
   * not be used again, because a part may have been taken.
   */
  takeStorage(needs: readonly StorageNeed[], isGroup = false): TakenStorage | Obstacle {
    this.#named ??= new NamedVolumes(this.offer)
    return this.#named.take(needs, this.#room, isGroup)
  }

  #takeStorageFor({
    storage,
    template,
    isTrial,
  }: PlacementRequest): TakenStorage | Obstacle | undefined {
    if (!storage?.length) return undefined
    return this.takeStorage(storage, isTrial !== true && partsOf(template).length > 0)
  }

  /**
   * Takes the task's resources, storage and ports out of the offer. Call this only if the task
   * fits.
   */
  take(request: PlacementRequest): Placement {
    const { template, constraints, binding, newBindingId, owner, isSpare } = request
    this.tasks++
    const storage = this.#takeStorageFor(request) as TakenStorage | undefined
    const bound =
      ownStorage(template) === undefined
        ? undefined
        : bindVolumes(template, binding, this.offer, this.#room, newBindingId, owner)
    const resources = [...(bound?.resources ?? this.#room.take(amountsOf(template, isSpare)))]
    resources.push(...(storage?.resources ?? []))
    const wanted = Object.entries(hostPorts(template.ports))
    const ports: Record<string, number> = {}
    // Fixed ports are taken first, or a random choice for a port 0 could take a fixed port's
    // number.
    for (const [name, number] of wanted.sort(([, a], [, b]) => b - a)) {
      const port = number || this.#anyPort(request)
      // Two names with the same fixed number, such as 53 for TCP and for UDP, share one port of the
      // offer.
      if (!Object.values(ports).includes(port)) {
        const resource = this.#takePort(port)
        invariant(resource !== undefined, 'a task that fits an offer finds its ports there')
        resources.push(resource)
      }
      ports[name] = port
    }
    return {
      offer: this.offer,
      resources,
      ports: mapValues(template.ports, (_, name) => ports[name] as number),
      places: placesOf(constraints.attributes, this.offer),
      operations: bound?.operations ?? [],
      ...(bound !== undefined && { binding: bound.binding }),
      ...(storage !== undefined && { storage }),
    }
  }

  /**
   * A free port, if possible one on which no route listens. The search begins at a random port.
   * Call this only if a port is free.
   */
  #anyPort({ random, isRouted }: PlacementRequest): number {
    let first: number | undefined
    for (const { free } of this.#ports) {
      const size = countRanges(free)
      for (let step = 0; step < size; step++) {
        const port = nthPort(free, (Math.floor(random * size) + step) % size) as number
        if (!isRouted?.(port)) return port
        first ??= port
      }
    }
    return first as number
  }

  /** Takes the port out of the offer. Undefined if it is not free. */
  #takePort(port: number): Resource | undefined {
    const at = this.#ports.findIndex(({ free }) => inRanges(free, port))
    if (at < 0) return undefined
    const { resource, free } = this.#ports[at] as Ports
    const range = [{ begin: port, end: port }]
    this.#parsedPorts = this.#ports.with(at, { resource, free: subtractRanges(free, range) })
    const { role } = this.offer.allocation_info ?? {}
    const allocated = role === undefined ? {} : { allocation_info: { role } }
    return { ...resource, ranges: { range }, ...allocated }
  }
}

export function offersGpus({ resources = [] }: Offer): boolean {
  return resources.some(({ name, scalar }) => name === 'gpus' && (scalar?.value ?? 0) > 0)
}

/**
 * A value that is equal for tasks with the same amounts, ports and features. With the same rules
 * such tasks fit the same offers, unless they have storage or `max_per`.
 */
export function shapeOf({ template, features, isSpare }: PlacementRequest): object {
  return [amountsOf(template, isSpare), wantedPorts(template.ports), features]
}

/** The total size of the instance's own volumes that `home` does not have yet, MB. */
export function newVolumesMb(template: Template, home?: VolumeBinding): number {
  return Object.entries(ownStorage(template) ?? {})
    .filter(([folder]) => !Object.hasOwn(home?.volumes ?? {}, folder))
    .reduce((sum, [, mb]) => sum + mb, 0)
}

function amountsOf(template: Template, isSpare = false) {
  const { cpus, mem, disk, gpus = 0 } = launchAmounts(template)
  return { cpus, mem, disk, gpus, revocable: isSpare }
}

/**
 * The offer's resources, without those that Mesos has reserved for instances with their own
 * storage.
 */
function roomOf(offer: Offer): Room {
  const resources = (offer.resources ?? []).filter((each) => bindingIdOf(each) === undefined)
  return new Room({ ...offer, resources })
}

interface Ports {
  readonly resource: Resource
  readonly free: RangeList
}

function portsOf({ resources = [] }: Offer): Ports[] {
  return resources
    .filter(({ name, revocable }) => name === 'ports' && revocable === undefined)
    .map((resource) => ({ resource, free: resource.ranges?.range ?? [] }))
}

function nthPort(ranges: RangeList, index: number): number | undefined {
  let left = index
  for (const { begin, end } of ranges) {
    if (begin + left <= end) return begin + left
    left -= end - begin + 1
  }
  return undefined
}

function countOf(ports: readonly Ports[]): number {
  return ports.reduce((sum, { free }) => sum + countRanges(free), 0)
}

/** All that decides whether one task fits an offer. */
export interface PlacementRequest {
  readonly template: Template
  /** The features that the template needs from the agent. */
  readonly features?: readonly Feature[]
  readonly constraints: Constraints
  /** Returns why the task must not start on an agent for now, or undefined if the task may. */
  readonly barred?: ((offer: Offer) => string | undefined) | undefined
  /**
   * The number of siblings for each value of an attribute. `placeOn` in search.ts adds each placed
   * task.
   */
  readonly counts: SpreadCounts
  /**
   * A random number from 0 to 1, which picks among the free ports. If another program on the host
   * already uses the chosen port, the next attempt will probably get a different one.
   */
  readonly random: number
  /**
   * Whether a route listens on a port. A task avoids such ports, because a proxy on its host would
   * get the task's requests.
   */
  readonly isRouted?: (port: number) => boolean
  /** Where the task's data is, if the instance has run before. */
  readonly binding?: VolumeBinding | undefined
  /** The named storage that the task mounts. */
  readonly storage?: readonly StorageNeed[]
  /** The request only tests for room, and the task is never launched. */
  readonly isTrial?: boolean
  /** The only agent that may run the task. */
  readonly agentId?: string | undefined
  /** The id for a new binding, if the task creates volumes. */
  readonly newBindingId: string
  /** The principal that owns the volumes of a new binding. */
  readonly owner?: string | undefined
  /** The task is of the class "spare", and may run on revocable resources. */
  readonly isSpare?: boolean
}

/**
 * A request for a trial. Nothing is launched, so the choice of ports and the id of a binding do not
 * matter.
 */
export function trialRequest(
  template: Template,
  constraints: Constraints,
  counts: SpreadCounts,
  more?: Partial<PlacementRequest>,
): PlacementRequest {
  const features = featuresOf(template)
  return { template, features, constraints, counts, random: 0, newBindingId: '', ...more }
}
