/** Converts events of the cluster to those that Mesos schedulers expect. */
import type { Event } from '../../../protocol/scheduler.ts'
import type { AgentAddresses } from '../cluster/addresses.ts'
import { type Document, each, inside, type MasterAddress, masterInfo } from './documents.ts'

/** Removes Meseta's own fields, and adds those that it leaves to HTTP. */
export function schedulerEvent(
  event: Event,
  master: MasterAddress,
  agents: AgentAddresses,
): Readonly<Record<string, unknown>> {
  const { epoch: _, stream_id: __, ...plain } = event as Event & Record<string, unknown>
  switch (event.type) {
    case 'SUBSCRIBED':
      return inside(plain, 'subscribed', (body) =>
        inside(body, 'master_info', (info) => masterInfo(info, master)),
      )
    case 'OFFERS':
      return inside(plain, 'offers', (body) =>
        each(body, 'offers', (offer) => withUrl(offer, agents)),
      )
    case 'ERROR':
      return inside(plain, 'error', ({ message }) => ({ message }))
    default:
      return plain
  }
}

/** Some clients read the agent's address from here without checking whether it exists. */
function withUrl(offer: Document, agents: AgentAddresses): Document {
  if (offer.url !== undefined) return offer
  return { ...offer, url: { scheme: 'http', address: agents.ofOffer(offer), path: '/slave(1)' } }
}
