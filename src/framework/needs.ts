/** The needs of a framework's next tasks, in the author's and in the master's format. */
import { inspect } from 'node:util'
import type { Request as Document } from '../../protocol/v1/framework.ts'
import type { Resource } from '../../protocol/v1/resources.ts'
import { toMillis } from '../resources/scalar.ts'
import { type AgentChoice, checkAgentChoice, constraintsOf } from './agent-choice.ts'
import { Executor } from './executor/definition.ts'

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
  /** Runs the task. Its own resources count once on each agent. */
  readonly executor?: Executor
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

/** Tasks of one kind. */
export interface Need extends Request, AgentChoice {
  /** Their number. Default: as many as fit. */
  readonly count?: number
  /** Number of ports that each of them needs. Default 0. */
  readonly ports?: number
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
}

/** A need that no agent can ever satisfy. */
export interface Unsatisfiable {
  readonly need: Need
  /** The reason, for people. */
  readonly reason: string
}

const AMOUNTS = [
  ['cpus', 'a number'],
  ['mem', 'a number of MB'],
  ['disk', 'a number of MB'],
  ['gpus', 'a whole number'],
  ['ports', 'a whole number'],
] as const

/** A count below 1 is allowed, because a difference may give it. @throws TypeError */
export function checkNeed(need: Need, roles?: readonly string[]): void {
  const { count = 1, role, volumes = [], publish = [] } = need
  let isEmpty = volumes.length + publish.length === 0
  for (const [name, kind] of AMOUNTS) {
    const isOptional = name !== 'cpus' && name !== 'mem'
    const value = isOptional && need[name] === undefined ? 0 : need[name]!
    const isNumber = kind === 'a whole number' ? Number.isInteger : Number.isFinite
    if (!isNumber(value) || value < 0)
      throw new TypeError(`the ${name} of a need must be ${kind} from 0 up, not ${inspect(value)}`)
    isEmpty &&= toMillis(value) === 0
  }
  if (isEmpty) throw new TypeError('a need must ask for at least 0.001 of a resource')
  if (!Number.isInteger(count))
    throw new TypeError(`the count of a need must be a whole number, not ${inspect(count)}`)
  if (role !== undefined && roles?.includes(role) === false)
    throw new TypeError(`the role of a need must be one of ${roles.join(', ')}, not ${role}`)
  checkAgentChoice(need)
  const { executor } = need
  if (executor !== undefined && !(executor instanceof Executor))
    throw new TypeError(`the executor of a need must be an Executor, not ${inspect(executor)}`)
  if (executor !== undefined && need.revocable)
    throw new TypeError('a need with an executor cannot be revocable')
}

/** The need of the first task on an agent, which also starts its executor. */
export function withExecutor({ executor, ...need }: Need): Need {
  if (executor === undefined) return need
  const sum = (name: keyof Executor['amounts']) =>
    (toMillis(need[name] ?? 0) + toMillis(executor.amounts[name])) / 1000
  return { ...need, cpus: sum('cpus'), mem: sum('mem'), disk: sum('disk'), gpus: sum('gpus') }
}

/** The requests for needs, each with its need. Offers must also have room to start an executor. */
export function requestsFor(needs: readonly Need[]): { need: Need; document: Document }[] {
  return needs.flatMap((need) => {
    const { executor, count, together } = need
    const own = { need, document: documentOf(need) }
    if (executor === undefined) return [own]
    // Each member of a gang may be the first on its agent.
    if (together) return [{ need, document: documentOf(withExecutor(need)) }]
    const first = { ...withExecutor(need), ...(count !== undefined && { count: 1 }) }
    return [own, { need, document: documentOf(first) }]
  })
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
  const amounts = [
    cpus,
    mem,
    disk,
    gpus,
    ports + publish.length,
    revocable,
    room,
    need.executor?.id,
  ]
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

export function documentsOf(needs: readonly Need[]): Document[] {
  return requestsFor(needs).map(({ document }) => document)
}

export function documentOf(need: Need): Document {
  const { count, agentId, together, role } = need
  const { roomPerAgent, roomPriority, neverPreempts, roomSelfOrdered, roomForService } = need
  const constraints = constraintsOf(need)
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
