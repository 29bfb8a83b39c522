/**
 * Most frameworks take the lowest port of an offer. Lent offers overlap with other offers, so all
 * their frameworks would take port 31000, and lose launches although ports are plentiful.
 *
 * After a launch with a port, a slow client's lent offers therefore leave out a random number of
 * the agent's lowest ports, up to half. Of 31000-31999, a quarter leaves 31250-31999. A client that
 * needs port 31000 is offered it again 24 s after its last launch. If it keeps launching, one
 * launch in 16 leaves out nothing.
 */
import type { Resource } from '../../../protocol/v1/resources.ts'
import {
  countRanges,
  isUnreserved,
  merge,
  portRanges,
  subtract,
} from '../../../src/resources/index.ts'
import { type Bundle, bundleOf } from '../bundles/bundle.ts'
import { firstPorts } from '../bundles/chop.ts'
import type { Cluster } from '../cluster.ts'
import type { Agent, Client } from '../model.ts'
import { PORT_STARTS, TERM_MS } from '../tuning.ts'
import { accountOf } from './account.ts'

/**
 * The fraction of the ports to leave out after this launch: one of 0, 1/32, 2/32 and so on to
 * 15/32.
 */
export function portsToSkip({ random }: Cluster, { resources }: Bundle): number {
  return resources.some(isPorts) ? random.int(PORT_STARTS) / PORT_STARTS / 2 : 0
}

/** The lent offer without the ports that the client's last launch has chosen to leave out. */
export function withoutSkippedPorts(
  cluster: Cluster,
  client: Client,
  { total }: Agent,
  offer: Bundle,
  nowMs: number,
): Bundle {
  const { skippedPorts, launchedMs } = accountOf(client)
  if (skippedPorts === 0 || nowMs - launchedMs >= 2 * TERM_MS) return offer
  return withoutLowestPorts(cluster, client, offer, total.resources, skippedPorts)
}

/**
 * The offer without the lowest `fraction` of the unreserved ports in `among`. A client that
 * requests particular ports keeps all ports.
 */
export function withoutLowestPorts(
  { names }: Cluster,
  { requests }: Client,
  offer: Bundle,
  among: readonly Resource[],
  fraction: number,
): Bundle {
  if (requests?.needs.some(({ unique }) => unique.some(isPorts))) return offer
  const ports = among.filter((each) => isPorts(each) && isUnreserved(each))
  const lowest = firstPorts(ports, Math.floor(fraction * countRanges(portRanges(ports))))
  return bundleOf(subtract(offer.resources, merge(lowest)), names)
}

function isPorts({ name }: Resource): boolean {
  return name === 'ports'
}
