/** `meseta server`: the servers of a cluster that `meseta init` has made. */
import type { Leader } from '../../../protocol/leader.ts'
import { CommandError } from '../../base/command-error.ts'
import { withCluster } from '../../cluster/connection.ts'
import { Host, hostDirectorySetting } from '../../host/daemon/host.ts'
import { dismiss, type Health, healthOf, noteEvenCount } from '../../host/daemon/membership.ts'
import { parsePid } from '../../runtime/index.ts'
import { Authority } from '../../security/broker/authority.ts'
import { agentName, nodeName, type Server } from '../../security/servers/server.ts'
import { confirmed, outputSettings, yesSetting } from '../../settings/shared-settings.ts'
import { type Listing, renderListing } from '../../terminal/listing.ts'
import { command, noun } from '../options/command.ts'

interface Row extends Server, Health {
  /** Whether its master leads. */
  readonly leads: boolean
}

/** A host without power does not refuse requests, so this is how long the command then takes. */
const answerTimeoutMs = 5000

const ls = command({
  name: 'ls',
  summary: 'List the servers and their health.',
  about:
    'Run it on any server. A server is ready, joining (a replica does not vote yet), degraded (a part does not answer, or there is no quorum) or down.',
  examples: [['meseta server ls', 'names, addresses and status']],
  shared: outputSettings,
  own: hostDirectorySetting,
  async run({ options, terminal }) {
    const host = new Host(options.dir, terminal.env)
    host.requireServer()
    const connection = { ...host.connection, request_timeout_ms: answerTimeoutMs }
    const rows = await withCluster(connection, (client) => {
      const asked = client.request(client.subjects.leader, {}).catch(() => undefined)
      return Promise.all(
        host.shared.servers.map(async (server) => {
          const health = await healthOf(client, server)
          const leader = (await asked) as Leader | undefined
          return {
            ...server,
            ...health,
            leads: leader !== undefined && parsePid(leader.pid).node === nodeName('master', server),
          }
        }),
      )
    })
    const answering = rows.filter(({ status }) => status !== 'down').length
    const hasQuorum = answering > rows.length / 2
    const problem = `no quorum: ${answering} of ${rows.length} servers ${answering === 1 ? 'answers' : 'answer'} here`
    const shown = hasQuorum ? rows : rows.map((row) => withProblem(row, problem))
    terminal.out(renderListing(listing, shown, options.output, terminal))
    if (!hasQuorum)
      terminal.note(
        'Either this server is cut off, or the cluster has stopped. Start the other servers; if they are lost for good, see docs/operate/backup.md.',
      )
  },
})

function withProblem(row: Row, problem: string): Row {
  if (row.status === 'down') return row
  return { ...row, status: 'degraded', problems: [problem, ...row.problems] }
}

const listing: Listing<Row> = {
  empty: 'There are no servers.',
  name: ({ name }) => name,
  document: (row) => row,
  columns: [
    { title: 'NAME', value: ({ name }) => name },
    { title: 'ADDRESS', value: ({ address, port }) => `${address}:${port}` },
    { title: 'STATUS', value: ({ status }) => status },
    { title: 'MASTER', value: ({ leads }) => (leads ? 'leads' : '-') },
    { title: 'ID', value: ({ id }) => id, wide: true },
    {
      title: 'PROBLEMS',
      value: ({ status, problems }) => (status === 'down' ? '' : problems.join(', ')) || '-',
    },
  ],
}

const rm = command({
  name: 'rm',
  operands: '<name>',
  summary: 'Remove a server, running or lost, and revoke its logins.',
  about:
    'Run it on any server. It is refused if the others would lack a quorum. If the host has an agent, that stays in the ' +
    'cluster with its tasks. Repeat the command if it is interrupted.',
  examples: [['meseta server rm host5 --yes', 'from five servers to four']],
  shared: yesSetting,
  own: hostDirectorySetting,
  async run({ options, operands: [name = ''], terminal }) {
    const host = new Host(options.dir, terminal.env)
    host.requireServer()
    const { servers } = host.shared
    const server = servers.find((each) => each.name === name)
    if (server === undefined) {
      const names = servers.map((each) => each.name).join(', ')
      throw new CommandError('NOT_FOUND', `there is no server ${name}`, `The servers: ${names}`)
    }
    confirmed(options, `${name} stops being a server, and can return only as a new one`)
    const hasAgent = Authority.open(host.keys)?.find(agentName(name)) !== undefined
    await dismiss(host, server, terminal.note)
    terminal.out(`${name} is removed\n`)
    if (hasAgent)
      terminal.note(
        `Its agent stays in the cluster. If the host is gone for good: meseta security revoke ${agentName(name)} --yes`,
      )
    noteEvenCount(servers.length - 1, terminal)
  },
})

export const serverCommand = noun('server', 'List and remove the servers of a cluster.', [ls, rm])
