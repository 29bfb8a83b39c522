/**
 * Adds, changes and removes the frameworks of the allocator's model. A framework with the roles
 * `dev` and `ops` has two clients. A client gets offers while its framework is active (connected)
 * and subscribed to the role, and has not suppressed offers for the role.
 */

import type { FrameworkOptions, Share } from '../../../protocol/allocator/index.ts'
import type { Request } from '../../../protocol/v1/framework.ts'
import { Chain } from '../../../src/base/chain.ts'
import { resources } from '../../../src/resources/index.ts'
import { bundleOf } from '../bundles/bundle.ts'
import { type Cluster, open } from '../cluster.ts'
import { admissionOf } from '../eligibility/constraints.ts'
import { capabilityMask, minimumsOf } from '../eligibility/eligibility.ts'
import { becomePrompt, forgetClient, setGang, setGrant } from '../lending/standing.ts'
import { type Client, type Framework, NEVER, takesOffers } from '../model.ts'
import { forgetOffers } from '../preemption/offers.ts'
import { setDemands } from '../requests/demands.ts'
import { setRequests } from '../requests/requests.ts'
import { noteDemand, noteSubscription, updateWaiting } from '../runs/precedence.ts'
import { NOWHERE } from '../shares/share-tree.ts'
import { hold, holdingOf, releaseAll } from './ledger.ts'
import { forgetInverseOffers, forgetInverseRefusals } from './maintenance.ts'

/**
 * Adds a framework. After a failover, the framework and its agents return in any order, and both
 * report the same tasks. So an entry of `used` is added only if the client has no holding on that
 * agent yet: a task of 2 CPUs that both report counts as 2 CPUs.
 */
export function addFramework(
  cluster: Cluster,
  options: FrameworkOptions,
  active: boolean,
  used: readonly Share[],
): void {
  const framework = requireFramework(cluster, options.framework_id)
  framework.known = true
  framework.active = active
  updateFramework(cluster, options)
  for (const share of used) {
    const agent = cluster.agents.get(share.agent_id)
    const client = requireClient(cluster, framework, share.role)
    if (agent !== undefined && holdingOf(agent, client) === undefined) {
      hold(cluster, agent, client, bundleOf(resources(share.resources), cluster.names))
    }
    refresh(cluster, client)
  }
}

/**
 * Applies the framework's roles and options. A role that the framework has left loses its filters,
 * but keeps its holdings until its tasks end. A role that is no longer suppressed is revived.
 */
export function updateFramework(cluster: Cluster, options: FrameworkOptions, nowMs = 0): void {
  const framework = cluster.frameworks.get(options.framework_id)
  if (!framework?.known) return
  framework.capabilities = capabilityMask(options.capabilities)
  forgetInverseRefusals(cluster, framework)
  const roles = new Set(options.roles)
  const suppressed = new Set(options.suppressed_roles)
  for (const role of roles) requireClient(cluster, framework, role)
  for (const client of framework.clients.values()) {
    const { role } = client
    const revived = client.suppressed && !suppressed.has(role)
    client.subscribed = roles.has(role)
    client.suppressed = suppressed.has(role)
    setMinimums(cluster, client, minimumsOf(options.offer_filters?.[role], cluster.names))
    client.admits = admissionOf(options.offer_constraints, role)
    setGrant(
      cluster,
      client,
      options.grants?.find((each) => each.role === role)?.exclusive_ms,
      nowMs,
    )
    if (revived || !client.subscribed) client.filters.clear()
    if (revived) noteDemand(cluster, client, nowMs)
    refresh(cluster, client)
    open(cluster, client)
  }
}

/** Removes a framework and frees all its resources. */
export function removeFramework(cluster: Cluster, id: string): void {
  const framework = cluster.frameworks.get(id)
  if (framework === undefined) return
  for (const client of framework.clients.values()) {
    for (const agent of client.agents) {
      releaseAll(cluster, agent, client)
      forgetOffers(cluster, client, agent)
    }
    client.subscribed = false
    client.filters.clear()
    refresh(cluster, client)
  }
  forgetInverseOffers(cluster, framework)
  cluster.frameworks.delete(id)
}

/**
 * The framework has connected. Suppressed roles stay suppressed. Its clients count as prompt again,
 * because the new scheduler process may answer faster than the last one did.
 */
export function activateFramework(cluster: Cluster, id: string, nowMs = 0): void {
  for (const client of setActive(cluster, id, true)) {
    becomePrompt(cluster, client)
    noteSubscription(cluster, client, nowMs)
  }
}

/** The framework has disconnected. It keeps its holdings and loses its filters. */
export function deactivateFramework(cluster: Cluster, id: string): void {
  for (const client of setActive(cluster, id, false)) client.filters.clear()
  const framework = cluster.frameworks.get(id)
  if (framework !== undefined) forgetInverseOffers(cluster, framework)
}

/** Stops offers for these roles. An empty list means all roles. Filters stay. */
export function suppressOffers(cluster: Cluster, id: string, roles: readonly string[]): void {
  for (const client of clientsOf(cluster, id, roles)) {
    client.suppressed = true
    refresh(cluster, client)
  }
}

/**
 * Resumes offers for these roles, and removes their filters. An empty list means all roles. The
 * framework may also be sent the inverse offers again that it has refused.
 */
export function reviveOffers(
  cluster: Cluster,
  id: string,
  roles: readonly string[],
  nowMs = 0,
): void {
  const framework = cluster.frameworks.get(id)
  if (framework !== undefined) forgetInverseRefusals(cluster, framework)
  for (const client of clientsOf(cluster, id, roles)) {
    client.suppressed = false
    client.filters.clear()
    refresh(cluster, client)
    open(cluster, client)
    noteDemand(cluster, client, nowMs)
  }
}

/**
 * Replaces the requests of all roles. Offers to roles without requests are not restricted. A
 * request without a role applies to every role. Returns whether new offers may now be possible.
 */
export function requestResources(
  cluster: Cluster,
  id: string,
  requests: readonly Request[],
  nowMs = 0,
): boolean {
  let isMore = false
  for (const client of clientsOf(cluster, id, [])) {
    if (!setRequests(cluster, client, requestsOf(client, requests)) || !takesOffers(client))
      continue
    noteDemand(cluster, client, nowMs)
    isMore = true
  }
  return isMore
}

/**
 * Replaces the waiting tasks of all roles. Nominations and preemption make room for these tasks.
 * The first gang among them that the cluster could ever run also earns the client longer offers.
 */
export function setWaiting(
  cluster: Cluster,
  id: string,
  requests: readonly Request[],
  unsatisfiable: ReadonlyArray<{ readonly index: number }> = [],
  nowMs = 0,
): void {
  const hopeless = new Set(unsatisfiable.flatMap(({ index }) => requests[index] ?? []))
  for (const client of clientsOf(cluster, id, [])) {
    const own = requestsOf(client, requests)
    setDemands(cluster, client, own, hopeless, nowMs)
    setGang(
      cluster,
      client,
      own.find((each) => each.together && !hopeless.has(each)),
      nowMs,
    )
  }
}

function requestsOf(client: Client, requests: readonly Request[]): Request[] {
  return requests.filter(({ role = client.role }) => role === client.role)
}

/**
 * The record of a framework. Creates it if necessary, because agents may report a framework before
 * the master does.
 */
export function requireFramework(cluster: Cluster, id: string): Framework {
  const known = cluster.frameworks.get(id)
  if (known !== undefined) return known
  const framework: Framework = {
    id,
    known: false,
    active: false,
    capabilities: 0,
    clients: new Map(),
    launches: 0,
    lentAgents: 0,
  }
  cluster.frameworks.set(id, framework)
  return framework
}

export function requireClient(cluster: Cluster, framework: Framework, role: string): Client {
  const known = framework.clients.get(role)
  if (known !== undefined) return known
  const client: Client = {
    framework,
    role,
    leaf: NOWHERE,
    quota: cluster.quotas.of(role),
    opened: 0,
    subscribed: false,
    suppressed: false,
    minimums: undefined,
    admits: undefined,
    requests: undefined,
    filters: new Map(),
    agents: new Chain(),
    declinesLeft: 1,
    askedMs: Number.NEGATIVE_INFINITY,
    mayWantMore: false,
    lastLaunch: [],
    hasRevived: false,
    askedRun: NEVER,
    servedRun: NEVER,
    restsUntilMs: Number.NEGATIVE_INFINITY,
    waitingSinceMs: Number.POSITIVE_INFINITY,
    standing: 'prompt',
    recalls: 0,
    grantedMs: undefined,
    answerMs: 0,
    lent: new Map(),
    lentPlain: [],
    gang: undefined,
    gangMs: Number.NEGATIVE_INFINITY,
    account: undefined,
  }
  framework.clients.set(role, client)
  return client
}

/**
 * Must be called when a client's subscription, activity or suppression changes, and when its last
 * holding ends. The client has a leaf in the share tree while its framework is known and the client
 * is subscribed or holds resources. The leaf is active while the client takes offers. A client that
 * is neither subscribed nor holds anything is deleted.
 */
export function refresh(cluster: Cluster, client: Client): void {
  const { framework, role } = client
  const { tree, roles, clients } = cluster
  const needed = client.subscribed || client.agents.size > 0
  if (client.leaf === NOWHERE && needed && framework.known) {
    client.leaf = roles.join(role, framework.id)
    clients[client.leaf] = client
    for (const agent of client.agents) {
      tree.allocated(client.leaf, holdingOf(agent, client)!.bundle.millis)
    }
  }
  if (client.leaf !== NOWHERE) {
    if (!takesOffers(client)) tree.deactivate(client.leaf)
    else if (tree.activate(client.leaf)) open(cluster, client)
  }
  updateWaiting(cluster, client)
  if (needed) return
  forgetClient(cluster, client)
  if (client.leaf !== NOWHERE) {
    clients[client.leaf] = undefined
    roles.leave(role, client.leaf)
    client.leaf = NOWHERE
  }
  setMinimums(cluster, client, undefined)
  framework.clients.delete(role)
  if (!framework.known && framework.clients.size === 0) cluster.frameworks.delete(framework.id)
}

function setMinimums(cluster: Cluster, client: Client, minimums: Client['minimums']): void {
  cluster.ownMinimums += Number(minimums !== undefined) - Number(client.minimums !== undefined)
  client.minimums = minimums
}

function setActive(cluster: Cluster, id: string, active: boolean): Client[] {
  const framework = cluster.frameworks.get(id)
  if (framework === undefined) return []
  framework.active = active
  const clients = [...framework.clients.values()]
  for (const client of clients) refresh(cluster, client)
  return clients
}

function clientsOf(cluster: Cluster, id: string, roles: readonly string[]): Client[] {
  const clients = [...(cluster.frameworks.get(id)?.clients.values() ?? [])]
  return roles.length === 0 ? clients : clients.filter(({ role }) => roles.includes(role))
}
