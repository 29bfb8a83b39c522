import { usage } from '../../../base/command-error.ts'
import { type Role, roleNames, roles } from '../../../security/broker/roles.ts'

export const roleTable = roleNames
  .map((role) => `  ${role.padEnd(10)} ${roles[role].about}`)
  .join('\n')

/** @throws CommandError USAGE */
export function roleOf(text: string): Role {
  const role = roleNames.find((each) => each === text)
  if (role !== undefined) return role
  throw usage(`${JSON.stringify(text)} is not a role`, `Roles:\n${roleTable}`)
}
