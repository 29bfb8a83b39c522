/**
 * Takes the messages out of what a NATS server sends, and leaves all other lines to the library. The
 * library's own parser makes a view of every field, and copies a message again for each chunk that it
 * spans. Format: https://docs.nats.io/nats-protocol/nats-protocol
 *
 *     MSG <subject> <sid> [reply] <bytes>
 *     HMSG <subject> <sid> [reply] <bytes of headers> <bytes>
 */
import type { Delivery } from '../../runtime/ports.ts'
import { callerOf } from './callers.ts'

export interface NatsReaderListener {
  /** `sid` is the number of the subscription. */
  message(sid: number, delivery: Delivery): void
  /** Any other line, with its line end. */
  control(line: Uint8Array): void
}

/** The line before a payload. */
interface Head {
  readonly subject: string
  readonly sid: number
  readonly reply: string | undefined
  readonly headerBytes: number
  /** Includes the headers. */
  readonly bytes: number
}

const LINE_FEED = 0x0a
/** Far more than the longest line, an INFO with all addresses of a cluster. */
const LINE_BYTES_MAX = 1024 * 1024

export class NatsReader {
  readonly #listener: NatsReaderListener
  /** The beginning of a line that continues in the next chunk. */
  #line: Buffer | undefined
  /** A message that continues in the next chunk. */
  #partial: { readonly head: Head; readonly content: Buffer; filled: number } | undefined

  constructor(listener: NatsReaderListener) {
    this.#listener = listener
  }

  /**
   * Deliveries are views into the chunk, so it must never change.
   * @throws Error if the server does not follow the protocol
   */
  read(received: Buffer): void {
    const chunk = this.#line === undefined ? received : Buffer.concat([this.#line, received])
    this.#line = undefined
    let at = this.#continueMessage(chunk, 0)
    while (at < chunk.length) {
      const end = chunk.indexOf(LINE_FEED, at) + 1
      if (end === 0) break
      const head = parseHead(chunk.toString('utf8', at, end))
      if (head === undefined) this.#listener.control(chunk.subarray(at, end))
      at = head === undefined ? end : this.#beginMessage(head, chunk, end)
    }
    if (chunk.length - at > LINE_BYTES_MAX) throw new Error('the broker sent an endless line')
    if (at < chunk.length) this.#line = chunk.subarray(at)
  }

  /** Returns how far it has read the chunk. */
  #beginMessage(head: Head, chunk: Buffer, at: number): number {
    // A line end follows the payload.
    const length = head.bytes + 2
    if (at + length > chunk.length) {
      this.#partial = { head, content: Buffer.allocUnsafe(length), filled: 0 }
      return this.#continueMessage(chunk, at)
    }
    this.#deliver(head, chunk, at)
    return at + length
  }

  #continueMessage(chunk: Buffer, at: number): number {
    const partial = this.#partial
    if (partial === undefined) return at
    const copied = chunk.copy(partial.content, partial.filled, at)
    partial.filled += copied
    if (partial.filled === partial.content.length) {
      this.#partial = undefined
      this.#deliver(partial.head, partial.content, 0)
    }
    return at + copied
  }

  #deliver({ subject, sid, reply, headerBytes, bytes }: Head, source: Buffer, at: number): void {
    if (source[at + bytes + 1] !== LINE_FEED)
      throw new Error(`a message on ${subject} does not have the announced length`)
    const headers = headerBytes > 0 ? source.subarray(at, at + headerBytes) : undefined
    const data = source.subarray(at + headerBytes, at + bytes)
    const caller = headers && callerOf(headers)
    const noResponders = headers !== undefined && data.length === 0 && status503.test(`${headers}`)
    this.#listener.message(sid, { subject, data, reply, caller, noResponders })
  }
}

const status503 = /^NATS\/1\.0 +503\b/
// Not `\s`, which includes characters that subjects may contain.
const plainHead = /^MSG[ \t]+([^ \t]+)[ \t]+(\d+)[ \t]+(?:([^ \t]+)[ \t]+)??()(\d+)[ \t\r]*\n/i
const headersHead =
  /^HMSG[ \t]+([^ \t]+)[ \t]+(\d+)[ \t]+(?:([^ \t]+)[ \t]+)??(\d+)[ \t]+(\d+)[ \t\r]*\n/i

/** Undefined if the line does not announce a message. */
function parseHead(line: string): Head | undefined {
  const fields = plainHead.exec(line) ?? headersHead.exec(line)
  if (fields === null) return undefined
  return {
    subject: fields[1]!,
    sid: Number(fields[2]),
    reply: fields[3],
    headerBytes: Number(fields[4]),
    bytes: Number(fields[5]),
  }
}
