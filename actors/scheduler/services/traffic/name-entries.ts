/** The entries of a service in the table of names (protocol/names.ts). Pure. */
import type { NameEntry, NameTarget } from '../../../../protocol/names.ts'
import {
  hasNamedPorts,
  ownPorts,
  protocolOf,
  servicePortOf,
} from '../../../../src/workloads/network.ts'
import type { TaskRecord } from '../../core/task-records.ts'
import { isReady, type Service, versionOf } from '../service.ts'
import { sharesOf, weightsOf } from './traffic.ts'

/** Whether a version that runs, or should run, has a port that clients can reach by name. */
export function hasNamedPort(service: Service): boolean {
  const versions = new Set([service.target, ...service.members.map(({ version }) => version)])
  return [...versions].some((number) => hasNamedPorts(versionOf(service, number)?.template ?? {}))
}

/** How many instances have a name: all that exist or will. */
export function namedInstances(service: Service): number {
  if (!hasNamedPort(service)) return 0
  return service.members.reduce((most, { index }) => Math.max(most, index + 1), service.count)
}

export function entriesOf(service: Service): NameEntry[] {
  const { name, document, members, addresses = [] } = service
  const position = (at: number) => addresses[at] !== undefined && { position: addresses[at] }
  const aliases = document.aliases ?? []
  const weights = taskWeights(service)
  const byIndex = Array.from({ length: namedInstances(service) }, (): TaskRecord[] => [])
  for (const task of members) byIndex[task.index]?.push(task)
  return [
    { service: name, ...position(0), ...(aliases.length > 0 && { aliases: [...aliases] }) },
    ...byIndex.map((tasks, index) => {
      const current = currentOf(service, tasks)
      const targets = tasks.flatMap((task) =>
        targetsOf(service, task, weights.get(task) ?? 0, task === current),
      )
      const open = tasks
        .filter(({ version }) => versionOf(service, version)?.template.all_ports)
        .map((task) => ({
          id: task.task_id,
          weight: weights.get(task) ?? 0,
          current: task === current,
        }))
      const entry = { service: name, index, ...position(index + 1), targets }
      return open.length === 0 ? entry : { ...entry, tasks: open }
    }),
  ]
}

/** Without shares all get 1, so that one more instance does not change the entries of the others. */
function taskWeights(service: Service): Map<TaskRecord, number> {
  // A restore command may reach its own service by name, unless its document asks for empty storage.
  const members = service.members.filter(({ restoring }) => restoring !== 'empty')
  const ready = members.filter((task) => isReady(service, task))
  // If nothing else is left, try unreachable ones: perhaps only the master cannot reach them.
  const serving =
    ready.length > 0
      ? ready
      : members.filter(({ state, healthy }) => state === 'unreachable' && healthy !== false)
  const shares = sharesOf(service)
  const weights = shares && weightsOf(serving, shares)
  return new Map(serving.map((task) => [task, weights?.get(task.version) ?? 1]))
}

/** The newest one that is ready, else the newest that is starting, else the one that is left. */
function currentOf(service: Service, tasks: readonly TaskRecord[]): TaskRecord | undefined {
  return (
    tasks.findLast((task) => isReady(service, task)) ??
    tasks.findLast(({ ending, state }) => ending !== true && state !== 'unreachable') ??
    tasks.at(-1)
  )
}

function targetsOf(
  service: Service,
  { version, ports: taken, address, inner_address }: TaskRecord,
  weight: number,
  current: boolean,
): NameTarget[] {
  if (address === undefined) return []
  const ports = versionOf(service, version)?.template.ports ?? {}
  const own = ownPorts(ports, taken)
  return Object.entries(ports).flatMap(([name, wanted]) => {
    const [service_port, port] = [servicePortOf(wanted), taken[name]]
    if (service_port === undefined || port === undefined) return []
    const inner = inner_address && { inner: { address: inner_address, port: own[name] ?? port } }
    return { protocol: protocolOf(wanted), service_port, address, port, ...inner, weight, current }
  })
}
