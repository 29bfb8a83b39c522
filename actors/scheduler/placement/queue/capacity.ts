import {
  isReserved,
  portRanges,
  type RangeList,
  reservationRole,
  subtractRanges,
} from '../../../../src/resources/index.ts'
import {
  AMOUNT_NAMES,
  type Amounts,
  addAmounts,
  amountsIn,
  atLeastNothing,
  excessOf,
  noAmounts,
  type SomeAmounts,
  toAmounts,
  totalOf,
} from '../../../../src/workloads/fit/amounts.ts'
import type { Books } from '../../core/books.ts'
import { topRoleOf } from '../../core/roles.ts'
import type { Core } from '../../core/state.ts'
import { type ClusterSurvey, idOf, type OwnUse, type SurveyedAgent } from '../../core/survey.ts'
import type { RemainingOffer } from '../fit.ts'
import { hasGpus, unboundIn, wholeAgent } from '../survey.ts'

export interface Capacity {
  readonly hosts: readonly Host[]
  readonly byId: ReadonlyMap<string, Host>
  /** The sum of `size` over all hosts. */
  readonly size: Amounts
  /** The exclusive room of all hosts, summed by role. */
  readonly exclusive: readonly Exclusive[]
  /** The hosts on which other frameworks use resources. */
  readonly shared: readonly Host[]
  /** The limits and the guarantees of the quotas, by top-level role. */
  readonly limits: ReadonlyMap<string, SomeAmounts>
  readonly guarantees: ReadonlyMap<string, SomeAmounts>
  /**
   * By top-level role: what counts in the role's quota, apart from this scheduler's tasks in the
   * books.
   */
  readonly consumedByOthers: ReadonlyMap<string, Amounts>
}

/**
 * One agent, as the queue sees it.
 *
 * Example: an agent has 16 cpus, of which 4 are reserved for `eng` and idle, and other frameworks
 * use 2. Then `foreign` is 2, `exclusive` has 4 for `eng`, and `size` is 10.
 */
export class Host {
  readonly id: string
  readonly hasGpus: boolean
  /**
   * What any role could have here if all tasks of this scheduler ended. Exclusive room is not
   * included.
   */
  readonly size: Amounts
  /** What other frameworks use on the agent. */
  readonly foreign: Amounts
  /**
   * The idle resources that Mesos has reserved for roles here. Those of instances with storage are
   * left out.
   */
  readonly exclusive: readonly Exclusive[]
  readonly #surveyed: SurveyedAgent
  readonly #own: Partial<OwnUse>
  #agent: RemainingOffer | undefined

  /** @param own what the books had for the agent at the time of the survey */
  constructor(agent: SurveyedAgent, own: Partial<OwnUse> = {}) {
    const total = unboundIn(agent.total_resources)
    const allocated = unboundIn(agent.allocated_resources)
    this.#surveyed = agent
    this.#own = own
    this.id = idOf(agent)
    this.hasGpus = hasGpus(agent)
    this.foreign = atLeastNothing(addAmounts(amountsIn(allocated), own, -1))
    this.size = addAmounts(amountsIn(total), this.foreign, -1)
    const reserved = total.filter((each) => isReserved(each))
    this.exclusive = [...Map.groupBy(reserved, reservationRole)].map(([role, all]) => {
      const inUse = allocated.filter((each) => isReserved(each) && reservationRole(each) === role)
      const amounts = atLeastNothing(addAmounts(amountsIn(all), amountsIn(inUse), -1))
      addAmounts(this.size, amounts, -1)
      return { role, amounts }
    })
  }

  /** The agent as an offer, for checks of its name, attributes and features. Most are never checked. */
  get agent(): RemainingOffer {
    this.#agent ??= wholeAgent(this.#surveyed, '*')
    return this.#agent
  }

  /** The ports that would be free if all tasks in the books ended. */
  get ports(): RangeList {
    const own = (this.#own.ports ?? []).map((port) => ({ begin: port, end: port }))
    const foreign = subtractRanges(portRanges(this.#surveyed.allocated_resources), own)
    return subtractRanges(portRanges(this.#surveyed.total_resources), foreign)
  }
}

/** Room that only one role and its subroles can use. */
export interface Exclusive {
  readonly role: string
  readonly amounts: Amounts
}

const capacities = new WeakMap<ClusterSurvey, Capacity>()

/** A survey never changes, so its capacity is computed once, and serves many decisions. */
export function capacityOf(survey: ClusterSurvey): Capacity {
  return capacities.getOrInsertComputed(survey, measure)
}

/** Undefined unless the last survey has the agent as active. */
export function hostOf({ surveyor: { last } }: Core, agentId: string): Host | undefined {
  return last && capacityOf(last).byId.get(agentId)
}

/**
 * What counts in the quota of a top-level role: the scheduler's tasks, and all other use. The
 * master's own figure is not used as it is, because that figure includes unanswered offers.
 */
export function consumedBy(capacity: Capacity, books: Books, top: string): Amounts {
  const own = books.byTopRole.get(top)?.used ?? {}
  return addAmounts(toAmounts(own), capacity.consumedByOthers.get(top) ?? {})
}

/** The masters offer an unused guarantee to no other role, so it is exclusive room of its role. */
export function unusedGuarantees(capacity: Capacity, books: Books): Exclusive[] {
  return [...capacity.guarantees].map(([role, all]) => {
    const unused = addAmounts(toAmounts(all), consumedBy(capacity, books, role), -1)
    return { role, amounts: atLeastNothing(unused) }
  })
}

function measure(survey: ClusterSurvey): Capacity {
  const hosts = survey.agents.map((agent) => new Host(agent, survey.own.byAgent.get(idOf(agent))))
  const byRole = Map.groupBy(
    hosts.flatMap(({ exclusive }) => exclusive),
    ({ role }) => role,
  )
  return {
    hosts,
    byId: new Map(hosts.map((host) => [host.id, host])),
    size: totalOf(hosts.map(({ size }) => size)),
    exclusive: [...byRole].map(([role, all]) => ({
      role,
      amounts: totalOf(all.map(({ amounts }) => amounts)),
    })),
    shared: hosts.filter(({ foreign }) => excessOf(foreign, noAmounts()) !== undefined),
    limits: survey.limits,
    guarantees: survey.guarantees,
    consumedByOthers: consumedByOthers(survey),
  }
}

/**
 * By top-level role: the master's figure of consumption, less the scheduler's own tasks.
 *
 * The master may not have seen the scheduler's last launches, and then the difference is too small.
 * The reserved storage of the role always counts in its quota, so that storage is the lower bound.
 * Example: the master reports 6 cpus, the books have 5, and 2 are reserved with storage. The result
 * is 2, and not 1.
 */
function consumedByOthers({ consumed, own, storage }: ClusterSurvey): Map<string, Amounts> {
  const reserved = Map.groupBy(storage, (each) => topRoleOf(reservationRole(each)))
  const others = [...consumed].map(([role, all]) => {
    const rest = addAmounts(toAmounts(all), own.byTopRole.get(role) ?? {}, -1)
    const least = amountsIn(reserved.get(role) ?? [])
    for (const name of AMOUNT_NAMES) rest[name] = Math.max(rest[name], least[name])
    return [role, rest] as const
  })
  return new Map(others)
}
