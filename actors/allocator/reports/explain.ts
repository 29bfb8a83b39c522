/**
 * Answers `meseta framework why`: explains why an agent is or is not offered to a framework. The
 * checks look at the current state, in the same order as a run does, and the first obstacle is the
 * verdict. Functions named `with…` then add notes to its message. Runs record nothing for this,
 * except which client got which resources last (`Holding.latest` and `Holding.run`).
 */

import type { Explain } from '../../../protocol/allocator/index.ts'
import {
  EXPLANATIONS_MAX,
  type Explanation,
  type OfferReason,
} from '../../../protocol/allocator/offer-reasons.ts'
import { type Failure, fail } from '../../../protocol/errors.ts'
import { ok, type Result } from '../../../protocol/result.ts'
import type { Payload, Reply } from '../../../protocol/schemas/message.ts'
import {
  formatQuantities,
  quantitiesOf,
  reservationRole,
  subtract,
  sum,
} from '../../../src/resources/index.ts'
import { type Bundle, bundleOf, EMPTY } from '../bundles/bundle.ts'
import { chop } from '../bundles/chop.ts'
import type { Cluster } from '../cluster.ts'
import {
  isAllocatable,
  missingCapability,
  stripIncapableResources,
  usableByRole,
} from '../eligibility/eligibility.ts'
import { refusedUntil } from '../eligibility/filters.ts'
import { addFramework, removeFramework } from '../ledger/frameworks.ts'
import { availableOf, holdingOf } from '../ledger/ledger.ts'
import { type Agent, type Client, type Holding, isSlow, type Requests } from '../model.ts'
import { explainKept, explainNoRoom, explainOwnRoom } from '../nominations/explain.ts'
import {
  explainPlans,
  explainWaiting,
  explainWithheld,
  type Verdict,
} from '../preemption/explain.ts'
import { freeBesidePlans } from '../preemption/rooms.ts'
import { ALL, NOTHING, type QuotaFit, withinLimit } from '../quotas/quota.ts'
import { admits, formatNeed } from '../requests/need.ts'
import { requestedOf } from '../requests/requests.ts'
import type { AllocatorState } from '../state.ts'
import { explainOrder } from './explain-order.ts'

type Subject = Pick<AllocatorState, 'cluster' | 'awaited'>

/** Answers EXPLAIN. A question about a hypothetical framework adds that framework for this call. */
export function explain(
  state: Subject,
  question: Payload<typeof Explain>,
  nowMs: number,
): Result<Reply<typeof Explain>, Failure> {
  const { framework } = question
  if (framework === undefined) return explainKnown(state, question, nowMs)
  addFramework(state.cluster, framework, true, [])
  try {
    return explainKnown(state, question, nowMs)
  } finally {
    removeFramework(state.cluster, framework.framework_id)
  }
}

/**
 * Explains as many agents as fit into one answer, at least one. `next` is the offset of the rest.
 */
function explainKnown(
  state: Subject,
  { framework_id, agent_id, nominated, offset }: Payload<typeof Explain>,
  nowMs: number,
): Result<Reply<typeof Explain>, Failure> {
  const { frameworks, agents } = state.cluster
  const framework = frameworks.get(framework_id)
  if (!framework?.known) return fail('NOT_FOUND', { kind: 'framework', id: framework_id })
  const only = agent_id === undefined ? undefined : agents.get(agent_id)
  if (agent_id !== undefined && only === undefined) {
    return fail('NOT_FOUND', { kind: 'agent', id: agent_id })
  }
  const clients = [...framework.clients.values()].filter(({ subscribed }) => subscribed)
  const explanations: Explanation[] = []
  let at = 0
  const all = nominated ? state.cluster.nominations.rooms.keys() : agents.values()
  for (const agent of only === undefined ? all : [only]) {
    if (at++ < offset) continue
    if (explanations.length > 0 && explanations.length + clients.length > EXPLANATIONS_MAX) {
      return ok({ explanations, next: at - 1 })
    }
    for (const client of clients) {
      const own = explainOwnRoom(state.cluster, client, agent)
      if (nominated && own === undefined) continue
      const verdict = own ?? verdictWithPreemption(state, client, agent, nowMs)
      explanations.push({ agent_id: agent.id, role: client.role, ...verdict })
    }
  }
  return ok({ explanations })
}

/**
 * The reasons behind which there may be a lack of free resources, so that notes on room and quotas
 * are of use. `OFFERABLE` and `REFUSED` are among them, because a framework whose offers are not
 * cut to its requests gets or declines scraps, such as 1 CPU while it waits for 8.
 */
const SHORTAGES: ReadonlySet<OfferReason> = new Set<OfferReason>([
  'NOTHING_FREE',
  'NOT_REQUESTED',
  'BELOW_MINIMUM',
  'HELD',
  'OFFERABLE',
  'REFUSED',
])

/**
 * The verdict with all notes. A part in a plan, as its client or its victim, replaces the verdict.
 */
function verdictWithPreemption(
  state: Subject,
  client: Client,
  agent: Agent,
  nowMs: number,
): Verdict {
  const { cluster } = state
  const { preemption } = cluster
  const plain = withSlowHolder(verdictOn(state, client, agent, nowMs), client, agent)
  const limited = withLimit(withHeadroom(plain, cluster, client, agent), cluster, client)
  const verdict = withCauses(limited, cluster, client, nowMs)
  if (preemption === undefined) return withKept(verdict, cluster, agent)
  const part = explainPlans(preemption, client, agent, nowMs)
  if (part !== undefined) return part
  if (verdict.reason === 'OFFERABLE' && preemption.rooms.has(agent)) {
    const obstacle = obstacleOf(cluster, client, agent, freeBesidePlans(cluster, agent), nowMs)
    if (obstacle !== undefined) return explainWithheld(preemption, agent)
  }
  const isOffered = verdict.reason === 'OFFERABLE' || verdict.reason === 'REFUSED'
  const isShort = SHORTAGES.has(verdict.reason) && (!isOffered || cluster.demands.has(client))
  const why = isShort ? explainWaiting(cluster, preemption, client) : undefined
  const shown = withKept(verdict, cluster, agent)
  return why === undefined ? shown : { ...shown, message: `${shown.message}; ${why}` }
}

/**
 * Room that a nomination keeps looks used in the ledger, but users see that no task runs in it. So
 * the verdict names the nomination.
 */
function withKept(verdict: Verdict, cluster: Cluster, agent: Agent): Verdict {
  const kept = SHORTAGES.has(verdict.reason) ? explainKept(cluster, agent) : undefined
  if (kept === undefined) return verdict
  const hasOffers = ['HELD', 'OFFERABLE', 'REFUSED'].includes(verdict.reason)
  return hasOffers ? { ...verdict, message: `${verdict.message}; ${kept.message}` } : kept
}

/** Adds why no room is made for the client's requests, whatever the agent has. */
function withCauses(verdict: Verdict, cluster: Cluster, client: Client, nowMs: number): Verdict {
  if (!SHORTAGES.has(verdict.reason)) return verdict
  const limit = verdict.reason === 'NOT_REQUESTED' ? explainShortLimit(client) : undefined
  const notes = [verdict.message, limit, explainNoRoom(cluster, client, nowMs)]
  return { ...verdict, message: notes.filter(Boolean).join('; ') }
}

function explainShortLimit({ requests, quota }: Client): string | undefined {
  const short = requests?.needs
    .flatMap(({ amounts }, at) => (requests.left[at]! > 0 ? amounts : []))
    .find(({ number, millis, revocable }) => !revocable && withinLimit(quota, number) < millis)
  return short && `the limit of role '${quota!.role}' leaves too little ${short.name}`
}

/** Adds that another client has a protected offer of the agent, which may last for many seconds. */
function withSlowHolder(verdict: Verdict, client: Client, { holdings }: Agent): Verdict {
  const held = holdings.find(
    (each) => each.run > 0 && isSlow(each.client) && each.client !== client,
  )
  if (held === undefined || !SHORTAGES.has(verdict.reason)) return verdict
  const note = 'another framework, which is slow, has a protected offer of this agent'
  return { ...verdict, message: `${verdict.message}; ${note}` }
}

/**
 * Adds the resources that are held back for guarantees. If only the CPUs are held back, the agent's
 * memory is still offered. The verdict is then `OFFERABLE`, although the offer is of no use.
 */
function withHeadroom(
  verdict: Verdict,
  cluster: Cluster,
  { quota }: Client,
  agent: Agent,
): Verdict {
  const { quotas, names } = cluster
  if (!SHORTAGES.has(verdict.reason)) return verdict
  const { plain } = availableOf(cluster, agent)
  const isOwed = (i: number) => (quota?.guarantees[i] ?? 0) > (quota?.consumed[i] ?? 0)
  const held = [...plain.keys()].filter(
    (i) => quotas.required(i) > 0 && plain[i]! > Math.max(0, quotas.surplus(i)) && !isOwed(i),
  )
  if (held.length === 0) return verdict
  const what = held.map((i) => names.name(i)).join(', ')
  const note = `the guarantees of ${quotas.unmetRoles.join(', ')} hold back free ${what}`
  return { ...verdict, message: `${verdict.message}; ${note}` }
}

/**
 * Adds that the role is at its limit of CPUs. A framework with a limit of 4 CPUs that holds four
 * offers of 1 CPU would otherwise wait in vain for an offer that fits its task of 2 CPUs.
 */
function withLimit(verdict: Verdict, { names }: Cluster, { quota, lentPlain }: Client): Verdict {
  const cpus = names.number('cpus')
  if (verdict.reason !== 'HELD' || withinLimit(quota, cpus) > (lentPlain[cpus] ?? 0)) return verdict
  const note = `the offers and tasks of role '${quota!.role}' have reached its limit of cpus`
  return { ...verdict, message: `${verdict.message}; ${note}` }
}

/**
 * The verdict without notes. `given` are the pending offers from the last run that served the
 * agent.
 */
function verdictOn(state: Subject, client: Client, agent: Agent, nowMs: number): Verdict {
  const { cluster } = state
  const barred = barrierOf(state, client, agent, nowMs)
  if (barred !== undefined) return barred
  const given = agent.holdings.filter(({ run }) => run > 0 && run === agent.run)
  const own = given.find((holding) => holding.client === client)
  if (own !== undefined) {
    return { reason: 'HELD', message: `the framework was offered ${amounts(own.latest)}` }
  }
  const kept = client.account?.offers.get(agent)?.millis[cluster.names.number('cpus')]
  if (kept) {
    const message = `the framework has protected offers of cpus:${kept / 1000}`
    return { reason: 'HELD', message }
  }
  const lent = client.lent.get(agent)
  if (lent !== undefined) {
    const message = `the framework was offered ${amounts(lent)}; it is slow to answer, so others may use them`
    return { reason: 'HELD', message }
  }
  const free = availableOf(cluster, agent)
  const obstacle = obstacleOf(cluster, client, agent, free, nowMs)
  if (obstacle === undefined) {
    const message = 'no obstacle: it will be offered in one of the next cycles'
    return { reason: 'OFFERABLE', message }
  }
  if (given.length > 0) return rivals(cluster, client, agent, given, nowMs) ?? obstacle
  const holding = holdingOf(agent, client)
  if (holding === undefined) return obstacle
  if (obstacle.reason === 'NOTHING_FREE') {
    const message = `the framework holds ${amounts(holding.bundle)}, and no other resources are free`
    return { reason: 'HELD', message }
  }
  if (holding.run === 0) return obstacle
  const offered = `the framework was offered ${amounts(holding.latest)}`
  return obstacle.reason === 'RESERVED'
    ? { reason: 'HELD', message: `${offered}; ${obstacle.message}` }
    : { ...obstacle, message: `${obstacle.message}; ${offered}` }
}

/** Obstacles to any offer of the agent, independent of its free resources. */
function barrierOf(
  { cluster, awaited }: Subject,
  client: Client,
  agent: Agent,
  nowMs: number,
): Verdict | undefined {
  const { framework, role } = client
  if (!framework.active) {
    return { reason: 'FRAMEWORK_INACTIVE', message: 'the framework is not connected' }
  }
  if (client.suppressed) {
    return { reason: 'SUPPRESSED', message: `the framework suppressed offers for role '${role}'` }
  }
  if (awaited !== undefined) {
    const seconds = Math.max(0, awaited.untilMs - nowMs) / 1000
    const message = `no offers until ${awaited.agents} agents have registered after the failover; ${cluster.agents.size} have so far`
    return { reason: 'RECOVERING', message, seconds }
  }
  if (!agent.active) {
    return { reason: 'AGENT_INACTIVE', message: 'the agent is not active' }
  }
  if (!agent.listed) {
    return { reason: 'NOT_WHITELISTED', message: `${agent.hostname} is not on the whitelist` }
  }
  const missing = missingCapability(agent, client)
  return missing === undefined ? undefined : { reason: 'CAPABILITY', message: missing }
}

/** The obstacle to an offer of these free resources to the client. */
function obstacleOf(
  cluster: Cluster,
  client: Client,
  agent: Agent,
  free: Bundle,
  nowMs: number,
): Verdict | undefined {
  if (free === EMPTY) return { reason: 'NOTHING_FREE', message: 'all of its resources are in use' }
  const rolePart = usableByRole(free, client.role, false, cluster.names)
  if (rolePart === EMPTY) {
    const roles = [...new Set(free.resources.map(reservationRole))].join(', ')
    return { reason: 'RESERVED', message: `the free resources are reserved for ${roles}` }
  }
  const { allowed, bar } = withinQuota(cluster, client, rolePart)
  const shown = stripIncapableResources(client, allowed, cluster.names)
  if (!isAllocatable(shown, client.minimums ?? cluster.settings.minAllocatable)) {
    if (bar !== undefined) return bar
    const reason = shown === allowed ? 'BELOW_MINIMUM' : 'CAPABILITY'
    const message =
      reason === 'BELOW_MINIMUM'
        ? `the free resources (${amounts(shown)}) are below the minimum for an offer`
        : `the framework lacks a capability for the free resources (${amounts(allowed)}): they are revocable, shared or have a refined reservation`
    return { reason, message }
  }
  if (client.admits !== undefined && !client.admits(agent)) {
    return {
      reason: 'CONSTRAINT',
      message: 'the offer constraints of the framework exclude the agent',
    }
  }
  const { requests } = client
  const wanted = requests ? requestedOf(requests, agent, shown, cluster.names) : shown
  if (wanted === EMPTY)
    return { reason: 'NOT_REQUESTED', message: unwanted(requests!, agent, shown) }
  const untilMs = refusedUntil(client.filters, agent, wanted, nowMs)
  if (untilMs === undefined) return undefined
  const message = `the framework declined ${amounts(wanted)}`
  return { reason: 'REFUSED', message, seconds: Math.max(0, untilMs - nowMs) / 1000 }
}

function unwanted({ needs, left }: Requests, agent: Agent, free: Bundle): string {
  const open = needs.filter((_, index) => left[index]! > 0)
  if (open.length === 0) return 'the framework already has offers for everything that it requested'
  const suited = open.find((need) => admits(need, agent))
  const more = open.length > 1 ? ` and ${open.length - 1} more` : ''
  const why = suited ? `which does not fit into ${amounts(free)}` : 'which rules out this agent'
  return `the framework requested ${formatNeed(suited ?? open[0]!)}${more}, ${why}`
}

/**
 * The resources that quotas allow the client, and the reason why the client does not get the rest.
 */
function withinQuota(
  { quotas, names, random }: Cluster,
  { quota }: Client,
  rolePart: Bundle,
): { readonly allowed: Bundle; readonly bar: Verdict | undefined } {
  const { plain } = rolePart
  const kept = new Float64Array(plain.length)
  let fit: QuotaFit = quota?.unmet ? quotas.allow(quota, plain, true, kept) : NOTHING
  if (fit === NOTHING) fit = quotas.allow(quota, plain, false, kept)
  if (fit === ALL) return { allowed: rolePart, bar: undefined }
  const allowed = chop(rolePart, kept, names, random)
  const limited = quota?.limits.some((limit, i) => limit - quota.consumed[i]! < (plain[i] ?? 0))
  const bar: Verdict = limited
    ? {
        reason: 'QUOTA_LIMIT',
        message: `the quota limit of role '${quota!.role}' leaves ${amounts(allowed)} of the free resources`,
      }
    : {
        reason: 'HEADROOM',
        message: `the free resources are held back for the guarantees of ${quotas.unmetRoles.join(', ')}`,
      }
  return { allowed, bar }
}

/**
 * The verdict for an agent that the last run gave to other clients. If this client could have had
 * the resources that were free before that run, the verdict says why another client came first.
 */
function rivals(
  cluster: Cluster,
  client: Client,
  agent: Agent,
  given: readonly Holding[],
  nowMs: number,
): Verdict | undefined {
  const kept = agent.holdings.map((holding) =>
    given.includes(holding)
      ? subtract(holding.bundle.resources, holding.latest.resources)
      : holding.bundle.resources,
  )
  const before = bundleOf(subtract(agent.total.resources, sum(kept)), cluster.names)
  const obstacle = obstacleOf(cluster, client, agent, before, nowMs)
  if (obstacle !== undefined) return obstacle
  const [first] = given
  const { framework, role } = first!.client
  const why = explainOrder(cluster, first!.client, client)
  const message = `framework ${framework.id} in role '${role}' came first ${why}`
  return { reason: 'NOT_NEXT', message }
}

function amounts({ resources }: Bundle): string {
  return formatQuantities(quantitiesOf(resources)) || 'nothing'
}
