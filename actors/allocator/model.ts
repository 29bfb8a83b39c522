/**
 * The plain objects of the allocator's model: agents, frameworks, and what connects them. The rules
 * that use a field are in the file that its comment names. Times are monotonic, so that setting the
 * wall clock does not move a deadline. Amounts are whole thousandths, so that sums are exact: in
 * floating point, 0.1 + 0.2 is not 0.3.
 */

import type { AgentCapabilityType, DomainInfo } from '../../protocol/v1/agent.ts'
import type { AttributeConstraint } from '../../protocol/v1/framework.ts'
import type { Unavailability } from '../../protocol/v1/ids.ts'
import type { Attribute, Resource } from '../../protocol/v1/resources.ts'
import type { Chain, ChainLink } from '../../src/base/chain.ts'
import type { Bundle, Minimum } from './bundles/bundle.ts'
import type { Quota } from './quotas/quota.ts'

export interface Agent {
  readonly id: string
  /** The agent's index in `agentsBySlot`, here and in the master. */
  readonly slot: number
  readonly hostname: string
  readonly domain: DomainInfo | undefined
  /** Undefined: the agent has all capabilities. */
  capabilities: readonly AgentCapabilityType[] | undefined
  attributes: readonly Attribute[]
  active: boolean
  /** The agent's host is on the whitelist, or there is no whitelist. */
  listed: boolean
  /** The agent was removed. Runs that still have the agent on their list skip it. */
  gone: boolean
  /** Says which frameworks the agent suits. Derived from domain, capabilities and total. */
  profile: AgentProfile
  total: Bundle
  /** Holdings on the agent, offered or in use; one entry per client. */
  holdings: readonly Holding[]
  /** The total minus the holdings. Undefined: `availableOf` must compute it again. */
  available: Bundle | undefined
  /**
   * The free resources before one client was offered all of them. If that offer comes back whole
   * and nothing else has changed, `available` gets this bundle again without any arithmetic.
   */
  emptied: Bundle | undefined
  /** The value that `passedBy` had when the agent was emptied. */
  emptiedPassedBy: number
  /**
   * The value of `Cluster.openings` when a run last found no client for the free resources, or
   * `NEVER`. If it is 17, later runs ask only the clients whose `opened` is above 17.
   */
  passedBy: number
  /**
   * When the first filter ends that prevented an offer in that run. The filter's client may then
   * want the resources, so later runs ignore `passedBy` and ask all clients again.
   */
  passedByUntilMs: number
  /** Number of the last run that found free resources on the agent. */
  run: number
  /**
   * Until this time, the resources of an ended task or a lent offer count as just freed
   * (runs/precedence.ts). A whole number, because V8 would store a fraction apart from the agent.
   */
  freshUntilMs: number
  /** No offer of the agent has been made since resources were freed. */
  hasUnoffered: boolean
  /**
   * The waiting clients that have declined the agent since resources were last freed, each with the
   * number of the last run before its decline.
   */
  declinedBy: Map<Client, number> | undefined
  /** Number of clients with lent offers of the agent. */
  lenders: number
  maintenance: Maintenance | undefined
}

/** Lower than every value of the counters of openings, runs and launches. */
export const NEVER = -1

/** What one client holds of one agent. The holding is also the agent's link in `client.agents`. */
export interface Holding extends ChainLink<Agent> {
  readonly client: Client
  bundle: Bundle
  /** The bundle that was last added to the holding. */
  latest: Bundle
  /** Number of the run that offered `latest`. 0: no run added it, or the offer has ended. */
  run: number
}

export interface Framework {
  readonly id: string
  /** The master has added the framework. False while only agents have reported its tasks. */
  known: boolean
  active: boolean
  /** Bits of `Capability`. */
  capabilities: number
  /** By role: the subscribed roles, and the roles in which the framework still holds resources. */
  readonly clients: Map<string, Client>
  /** Number of the framework's accepts that have launched tasks. */
  launches: number
  /** The sum of `lent.size` over the framework's clients. */
  lentAgents: number
}

/** A framework in one of its roles. */
export interface Client {
  readonly framework: Framework
  readonly role: string
  /** The client's leaf in the share tree, or `NOWHERE`. */
  leaf: number
  /** The quota of the client's top-level role. */
  quota: Quota | undefined
  /** The value of `Cluster.openings` when the client was last opened. */
  opened: number
  subscribed: boolean
  suppressed: boolean
  /** The client's own minimum sizes of an offer. They replace the cluster's. */
  minimums: readonly Minimum[] | undefined
  /** The client's offer constraints. Undefined: any agent. */
  admits: Admission | undefined
  /** The tasks that the client has requested. Undefined: its offers are not restricted. */
  requests: Requests | undefined
  /**
   * Declined resources that are not offered again yet. At most `FILTERS_MAX` for each agent, which
   * bounds the memory, and the list that a run searches before each offer.
   */
  readonly filters: Map<Agent, Filter[]>
  /** The agents on which the client holds resources. */
  readonly agents: Chain<Agent>

  // The following fields belong to runs/precedence.ts.

  /** Number of offers that the client may decline before it counts as idle. Above 0: it waits. */
  declinesLeft: number
  /** When the client last revived, requested more, launched or lost a launch. */
  askedMs: number
  /**
   * The client has no requests and has launched, so it probably has more tasks. Becomes false when
   * the client leaves offered CPUs unused. While there are slow clients, those CPUs must have been
   * enough for another task like the last one.
   */
  mayWantMore: boolean
  /** The resources of the client's last launch. */
  lastLaunch: readonly Resource[]
  /** The client has no requests, has lately revived, and has not launched since. */
  hasRevived: boolean
  /** Number of the first run after the client last asked for offers. */
  askedRun: number
  /** Number of the run that made the client's first offer in a round of the idle clients. */
  servedRun: number
  /** Until this time, the idle client is not offered freed resources beside the waiting clients. */
  restsUntilMs: number
  /**
   * Since when the client has wanted offers without a launch or a recall. Infinity: it wants none.
   */
  waitingSinceMs: number

  // The following fields belong to lending/.

  standing: ClientStanding
  /** How often the client has recalled protected offers of others since its last launch. */
  recalls: number
  /** The time-out of the exclusive offers that the operator has granted. Undefined: no grant. */
  grantedMs: number | undefined
  /** How long the client's last answer to an offer took. 0 until it has answered. */
  answerMs: number
  /** The sum of the client's lent offers on each agent. */
  readonly lent: Map<Agent, Bundle>
  /** Millis of the unreserved, non-revocable resources in all of the client's lent offers. */
  readonly lentPlain: number[]
  /** Millis of the CPUs of the gang that the client waits for: 8000 for four tasks of 2 CPUs. */
  gang: number | undefined
  /** When the client last requested a gang. */
  gangMs: number
  /** Undefined: the client has never been slow. */
  account: ProtectionAccount | undefined
}

/**
 * Says which of a client's offers are exclusive. The first two standings are prompt, and the others
 * slow. Only lending/standing.ts changes a standing.
 */
export type ClientStanding =
  /**
   * The client answers in time. Each offer is exclusive for 500 ms, and then lent, so a client that
   * hangs delays the others only briefly.
   */
  | 'prompt'
  /**
   * The client has also launched in time, or requested a gang. It will probably use an offer even
   * after a pause to collect garbage. So each offer is exclusive for 2 s, and only a later answer
   * makes the client slow.
   */
  | 'working'
  /** Offers are lent from the start. A few are protected after the client has asked or launched. */
  | 'unprotected'
  /**
   * The client gets protected offers up to its fair share, and owes for those that it does not use.
   */
  | 'protected'
  /** The client has requested a gang, and gets protected offers for it without a time limit. */
  | 'gang'
  /** The operator has granted the client exclusive offers up to its fair share. */
  | 'granted'

/** The protected offers of a slow client, and its debt for unused ones (lending/account.ts). */
export interface ProtectionAccount {
  readonly offers: Map<Agent, ProtectedOffers>
  /** Millis of the CPUs in all protected offers. */
  cpus: number
  /** The client gets further protected offers while `cpus` is below this. */
  allowance: number
  /** Millis of the client's fair share of the CPUs, as last computed before a run. */
  fairCpus: number
  /** Unused protection, as time of the whole fair share: 4 s of half the share count as 2000. */
  debtMs: number
  /** The time up to which the debt is computed. */
  accruedMs: number
  /** How long a new protected offer stays exclusive. */
  termMs: number
  /** Since when the client has had protected offers without a launch. Infinity: it has not. */
  unusedSinceMs: number
  /**
   * How many launches other frameworks had made when the client first became slow, or when its
   * protection last ended. If that number has grown since, others compete for the client's lent
   * offers, and the client needs protection.
   */
  rivalLaunches: number
  /** When the client was last late with an answer. */
  lateMs: number
  /** Millis of the client's last launch, even if others had taken the resources and it failed. */
  launch: ArrayLike<number>
  /** The time of that launch. */
  launchedMs: number
  /**
   * A protected offer of a quarter of an agent's CPUs normally has a quarter of its memory. True if
   * the client seems to need more, and so gets all free memory and ports
   * (lending/protected-offers.ts).
   */
  needsWholeOffers: boolean
  /** When the client last accepted an offer 500 ms or more after its RESCIND. */
  ignoredRescindMs: number
  /**
   * The fraction of an agent's ports that the client's lent offers leave out (lending/ports.ts).
   */
  skippedPorts: number
  /** When the client last declined a lent offer with CPUs of each agent. */
  readonly declinedMs: WeakMap<Agent, number>
}

/** The sum of a client's protected offers of one agent. */
export interface ProtectedOffers {
  readonly millis: number[]
  /** When the latest of these offers was made. */
  latestMs: number
}

/** The facts of a run on which the choice of clients depends. */
export interface RunInfo {
  readonly number: number
  /** When the run was requested. The whole run uses this as the present time. */
  readonly queuedMs: number
  /** The run also serves idle clients. */
  readonly isGeneral: boolean
}

/** A slow client gets only lent and protected offers. */
export function isSlow({ standing }: Client): boolean {
  return standing !== 'prompt' && standing !== 'working'
}

export function takesOffers({ subscribed, suppressed, framework }: Client): boolean {
  return subscribed && framework.active && !suppressed
}

/** False if the client has offers for all tasks that it requested. */
export function wantsMore({ requests }: Client): boolean {
  return requests === undefined || requests.left.some((count) => count > 0)
}

/** The properties that determine which frameworks an agent suits. */
export interface AgentProfile {
  /** Bits of `Capability` that a framework must have. */
  readonly needs: number
  /** Bits of `Capability` that a framework must not have. */
  readonly bars: number
  /** The agent does not support hierarchical roles. */
  readonly flatRolesOnly: boolean
}

interface Maintenance {
  readonly unavailability: Unavailability
  /** Frameworks with pending inverse offers. */
  readonly asked: Set<Framework>
  /** Frameworks that must not be asked again before a time. */
  readonly refused: Map<Framework, number>
}

/** A framework's wish not to be offered declined resources again for some seconds. */
export interface Filter {
  readonly refused: Bundle
  /** The filter does not affect runs that were queued after this time. */
  readonly untilMs: number
}

/** Whether an agent meets the constraints. */
export type Admission = (agent: Agent) => boolean

export interface Requests {
  readonly needs: readonly Need[]
  /**
   * By need: the number of tasks that further offers may be made for. This is the need's count
   * minus the tasks that fit into pending offers: 7 for a count of 10 and offers for 3.
   */
  readonly left: number[]
  readonly offered: Map<Agent, Offered>
}

/** The pending offers of one agent. */
interface Offered {
  /** Thousandths, indexed by the number of the name. */
  readonly millis: Float64Array
  /** By need: the number of tasks that these offers have room for. */
  readonly tasks: readonly number[]
}

/** Tasks of one kind that a framework wants to launch. */
export interface Need {
  /** Whether tasks of other roles may be killed for these tasks. */
  readonly mayPreempt: boolean
  /** The request without its count, as text. Needs of the same kind want the same tasks. */
  readonly kind: string
  /**
   * Number of tasks to make offers for. Infinity: every suitable agent is offered, so that the
   * framework can choose.
   */
  readonly count: number
  /** Number of tasks that must run at the same time: the size of a gang, or else 1. */
  readonly atOnce: number
  /** Resources of one task. */
  readonly amounts: readonly Amount[]
  /** Number of arbitrary ports for one task. */
  readonly ports: number
  /** Resources that one task needs exclusively: specific ports, persistent volumes, whole disks. */
  readonly unique: readonly Resource[]
  /** Undefined: any agent. */
  readonly admits: Admission | undefined
  /** What `admits` demands of attributes. Only for messages. */
  readonly constraints?: readonly AttributeConstraint[]
}

export interface Amount {
  readonly name: string
  /** Number of the name, as an index into amounts. */
  readonly number: number
  readonly millis: number
  /** Revocable resources are acceptable. */
  readonly revocable: boolean
}
