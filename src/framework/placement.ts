/** Places tasks on offers. Calculates in thousandths, so that sums of fractions are exact. */

import type { PortMapping } from '../../protocol/v1/container.ts'
import type { Offer } from '../../protocol/v1/offer.ts'
import type { Resource } from '../../protocol/v1/resources.ts'
import { defined } from '../base/defined.ts'
import { inRanges, toMillis } from '../resources/index.ts'
import { serviceReservation } from '../resources/service-storage.ts'

/** The request of a task. `mem` and `disk` are in MB. */
export interface Request {
  readonly cpus: number
  readonly mem: number
  readonly disk?: number
  /** Number of whole devices. Only frameworks with the capability GPU_RESOURCES are offered any. */
  readonly gpus?: number
  /** Prefers revocable resources, for which the task may be killed at any time. */
  readonly revocable?: boolean
  /** Persistent volumes that the task uses. */
  readonly volumes?: readonly VolumeRequest[]
  /** Ports in the task's own network (`container.network_infos`). */
  readonly publish?: readonly PortRequest[]
}

/** A port of the host that is mapped to one of the task. */
export interface PortRequest {
  /** Default: any offered port. */
  readonly host?: number
  readonly container: number
  /** Default: `tcp`. */
  readonly protocol?: string
}

export interface VolumeRequest {
  readonly id: string
  /** Path below the task's sandbox. Default: the volume's own path. */
  readonly path?: string
  readonly readOnly?: boolean
}

const NAMES = ['cpus', 'mem', 'disk', 'gpus'] as const
type Name = (typeof NAMES)[number]

/** A resource of the offer, and its remaining amount. */
interface Piece {
  readonly resource: Resource
  left: number
}

/** The resources of one name, and their total remaining amount. */
interface Stock {
  readonly pieces: Piece[]
  left: number
}

function emptyStocks(): Readonly<Record<Name, Stock>> {
  const stock = () => ({ pieces: [], left: 0 })
  return { cpus: stock(), mem: stock(), disk: stock(), gpus: stock() }
}

/**
 * The rest of an offer while tasks are placed on it: plain scalars (those reserved for the role are
 * used first), revocable resources, and persistent volumes.
 */
export class Room {
  readonly #own = emptyStocks()
  readonly #lent = emptyStocks()
  readonly #ports: Resource[] = []
  readonly #takenPorts = new Set<number>()
  readonly #volumes = new Map<string, Resource>()
  /** The role of the offer, which its resources must name. */
  readonly #role: string | undefined
  readonly #offer: Offer

  constructor(offer: Offer) {
    this.#offer = offer
    this.#role = offer.allocation_info?.role
    const { resources = [] } = offer
    // These come last, because the rules may keep a framework from using them.
    const ofServices = resources.filter(serviceReservation)
    const others = resources.filter((each) => !ofServices.includes(each))
    for (const resource of [...others, ...ofServices]) {
      const { disk, revocable } = resource
      const name = NAMES.find((each) => each === resource.name)
      if (disk?.persistence !== undefined) this.#volumes.set(disk.persistence.id, resource)
      else if (resource.name === 'ports') this.#ports.push(resource)
      else if (name !== undefined && disk === undefined) {
        const piece = { resource, left: toMillis(resource.scalar?.value ?? 0) }
        const stock = (revocable === undefined ? this.#own : this.#lent)[name]
        stock.left += piece.left
        const isFirst = isReserved(resource) && !ofServices.includes(resource)
        if (revocable === undefined && isFirst) stock.pieces.unshift(piece)
        else stock.pieces.push(piece)
      }
    }
  }

  /** A copy, to try whether several tasks fit before any is placed. */
  copy(): Room {
    const copy = new Room(this.#offer)
    for (const name of NAMES) {
      copyLeft(this.#own[name], copy.#own[name])
      copyLeft(this.#lent[name], copy.#lent[name])
    }
    for (const port of this.#takenPorts) copy.#takenPorts.add(port)
    for (const id of copy.#volumes.keys()) if (!this.#volumes.has(id)) copy.#volumes.delete(id)
    return copy
  }

  /** Names of missing or insufficient resources. Empty: the request fits. */
  lacks(request: Request): string[] {
    // Called for every offer and task, where most of the time is spent.
    const missing: string[] = []
    for (const name of NAMES)
      if (toMillis(request[name] ?? 0) > this.#stock(request, name).left) missing.push(name)
    for (const { id } of request.volumes ?? [])
      if (!this.#volumes.has(id)) missing.push(`volume ${id}`)
    for (const [index, port] of this.#chosen(request).entries())
      if (port === undefined) {
        const host = request.publish?.[index]?.host
        missing.push(host === undefined ? 'ports' : `port ${host}`)
      }
    return missing
  }

  /** The host ports for a request, in its order, before they are taken. */
  mappings(request: Request): PortMapping[] {
    const ports = this.#chosen(request)
    return (request.publish ?? []).map(({ container, protocol }, index) =>
      defined({ host_port: ports[index] ?? 0, container_port: container, protocol }),
    )
  }

  #chosen({ publish: ports = [] }: Request): (number | undefined)[] {
    if (ports.length === 0) return []
    const chosen = new Set(ports.map(({ host }) => host))
    return ports.map(({ host }) => {
      if (host !== undefined) return this.#portsWith(host) && host
      const port = this.#freePort(chosen)
      if (port !== undefined) chosen.add(port)
      return port
    })
  }

  #portsWith(port: number): Resource | undefined {
    if (this.#takenPorts.has(port)) return undefined
    return this.#ports.find(({ ranges }) => inRanges(ranges?.range ?? [], port))
  }

  #freePort(chosen: ReadonlySet<number | undefined>): number | undefined {
    for (const { ranges } of this.#ports)
      for (const { begin, end } of ranges?.range ?? [])
        for (let port = begin; port <= end; port++)
          if (!chosen.has(port) && !this.#takenPorts.has(port)) return port
    return undefined
  }

  /** Takes a request out of the room, as far as it fits: ask `lacks` first. Returns the task's resources. */
  take(request: Request): Resource[] {
    const resources: Resource[] = []
    for (const name of NAMES) {
      let wanted = toMillis(request[name] ?? 0)
      const stock = this.#stock(request, name)
      for (const piece of stock.pieces) {
        const taken = Math.min(wanted, piece.left)
        if (taken === 0) continue
        wanted -= taken
        piece.left -= taken
        stock.left -= taken
        resources.push({ ...piece.resource, scalar: { value: taken / 1000 } })
      }
    }
    for (const port of this.#chosen(request)) {
      const resource = port === undefined ? undefined : this.#portsWith(port)
      if (port === undefined || resource === undefined) continue
      this.#takenPorts.add(port)
      resources.push({ ...resource, ranges: { range: [{ begin: port, end: port }] } })
    }
    for (const { id, path, readOnly } of request.volumes ?? []) {
      const volume = this.#volumes.get(id)
      if (volume === undefined) continue
      if (volume.shared === undefined) this.#volumes.delete(id)
      resources.push(seenAs(volume, path, readOnly))
    }
    return resources.map((resource) => this.#allocated(resource))
  }

  /** A task has either revocable or non-revocable resources of a name, never both. */
  #stock(request: Request, name: Name): Stock {
    const lent = this.#lent[name]
    const isLent = request.revocable === true && lent.left >= toMillis(request[name] ?? 0)
    return isLent ? lent : this.#own[name]
  }

  #allocated(resource: Resource): Resource {
    if (this.#role === undefined) return resource
    return { ...resource, allocation_info: { role: this.#role } }
  }
}

function copyLeft(from: Stock, to: Stock): void {
  to.left = from.left
  for (const [index, { left }] of from.pieces.entries()) to.pieces[index]!.left = left
}

function seenAs(volume: Resource, path?: string, readOnly?: boolean): Resource {
  if (path === undefined && !readOnly) return volume
  const mode = readOnly ? 'RO' : (volume.disk?.volume?.mode ?? 'RW')
  const container_path = path ?? volume.disk?.volume?.container_path ?? ''
  return { ...volume, disk: { ...volume.disk, volume: { mode, container_path } } }
}

function isReserved({ reservations, role }: Resource): boolean {
  return (reservations?.length ?? 0) > 0 || (role !== undefined && role !== '*')
}
