/** How a server changes to new keys. docs/internals/servers.md has the steps. */
import { join } from 'node:path'
import { certificateOf, serverListOf } from '../../security/servers/shared-authority.ts'
import { type Host, locally } from './host.ts'
import { trustOnlyInProxy } from './proxy.ts'
import { listOf } from './requests.ts'
import type { Waiting } from './waiting.ts'

/** Call this while the server is stopped. It can be repeated until its last step. */
export function takeNextKeys(host: Host): void {
  const { next, file } = host
  if (next === undefined || file === undefined) return
  // A renewal would keep the broker's key.
  for (const name of ['ca.pem', 'cert.pem', 'key.pem'])
    host.ports.files.remove(host.path('server', 'broker', name))
  const logins = join(host.keys, 'credentials')
  for (const name of host.ports.files.list(logins))
    if (name.endsWith('.creds')) host.ports.files.remove(join(logins, name))
  host.saveAgentLogin(next)
  trustOnlyInProxy(host, certificateOf(next))
  host.saveList(serverListOf(next))
  host.saveFile({ ...file, certificate: certificateOf(next) })
  host.adoptNext()
}

/** Whether this server runs with new keys, but too few others do. */
export async function lacksServersWithKeys(host: Host): Promise<boolean> {
  const { server: own } = host
  if (own === undefined || host.next !== undefined) return false
  const { shared } = host
  if (shared.replacement?.pending === undefined) return false
  const trust = { ca: certificateOf(shared) }
  if ((await listOf(host, locally(own), trust)) === undefined) return false
  const others = shared.servers.filter(({ id }) => id !== own.id)
  const answers = await Promise.all(others.map((each) => listOf(host, each, trust)))
  return 1 + answers.filter(Boolean).length <= shared.servers.length / 2
}

/** What a server whose daemon is otherwise ready still lacks. */
export function waitingForKeys(host: Host): Waiting | undefined {
  if (host.server === undefined) return undefined
  return host.shared.replacement?.pending === undefined
    ? undefined
    : { reason: 'the key of the secrets is not replaced yet' }
}
