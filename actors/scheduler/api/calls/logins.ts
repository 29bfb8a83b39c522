/** Leases logins to programs outside the cluster (protocol/work/logins.ts). */
import { issueTaskLogin } from '../../../../src/security/broker/task-logins.ts'
import { conflict, notFound } from '../../core/reasons.ts'
import { rolesOfName } from '../../core/roles.ts'
import { type LoginsState, limitReached } from '../../logins/launching.ts'
import { serviceOf } from '../../services/workload.ts'
import type { Handlers } from '../handlers.ts'

export const leaseCalls: Handlers<LoginsState, 'LEASE_LOGIN'> = {
  LEASE_LOGIN(state, { lease_login: { name, renew } }, answer, caller) {
    const { cx, logins, roles } = state
    const refuse = (problem: string) => answer.refused(conflict(problem))
    if (serviceOf(state, name) === undefined) return answer.refused(notFound('service', name))
    if (logins.mode === 'none') return answer.done({ lease_login: { name } })
    if (logins.mode === 'unavailable')
      return refuse('Only the servers of "meseta init" lease logins: use one with the role node.')
    if (logins.issuer === undefined || !logins.isMasterReady)
      return refuse('The scheduler cannot lease logins yet: try again in a few seconds.')
    const role = rolesOfName(roles, name).main
    // The programs of one login share a lease, because each new one makes the brokers reload.
    const id = JSON.stringify([caller?.principal, role])
    const held = logins.leaseOf(id)
    if (held === undefined && renew) return answer.refused(notFound('lease', role))
    const reached = held ? undefined : limitReached(state, logins.countByRole, role, 1)
    if (reached !== undefined) return refuse(`No login is left: ${reached}.`)
    const wanted = { role, user: '', actors: true }
    const lease = held ?? issueTaskLogin(logins.issuer, wanted, cx.random, cx.now())
    logins.lease(id, lease)
    const done = () => answer.done({ lease_login: { name, credentials: lease.credentials } })
    if (renew) done()
    else logins.whenAccepted(done)
  },
}
