/**
 * Services and jobs that must run on one host, because they have the same `place.same_host` or share
 * named storage, directly or through others. Their host is not stored. It is where their data is, or
 * else where their oldest task runs. So a group without data follows when its host is drained or lost.
 */
import { qualifyName, roleOfName } from '../../../protocol/work/names.ts'
import { ownStorage, usesStorage } from '../../../src/workloads/storage.ts'
import { storageOf } from '../../../src/workloads/uses.ts'
import type { VolumeBinding, VolumeBindings } from '../core/groups.ts'
import type { Core } from '../core/state.ts'
import type { TaskRecord } from '../core/task-records.ts'
import type { Wanted, Workload } from '../core/workload.ts'
import { type NamedStorage, usersOfStorage } from './mounts.ts'
import { type HasPathHosts, stickyHostsOf } from './path-hosts.ts'
import { type Data, type Host, onlyHostOf } from './subjects.ts'

export interface Member extends Wanted {
  readonly record: string
  readonly name: string
  readonly isLasting: boolean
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

/**
 * Undefined if it can run anywhere.
 * @param document one that is not applied yet
 */
export function memberOf(workload: Workload, document = workload.document): Member | undefined {
  const all = workload.wanted(document)
  if (!all.some(({ place, template }) => place.same_host ?? usesStorage(template))) return undefined
  const { record, isLasting } = workload
  const { name } = document
  const storage = all.flatMap(({ template }) => storageOf(name, template).map(([each]) => each))
  const labels = all.flatMap(({ place: { same_host } }) =>
    same_host === undefined ? [] : qualifyName(same_host, roleOfName(name)),
  )
  if (storage.length + labels.length === 0) return undefined
  const [wanted] = all
  const homes = (ownStorage(wanted.template) && document.homes) ?? {}
  const tasks = [...workload.members()]
  return { ...wanted, record, name, isLasting, tasks, homes, storage, labels }
}

interface Stock extends Pick<Core, 'workloads'>, HasPathHosts {
  readonly namedStorage: ReadonlyMap<string, NamedStorage>
}

/** The groups of a scheduler at one moment. */
export class Colocations {
  readonly all: readonly Colocation[]
  readonly #byRecord = new Map<string, Colocation>()
  readonly #storage: ReadonlyMap<string, NamedStorage>
  /** The named storage that tasks have. */
  readonly #mounted: ReadonlyMap<string, unknown>

  /** @param leaving the ids of the agents to vacate */
  static of(state: Stock, leaving?: ReadonlySet<string>): Colocations {
    return new Colocations(state, membersIn(state), leaving)
  }

  constructor(state: Stock, members: readonly Member[], leaving: ReadonlySet<string> = new Set()) {
    this.#storage = state.namedStorage
    this.#mounted = state.namedStorage.size > 0 ? usersOfStorage(state, 'running') : new Map()
    this.all = connected(members).map((own) => {
      const data = [
        ...this.dataIn(new Set(own.flatMap(({ storage }) => storage))),
        ...own.flatMap(dataOfInstances),
      ]
      const [sticky] = own.flatMap((each) =>
        each.isLasting ? stickyHostsOf(state, each.name, each) : [],
      )
      const host = data.length > 0 ? onlyHostOf(data) : (sticky ?? hostOfTasks(own, leaving))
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

export function membersIn({ workloads }: Stock): Member[] {
  return [...workloads.values()].flatMap((workload) => memberOf(workload) ?? [])
}

function connected(members: readonly Member[]): Member[][] {
  const keysOf = ({ storage, labels }: Member) => [...storage, ...labels.map((each) => ` ${each}`)]
  const ties = members.flatMap((member) => keysOf(member).map((key) => ({ key, member })))
  const byKey = Map.groupBy(ties, ({ key }) => key)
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

/** Services first, because the tasks of jobs cannot follow them. */
function hostOfTasks(members: readonly Member[], leaving: ReadonlySet<string>): Host | undefined {
  const oldest = (isLasting: boolean) =>
    members
      .flatMap((member) => (member.isLasting === isLasting ? member.tasks : []))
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
