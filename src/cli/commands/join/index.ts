/** `meseta join`: adds this host to a cluster. */

import { readFileSync } from 'node:fs'
import { preemptionFlags } from '../../../../protocol/preemption.ts'
import {
  type Admission,
  isLater,
  type JoinRequest,
  serverPaths,
} from '../../../../protocol/servers.ts'
import { lastingInPlaceOf } from '../../../adapters/system/own-addresses.ts'
import { CommandError, codeOf, usage } from '../../../base/command-error.ts'
import { Host } from '../../../host/daemon/host.ts'
import { requireOriginal } from '../../../host/daemon/identity.ts'
import { noteEvenCount } from '../../../host/daemon/membership.ts'
import { asksForProxy, checkProxy, saveProxy } from '../../../host/daemon/proxy.ts'
import { callServer, listOf, meetServer } from '../../../host/daemon/requests.ts'
import { retireIfReplaced } from '../../../host/daemon/retired-server.ts'
import { retirementOf } from '../../../host/daemon/retirement.ts'
import { checkAddress, parseServers } from '../../../host/setup/addresses.ts'
import { launch, launchSettings, stopLine } from '../../../host/setup/launch.ts'
import { requireAnnounced } from '../../../host/setup/obstacles.ts'
import {
  checkHost,
  checkReachable,
  checkServerNeeds,
  nameOf,
  ofAnotherCluster,
  refuseChanges,
  saveHost,
  savePreemption,
  setupSettings,
} from '../../../host/setup/setup.ts'
import { decodeText } from '../../../input/file-text.ts'
import { joinTokenPrefix, parseJoinToken, pinOf } from '../../../security/servers/join-tokens.ts'
import { pinsOf } from '../../../security/servers/replacement.ts'
import { type Address, defaultPort, placesOf } from '../../../security/servers/server.ts'
import { parseShared } from '../../../security/servers/shared-authority.ts'
import * as option from '../../../settings/option.ts'
import type { Sources, Values } from '../../../settings/settings.ts'
import { yesSetting } from '../../../settings/shared-settings.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { version as release } from '../../../version.ts'
import { command } from '../../options/command.ts'
import { joinWithCredentials } from './credentials.ts'

const wholeLine = 'Copy the whole line that "meseta init" or "meseta join-token create" printed.'

const own = {
  ...setupSettings,
  replace: option.text('a lost server to remove first', 'NAME'),
  dir: option.text(
    'directory for the files (default: /var/lib/meseta or ~/.local/state/meseta; for a login, /etc/meseta or ~/.config/meseta)',
    'DIR',
  ),
  ...launchSettings,
}
type Joining = Values<typeof own & typeof yesSetting>

export const joinCommand = command({
  name: 'join',
  operands: '<token> [servers]',
  summary: 'Add this host to a cluster, as a server or as an agent.',
  about:
    '"meseta init" and "meseta join-token create" print the whole command. The token decides what the host becomes. Any one ' +
    'of the servers, which are separated by commas, is enough. The host then runs as the service meseta, or without systemd as ' +
    '"meseta daemon" in the background. "-" reads the token from standard input.\n\n' +
    'With a token from "meseta security issue --join", it starts nothing, and only writes the credentials and a ' +
    'configuration file: as root in /etc/meseta, otherwise in ~/.config/meseta. Other settings in that file stay.',
  examples: [
    ['meseta join meseta2.agent.Wv3k... 10.0.0.1', 'as an agent'],
    ['meseta join meseta2.agent.Wv3k... 10.0.0.1 --proxy', 'with a proxy on port 80'],
    ['meseta join meseta2.server.Wv3k... 10.0.0.1 --replace host2', 'in place of a lost server'],
    ['meseta security issue operator ann --join | ssh laptop meseta join -', 'only a login'],
  ],
  shared: yesSetting,
  own,
  async run({ options, operands: [given = '', servers = ''], terminal, sources }) {
    const text = (given === '-' ? readInput() : given).trim()
    const isLogin = servers === '' ? !text.startsWith(joinTokenPrefix) : text.startsWith('meseta1.')
    if (isLogin) return joinWithCredentials(text, options.dir, terminal)
    const host = new Host(options.dir, terminal.env)
    const wasServer = host.server !== undefined
    requireOriginal(host)
    await checkProxy(host, options)
    await enrol(host, text, servers, options, sources, terminal)
    saveProxy(host, options)
    savePreemption(host, options, wasServer, terminal)
    await launch(host, options, terminal, async () => {
      const { file, server } = host
      const role = server === undefined ? 'an agent' : 'a server'
      terminal.out(`${file?.name} has joined the cluster ${file?.cluster} as ${role}.\n`)
      if (server === undefined) return
      const { servers, replacement } = host.shared
      if (replacement?.pending === undefined) noteEvenCount(servers.length, terminal)
      else terminal.note('Too few servers have the new keys yet. Go on with the next one.')
    })
  },
})

function readInput(): string {
  const text = decodeText(readFileSync(0))
  if (!text.ok) throw usage(`standard input: ${text.error}`)
  return text.value
}

/** A change of members may come first. */
const admissionTimeoutMs = 180_000

/** Gets the host's logins from a server, and saves them. */
async function enrol(
  host: Host,
  text: string,
  servers: string,
  given: Joining,
  sources: Sources,
  { note }: Terminal,
): Promise<void> {
  const token = parseJoinToken(text)
  if (!token.ok) throw usage(token.error, wholeLine)
  const { role, pin } = token.value
  const addresses = parseServers(servers, wholeLine)
  if (addresses.length === 0) throw usage('the address of a server is missing', wholeLine)
  const name = nameOf(host, given.name)
  if (role === 'agent' && (!given.agent || given.replace !== '' || given.address !== ''))
    throw usage('--address, --no-agent and --replace need the token of a server')
  if (role === 'agent' && preemptionFlags(given).length > 0)
    throw usage('--preemption and its grace periods need the token of a server')
  await retireIfReplaced(host, addresses)
  const options = role === 'server' ? withFormerSettings(host, given, sources) : given
  if (role === 'server' && options.yes && host.server && pinsOf(host.shared)[0] !== pin)
    return fetchNewKeys(host, text, await meetAny(addresses, pin))
  checkHost(host, pin, options)
  const { file, server: present } = host
  if (present !== undefined) {
    refuseChanges(present, {
      ...options,
      address: options.address && checkAddress(options.address),
    })
    await refuseRemoved(host, addresses, pin)
  }
  // The command is repeated. With an agent's token, a server gets a new login for its agent.
  if (present !== undefined && role === 'server') return
  if (role === 'server') await checkServerNeeds(host, options)

  const { server, ca, localAddress } = await meetAny(addresses, pin)
  if (given.start) await requireAnnounced(server, ca)
  const address =
    role === 'server' ? checkAddress(options.address || lastingInPlaceOf(localAddress)) : undefined
  if (address !== undefined) checkReachable(address, server.address)
  const { port, replace } = options
  // A server issues the login of its proxy itself.
  const asked = asksForProxy(options)
  const needsProxy = role === 'agent' && present === undefined && (asked ?? file?.proxy)
  const list = file && pinOf(file.certificate) === pin ? host.list : undefined
  const body: JoinRequest = {
    token: text,
    name,
    release,
    ...(list && { known: { generation: list.generation ?? 0, servers: placesOf(list.servers) } }),
    ...(options.agent && { agent: file?.agent && file.name === name ? 'again' : 'new' }),
    ...(needsProxy && { proxy: asked ? 'asked' : 'kept' }),
    ...(address !== undefined && { server: { address, port, ...(replace !== '' && { replace }) } }),
  }
  const admission = await askToJoin({ server, ca }, body)
  const lacksLogin = needsProxy && admission.proxy_credentials === undefined
  if (lacksLogin && asked)
    throw new CommandError(
      'CONFLICT',
      '--proxy: the server runs an older release',
      'Upgrade the servers first.',
    )
  if (lacksLogin)
    note(
      'This token admits no proxies, so the proxy keeps its login. After a restore or new keys, join again with the line from: meseta join-token create agent --proxy',
    )
  saveHost(host, { name, certificate: ca }, admission, 'joining')
}

/** The printed line has no options, so a retired server keeps those that are not given. */
function withFormerSettings(host: Host, given: Joining, { flags }: Sources): Joining {
  const { server } = retirementOf(host) ?? {}
  if (server === undefined) return given
  return {
    ...given,
    ...(given.port === defaultPort && !flags.has('--port') && { port: server.port }),
    ...(host.file?.agent === false && !flags.has('--agent') && { agent: false }),
  }
}

interface Met {
  readonly server: Address
  readonly ca: string
}

function askToJoin({ server, ca }: Met, body: JoinRequest): Promise<Admission> {
  const call = { method: 'POST', path: serverPaths.join, body } as const
  return callServer<Admission>(server, { ca }, { ...call, timeoutMs: admissionTimeoutMs })
}

/** For a server whose cluster has replaced its keys. It keeps its id and its replicas. */
async function fetchNewKeys(host: Host, token: string, met: Met): Promise<void> {
  const { id, name } = host.requireServer()
  const returning = { id, pins: pinsOf(host.shared) }
  const { server } = await askToJoin(met, { token, name, release, returning })
  if (server === undefined) throw ofAnotherCluster(host)
  host.saveNext(parseShared(server.authority))
}

/** A server does not learn of its removal if it is off until all others that it knows are gone. */
async function refuseRemoved(host: Host, servers: readonly Address[], pin: string): Promise<void> {
  const { id, name } = host.requireServer()
  const met = await meetAny(servers, pin).catch(() => undefined)
  const list = met && (await listOf(met.server, { ca: met.ca }))
  if (!list || isLater(host.shared, list) || list.servers.some((each) => each.id === id)) return
  throw new CommandError(
    'CONFLICT',
    `the server ${name} was removed from the cluster, and this host still has its files`,
    `Stop it with "${stopLine(host)}", delete ${host.path('server')}, and repeat the command.`,
  )
}

/** The first server that answers and belongs to the token's cluster. */
async function meetAny(servers: readonly Address[], pin: string) {
  try {
    return await Promise.any(
      servers.map(async (server) => ({ server, ...(await meetServer(server, pin)) })),
    )
  } catch (error) {
    const { errors } = error as AggregateError
    throw errors.find((each) => codeOf(each) === 'DENIED') ?? errors[0]
  }
}
