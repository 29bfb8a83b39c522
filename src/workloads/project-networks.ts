/** The networks of a Compose project. Meseta has one network, so they only decide who may connect. */

import type { NetworkPolicy } from '../../protocol/v1/network-policy.ts'
import { flag, list, optional, type Read, table, text, withDefault, withRule } from './fields.ts'
import { networkOf, type Ports } from './network.ts'
import { COMPOSE_PROJECT_LABEL } from './task-spec.ts'

/** What a service joins unless its file says otherwise. */
export const DEFAULT_NETWORK = 'default'

const NETWORKS_MAX = 32

const names = withRule(list(text('the name of a network', /^[\w.-]{1,128}$/)), (all) =>
  all.length > NETWORKS_MAX
    ? `has ${all.length} networks; the limit is ${NETWORKS_MAX}`
    : undefined,
)

export const projectNetworks = table({
  /** The project's own networks, by their keys in the file. */
  own: withDefault(names, []),
  /** Those that are external or have a `name`, by that name. */
  shared: withDefault(names, []),
  /** All of them are internal. */
  internal: optional(flag()),
})
export type ProjectNetworks = Read<typeof projectNetworks>

interface InProject {
  readonly net?: string | undefined
  readonly ports: Ports
  readonly all_ports?: boolean | undefined
  readonly labels?: Readonly<Record<string, string>> | undefined
  readonly project_networks?: ProjectNetworks | undefined
}

/** Undefined unless it is a container of a project behind the bridge. As in Docker, the host's network is in no project. */
export function projectOf(given: InProject): NetworkPolicy['project'] {
  const name = given.labels?.[COMPOSE_PROJECT_LABEL]
  if (name === undefined || networkOf(given) !== 'bridge') return undefined
  const { own = [DEFAULT_NETWORK], shared = [], internal } = given.project_networks ?? {}
  return {
    ...(shared.length > 0 && { networks: [...shared] }),
    ...(own.length > 0 && { own_networks: own.map((key) => `${name}_${key}`) }),
    ...(internal && { internal }),
  }
}

/** The end of a sentence. */
export function validateProjectNetworks(given: InProject): string | undefined {
  return given.project_networks !== undefined && projectOf(given) === undefined
    ? `has project_networks, which need the label ${COMPOSE_PROJECT_LABEL} and the network bridge`
    : undefined
}
