import type { Login } from '../../../security/servers/restore.ts'

/** The names of each role, for `renderFacts`. */
export function loginFacts(logins: readonly Login[]): Array<readonly [string, string]> {
  return [...new Set(logins.map(({ role }) => role))].map((role) => {
    const names = new Set(logins.filter((each) => each.role === role).map(({ name }) => name))
    return [role === 'token' ? 'HTTP token' : role, [...names].sort().join(', ')]
  })
}
