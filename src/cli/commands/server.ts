/** `meseta server`: the servers of a cluster that `meseta init` has made. */

import type { Leader } from '../../../protocol/master/leader.ts'
import { CommandError } from '../../base/command-error.ts'
import { hostPortText } from '../../base/input/address.ts'
import { type ClusterClient, withCluster } from '../../cluster/connection.ts'
import { ignoreRefusal } from '../../cluster/refusals.ts'
import { glanceAt } from '../../cluster/work-health.ts'
import { scheduleAdvice } from '../../health/backups.ts'
import {
  judge,
  type Problem,
  readFacts,
  readFactsIfLed,
  type ServerHealth,
} from '../../health/index.ts'
import { lookFromServer } from '../../host/daemon/health.ts'
import { dirFlag, Host, hostDirectorySetting } from '../../host/files/host.ts'
import { dismiss, noteEvenCount } from '../../host/files/membership.ts'
import { parsePid } from '../../runtime/index.ts'
import { agentName, nodeName } from '../../security/servers/server.ts'
import { confirmed, outputSettings, yesSetting } from '../../settings/shared-settings.ts'
import { type Listing, renderListing } from '../../terminal/listing.ts'
import { command, noun } from '../options/command.ts'

interface Row extends Omit<ServerHealth, 'problems'> {
  readonly problems: readonly string[]
  /** The problems with their codes and next steps. */
  readonly health: readonly Problem[]
  /** Whether its master leads. */
  readonly leads: boolean
}

/** A host without power does not refuse requests, so this is how long the command then takes. */
const answerTimeoutMs = 5000

const ls = command({
  name: 'ls',
  summary: 'List the servers and their health.',
  about:
    'Run it on any server. A server is ready, joining (a replica does not vote yet), degraded (a part does not work, or there is no quorum) or down. The next step for each problem follows the list.',
  examples: [['meseta server ls', 'names, addresses and status']],
  shared: outputSettings,
  own: hostDirectorySetting,
  async run({ options, terminal }) {
    const host = new Host(options.dir, terminal.env)
    host.requireServer()
    const connection = { ...host.connection, request_timeout_ms: answerTimeoutMs }
    const { health, leader } = await withCluster(connection, async (client) => {
      const [reports, facts, leader] = await Promise.all([
        lookFromServer(host, client),
        readFactsIfLed(client.master),
        client.request(client.subjects.leader, {}).catch(() => undefined),
      ])
      const health = judge({ ...facts, reports: [...reports, ...facts.reports] })
      return { health, leader: leader && parsePid((leader as Leader).pid).node }
    })
    const rows = health.servers.map(({ problems, ...server }) => ({
      ...server,
      problems: problems.map(({ cause }) => cause),
      health: problems,
      leads: leader === nodeName('master', server),
    }))
    terminal.out(renderListing(listing, rows, options.output, terminal))
    for (const next of new Set(rows.flatMap((row) => row.health.map(({ next }) => next))))
      terminal.note(next)
  },
})

const listing: Listing<Row> = {
  empty: 'There are no servers.',
  name: ({ name }) => name,
  columns: [
    { title: 'NAME', value: ({ name }) => name },
    { title: 'ADDRESS', value: ({ address, port }) => hostPortText(address, port) },
    { title: 'STATUS', value: ({ status }) => status },
    { title: 'MASTER', value: ({ leads }) => (leads ? 'leads' : '-') },
    { title: 'ID', value: ({ id }) => id, wide: true },
    { title: 'PROBLEMS', value: ({ problems }) => problems.join('; ') || '-' },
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
    const hasAgent = host.authority?.find(agentName(name)) !== undefined
    const others = (await serversWithBackups(host))?.filter((each) => each !== name)
    await dismiss(host, server, terminal.note)
    terminal.out(`${name} is removed\n`)
    if (others?.length === 0)
      terminal.note(`warning: no server that is left makes regular backups. ${scheduleAdvice}`)
    if (hasAgent)
      terminal.note(
        `Its agent stays in the cluster. If the host is gone for good: meseta host lost ${name} --yes${dirFlag(host)}`,
      )
    noteEvenCount(servers.length - 1, terminal)
  },
})

/** The names of those that run. Undefined if no leader tells. */
async function serversWithBackups({ connection }: Host): Promise<string[] | undefined> {
  const read = (client: ClusterClient) => readFacts(glanceAt(client))
  const facts = await withCluster(connection, read).catch(ignoreRefusal)
  return facts && judge(facts).backups.map(({ server }) => server)
}

export const serverCommand = noun('server', 'List and remove the servers of a cluster.', [ls, rm])
