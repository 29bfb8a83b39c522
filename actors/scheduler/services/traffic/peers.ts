/**
 * Variables that tell a task what it has, and where others are. They work on every agent, but unlike
 * names they describe only the moment of the launch.
 */
import { hostNameOf } from '../../../../protocol/domains.ts'
import { shortName } from '../../../../protocol/work/names.ts'
import { dependencyName } from '../../../../src/workloads/lifecycle.ts'
import type { TaskRecord } from '../../core/task-records.ts'
import type { Workload } from '../../core/workload.ts'
import type { PlacedTask } from '../../placement/launch/placed.ts'
import { isReady, type Service } from '../service.ts'
import { ServiceWorkload, servicePrefix } from '../workload.ts'
import { namedInstances } from './name-entries.ts'

type Variables = Record<string, string>

/** Linux limits the size of a variable, and each task of a large service would carry the whole list. */
const LISTED_MAX = 256

/** The resources of a task, and its ports as other hosts see them. */
export function ownVariables({ task, template, placed }: PlacedTask): Variables {
  const own = { ...template, ...task }
  const amounts = (['cpus', 'mem', 'disk', 'gpus'] as const).map((name) => [
    `MESETA_${name.toUpperCase()}`,
    String(own[name] ?? 0),
  ])
  return { ...Object.fromEntries(amounts), ...portVariables('MESETA_HOST', placed) }
}

/** What the instances of a service have in common. */
interface Common {
  readonly version: number
  readonly named: number
  readonly variables: Variables
  /** The tasks with the lowest indexes, in their order. */
  first: TaskRecord[]
}

/**
 * For instances of services: their names, the other instances, and the services in `after`. It lasts
 * for the launches of one evaluation, so that each of them need not look at all instances.
 */
export class PeerVariables {
  readonly #workloads: ReadonlyMap<string, Workload>
  readonly #common = new Map<Service, Common>()

  constructor(workloads: ReadonlyMap<string, Workload>) {
    this.#workloads = workloads
  }

  /** Call this once for each task that has been added to its service. */
  of(workload: Workload, task: TaskRecord): Variables {
    if (!(workload instanceof ServiceWorkload)) return {}
    const service = workload.document
    const { named, variables, first } = this.#commonWith(service, task)
    return {
      MESETA_COUNT: String(service.count),
      ...(named > 0 && { MESETA_INSTANCE: hostNameOf(service.name, task.index) }),
      MESETA_PEERS: addressesOf(first.filter(({ index }) => index !== task.index)),
      ...variables,
    }
  }

  #commonWith(service: Service, task: TaskRecord): Common {
    const known = this.#common.get(service)
    if (known?.version === task.version && (known.named === 0 || task.index < known.named)) {
      known.first = lowest([...known.first, task])
      return known
    }
    const { name, gaps, members, document } = service
    const named = namedInstances(service)
    const skipped = new Set(gaps)
    const listed = [...Array(named).keys()]
      .filter((index) => !skipped.has(index))
      .slice(0, LISTED_MAX)
    const after = document.after.map(dependencyName).map((other) => {
      const found = this.#workloads.get(servicePrefix + other)
      return found instanceof ServiceWorkload ? afterVariables(found.document) : {}
    })
    const variables: Variables = {
      ...(named > 0 && {
        MESETA_INSTANCES: listed.map((index) => hostNameOf(name, index)).join(','),
      }),
      ...Object.assign({}, ...after),
    }
    const first = lowest(members.filter(({ ending }) => ending !== true))
    const common = { version: task.version, named, variables, first }
    this.#common.set(service, common)
    return common
  }
}

/** With some to spare, because a task's own index is left out, and may have several tasks. */
function lowest(tasks: TaskRecord[]): TaskRecord[] {
  return tasks.sort((a, b) => a.index - b.index).slice(0, LISTED_MAX + 16)
}

function afterVariables(service: Service): Variables {
  const prefix = `MESETA_AFTER_${variablePart(shortName(service.name))}`
  const ready = service.members.filter((task) => isReady(service, task))
  const [first] = ready.toSorted((a, b) => a.index - b.index)
  if (first === undefined) return {}
  return {
    [`${prefix}_HOST`]: first.address ?? first.host,
    ...portVariables(prefix, first),
    [`${prefix}_ADDRESSES`]: addressesOf(ready),
  }
}

/** `PREFIX_PORT` for the first port, and `PREFIX_PORT_HTTP` by name. */
function portVariables(prefix: string, { ports }: Pick<TaskRecord, 'ports'>): Variables {
  const named = Object.entries(ports).map(([name, port]) => [`_${variablePart(name)}`, port])
  const all = [...named.slice(0, 1).map(([, port]) => ['', port]), ...named]
  return Object.fromEntries(all.map(([suffix, port]) => [`${prefix}_PORT${suffix}`, String(port)]))
}

/** Hosts with the first port of each task, by index: `10.0.0.7:31000,10.0.0.8:31004`. */
function addressesOf(tasks: readonly TaskRecord[]): string {
  return tasks
    .toSorted((a, b) => a.index - b.index)
    .slice(0, LISTED_MAX)
    .map(({ host, address = host, ports }) => {
      const [port] = Object.values(ports)
      if (port === undefined) return address
      return address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`
    })
    .join(',')
}

function variablePart(name: string): string {
  return name.toUpperCase().replaceAll('-', '_')
}
