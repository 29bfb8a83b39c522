/**
 * Converts compact offers to records. Each agent and each allocation is encoded once, for all streams of a format.
 *
 * All text here is Latin-1, a character for each byte: strings are cheaper to join than buffers.
 */
import { LRUCache } from 'lru-cache'
import {
  type AgentPart,
  type CompactOffers,
  OfferCache,
} from '../../../protocol/scheduler/compact-offers.ts'
import type { FrameworkId } from '../../../protocol/v1/index.ts'
import type { AgentAddress, AgentAddresses } from '../cluster/addresses.ts'
import { asciiJson } from '../http/recordio.ts'
import { toProtobuf, type Wire } from './protobuf/index.ts'
import { mesosDocument } from './protobuf/json.ts'
import { urlOf } from './scheduler-events.ts'

interface Format {
  /** Some fields of an offer. */
  convert(fields: object): string
  /** The beginning of an id, which digits follow. */
  idPrefix(text: string): string
  offer(id: string, fields: string): string
  event(offers: readonly string[]): string
}

const formats: Readonly<Record<Wire, Format>> = {
  // Each field begins with a comma.
  'application/json': {
    convert(fields) {
      const inner = asciiJson(JSON.stringify(mesosDocument('Offer', fields))).slice(1, -1)
      return inner && `,${inner}`
    },
    idPrefix: (text) => asciiJson(JSON.stringify(text)).slice(1, -1),
    offer: (id, fields) => `{"id":{"value":"${id}"}${fields}}`,
    event: (offers) => `{"type":"OFFERS","offers":{"offers":[${offers.join(',')}]}}`,
  },
  'application/x-protobuf': {
    convert: (fields) => latin1(toProtobuf('Offer', fields)),
    idPrefix: (text) => latin1(Buffer.from(text)),
    offer: (id, fields) => delimited(1, delimited(1, delimited(1, id)) + fields),
    event: (offers) =>
      latin1(toProtobuf('scheduler.Event', { type: 'OFFERS' })) + delimited(3, offers.join('')),
  },
}

/** An agent's fields, with the `url` that the gateway adds. */
interface Agent {
  readonly part: AgentPart
  text: string
  address: AgentAddress | undefined
  /** Of the addresses, when `address` was last looked up. */
  revision: object | undefined
}

/** Room for the parts of 50,000 agents, in each of the two caches. */
const bounds = {
  maxSize: 32 * 2 ** 20,
  sizeCalculation: (_: unknown, key: string) => 2 * key.length + 200,
}
// By the format and the contents of a part.
const knownAgents = new LRUCache<string, Agent>(bounds)
const knownAllocations = new LRUCache<string, string>(bounds)

/** The offers of one stream. */
export class OfferRecords {
  readonly #format: Format
  readonly #addresses: AgentAddresses
  readonly #cache: OfferCache<Agent, string, string>
  #framework = ''

  constructor(wire: Wire, addresses: AgentAddresses) {
    const format = formats[wire]
    const once = <T extends {}>(known: LRUCache<string, T>, part: object, make: () => T): T => {
      const key = wire + JSON.stringify(part)
      const found = known.get(key) ?? make()
      known.set(key, found)
      return found
    }
    this.#format = format
    this.#addresses = addresses
    this.#cache = new OfferCache({
      agent: (part) =>
        once(knownAgents, part, () => ({
          part,
          text: '',
          address: undefined,
          revision: undefined,
        })),
      allocation: (part) => once(knownAllocations, part, () => format.convert(part)),
      offer: (id, agent, allocation) =>
        format.offer(id, this.#framework + this.#textOf(agent) + allocation),
    })
  }

  /** Empty for an event that came before. Undefined if an earlier one is missing. */
  read(framework_id: FrameworkId, event: CompactOffers): Uint8Array | undefined {
    const format = this.#format
    this.#framework ||= format.convert({ framework_id })
    const offers = this.#cache.read({ ...event, id_prefix: format.idPrefix(event.id_prefix) })
    if (offers === undefined) return undefined
    if (offers.length === 0) return new Uint8Array(0)
    const whole = format.event(offers)
    return Buffer.from(`${whole.length}\n${whole}`, 'latin1')
  }

  #textOf(agent: Agent): string {
    const addresses = this.#addresses
    if (agent.revision === addresses.revision) return agent.text
    const { part } = agent
    const address = addresses.ofId(part.agent_id.value)
    if (agent.revision === undefined || agent.address !== address)
      agent.text = this.#format.convert({ url: urlOf({ ...part }, addresses), ...part })
    agent.address = address
    agent.revision = addresses.revision
    return agent.text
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
