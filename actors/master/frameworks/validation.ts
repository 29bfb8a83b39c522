/** Validates the description of a framework in SUBSCRIBE. */
import { clipped, excessText, sizeLimits, sizeOf } from '../../../protocol/sizes.ts'
import type { AttributeConstraint } from '../../../protocol/v1/framework.ts'
import type { FrameworkInfo, OfferConstraints } from '../../../protocol/v1/index.ts'
import { compilePattern } from '../../../src/base/input/regex.ts'
import { roleNameError } from '../../../src/resources/index.ts'

/** The content of SUBSCRIBE and UPDATE_FRAMEWORK. */
export interface Subscription {
  readonly framework_info: FrameworkInfo
  readonly suppressed_roles?: readonly string[]
  readonly offer_constraints?: OfferConstraints
  readonly compact_offers?: { readonly cache_size?: number }
  readonly report_dropped_calls?: boolean
}

/** Maximum number of seconds in an int64 of nanoseconds. */
const DURATION_SECONDS_MAX = 2 ** 63 / 1e9

/** Each role needs memory in the master and the allocator. */
const ROLES_MAX = 1000

/** The first problem, as a sentence that names the field. */
export function subscriptionProblem(subscription: Subscription): string | undefined {
  const { framework_info: info, suppressed_roles, offer_constraints } = subscription
  const roles = rolesOf(info)
  return (
    sizeProblem(info) ??
    rolesProblem(info, roles) ??
    failoverProblem(info.failover_timeout) ??
    filtersProblem(info) ??
    suppressedProblem(suppressed_roles ?? [], roles) ??
    constraintsProblem(offer_constraints, roles)
  )
}

/** The roles in which it wants offers. */
export function rolesOf(info: FrameworkInfo): readonly string[] {
  return isMultiRole(info) ? (info.roles ?? []) : [info.role ?? '*']
}

function isMultiRole({ capabilities = [] }: FrameworkInfo): boolean {
  return capabilities.some(({ type }) => type === 'MULTI_ROLE')
}

/** Why a known framework may not change its info in this way. */
export function changeProblem(former: FrameworkInfo, next: FrameworkInfo): string | undefined {
  if (former.principal === next.principal) return undefined
  return 'framework_info.principal: must not change'
}

function sizeProblem(info: FrameworkInfo): string | undefined {
  const user = Buffer.byteLength(info.user)
  if (user > sizeLimits.name) return `framework_info.user: has ${excessText(user, sizeLimits.name)}`
  const size = sizeOf(info)
  if (size <= sizeLimits.frameworkInfo) return undefined
  return `framework_info: has ${excessText(size, sizeLimits.frameworkInfo)}`
}

function rolesProblem(info: FrameworkInfo, roles: readonly string[]): string | undefined {
  const multiRole = isMultiRole(info)
  if (multiRole && info.role !== undefined) {
    return 'framework_info.role: must not be set with MULTI_ROLE; use roles'
  }
  if (!multiRole && (info.roles?.length ?? 0) > 0) {
    return 'framework_info.roles: needs the capability MULTI_ROLE'
  }
  if (roles.length > ROLES_MAX)
    return `framework_info.roles: must not have more than ${ROLES_MAX} roles`
  if (new Set(roles).size < roles.length) return 'framework_info.roles: must not have duplicates'
  for (const role of roles) {
    const problem = roleNameError(role)
    if (problem !== undefined) return `framework_info.roles: '${clipped(role, 100)}' ${problem}`
  }
  return undefined
}

function failoverProblem(seconds = 0): string | undefined {
  return Math.abs(seconds) < DURATION_SECONDS_MAX
    ? undefined
    : 'framework_info.failover_timeout: must fit 64 bits of nanoseconds'
}

function filtersProblem({ offer_filters = {} }: FrameworkInfo): string | undefined {
  for (const [role, filters] of Object.entries(offer_filters)) {
    for (const { quantities = {} } of filters.min_allocatable_resources?.quantities ?? []) {
      const fieldPath = `framework_info.offer_filters.${role}.min_allocatable_resources`
      const values = Object.values(quantities)
      if (values.length === 0) return `${fieldPath}: must have quantities`
      if (values.some(({ value }) => !(value >= 0 && Number.isFinite(value)))) {
        return `${fieldPath}: quantities must not be negative`
      }
    }
  }
  return undefined
}

function suppressedProblem(
  suppressed: readonly string[],
  roles: readonly string[],
): string | undefined {
  const unsubscribedRole = suppressed.find((role) => !roles.includes(role))
  if (unsubscribedRole === undefined) return undefined
  return `suppressed_roles: the framework is not subscribed to role '${unsubscribedRole}'`
}

const predicates = [
  'exists',
  'not_exists',
  'text_equals',
  'text_not_equals',
  'text_matches',
  'text_not_matches',
] as const

function constraintsProblem(
  constraints: OfferConstraints | undefined,
  roles: readonly string[],
): string | undefined {
  for (const [role, { groups = [] }] of Object.entries(constraints?.role_constraints ?? {})) {
    const fieldPath = `offer_constraints.${role}`
    if (!roles.includes(role)) return `${fieldPath}: the framework is not subscribed to this role`
    if (groups.length === 0) return `${fieldPath}.groups: must not be empty`
    for (const { attribute_constraints: list = [] } of groups) {
      if (list.length === 0) return `${fieldPath}.groups: must not contain an empty group`
      for (const constraint of list) {
        const problem = attributeProblem(constraint)
        if (problem !== undefined) return `${fieldPath}: ${problem}`
      }
    }
  }
  return undefined
}

/** The problem with a condition on agents' attributes; undefined if it is valid. */
export function attributeProblem({ selector, predicate }: AttributeConstraint): string | undefined {
  const pseudo = selector.pseudoattribute_type
  const named = selector.attribute_name !== undefined
  if (named === (pseudo !== undefined && pseudo !== 'UNKNOWN')) {
    return 'a selector must name an attribute or a pseudo-attribute'
  }
  if (predicates.filter((name) => predicate[name] !== undefined).length !== 1) {
    return `a predicate must be exactly one of ${predicates.join(', ')}`
  }
  const regex = predicate.text_matches?.regex ?? predicate.text_not_matches?.regex
  const pattern = regex === undefined ? undefined : compilePattern(regex)
  return pattern?.ok === false ? `'${regex}': ${pattern.error}` : undefined
}
