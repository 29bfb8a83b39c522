/**
 * With requests, a framework describes its next tasks. The framework is then offered only agents
 * that fit at least one such task, and only as much as the tasks can use. For 3 tasks of 2 CPUs, it
 * gets 6 CPUs of an agent that has 16 free, and other clients get the other 10 in the same run.
 *
 * Requests stay in effect until the next REQUEST or subscription. Pending offers count towards the
 * requests, so that framework gets no second offer meanwhile. Answered offers do not count: after a
 * launch of the 3 tasks, the framework is offered 6 CPUs again, unless it sends new requests.
 */

import type { Request } from '../../../protocol/v1/framework.ts'
import type { Resource } from '../../../protocol/v1/resources.ts'
import {
  fromMillis,
  isReserved,
  isRevocable,
  merge,
  quantityMillis,
  withScalar,
} from '../../../src/resources/index.ts'
import { type Bundle, bundleOf, EMPTY, isPlain, type ResourceNames } from '../bundles/bundle.ts'
import { type Cluster, open } from '../cluster.ts'
import type { Agent, Client, Need, Requests } from '../model.ts'
import { admits, needOf, provides, stockOf, tasksIn } from './need.ts'

/**
 * Replaces the requests of a client. Without requests, the client's offers are not restricted. A
 * new kind of task clears the client's filters, because the client declined those resources for
 * other tasks. Returns whether new offers may now be possible.
 */
export function setRequests(
  cluster: Cluster,
  client: Client,
  documents: readonly Request[],
): boolean {
  const former = client.requests
  if (documents.length === 0) {
    client.requests = undefined
    if (former !== undefined) open(cluster, client)
    return former !== undefined
  }
  const needs = documents.map((document) => needOf(document, cluster.names))
  const requests = { needs, left: needs.map(({ count }) => count), offered: new Map() }
  for (const [agent, { millis }] of former?.offered ?? []) changeOffered(requests, agent, millis, 1)
  client.requests = requests
  const before = new Map(former?.needs.map(({ kind }, index) => [kind, former.left[index]!]))
  if (needs.some(({ kind }) => !before.has(kind))) client.filters.clear()
  const isMore = needs.some(({ kind }, index) => requests.left[index]! > (before.get(kind) ?? 0))
  if (isMore) open(cluster, client)
  return isMore
}

/** The part of a bundle that the requests can use. EMPTY if none of their tasks fits. */
export function requestedOf(
  { needs, left }: Requests,
  agent: Agent,
  bundle: Bundle,
  names: ResourceNames,
): Bundle {
  if (left.every((count) => count <= 0)) return EMPTY
  const stock = stockOf(bundle, names)
  const fitting: Array<[Need, number]> = []
  for (const [index, need] of needs.entries()) {
    if (left[index]! <= 0 || !admits(need, agent)) continue
    const tasks = tasksIn(stock, need, left[index]!)
    if (tasks > 0) fitting.push([need, tasks])
  }
  return fitting.length > 0 ? partFor(fitting, bundle, names) : EMPTY
}

/** The part of a bundle for these numbers of tasks, or as much of that part as the bundle has. */
export function partFor(
  counts: ReadonlyArray<readonly [Need, number]>,
  bundle: Bundle,
  names: ResourceNames,
): Bundle {
  const wanted = new Float64Array(bundle.millis.length)
  const whole = new Set<Resource>()
  for (const [need, tasks] of counts) {
    for (const { number, millis } of need.amounts) wanted[number]! += tasks * millis
    for (const resource of bundle.resources) if (isWhole(need, resource)) whole.add(resource)
  }
  return cut(bundle, wanted, whole, names)
}

/**
 * Whether an offer for this need gets the resource uncut. That holds for reservations, for
 * revocable resources that the need accepts, for its unique resources, and for all ports if the
 * need has any.
 */
function isWhole({ amounts, ports, unique }: Need, resource: Resource): boolean {
  // Other roles cannot use a reservation, so cutting it would help nobody.
  if (isReserved(resource)) return true
  if (isRevocable(resource)) {
    return amounts.some(({ name, revocable }) => revocable && name === resource.name)
  }
  return (
    (ports > 0 && resource.name === 'ports') || unique.some((wanted) => provides(resource, wanted))
  )
}

/**
 * The `whole` resources, and plain resources for the rest of `wanted`. If 6 CPUs are wanted and 4
 * reserved CPUs are whole, the result has 2 unreserved CPUs beside them. Changes `wanted`.
 */
function cut(
  bundle: Bundle,
  wanted: Float64Array,
  whole: ReadonlySet<Resource>,
  names: ResourceNames,
): Bundle {
  for (const resource of whole) {
    if (resource.type !== 'SCALAR' || resource.disk !== undefined) continue
    wanted[names.number(resource.name)]! -= quantityMillis(resource)
  }
  let isCut = false
  const parts: Resource[] = []
  for (const resource of bundle.resources) {
    if (whole.has(resource)) {
      parts.push(resource)
      continue
    }
    const isDivided = isPlain(resource) && resource.disk === undefined
    const part = isDivided ? (wanted[names.number(resource.name)] ?? 0) : 0
    if (isDivided && part >= quantityMillis(resource)) parts.push(resource)
    else {
      isCut = true
      if (part > 0) parts.push(withScalar(resource, fromMillis(part)))
    }
  }
  return isCut ? bundleOf(merge(parts), names) : bundle
}

/** Counts an offer towards the client's requests. */
export function addOffered({ requests }: Client, agent: Agent, { millis }: Bundle): void {
  if (requests !== undefined) changeOffered(requests, agent, millis, 1)
}

/**
 * Stops counting resources that the framework has used or declined, or whose offer was rescinded.
 */
export function removeOffered(
  cluster: Cluster,
  client: Client,
  agent: Agent,
  resources: readonly Resource[],
): void {
  const { requests } = client
  if (requests?.offered.has(agent) !== true) return
  const before = [...requests.left]
  changeOffered(requests, agent, bundleOf(merge(resources), cluster.names).millis, -1)
  if (requests.left.some((count, index) => count > before[index]!)) open(cluster, client)
}

/** Stops counting all offers of the agent. */
export function clearOffered(cluster: Cluster, client: Client, agent: Agent): void {
  const offered = client.requests?.offered.get(agent)
  if (offered === undefined) return
  changeOffered(client.requests!, agent, offered.millis, -1)
  open(cluster, client)
}

/**
 * Changes the amounts that the client has on offer of the agent, and recomputes how many tasks fit
 * into them. Needs take their turn in the order of the requests. An offer of 5 CPUs counts as 2
 * tasks of a first need of 2 CPUs, and 1 task of a second need of 1 CPU.
 */
function changeOffered(requests: Requests, agent: Agent, change: Float64Array, sign: 1 | -1): void {
  const { needs, left, offered } = requests
  const before = offered.get(agent)
  before?.tasks.forEach((tasks, index) => {
    left[index]! += tasks
  })
  const millis = new Float64Array(Math.max(change.length, before?.millis.length ?? 0))
  let total = 0
  for (let i = 0; i < millis.length; i++) {
    millis[i] = Math.max(0, (before?.millis[i] ?? 0) + sign * (change[i] ?? 0))
    total += millis[i]!
  }
  if (total === 0) {
    offered.delete(agent)
    return
  }
  const rest = new Float64Array(millis)
  const tasks = needs.map((need, index) => {
    if (need.amounts.length === 0 || !admits(need, agent)) return 0
    const count = need.amounts.reduce(
      (most, { number, millis }) => Math.min(most, Math.floor((rest[number] ?? 0) / millis)),
      left[index]!,
    )
    for (const { number, millis } of need.amounts) rest[number]! -= count * millis
    left[index]! -= count
    return count
  })
  offered.set(agent, { millis, tasks })
}

/** The thousandths of one scalar in these resources. */
export function millisOf(resources: readonly Resource[], name: string): number {
  let millis = 0
  for (const each of resources)
    if (each.name === name && each.type === 'SCALAR') millis += quantityMillis(each)
  return millis
}
