/** The identity of a caller, for the ACLs. */
import type { Asker } from '../../../src/security/acl/index.ts'
import type { Framework } from '../books/state.ts'

export {
  type Access,
  type Asker,
  allocatedRole,
  denied,
  type May,
  mayOf,
  type Permission,
  refusalOf,
  seenAgent,
  seenInfo,
  seesFramework,
} from '../../../src/security/acl/index.ts'

/**
 * The broker restricts the login of a framework to its own name. Others call as operators, as
 * "meseta run" does.
 */
export function askerOf({
  id,
  info: { principal },
  isRestricted,
}: Pick<Framework, 'id' | 'info' | 'isRestricted'>): Asker {
  // A framework from before there were logins has no principal, which no rule would restrict.
  if (isRestricted) return { principal: id, kind: 'framework', isRestricted }
  return { principal, kind: principal === id ? 'framework' : 'operator' }
}
