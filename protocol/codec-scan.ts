/**
 * Checks the limits of a JSON payload in one pass, without recursion, before the parser sees it. Also
 * has the sentences about limits, which are the same for MessagePack.
 */
import type { DecodeLimits } from './codec.ts'

const quote = 0x22
const backslash = 0x5c
const comma = 0x2c
const openBracket = 0x5b
const closeBracket = 0x5d
const openBrace = 0x7b
const closeBrace = 0x7d

/** Checks nesting and size of a JSON text. Whether it is valid JSON is left to the parser. */
export function scanJson(bytes: Uint8Array, limits: DecodeLimits): string | undefined {
  let depth = 0
  let values = 1
  let inString = false
  for (let position = 0; position < bytes.length; position++) {
    const byte = bytes[position]!
    if (inString) {
      if (byte === backslash) position++
      else if (byte === quote) inString = false
      continue
    }
    switch (byte) {
      case quote:
        inString = true
        break
      case openBrace:
      case openBracket:
        values++
        if (++depth > limits.depthMax) return tooDeep(limits)
        break
      case closeBrace:
      case closeBracket:
        depth--
        break
      case comma:
        if (++values > limits.valuesMax) return tooMany(limits)
        break
    }
  }
  return undefined
}

export function tooMany(limits: DecodeLimits): string {
  return `it holds more than ${limits.valuesMax} values`
}

export function tooDeep(limits: DecodeLimits): string {
  return `it is nested more than ${limits.depthMax} deep`
}
