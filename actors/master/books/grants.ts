/** Decides which of the operators' grants of exclusive offers applies to a framework. */
import type { FrameworkOptions } from '../../../protocol/allocator/index.ts'
import type { OfferGrant, OfferGrantKey } from '../../../protocol/master/offer-grants.ts'
import { isInSubtree } from '../../../src/resources/index.ts'
import type { Framework, MasterState } from './state.ts'

/** The grant for a framework in one of its roles. */
export function grantFor(
  state: MasterState,
  framework: Framework,
  role: string,
): OfferGrant | undefined {
  if (state.options.exclusive_offers) return undefined
  return [...state.registry.offerGrants.values()]
    .filter((grant) => isInSubtree(role, grant.role) && isMeant(state, framework, grant))
    .sort((a, b) => precedence(framework, b, a))[0]
}

/** The same for all its roles, as the allocator takes them. */
export function grantsFor(
  state: MasterState,
  framework: Framework,
): Pick<FrameworkOptions, 'grants'> {
  const grants = framework.roles.flatMap((role) => {
    const grant = grantFor(state, framework, role)
    return grant === undefined ? [] : [{ role, exclusive_ms: grant.timeout_ms }]
  })
  return grants.length > 0 ? { grants } : {}
}

/** Whether another grant applies to the framework in this role, with or without that of `key`. */
export function isOutranked(
  state: MasterState,
  framework: Framework,
  role: string,
  key: OfferGrantKey,
): boolean {
  const grant = grantFor(state, framework, role)
  return grant !== undefined && precedence(framework, grant, key) > 0
}

export function isNamed({ id, info }: Framework, { framework }: OfferGrantKey): boolean {
  return framework === undefined || framework === id || framework === info.name
}

/** A framework chooses its name and its id. With logins, it cannot choose its principal. */
function isMeant({ access }: MasterState, framework: Framework, grant: OfferGrant): boolean {
  if (!isNamed(framework, grant)) return false
  const isForAnyPrincipal =
    grant.principal === undefined && (grant.framework === undefined || !access.authenticate)
  return isForAnyPrincipal || grant.principal === framework.info.principal
}

/** Above 0 if `a` comes before `b`: by id, by name, for all frameworks; and then the nearer role. */
function precedence({ id }: Framework, a: OfferGrantKey, b: OfferGrantKey): number {
  const rank = ({ framework }: OfferGrantKey) =>
    Number(framework !== undefined) + Number(framework === id)
  return rank(a) - rank(b) || a.role.length - b.role.length
}
