/** Converts events of the cluster to those that Mesos schedulers expect. */
import type { Event } from '../../../protocol/scheduler/index.ts'
import type { AgentAddresses } from '../cluster/addresses.ts'
import {
  type Document,
  type MasterAddress,
  mapDocuments,
  mapField,
  masterInfo,
} from './documents.ts'

/** Adds the fields that the cluster leaves to HTTP. The encodings leave out Meseta's own. */
export function schedulerEvent(
  event: Event,
  master: MasterAddress,
  agents: AgentAddresses,
): Readonly<Record<string, unknown>> {
  switch (event.type) {
    case 'SUBSCRIBED':
      return mapField(event, 'subscribed', (body) =>
        mapField(body, 'master_info', (info) => masterInfo(info, master)),
      )
    case 'OFFERS':
      return mapField(event, 'offers', (body) =>
        mapDocuments(body, 'offers', (offer) => withUrl(offer, agents)),
      )
    case 'ERROR':
      return mapField(event, 'error', ({ message }) => ({ message }))
    default:
      return event
  }
}

/** Some clients read the agent's address from here without checking whether it exists. */
function withUrl(offer: Document, agents: AgentAddresses): Document {
  return offer.url === undefined ? { ...offer, url: urlOf(offer, agents) } : offer
}

export function urlOf(offer: Document, agents: AgentAddresses): Document {
  return { scheme: 'http', address: agents.ofOffer(offer), path: '/slave(1)' }
}
