/**
 * Services and jobs that must run on one host, because they have the same `place.same_host` or share
 * named storage, directly or through others. Their host is not stored. It is where their data is, or
 * else where their oldest task runs. So a group without data follows when its host is drained or lost.
 */
import { qualifyName, roleOfName } from '../../../protocol/work/names.ts'
import { groupBy } from '../../../src/base/group-by.ts'
import type { JobDocument, Place, Template } from '../../../src/workloads/spec.ts'
import { ownStorage, usesStorage } from '../../../src/workloads/storage.ts'
import type { TaskRecord } from '../core/task-records.ts'
import type { Workload } from '../core/workload.ts'
import { isActive } from '../jobs/job.ts'
import { type Service, versionOf } from '../services/service.ts'
import type { SchedulerState } from '../state.ts'
import { isJob, type NamedStorage, storageOf, usersOfStorage } from './named.ts'
import type { VolumeBinding, VolumeBindings } from './volumes/bindings.ts'

/** What has data: an instance of a service, or named storage. */
export type Holder =
  | { readonly service: string; readonly index: number }
  | { readonly storage: string }

export type Host = Pick<VolumeBinding, 'agent_id' | 'host'>

export interface Data {
  readonly holder: Holder
  readonly binding: VolumeBinding
}

export interface Member {
  readonly record: string
  readonly name: string
  readonly isService: boolean
  readonly place: Place
  readonly template: Template
  /** How many of its tasks need room at once. */
  readonly count: number
  readonly tasks: readonly TaskRecord[]
  readonly homes: VolumeBindings
  /** The full names of its named storage, and its values of `same_host` with their role. */
  readonly storage: readonly string[]
  readonly labels: readonly string[]
}

export interface Colocation {
  readonly members: readonly Member[]
  readonly data: readonly Data[]
  /** Undefined if it has not been chosen, or the data is on several agents. */
  readonly host: Host | undefined
}

/** Undefined if it can run anywhere. */
export function memberOf(record: string, document: Workload['document']): Member | undefined {
  const { name } = document
  const tiesOf = (all: ReadonlyArray<readonly [Place, Template | JobDocument]>) => ({
    storage: all.flatMap(([, template]) => storageOf(name, template).map(([each]) => each)),
    labels: all.flatMap(([{ same_host }]) =>
      same_host === undefined ? [] : qualifyName(same_host, roleOfName(name)),
    ),
  })
  if (isJob(document)) {
    const documents = [document, ...document.runs.filter(isActive)].map((each) => each.document)
    if (!documents.some((each) => each.place.same_host ?? usesStorage(each))) return undefined
    const { place, together, count } = document.document
    return {
      ...{ record, name, isService: false, place, count: together ? count : 1, homes: {} },
      template: { ...document.document, state_replicas: undefined },
      tasks: document.runs.flatMap(({ members }) => members),
      ...tiesOf(documents.map((each) => [each.place, each])),
    }
  }
  const service = document as Service
  const { place } = service.document
  const template = versionOf(service)?.template
  if (template === undefined || !(place.same_host ?? usesStorage(template))) return undefined
  const ties = tiesOf([[place, template]])
  if (ties.storage.length + ties.labels.length === 0) return undefined
  const homes = (ownStorage(template) && service.homes) ?? {}
  const count = Math.max(0, service.count - (service.completed?.length ?? 0))
  return {
    record,
    name,
    isService: true,
    place,
    template,
    count,
    tasks: service.members,
    homes,
    ...ties,
  }
}

/** The groups of a scheduler at one moment. */
export class Colocations {
  readonly all: readonly Colocation[]
  readonly #byRecord = new Map<string, Colocation>()
  readonly #storage: ReadonlyMap<string, NamedStorage>
  /** The named storage that tasks have. */
  readonly #mounted: ReadonlyMap<string, unknown>

  /** @param leaving the ids of the agents to vacate */
  static of(state: SchedulerState, leaving?: ReadonlySet<string>): Colocations {
    return new Colocations(state, membersIn(state), leaving)
  }

  constructor(
    state: Pick<SchedulerState, 'namedStorage' | 'workloads'>,
    members: readonly Member[],
    leaving: ReadonlySet<string> = new Set(),
  ) {
    this.#storage = state.namedStorage
    this.#mounted = state.namedStorage.size > 0 ? usersOfStorage(state, 'running') : new Map()
    this.all = connected(members).map((own) => {
      const data = [
        ...this.dataIn(new Set(own.flatMap(({ storage }) => storage))),
        ...own.flatMap(dataOfInstances),
      ]
      const host = data.length > 0 ? onlyHostOf(data) : hostOfTasks(own, leaving)
      const colocation = { members: own, data, host }
      for (const { record } of own) this.#byRecord.set(record, colocation)
      return colocation
    })
  }

  get(record: string): Colocation | undefined {
    return this.#byRecord.get(record)
  }

  /** A task may have written to it, even if nobody has heard that it runs. */
  bindingOf(storage: string): VolumeBinding | undefined {
    const binding = this.#storage.get(storage)?.binding
    return binding?.used === false && this.#mounted.has(storage)
      ? { ...binding, used: true }
      : binding
  }

  dataIn(names: Iterable<string>): Data[] {
    return [...names].flatMap((storage) => {
      const binding = this.bindingOf(storage)
      return binding?.used ? { holder: { storage }, binding } : []
    })
  }
}

export function membersIn({ workloads }: Pick<SchedulerState, 'workloads'>): Member[] {
  const members: Member[] = []
  for (const { record, document } of workloads.values()) {
    const member = memberOf(record, document)
    if (member !== undefined) members.push(member)
  }
  return members
}

function connected(members: readonly Member[]): Member[][] {
  const keysOf = ({ storage, labels }: Member) => [...storage, ...labels.map((each) => ` ${each}`)]
  const ties = members.flatMap((member) => keysOf(member).map((key) => ({ key, member })))
  const byKey = groupBy(ties, ({ key }) => key)
  const left = new Set(members)
  return members.flatMap((first) => {
    if (!left.delete(first)) return []
    const group = [first]
    for (const member of group) {
      for (const key of keysOf(member)) {
        for (const other of byKey.get(key) ?? [])
          if (left.delete(other.member)) group.push(other.member)
        byKey.delete(key)
      }
    }
    return [group]
  })
}

function dataOfInstances({ name: service, homes, tasks }: Member): Data[] {
  return Object.entries(homes).flatMap(([key, binding]) => {
    const index = Number(key)
    const isUsed = binding.used || tasks.some((task) => task.index === index)
    return isUsed ? { holder: { service, index }, binding } : []
  })
}

/** Undefined if the data is on several agents. */
export function onlyHostOf(data: readonly Data[]): Host | undefined {
  const first = data[0]?.binding
  return data.every(({ binding }) => binding.agent_id === first?.agent_id) ? first : undefined
}

/** Services first, because the tasks of jobs cannot follow them. */
function hostOfTasks(members: readonly Member[], leaving: ReadonlySet<string>): Host | undefined {
  const oldest = (isService: boolean) =>
    members
      .flatMap((member) => (member.isService === isService ? member.tasks : []))
      .filter((task) => !task.ending && task.state !== 'unreachable' && !leaving.has(task.agent_id))
      .reduce<TaskRecord | undefined>(
        (first, task) => (first && first.launched_ms <= task.launched_ms ? first : task),
        undefined,
      )
  return oldest(true) ?? oldest(false)
}

/** The agents that the instances of a member should leave. With data, they stay on a host that is vacated. */
export function agentsToLeave(
  { host, data, members }: Colocation,
  leaving: ReadonlySet<string>,
): ReadonlySet<string> {
  if (host === undefined) return data.length > 0 ? new Set() : leaving
  const all = members.flatMap(({ tasks }) => tasks.map(({ agent_id }) => agent_id))
  return new Set(all.filter((id) => id !== host.agent_id))
}

/** The full name of the service or the storage. */
export function nameOf(holder: Holder): string {
  return 'storage' in holder ? holder.storage : holder.service
}

export function titleOf(holder: Holder): string {
  return 'storage' in holder
    ? `the storage ${holder.storage}`
    : `instance ${holder.index} of ${holder.service}`
}

export function holderText(holder: Holder): string {
  return 'storage' in holder ? titleOf(holder) : `the data of ${titleOf(holder)}`
}

/** The command for a transfer, as in `meseta service move db 0`. */
export function commandFor(verb: string, holder: Holder): string {
  return 'storage' in holder
    ? `meseta storage ${verb} ${holder.storage}`
    : `meseta service ${verb} ${holder.service} ${holder.index}`
}

export function isSameHolder(a: Holder, b: Holder): boolean {
  return commandFor('', a) === commandFor('', b)
}

/** For data on several hosts. */
export function splitText(data: readonly Data[]): string {
  const [first, ...rest] = data as [Data, ...Data[]]
  const other =
    rest.find(({ binding }) => binding.host !== first.binding.host) ??
    rest.find(({ binding }) => binding.agent_id !== first.binding.agent_id) ??
    first
  const at = ({ holder, binding }: Data) => `${holderText(holder)} is on ${binding.host}`
  return `must be on one host with its group, but ${at(first)}, and ${at(other)}. Bring them together with "${commandFor('move', other.holder)} --to ${first.binding.host}"`
}
