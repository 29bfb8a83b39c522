/** The teams and rules that the leading master sends. Until the first have come, logins are refused. */
import type { Policy } from '../../../protocol/access/teams.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { aclsOfPolicy } from '../../../src/security/acl/index.ts'
import type { AgentHandlers } from '../machine.ts'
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

export const policies: AgentHandlers = {
  UPDATE_POLICY(state, { policy }, cx) {
    adoptPolicy(state, policy, cx)
  },
  END_SESSIONS_OF(state, { principal }, cx) {
    state.reviewSessions(principal, cx)
  },
}
