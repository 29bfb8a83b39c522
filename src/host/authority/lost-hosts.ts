/** Ends what a cluster still grants to hosts that are lost: their agents and their logins. */
import { MarkAgentGone } from '../../../protocol/operator/index.ts'
import { CommandError } from '../../base/command-error.ts'
import { agentsOf, idOf } from '../../cluster/agents.ts'
import { withCluster } from '../../cluster/connection.ts'
import { readAgents } from '../../health/facts.ts'
import { parsePid } from '../../runtime/pid.ts'
import type { Issued } from '../../security/broker/accounts.ts'
import { agentName, proxyName } from '../../security/servers/server.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { changeShared } from '../files/changes.ts'
import type { Host } from '../files/host.ts'

interface Agent {
  readonly id: string
  readonly hostname?: string
  /** Also the name of its login. It differs from the host name after "join --name". */
  readonly node?: string | undefined
}

export interface Known {
  readonly connected: readonly Agent[]
  readonly absent: readonly Agent[]
  readonly issued: readonly Issued[]
  readonly servers: ReadonlyArray<{ readonly name: string }>
  /** The ids of former servers, which begin with their names. Their own logins have ended. */
  readonly removed: readonly string[]
  /** When the cluster was last restored; 0 if it never was. */
  readonly restoredMs: number
}

interface Remains {
  readonly agents: readonly Agent[]
  readonly logins: readonly Issued[]
}

/** Checks all names before it changes anything. */
export async function dismissLostHosts(
  host: Host,
  names: readonly string[],
  { out, note }: Terminal,
): Promise<void> {
  await withCluster(host.connection, async (client) => {
    const absent = (await readAgents(client.master)).agents.filter(
      ({ state }) => state !== 'active' && state !== 'deactivated',
    )
    const connected = (await agentsOf(client))
      .map((agent) => ({
        id: idOf(agent),
        hostname: agent.agent_info.hostname,
        node: agent.pid && parsePid(agent.pid).node,
      }))
      .filter(({ id }) => !absent.some((each) => each.id === id))
    const { servers, removed, generation: restoredMs = 0 } = host.shared
    const issued = host.authority?.issued ?? []
    const known = { connected, absent, issued, servers, removed, restoredMs }
    const all = names.map((name) => ({ name, ...remainsOf(name, known) }))
    await revoke(
      host,
      all.flatMap(({ logins }) => logins),
      note,
    )
    for (const { name, agents, logins } of all) {
      for (const { id: value } of agents)
        await client.master(MarkAgentGone, { mark_agent_gone: { agent_id: { value } } })
      const revoked = [...new Set(logins.map((each) => each.name))].join(' and ') || 'no login'
      const agent = agents.length > 0 ? 'its agent is gone' : 'no agent of this name is missing'
      out(`${name}: ${agent}; revoked ${revoked}\n`)
      if (servers.some((server) => server.name === name))
        note(
          `The present server ${name} keeps its logins. If it is lost too: meseta server rm ${name}`,
        )
      else if (agents.length > 0 && logins.length === 0)
        note(
          `If ${name} joined with --name, its logins still work. Repeat the command with that name.`,
        )
    }
    const others = absent.filter((each) => !all.some(({ agents }) => agents.includes(each)))
    for (const { id, hostname, state } of others)
      note(`The agent ${id} on ${hostname ?? 'an unknown host'} is still ${state}.`)
  })
}

/**
 * What is left of a lost host. After a restore, a new host may have taken its name, and keeps its own logins.
 * @throws CommandError NOT_FOUND, or CONFLICT if the host is not lost
 */
export function remainsOf(name: string, known: Known): Remains {
  const labelOf = (hostname = '') => hostname.split('.')[0] ?? ''
  const isOnHost = ({ hostname }: Agent) => hostname === name || labelOf(hostname) === name
  const isNew = ({ issued }: Issued) => Date.parse(issued) >= known.restoredMs
  const agents = known.absent.filter(isOnHost)
  const all = known.issued.filter(
    (login) =>
      (login.role === 'agent' && login.name === agentName(labelOf(name))) ||
      (login.role === 'proxy' && login.name === proxyName(labelOf(name))),
  )
  const valid = all.filter(({ revoked }) => revoked === undefined)
  const isServer = known.servers.some((server) => server.name === labelOf(name))
  const isConnected = known.connected.some(
    (agent) => isOnHost(agent) || agent.node === agentName(labelOf(name)),
  )
  if (isServer && known.restoredMs === 0)
    throw new CommandError('CONFLICT', `${name} is a server`, `First: meseta server rm ${name}`)
  if (isConnected && (known.restoredMs === 0 || !valid.some(isNew)))
    throw new CommandError('CONFLICT', `${name} is not lost: its agent is connected`)
  const wasServer = known.removed.some((id) => [id, id.replace(/-\d+$/, '')].includes(name))
  if (agents.length + all.length === 0 && !wasServer)
    throw new CommandError(
      'NOT_FOUND',
      `the cluster knows no host ${name}`,
      '"meseta status" names the missing agents, and "meseta security ls" lists the logins.',
    )
  return { agents, logins: isServer || isConnected ? valid.filter((each) => !isNew(each)) : valid }
}

/** By key, because a revocation by name would also end the login of a new host with that name. */
async function revoke(
  host: Host,
  logins: readonly Issued[],
  note: Terminal['note'],
): Promise<void> {
  if (logins.length === 0) return
  const now = new Date()
  const revised = (login: Issued): Issued =>
    logins.some(({ key }) => key === login.key) ? { revoked: now.toISOString(), ...login } : login
  await changeShared(
    host,
    ({ authority }) =>
      authority.amend(
        'the revocation of lost hosts',
        (keys) => ({ ...keys, issued: keys.issued.map(revised) }),
        now,
      ),
    note,
  )
}
