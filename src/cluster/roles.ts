/** Lists the roles that are in use. */
import { GetRoles } from '../../protocol/operator/index.ts'
import type { Role } from '../../protocol/v1/state.ts'
import { didYouMean } from '../base/input/suggestions.ts'
import type { Terminal } from '../terminal/terminal.ts'
import type { ClusterClient } from './connection.ts'

export async function rolesOf(client: ClusterClient): Promise<Role[]> {
  return (await client.master(GetRoles)).get_roles.roles ?? []
}

/**
 * For filters by role. Any name may be a role, so an unused one is not an error. But it may be a
 * typing error, so the user gets a note.
 */
export async function roleFilter(
  client: ClusterClient,
  role: string,
  terminal: Terminal,
): Promise<(role: string) => boolean> {
  if (role === '') return () => true
  const known = (await rolesOf(client)).map(({ name }) => name)
  if (!known.includes(role)) {
    const hint = didYouMean(role, known) ?? ''
    terminal.note(`The role ${role} is not in use. ${hint}`.trimEnd())
  }
  return (each) => each === role
}
