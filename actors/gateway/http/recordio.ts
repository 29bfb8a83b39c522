/** RecordIO, the framing of Mesos' streams: the length in bytes, a line feed, and the bytes. */

import { type TopMessage, toProtobuf, type Wire } from '../v1/protobuf/index.ts'
import { toMesosJson } from '../v1/protobuf/json.ts'
import { invalid } from './responses.ts'

const textDecoder = new TextDecoder()
const lineFeed = 10
/** Number of digits of the largest 64-bit number. */
const lengthDigitsMax = 20
// biome-ignore lint/suspicious/noControlCharactersInRegex: all that is not ASCII
const beyondAscii = /[^\x00-\x7f]/

export function encodeRecord(wire: Wire, message: TopMessage, event: object): Uint8Array {
  if (wire === 'application/json') return jsonRecord(toMesosJson(message, event))
  const bytes = toProtobuf(message, event)
  return Buffer.concat([Buffer.from(`${bytes.length}\n`, 'latin1'), bytes])
}

/**
 * One event as a JSON record. It is pure ASCII, because JavaScript clients treat the length as a
 * number of characters.
 */
export function jsonRecord(text: string): Uint8Array {
  const ascii = asciiJson(text)
  return Buffer.from(`${ascii.length}\n${ascii}`, 'latin1')
}

/** Characters beyond the basic plane become two escapes, as in JSON. */
export function asciiJson(text: string): string {
  if (!beyondAscii.test(text)) return text
  return text.replaceAll(/[\u0080-\uffff]/g, (character) => {
    return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
  })
}

/** The records of a body, each as soon as it is complete. Rejects with CallRefused. */
export async function* readRecords(
  body: AsyncIterable<Uint8Array> | null,
  bytesMax: number,
): AsyncGenerator<Uint8Array, void> {
  let rest: Uint8Array = new Uint8Array()
  for await (const chunk of body ?? []) {
    rest = rest.length === 0 ? chunk : Buffer.concat([rest, chunk])
    for (;;) {
      const head = rest.indexOf(lineFeed)
      const digits = textDecoder.decode(rest.subarray(0, head < 0 ? lengthDigitsMax + 1 : head))
      const length = Number(digits)
      if (digits.length > lengthDigitsMax || !(head < 0 ? /^\d*$/ : /^\d+$/).test(digits))
        throw invalid('each record must begin with its length and a line feed')
      if (length > bytesMax) throw invalid(`a record has at most ${bytesMax} bytes`)
      const end = head + 1 + length
      if (head < 0 || rest.length < end) break
      yield rest.subarray(head + 1, end)
      rest = rest.subarray(end)
    }
  }
  if (rest.length > 0) throw invalid('the last record is incomplete')
}
