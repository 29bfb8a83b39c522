/** Converts program output to lines with colours. Its content always stays text. */

export interface Span {
  readonly text: string
  /** `red bold`, as classes of output.css. */
  readonly look: string
}

const colours = ['black', 'red', 'green', 'yellow', 'blue', 'magenta', 'cyan', 'white']
// biome-ignore lint/suspicious/noControlCharactersInRegex: sequences of terminals begin with a control character
const sequence = /\u001b(?:\[([\d;:]*)([@-~])|\][^\u0007\u001b]*(?:\u0007|\u001b\\)|[@-Z\\^_])/g

/** Splits a line into parts with the same style. Sequences that move the cursor are removed. */
export function spansOf(line: string): Span[] {
  // Text overwritten after a carriage return is invisible in a terminal, too.
  const shown = line.replace(/\r+$/, '')
  const text = shown.slice(shown.lastIndexOf('\r') + 1)
  if (!text.includes('\u001b')) return [{ text, look: '' }]
  const spans: Span[] = []
  let from = 0
  let colour = ''
  let bold = false
  const add = (to: number) => {
    if (to > from) {
      const look = [colour, bold && 'bold'].filter(Boolean).join(' ')
      spans.push({ text: text.slice(from, to), look })
    }
  }
  for (const match of text.matchAll(sequence)) {
    add(match.index)
    from = match.index + match[0].length
    if (match[2] !== 'm') continue
    for (const code of (match[1] || '0').split(/[;:]/).map(Number)) {
      if (code === 0) [colour, bold] = ['', false]
      else if (code === 1) bold = true
      else if (code === 22) bold = false
      else if (code === 39) colour = ''
      else if (code >= 30 && code <= 37) colour = colours[code - 30] ?? ''
      else if (code >= 90 && code <= 97) colour = colours[code - 90] ?? ''
      // Numbered colours have further parameters, which would otherwise mean something else.
      else if (code === 38 || code === 48) break
    }
  }
  add(text.length)
  return spans.length > 0 ? spans : [{ text: '', look: '' }]
}

/** The text that a line shows, without colours. */
export function plainText(line: string): string {
  return spansOf(line)
    .map(({ text }) => text)
    .join('')
}

export interface Line {
  /** Position of its first byte in the file. */
  readonly offset: number
  readonly text: string
}

/** @param offset position of `data` in the file */
export function linesOf(data: Uint8Array, offset: number): Line[] {
  // `stream` holds back a character whose last bytes have not been written yet.
  const texts = new TextDecoder().decode(data, { stream: true }).split('\n')
  return lineEnds(data).map((_, index, ends) => ({
    offset: offset + (ends[index - 1] ?? 0),
    text: texts[index] ?? '',
  }))
}

/** The position after each line. The last line needs no line break. */
export function lineEnds(data: Uint8Array): number[] {
  const ends: number[] = []
  for (let end = 0; end < data.length; ends.push(end))
    end = data.indexOf(0x0a, end) + 1 || data.length
  return ends
}
