/** A server admits a host that presents a join token. */
import type { Admission, JoinRequest } from '../../../protocol/hosts/servers.ts'
import { serverPaths } from '../../../protocol/hosts/servers.ts'
import { CommandError, codeOf } from '../../../src/base/command-error.ts'
import { auditOnServer } from '../../../src/host/files/audit.ts'
import { distribute, storeChange } from '../../../src/host/files/changes.ts'
import type { Host } from '../../../src/host/files/host.ts'
import { dismiss } from '../../../src/host/files/membership.ts'
import { callServer, listOf, trustOfServer } from '../../../src/host/files/requests.ts'
import { issueAgent, otherName, revokeAsLost } from '../../../src/security/servers/agents.ts'
import { withOldServers } from '../../../src/security/servers/generations.ts'
import {
  type JoinToken,
  type JoinTokenRecord,
  parseJoinToken,
  refusalOf,
} from '../../../src/security/servers/join-tokens.ts'
import { admitProxy } from '../../../src/security/servers/proxies.ts'
import type { Server } from '../../../src/security/servers/server.ts'
import { addressText, agentName, proxyName } from '../../../src/security/servers/server.ts'
import { addServer, serverListOf } from '../../../src/security/servers/shared-authority.ts'
import { releaseProblem } from '../../../src/version.ts'

/** @throws CommandError DENIED */
export function checkToken(
  { token: text, server, returning }: JoinRequest,
  records: readonly JoinTokenRecord[],
  now: Date,
): JoinToken {
  const token = parseJoinToken(text)
  const denied = (problem: string) =>
    new CommandError('DENIED', problem, 'Create a new one on a server: meseta join-token create')
  if (!token.ok) throw denied(token.error)
  const refusal = refusalOf(token.value, records, now)
  if (refusal !== undefined) throw denied(refusal)
  if ((server ?? returning) !== undefined && token.value.role !== 'server')
    throw denied('the token admits only agents')
  return token.value
}

/** @throws CommandError DENIED, CONFLICT, NO_LEADER */
export async function admit(
  host: Host,
  request: JoinRequest,
  log: (line: string) => void,
): Promise<Admission> {
  const { name, agent, server: wanted, returning, known } = request
  const tooOld = releaseProblem(name, request.release)
  if (tooOld !== undefined) throw new CommandError('CONFLICT', tooOld, '')
  if (returning !== undefined) return readmit(host, request, returning, log)
  const { generation = 0 } = host.shared
  if (known !== undefined && known.generation > generation)
    throw new CommandError(
      'CONFLICT',
      `a restore has replaced these servers with those at ${known.servers.map(addressText).join(', ')}`,
      'Join with a token from there. If those are gone for good, delete servers.json on this host, and repeat the command.',
    )
  if (agent === 'new') await refuseRunningAgent(host, agentName(name))
  if (wanted?.replace !== undefined) await removeLost(host, wanted.replace, log)
  const { shared, result, credentials } = await storeChange(host, (draft) => {
    // The copy on this server may lack a revocation.
    const token = checkToken(request, draft.join_tokens, host.now())
    const now = host.now()
    // The lost disk has a login of this name, and its agent may still have tasks.
    if (wanted?.replace === name && agent !== 'again') {
      const logins = draft.authority.issued.filter((each) => each.name === agentName(name))
      revokeAsLost(draft, logins, now)
    }
    // The backup lacks the servers that came after it.
    if (known !== undefined && known.generation < generation)
      draft.old_servers = withOldServers(draft.old_servers, known.servers)
    if (agent !== undefined) issueAgent(draft, name, now)
    admitProxy(draft, request, token.id, now)
    return { token, server: wanted && addServer(draft, { name, ...wanted }, now) }
  })
  const { token, server } = result
  const details = `as ${server ? 'a server' : 'an agent'}, with the token ${token.id}`
  log(`admitted ${name} ${details}`)
  await auditOnServer(host, [{ call: 'JOIN_HOST', of: name, details }])
  const others = shared.servers.filter(({ id }) => id !== server?.id)
  // No broker needs to learn of an agent, so it does not wait for servers that are down.
  const own = others.filter(({ id }) => id === host.server?.id)
  for (const problem of await distribute(host, shared, server ? others : own)) log(problem)
  return {
    cluster: shared.cluster,
    list: serverListOf(shared),
    ...(agent !== undefined && { agent_credentials: credentials[agentName(name)] ?? '' }),
    ...(proxyName(name) in credentials && { proxy_credentials: credentials[proxyName(name)] }),
    ...(server && { server: { id: server.id, authority: JSON.stringify(shared) } }),
  }
}

/** Gives the new keys to a server that has the old ones. Only its token counts as proof. */
async function readmit(
  host: Host,
  request: JoinRequest,
  { id, pins }: NonNullable<JoinRequest['returning']>,
  log: (line: string) => void,
): Promise<Admission> {
  let { shared } = host
  // Nothing can be stored until a majority of the servers has come here.
  if (shared.replacement?.pending === undefined)
    ({ shared } = await storeChange(host, (draft) =>
      checkToken(request, draft.join_tokens, host.now()),
    ))
  const token = checkToken(request, shared.join_tokens, host.now())
  const isOfCluster = shared.replacement?.former.some((pin) => pins.includes(pin))
  const isListed = shared.servers.some((each) => each.id === id && each.name === request.name)
  const answer = { cluster: shared.cluster, list: serverListOf(shared) }
  if (!isOfCluster || !isListed) return answer
  log(`gave the new keys to the server ${request.name}, with the token ${token.id}`)
  const details = `for the new keys, with the token ${token.id}`
  await auditOnServer(host, [{ call: 'JOIN_HOST', of: request.name, details }])
  return { ...answer, server: { id, authority: JSON.stringify(shared) } }
}

/** Copies of one machine often have the same host name. */
async function refuseRunningAgent(host: Host, name: string): Promise<void> {
  if (await host.ports.cluster.isRunning(host.connection, name))
    throw new CommandError('CONFLICT', `another host already runs ${name}`, otherName)
}

async function removeLost(host: Host, name: string, log: (line: string) => void): Promise<void> {
  const { servers, removed } = host.shared
  const lost = servers.find((each) => each.name === name)
  if (lost === undefined) {
    // An earlier attempt got this far.
    if (removed.includes(name)) return
    const names = servers.map((each) => each.name).join(', ')
    throw new CommandError('NOT_FOUND', `--replace: there is no server ${name}, only ${names}`)
  }
  if (await isRunning(host, lost))
    throw new CommandError(
      'CONFLICT',
      `--replace: the server ${name} is still running`,
      `Join without --replace, then remove it: meseta server rm ${name} --yes`,
    )
  await dismiss(host, lost, log, { isLost: true })
}

/** A retired host whose join was interrupted answers at that address too, but has no route for the keys. */
async function isRunning(host: Host, server: Server): Promise<boolean> {
  const trust = trustOfServer(host)
  if ((await listOf(host, server, trust)) === undefined) return false
  const refusal = await callServer(host, server, trust, { path: serverPaths.authority }).then(
    () => undefined,
    codeOf,
  )
  return refusal !== 'NOT_FOUND'
}
