/** Ends the membership of a server. */
import type { QuorumFault } from '../../../protocol/log/members.ts'
import { CommandError } from '../../base/command-error.ts'
import { restoreServers } from '../../health/logs.ts'
import { dismissProxy } from '../../security/servers/proxies.ts'
import type { Server } from '../../security/servers/server.ts'
import { removeServer } from '../../security/servers/shared-authority.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { distribute, storeChange } from './changes.ts'
import type { Host } from './host.ts'

/**
 * Removes a server from the logs, then from the authority, which revokes its logins.
 * @throws CommandError CONFLICT if the others would lack a quorum
 */
export async function dismiss(
  host: Host,
  server: Server,
  progress: (line: string) => void,
  { isLost = false } = {},
): Promise<void> {
  if (host.shared.servers.every(({ id }) => id === server.id))
    throw new CommandError(
      'CONFLICT',
      `${server.name} is the only server`,
      'Add another one first: meseta join-token create server',
    )
  await host.ports.cluster
    .leaveLogs(host.connection, server, progress)
    .catch((error: CommandError) => {
      throw inTermsOfServers(error, server)
    })
  const { shared } = await storeChange(
    host,
    (draft) => {
      removeServer(draft, server.id, host.now())
      dismissProxy(draft, server.name, isLost, host.now())
    },
    server.id,
  )
  for (const problem of await distribute(host, shared)) progress(problem)
  // Last, because it may be this host, which may even have learned it already and erased its files.
  await distribute(host, shared, [server]).catch(() => undefined)
}

/** The log's refusals advise commands for nodes that were started by hand. */
function inTermsOfServers(error: CommandError, { name }: Server): Error {
  const { quorum, reason } = (error.details ?? {}) as Partial<QuorumFault>
  if (quorum === undefined) return error
  if (quorum === 'absent')
    return new CommandError(
      'CONFLICT',
      `${name} cannot be removed, because the servers have no quorum: ${reason}`,
      `Start the servers that are down. ${restoreServers}`,
    )
  return new CommandError(
    'CONFLICT',
    `without ${name}, the servers would lose their quorum: ${reason}`,
    'See "meseta server ls". First start the servers that are down, or remove those that are lost.',
  )
}

export function noteEvenCount(count: number, { note }: Pick<Terminal, 'note'>): void {
  if (count === 2)
    note('The cluster has two servers, and stops if either fails. Add a third, or remove one.')
  else if (count % 2 === 0)
    note(`The cluster has ${count} servers, which survive no more failures than ${count - 1}.`)
}
