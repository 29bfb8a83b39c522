/** Makes a host the first server of a new cluster, or of one that a backup restores. */
import { setTimeout as pause } from 'node:timers/promises'
import type { Generation } from '../../../protocol/servers.ts'
import { CommandError, usage } from '../../base/command-error.ts'
import { checkCluster } from '../../cluster/connection.ts'
import { Authority } from '../../security/broker/authority.ts'
import { reservedClusterNames } from '../../security/broker/roles.ts'
import { generationOf, provenTo } from '../../security/servers/generations.ts'
import { pinOf } from '../../security/servers/join-tokens.ts'
import { restoreShared, waitingLogins } from '../../security/servers/restore.ts'
import { addressText, agentName } from '../../security/servers/server.ts'
import {
  addServer,
  certificateOf,
  createShared,
  revise,
  type SharedAuthority,
  serverListOf,
} from '../../security/servers/shared-authority.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { checkAddress, ownAddress } from './addresses.ts'
import { issueAgent } from './admission.ts'
import { collectNotices } from './generations.ts'
import type { Host } from './host.ts'
import { dirFlag, stopLine } from './launch.ts'
import { retiredError, retirementOf } from './retirement.ts'
import { checkHost, checkServerNeeds, nameOf, saveHost } from './setup.ts'

export interface Founding {
  readonly cluster: string
  readonly name: string
  readonly address: string
  readonly peers: string
  readonly port: number
  readonly agent: boolean
  readonly start: boolean
  readonly yes: boolean
}

/** @param saved the authority of a lost cluster */
export async function found(
  host: Host,
  options: Founding,
  terminal: Terminal,
  saved?: SharedAuthority,
): Promise<void> {
  const { cluster, port, agent } = options
  const retirement = retirementOf(host)
  if (retirement !== undefined && saved === undefined && !options.yes)
    throw retiredError(retirement)
  if (options.peers !== '') throw usage('--peers: is for a host that already is a server')
  checkCluster(cluster)
  if (reservedClusterNames.includes(cluster))
    throw usage(`--cluster: ${cluster} is reserved for the subjects of answers`)
  const name = nameOf(host, options.name)
  const address = checkAddress(options.address || ownAddress())
  checkHost(host, saved && pinOf(certificateOf(saved)), options)
  await checkServerNeeds(host, options)
  const met = saved && (await meetOldServers(saved, options, terminal))
  const now = new Date()
  const first = saved
    ? restoreShared(saved, host.directory, now, met)
    : createShared(cluster, host.directory, now)
  const { shared, result, credentials } = revise(first, host.directory, (draft) => {
    if (agent) issueAgent(draft, name, now)
    return addServer(draft, { name, address, port }, now)
  })
  const admission = {
    cluster: shared.cluster,
    list: serverListOf(shared),
    ...(agent && { agent_credentials: credentials[agentName(name)] ?? '' }),
    server: { id: result.id, authority: JSON.stringify(shared) },
  }
  saveHost(host, { name, certificate: certificateOf(shared) }, admission, 'founding')
}

/** Time to interrupt a restore that would retire running servers. */
const warningMs = 10_000

async function meetOldServers(
  saved: SharedAuthority,
  { yes }: Founding,
  { note }: Terminal,
): Promise<Generation[]> {
  const met = provenTo(
    saved,
    await collectNotices([...saved.servers, ...(saved.old_servers ?? [])]),
  )
  const [latest] = met
  if (latest === undefined || yes || generationOf(latest.list) < generationOf(saved)) return met
  note(
    `warning: at least one server of this cluster answers, or a retired one that knows them. The restore retires all of them for good, also those that are off: ${latest.list.servers.map(addressText).join(', ')}. ` +
      `If this is only a test, press Ctrl-C within ${warningMs / 1000} s, and use a host that cannot reach them.`,
  )
  await pause(warningMs)
  return met
}

export function afterRestore(host: Host, { servers }: SharedAuthority): string {
  const logins =
    waitingLogins(Authority.open(host.keys)!).length > 0
      ? `Logins and HTTP tokens are refused until you confirm them, also those of proxies and frameworks: meseta security confirm${dirFlag(host)}`
      : 'Agents that were revoked after the backup work again. Revoke them again; "meseta security ls" lists them.'
  return `
After this restore:
- Run the line for agents on each old agent, unless a new server has the address of an old one. They keep their tasks.
- ${logins}
- A backup has no settings of hosts. Give options such as --preemption again, or copy the old config.toml.
- The old servers (${servers.map(({ name }) => name).join(', ')}) retire when this one reaches them. Then they can join again. Keep those of release 0.3.0 or earlier from starting.`
}

/** Only the server that an interrupted restore has made may go on with it. */
export function refuseOldServer(host: Host, saved: SharedAuthority): void {
  if (saved.servers.every(({ id }) => host.shared.removed.includes(id))) return
  throw new CommandError(
    'CONFLICT',
    '--from-backup: this host already is a server, and a restore needs a new one',
    `Stop it with "${stopLine(host)}", and move ${host.path('server')} away.`,
  )
}
