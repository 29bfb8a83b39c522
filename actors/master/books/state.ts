/**
 * The state of a leading master. After a failover it is rebuilt from the registry, the agents and
 * the schedulers.
 *
 * Any file may read it. Only the files in this folder may change `readonly` fields (write.ts).
 * There is one function for each transition, which updates indices, counters, the cluster event and
 * the allocator together.
 */

import type { LRUCache } from 'lru-cache'
import type { Policy } from '../../../protocol/access/teams.ts'
import type { Share } from '../../../protocol/allocator/index.ts'
import type { Format } from '../../../protocol/encoding/codec.ts'
import type { Fields } from '../../../protocol/encoding/splice.ts'
import type { UsageBatch } from '../../../protocol/master/usage.ts'
import type { AgentHealth, HealthReport } from '../../../protocol/operator/index.ts'
import type { AllocationPart, CompactOffers } from '../../../protocol/scheduler/compact-offers.ts'
import type { DroppedCall } from '../../../protocol/scheduler/dropped-calls.ts'
import type { Subjects } from '../../../protocol/subjects.ts'
import {
  type AgentCapabilityType,
  type AgentInfo,
  type ExecutorInfo,
  type FrameworkCapabilityType,
  type FrameworkInfo,
  type InverseOfferStatus,
  type KillPolicy,
  type MasterInfo,
  machineKey,
  type OfferConstraints,
  type Operation as OperationDocument,
  type Resource,
  type Task as TaskDocument,
  type TimeInfo,
  type Unavailability,
} from '../../../protocol/v1/index.ts'
import type { OperationType } from '../../../protocol/v1/offer.ts'
import type { RateLimits } from '../../../protocol/v1/rate-limits.ts'
import type { FairMap } from '../../../src/base/fair.ts'
import type { Durations } from '../../../src/base/metrics/percentiles.ts'
import type { Contents } from '../../../src/registry/index.ts'
import type { Resources } from '../../../src/resources/index.ts'
import type { Pid, ReplyTo } from '../../../src/runtime/index.ts'
import type { OpenLists } from '../../../src/runtime/paging/index.ts'
import type { Access } from '../../../src/security/acl/index.ts'
import type { MasterOptions } from '../options.ts'
import type { Interned, Report } from './interning.ts'
import type { Surveys } from './surveys.ts'

/** A task in the books. */
export type Task = Readonly<TaskDocument>

/** An operation in the books. */
export type Operation = Readonly<OperationDocument>

export interface Agent {
  readonly id: string
  /** Its index in `agentsBySlot`. */
  readonly slot: number
  /** Frozen, with its id. */
  readonly info: AgentInfo
  readonly version: string
  /** Exact mailbox address of its current run. */
  readonly pid: Pid
  readonly connected: boolean
  readonly registeredMs: number
  readonly reregisteredMs: number | undefined
  /** The later of the two, on the monotonic clock. */
  readonly connectedMs: number
  /** Frozen, without allocation. Assumes that pending operations will succeed. */
  readonly total: Resources
  /** Version of the agent's last resource report. Operations based on another version are void. */
  readonly resourceVersion: string
  /** Frozen. */
  readonly capabilities: readonly AgentCapabilityType[]
  /** Unacknowledged operations, by uuid in hex. */
  readonly operations: ReadonlyMap<string, Operation>
  readonly tasks: ReadonlySet<Task>
  /** Framework id -> executor id -> executor. Excludes executors of command tasks. */
  readonly executors: ReadonlyMap<string, ReadonlyMap<string, ExecutorInfo>>
  readonly offers: Iterable<Offer>
  /** The encoded part that all offers of this agent have in common. */
  readonly encoded: Fields
  /** The planned maintenance of its machine. */
  readonly unavailability: Unavailability | undefined
  /** Answers of frameworks to inverse offers for this maintenance, by framework id. */
  readonly inverseAnswers: ReadonlyMap<string, InverseOfferStatus>
  /** Number of pings since the last pong. Owned by agents/health.ts. */
  missedPings: number
}

export interface Offer {
  readonly id: string
  /** The number at the end of its id. */
  readonly serial: number
  readonly framework: Framework
  readonly agent: Agent
  /** The allocator's own document. It returns without a copy, and is replaced when it is lent. */
  readonly share: Share
  /** On the monotonic clock. */
  readonly createdMs: number
}

/** A lent offer that was rescinded for a conflict, and the circumstances in which it was made. */
export interface TakenOffer {
  readonly offer: Offer
  /** When it was taken, on the monotonic clock. */
  readonly takenMs: number
  readonly streamId: string
  readonly agentInfo: AgentInfo
  readonly unavailability: Unavailability | undefined
}

/** What operators are told about such an offer. */
export interface Loss {
  readonly share: Share
  readonly hostname: string
  /** In ms since the Unix epoch. */
  readonly timeMs: number
  /** The framework that has used the resources. Undefined: they no longer fit into a quota. */
  readonly by: FrameworkInfo | undefined
}

export interface FailedOperation {
  readonly type: OperationType
  readonly message: string
  /** In ms since the Unix epoch. */
  readonly timeMs: number
}

/** Counts what has happened until `endMs`, on the monotonic clock. */
export interface RateWindow {
  endMs: number
  count: number
}

/** The offers of one event, before they are booked. Their ids count from `Offers.nextSerial`. */
export interface OfferBatch {
  readonly framework: Framework
  /** The agent of each share. */
  readonly agents: readonly Agent[]
  readonly shares: readonly Share[]
}

/** Compact offers, with the agents themselves in place of their parts. */
export interface CompactBatch extends Omit<CompactOffers, 'changes'> {
  readonly changes: ReadonlyArray<{
    readonly index: number
    readonly agent: Agent | undefined
    readonly allocation: AllocationPart | undefined
  }>
}

/** The compact offers of one subscription. */
export interface CompactStream {
  /** Assumes that the subscriber gets the result. */
  write(batch: OfferBatch): CompactBatch
  /** The last result was not sent after all. */
  withdraw(written: CompactBatch): void
}

/** All outstanding offers. */
export interface Offers {
  readonly size: number
  /** What their ids begin with. */
  readonly prefix: string
  readonly nextSerial: number
  get(id: string): Offer | undefined
  /** Oldest first. */
  values(): IterableIterator<Offer>
  /** Number of lent offers. */
  readonly lent: number
  /** When the oldest offer of each framework was made, on the monotonic clock. */
  oldestByFramework(): Map<Framework, number>
  /** The exclusive offers that are older than their `exclusive_ms` and their framework's limit. */
  overdue(nowMs: number, limitMsOf: (framework: Framework) => number): Offer[]
}

/** A request to a framework to give an agent back. */
export interface InverseOffer {
  readonly id: string
  readonly framework: Framework
  readonly agent: Agent
  readonly unavailability: Unavailability
  /** On the monotonic clock. */
  readonly createdMs: number
}

/** An announced preemption of a framework's tasks on one agent. */
export interface Notice {
  readonly framework: Framework
  readonly agent: Agent
  /** The role that waits. */
  readonly role: string
  readonly taskIds: readonly string[]
  readonly resources: Resource[]
  /** In ms since the Unix epoch. */
  readonly deadlineMs: number
  /** Its inverse offer, and the subscription that got it. */
  readonly sent: { readonly id: string; readonly streamId: string } | undefined
}

/**
 * - subscribing: it has subscribed, but has not proved yet that it listens
 * - connected: it listens, and gets offers and events
 * - disconnected: its failover time-out is running
 * - recovered: only agents have reported it so far; its failover time-out is running
 */
type FrameworkPhase = 'subscribing' | 'connected' | 'disconnected' | 'recovered'

export interface Framework {
  readonly id: string
  readonly callSubject: string
  readonly eventSubject: string
  /** With its id. */
  readonly info: FrameworkInfo
  readonly capabilities: ReadonlySet<FrameworkCapabilityType>
  readonly roles: readonly string[]
  readonly suppressedRoles: readonly string[]
  readonly constraints: OfferConstraints | undefined
  readonly phase: FrameworkPhase
  /** The format of its SUBSCRIBE call. */
  readonly format: Format
  /** Undefined: its subscription gets whole offers. */
  readonly compact: CompactStream | undefined
  /** Id of its current subscription; empty while recovered. */
  readonly streamId: string
  readonly registeredMs: number | undefined
  readonly reregisteredMs: number | undefined
  /** Active tasks, and ended ones until they are acknowledged. */
  readonly tasks: ReadonlyMap<string, Task>
  readonly unreachable: Recent<Task>
  /** Oldest first; bounded. An id may occur several times. */
  readonly completed: Pick<FairMap<Task, Task>, 'values' | 'findLast'>
  /** The last of those with each id whose end was acknowledged. */
  readonly acknowledged: ReadonlyMap<string, Task>
  /** Unacknowledged operations with an id, by that id. */
  readonly operations: ReadonlyMap<string, Operation>
  readonly offers: Iterable<Offer>
  /** How long its last answer to an offer took. */
  readonly answerMs: number
  /** Number of its offers that were rescinded for a conflict. */
  readonly offersTaken: number
  /** The last of those, oldest first. */
  readonly losses: readonly Loss[]
  /** Its last operations without an id that failed, oldest first. */
  readonly failedOperations: readonly FailedOperation[]
  /** Its calls that were dropped or ignored in part, and the last kinds of those, oldest first. */
  readonly drops: { readonly count: number; readonly latest: ReadonlyMap<string, DroppedCall> }
  /** Whether its subscription has asked for CALL_DROPPED. */
  readonly reportsDrops: boolean
  /** Whether the login of its subscription has `loginTags.restricted`. */
  readonly isRestricted: boolean
  readonly dropEvents: RateWindow
  /** Its ACCEPT that waits for the allocator, and its calls since then. Owned by offers/acquisition.ts. */
  acquiring: { readonly agent: Agent; calls: Array<() => void> } | undefined
  /** The event that checks whether it listens. Owned by frameworks/liveness.ts. */
  probe: Probe | undefined
  /** Rounds of notifications to agents, current and due. Owned by frameworks/subscription.ts. */
  rounds: 0 | 1 | 2
  /** Answers to RECONCILE, the current one first. Owned by tasks/reconcile.ts. */
  readonly reconciliations: Array<Iterator<unknown, void>>
}

export interface CompletedFramework {
  readonly info: FrameworkInfo
  readonly registeredMs: number | undefined
  readonly unregisteredMs: number
  readonly tasks: readonly Task[]
}

/** The change that is being written to the registry for an agent. Only one runs at a time. */
export type Transition =
  'reregistering' | 'marking unreachable' | 'marking gone' | 'marking drained' | 'removing'

/** A table that drops the least recently used entries. */
interface Recent<Value> extends Iterable<[string, Value]> {
  readonly size: number
  has(key: string): boolean
  get(key: string): Value | undefined
  values(): Iterable<Value>
}

export interface MasterState {
  readonly options: MasterOptions
  readonly rates: RateLimits
  /** Both are owned by access/policy.ts. The policy is frozen. */
  access: Access
  policy: Policy
  /** Nodes of the members of the log. */
  masters: readonly string[]
  readonly subjects: Subjects
  readonly registrar: Pid
  readonly allocator: Pid
  readonly info: MasterInfo
  readonly startMs: number
  /** 0 until the registry is recovered. */
  readonly epoch: number
  /** Contains only durable data, and only `store` changes it. */
  readonly registry: Contents

  readonly agents: ReadonlyMap<string, Agent>
  /** The same agents, for `agentOfShare`. New agents fill the gaps that others have left. */
  readonly agentsBySlot: ReadonlyArray<Agent | undefined>
  /** Connected agents, by exact address. */
  readonly agentsByPid: ReadonlyMap<Pid, Agent>
  /** Registered agents, by the name of their actor, which survives its restarts. */
  readonly agentsByName: ReadonlyMap<Pid, Agent>
  /** Ids of agents that became unreachable during this leadership, by their last address. */
  readonly silent: Recent<string>
  readonly transitions: ReadonlyMap<string, Transition>
  readonly frameworks: ReadonlyMap<string, Framework>
  readonly completedFrameworks: Recent<CompletedFramework>
  readonly offers: Offers
  /** Oldest first. */
  readonly inverseOffers: ReadonlyMap<string, InverseOffer>
  /** By framework, agent, waiting role and deadline. */
  readonly notices: ReadonlyMap<string, Notice>
  readonly counters: ReadonlyMap<string, number>
  /** Time that changes of the registry take to become durable. */
  readonly registryWrites: Durations
  /** Equal documents of agents and tasks, stored once. */
  readonly interned: Interned

  // Each of the following fields is owned by the named file.

  /** leadership.ts: start of the leadership, in ms since the Unix epoch. */
  electedMs: number
  /** leadership.ts, monotonic: until then, agents that the registry lacks may return. */
  incompleteUntilMs: number
  /** books/events.ts: number of the last cluster event. */
  lastEvent: number
  /** agents/admission.ts */
  readonly admissions: Admissions
  /** agents/removal-rate.ts */
  readonly removals: Removals
  /**
   * agents/health.ts: time of the next ping of each agent, on the monotonic clock, soonest first.
   */
  readonly pings: Map<Agent, number>
  /** agents/health.ts: what the last pong has told, if it is unusual. By agent, or by its entry among the unreachable. */
  readonly agentVitals: WeakMap<object, Pick<AgentHealth, 'clock_ms' | 'full_disk'>>
  /** operator/health.ts: the last report of each node, and its time on the monotonic clock. */
  readonly healthReports: LRUCache<string, { report: HealthReport; atMs: number }>
  /** tasks/kill.ts: tasks to kill, until they have ended. */
  readonly kills: WeakMap<Task, { kill_policy?: KillPolicy; preempted_for?: string }>
  /** tasks/kill.ts: for which role each is killed, and when its time is up on the monotonic clock. */
  readonly victims: WeakMap<Task | ExecutorInfo, { role: string; dueMs: number }>
  /** offers/nominations.ts: since when each executor is known to run. It may outlive its tasks. */
  readonly executorsSeenMs: WeakMap<ExecutorInfo, number>
  /** tasks/kill.ts: the agents that may have victims. */
  readonly agentsWithVictims: WeakSet<Agent>
  /** operator/drain.ts: when agents were last told to drain, in ms since the Unix epoch. */
  readonly drainStarts: WeakMap<Agent, number>
  /** Ids of recently accepted offers. */
  readonly accepted: Recent<true>
  /** books/lending.ts: recently taken offers by id. An ACCEPT that crosses the RESCIND may still fit. */
  readonly taken: Recent<TakenOffer>
  /** offers/lending.ts: whether the timer for overdue offers runs. */
  awaitsOverdue: boolean
  /** offers/lending.ts: until when answers may still wait in the intake, on the monotonic clock. */
  backlogUntilMs: number
  /** operator/offers.ts: end of the operators' watch of offers, on the monotonic clock. */
  offersWatchedUntilMs: number
  /** books/dropped-calls.ts: lines in the log, by level. */
  readonly dropLines: Record<'info' | 'warn', RateWindow>
  /** tasks/statuses.ts: the uuid of a task's status, if an ACKNOWLEDGE has named another one. */
  readonly misacknowledged: WeakMap<Task, Uint8Array>
  /** operator/calls.ts: lists that operators are reading page by page. */
  readonly lists: OpenLists
  /** operator/usage.ts */
  readonly surveys: Surveys
  /** usage/ */
  readonly metering: Metering
}

interface Metering {
  /** When each agent was last asked, on the monotonic clock. */
  readonly collectedMs: WeakMap<Agent, number>
  /** Batches for the next write, and the number of their rows. */
  readonly waiting: Array<{ readonly agent: Agent; readonly batches: UsageBatch[] }>
  rows: number
  /** Calls of GET_USAGE. The first is being served. */
  readonly reports: Array<{ owner: string; make(gaps: UsageGaps, done: () => void): void }>
}

/** The agents whose usage a report lacks. */
export interface UsageGaps {
  readonly late_agents: number
  /** COMPAT(0.9.0): its command reads this field. */
  readonly unmetered_agents: 0
}

/** Whether the agent may be offered. */
export function isInService({ registry }: MasterState, { id, connected }: Agent): boolean {
  // Even an empty set would read the id, which is a cache miss for each offer.
  return connected && (registry.deactivated.size === 0 || !registry.deactivated.has(id))
}

/** Whether the agent is admitted but has not returned since the failover. */
export function isAwaited({ registry, agents }: MasterState, id: string): boolean {
  return registry.admitted.has(id) && !agents.has(id)
}

export function awaitedAgents(state: MasterState): AgentInfo[] {
  return [...state.registry.admitted.values()].filter(
    ({ id }) => id !== undefined && !state.agents.has(id.value),
  )
}

/** The planned maintenance of an agent's machine. */
export function unavailabilityOf(state: MasterState, info: AgentInfo): Unavailability | undefined {
  return state.registry.machines.get(machineKey(info))?.unavailability
}

/** Why agents on this host may not register now. */
export function downProblem(state: MasterState, info: AgentInfo): string | undefined {
  const down = state.registry.machines.get(machineKey(info))?.mode === 'DOWN'
  return down ? `the machine ${info.hostname} is down for maintenance` : undefined
}

/** Whether it gets offers and events. */
export function isActive(framework: Framework): boolean {
  return framework.phase === 'connected'
}

export function isPartitionAware(framework: Framework): boolean {
  return framework.capabilities.has('PARTITION_AWARE')
}

/** Mesos' documents count time in nanoseconds. */
export function toTimeInfo(ms: number): TimeInfo {
  return { nanoseconds: Math.round(ms) * 1_000_000 }
}

export interface Admission {
  readonly pid: Pid
  /** The latest report, interned, without an id. */
  report: Report
  /** Frozen, with its new id. */
  readonly info: AgentInfo
  /** The entry of an earlier run of the same actor. It is removed with this admission. */
  readonly former: Agent | undefined
  /** The original and repeated requests, which are answered together. */
  readonly held: Array<ReplyTo | undefined>
}

export interface Admissions {
  /** All unwritten admissions, by address. */
  readonly pending: Map<Pid, Admission>
  /** Admissions that have not been sent to the registrar yet, oldest first. */
  readonly waiting: Admission[]
  /** Number of writes in progress. */
  writes: number
}

/** A removal that waits for its turn. */
export interface Removal {
  /** Whether the reason still holds. */
  isDue(): boolean
  begin(): void
}

/** All removals share one rate, regardless of their reason. */
interface Removals {
  /** In order, with at most one for each agent and reason. */
  readonly waiting: Map<string, Removal>
  /** Time of the next turn, on the monotonic clock. */
  nextMs: number
}

/** The current probe of a subscription. */
export interface Probe {
  readonly number: number
  /** Time until the next probe. */
  readonly waitMs: number
  readonly deadlineMs: number
}
