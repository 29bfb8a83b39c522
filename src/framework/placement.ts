/** Places tasks on offers. Calculates in thousandths, so that sums of fractions are exact. */

import type { ExecutorInfo } from '../../protocol/v1/command.ts'
import type { PortMapping } from '../../protocol/v1/container.ts'
import type { Offer } from '../../protocol/v1/offer.ts'
import type { Resource } from '../../protocol/v1/resources.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { defined } from '../base/defined.ts'
import { attributesToV0, inRanges, toMillis } from '../resources/index.ts'
import { serviceReservation } from '../resources/service-storage.ts'
import { mismatches } from './agent-choice.ts'
import { Executor } from './executor/definition.ts'
import { type ExecutorTaskOptions, executorTaskOf } from './executor/task.ts'
import { checkNeed, type Need, type Request, withExecutor } from './needs.ts'
import { type Command, type TaskOptions, taskOf } from './task-info.ts'

export type { PortRequest, Request, VolumeRequest } from './needs.ts'

const EXECUTOR_ADVICE =
  '. The executor needs room too: ask fits(need, { executor }), or name it in the need'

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
  /** What the next tasks say of the executors that run on the agent, or start with these tasks. */
  #executors: Map<string, Iterator<ExecutorInfo, never>> | undefined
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
      const isFirst = isReserved(resource) && !ofServices.includes(resource)
      if (disk?.persistence !== undefined) this.#volumes.set(disk.persistence.id, resource)
      else if (resource.name === 'ports') {
        if (isFirst) this.#ports.unshift(resource)
        else this.#ports.push(resource)
      } else if (name !== undefined && disk === undefined) {
        const piece = { resource, left: toMillis(resource.scalar?.value ?? 0) }
        const stock = (revocable === undefined ? this.#own : this.#lent)[name]
        stock.left += piece.left
        if (revocable === undefined && isFirst) stock.pieces.unshift(piece)
        else stock.pieces.push(piece)
      }
    }
  }

  /** The agent's attributes. Ranges are texts, as in `[1-5]`. Of two with one name, the first counts. */
  get attributes(): Record<string, string | number> {
    return attributesToV0((this.#offer.attributes ?? []).toReversed())
  }

  /** The remaining amount of a resource that any task may use, or the number of remaining ports. */
  left(name: string): number {
    if (name === 'ports') return this.#freePorts().reduce((count) => count + 1, 0)
    const known = NAMES.find((each) => each === name)
    if (known !== undefined) return this.#own[known].left / 1000
    const millis = (this.#offer.resources ?? [])
      .filter((each) => each.name === name && each.revocable === undefined)
      .reduce((sum, { scalar }) => sum + toMillis(scalar?.value ?? 0), 0)
    return millis / 1000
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
    copy.#executors = this.#executors && new Map(this.#executors)
    return copy
  }

  /** Whether the rest has room for a task and its executor, on an agent that suits it. @throws TypeError for a wrong need */
  fits(need: Need, options?: Pick<Need, 'executor'>): boolean {
    checkNeed(need)
    return this.lacks(need, options).length === 0
  }

  /** Names of missing or insufficient resources, and of attributes that do not match. Empty: it fits. */
  lacks(need: Need, options?: Pick<Need, 'executor'>): string[] {
    const executor = options?.executor ?? need.executor
    const request = executor && !this.#runs(executor) ? withExecutor({ ...need, executor }) : need
    // Called for every offer and task, where most of the time is spent.
    const missing = mismatches(this.#offer, request)
    for (const name of NAMES)
      if (toMillis(request[name] ?? 0) > this.#stock(request, name).left) missing.push(name)
    for (const { id } of request.volumes ?? [])
      if (!this.#volumes.has(id)) missing.push(`volume ${id}`)
    for (const [index, port] of this.#chosen(request).entries())
      if (port === undefined) {
        const host = request.publish?.[index]?.host
        const name = host === undefined ? 'ports' : `port ${host}`
        if (!missing.includes(name)) missing.push(name)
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

  /** The ports of `publish`, and then the others. A port that is missing is undefined. */
  #chosen({ publish = [], ports: given }: Need): (number | undefined)[] {
    // A program's own job may have a list under this name.
    const ports = typeof given === 'number' ? given : 0
    if (publish.length === 0 && ports === 0) return []
    const named = new Set(publish.map(({ host }) => host))
    const free = this.#freePorts().filter((port) => !named.has(port))
    const published = publish.map(({ host }) =>
      host === undefined ? free.next().value : this.#portsWith(host) && host,
    )
    const others = free.take(ports).toArray()
    return [...published, ...others, ...(others.length < ports ? [undefined] : [])]
  }

  #portsWith(port: number): Resource | undefined {
    if (this.#takenPorts.has(port)) return undefined
    return this.#ports.find(({ ranges }) => inRanges(ranges?.range ?? [], port))
  }

  *#freePorts(): Generator<number, undefined> {
    for (const { ranges } of this.#ports)
      for (const { begin, end } of ranges?.range ?? [])
        for (let port = begin; port <= end; port++) if (!this.#takenPorts.has(port)) yield port
  }

  /**
   * Takes the resources for a task, and returns its TaskInfo. The ports of `need.ports` are in the
   * variables PORT0, PORT1 and so on.
   * @throws RangeError unless it fits, and TypeError for a wrong need or an unknown option
   * @example
   * room.task({ cpus: 1, mem: 512 }, ['./train'], { uris: ['https://example.org/train.tgz'] })
   */
  task(need: Need, command: Command, options?: TaskOptions): TaskInfo
  /**
   * The same for a task that an executor runs. Name the executor in the need, so that `fits` and
   * `driver.want` count it too.
   * @example
   * room.task({ cpus: 1, mem: 64, executor }, { input: 'a text' })
   */
  task(need: Need, options?: ExecutorTaskOptions): TaskInfo
  task(given: Need, what: Command | ExecutorTaskOptions = {}, options: TaskOptions = {}): TaskInfo {
    const isCommand = typeof what !== 'object' || what === null || Array.isArray(what)
    const { executor = given.executor } = isCommand ? options : (what as ExecutorTaskOptions)
    if (isCommand === (executor !== undefined))
      throw new TypeError('a task needs either a command or an executor')
    const need = executor instanceof Executor ? { ...given, executor } : given
    if (!this.fits(need)) {
      const advice = need.executor === given.executor ? '' : EXECUTOR_ADVICE
      throw new RangeError(
        `the need does not fit into the offer of ${this.#offer.hostname}, which lacks ${this.lacks(need).join(', ')}${advice}`,
      )
    }
    const ports = this.#chosen(need).slice(need.publish?.length) as number[]
    const place = { agentId: this.#offer.agent_id.value, ports, mappings: this.mappings(need) }
    if (executor === undefined) {
      const task = taskOf(place, what as Command, options)
      return { resources: this.take(need), ...task }
    }
    const task = executorTaskOf(place, what as ExecutorTaskOptions)
    const info = executor instanceof Executor ? this.executor(executor) : executor
    return { resources: this.take(need), ...task, executor: info }
  }

  /** The field `executor` of a task. Takes the executor's resources, unless it runs on the agent. */
  executor(executor: Executor): ExecutorInfo {
    this.#executors ??= new Map()
    const infos = this.#executors.getOrInsertComputed(executor.id, () =>
      executor.infos(this.#runs(executor) ? undefined : this.take(executor.amounts)),
    )
    return infos.next().value
  }

  #runs({ id }: Executor): boolean {
    const { executor_ids = [] } = this.#offer
    return this.#executors?.has(id) || executor_ids.some(({ value }) => value === id)
  }

  /** Takes a request out of the room, as far as it fits: ask `lacks` first. Returns the task's resources. */
  take(request: Need): Resource[] {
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
