/** The needs of a framework's next tasks, in the author's and in the master's format. */
import { inspect } from 'node:util'
import type { AttributeConstraint, Request as Document } from '../../protocol/v1/framework.ts'
import type { Resource } from '../../protocol/v1/resources.ts'
import type { Request } from './placement.ts'

/** Tasks of one kind. */
export interface Need extends Request {
  /** Their number. Default: as many as fit. */
  readonly count?: number
  /** Number of ports that each of them needs. Default 0. */
  readonly ports?: number
  /**
   * Only agents with these attributes. Values are patterns, and `host` is the host name: `{ rack:
   * 'r7' }`.
   */
  readonly on?: Readonly<Record<string, string>>
  /** No agents with an attribute that matches one of its patterns: `{ host: ['db.*'] }`. */
  readonly notOn?: Readonly<Record<string, readonly string[]>>
  /** Only on this agent. */
  readonly agentId?: string
  /** They are useful only if all run at the same time. */
  readonly together?: boolean
  // Programs often pass their own jobs as needs, so these names must not be common ones.
  /** Room for a gang is kept for at most this many of its tasks on one agent. */
  readonly roomPerAgent?: number
  /** They may take room that is kept for needs with a lower priority. Default 0. */
  readonly roomPriority?: number
  /** The master may keep room for them, but kills no task for them. */
  readonly neverPreempts?: boolean
  /** The framework orders its own tasks, so the master keeps room only against other frameworks. */
  readonly roomSelfOrdered?: boolean
  /** They are instances of a service. The master believes this only of the cluster's own scheduler. */
  readonly roomForService?: boolean
  /** Default: each role of the framework. */
  readonly role?: string
}

/** A need that no agent can ever satisfy. */
export interface Unsatisfiable {
  readonly need: Need
  /** The reason, for people. */
  readonly reason: string
}

/** A count below 1 is allowed, because a difference may give it. @throws TypeError */
export function checkNeed(need: Need, roles: readonly string[]): void {
  const { cpus, mem, disk = 0, gpus = 0, ports = 0, count = 1, role } = need
  for (const [name, value] of Object.entries({ cpus, mem, disk, gpus, ports })) {
    if (Number.isFinite(value) && value >= 0) continue
    const unit = name === 'mem' || name === 'disk' ? ' of MB' : ''
    throw new TypeError(`the ${name} of a need must be a number${unit}, not ${inspect(value)}`)
  }
  if (!Number.isInteger(count))
    throw new TypeError(`the count of a need must be a whole number, not ${inspect(count)}`)
  if (role !== undefined && !roles.includes(role))
    throw new TypeError(`the role of a need must be one of ${roles.join(', ')}, not ${role}`)
}

/** What a need asks for, in a form that is cheap to compare. */
export interface Demand {
  readonly kind: string
  readonly count: number
}

export function demandOf(need: Need): Demand {
  const { cpus, mem, disk = 0, gpus = 0, ports = 0, volumes = [], publish = [] } = need
  const { revocable = false, on = {}, notOn = {}, agentId, together, role } = need
  const { roomPerAgent, roomPriority, neverPreempts, roomSelfOrdered, roomForService } = need
  const room = [roomPerAgent, roomPriority, neverPreempts, roomSelfOrdered, roomForService]
  const amounts = [cpus, mem, disk, gpus, ports + publish.length, revocable, room]
  const ids = volumes.map(({ id }) => id)
  return {
    kind: JSON.stringify([amounts, hostPortsOf(need), ids, on, notOn, agentId, together, role]),
    count: need.count ?? Number.POSITIVE_INFINITY,
  }
}

/** Whether no earlier demand has as many tasks of this kind. */
export function asksForMore({ kind, count }: Demand, before: readonly Demand[]): boolean {
  return !before.some((each) => each.count >= count && each.kind === kind)
}

export function sameDemands(these: readonly Demand[], those: readonly Demand[]): boolean {
  return (
    these.length === those.length &&
    these.every(({ kind, count }, at) => count === those[at]!.count && kind === those[at]!.kind)
  )
}

export function documentOf(need: Need): Document {
  const { count, on = {}, notOn = {}, agentId, together, role } = need
  const { roomPerAgent, roomPriority, neverPreempts, roomSelfOrdered, roomForService } = need
  const constraints = [
    ...Object.entries(on).map(([name, regex]) => constraintOf(name, { text_matches: { regex } })),
    ...Object.entries(notOn).flatMap(([name, patterns]) =>
      patterns.map((regex) => constraintOf(name, { text_not_matches: { regex } })),
    ),
  ]
  return {
    resources: resourcesOf(need),
    ...(count !== undefined && { count }),
    ...(constraints.length > 0 && { attribute_constraints: constraints }),
    ...(agentId !== undefined && { agent_id: { value: agentId } }),
    ...(together !== undefined && { together }),
    ...(roomPerAgent !== undefined && { max_per_agent: roomPerAgent }),
    ...(roomPriority !== undefined && { priority: roomPriority }),
    ...(neverPreempts && { never_preempts: true }),
    ...(roomSelfOrdered && { self_ordered: true }),
    ...(roomForService && { service: true }),
    ...(role !== undefined && { role }),
  }
}

function resourcesOf(need: Need): Resource[] {
  const { cpus, mem, disk = 0, gpus = 0, ports = 0, revocable, volumes = [], publish = [] } = need
  const resources: Resource[] = []
  for (const [name, value] of Object.entries({ cpus, mem, disk, gpus })) {
    if (value > 0)
      resources.push(revocable ? { ...scalar(name, value), revocable: {} } : scalar(name, value))
  }
  const hosts = hostPortsOf(need)
  const any = ports + publish.length - hosts.length
  if (any > 0) resources.push(scalar('ports', any))
  for (const port of hosts)
    resources.push({
      name: 'ports',
      type: 'RANGES',
      ranges: { range: [{ begin: port, end: port }] },
    })
  for (const { id } of volumes)
    resources.push({ ...scalar('disk', 0), disk: { persistence: { id } } })
  return resources
}

function hostPortsOf({ publish = [] }: Need): number[] {
  return publish.map(({ host }) => host ?? undefined).filter((host) => host !== undefined)
}

function scalar(name: string, value: number) {
  return { name, type: 'SCALAR' as const, scalar: { value } }
}

function constraintOf(
  name: string,
  predicate: AttributeConstraint['predicate'],
): AttributeConstraint {
  return {
    selector: name === 'host' ? { pseudoattribute_type: 'HOSTNAME' } : { attribute_name: name },
    predicate,
  }
}
