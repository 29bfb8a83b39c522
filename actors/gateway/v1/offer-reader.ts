/**
 * Reads OFFERS events in MessagePack field by field. Only the id of an offer is new each time, so the other fields are
 * converted once and then recognised by their bytes. Most are found without a search: those before `agent_id` are
 * usually the same as in the offer before, and those after it the same as in the last offer of that agent.
 *
 * Bytes are kept as Latin-1 text, because strings are cheaper to cut, compare and look up than buffers.
 */
import { decodeLimits, encode, unpack } from '../../../protocol/codec.ts'
import { Scanner } from '../../../protocol/codec-scan.ts'
import type { Document } from './documents.ts'

/** A field of an offer, other than its id. */
export interface OfferField<Part> {
  readonly name: string
  readonly part: Part
}

/**
 * @param id has at most 125 letters, digits, `_` and `-`
 * @param fields valid only during the call
 * @param agent the field `agent_id`, which is also among `fields`
 */
export type TakeOffer<Part> = (
  id: string,
  fields: readonly OfferField<Part>[],
  agent: OfferField<Part>,
) => void

interface Field<Part> extends OfferField<Part> {
  readonly bytes: string
  /** For `agent_id`: the fields after it in the last offer. */
  readonly following: Field<Part>[] | undefined
}

const isOffers = encode({ type: 'OFFERS' }).subarray(1)
const beforeOffers = latin1(encode({ offers: { offers: null } })).slice(1, -1)
const beforeId = latin1(encode({ id: { value: null } })).slice(1, -1)
const plainId = /^[\w-]{1,125}$/
/** Room for the fields of 50,000 agents. */
const knownBytesMax = 64 * 1024 * 1024

export class OfferReader<Part> {
  readonly #convert: (name: string, value: unknown) => Part
  readonly #known = new Map<string, Field<Part>>()
  /** An estimate that includes the converted parts. */
  #knownBytes = 0

  /** @param convert may throw, to refuse the event */
  constructor(convert: (name: string, value: unknown) => Part) {
    this.#convert = convert
  }

  /**
   * Passes each offer to `take`, and returns the event without its offers. Undefined for other events, and for bytes
   * that the master did not encode in its usual way. It may have taken some offers by then.
   */
  read(data: Uint8Array, take: TakeOffer<Part>): Document | undefined {
    for (let at = 0; at < isOffers.length; at++) if (data[at + 1] !== isOffers[at]) return undefined
    try {
      return this.#event(new Cursor(data), take)
    } catch {
      return undefined
    }
  }

  #event(cursor: Cursor, take: TakeOffer<Part>): Document {
    const count = cursor.count(0x80) - 1
    const event = cursor.document(cursor.skipFields(count), count)
    if (!cursor.skip(beforeOffers)) throw new Error('offers must come last')
    const fields: Field<Part>[] = []
    for (let left = cursor.count(0x90); left > 0; left--) this.#offer(cursor, fields, take)
    if (!cursor.isAtEnd) throw new Error('the event has another length')
    return event
  }

  /** @param fields of the offer before, which are replaced */
  #offer(cursor: Cursor, fields: Field<Part>[], take: TakeOffer<Part>): void {
    let id: string | undefined
    let agent: Field<Part> | undefined
    let count = 0
    let afterAgent = 0
    for (let left = cursor.count(0x80); left > 0; left--) {
      if (id === undefined && cursor.skip(beforeId)) {
        id = cursor.shortString()
        continue
      }
      const field =
        agent === undefined
          ? this.#field(cursor, fields, count)
          : this.#field(cursor, agent.following!, afterAgent++)
      fields[count++] = field
      if (field.following !== undefined) agent ??= field
    }
    if (id === undefined || !plainId.test(id) || agent === undefined)
      throw new Error('an id is missing or unusual')
    if (fields.length > count) fields.length = count
    take(id, fields, agent)
  }

  /** Tries the field that was last at this index, and leaves the actual one there. */
  #field(cursor: Cursor, last: Field<Part>[], index: number): Field<Part> {
    const expected = last[index]
    if (expected !== undefined && cursor.skip(expected.bytes)) return expected
    const start = cursor.skipFields(1)
    last[index] = this.#known.get(cursor.textFrom(start)) ?? this.#add(cursor, start)
    return last[index]
  }

  #add(cursor: Cursor, start: number): Field<Part> {
    const [name, value] = Object.entries(cursor.document(start, 1))[0]!
    if (name === 'id') throw new Error('the id is repeated or unusual')
    const bytes = cursor.copyFrom(start)
    const following = name === 'agent_id' ? [] : undefined
    const field = { name, part: this.#convert(name, value), bytes, following }
    // All at once, because the fields refer to each other.
    if (this.#knownBytes > knownBytesMax) {
      this.#known.clear()
      this.#knownBytes = 0
    }
    this.#known.set(bytes, field)
    this.#knownBytes += 2 * bytes.length + 300
    return field
  }
}

/** A position in an event. The methods throw if the bytes are not as expected. */
class Cursor {
  readonly #data: Buffer
  readonly #text: string
  readonly #scanner: Scanner
  #at = 0

  constructor(data: Uint8Array) {
    this.#data = Buffer.from(data.buffer, data.byteOffset, data.length)
    this.#text = this.#data.toString('latin1')
    this.#scanner = new Scanner(data, decodeLimits)
  }

  get isAtEnd(): boolean {
    return this.#at === this.#text.length
  }

  /** Whether these bytes came next. Not with `startsWith`, which compares one character at a time. */
  skip(bytes: string): boolean {
    const end = this.#at + bytes.length
    if (this.#text.charCodeAt(end - 1) !== bytes.charCodeAt(bytes.length - 1)) return false
    if (this.#text.slice(this.#at, end) !== bytes) return false
    this.#at = end
    return true
  }

  /** Checks them against the limits, and returns where they began. */
  skipFields(count: number): number {
    const start = this.#at
    for (let left = count; left > 0; left--) this.#at = this.#scanner.field(this.#at, 0)
    if (this.#at > this.#text.length) throw new Error('the event is cut off')
    return start
  }

  /** Reads the header of a map (0x80) or an array (0x90). */
  count(kind: 0x80 | 0x90): number {
    const type = this.#data[this.#at++]!
    if ((type & 0xf0) === kind) return type & 0x0f
    if (kind !== 0x90 || type !== 0xdc) throw new Error('unexpected type')
    this.#at += 2
    return this.#data.readUInt16BE(this.#at - 2)
  }

  /** Reads a string of less than 256 bytes. */
  shortString(): string {
    const type = this.#data[this.#at++]!
    if (type !== 0xd9 && (type & 0xe0) !== 0xa0) throw new Error('unexpected type')
    const length = type === 0xd9 ? this.#data.readUInt8(this.#at++) : type & 0x1f
    this.#at += length
    return this.copyFrom(this.#at - length)
  }

  /** A slice, which keeps the whole event in memory. */
  textFrom(start: number): string {
    return this.#text.slice(start, this.#at)
  }

  copyFrom(start: number): string {
    return this.#data.toString('latin1', start, this.#at)
  }

  /** The fields that were just skipped. @param count below 16 */
  document(start: number, count: number): Document {
    const map = Buffer.concat([Uint8Array.of(0x80 | count), this.#data.subarray(start, this.#at)])
    return unpack(map) as Document
  }
}

/** A character for each byte. */
export function latin1(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1')
}
