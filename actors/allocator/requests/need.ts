/**
 * A need is one parsed request of a framework: the size of a task, and the agents that suit the
 * task. This file parses requests, and counts how many tasks of a need fit into a bundle.
 */

import type { Request } from '../../../protocol/v1/framework.ts'
import type { Resource } from '../../../protocol/v1/resources.ts'
import {
  containsRanges,
  countRanges,
  formatScalar,
  isRevocable,
  isShared,
  quantityMillis,
} from '../../../src/resources/index.ts'
import type { Bundle, ResourceNames } from '../bundles/bundle.ts'
import { admissionTo, constraintsText } from '../eligibility/constraints.ts'
import type { Agent, Amount, Need } from '../model.ts'

/**
 * Parses a request. Frameworks repeat all their requests after each launch, so this must be cheap.
 *
 * The scalar `ports:2` asks for any two ports. Ranges, sets and particular disks are `unique`. A
 * gang, and a request without a count, get a `count` of Infinity: the framework is offered every
 * agent that fits a task, and chooses among them.
 */
export function needOf(request: Request, names: ResourceNames): Need {
  const { count, together = false, agent_id, attribute_constraints = [], resources = [] } = request
  const amounts: Amount[] = []
  const unique: Resource[] = []
  const mayPreempt = request.never_preempts !== true
  let ports = 0
  let kind = `${together} ${mayPreempt} ${request.role} ${agent_id?.value}`
  for (const resource of resources) {
    if (resource.type !== 'SCALAR' || resource.disk !== undefined) {
      unique.push(resource)
      continue
    }
    const { name } = resource
    const millis = quantityMillis(resource)
    const revocable = isRevocable(resource)
    kind += ` ${name}:${millis}:${revocable}`
    if (name === 'ports') ports += millis / 1000
    else if (millis > 0) amounts.push({ name, number: names.number(name), millis, revocable })
  }
  if (unique.length + attribute_constraints.length > 0)
    kind += JSON.stringify([unique, attribute_constraints])
  return {
    kind,
    mayPreempt,
    count: together || count === undefined ? Number.POSITIVE_INFINITY : count,
    atOnce: together ? (count ?? 1) : 1,
    amounts,
    ports,
    unique,
    admits: admissionTo(agent_id?.value, attribute_constraints),
    constraints: attribute_constraints,
  }
}

/**
 * The resources of a bundle that tasks can use. Special disks are only for tasks that request them
 * by id.
 */
export interface Stock {
  readonly resources: readonly Resource[]
  /** Millis of the scalars that are not revocable. */
  readonly own: Float64Array
  /** Millis of the revocable scalars. */
  readonly revocableMillis: Float64Array
  readonly ports: number
}

/**
 * A run compares one bundle with the needs of many clients in a row, so the last stock is cached.
 */
let latest: { readonly bundle: Bundle; readonly stock: Stock } | undefined

export function stockOf(bundle: Bundle, names: ResourceNames): Stock {
  if (latest?.bundle !== bundle) latest = { bundle, stock: countStock(bundle, names) }
  return latest.stock
}

function countStock({ resources, millis }: Bundle, names: ResourceNames): Stock {
  const own = new Float64Array(millis.length)
  const revocableMillis = new Float64Array(millis.length)
  let ports = 0
  for (const resource of resources) {
    if (resource.type === 'SCALAR' && resource.disk === undefined) {
      const stock = isRevocable(resource) ? revocableMillis : own
      stock[names.number(resource.name)]! += quantityMillis(resource)
    } else if (resource.name === 'ports') ports += countRanges(resource.ranges?.range ?? [])
  }
  return { resources, own, revocableMillis, ports }
}

/**
 * Number of tasks that fit, at most `most`. 7 CPUs and 1024 MB fit 2 tasks of 2 CPUs and 512 MB.
 *
 * A task does not mix revocable and other amounts of one resource, so the two are counted apart. A
 * unique resource serves one task, unless it is a shared volume.
 */
export function tasksIn(stock: Stock, need: Need, most: number): number {
  let tasks = most
  for (const { number, millis, revocable } of need.amounts) {
    const revocableMillis = revocable
      ? Math.floor((stock.revocableMillis[number] ?? 0) / millis)
      : 0
    tasks = Math.min(tasks, Math.floor((stock.own[number] ?? 0) / millis) + revocableMillis)
  }
  if (need.ports > 0) tasks = Math.min(tasks, Math.floor(stock.ports / need.ports))
  for (const resource of need.unique) {
    const found = stock.resources.find((other) => provides(other, resource))
    tasks = Math.min(tasks, found === undefined ? 0 : isShared(found) ? tasks : 1)
  }
  return tasks
}

/**
 * Whether `resource` has the unique resource `wanted`: the volume with that id, a disk of that type
 * and at least that size, or all of those ports or items.
 */
export function provides(resource: Resource, wanted: Resource): boolean {
  if (resource.name !== wanted.name || resource.type !== wanted.type) return false
  const { persistence, source } = wanted.disk ?? {}
  if (persistence !== undefined) return resource.disk?.persistence?.id === persistence.id
  if (source !== undefined) {
    const isLarge = quantityMillis(resource) >= quantityMillis(wanted)
    return resource.disk?.source?.type === source.type && isLarge
  }
  if (wanted.type === 'RANGES') {
    return containsRanges(resource.ranges?.range ?? [], wanted.ranges?.range ?? [])
  }
  const items = new Set(resource.set?.item)
  return (wanted.set?.item ?? []).every((item) => items.has(item))
}

export function admits({ admits }: Need, agent: Agent): boolean {
  return admits === undefined || admits(agent)
}

/** Formats a need for people: `cpus:2; mem:512 on agents with rack r7`. */
export function formatNeed({ amounts, ports, unique, admits, constraints = [] }: Need): string {
  const numbers = amounts.map(({ name, millis }) => `${name}:${formatScalar(millis / 1000)}`)
  const all = [
    ...numbers,
    ...(ports > 0 ? [`ports:${ports}`] : []),
    ...unique.map(({ name, disk }) => disk?.persistence?.id ?? name),
  ]
  if (admits === undefined) return all.join('; ')
  const where =
    constraints.length > 0 ? `agents with ${constraintsText(constraints)}` : 'a certain agent'
  return `${all.join('; ')} on ${where}`
}
