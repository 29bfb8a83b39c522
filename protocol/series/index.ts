/** Encodes the messages that come with every task. */
import type { Format } from '../encoding/codec.ts'
import { Series } from './series.ts'
import { syntaxOf } from './syntax.ts'

/** Returns a faster `encode` for documents that resemble each other. Its results share their memory. */
export function seriesEncoder(): (document: object, format?: Format) => Uint8Array {
  const all = new Map<Format, Series>()
  return (document, format = 'msgpack') => {
    if (!all.has(format)) all.set(format, new Series(syntaxOf(format)))
    return all.get(format)!.encode(document)
  }
}
