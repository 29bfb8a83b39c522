/**
 * How much the members of a team may reserve. A reservation lasts, and is never preempted. So where
 * no limit names a resource, as none can for ports, the team has an equal part of the cluster's.
 */
import { taskOfPrincipal } from '../../../protocol/access/task-logins.ts'
import type { OfferOperation, Resource } from '../../../protocol/v1/index.ts'
import {
  conversionsOf,
  formatScalar,
  fromMillis,
  isInSubtree,
  isReserved,
  isRevocable,
  quantityMillis,
  reservationRole,
  toMillis,
} from '../../../src/resources/index.ts'
import type { MasterState } from '../books/state.ts'

/** The login of a task counts too, or it could reserve more than the member who started it. */
export function isMember({ access }: MasterState, principal: string | undefined): boolean {
  if (principal === undefined) return false
  return access.acls.teams.has(principal) || taskOfPrincipal(principal) !== undefined
}

/**
 * Why a member's operation takes more than the part of its team; undefined if it does not.
 * @param pending reservations that were allowed, and are not in the totals of the agents yet
 */
export function partProblem(
  state: MasterState,
  operation: OfferOperation,
  pending: Iterable<OfferOperation> = [],
): string | undefined {
  const { teamRoles } = state.access.acls
  const reserved = operation.type === 'RESERVE' ? changeOf(operation).after : []
  for (const resource of reserved) {
    const { name } = resource
    const role = reservationRole(resource)
    const [team] = [...teamRoles.keys()].filter((each) => isInSubtree(role, each)).sort()
    const quota = state.registry.quotas.get(role.split('/')[0] ?? '')
    const isLimited = resource.type === 'SCALAR' && Object.hasOwn(quota?.limits ?? {}, name)
    if (team === undefined || isLimited) continue

    const isOwn = (each: Resource) =>
      each.name === name && isReserved(each) && isInSubtree(reservationRole(each), team)
    const growthBy = (each: OfferOperation) => {
      const { before, after } = changeOf(each)
      return amountOf(after, isOwn) - amountOf(before, isOwn)
    }
    const wanted = growthBy(operation)
    if (wanted <= 0) continue
    let total = 0
    let held = 0
    for (const agent of state.agents.values()) {
      total += amountOf(agent.total, (each) => each.name === name && !isRevocable(each))
      held += amountOf(agent.total, isOwn)
    }
    for (const each of pending) held += Math.max(0, growthBy(each))
    // One more part is for the roles outside the teams.
    const equal = total / (teamRoles.size + 1)
    const unit = name === 'cpus' ? 1 : 1000
    const guaranteed = toMillis(quota?.guarantees?.[name]?.value ?? 0)
    const part = Math.max(guaranteed, Math.floor(equal / unit) * unit)
    if (held + wanted <= part) continue
    const more = resource.type === 'SCALAR' ? `give it a limit for ${name}` : 'reserve more for it'
    return `The team ${team} may reserve ${amountText(name, part)}, its part of the cluster. That leaves ${amountText(name, part - held)}, but this needs ${amountText(name, wanted)}. An administrator can ${more}.`
  }
  return undefined
}

/** As the command takes it: `mem:512`. */
export function amountText(name: string, millis: number): string {
  return `${name}:${formatScalar(fromMillis(Math.max(0, millis)))}`
}

export function amountOf(
  resources: readonly Resource[],
  counts: (resource: Resource) => boolean,
): number {
  return resources.reduce((sum, each) => sum + (counts(each) ? quantityMillis(each) : 0), 0)
}

function changeOf(operation: OfferOperation) {
  const read = conversionsOf(operation)
  const conversions = read.ok ? read.value : []
  return {
    before: conversions.flatMap(({ consumed }) => consumed),
    after: conversions.flatMap(({ converted }) => converted),
  }
}
