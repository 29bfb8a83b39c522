/** The teams and rules that the leading master sends. Until the first have come, logins are refused. */
import type { EndSessionsOf, UpdatePolicy } from '../../../protocol/agent.ts'
import type { Payload } from '../../../protocol/message.ts'
import type { Policy } from '../../../protocol/teams.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { aclsOfPolicy } from '../../../src/security/acl/index.ts'
import type { AgentState } from '../state.ts'

export function adoptPolicy(state: AgentState, policy: Policy, cx: Context): void {
  const { document } = state.access
  const acls = aclsOfPolicy(policy, document)
  if (!acls.ok) throw new Error(`the master has sent invalid rules: ${acls.error}`)
  // The rules of the cluster are for logins. Only its own file may deny callers without one.
  const authenticate = state.access.authenticate || document === undefined
  state.access = { ...state.access, acls: acls.value, authenticate }
  state.hasPolicy = true
  state.reviewSessions(undefined, cx)
}

export const policies = {
  UPDATE_POLICY(state: AgentState, { policy }: Payload<typeof UpdatePolicy>, cx: Context): void {
    adoptPolicy(state, policy, cx)
  },
  END_SESSIONS_OF(state: AgentState, { principal }: Payload<typeof EndSessionsOf>, cx: Context) {
    state.reviewSessions(principal, cx)
  },
}
