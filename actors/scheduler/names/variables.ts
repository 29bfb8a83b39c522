/**
 * Variables that tell a task what it has, and where others are. They work on every agent, but unlike
 * names they describe only the moment of the launch.
 */
import { hostNameOf } from '../../../protocol/domains.ts'
import { shortName } from '../../../protocol/work-names.ts'
import type { PlacedTask, TaskAdditions } from '../placement/additions.ts'
import { isReady, type Service } from '../services/service.ts'
import { ServiceWorkload, servicePrefix } from '../services/workload.ts'
import type { TaskRecord } from '../task-records.ts'
import type { Workload } from '../workload.ts'
import { namedInstances } from './entries.ts'

type Variables = Record<string, string>

/** Linux limits the size of a variable, and each task of a large service would carry the whole list. */
const LISTED_MAX = 256

/** The resources of a task, and its ports as other hosts see them. */
export function ownVariables({ task, template, placed }: PlacedTask): Partial<TaskAdditions> {
  const own = { ...template, ...task }
  const amounts = (['cpus', 'mem', 'disk', 'gpus'] as const).map((name) => [
    `MESETA_${name.toUpperCase()}`,
    String(own[name] ?? 0),
  ])
  return { variables: { ...Object.fromEntries(amounts), ...portVariables('MESETA_HOST', placed) } }
}

/** For an instance of a service: its name, the other instances, and the services in `after`. */
export function peerVariables(
  workloads: ReadonlyMap<string, Workload>,
  workload: Workload,
  task: TaskRecord,
): Variables {
  if (!(workload instanceof ServiceWorkload)) return {}
  const { name, count, gaps, members, document } = workload.document
  const others = members.filter(({ index, ending }) => index !== task.index && ending !== true)
  const skipped = new Set(gaps)
  const named = [...Array(namedInstances(workload.document)).keys()]
    .filter((index) => !skipped.has(index))
    .slice(0, LISTED_MAX)
  const after = document.after.map((other) => {
    const found = workloads.get(servicePrefix + other)
    return found instanceof ServiceWorkload ? afterVariables(found.document) : {}
  })
  return {
    MESETA_COUNT: String(count),
    ...(named.length > 0 && {
      MESETA_INSTANCE: hostNameOf(name, task.index),
      MESETA_INSTANCES: named.map((index) => hostNameOf(name, index)).join(','),
    }),
    MESETA_PEERS: addressesOf(others),
    ...Object.assign({}, ...after),
  }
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
