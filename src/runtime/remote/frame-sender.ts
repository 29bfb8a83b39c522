/**
 * Outgoing envelopes. Those for one actor in one slice share a frame. Each frame gets its number
 * when it is published, so that numbers follow the order of publishing.
 */

import type { Owner } from '../actor/cell.ts'
import type { TraceContext } from '../tracer-port.ts'
import { encodeTraces, type FrameTraces, TRACE_OVERHEAD_BYTES } from './frame-traces.ts'
import {
  encodeFrame,
  encodePieces,
  FRAME_BYTES_MAX,
  HEADER_BYTES_MAX,
  type Header,
  KIND_ENVELOPES,
  KIND_PIECE,
} from './wire.ts'

/**
 * A batch of this size is sent immediately; smaller ones leave at the end of the slice. Sockets are
 * read 64 KiB at a time, and the receiver has to copy a frame that spans two reads.
 */
const BATCH_BYTES = 16 * 1024
/** The broker's "no responders" for node `x` come to the id `_absent-x`. */
const ABSENT = '_absent-'

/** A receiving node, and the number of frames sent to it. */
export interface Address {
  readonly name: string
  readonly incarnation: string
  readonly stream: number
  sent: number
  readonly seen: number
}

interface Batch {
  readonly to: Address
  readonly id: string
  readonly envelopes: Uint8Array[]
  bytes: number
  /** Asks the broker to report if nothing is listening there. */
  probe: boolean
  /** Of its last envelope. */
  trace: TraceContext | undefined
  traces: FrameTraces | undefined
}

export class FrameSender {
  readonly #node: Owner
  /** A numbered frame could not be published. */
  readonly #lost: (to: Address) => void
  #batches = new Map<Address, Map<string, Batch>>()

  constructor(node: Owner, lost: (to: Address) => void) {
    this.#node = node
    this.#lost = lost
  }

  /** The node whose absence the broker reports to this id. */
  absentee(id: string): string | undefined {
    return id.startsWith(ABSENT) ? id.slice(ABSENT.length) : undefined
  }

  queue(to: Address, id: string, bytes: Uint8Array, probe: boolean, trace?: TraceContext): void {
    let batches = this.#batches.get(to)
    if (batches === undefined) {
      batches = new Map()
      this.#batches.set(to, batches)
    }
    let batch = batches.get(id)
    if (batch !== undefined && batch.bytes + bytes.length > FRAME_BYTES_MAX) {
      this.#publish(batch)
      batch = undefined
    }
    if (batch === undefined) {
      batch = { to, id, envelopes: [], bytes: 0, probe: false, trace: undefined, traces: undefined }
      batches.set(id, batch)
    }
    if (trace !== batch.trace) {
      batch.trace = trace
      batch.traces ??= []
      batch.traces.push(batch.envelopes.length, trace ?? null)
      batch.bytes += TRACE_OVERHEAD_BYTES + (trace?.length ?? 0)
    }
    batch.envelopes.push(bytes)
    batch.bytes += bytes.length
    batch.probe ||= probe
    if (batch.bytes >= BATCH_BYTES) {
      batches.delete(id)
      this.#publish(batch)
    }
  }

  /** Forgets the frames queued for a node whose incarnation has ended. */
  discard(to: Address): void {
    this.#batches.delete(to)
  }

  flush(): void {
    if (this.#batches.size === 0) return
    const all = this.#batches
    // A cleared map would keep the envelopes alive until the next full collection (see numbered.ts).
    this.#batches = new Map()
    for (const batches of all.values()) for (const batch of batches.values()) this.#publish(batch)
  }

  #publish({ to, id, envelopes, bytes, probe, traces }: Batch): void {
    if (traces !== undefined) envelopes.push(encodeTraces(traces))
    const { name } = this.#node
    const { connection, mailbox } = this.#node.router.wayTo(to.name)
    const subject = mailbox(to.name, id)
    const reply = probe ? mailbox(name, `${ABSENT}${to.name}`) : undefined
    const { maxPayload } = connection
    try {
      if (bytes + HEADER_BYTES_MAX <= maxPayload) {
        connection.publish(subject, encodeFrame(this.#header(to, KIND_ENVELOPES), envelopes), reply)
      } else {
        const nextHeader = () => this.#header(to, KIND_PIECE)
        for (const piece of encodePieces(nextHeader, envelopes, maxPayload)) {
          connection.publish(subject, piece, reply)
        }
      }
    } catch (error) {
      const fields = { to: to.name, error: String(error) }
      this.#node.log('warn', 'failed to publish a frame', fields)
      this.#lost(to)
    }
  }

  /** Number of the next frame. */
  #header(to: Address, kind: number): Header {
    const { name, incarnation } = this.#node
    const { stream, seen } = to
    const toIncarnation = to.incarnation
    return { node: name, incarnation, toIncarnation, stream, sequence: ++to.sent, seen, kind }
  }
}
