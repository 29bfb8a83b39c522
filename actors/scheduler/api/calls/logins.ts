/** Leases logins to programs outside the cluster (protocol/work/logins.ts). */
import { failure } from '../../../../protocol/errors.ts'
import { issueTaskLogin } from '../../../../src/security/broker/task-logins.ts'
import { loginsOf } from '../../../../src/workloads/spec.ts'
import { FULL_NAME, NAME_TAKES } from '../../../../src/workloads/task-spec.ts'
import { conflict, invalid, notFound } from '../../core/reasons.ts'
import { rolesOfName } from '../../core/roles.ts'
import {
  type LoginsState,
  limitReached,
  loginVariables,
  wantedLogin,
} from '../../logins/launching.ts'
import { serviceOf } from '../../services/workload.ts'
import type { Handlers } from '../handlers.ts'
import { userOfTeam } from '../needs.ts'

export const leaseCalls: Handlers<LoginsState, 'LEASE_LOGIN'> = {
  LEASE_LOGIN(state, { lease_login: { name, framework, renew } }, answer, caller) {
    const { cx, logins, roles, rules, defaultUser } = state
    const refuse = (problem: string) => answer.refused(conflict(problem))
    if (framework === undefined && serviceOf(state, name) === undefined)
      return answer.refused(notFound('service', name))
    // It becomes a part of the subjects that the login may use.
    if (!FULL_NAME.test(name))
      return answer.refused(invalid(`the name of a framework must have ${NAME_TAKES}`))
    const role = rolesOfName(roles, name).main
    const kinds = loginsOf({
      login: framework ? ['framework', ...(framework.login ?? [])] : ['actors'],
    })
    const ofTeam = userOfTeam(caller?.acls ?? rules.known, role, caller?.principal)
    const user = framework?.user ?? ofTeam ?? defaultUser
    const holder = ['lease', caller?.principal ?? '', name]
    const wanted = wantedLogin({ name, kinds, role, user, holder })
    const isOpen = logins.mode === 'none'
    const variables =
      framework && loginVariables(cx.cluster, kinds, wanted, caller?.principal, !isOpen)
    const described = { name, ...(variables && { variables }) }
    if (isOpen) return answer.done({ lease_login: described })
    if (logins.mode === 'unavailable') {
      const other = framework ? 'framework' : 'node'
      const problem = `Only the servers of "meseta init" lease logins: use one with the role ${other}.`
      return answer.refused(failure('CONFLICT', { problem, needs_role: other }))
    }
    logins.whenIssuing((issuer) => {
      if (issuer === undefined) {
        const problem = 'The scheduler cannot lease logins yet: try again in a few seconds.'
        return answer.refused(failure('CONFLICT', { problem, is_temporary: true }))
      }
      // The programs of one login share a lease, because each new one makes the brokers reload.
      const id = JSON.stringify([caller?.principal, role, wanted.framework, wanted.actors])
      const held = logins.leaseOf(id)
      if (held === undefined && renew) return answer.refused(notFound('lease', role))
      const reached = logins.hasLease(id)
        ? undefined
        : limitReached(state, logins.countByRole, role, 1)
      if (reached !== undefined) return refuse(`No login is left: ${reached}.`)
      const lease = held ?? issueTaskLogin(issuer, { ...wanted, lease: id }, cx.random, cx.now())
      logins.lease(id, lease)
      const done = () =>
        answer.done({ lease_login: { ...described, credentials: lease.credentials } })
      if (renew) done()
      else logins.whenAccepted(done)
    })
  },
}
