/**
 * What a document says about the connections of its tasks, and the policy that agents get for it
 * (protocol/v1/network-policy.ts). Pure.
 */

import type { NetworkPolicy, PolicyPort } from '../../protocol/v1/network-policy.ts'
import type { Sender } from '../security/acl/network-policy.ts'
import { networkOf, ownPorts, privatePorts, protocolOf } from './network.ts'
import { tasksOf } from './parts.ts'
import { projectOf } from './project-networks.ts'
import type { ServiceDocument, Template } from './spec.ts'
import { portOfRoute, type RouteDocument, routesOf } from './traffic.ts'

/** The settings on which a policy depends. A job has only `project_networks`. */
export type PolicySettings = Partial<
  Pick<ServiceDocument, 'reachable_from' | 'project_networks' | 'route' | 'routes'>
>

export function hasPortsToClose({ ports = {}, all_ports }: Template): boolean {
  return all_ports === true || Object.keys(ports).length > 0
}

/**
 * Undefined if its ports are open to all, and its role says all about it as a sender.
 * @param isOfTeam whether it is a service of a team. The ports of a team's jobs stay open
 */
export function policyOf(
  template: Template,
  { reachable_from = [], project_networks }: PolicySettings,
  isOfTeam: boolean,
): NetworkPolicy | undefined {
  const project = projectOf({ ...template, project_networks })
  if (project === undefined && !(isOfTeam && hasPortsToClose(template))) return undefined
  const others =
    reachable_from === 'all'
      ? { open: true }
      : reachable_from.length > 0 && { reachable_from: [...reachable_from] }
  return { ...(project && { project }), ...others }
}

/** @param taken the ports that a task has got on its host, by name */
export function policyPortsOf(
  template: Template,
  settings: PolicySettings,
  taken: Readonly<Record<string, number>>,
): PolicyPort[] {
  const own = networkOf(template) === undefined ? {} : ownPorts(template.ports, taken)
  const published = publishedPorts(template, settings)
  return Object.entries(taken).map(([name, host_port]) => ({
    protocol: protocolOf(template.ports[name]),
    host_port,
    ...(own[name] !== undefined && { container_port: own[name] }),
    ...(published.includes(name) && { published: true }),
  }))
}

/** The names of the ports that a project opens to other projects. */
export function publishedPorts(template: Template, settings: PolicySettings): string[] {
  if (projectOf(template) === undefined) return []
  const closed = privatePorts(template)
  const routed = routedPorts(template, settings)
  return Object.keys(template.ports).filter(
    (name) => !closed.includes(name) || routed.includes(name),
  )
}

/** The names of the ports that every task reaches through a proxy. */
export function routedPorts(template: Template, settings: PolicySettings): string[] {
  return routesOf(settings)
    .filter((route) => !isOnLoopback(route))
    .flatMap((route) => portOfRoute(route, template.ports) ?? [])
}

/** In Docker, no container reaches a port that is published as `127.0.0.1:5432:5432`. */
function isOnLoopback({ address }: RouteDocument): boolean {
  return address?.every((each) => each.startsWith('127.') || each === '::1') ?? false
}

/** The main task, the init tasks and the sidecars. */
export function sendersOf(template: Template): Sender[] {
  const network = networkOf(template)
  return tasksOf(template).map(({ user, image_user }) => ({
    user: image_user ? undefined : user,
    network,
  }))
}
