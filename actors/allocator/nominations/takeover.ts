/**
 * Says whether a request may take the room that another request's nomination keeps. With `always`,
 * the request may take the room and wait there for the rest. With `if it fits at once`, it may take
 * the room only if its task then starts without a wait.
 *
 * For example, 3 CPUs are kept for a job's task of 8 CPUs. A service that needs 2 CPUs takes 2 of
 * them. A service that needs 4 does not, unless it has a higher priority in the same framework.
 *
 * docs/reference/allocation.md prints the table below, and a test compares the two.
 */
import type { Demand } from '../requests/demand.ts'
import { isWithinGuarantee } from './overtaking.ts'
import type { Nomination, Takeover } from './state.ts'

/** What the table asks about a request and a nomination of another request. */
export interface TakeoverFacts {
  readonly isSameFramework: boolean
  readonly isSameTopRole: boolean
  /** The request's task or gang fits into the guarantee of its role. */
  readonly isGuaranteed: boolean
  /** The request has a higher `priority` than the nominated request. */
  readonly hasHigherPriority: boolean
  /** The request is for a service of the cluster's scheduler. */
  readonly isService: boolean
  readonly isNominationGuaranteed: boolean
}

/** The first row that applies decides. If no row applies, the request may not take the room. */
export const TAKEOVERS: ReadonlyArray<{
  readonly request: string
  readonly unless: string
  readonly takeover: Takeover
  readonly applies: (facts: TakeoverFacts) => boolean
}> = [
  {
    request: 'of another top-level role, within its guarantee',
    unless: 'the nomination is within a guarantee too',
    takeover: 'always',
    applies: (facts) => !facts.isSameTopRole && facts.isGuaranteed && !facts.isNominationGuaranteed,
  },
  {
    request: 'of the same framework, with a higher `priority`',
    unless: '',
    takeover: 'always',
    applies: (facts) => facts.isSameFramework && facts.hasHigherPriority,
  },
  {
    request: "for a service of the cluster's scheduler",
    unless: 'the nomination is within a guarantee',
    takeover: 'if it fits at once',
    applies: (facts) => facts.isService && !facts.isNominationGuaranteed,
  },
]

export function takeoverOf(facts: TakeoverFacts): Takeover {
  return TAKEOVERS.find(({ applies }) => applies(facts))?.takeover ?? 'never'
}

/**
 * Applies the table. Nobody takes room that has been offered, and a demand does not take from its
 * own nominations.
 */
export function mayTake(demand: Demand, nomination: Nomination): Takeover {
  const { demand: other, offeredMs } = nomination
  if (other === demand || offeredMs !== undefined) return 'never'
  return takeoverOf({
    isSameFramework: demand.client.framework === other.client.framework,
    isSameTopRole: topRoleOf(demand) === topRoleOf(other),
    isGuaranteed: isWithinGuarantee(demand),
    hasHigherPriority: demand.priority > other.priority,
    isService: demand.isService,
    isNominationGuaranteed: nomination.isGuaranteed,
  })
}

export function topRoleOf({ client }: Demand): string {
  return client.role.split('/', 1)[0]!
}
