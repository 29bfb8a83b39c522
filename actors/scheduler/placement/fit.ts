/**
 * Finds an offer for each task, by its resources, ports and rules (`place` in its document). Pure,
 * except that a placed task uses up its part of the offer.
 */
import type { Attribute, Offer, OfferOperation, Resource } from '../../../protocol/v1/index.ts'
import { Room } from '../../../src/framework/index.ts'
import { formatValue } from '../../../src/resources/index.ts'
import { hostPorts } from '../../../src/workloads/network.ts'
import type { Template } from '../../../src/workloads/spec.ts'
import { canHouse, type Home, homeOf, house, housingObjection } from '../services/storage.ts'
import type { Counts, Rules } from './constraints.ts'

export interface Placed {
  readonly offer: Offer
  readonly resources: readonly Resource[]
  readonly ports: Readonly<Record<string, number>>
  /** The attributes that matter for its siblings. */
  readonly places: Readonly<Record<string, string>>
  /** Where its data is, if it has storage. */
  readonly home?: Home
  readonly operations: readonly OfferOperation[]
}

/** What is left of an offer. */
export class Space {
  readonly offer: Offer
  /** A task was placed on it. */
  used = false
  /** Of its agent's fault domain. */
  readonly region: string | undefined
  readonly hasGpus: boolean
  readonly #room: Room
  readonly #ports: readonly Ports[]
  readonly #attributes: ReadonlyMap<string, string>

  constructor(offer: Offer, room = roomOf(offer), ports = portsOf(offer)) {
    this.offer = offer
    this.#room = room
    this.#ports = ports
    const named = (offer.attributes ?? []).map(
      (attribute: Attribute) => [attribute.name, formatValue(attribute)] as const,
    )
    const { region, zone } = offer.domain?.fault_domain ?? {}
    this.region = region?.name
    this.hasGpus = (offer.resources ?? []).some(
      ({ name, scalar }) => name === 'gpus' && (scalar?.value ?? 0) > 0,
    )
    this.#attributes = new Map([
      ...(region === undefined ? [] : [['region', region.name] as const]),
      ...(zone === undefined ? [] : [['zone', zone.name] as const]),
      ...named,
      ['host', offer.hostname] as const,
    ])
  }

  /** For trying something out. */
  copy(): Space {
    const ports = this.#ports.map(({ resource, free }) => ({ resource, free: [...free] }))
    const copy = new Space(this.offer, this.#room.copy(), ports)
    copy.used = this.used
    return copy
  }

  valueOf(attribute: string): string | undefined {
    return this.#attributes.get(attribute)
  }

  /** In a few words, why the task does not fit; undefined if it does. */
  objection({ template, rules, counts, home, isSpare }: Request): string | undefined {
    const broken = rules.broken(this, counts)
    if (broken !== undefined) return broken
    if (template.storage !== undefined) {
      const problem = housingObjection(template, home, this.offer, this.#room)
      if (problem !== undefined) return problem
    } else {
      const lacks = this.#room.lacks(amountsOf(template, isSpare))
      if (lacks.length > 0) return `lacks ${lacks.join(', ')}`
    }
    const fixed = Object.values(hostPorts(template.ports)).filter((port) => port > 0)
    const taken = fixed.find((port) => !this.#ports.some(({ free }) => holds(free, port)))
    if (taken !== undefined) return `port ${taken} is not free`
    const free = this.#ports.reduce((sum, { free }) => sum + sizeOf(free), 0)
    return free < Object.keys(template.ports).length ? 'too few free ports' : undefined
  }

  /** Call this only if the task fits. */
  take({ template, rules, luck, home, newHome, isSpare }: Request): Placed {
    this.used = true
    const housing =
      template.storage === undefined
        ? undefined
        : house(template, home, this.offer, this.#room, newHome)
    const resources = [...(housing?.resources ?? this.#room.take(amountsOf(template, isSpare)))]
    const wanted = Object.entries(hostPorts(template.ports))
    const ports: Record<string, number> = {}
    // Fixed ports first, before a random one takes their number.
    for (const [name, number] of wanted.sort(([, a], [, b]) => b - a)) {
      const taken = this.#takePort(number, luck)
      if (taken === undefined) throw new Error(`the offer ${this.offer.id.value} has no port left`)
      ports[name] = taken.port
      resources.push(taken.resource)
    }
    const places = Object.fromEntries(
      rules.attributes.map((name) => [name, this.valueOf(name) ?? '']),
    )
    const ordered = Object.keys(template.ports).map((name) => [name, ports[name] as number])
    return {
      offer: this.offer,
      resources,
      ports: Object.fromEntries(ordered),
      places,
      operations: housing?.operations ?? [],
      ...(housing !== undefined && { home: housing.home }),
    }
  }

  #takePort(
    wanted: number,
    luck: number,
  ): { readonly port: number; readonly resource: Resource } | undefined {
    for (const { resource, free } of this.#ports) {
      const port = wanted > 0 ? wanted : nthPort(free, Math.floor(luck * sizeOf(free)))
      if (port === undefined || !holds(free, port)) continue
      const range = free.find(({ begin, end }) => begin <= port && port <= end) as Range
      const parts = [
        { begin: range.begin, end: port - 1 },
        { begin: port + 1, end: range.end },
      ].filter(({ begin, end }) => begin <= end)
      free.splice(free.indexOf(range), 1, ...parts)
      const { role } = this.offer.allocation_info ?? {}
      const allocated = role === undefined ? {} : { allocation_info: { role } }
      const ranged = { ranges: { range: [{ begin: port, end: port }] } }
      return { port, resource: { ...resource, ...ranged, ...allocated } }
    }
    return undefined
  }
}

function amountsOf({ cpus, mem, disk, gpus = 0 }: Template, isSpare = false) {
  return { cpus, mem, disk, gpus, revocable: isSpare }
}

/** Without what is reserved for instances with storage. */
function roomOf(offer: Offer): Room {
  const resources = (offer.resources ?? []).filter((each) => homeOf(each) === undefined)
  return new Room({ ...offer, resources })
}

interface Range {
  readonly begin: number
  readonly end: number
}

interface Ports {
  readonly resource: Resource
  readonly free: Range[]
}

function portsOf({ resources = [] }: Offer): Ports[] {
  return resources
    .filter(({ name, revocable }) => name === 'ports' && revocable === undefined)
    .map((resource) => ({ resource, free: [...(resource.ranges?.range ?? [])] }))
}

function holds(ranges: readonly Range[], port: number): boolean {
  return ranges.some(({ begin, end }) => begin <= port && port <= end)
}

function nthPort(ranges: readonly Range[], index: number): number | undefined {
  let left = index
  for (const { begin, end } of ranges) {
    if (begin + left <= end) return begin + left
    left -= end - begin + 1
  }
  return undefined
}

function sizeOf(ranges: readonly Range[]): number {
  return ranges.reduce((sum, { begin, end }) => sum + end - begin + 1, 0)
}

export interface Request {
  readonly template: Template
  readonly rules: Rules
  /** Of its siblings. Placing a task adds to them. */
  readonly counts: Counts
  /**
   * Random, from 0 to 1: picks one of the free ports. If another program on the host uses it, the
   * next attempt gets a different one.
   */
  readonly luck: number
  /** Where its data is, if it has run before. */
  readonly home?: Home | undefined
  /** Id for a new home. */
  readonly newHome: string
  /** It runs on revocable resources. */
  readonly isSpare?: boolean
}

/**
 * Places a task where it has the fewest siblings, and prefers offers that are already in use. If it
 * fits nowhere, returns the reason for each host.
 */
export function place(
  request: Request,
  spaces: readonly Space[],
): Placed | ReadonlyMap<string, string> {
  const fitting =
    request.template.storage === undefined ? spaces : spaces.filter(({ offer }) => canHouse(offer))
  const best = bestOf(request, fitting)
  if (best === undefined) {
    return new Map(
      fitting.map((space) => [space.offer.hostname, space.objection(request) ?? ''] as const),
    )
  }
  const placed = best.take(request)
  request.counts.add(placed.places)
  return placed
}

/** Other tasks use hosts with GPUs only if they fit nowhere else. */
function bestOf(request: Request, spaces: readonly Space[]): Space | undefined {
  const isPlain = !request.template.gpus && spaces.some(({ hasGpus }) => hasGpus)
  return (isPlain ? bestAmong(request, spaces, true) : undefined) ?? bestAmong(request, spaces)
}

function bestAmong(
  request: Request,
  spaces: readonly Space[],
  withoutGpus = false,
): Space | undefined {
  const { rules, counts } = request
  let best: Space | undefined
  let least = Number.POSITIVE_INFINITY
  for (const used of [true, false]) {
    for (const space of spaces) {
      if (space.used !== used || (withoutGpus && space.hasGpus)) continue
      const crowd = counts.of(rules.spread, space.valueOf(rules.spread) ?? '')
      if (crowd >= least || space.objection(request) !== undefined) continue
      // Nothing can be better.
      if (crowd === 0) return space
      best = space
      least = crowd
    }
  }
  return best
}
