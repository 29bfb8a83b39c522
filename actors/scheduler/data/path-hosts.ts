/**
 * Keeps an instance on the host whose directories it has written to. On another host, the same path is
 * other data, unless it is on a network file system. The records outlive their services, as the data does.
 */
import { isDeepStrictEqual } from 'node:util'
import { GetAgent } from '../../../protocol/operator/index.ts'
import type { Offer } from '../../../protocol/v1/index.ts'
import { attributePattern } from '../../../src/resources/attribute-pattern.ts'
import { isBelow } from '../../../src/workloads/task-files.ts'
import { pathsOf } from '../../../src/workloads/uses.ts'
import { ask } from '../core/requests.ts'
import type { Core } from '../core/state.ts'
import type { TaskRecord } from '../core/task-records.ts'
import type { Wanted, Workload } from '../core/workload.ts'
import type { Host } from './subjects.ts'

export const pathHostsPrefix = 'path-hosts/'

/** Where an instance last ran, and the paths that it could write to there. */
export interface PathHost {
  agent_id: string
  readonly host: string
  readonly paths: readonly string[]
  /** Those that are not on a network file system. Absent until the agent has told. */
  local?: readonly string[]
}

/** By index of the instance. */
export type PathHosts = Record<string, PathHost>

export interface HasPathHosts extends Pick<Core, 'isSingleHost'> {
  /** By service. */
  readonly pathHosts: Map<string, PathHosts>
}

/** The host that an instance must stay on, with the path that keeps it there. */
export interface StickyHost extends Host {
  readonly path: string
}

/** Undefined if the instance may run elsewhere. */
export function stickyHostOf(
  { pathHosts, isSingleHost }: HasPathHosts,
  service: string,
  index: number,
  { template, place }: Omit<Wanted, 'count'>,
): StickyHost | undefined {
  const known = pathHosts.get(service)?.[index]
  if (known === undefined || isSingleHost || place.sticky === false) return undefined
  const { agent_id, host, paths, local = paths } = known
  // A document that names other hosts asks for the move.
  const named = attributePattern(place.on.host ?? '.*')
  if (named.ok && !named.value(host)) return undefined
  const path = pathsOf(template).find((each) =>
    local.some((other) => isWithin(each, other) || isWithin(other, each)),
  )
  return path === undefined ? undefined : { agent_id, host, path }
}

/** Of all instances that the service wants. */
export function stickyHostsOf(state: HasPathHosts, service: string, wanted: Wanted): StickyHost[] {
  return Object.keys(state.pathHosts.get(service) ?? {})
    .map(Number)
    .flatMap((index) => (index < wanted.count && stickyHostOf(state, service, index, wanted)) || [])
}

/** The agents among `leaving` that the instances of a workload can leave. */
export function withoutStickyHosts(
  state: HasPathHosts,
  workload: Workload,
  leaving: ReadonlySet<string>,
): ReadonlySet<string> {
  if (leaving.size === 0 || !workload.isLasting) return leaving
  const hosts = stickyHostsOf(state, workload.document.name, workload.wanted()[0])
  return leaving.difference(new Set(hosts.map(({ agent_id }) => agent_id)))
}

/** Call this with a task that has run. */
export function notePathHost(
  state: Core & HasPathHosts,
  workload: Workload,
  task: TaskRecord,
): void {
  const paths = workload.isLasting ? pathsOf(workload.templateOf(task)) : []
  if (paths.length === 0) return
  const { name } = workload.document
  const { index, agent_id, host } = task
  const hosts = state.pathHosts.getOrInsert(name, {})
  const save = () => state.records.put(pathHostsPrefix + name, { hosts })
  const before = hosts[index]
  const isKnown = before?.agent_id === agent_id && isDeepStrictEqual(before.paths, paths)
  // A task that has been replaced must not take the place of its successor.
  const isReplaced = task.ending === true || task.state === 'unreachable'
  if (isKnown ? before.local !== undefined : before !== undefined && isReplaced) return
  const present: PathHost = isKnown ? before : { agent_id, host, paths }
  hosts[index] = present
  if (!isKnown) save()
  ask(state.cx, { agent: agent_id }, GetAgent, { with_network_mounts: true }, (answer) => {
    const mounts = answer?.ok ? answer.value.get_agent.network_mounts : undefined
    if (mounts === undefined) return
    present.local = paths.filter((path) => !mounts.some((mount) => isWithin(path, mount)))
    save()
  })
}

/** The paths belong to the host, whose agent gets a new id after maintenance or a reinstallation. */
export function followPathHosts({ pathHosts }: HasPathHosts, offers: readonly Offer[]): void {
  if (pathHosts.size === 0) return
  const agents = new Map(offers.map(({ hostname, agent_id }) => [hostname, agent_id.value]))
  for (const hosts of pathHosts.values())
    for (const each of Object.values(hosts)) each.agent_id = agents.get(each.host) ?? each.agent_id
}

function isWithin(path: string, directory: string): boolean {
  return path === directory || isBelow(path, directory)
}
