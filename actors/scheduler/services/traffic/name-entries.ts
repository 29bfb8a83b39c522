/** The entries of a service in the table of names (protocol/network/names.ts). Pure. */

import type { NameEndpoint, NameEntry, NameTarget } from '../../../../protocol/network/names.ts'
import type { NetworkPolicy } from '../../../../protocol/v1/network-policy.ts'
import { defined } from '../../../../src/base/defined.ts'
import {
  hasNamedPorts,
  ownPorts,
  protocolOf,
  servicePortOf,
} from '../../../../src/workloads/network.ts'
import { policyOf, policyPortsOf } from '../../../../src/workloads/network-policy.ts'
import type { Template } from '../../../../src/workloads/spec.ts'
import type { TaskRecord } from '../../core/task-records.ts'
import { isReady, type Service, versionOf } from '../service.ts'
import { sharesOf, weightsOf } from './traffic.ts'

/** Of the versions that run or should run, the wanted one first. */
function templatesOf(service: Service): Template[] {
  const versions = new Set([service.target, ...service.members.map(({ version }) => version)])
  return [...versions].flatMap((number) => versionOf(service, number)?.template ?? [])
}

/** Whether it has a port that clients can reach by name. */
export function hasNamedPort(service: Service): boolean {
  return templatesOf(service).some(hasNamedPorts)
}

/** One for all its instances. An update that removes the last port does not open the old instances. */
export function servicePolicyOf(service: Service, isOfTeam: boolean): NetworkPolicy | undefined {
  return templatesOf(service)
    .map((template) => policyOf(template, service.document, isOfTeam))
    .find((policy) => policy !== undefined)
}

/** How many instances have a name: all that exist or will. */
export function namedInstances(service: Service): number {
  if (!hasNamedPort(service)) return 0
  return service.members.reduce((most, { index }) => Math.max(most, index + 1), service.count)
}

export function entriesOf(service: Service, team: string | undefined): NameEntry[] {
  const { name, document, members, addresses = [] } = service
  const position = (at: number) => addresses[at] !== undefined && { position: addresses[at] }
  const aliases = document.aliases ?? []
  const weights = taskWeights(service)
  const policy = servicePolicyOf(service, team !== undefined)
  const named = Array.from({ length: namedInstances(service) }, (_, index) => index)
  const byIndex = Map.groupBy(members, ({ index }) => index)
  const indexes = named.length === 0 && policy !== undefined ? [...byIndex.keys()] : named
  return [
    {
      service: name,
      ...position(0),
      ...(aliases.length > 0 && { aliases: [...aliases] }),
      ...(policy && defined({ policy, team })),
    },
    ...indexes.map((index) => {
      const tasks = byIndex.get(index) ?? []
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
      return {
        service: name,
        index,
        ...position(index + 1),
        targets,
        ...(open.length > 0 && { tasks: open }),
        ...(policy && { endpoints: tasks.flatMap((task) => endpointsOf(service, task)) }),
      }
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
    const service_port = servicePortOf(wanted)
    const port = taken[name]
    if (service_port === undefined || port === undefined) return []
    const inner = inner_address && { inner: { address: inner_address, port: own[name] ?? port } }
    return { protocol: protocolOf(wanted), service_port, address, port, ...inner, weight, current }
  })
}

/** None until the scheduler knows the address of its host, which the task's first status brings. */
function endpointsOf(
  service: Service,
  { task_id, version, ports: taken, address, inner_address }: TaskRecord,
): NameEndpoint[] {
  const template = versionOf(service, version)?.template
  if (address === undefined || template === undefined) return []
  const ports = policyPortsOf(template, service.document, taken)
  return [{ task_id, address, ...defined({ inner_address }), ports }]
}
