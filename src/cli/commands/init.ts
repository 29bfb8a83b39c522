/** `meseta init`: makes this host the first server of a secure cluster. */
import { setTimeout as pause } from 'node:timers/promises'
import Type from 'typebox'
import { preemptionFlags } from '../../../protocol/preemption.ts'
import { authorityVariable, type Generation } from '../../../protocol/servers.ts'
import { defaultCluster } from '../../../protocol/subjects.ts'
import { authorityIn, openBackup, restoreBackup } from '../../backup/index.ts'
import { CommandError, usage } from '../../base/command-error.ts'
import { checkCluster } from '../../cluster/connection.ts'
import { checkAddress, ownAddress, parseServers } from '../../host/daemon/addresses.ts'
import { issueAgent } from '../../host/daemon/admission.ts'
import { collectNotices } from '../../host/daemon/generations.ts'
import { Host, hostDirectorySetting } from '../../host/daemon/host.ts'
import { requireOriginal } from '../../host/daemon/identity.ts'
import { createJoinLines, defaultLifeMs } from '../../host/daemon/join-lines.ts'
import { commandOn, dirFlag, launch, launchSettings, stopLine } from '../../host/daemon/launch.ts'
import {
  addressProblem,
  changeAddress,
  isAddressListed,
  silentPeers,
} from '../../host/daemon/new-address.ts'
import { checkProxy, saveProxy } from '../../host/daemon/proxy.ts'
import { finishRestore } from '../../host/daemon/restore.ts'
import { retiredError, retirementOf } from '../../host/daemon/retirement.ts'
import {
  checkHost,
  checkServerNeeds,
  nameOf,
  refuseChanges,
  saveHost,
  savePreemption,
  setupSettings,
} from '../../host/daemon/setup.ts'
import { webAddress } from '../../host/daemon/web-address.ts'
import { Authority } from '../../security/broker/authority.ts'
import { reservedClusterNames } from '../../security/broker/roles.ts'
import { generationOf, provenTo } from '../../security/servers/generations.ts'
import { hostRoles, pinOf } from '../../security/servers/join-tokens.ts'
import { restoreShared, waitingLogins } from '../../security/servers/restore.ts'
import { addressText, agentName } from '../../security/servers/server.ts'
import {
  addServer,
  certificateOf,
  createShared,
  parseShared,
  revise,
  type SharedAuthority,
  serverListOf,
} from '../../security/servers/shared-authority.ts'
import { connectionSettings, yesSetting } from '../../settings/shared-settings.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { command } from '../options/command.ts'

export const initCommand = command({
  name: 'init',
  summary: 'Make this host the first server of a new, secure cluster.',
  about:
    'Creates the authority, and starts a broker, a master, a scheduler, a gateway and an agent as the service meseta. ' +
    'Prints the commands with which further hosts join. Without systemd, it starts "meseta daemon" in the background. ' +
    'On a host that already is a server, it makes sure that it runs, and prints new commands. There, --address gives the server a new address.',
  examples: [
    ['meseta init', 'a server that also runs tasks'],
    ['meseta init --no-agent --address 10.0.0.1', 'only a server, at this address'],
    ['meseta init --address 10.0.1.2 --peers 10.0.1.1', 'on a server, when all have new addresses'],
    ['meseta init --proxy', 'also with a proxy on port 80'],
    ['meseta init --from-backup FILE --passphrase-file P', 'after the loss of most servers'],
  ],
  shared: { cluster: connectionSettings.cluster, ...yesSetting },
  own: {
    ...setupSettings,
    peers: Type.String({
      description:
        'new addresses of other servers, separated by commas, if most have changed theirs',
      default: '',
      placeholder: 'ADDRESSES',
    }),
    from_backup: Type.String({
      description: 'restore a lost cluster, with its keys, from this file of "meseta backup save"',
      default: '',
      placeholder: 'FILE',
    }),
    passphrase_file: Type.String({
      description: 'file with the passphrase of that backup',
      default: '',
      placeholder: 'FILE',
    }),
    ...hostDirectorySetting,
    ...launchSettings,
  },
  async run({ options, terminal }) {
    const host = new Host(options.dir, terminal.env)
    const { server } = host
    requireOriginal(host)
    await checkProxy(host, options)
    const { from_backup: file, passphrase_file } = options
    if (file !== '' && !options.start) throw usage('--from-backup: needs a running server')
    const backup = file === '' ? undefined : openBackup(file, passphrase_file)
    const keys = backup && authorityIn(backup)?.get(authorityVariable)
    const saved = keys && parseShared(new TextDecoder().decode(keys))
    if (server === undefined) {
      const retirement = retirementOf(host)
      if (retirement !== undefined && saved === undefined && !options.yes)
        throw retiredError(retirement)
      if (options.peers !== '') throw usage('--peers: is for a host that already is a server')
      await found(
        host,
        { ...options, cluster: backup?.cluster ?? options.cluster },
        terminal,
        saved,
      )
    } else {
      if (saved !== undefined) refuseOldServer(host, saved)
      refuseChanges(server, { name: options.name, address: '' })
      const address = options.address === '' ? server.address : checkAddress(options.address)
      const peers = parseServers(
        options.peers,
        'Give the new addresses of other servers.',
        server.port,
      )
      const isMoved = address !== server.address || peers.length > 0
      if (isMoved) await changeAddress(host, { address, peers, yes: options.yes })
      for (const peer of await silentPeers(host, peers))
        terminal.note(
          `No server answers at ${addressText(peer)} yet. If it has another port, repeat this with --peers HOST:PORT.`,
        )
      const stay = isMoved || preemptionFlags(options).length > 0 ? 'other settings' : 'settings'
      terminal.note(`This host already is the server ${server.name}. Its ${stay} stay.`)
    }
    saveProxy(host, options)
    savePreemption(host, options, server !== undefined, terminal)
    await launch(host, options, terminal, async () => {
      const unstored = !isAddressListed(host) && (await addressProblem(host))
      if (unstored)
        return terminal.out(
          `Not finished: ${unstored.cause}.\n${unstored.next}\nThe servers then finish by themselves.\n`,
        )
      if (backup !== undefined) {
        await restoreBackup(host.connection, backup, terminal, { skipAbsent: true })
        await finishRestore(host, backup, terminal.note)
      }
      await announce(host, terminal)
      if (saved !== undefined) terminal.note(afterRestore(host, saved))
      else if (server !== undefined && server.address !== host.server?.address)
        terminal.note(
          '\nRun the line for agents on each agent that knows no present address of a server. It keeps its tasks.',
        )
    })
  },
})

interface Founding {
  readonly cluster: string
  readonly name: string
  readonly address: string
  readonly port: number
  readonly agent: boolean
  readonly start: boolean
  readonly yes: boolean
}

/** @param saved the authority of a lost cluster */
async function found(
  host: Host,
  options: Founding,
  terminal: Terminal,
  saved?: SharedAuthority,
): Promise<void> {
  const { cluster, port, agent } = options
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

function afterRestore(host: Host, { servers }: SharedAuthority): string {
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
function refuseOldServer(host: Host, saved: SharedAuthority): void {
  if (saved.servers.every(({ id }) => host.shared.removed.includes(id))) return
  throw new CommandError(
    'CONFLICT',
    '--from-backup: this host already is a server, and a restore needs a new one',
    `Stop it with "${stopLine(host)}", and move ${host.path('server')} away.`,
  )
}

async function announce(host: Host, terminal: Terminal): Promise<void> {
  const [servers, agents] = await createJoinLines(host, hostRoles, defaultLifeMs, terminal)
  const { name, address } = host.requireServer()
  const { cluster } = host.shared
  const title = cluster === defaultCluster ? 'The cluster' : `The cluster ${cluster}`
  const meseta = commandOn(host)
  terminal.out(`${title} is up, with the server ${name} at ${address}.

To add a server, run this on its host. Three servers survive the loss of one:

  ${servers}

To add an agent:

  ${agents}

Keep these lines secret. They work for 24 hours; "meseta join-token create" prints new ones.

To give a team a quota and a member, run these here. The second prints her login:

  ${meseta} team add NAME --limit cpus:8,mem:16GB
  ${meseta} team member add NAME PERSON

The web UI is at ${webAddress(host)}
To sign in to the web UI: meseta security token NAME${dirFlag(host)}
Next, on this host: ${meseta} status
`)
}
