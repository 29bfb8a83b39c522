/** The command lines of a server's nodes. */
import type { FileOwner } from '../../../src/adapters/storage/sync-files.ts'
import type { Host, ServerFile } from '../../../src/host/files/host.ts'
import {
  asUser,
  configured,
  type NodeCommand,
  nodeCommand,
} from '../../../src/host/files/programs.ts'
import { installedFile } from '../../../src/installed.ts'
import { httpCredentialsFile } from '../../../src/security/http/token-file.ts'
import { clientPort, nodeName, type Part, routePort } from '../../../src/security/servers/server.ts'
import {
  type SharedAuthority,
  untaggedMembers,
} from '../../../src/security/servers/shared-authority.ts'

/**
 * How long a new leader waits for agents. The former leader's host often has one, whose tasks should
 * be replaced about as soon as any silent agent's tasks, and not after ten minutes.
 */
const agentReturnMs = 90_000
/** The same after the keys were replaced, when someone has to run a command on each agent. */
export const agentRejoinMs = 1_800_000

export function isRejoining(host: Host, { replacement }: SharedAuthority): boolean {
  return host.ports.clock.now() < Date.parse(replacement?.at ?? '') + agentRejoinMs
}

export function partCommand(
  host: Host,
  server: ServerFile,
  shared: SharedAuthority,
  user: FileOwner | undefined,
  part: Part,
): string[] {
  const name = nodeName(part, server)
  const { nats_url: natsUrl, nats_credentials: admin } = host.connection
  const replica = [
    `--work-dir=${host.path('server', part)}`,
    '--replicas=',
    ...membership(server, shared),
  ]
  const credentials = host.path('server', 'credentials', `${name}.creds`)
  // Agents may have to join it by hand, so they get the usual time.
  const isRestoring = server.stage === 'founding' && shared.removed.length > 0
  const returnMs = isRejoining(host, shared) ? agentRejoinMs : agentReturnMs
  const members = untaggedMembers(shared).map((login) => `--member-logins=${login}`)
  const parts: Record<Part, Partial<NodeCommand>> = {
    authority: { module: installedFile('actors/authority/index'), credentials: admin },
    master: {
      flags: [...replica, '--log-dir=', '--authenticate', ...members],
      defaults: isRestoring ? {} : { agent_reregister_timeout_ms: String(returnMs) },
    },
    // Tasks must not run as the user that can read the server's logins.
    scheduler: {
      flags: [
        ...replica,
        '--task-logins',
        ...reservedPorts(host, shared).map((port) => `--reserved-ports=${port}`),
      ],
      defaults: user ? { user: 'root' } : {},
    },
    gateway: {
      flags: [],
      defaults: { http_credentials: host.path('server', 'credentials', httpCredentialsFile) },
    },
  }
  const node = { module: part, name, natsUrl, credentials, flags: replica, ...parts[part] }
  // With the broker of another host, the loss of that host would silence two replicas.
  // The scheduler and the gateway also need the master, and may find it only through another broker.
  const fallback = part === 'scheduler' || part === 'gateway' ? ['--nats-fallback'] : []
  const command = nodeCommand(host, {
    ...node,
    flags: [...node.flags, '--no-nats-discovery', ...fallback],
  })
  const isUnprivileged = user !== undefined && part !== 'authority'
  return isUnprivileged ? ['setpriv', ...asUser(user), ...command] : command
}

/** The ports of all servers and this gateway, which may be unusual, and the operator's ports. */
function reservedPorts(host: Host, shared: SharedAuthority): string[] {
  const own = shared.servers.flatMap((one) => [one.port, clientPort(one), routePort(one)])
  const gateway = /(?<=:)[1-9]\d*$/.exec(String(configured(host, 'gateway', 'listen'))) ?? []
  const more = String(configured(host, 'scheduler', 'reserved_ports') ?? '').match(/\d+/g)
  return [...new Set([...own.map(String), ...gateway, ...(more ?? [])])]
}

/** Only a founding server starts new logs: a replica that has lost its disk must not. */
function membership(server: ServerFile, shared: SharedAuthority): string[] {
  const { stage, id } = server
  if (stage === 'founding') return ['--no-join']
  // A log stores its members only once they have changed. Until then, they are the first server.
  const isFirst = stage === 'member' && shared.servers[0]?.id === id
  return isFirst ? ['--no-join', '--no-log-auto-initialize'] : ['--join']
}
