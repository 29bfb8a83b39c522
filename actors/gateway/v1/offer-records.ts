/**
 * Converts OFFERS events from MessagePack to records, field by field. Only the id of an offer is new each time, so the
 * other fields are converted once and then found by their bytes.
 *
 * All text here is Latin-1, a character for each byte: strings are cheaper to cut, look up and join than buffers.
 */
import { LRUCache } from 'lru-cache'
import { decodeLimits, encode, unpack } from '../../../protocol/codec.ts'
import { Scanner } from '../../../protocol/codec-scan.ts'
import type { AgentAddress, AgentAddresses } from '../cluster/addresses.ts'
import { asciiJson } from '../http/recordio.ts'
import type { Document } from './documents.ts'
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
  readonly source: Document | undefined
  /** Kept with `agent_id`. */
  url?: {
    readonly address: AgentAddress | undefined
    readonly hostname: Converted | undefined
    readonly text: string
  }
}

interface Format {
  readonly fields: LRUCache<string, Converted>
  /** Some fields of an offer. */
  convert(fields: Document): string
  /** @param value needs no escapes, and has less than 126 characters */
  id(value: string): string
  offer(fields: string): string
  event(offers: string): string
}

/** Room for the fields of 50,000 agents. */
const fieldCache = () =>
  new LRUCache<string, Converted>({
    maxSize: 64 * 1024 * 1024,
    sizeCalculation: ({ text }, key) => text.length + key.length + 300,
  })

const formats: Readonly<Record<Wire, Format>> = {
  // Each field and each offer begins with a comma.
  'application/json': {
    fields: fieldCache(),
    convert(fields) {
      const inner = asciiJson(JSON.stringify(mesosDocument('Offer', fields))).slice(1, -1)
      return inner && `,${inner}`
    },
    id: (value) => `"id":{"value":"${value}"}`,
    offer: (fields) => `,{${fields}}`,
    event: (offers) => `{"type":"OFFERS","offers":{"offers":[${offers.slice(1)}]}}`,
  },
  'application/x-protobuf': {
    fields: fieldCache(),
    convert: (fields) => latin1(toProtobuf('Offer', fields)),
    id: (value) => delimited(1, delimited(1, value)),
    offer: (fields) => delimited(1, fields),
    event: (offers) =>
      latin1(toProtobuf('scheduler.Event', { type: 'OFFERS' })) + delimited(3, offers),
  },
}

const isOffers = latin1(encode({ type: 'OFFERS' })).slice(1)
const beforeOffers = latin1(encode({ offers: { offers: null } })).slice(1, -1)
const beforeId = latin1(encode({ id: { value: null } })).slice(1, -1)
const plainId = /^(?:[\xa1-\xbf]|\xd9.)([\w-]{1,125})$/s

/** Undefined for other events, and for offers that the master did not encode in its usual way. */
export function offersRecord(
  wire: Wire,
  data: Uint8Array,
  agents: AgentAddresses,
): OffersRecord | undefined {
  const text = latin1(data)
  if (!text.startsWith(isOffers, 1)) return undefined
  try {
    return new Conversion(data, text, formats[wire], agents).event()
  } catch {
    return undefined
  }
}

/** Its methods throw if the bytes are not as expected. */
class Conversion {
  readonly #data: Uint8Array
  readonly #text: string
  readonly #format: Format
  readonly #agents: AgentAddresses
  readonly #scanner: Scanner
  #at = 0

  constructor(data: Uint8Array, text: string, format: Format, agents: AgentAddresses) {
    this.#data = data
    this.#text = text
    this.#format = format
    this.#agents = agents
    this.#scanner = new Scanner(data, decodeLimits)
  }

  event(): OffersRecord {
    const event = {}
    for (let left = this.#count(0x80); left > 1; left--)
      Object.assign(event, this.#decoded(this.#skipField()))
    if (!this.#text.startsWith(beforeOffers, this.#at)) throw new Error('offers must come last')
    this.#at += beforeOffers.length
    let offers = ''
    for (let left = this.#count(0x90); left > 0; left--) offers += this.#offer()
    if (this.#at !== this.#data.length) throw new Error('the event has another length')
    const whole = this.#format.event(offers)
    return { event, record: Buffer.from(`${whole.length}\n${whole}`, 'latin1') }
  }

  #offer(): string {
    let fields = ''
    let id: string | undefined
    let agent: Converted | undefined
    let hostname: Converted | undefined
    for (let left = this.#count(0x80); left > 0; left--) {
      const start = this.#skipField()
      if (this.#text.startsWith(beforeId, start)) {
        id = plainId.exec(this.#text.slice(start + beforeId.length, this.#at))?.[1]
        continue
      }
      const field = this.#converted(start)
      fields += field.text
      if (field.source?.agent_id !== undefined) agent = field
      else if (field.source !== undefined) hostname = field
    }
    if (id === undefined || agent === undefined) throw new Error('an id is missing or unusual')
    return this.#format.offer(this.#format.id(id) + fields + this.#url(agent, hostname))
  }

  #converted(start: number): Converted {
    const { fields, convert } = this.#format
    const known = fields.get(this.#text.slice(start, this.#at))
    if (known !== undefined) return known
    const source = this.#decoded(start)
    if ('url' in source || 'id' in source) throw new Error('the field needs the whole offer')
    const isForUrl = 'agent_id' in source || 'hostname' in source
    const field = { text: convert(source), source: isForUrl ? source : undefined }
    // Not a slice, which would keep the whole event in memory.
    fields.set(latin1(this.#data.subarray(start, this.#at)), field)
    return field
  }

  #url(agent: Converted, hostname: Converted | undefined): string {
    const address = this.#agents.ofId((agent.source!.agent_id as { value: string }).value)
    const { url } = agent
    if (url !== undefined && url.address === address && url.hostname === hostname) return url.text
    const offer = { ...agent.source, ...hostname?.source }
    const text = this.#format.convert({ url: urlOf(offer, this.#agents) })
    agent.url = { address, hostname, text }
    return text
  }

  /** Reads the header of a map (0x80) or an array (0x90). */
  #count(kind: 0x80 | 0x90): number {
    const type = this.#data[this.#at++]!
    if ((type & 0xf0) === kind) return type & 0x0f
    if (kind !== 0x90 || type !== 0xdc) throw new Error('unexpected type')
    this.#at += 2
    return (this.#data[this.#at - 2]! << 8) | this.#data[this.#at - 1]!
  }

  /** Returns where the field began. */
  #skipField(): number {
    const start = this.#at
    this.#at = this.#scanner.field(start, 0)
    return start
  }

  /** The last field, as a document. */
  #decoded(start: number): Document {
    return unpack(
      Buffer.concat([Uint8Array.of(0x81), this.#data.subarray(start, this.#at)]),
    ) as Document
  }
}

/** A protobuf field with a length. @param number below 16 */
function delimited(number: number, content: string): string {
  let head = String.fromCharCode((number << 3) | 2)
  let rest = content.length
  for (; rest >= 0x80; rest >>>= 7) head += String.fromCharCode((rest & 0x7f) | 0x80)
  return head + String.fromCharCode(rest) + content
}

function latin1(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1')
}
