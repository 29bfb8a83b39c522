/**
 * The scheduler's one view of the cluster. A *survey* is the master's answer about what offers do
 * not tell: the size and use of all agents, and the weights and quotas of the roles.
 *
 * A survey takes seconds in a large cluster. So one is under way at a time, all parts share it, and
 * it is taken only on demand. Each part says how old it may be.
 *
 * Example: a survey that began at 12:00:00 is under way. A call with `notBeforeMs` 11:59:58 gets that
 * survey. A call with 12:00:01 gets the next, which begins as soon as this one has ended.
 */

import type { Failure } from '../../../protocol/errors.ts'
import { GetAgents, GetFrameworks, GetQuota, GetWeights } from '../../../protocol/operator/index.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import type { Reply } from '../../../protocol/schemas/message.ts'
import type { AgentInfo, AgentState, FrameworkState, Resource } from '../../../protocol/v1/index.ts'
import { mapValues } from '../../../src/base/map-values.ts'
import { serviceReservation } from '../../../src/resources/service-storage.ts'
import type { Context } from '../../../src/runtime/index.ts'
import {
  type Amounts,
  amountsIn,
  type SomeAmounts,
  totalOf,
} from '../../../src/workloads/fit/amounts.ts'
import type { Books } from './books.ts'
import { readList, readPages } from './requests.ts'

/** The fields that the scheduler uses. Agents share equal parts, so nobody may change one. */
export interface SurveyedAgent
  extends Pick<AgentState, 'active' | 'total_resources' | 'allocated_resources'> {
  readonly agent_info: Omit<AgentInfo, 'port' | 'resources'>
  /** An operator has deactivated or drained it. */
  readonly deactivated?: boolean
}

/** What the master last said about agents, quotas and weights. */
export interface ClusterSurvey {
  /** All registered agents. */
  readonly registered: readonly SurveyedAgent[]
  /** The active ones, which can get tasks. */
  readonly agents: readonly SurveyedAgent[]
  /** The ids of the others. */
  readonly inactive: ReadonlySet<string>
  /** The agents that a new master knows from its registry, and that have yet to return. */
  readonly awaited: readonly AgentInfo[]
  /** The sum of the resources of the active agents. */
  readonly total: Amounts
  /**
   * A copy of the books from the time of the survey. The master's figures less this copy are what
   * others use: with 10 cpus allocated on an agent and 6 here, other frameworks use 4.
   */
  readonly own: Readonly<Record<'byAgent' | 'byTopRole', ReadonlyMap<string, OwnUse>>>
  readonly weights: ReadonlyMap<string, number>
  /** The limits and the guarantees of the quotas, by top-level role. */
  readonly limits: ReadonlyMap<string, SomeAmounts>
  readonly guarantees: ReadonlyMap<string, SomeAmounts>
  /** By top-level role: what counts in its quota, including reserved resources and volumes. */
  readonly consumed: ReadonlyMap<string, SomeAmounts>
  /** The resources that are reserved for the storage of services, even while no instance runs. */
  readonly storage: readonly Resource[]
  /** All frameworks. Present only if `Surveyor.readsFrameworks` was set. */
  readonly frameworks?: readonly FrameworkState[]
}

export type OwnUse = Amounts & { readonly ports?: readonly number[] }

export type Surveyed = Result<ClusterSurvey, Failure>

/** The default for the age at which a survey is repeated. */
export const FRESH_MS = 10_000
/** An older survey is not used for decisions of the queue. */
export const OUTDATED_MS = 60_000

type Reader = (outcome: Surveyed) => void

/** All times are monotonic. */
export class Surveyor {
  /** The last complete survey. Undefined until a master has answered. */
  last: ClusterSurvey | undefined
  readsFrameworks = false
  readonly #cx: Context
  readonly #books: Books
  readonly #onEnded: () => void
  /** The survey under way. */
  #current: { readonly beganMs: number; readonly readers: Reader[] } | undefined
  /** The readers for which that survey is too old. */
  readonly #next: Reader[] = []
  /** When `last` began. */
  #beganMs = Number.NEGATIVE_INFINITY
  /** When the last attempt ended. A failure counts too, so that a master that is down gets a pause. */
  #endedMs = Number.NEGATIVE_INFINITY

  constructor(cx: Context, books: Books, onEnded: () => void) {
    this.#cx = cx
    this.#books = books
    this.#onEnded = onEnded
  }

  /**
   * Calls `then` with a survey that began after `notBeforeMs`, at once if the last one did. A survey
   * from the same millisecond does not count, so `cx.monotonic()` demands one that begins after this call.
   */
  read({ notBeforeMs }: { readonly notBeforeMs: number }, then: Reader): void {
    if (this.last !== undefined && this.#beganMs > notBeforeMs) then(ok(this.last))
    else if (this.#current === undefined) this.#begin([then])
    else if (this.#current.beganMs > notBeforeMs) this.#current.readers.push(then)
    else this.#next.push(then)
  }

  /** Begins a survey, unless one is under way or the last attempt ended less than `freshMs` ago. */
  keepFresh(freshMs = FRESH_MS): void {
    if (!this.isFresh(freshMs) && this.#current === undefined) this.#begin([])
  }

  isFresh(freshMs: number): boolean {
    return this.#cx.monotonic() - this.#endedMs < freshMs
  }

  /** Makes the next `read` or `keepFresh` replace the last survey, which stays in use until then. */
  expire(): void {
    this.#beganMs = Number.NEGATIVE_INFINITY
    this.#endedMs = Math.min(this.#endedMs, this.#cx.monotonic() - FRESH_MS)
  }

  #begin(readers: Reader[]): void {
    const beganMs = this.#cx.monotonic()
    this.#current = { beganMs, readers }
    this.#ask((outcome) => {
      this.#current = undefined
      this.#endedMs = this.#cx.monotonic()
      if (outcome.ok) {
        this.last = outcome.value
        this.#beganMs = beganMs
      }
      if (this.#next.length > 0) this.#begin(this.#next.splice(0))
      for (const reader of readers) reader(outcome)
      this.#onEnded()
    })
  }

  #ask(then: Reader): void {
    const cx = this.#cx
    const failed = (error: Failure) => then(err(error))
    readList(cx, GetWeights, failed, ({ get_weights: { weight_infos } }) =>
      readList(cx, GetQuota, failed, ({ get_quota }) => {
        // Each part of the books is copied when the answer arrives that it will be subtracted from.
        const byTopRole = new Map(
          [...this.#books.byTopRole].map(([role, { used }]) => [role, { ...used }]),
        )
        readAgents(cx, this.#books, failed, ({ byAgent, ...agents }) => {
          const weights = new Map(weight_infos.map(({ role = '', weight }) => [role, weight]))
          const survey = { ...agents, ...quotasIn(get_quota), weights, own: { byAgent, byTopRole } }
          if (!this.readsFrameworks) return then(ok(survey))
          readList(
            cx,
            GetFrameworks,
            () => then(ok(survey)),
            ({ get_frameworks: { frameworks } }) => then(ok({ ...survey, frameworks })),
          )
        })
      }),
    )
  }
}

export function idOf({ agent_info }: SurveyedAgent): string {
  return agent_info.id?.value ?? ''
}

type Agents = Pick<
  ClusterSurvey,
  'registered' | 'agents' | 'inactive' | 'awaited' | 'total' | 'storage'
> & { readonly byAgent: ReadonlyMap<string, OwnUse> }

/** Trims each page as it arrives. The whole answer would take ten times the memory of the survey. */
function readAgents(
  cx: Context,
  books: Books,
  failed: (error: Failure) => void,
  then: (agents: Agents) => void,
): void {
  const registered: SurveyedAgent[] = []
  const awaited: AgentInfo[] = []
  const byAgent = new Map<string, OwnUse>()
  readPages(cx, GetAgents, failed, ({ get_agents: { agents, recovered_agents = [] } }, isLast) => {
    const shared = sharing()
    for (const agent of agents) {
      registered.push(trimmed(agent, shared))
      const own = books.byAgent.get(idOf(agent))
      if (own === undefined) continue
      const ports = [...own.tasks].flatMap(({ task }) => Object.values(task.ports))
      byAgent.set(idOf(agent), shared({ ...own.used, ports }))
    }
    for (const info of recovered_agents)
      awaited.push({ ...trimmedInfo(info, shared), resources: shared(info.resources ?? []) })
    if (!isLast) return
    const active = registered.filter((each) => each.active)
    then({
      registered,
      agents: active,
      inactive: new Set(registered.filter((each) => !each.active).map(idOf)),
      awaited,
      total: totalOf(active.map(({ total_resources = [] }) => amountsIn(total_resources))),
      storage: registered.flatMap(({ total_resources = [] }) =>
        total_resources.filter(serviceReservation),
      ),
      byAgent,
    })
  })
}

/** Returns the first of all equal values that it has been given. Most agents are much alike. */
type Shared = <T>(value: T) => T

function sharing(): Shared {
  const known = new Map<string, unknown>()
  return <T>(value: T) => known.getOrInsert(JSON.stringify(value), value) as T
}

function trimmed(agent: AgentState, shared: Shared): SurveyedAgent {
  const { agent_info, active, total_resources = [], allocated_resources = [] } = agent
  return {
    agent_info: trimmedInfo(agent_info, shared),
    active,
    deactivated: agent.deactivated === true || agent.drain_info !== undefined,
    total_resources: total_resources.map(shared),
    allocated_resources: allocated_resources.map(shared),
  }
}

function trimmedInfo(info: AgentInfo, shared: Shared): SurveyedAgent['agent_info'] {
  const { id, hostname, ip, source_ip, attributes, domain, features } = info
  return {
    hostname,
    ...(id && { id }),
    ...(ip && { ip }),
    ...(source_ip && { source_ip }),
    ...(attributes && { attributes: attributes.map(shared) }),
    ...(domain && { domain: shared(domain) }),
    ...(features && { features: shared(features) }),
  }
}

function quotasIn({ status }: Reply<typeof GetQuota>['get_quota']) {
  const byRole = (kind: 'limits' | 'guarantees' | 'consumed') =>
    new Map(
      status.configs
        .map(({ role, [kind]: all = {} }) => [role, mapValues(all, ({ value }) => value)] as const)
        .filter(([, amounts]) => Object.keys(amounts).length > 0),
    )
  return {
    limits: byRole('limits'),
    guarantees: byRole('guarantees'),
    consumed: byRole('consumed'),
  }
}
