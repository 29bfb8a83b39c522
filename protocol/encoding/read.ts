/**
 * Reads MessagePack with msgpackr, which has no limits of its own and accepts extension types. Even with
 * the scan before it, a general decoder of our own is not measurably faster end to end.
 */
import { type Options, Unpackr } from 'msgpackr'
import type { DecodeLimits } from './scan.ts'
import { scanMessagePack } from './scan.ts'

/** What an integer beyond 2^53 becomes: the nearest number, or a BigInt. */
export type LargeIntegers = 'nearest' | 'exact'

const options: Options = {
  useRecords: false,
  // It renames the key `__proto__`, which would set the prototype, to `__proto_`.
  mapsAsObjects: true,
  // Views would keep the whole payload in memory.
  copyBuffers: true,
}

const decoders: Readonly<Record<LargeIntegers, Unpackr>> = {
  nearest: new Unpackr({ ...options, int64AsType: 'number' }),
  // The library documents `auto`, but its types lack it.
  exact: new Unpackr({ ...options, int64AsType: 'auto' as 'bigint' }),
}

/**
 * The value that fills `bytes`, which may come from anybody. It shares no memory with them.
 * @throws Error with a sentence about the first fault
 */
export function readMessagePack(
  bytes: Uint8Array,
  limits: DecodeLimits,
  largeIntegers: LargeIntegers,
): unknown {
  scanMessagePack(bytes, limits)
  return readTrusted(bytes, largeIntegers)
}

/** The same without limits, for bytes that this program wrote. */
export function readTrusted(bytes: Uint8Array, largeIntegers: LargeIntegers): unknown {
  // With a Node Buffer every binary field would be a Buffer too, which prints and compares
  // differently. msgpackr also adds a property to the array that it is given.
  const view = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length)
  return decoders[largeIntegers].unpack(view)
}
