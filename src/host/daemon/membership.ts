/** Makes a server a member of the replicated logs, and ends its membership. */

import type { NodeInfo } from '../../../protocol/node.ts'
import { authorityLog } from '../../../protocol/servers.ts'
import { quorumFaultOf } from '../../../protocol/work/older-wording.ts'
import { CommandError } from '../../base/command-error.ts'
import { type ClusterClient, withCluster } from '../../cluster/connection.ts'
import { addMember, removeMember } from '../../cluster/members.ts'
import { asNode } from '../../cluster/nodes.ts'
import { restoreServers } from '../../health/logs.ts'
import { dismissProxy } from '../../security/servers/proxies.ts'
import { nodeName, type Part, type Server } from '../../security/servers/server.ts'
import { removeServer } from '../../security/servers/shared-authority.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { distribute, storeChange } from './changes.ts'
import type { Host } from './host.ts'

/** Ids of the logs of which each part has a replica. */
const logsOfParts: Readonly<Record<Part, readonly string[]>> = {
  master: ['log'],
  scheduler: ['scheduler-election', 'scheduler-log'],
  authority: [authorityLog],
  gateway: [],
}
const parts = Object.keys(logsOfParts) as Part[]
const replicatedParts = parts.filter((part) => logsOfParts[part].length > 0)

const changeTimeoutMs = 120_000

/** Both changes can be repeated after an interruption. */
function changeLogs(
  host: Host,
  server: Server,
  change: typeof addMember,
  progress: (line: string) => void,
): Promise<void> {
  const { connection } = host
  return withCluster(connection, (client) =>
    asNode(connection, async (ask) => {
      const results = await Promise.allSettled(
        replicatedParts.map((part) => {
          const [node, logs] = [nodeName(part, server), logsOfParts[part]]
          return change(client, ask, { node, logs, progress, timeoutMs: changeTimeoutMs })
        }),
      )
      for (const result of results) if (result.status === 'rejected') throw result.reason
    }),
  )
}

export function joinLogs(host: Host, progress: (line: string) => void): Promise<void> {
  return changeLogs(host, host.requireServer(), addMember, progress)
}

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
  await changeLogs(host, server, removeMember, progress).catch((error: CommandError) => {
    throw inTermsOfServers(error, server)
  })
  const { shared } = await storeChange(
    host,
    (draft) => {
      removeServer(draft, server.id, new Date())
      dismissProxy(draft, server.name, isLost, new Date())
    },
    server.id,
  )
  for (const problem of await distribute(host, shared)) progress(problem)
  // Last, because it may be this host, which may even have learned it already and erased its files.
  await distribute(host, shared, [server]).catch(() => undefined)
}

/** The log's refusals advise commands for nodes that were started by hand. */
function inTermsOfServers(error: CommandError, { name }: Server): Error {
  const { quorum, reason } = quorumFaultOf(error) ?? {}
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

/** Why a server that joins is not a member yet; nothing once all its replicas vote. */
export async function awaitedReplicas(client: ClusterClient, server: Server): Promise<string[]> {
  const look = async (part: Part) => {
    const node = nodeName(part, server)
    const answer = await client.request(client.subjects.nodeActors(node), {}).catch(() => undefined)
    if (answer === undefined) return [`${node} does not answer`]
    const { actors } = answer as NodeInfo
    return logsOfParts[part].flatMap((log) => {
      const state = actors.find(({ id }) => id === log)?.state ?? 'starting'
      return state === 'voting' ? [] : [`${log} of ${node} is ${state}`]
    })
  }
  return (await Promise.all(replicatedParts.map(look))).flat()
}

export function noteEvenCount(count: number, { note }: Pick<Terminal, 'note'>): void {
  if (count === 2)
    note('The cluster has two servers, and stops if either fails. Add a third, or remove one.')
  else if (count % 2 === 0)
    note(`The cluster has ${count} servers, which survive no more failures than ${count - 1}.`)
}
