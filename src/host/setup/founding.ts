/** Makes a host the first server of a new cluster, or of one that a backup restores. */
import type { Generation } from '../../../protocol/hosts/servers.ts'
import { usage } from '../../base/command-error.ts'
import { checkCluster } from '../../cluster/connection.ts'
import { agrees } from '../../cluster/ids.ts'
import { reservedClusterNames } from '../../security/broker/roles.ts'
import { issueAgent } from '../../security/servers/agents.ts'
import { generationOf, provenTo } from '../../security/servers/generations.ts'
import { restoreShared, waitingLogins } from '../../security/servers/restore.ts'
import { addressText, agentName } from '../../security/servers/server.ts'
import type { Draft } from '../../security/servers/shared-authority.ts'
import {
  addServer,
  certificateOf,
  createShared,
  removeDrafts,
  revise,
  type SharedAuthority,
  serverListOf,
} from '../../security/servers/shared-authority.ts'
import { confirmed } from '../../settings/shared-settings.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { collectNotices } from '../files/generations.ts'
import type { Host, ServerFile } from '../files/host.ts'
import { moveToRetired, retiredError, retirementOf } from '../files/retirement.ts'
import { checkAddress, ownAddress } from './addresses.ts'
import { dirFlag, stopDaemon } from './launch.ts'
import { checkHost, checkServerNeeds, nameOf, refuseChanges, saveHost } from './setup.ts'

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

/** @param saved the authority of a lost cluster, which then also replaces a server of it on this host */
export async function found(
  host: Host,
  given: Founding,
  terminal: Terminal,
  saved?: SharedAuthority,
): Promise<void> {
  const { server: former } = host
  const options = former === undefined ? given : inPlaceOf(former, host, given)
  const { cluster, port, agent } = options
  const retirement = retirementOf(host)
  if (retirement !== undefined && saved === undefined && !options.yes)
    throw retiredError(retirement)
  if (options.peers !== '') throw usage('--peers: is for a host that already is a server')
  checkCluster(cluster)
  if (reservedClusterNames.includes(cluster))
    throw usage(`--cluster: ${cluster} is reserved for the subjects of answers`)
  const name = nameOf(host, options.name)
  const address = checkAddress(options.address || ownAddress(host.ports.machine))
  checkHost(host, saved && host.ports.certificates.pinOf(certificateOf(saved)), options)
  if (former !== undefined) {
    confirmed(options, `the backup replaces the data of ${name}, and all other servers retire`)
    terminal.note(`stopping the server ${name}; the new one keeps its port and its agent ...`)
    await stopDaemon(host)
  }
  await checkServerNeeds(host, options)
  const met = saved && (await meetOldServers(host, saved, options, terminal))
  removeDrafts(host.directory, host.ports.files)
  const now = host.now()
  const first = saved
    ? restoreShared(saved, host.directory, now, met, host.ports)
    : createShared(cluster, host.directory, now, host.ports)
  const addHost = (draft: Draft) => {
    if (agent) issueAgent(draft, name, now)
    return addServer(draft, { name, address, port }, now)
  }
  const { shared, result, credentials } = revise(first, host.directory, addHost, host.ports)
  const admission = {
    cluster: shared.cluster,
    list: serverListOf(shared),
    ...(agent && { agent_credentials: credentials[agentName(name)] ?? '' }),
    server: { id: result.id, authority: JSON.stringify(shared) },
  }
  if (former !== undefined) moveToRetired(host)
  saveHost(host, { name, certificate: certificateOf(shared) }, admission, 'founding')
}

function inPlaceOf(former: ServerFile, host: Host, given: Founding): Founding {
  refuseChanges(former, { name: given.name, address: '' })
  const { name, address, port } = former
  return { ...given, name, address: given.address || address, port, agent: !!host.file?.agent }
}

/** @throws CommandError USAGE if the restore would retire live servers, and the user does not confirm that */
async function meetOldServers(
  host: Host,
  saved: SharedAuthority,
  { yes }: Founding,
  { note, ask }: Terminal,
): Promise<Generation[]> {
  const met = provenTo(
    saved,
    await collectNotices(host, [...saved.servers, ...(saved.old_servers ?? [])]),
    host.ports,
  )
  const [latest] = met
  if (latest === undefined || generationOf(latest.list) < generationOf(saved)) return met
  const consequence =
    'at least one server of this cluster answers, or a retired one that knows them. ' +
    `The restore retires all of them for good, also those that are off: ${latest.list.servers.map(addressText).join(', ')}. ` +
    'The cluster then goes back to the time of the backup'
  const next = 'Nothing was changed. To rehearse a restore, use a host that can never reach them.'
  if (yes) note(`warning: ${consequence}.`)
  else if (ask === undefined) throw usage(`--yes: is required, because ${consequence}`, next)
  else if (!(await agrees(ask, `warning: ${consequence}.\nRetire them?`)))
    throw usage('not confirmed', next)
  return met
}

export function afterRestore(host: Host, { servers }: SharedAuthority): string {
  const logins =
    waitingLogins(host.authority!).length > 0
      ? `Logins and HTTP tokens are refused until you confirm them, also those of proxies and frameworks: meseta security confirm${dirFlag(host)}`
      : 'Agents that were revoked after the backup work again. Revoke them again; "meseta security ls" lists them.'
  return `
After this restore:
- Old agents return by themselves if a server has the address of an old one. Otherwise run the line for agents on each. They keep their tasks.
- Name the hosts that are lost, to end their agents and logins: meseta host lost HOST... --yes${dirFlag(host)}
- When new agents have joined, restore the data of the lost ones: meseta backup restore-data FILE
- ${logins}
- A backup has no settings of hosts. On a new host, give options such as --preemption and [backup.schedule] again, or copy the old config.toml.
- The old servers (${servers.map(({ name }) => name).join(', ')}) retire when this one reaches them. Then they can join again.`
}

/** Whether a restore of this backup has made the host's server. It may have been interrupted. */
export function isRestoredFrom(host: Host, saved: SharedAuthority): boolean {
  return host.hasKeys && saved.servers.every(({ id }) => host.shared.removed.includes(id))
}
