/** The port to the nodes of a cluster: all that a server asks of them through its broker. */

import type { AuditRecord } from '../../../protocol/access/audit.ts'
import { authorityLog, authorityState, authorityVariable } from '../../../protocol/hosts/servers.ts'
import { Positions } from '../../../protocol/log/index.ts'
import type { NodeInfo } from '../../../protocol/node.ts'
import { GetHealth, MarkAgentGone } from '../../../protocol/operator/index.ts'
import type { Reply } from '../../../protocol/schemas/message.ts'
import { FetchVariable, StoreVariable } from '../../../protocol/state/index.ts'
import { CommandError, codeOf } from '../../base/command-error.ts'
import { agentsOf, idOf } from '../../cluster/agents.ts'
import { reportAudit } from '../../cluster/audit.ts'
import type { ClusterClient, ConnectionOptions } from '../../cluster/connection.ts'
import { withCluster } from '../../cluster/connection.ts'
import { addMember, removeMember } from '../../cluster/members.ts'
import { asNode } from '../../cluster/nodes.ts'
import type { Ask } from '../../framework/asking.ts'
import { parsePid, pid } from '../../runtime/index.ts'
import type { Part, Server } from '../../security/servers/server.ts'
import { nodeName } from '../../security/servers/server.ts'
import { replaceSecretKey } from '../../submit/secret-key.ts'

type Progress = (line: string) => void
type Version = Reply<typeof FetchVariable>['version']

/** The shared authority in the replicated state. Each call goes to the replica of one server. */
export interface StoredAuthority {
  /** A text that changes whenever the replica takes an entry. Unlike a fetch, this starts no election. */
  progress(replica: Server): Promise<string>
  fetch(replica: Server): Promise<{ readonly text: string; readonly version: Version }>
  /** Resolves with false if the stored version is no longer the given one. */
  store(replica: Server, text: string, version: Version): Promise<boolean>
}

/** Each call connects anew, and rejects with a CommandError. */
export interface ClusterCalls {
  withAuthority<T>(
    connection: ConnectionOptions,
    use: (stored: StoredAuthority) => Promise<T>,
  ): Promise<T>
  joinLogs(connection: ConnectionOptions, server: Server, progress: Progress): Promise<void>
  leaveLogs(connection: ConnectionOptions, server: Server, progress: Progress): Promise<void>
  /** Why a server is not a member yet; nothing once all its replicas vote. */
  awaitedReplicas(connection: ConnectionOptions, server: Server): Promise<string[]>
  isRunning(connection: ConnectionOptions, node: string): Promise<boolean>
  /** For a host that has stopped its agent. Denied if one of that name or id answers: the host is a copy. */
  markGone(connection: ConnectionOptions, node: string, id: string | undefined): Promise<void>
  replaceSecretKey(
    connection: ConnectionOptions,
    request: string,
    signal: AbortSignal,
  ): Promise<unknown>
  reportAudit(connection: ConnectionOptions, records: readonly AuditRecord[]): Promise<void>
  callMaster(connection: ConnectionOptions, call: object): Promise<unknown>
}

export const systemCluster: ClusterCalls = {
  withAuthority: (connection, use) =>
    asNode(connection, (ask) => use(storedAuthority(ask)), { listed: false }),
  joinLogs: (connection, server, progress) => changeLogs(connection, server, addMember, progress),
  leaveLogs: (connection, server, progress) =>
    changeLogs(connection, server, removeMember, progress),
  awaitedReplicas: (connection, server) =>
    withCluster(connection, (client) => awaitedReplicas(client, server)),
  isRunning: (connection, node) =>
    withCluster(connection, ({ request, subjects }) =>
      request(subjects.nodeActors(node), {}, 5000).then(Boolean, () => false),
    ),
  markGone,
  replaceSecretKey: (connection, request, signal) =>
    withCluster(connection, (client) => replaceSecretKey(client, request, signal)),
  reportAudit,
  callMaster: (connection, call) =>
    withCluster(connection, ({ request, subjects }) => request(subjects.masterCall, call)),
}

const askTimeoutMs = 8000

function storedAuthority(ask: Ask): StoredAuthority {
  const stateOf = (replica: Server) => pid(authorityState, nodeName('authority', replica))
  const name = authorityVariable
  return {
    async progress(replica) {
      const log = pid(authorityLog, nodeName('authority', replica))
      const { learned, end } = await ask(log, Positions, {}, askTimeoutMs)
      return `${learned} of ${end}`
    },
    async fetch(replica) {
      const { value, version } = await ask(stateOf(replica), FetchVariable, { name }, askTimeoutMs)
      return { text: new TextDecoder().decode(value), version }
    },
    async store(replica, text, version) {
      const variable = { name, value: new TextEncoder().encode(text), version }
      return (await ask(stateOf(replica), StoreVariable, variable, askTimeoutMs)).changed
    },
  }
}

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
  connection: ConnectionOptions,
  server: Server,
  change: typeof addMember,
  progress: (line: string) => void,
): Promise<void> {
  return withCluster(connection, (client) =>
    asNode(connection, async (ask) => {
      const results = await Promise.allSettled(
        replicatedParts.map((part) => {
          const node = nodeName(part, server)
          const logs = logsOfParts[part]
          return change(client, ask, { node, logs, progress, timeoutMs: changeTimeoutMs })
        }),
      )
      for (const result of results) if (result.status === 'rejected') throw result.reason
    }),
  )
}

async function awaitedReplicas(client: ClusterClient, server: Server): Promise<string[]> {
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

function markGone(
  connection: ConnectionOptions,
  node: string,
  id: string | undefined,
): Promise<void> {
  return withCluster(connection, async (client) => {
    const answers = await Promise.allSettled([
      client.request(client.subjects.nodeActors(node), {}),
      ...(id === undefined ? [] : [client.agent(id, GetHealth)]),
    ])
    if (answers.some(({ status }) => status === 'fulfilled'))
      throw new CommandError('DENIED', `another machine is ${node} now`)
    // Gone is for good, so no login may do that to the agent of another.
    const pid = (await agentsOf(client)).find((agent) => idOf(agent) === id)?.pid
    if (id === undefined || pid === undefined || parsePid(pid).node !== node) return
    await client
      .master(MarkAgentGone, { mark_agent_gone: { agent_id: { value: id } } })
      .catch((error: unknown) => {
        if (codeOf(error) !== 'NOT_FOUND') throw error
      })
  })
}
