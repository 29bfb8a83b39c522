/** How the proxy of a host is started and ended. It outlives the daemon, as `node/hot-restart.ts` describes. */
import { createHash } from 'node:crypto'
import { existsSync, readFileSync, statSync } from 'node:fs'
import { unlessFull } from '../../adapters/storage/full-disk.ts'
import type { FileOwner } from '../../adapters/storage/sync-files.ts'
import { version } from '../../version.ts'
import { findOrphan } from '../processes/adoption.ts'
import { hotRestartVariable, type Launch, tell } from '../processes/channel.ts'
import type { Host } from './host.ts'
import type { NodeLaunch } from './programs.ts'
import { asUser, type NodeCommand, nodeCommand, nodeStopMs } from './programs.ts'

const socketsOf = (host: Host) => host.path('daemon.run')

export function proxyLaunch(host: Host, user: FileOwner | undefined): NodeLaunch {
  const directory = socketsOf(host)
  unlessFull(() => host.ports.files.giveDirectory(directory, user))
  return (node) => ({
    command() {
      const { digest, command } = launchOf(host, node())
      const settings = `${hotRestartVariable}=${JSON.stringify({ directory, digest })}`
      return ['env', settings, ...(user ? ['setpriv', ...asUser(user)] : []), ...command]
    },
    async adopt() {
      const orphan = await findOrphan(directory)
      if (orphan) tell(orphan, { type: 'adopt', launch: launchOf(host, node()) })
      return orphan
    },
  })
}

/** Ends a proxy that no daemon supervises. */
export function endProxy(host: Host): Promise<void> {
  return host.ports.machine.endOrphans(socketsOf(host), nodeStopMs)
}

function launchOf(host: Host, node: NodeCommand): Launch {
  const { env } = process
  const command = nodeCommand(host, node)
  // systemd sets some others anew for each start.
  const variables = Object.entries(env).filter(([name]) => /^(?:MESETA|NODE)_/.test(name))
  const files = [host.config, node.credentials].map(
    (path) => existsSync(path) && readFileSync(path, 'utf8'),
  )
  // Two builds may have the same version.
  const programs = [process.execPath, process.argv[1]!].map(
    (path) => statSync(path, { throwIfNoEntry: false })?.ctimeMs,
  )
  const all = JSON.stringify([version, programs, command, variables.sort(), files])
  return { digest: createHash('sha256').update(all).digest('hex'), command, env }
}
