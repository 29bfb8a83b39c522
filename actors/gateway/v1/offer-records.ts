/**
 * Converts OFFERS events from MessagePack to records, field by field (offer-reader.ts).
 *
 * All text here is Latin-1, a character for each byte: strings are cheaper to join than buffers.
 */
import type { AgentAddress, AgentAddresses } from '../cluster/addresses.ts'
import { asciiJson } from '../http/recordio.ts'
import type { Document } from './documents.ts'
import { latin1, type OfferField, OfferReader } from './offer-reader.ts'
import { toProtobuf, type Wire } from './protobuf/index.ts'
import { mesosDocument } from './protobuf/json.ts'
import { urlOf } from './scheduler-events.ts'

export interface OffersRecord {
  /** The event without its offers. */
  readonly event: Document
  readonly record: Uint8Array
}

/** A field of an offer. */
interface Converted {
  readonly text: string
  /** Only for the fields that `url` depends on. */
  readonly source: unknown
  /** Kept with `agent_id`. */
  url: Url | undefined
}

interface Url {
  /** Of the addresses, when `address` was last looked up. */
  revision: object
  readonly address: AgentAddress | undefined
  readonly hostname: unknown
  readonly text: string
}

interface Format {
  /** Some fields of an offer. */
  convert(fields: Document): string
  /** @param id needs no escapes, and has less than 126 characters */
  offer(id: string, fields: string): string
  readonly betweenOffers: string
  event(offers: string): string
}

const formats: Readonly<Record<Wire, Format>> = {
  // Each field begins with a comma.
  'application/json': {
    convert(fields) {
      const inner = asciiJson(JSON.stringify(mesosDocument('Offer', fields))).slice(1, -1)
      return inner && `,${inner}`
    },
    offer: (id, fields) => `{"id":{"value":"${id}"}${fields}}`,
    betweenOffers: ',',
    event: (offers) => `{"type":"OFFERS","offers":{"offers":[${offers}]}}`,
  },
  'application/x-protobuf': {
    convert: (fields) => latin1(toProtobuf('Offer', fields)),
    offer: (id, fields) => delimited(1, delimited(1, delimited(1, id)) + fields),
    betweenOffers: '',
    event: (offers) =>
      latin1(toProtobuf('scheduler.Event', { type: 'OFFERS' })) + delimited(3, offers),
  },
}

const readers: Readonly<Record<Wire, OfferReader<Converted>>> = {
  'application/json': readerOf(formats['application/json']),
  'application/x-protobuf': readerOf(formats['application/x-protobuf']),
}

function readerOf({ convert }: Format): OfferReader<Converted> {
  return new OfferReader<Converted>((name, value) => {
    if (name === 'url') throw new Error('the field needs the whole offer')
    const source = name === 'agent_id' || name === 'hostname' ? value : undefined
    return { text: convert({ [name]: value }), source, url: undefined }
  })
}

/** Undefined for other events, and for offers that the master did not encode in its usual way. */
export function offersRecord(
  wire: Wire,
  data: Uint8Array,
  agents: AgentAddresses,
): OffersRecord | undefined {
  const format = formats[wire]
  let offers = ''
  const event = readers[wire].read(data, (id, fields, agent) => {
    let text = ''
    let hostname: unknown
    for (const { name, part } of fields) {
      text += part.text
      if (name === 'hostname') hostname = part.source
    }
    if (offers !== '') offers += format.betweenOffers
    offers += format.offer(id, text + urlText(agent, hostname, format, agents))
  })
  if (event === undefined) return undefined
  const whole = format.event(offers)
  return { event, record: Buffer.from(`${whole.length}\n${whole}`, 'latin1') }
}

function urlText(
  { part: agent }: OfferField<Converted>,
  hostname: unknown,
  format: Format,
  agents: AgentAddresses,
): string {
  const { revision } = agents
  const url = agent.url?.hostname === hostname ? agent.url : undefined
  if (url?.revision === revision) return url.text
  const address = agents.ofId((agent.source as { value: string }).value)
  if (url !== undefined && url.address === address) {
    url.revision = revision
    return url.text
  }
  const text = format.convert({ url: urlOf({ agent_id: agent.source, hostname }, agents) })
  agent.url = { revision, address, hostname, text }
  return text
}

/** A protobuf field with a length. @param number below 16 */
function delimited(number: number, content: string): string {
  let head = String.fromCharCode((number << 3) | 2)
  let rest = content.length
  for (; rest >= 0x80; rest >>>= 7) head += String.fromCharCode((rest & 0x7f) | 0x80)
  return head + String.fromCharCode(rest) + content
}
