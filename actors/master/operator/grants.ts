/** Operators' calls about grants of exclusive offers. */
import { fail } from '../../../protocol/errors.ts'
import {
  type OfferGrant,
  type OfferGrantKey,
  offerGrantName,
} from '../../../protocol/master/offer-grants.ts'
import type { RegistryOperation } from '../../../protocol/master/registrar.ts'
import type { OfferGrantState } from '../../../protocol/operator/index.ts'
import { ok } from '../../../protocol/result.ts'
import { defined } from '../../../src/base/defined.ts'
import { isInSubtree, roleNameError } from '../../../src/resources/index.ts'
import { type Context, inSlices } from '../../../src/runtime/index.ts'
import { seesFramework } from '../../../src/security/acl/index.ts'
import type { May } from '../access/index.ts'
import { updateAllocator } from '../books/frameworks.ts'
import { grantFor, isNamed, isOutranked } from '../books/grants.ts'
import { rescindAll } from '../books/offers.ts'
import { store } from '../books/registry.ts'
import type { MasterState } from '../books/state.ts'
import { type Answer, type Body, invalid } from './answer.ts'

/** UPDATE_OFFER_GRANT. */
export function updateGrant(
  state: MasterState,
  { role, framework, principal, timeout_ms }: Body<'UPDATE_OFFER_GRANT'>,
  answer: Answer,
  cx: Context,
): undefined {
  const grant: OfferGrant = defined({ role, framework, principal, timeout_ms })
  const problem = grantProblem(grant)
  if (problem !== undefined) return answer(invalid(`update_offer_grant.${problem}`))
  change(state, grant, { type: 'UPDATE_OFFER_GRANT', grant }, answer, cx)
}

/** REMOVE_OFFER_GRANT. */
export function removeGrant(
  state: MasterState,
  key: Body<'REMOVE_OFFER_GRANT'>,
  answer: Answer,
  cx: Context,
): undefined {
  const name = offerGrantName(key)
  // The permission is for the role, so the name must not be that of another role's grant.
  if (state.registry.offerGrants.get(name)?.role !== key.role)
    return answer(fail('NOT_FOUND', { kind: 'grant', id: name }))
  change(state, key, { type: 'REMOVE_OFFER_GRANT', name }, answer, cx)
}

/** GET_OFFER_GRANTS: the caller sees those of its roles, and those that apply to its frameworks. */
export function grantsDocument(state: MasterState, may: May): OfferGrantState[] {
  const grants = [...state.registry.offerGrants.values()]
  const users = new Map(grants.map((grant) => [grant, [] as OfferGrantState['applies_to']]))
  for (const framework of state.frameworks.values()) {
    const { id, info, roles } = framework
    for (const role of roles) {
      const grant = grantFor(state, framework, role)
      if (grant !== undefined && may('use_role', role) && seesFramework(may, info))
        users.get(grant)!.push({ framework_id: { value: id }, name: info.name, role })
    }
  }
  return [...users]
    .filter(([{ role }, applies_to]) => may('view_roles', role) || applies_to.length > 0)
    .map(([grant, applies_to]) => ({ ...grant, applies_to }))
}

/** An offer keeps the time-out that it was made with, so the offers that a change affects are rescinded. */
function change(
  state: MasterState,
  key: OfferGrantKey,
  operation: RegistryOperation,
  answer: Answer,
  cx: Context,
): undefined {
  store(state, [operation], cx, ([decision]) => {
    if (decision?.outcome !== 'changed') return answer(ok({}))
    const isCovered = (role: string) => isInSubtree(role, key.role)
    const frameworks = [...state.frameworks.values()].filter(
      (framework) => framework.roles.some(isCovered) && isNamed(framework, key),
    )
    for (const framework of frameworks) updateAllocator(state, framework, cx)
    const offers = frameworks
      .flatMap((framework) => [...framework.offers])
      .filter(
        ({ framework, share }) =>
          isCovered(share.role) && !isOutranked(state, framework, share.role, key),
      )
    inSlices(rescindAll(state, offers, cx), cx, () => answer(ok({})))
  })
}

function grantProblem({ role, framework, principal, timeout_ms }: OfferGrant): string | undefined {
  const wrong = roleNameError(role)
  if (wrong !== undefined) return `role: ${wrong}`
  if (principal !== undefined && framework === undefined) return 'principal: requires a framework'
  return Number.isFinite(timeout_ms) ? undefined : 'timeout_ms: must be finite'
}
