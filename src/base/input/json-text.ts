/**
 * JSON with comments and trailing commas, as editors allow in their settings. They are replaced by
 * spaces, so that the positions in the parser's messages stay correct. `JSON.parse` does the rest.
 */

const STRING = String.raw`"(?:\\[\s\S]|[^"\\])*"`
const COMMENT = new RegExp(String.raw`${STRING}|//[^\n]*|/\*[\s\S]*?\*/`, 'g')
const TRAILING_COMMA = new RegExp(String.raw`${STRING}|,(?=\s*[\]}])`, 'g')

/** @throws SyntaxError as `JSON.parse` does */
export function parseJsonText(text: string): unknown {
  return JSON.parse(blanked(text))
}

/** The text as strict JSON, with everything in its place; undefined if it is not JSON. */
export function strictJson(text: string): string | undefined {
  const strict = blanked(text)
  try {
    JSON.parse(strict)
    return strict
  } catch {
    return undefined
  }
}

function blanked(text: string): string {
  return text
    .replace(/^\ufeff/, ' ')
    .replace(COMMENT, blank)
    .replace(TRAILING_COMMA, blank)
}

function blank(found: string): string {
  return found.startsWith('"') ? found : found.replace(/[^\n]/g, ' ')
}
