/** Why a host that has just joined does not become ready, if the network or a clock is the cause. */
import { CommandError } from '../../base/command-error.ts'
import { type Address, clientPort, isSamePlace, routePort } from '../../security/servers/server.ts'
import type { Host } from '../files/host.ts'
import { accepts, clockAdvice, clocksText, timeOf } from '../ports/https-client.ts'

export interface Obstacle {
  readonly cause: string
  readonly next: string
}

/** Certificates are valid from a day before they are made. */
const skewMsMax = 23 * 3_600_000

export async function findObstacle(host: Host): Promise<Obstacle | undefined> {
  const { server: own, list } = host
  const others = (own ? host.shared.servers : (list?.servers ?? [])).filter(
    ({ id }) => id !== own?.id,
  )
  const found = await Promise.all(others.map((each) => obstacleAt(each, own !== undefined)))
  // One server is enough for an agent.
  if (own === undefined && found.includes('none')) return undefined
  return found.find((each) => typeof each === 'object')
}

/**
 * A host reaches its servers at the addresses that they announce, whichever it has joined with.
 * @throws CommandError CONFLICT if only another address of a server answers
 */
export async function requireAnnounced(
  host: Host,
  met: Address,
  servers: readonly Address[],
): Promise<void> {
  if (servers.length === 0 || servers.some((each) => isSamePlace(each, met))) return
  const answers = await Promise.all(
    servers.map((each) => host.ports.https.accepts(each.address, each.port)),
  )
  if (answers.includes(true)) return
  throw new CommandError(
    'CONFLICT',
    `a server answers at ${met.address}, but this host cannot reach the addresses that the servers announce: ${servers.map(({ address }) => address).join(', ')}`,
    `If all hosts reach that server at ${met.address}, run "meseta init --address ${met.address}" on it. Then repeat this command.`,
  )
}

async function obstacleAt(server: Address, isServer: boolean): Promise<Obstacle | 'none' | 'down'> {
  const { address } = server
  const [port, use] = isServer
    ? [routePort(server), 'the other servers']
    : [clientPort(server), 'all hosts']
  const [serverMs, isOpen] = await Promise.all([timeOf(server), accepts(address, port)])
  const nowMs = Date.now()
  if (serverMs === undefined) return isOpen ? 'none' : 'down'
  if (!isOpen)
    return {
      cause: `the server at ${address} runs, but this host cannot connect to its port ${port}`,
      next: `Open the port ${port} of every server for ${use}, in each firewall between them.`,
    }
  // An agent presents no certificate.
  const skewMs = isServer ? Math.abs(serverMs - nowMs) : serverMs - nowMs
  return skewMs > skewMsMax ? { cause: clocksText(server, serverMs), next: clockAdvice } : 'none'
}
