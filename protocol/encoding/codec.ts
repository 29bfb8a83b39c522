/**
 * Converts between values and bytes: MessagePack (plain maps, no extension types) or JSON,
 * distinguished by the first byte.
 *
 * Decoding accepts any input from the network. Depths and lengths are checked before they are used.
 * So no input can overflow the stack, allocate far more memory than its own size, or throw.
 *
 * Whole numbers travel as integers of up to 64 bits. They are decoded to the nearest number, like
 * those in JSON. Beyond 2^53 this may be inexact, so all schemas except time schemas refuse such
 * numbers.
 */
import { Packr, RESERVE_START_SPACE } from 'msgpackr'
import { err, ok, type Result } from '../result.ts'
import { writeIntegers } from './integers.ts'
import { toJson } from './json.ts'
import { readMessagePack, readTrusted } from './read.ts'
import { type DecodeLimits, scanJson } from './scan.ts'

export type { DecodeLimits }

export type Format = 'msgpack' | 'json'

export interface Decoded {
  readonly format: Format
  readonly value: unknown
}

/** The runtime reassembles messages up to 64 MiB; listings of 50,000 agents have some 10 million values. */
export const decodeLimits: DecodeLimits = Object.freeze({
  bytesMax: 64 * 1024 * 1024,
  depthMax: 64,
  valuesMax: 16 * 1024 * 1024,
})

/**
 * For messages from frameworks, executors and operators. Enough for about 5,000 tasks in one
 * ACCEPT, and for about 20 MB of memory during the check.
 */
export const callLimits: DecodeLimits = Object.freeze({
  bytesMax: 4 * 1024 * 1024,
  depthMax: 64,
  valuesMax: 256 * 1024,
})

const packr = new Packr({
  useRecords: false,
  variableMapSize: true,
  // A field set to undefined is left out, as in JSON; msgpackr itself would use an extension type.
  skipValues: [undefined],
  encodeUndefinedAsNil: true,
} as ConstructorParameters<typeof Packr>[0])
// Results are views into a buffer, which is replaced when it is full: by default after 6 KiB.
packr.useBuffer(Buffer.allocUnsafeSlow(64 * 1024))

const textEncoder = new TextEncoder()
const textDecoder = new TextDecoder('utf-8', { fatal: true })

/** `{` in ASCII. In MessagePack it is the number 123, which is not a valid message. */
const openingBrace = 0x7b
/**
 * Space, tab and line breaks. In MessagePack they are small numbers, which are not valid messages
 * either.
 */
const whiteSpace: readonly unknown[] = [0x20, 0x09, 0x0a, 0x0d]
/** The byte-order mark of UTF-8. */
const mark = [0xef, 0xbb, 0xbf]

/**
 * The format of a payload: JSON if it starts with `{`, optionally after a byte-order mark and white
 * space. An empty payload counts as MessagePack.
 */
export function formatOf(bytes: Uint8Array): Format {
  // MessagePack's small maps, which are nearly all messages.
  if (bytes[0]! >> 4 === 0x8) return 'msgpack'
  let position = mark.every((byte, index) => bytes[index] === byte) ? mark.length : 0
  while (whiteSpace.includes(bytes[position])) position++
  return bytes[position] === openingBrace ? 'json' : 'msgpack'
}

/**
 * Encodes plain data into a new buffer that is never overwritten. Undefined fields are left out. In
 * JSON, bytes become Base64 text.
 */
export function encode(value: unknown, format: Format = 'msgpack'): Uint8Array {
  if (format === 'json') return textEncoder.encode(encodeText(value))
  const bytes = packr.pack(value)
  writeIntegers(bytes)
  return bytes
}

/** The same as JSON text. */
export function encodeText(value: unknown): string {
  return JSON.stringify(toJson(value))
}

/** Decodes one payload. The error is a sentence. This never throws, whatever the input. */
export function decode(bytes: Uint8Array, limits: DecodeLimits = decodeLimits): Result<Decoded> {
  if (bytes.length === 0) return err('the payload is empty')
  if (bytes.length > limits.bytesMax) {
    return err(`the payload has ${bytes.length} bytes, the limit is ${limits.bytesMax}`)
  }
  const format = formatOf(bytes)
  if (format === 'json') return decodeJson(bytes, limits)
  try {
    return ok({ format, value: readMessagePack(bytes, limits, 'nearest') })
  } catch (error) {
    return err((error as Error).message)
  }
}

function decodeJson(bytes: Uint8Array, limits: DecodeLimits): Result<Decoded> {
  const problem = scanJson(bytes, limits)
  if (problem) return err(problem)
  try {
    return ok({ format: 'json', value: JSON.parse(textDecoder.decode(bytes)) })
  } catch (error) {
    return err(`the payload is not valid json: ${(error as Error).message}`)
  }
}

/**
 * MessagePack for this program itself, on disk and between its nodes. It is faster than `encode`,
 * and `unpack` restores every number exactly. Whole numbers beyond 32 bits are float64.
 */
export function pack(value: unknown): Uint8Array {
  return packr.pack(value)
}

/** Like `pack`, after so many bytes that the caller may fill: at most 255. */
export function packAfter(room: number, value: unknown): Uint8Array {
  return packr.pack(value, RESERVE_START_SPACE | room)
}

/**
 * Decodes MessagePack that this program wrote itself (on its own disk or node). Integers that a
 * number cannot hold become BigInts.
 * @throws if it is malformed; use `decode` for input from others
 */
export function unpack(bytes: Uint8Array): unknown {
  return readTrusted(bytes, 'exact')
}
