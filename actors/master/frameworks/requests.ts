/**
 * REQUEST: the framework's description of its next tasks. The allocator stores and evaluates it.
 */

import { RequestResources } from '../../../protocol/allocator/index.ts'
import { fail } from '../../../protocol/errors.ts'
import { ok } from '../../../protocol/result.ts'
import type { CallOf, RequestReply } from '../../../protocol/scheduler/index.ts'
import type { Request } from '../../../protocol/v1/framework.ts'
import { defined } from '../../../src/base/defined.ts'
import { formatFault, validateResources } from '../../../src/resources/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { isClusterScheduler } from '../access/reserved-ids.ts'
import { awaitedAgents, type Framework, type MasterState } from '../books/state.ts'
import { type Answer, invalid } from '../operator/answer.ts'
import { attributeProblem } from './validation.ts'

/** The allocator compares each request with each agent. */
const REQUESTS_MAX = 100

export function requestResources(
  state: MasterState,
  framework: Framework,
  { request: { requests: given = [], dry_run = false, waiting } }: CallOf<'REQUEST'>,
  answer: Answer,
  cx: Context,
): undefined {
  const isBelieved = isClusterScheduler(state, framework)
  const requests = (given.some(isOpenEnded) ? [] : given).map((each) =>
    each.service && !isBelieved ? { ...each, service: false } : each,
  )
  const problem = requestsProblem(framework.roles, requests)
  if (problem !== undefined) return answer(invalid(`request.${problem}`))
  // Frozen, so that the requests are not copied. The master does not keep them.
  const body = Object.freeze(defined({ framework_id: framework.id, requests, dry_run, waiting }))
  cx.ask(state.allocator, RequestResources, body, {}, (outcome) => {
    if (!outcome.ok) return answer(fail('INTERNAL', { reason: outcome.error.message }))
    const { unsatisfiable } = outcome.value
    // After a failover, missing agents may be able to satisfy the requests.
    const isCertain = unsatisfiable.length > 0 && awaitedAgents(state).length === 0
    const reply: RequestReply = isCertain ? { unsatisfiable } : {}
    return answer(ok(reply))
  })
}

/** Mesos allows a request without resources. It describes no task, so any offer may be of use. */
function isOpenEnded({ agent_id: _, resources = [], ...own }: Request): boolean {
  return resources.length === 0 && Object.keys(own).length === 0
}

/** Why these requests are invalid for a framework with these roles. */
export function requestsProblem(
  roles: readonly string[],
  requests: readonly Request[],
): string | undefined {
  if (requests.length > REQUESTS_MAX) return `requests: must not be more than ${REQUESTS_MAX}`
  for (const [index, { role, resources = [], attribute_constraints = [] }] of requests.entries()) {
    const fieldPath = `requests[${index}]`
    if (role !== undefined && !roles.includes(role)) {
      return `${fieldPath}.role: the framework is not subscribed to role '${role}'`
    }
    if (resources.length === 0) return `${fieldPath}.resources: must not be empty`
    const fault = validateResources(resources, `${fieldPath}.resources`)
    if (fault !== undefined) return formatFault(fault)
    for (const constraint of attribute_constraints) {
      const problem = attributeProblem(constraint)
      if (problem !== undefined) return `${fieldPath}.attribute_constraints: ${problem}`
    }
  }
  return undefined
}
