/**
 * The allocator's model of the cluster: agents, frameworks, roles and holdings. Everything except
 * the share tree is plain objects, and nothing here depends on actors.
 */
import type { AgentCapabilityType, DomainInfo } from '../../protocol/v1/agent.ts'
import type { Attribute, Resource } from '../../protocol/v1/resources.ts'
import type { Chain, ChainLink } from '../../src/chain.ts'
import type { Random } from '../../src/runtime/ports.ts'
import type { Bundle, ResourceNames } from './bundle.ts'
import type { Admission } from './constraints.ts'
import type { Minimum, Nature } from './eligibility.ts'
import type { Filter } from './filters.ts'
import type { Maintenance } from './maintenance.ts'
import type { Policy } from './policies.ts'
import { type Quota, Quotas } from './quota.ts'
import type { Requests } from './requests.ts'
import { Roles } from './roles.ts'
import { ShareTree } from './share-tree.ts'

/** The operator's settings for allocation. */
export interface Settings {
  readonly policy: Policy
  /**
   * Time between the end of one run over all agents and the next, ms. Filters last at least as
   * long.
   */
  readonly allocationIntervalMs: number
  /** An offer must contain at least one of these. Empty: no minimum. */
  readonly minAllocatable: readonly Minimum[]
  /** Agents with gpus are offered only to frameworks with the capability GPU_RESOURCES. */
  readonly filterGpuResources: boolean
  /** Resource names that do not count in shares. */
  readonly fairSharingExcluded: readonly string[]
  /**
   * The master's region. Agents elsewhere are offered only to frameworks with the capability
   * REGION_AWARE.
   */
  readonly region: string | undefined
}

export interface Agent {
  readonly id: string
  readonly hostname: string
  readonly domain: DomainInfo | undefined
  /** Undefined: all agents. */
  capabilities: readonly AgentCapabilityType[] | undefined
  attributes: readonly Attribute[]
  active: boolean
  /** Its host is on the whitelist, or there is no whitelist. */
  listed: boolean
  /** It was removed. Runs that still have it on their list skip it. */
  gone: boolean
  /** Determines which frameworks it suits. Derived from domain, capabilities and total. */
  nature: Nature
  total: Bundle
  /** Holdings on the agent, offered or in use; one entry per client. */
  readonly holdings: Holding[]
  /** Free resources. Undefined: must be recomputed. */
  available: Bundle | undefined
  /**
   * The free resources before one client took all of them. Restored if they come back and nothing
   * else has changed.
   */
  emptied: Bundle | undefined
  /** The value of `passedBy` at that time. */
  emptiedPassedBy: number
  /**
   * The value of `Cluster.openings` when a run last found no client for the free resources, or
   * `NEVER`. Runs can skip the agent until a client is opened afterwards or a filter ends.
   */
  passedBy: number
  /** Monotonic ms at which the first filter that prevented an offer ends. */
  passedByUntilMs: number
  /** Number of the last run that found free resources. */
  run: number
  maintenance: Maintenance | undefined
}

/** Before all openings. */
export const NEVER = -1

export interface Holding {
  readonly client: Client
  /** Its agent's place in `client.agents`. */
  readonly link: ChainLink<Agent>
  bundle: Bundle
  /**
   * The bundle that was added last, and the number of the run that added it. 0: no run did, or it
   * is in use.
   */
  latest: Bundle
  run: number
}

export interface Framework {
  readonly id: string
  /** False while only agents have reported it. */
  known: boolean
  active: boolean
  /** Bits of `Capability`. */
  capabilities: number
  /** By role: the subscribed roles, and the roles in which it still holds resources. */
  readonly clients: Map<string, Client>
}

/** A framework in one of its roles. */
export interface Client {
  readonly framework: Framework
  readonly role: string
  /** Its leaf in the share tree, or `NOWHERE`. */
  leaf: number
  /** The quota of its top-level role. */
  quota: Quota | undefined
  /** The value of `Cluster.openings` when it last became eligible for more resources. */
  opened: number
  subscribed: boolean
  suppressed: boolean
  /** Overrides the cluster's minimums if present. */
  minimums: readonly Minimum[] | undefined
  /** Its offer constraints. Undefined: any agent. */
  admits: Admission | undefined
  /** Its requests. Undefined: offers are not restricted. */
  requests: Requests | undefined
  /** At most `FILTERS_MAX` for each agent. */
  readonly filters: Map<Agent, Filter[]>
  /** The agents on which it holds resources. */
  readonly agents: Chain<Agent>
}

export interface Cluster {
  readonly settings: Settings
  readonly names: ResourceNames
  readonly random: Random
  readonly tree: ShareTree
  readonly quotas: Quotas
  readonly roles: Roles
  readonly agents: Map<string, Agent>
  /** Bundles of agents' totals, by the frozen list in the master's message. */
  readonly totals: WeakMap<readonly Resource[], Bundle>
  readonly frameworks: Map<string, Framework>
  /** By leaf of the share tree. */
  readonly clients: Array<Client | undefined>
  /** Hosts whose agents are offered. Undefined: all. */
  whitelist: ReadonlySet<string> | undefined
  /** Agents with planned maintenance. */
  readonly inMaintenance: Set<Agent>
  /** Number of events that made a client eligible for more resources. */
  openings: number
  /** The value of `openings` when all clients last became eligible. */
  openedToAll: number
  /** Number of clients with their own minimums. */
  ownMinimums: number
  /** Number of runs so far. */
  runs: number
}

/** `names` must be the object with which the minimums of the settings were created. */
export function newCluster(settings: Settings, names: ResourceNames, random: Random): Cluster {
  const { policy, fairSharingExcluded: excluded } = settings
  const tree = new ShareTree({ names, policy, random, excluded })
  const quotas = new Quotas(names, settings.minAllocatable)
  return {
    settings,
    names,
    random,
    tree,
    quotas,
    roles: new Roles(tree, quotas),
    agents: new Map(),
    totals: new WeakMap(),
    frameworks: new Map(),
    clients: [],
    whitelist: undefined,
    inMaintenance: new Set(),
    openings: 0,
    openedToAll: 0,
    ownMinimums: 0,
    runs: 0,
  }
}

/** Marks a client as eligible for resources that previous runs did not offer it. */
export function open(cluster: Cluster, client: Client): void {
  client.opened = ++cluster.openings
  let role = cluster.roles.find(client.role)
  for (; role !== undefined; role = role.parent) role.opened = cluster.openings
}

/** Marks every client as eligible. */
export function openToAll(cluster: Cluster): void {
  cluster.openedToAll = ++cluster.openings
}

/** Must be called when the agent's free resources change, or the set of frameworks that suit it. */
export function touch(agent: Agent): void {
  agent.available = undefined
  agent.passedBy = NEVER
}
