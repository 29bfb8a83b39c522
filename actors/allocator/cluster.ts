/**
 * The allocator's model of the cluster: agents, frameworks, roles and holdings. Nothing here
 * depends on actors.
 *
 * This file also keeps runs from repeating their work. Most agents of a busy cluster have scraps
 * that nobody wants. A run that finds no client for an agent writes the counter `openings` into
 * `agent.passedBy`. Each event that may let a client take more raises the counter, and writes it
 * into `client.opened`. If an agent was passed by at 17, and one client revives at 18, the next run
 * asks only that client about the agent.
 */

import type { Resource } from '../../protocol/v1/resources.ts'
import type { Random } from '../../src/runtime/ports.ts'
import type { Bundle, ResourceNames } from './bundles/bundle.ts'
import { type Lending, newLending } from './lending/state.ts'
import { type Agent, type Client, type Framework, NEVER } from './model.ts'
import { type Nominations, newNominations } from './nominations/state.ts'
import { newPreemption, type Preemption } from './preemption/state.ts'
import { Quotas } from './quotas/quota.ts'
import type { Demand } from './requests/demand.ts'
import { Candidates } from './runs/candidates.ts'
import type { Settings } from './settings.ts'
import { Roles } from './shares/roles.ts'
import { ShareTree } from './shares/share-tree.ts'

export interface Cluster {
  readonly settings: Settings
  readonly names: ResourceNames
  readonly random: Random
  readonly tree: ShareTree
  readonly quotas: Quotas
  readonly roles: Roles
  readonly agents: Map<string, Agent>
  readonly agentsBySlot: Array<Agent | undefined>
  /** The agents with free resources. */
  readonly candidates: Candidates
  /** Bundles of agents' totals, by the frozen list in the master's message. */
  readonly totals: WeakMap<readonly Resource[], Bundle>
  readonly frameworks: Map<string, Framework>
  /** By leaf of the share tree. */
  readonly clients: Array<Client | undefined>
  /** Hosts whose agents are offered. Undefined: all. */
  whitelist: ReadonlySet<string> | undefined
  /** Agents with planned maintenance. */
  readonly inMaintenance: Set<Agent>
  /** The waiting tasks: by client, then by the kind of the need. */
  readonly demands: Map<Client, Map<string, Demand>>
  /** Undefined: preemption is off. */
  readonly preemption: Preemption | undefined
  /** Counts the events that have opened a client. */
  openings: number
  /** The value of `openings` when all clients were last opened at once. */
  openedToAll: number
  /** Number of clients that have their own minimum size of an offer. */
  ownMinimums: number
  /** Number of runs so far. */
  runs: number
  /** Number of the last periodic run. */
  periodicRun: number
  /** Number of the run that began the current round. In a round, each idle client gets a turn. */
  roundRun: number
  /** Number of accepts that have launched tasks. */
  launches: number
  /** Monotonic ms of the last launch. */
  launchedMs: number
  /** Number of declined offers. */
  declines: number
  /** The clients that take offers and are not idle. */
  readonly waiting: Set<Client>
  /**
   * The idle clients that walks skip until their rest ends, the earliest end first (runs/skips.ts).
   */
  readonly resting: Array<{ readonly client: Client; readonly untilMs: number }>
  readonly lending: Lending
  readonly nominations: Nominations
}

/** `names` must be the object with which the minimums of the settings were created. */
export function newCluster(settings: Settings, names: ResourceNames, random: Random): Cluster {
  const { policy, fairSharingExcluded: excluded } = settings
  const tree = new ShareTree({ names, policy, random, excluded })
  const quotas = new Quotas(names, settings.minAllocatable)
  const agentsBySlot: Array<Agent | undefined> = []
  return {
    settings,
    names,
    random,
    tree,
    quotas,
    roles: new Roles(tree, quotas),
    agents: new Map(),
    agentsBySlot,
    candidates: new Candidates(agentsBySlot, names),
    totals: new WeakMap(),
    frameworks: new Map(),
    clients: [],
    whitelist: undefined,
    inMaintenance: new Set(),
    demands: new Map(),
    preemption: settings.preemption && newPreemption(settings.preemption),
    openings: 0,
    openedToAll: 0,
    ownMinimums: 0,
    runs: 0,
    periodicRun: 0,
    roundRun: 0,
    launches: 0,
    launchedMs: 0,
    declines: 0,
    waiting: new Set(),
    resting: [],
    lending: newLending(),
    nominations: newNominations(),
  }
}

/**
 * Opens a client. Its roles get the same value of `opened`, so that a walk of the share tree can
 * skip a whole role in which no client has been opened.
 */
export function open(cluster: Cluster, client: Client): void {
  client.opened = ++cluster.openings
  cluster.tree.wake(client.leaf)
  let role = cluster.roles.find(client.role)
  for (; role !== undefined; role = role.parent) role.opened = cluster.openings
}

/** Opens every client, for example because a quota has changed. Takes constant time. */
export function markAllEligible(cluster: Cluster): void {
  cluster.openedToAll = ++cluster.openings
}

/**
 * Must be called when the agent's free resources change, or the set of frameworks that suit the
 * agent. The next run then computes the free resources again, and asks all clients.
 */
export function touch(cluster: Cluster, agent: Agent): void {
  setAvailable(cluster, agent, undefined)
  agent.passedBy = NEVER
}

/** Sets the agent's free resources. Undefined: they must be computed again. */
export function setAvailable(cluster: Cluster, agent: Agent, available: Bundle | undefined): void {
  agent.available = available
  cluster.candidates.noteChange(agent)
}
