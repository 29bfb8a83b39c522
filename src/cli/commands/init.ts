import Type from 'typebox'
import { authorityVariable } from '../../../protocol/hosts/servers.ts'
import { preemptionFlags } from '../../../protocol/master/preemption.ts'
import { defaultCluster } from '../../../protocol/subjects.ts'
import { authorityIn, openBackup, restoreBackup } from '../../backup/index.ts'
import { usage } from '../../base/command-error.ts'
import { repairFiles, requireWhole } from '../../host/files/damage.ts'
import { Host, hostDirectorySetting, type ServerFile } from '../../host/files/host.ts'
import { requireOriginal } from '../../host/files/identity.ts'
import {
  addressProblem,
  changeAddress,
  isAddressListed,
  silentPeers,
} from '../../host/files/new-address.ts'
import { checkProxy, saveProxy } from '../../host/files/proxy.ts'
import { finishRestore } from '../../host/files/restore.ts'
import { webAddress } from '../../host/files/web-address.ts'
import { checkAddress, parseServers } from '../../host/setup/addresses.ts'
import { afterRestore, found, isRestoredFrom } from '../../host/setup/founding.ts'
import { createJoinLines, defaultLifeMs } from '../../host/setup/join-lines.ts'
import { commandOn, dirFlag, launch, launchSettings } from '../../host/setup/launch.ts'
import {
  flagsAgainstServer,
  refuseChanges,
  savePreemption,
  setupSettings,
} from '../../host/setup/setup.ts'
import { hostRoles } from '../../security/servers/join-tokens.ts'
import { addressText } from '../../security/servers/server.ts'
import { parseShared } from '../../security/servers/shared-authority.ts'
import type { Values } from '../../settings/settings.ts'
import { connectionSettings, yesSetting } from '../../settings/shared-settings.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { command } from '../options/command.ts'
import { warnOfIgnored } from '../options/ignored-flags.ts'

const own = {
  ...setupSettings,
  peers: Type.String({
    description: 'new addresses of other servers, separated by commas, if most have changed theirs',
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
    onlyWith: 'from_backup',
    default: '',
    placeholder: 'FILE',
  }),
  ...hostDirectorySetting,
  ...launchSettings,
}

type Options = Values<typeof own & typeof yesSetting>

export const initCommand = command({
  name: 'init',
  summary: 'Make this host the first server of a new, secure cluster.',
  about:
    'Creates the authority, and starts a broker, a master, a scheduler, a gateway and an agent as the service meseta. ' +
    'Prints the commands with which further hosts join. Without systemd, it starts "meseta daemon" in the background. ' +
    'On a host that already is a server, it makes sure that it runs, and prints new commands. There, --address gives the server a new address, and --from-backup with --yes replaces its data.',
  examples: [
    ['meseta init', 'a server that also runs tasks'],
    ['meseta init --no-agent --address 10.0.0.1', 'only a server, at this address'],
    ['meseta init --address 10.0.1.2 --peers 10.0.1.1', 'on a server, when all have new addresses'],
    ['meseta init --proxy', 'also with a proxy on port 80'],
    ['meseta init --from-backup FILE --passphrase-file P', 'after the loss of all servers'],
    ['meseta init --from-backup FILE --yes', 'on the server that is left'],
  ],
  shared: { cluster: connectionSettings.cluster, ...yesSetting },
  own,
  async run({ options, terminal, sources }) {
    const host = new Host(options.dir, terminal.env)
    repairFiles(host)
    const { server } = host
    requireOriginal(host)
    // Otherwise it might found a new cluster in place of its own.
    if (options.from_backup === '' && (server === undefined || !host.hasKeys)) requireWhole(host)
    await checkProxy(host, options)
    const { backup, saved } = await backupOf(options)
    const cluster = backup?.cluster ?? options.cluster
    const stays = server !== undefined && (saved === undefined || isRestoredFrom(host, saved))
    if (stays)
      warnOfIgnored(
        { sources, terminal },
        flagsAgainstServer(host, options),
        'because this host already is a server',
      )
    else if (cluster !== options.cluster)
      warnOfIgnored({ sources, terminal }, ['--cluster'], `because the backup is of ${cluster}`)
    if (stays) await keepServer(host, server, options, terminal)
    else await found(host, { ...options, cluster }, terminal, saved)
    saveProxy(host, options)
    savePreemption(host, options, stays, terminal)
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

/** The backup to restore, and the authority in it. */
async function backupOf({ from_backup: file, passphrase_file, start }: Options) {
  if (file === '') return {}
  if (!start) throw usage('--from-backup: needs a running server')
  const backup = await openBackup(file, passphrase_file)
  const keys = authorityIn(backup)?.get(authorityVariable)
  return { backup, saved: keys && parseShared(new TextDecoder().decode(keys)) }
}

/** A host that already is a server may only get a new address, and learn its peers' addresses. */
async function keepServer(
  host: Host,
  server: ServerFile,
  options: Options,
  terminal: Terminal,
): Promise<void> {
  refuseChanges(server, { name: options.name, address: '' })
  const address = options.address === '' ? server.address : checkAddress(options.address)
  const peers = parseServers(options.peers, 'Give the new addresses of other servers.', server.port)
  const isMoved = address !== server.address || peers.length > 0
  if (isMoved) await changeAddress(host, { address, peers, yes: options.yes })
  for (const peer of await silentPeers(host, peers))
    terminal.note(
      `No server answers at ${addressText(peer)} yet. If it has another port, repeat this with --peers HOST:PORT.`,
    )
  const stay = isMoved || preemptionFlags(options).length > 0 ? 'other settings' : 'settings'
  terminal.note(`This host already is the server ${server.name}. Its ${stay} stay.`)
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
To sign in to the web UI: meseta security token NAME --operator${dirFlag(host)}
Next, on this host: ${meseta} status
`)
}
