/**
 * Variables that tell an instance where others are. They work on every agent, but unlike
 * names they describe only the moment of the launch.
 */

import { hostNameOf } from '../../../../protocol/network/domains.ts'
import { shortName } from '../../../../protocol/work/names.ts'
import { hostPortText } from '../../../../src/base/input/address.ts'
import { dependencyName } from '../../../../src/workloads/lifecycle.ts'
import { hostPortVariables, variablePart } from '../../../../src/workloads/port-info.ts'
import type { TaskRecord } from '../../core/task-records.ts'
import { isReady, type Service } from '../service.ts'
import { namedInstances } from './name-entries.ts'

type Variables = Record<string, string>

/** Linux limits the size of a variable, and each task of a large service would carry the whole list. */
const LISTED_MAX = 256

/** What the instances of a service have in common. */
interface Common {
  readonly version: number
  readonly named: number
  readonly variables: Variables
  /** The tasks with the lowest indexes, in their order. */
  first: TaskRecord[]
}

/**
 * Gives each new instance its name, the other instances, and the services in `after`. It lasts for the
 * launches of one evaluation, so that each of them need not look at all instances.
 */
export function peerVariables(service: Service, find: (name: string) => Service | undefined) {
  let common: Common | undefined
  return (task: TaskRecord): Variables => {
    if (common?.version === task.version && (common.named === 0 || task.index < common.named))
      common.first = lowest([...common.first, task])
    else common = commonOf(service, task.version, find)
    return {
      MESETA_COUNT: String(service.count),
      ...(common.named > 0 && { MESETA_INSTANCE: hostNameOf(service.name, task.index) }),
      MESETA_PEERS: addressesOf(common.first.filter(({ index }) => index !== task.index)),
      ...common.variables,
    }
  }
}

function commonOf(
  service: Service,
  version: number,
  find: (name: string) => Service | undefined,
): Common {
  const { name, gaps, members, document } = service
  const named = namedInstances(service)
  const skipped = new Set(gaps)
  const listed = [...Array(named).keys()]
    .filter((index) => !skipped.has(index))
    .slice(0, LISTED_MAX)
  const after = document.after.flatMap((entry) => find(dependencyName(entry)) ?? [])
  const variables: Variables = {
    ...(named > 0 && {
      MESETA_INSTANCES: listed.map((index) => hostNameOf(name, index)).join(','),
    }),
    ...Object.assign({}, ...after.map(afterVariables)),
  }
  const first = lowest(members.filter(({ ending }) => ending !== true))
  return { version, named, variables, first }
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
    ...hostPortVariables(prefix, first),
    [`${prefix}_ADDRESSES`]: addressesOf(ready),
  }
}

/** Hosts with the first port of each task, by index: `10.0.0.7:31000,10.0.0.8:31004`. */
function addressesOf(tasks: readonly TaskRecord[]): string {
  return tasks
    .toSorted((a, b) => a.index - b.index)
    .slice(0, LISTED_MAX)
    .map(addressOf)
    .join(',')
}

export function addressOf({ host, address = host, ports }: TaskRecord): string {
  const [port] = Object.values(ports)
  return port === undefined ? address : hostPortText(address, port)
}
