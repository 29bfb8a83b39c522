/** Converts events of the cluster to those that Mesos schedulers expect. */
import type { Event } from '../../../protocol/scheduler.ts'
import type { AgentAddresses } from '../cluster/addresses.ts'
import {
  type Document,
  type MasterAddress,
  mapDocuments,
  mapField,
  masterInfo,
} from './documents.ts'

/** Removes Meseta's own fields, and adds those that it leaves to HTTP. */
export function schedulerEvent(
  event: Event,
  master: MasterAddress,
  agents: AgentAddresses,
): Readonly<Record<string, unknown>> {
  const { epoch: _, stream_id: __, ...plain } = event as Event & Record<string, unknown>
  switch (event.type) {
    case 'SUBSCRIBED':
      return mapField(plain, 'subscribed', (body) =>
        mapField(body, 'master_info', (info) => masterInfo(info, master)),
      )
    case 'OFFERS':
      return mapField(plain, 'offers', (body) =>
        mapDocuments(body, 'offers', (offer) => withUrl(offer, agents)),
      )
    case 'ERROR':
      return mapField(plain, 'error', ({ message }) => ({ message }))
    default:
      return plain
  }
}

/** Some clients read the agent's address from here without checking whether it exists. */
function withUrl(offer: Document, agents: AgentAddresses): Document {
  return offer.url === undefined ? { ...offer, url: urlOf(offer, agents) } : offer
}

export function urlOf(offer: Document, agents: AgentAddresses): Document {
  return { scheme: 'http', address: agents.ofOffer(offer), path: '/slave(1)' }
}
