/**
 * Frames that arrive in pieces: one at a time for each peer, because pieces of two frames never
 * mix. Their total size is bounded. A frame that does not fit is refused, and its sender learns
 * that the connection between the nodes is broken.
 */
import { concat } from '../../../protocol/encoding/splice.ts'
import { decodeArray, FRAME_BYTES_MAX, type Piece } from './wire.ts'

/** Maximum size of all unfinished frames together, bytes. */
const ASSEMBLY_BYTES_MAX = 4 * FRAME_BYTES_MAX

interface PartialFrame {
  readonly count: number
  readonly pieces: Uint8Array[]
  bytes: number
}

export class Reassembler {
  readonly #partial = new Map<string, PartialFrame>()
  #bytes = 0

  /** Current size of all unfinished frames, bytes. */
  get bytes(): number {
    return this.#bytes
  }

  /**
   * Takes the next piece of a peer's frame. Returns the envelopes once it is complete.
   * @throws Error if it is too large; the rest of it is then ignored, as after a loss
   */
  add(peer: string, { count, index, bytes }: Piece): unknown[] | undefined {
    if (index === 0) {
      this.drop(peer)
      this.#partial.set(peer, { count, pieces: [], bytes: 0 })
    }
    const assembly = this.#partial.get(peer)
    // The rest of a frame whose beginning was lost. The frame count has already revealed the loss.
    if (assembly === undefined) return undefined
    if (assembly.count !== count || assembly.pieces.length !== index) {
      this.drop(peer)
      throw new Error('a piece arrived out of order')
    }
    assembly.pieces.push(bytes)
    assembly.bytes += bytes.length
    this.#bytes += bytes.length
    if (assembly.bytes > FRAME_BYTES_MAX + 4096 || this.#bytes > ASSEMBLY_BYTES_MAX) {
      this.drop(peer)
      throw new Error('the frame in pieces is too large')
    }
    if (assembly.pieces.length < count) return undefined
    this.drop(peer)
    return decodeArray(concat(assembly.pieces))
  }

  drop(peer: string): void {
    const assembly = this.#partial.get(peer)
    if (assembly === undefined) return
    this.#bytes -= assembly.bytes
    this.#partial.delete(peer)
  }
}
