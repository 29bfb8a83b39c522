/** Ends what a cluster still grants to hosts that are lost: their agents and their logins. */

import { keyEnd } from '../../../protocol/hosts/servers.ts'
import { loginKeyAnnotation, type NodeInfo } from '../../../protocol/node.ts'
import { type AgentHealth, MarkAgentGone } from '../../../protocol/operator/index.ts'
import { CommandError } from '../../base/command-error.ts'
import { agentsOf, idOf } from '../../cluster/agents.ts'
import { type ClusterClient, withCluster } from '../../cluster/connection.ts'
import { ignoreCodes } from '../../cluster/refusals.ts'
import { readAgents } from '../../health/facts.ts'
import { parsePid } from '../../runtime/pid.ts'
import { type Issued, keyEndsOf } from '../../security/broker/accounts.ts'
import { revokeAsLost } from '../../security/servers/agents.ts'
import { agentName, proxyName } from '../../security/servers/server.ts'
import { agentLoginFile } from '../../security/servers/shared-authority.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { changeShared } from '../files/changes.ts'
import { dirFlag, type Host } from '../files/host.ts'
import { lostVolumesAdvice, volumesOnAgents } from './lost-volumes.ts'

interface Agent extends Pick<AgentHealth, 'id' | 'hostname' | 'since'> {
  readonly state?: AgentHealth['state']
  /** Also the name of its login. It differs from the host name after "join --name". */
  readonly node?: string | undefined
}

export interface Known {
  readonly connected: readonly Agent[]
  readonly absent: readonly Agent[]
  /** The keys of the nodes that answer, by their names. */
  readonly running?: ReadonlyMap<string, string>
  readonly issued: readonly Issued[]
  readonly servers: ReadonlyArray<{ readonly name: string; readonly hasAgent: boolean }>
  /** The ids of former servers, which begin with their names. Their own logins have ended. */
  readonly removed: readonly string[]
  /** When the cluster was last restored; 0 if it never was. */
  readonly restoredMs: number
}

interface Remains {
  readonly agents: readonly Agent[]
  /** Also those that are revoked already, if their host does not know yet that it is lost. */
  readonly logins: readonly Issued[]
}

/** What belongs to the host that has a name now, and must not end with an earlier one. */
interface Successor {
  /** Its first login. Undefined if the servers list none. */
  readonly login?: Issued | undefined
  /** Its agent, if that is absent too. */
  readonly agent?: Agent | undefined
}

/**
 * Checks all names before it changes anything.
 * @param confirm gets the lines that list the volumes, and throws to change nothing
 */
export async function dismissLostHosts(
  host: Host,
  names: readonly string[],
  { out, note }: Terminal,
  confirm: (volumes: readonly string[]) => void,
): Promise<void> {
  await withCluster(host.connection, async (client) => {
    const known = await readKnown(host, client, names)
    const all = names.map((name) => ({ name, ...remainsOf(name, known) }))
    const ids = all.flatMap(({ agents }) => agents.map(({ id }) => id))
    const volumes = await volumesOnAgents(client, ids, note)
    confirm(volumes.map(({ text }) => text))
    const ending = all.flatMap(({ logins }) => logins)
    if (ending.length > 0)
      await changeShared(host, (draft) => revokeAsLost(draft, ending, host.now()), note)
    for (const { name, agents, logins } of all) {
      for (const { id: value } of agents)
        await client.master(MarkAgentGone, { mark_agent_gone: { agent_id: { value } } })
      const revoked = [...new Set(logins.filter(isValid).map((each) => each.name))].join(' and ')
      const agent = agents.length > 0 ? 'its agent is gone' : 'no agent of this name is missing'
      out(`${name}: ${agent}; revoked ${revoked || 'no login'}\n`)
      for (const { text } of volumes.filter((each) => agents.some(({ id }) => id === each.agent)))
        out(`${name}: gave up the volume ${text}\n`)
      if (serverNamed(name, known))
        note(
          `The present server ${name} keeps its logins. If that server is lost: meseta server rm ${labelOf(name)} --yes${dirFlag(host)}`,
        )
      else if (successorOf(name, known))
        note(`That was an earlier ${name}. The present one keeps its tasks and its logins.`)
      if (agents.length > 0 && loginsOf('agent', name, known).length === 0)
        note(
          `If ${name} joined with --name, its logins still work. Repeat the command with only that name. "meseta security ls" shows it, after "agent-".`,
        )
    }
    if (volumes.length > 0) note(lostVolumesAdvice)
    const others = known.absent.filter((each) => !all.some(({ agents }) => agents.includes(each)))
    for (const { id, hostname, state } of others)
      note(`The agent ${id} on ${hostname ?? 'an unknown host'} is still ${state}.`)
  })
}

async function readKnown(
  host: Host,
  client: ClusterClient,
  names: readonly string[],
): Promise<Known> {
  const away = (await readAgents(client.master)).agents.filter(
    ({ state }) => state !== 'active' && state !== 'deactivated',
  )
  const registered = (await agentsOf(client)).map((agent) => ({
    id: idOf(agent),
    hostname: agent.agent_info.hostname,
    node: agent.pid && parsePid(agent.pid).node,
  }))
  const connected = registered.filter(({ id }) => !away.some((each) => each.id === id))
  const nodes = names.flatMap((name) => [
    ...connected.filter(isOf(name)).flatMap(({ node }) => node ?? []),
    proxyName(labelOf(name)),
  ])
  const running = new Map<string, string>()
  const ask = async (node: string) => {
    const info = await client.request(client.subjects.nodeActors(node), { actors_max: 10 })
    const keys = (info as NodeInfo).actors.map((each) => each.annotations?.[loginKeyAnnotation])
    const key = keys.find(Boolean)
    if (key !== undefined) running.set(node, key)
  }
  await Promise.all(nodes.map((node) => ask(node).catch(ignoreCodes('NO_RESPONDERS', 'TIMEOUT'))))
  const { servers, removed, files, generation: restoredMs = 0 } = host.shared
  return {
    connected,
    absent: away.map((each) => ({ ...registered.find(({ id }) => id === each.id), ...each })),
    running,
    issued: host.authority?.issued ?? [],
    servers: servers.map((each) => ({ name: each.name, hasAgent: agentLoginFile(each) in files })),
    removed,
    restoredMs,
  }
}

/**
 * What is left of a lost host. If a new host has taken its name, that one keeps its agent and its logins.
 * @throws CommandError NOT_FOUND, or CONFLICT if the host is not lost
 */
export function remainsOf(name: string, known: Known): Remains {
  const successor = successorOf(name, known)
  const agents = known.absent.filter(isOf(name)).filter((each) => each !== successor?.agent)
  const { issued } = known
  const before = successor?.login ? issued.slice(0, issued.indexOf(successor.login)) : issued
  const proxy = successor && proxyInUse(name, known)
  const earlier = (['agent', 'proxy'] as const)
    .flatMap((role) => loginsOf(role, name, { issued: before }))
    .filter((each) => each !== proxy)
  const wasServer = known.removed.some((id) => [id, id.replace(/-\d+$/, '')].includes(name))
  if (agents.length + earlier.length === 0) {
    const server = serverNamed(name, known)
    if (server !== undefined && !wasServer)
      throw new CommandError(
        'CONFLICT',
        `${name} is a server`,
        `If it is lost, first run: meseta server rm ${server.name} --yes`,
      )
    const isAfterRestore = known.restoredMs > 0 && successor?.login && isNew(successor.login, known)
    if (successor !== undefined && !wasServer && !isAfterRestore) throw notLost(name, known)
    if (successor === undefined && !wasServer)
      throw new CommandError(
        'NOT_FOUND',
        `the cluster knows no host ${name}`,
        '"meseta status" names the missing agents, and "meseta security ls" lists the logins.',
      )
  }
  const isOpen = (login: Issued) => (login.role === 'agent' ? !login.lost : isValid(login))
  return { agents, logins: earlier.filter(isOpen) }
}

/** Undefined if the name means only hosts that are lost. @throws CommandError CONFLICT */
function successorOf(name: string, known: Known): Successor | undefined {
  const logins = loginsOf('agent', name, known)
  const latest = logins.findLast(isValid)
  const absent = known.absent.filter(isOf(name))
  const connected = known.connected.filter(isOf(name))
  const present = connected.find(({ node }) => node === agentName(labelOf(name))) ?? connected[0]
  if (present !== undefined) {
    const key = known.running?.get(present.node ?? '')
    const login = key === undefined ? latest : logins.find(hasKey(key))
    // The old host has returned, or the present one has failed to save its latest login.
    if (login !== undefined && login !== latest) throw notLost(name, known)
    const isProven = key !== undefined || absent.length > 0 || known.restoredMs > 0
    if (!isProven && !serverNamed(name, known)) throw notLost(name, known)
    return { login }
  }
  // A host that has joined since the others went missing may not have started its agent yet.
  const missingMs = Math.max(...absent.map(missingSinceMs))
  const joined = logins.find(
    (each) => isValid(each) && !each.replaces && Date.parse(each.issued) > missingMs,
  )
  if (absent.length > 0 && joined !== undefined) return { login: joined }
  const hasRejoined = latest && isNew(latest, known) && logins.flatMap(keyEndsOf).length > 1
  if (absent.length > 1 && hasRejoined) {
    const agent = absent.reduce((a, b) => (missingSinceMs(b) > missingSinceMs(a) ? b : a))
    return { login: latest, agent }
  }
  const server = serverNamed(name, known)
  return server && { login: server.hasAgent ? latest : undefined }
}

/** A host keeps the login of its proxy when it joins again, so that one may be older than its agent's. */
function proxyInUse(name: string, known: Known): Issued | undefined {
  const node = proxyName(labelOf(name))
  const logins = loginsOf('proxy', name, known).filter(isValid)
  const key = known.running?.get(node)
  if (serverNamed(name, known)) return logins.findLast((each) => isNew(each, known))
  return key === undefined ? undefined : logins.find(hasKey(key))
}

function notLost(name: string, { absent }: Known): CommandError {
  const [other] = absent.filter(isOf(name))
  return new CommandError(
    'CONFLICT',
    `${name} is not lost: its agent is connected`,
    other
      ? `Another agent of this name is ${other.state}. To give that one up: meseta agent gone ${other.id} --yes`
      : 'If it has just failed, repeat the command in half a minute. To take it out of the cluster, run "meseta host leave" there.',
  )
}

function loginsOf(role: 'agent' | 'proxy', name: string, { issued }: Pick<Known, 'issued'>) {
  const nameOf = role === 'agent' ? agentName : proxyName
  return issued.filter((each) => each.role === role && each.name === nameOf(labelOf(name)))
}

const labelOf = (hostname = '') => hostname.split('.')[0] ?? ''
const serverNamed = (name: string, { servers }: Known) =>
  servers.find((each) => each.name === labelOf(name))
const isOf =
  (name: string) =>
  ({ hostname, node }: Agent) =>
    hostname === name || labelOf(hostname) === name || node === agentName(labelOf(name))
const hasKey = (key: string) => (login: Issued) => keyEndsOf(login).includes(keyEnd(key))
const isValid = ({ revoked }: Issued) => revoked === undefined
const isNew = ({ issued }: Issued, { restoredMs }: Known) => Date.parse(issued) >= restoredMs
/** An agent that is only disconnected went missing last. */
const missingSinceMs = ({ since = Number.POSITIVE_INFINITY }: Agent) => since * 1000
