/** Text from a web page or a word processor may contain spaces that look right and are not. */

const NO_BREAK = /[\u00a0\u2007\u202f]/g

export function hasNoBreakSpace(text: string): boolean {
  return text.search(NO_BREAK) >= 0
}

/**
 * The line of the first no-break space that causes an error. One in a description causes none, and
 * one in an indentation may cause an error in another line.
 * @param errorsOf reads a variant of the text
 */
export function findNoBreakSpace(
  text: string,
  errorsOf: (text: string) => string,
): number | undefined {
  const offsets = [...text.matchAll(NO_BREAK)].map(({ index }) => index)
  if (offsets.length === 0) return undefined
  // Errors quote values.
  const errorsIn = (variant: string) => errorsOf(variant).replace(NO_BREAK, ' ')
  const given = errorsIn(text)
  const matters = (count: number) => {
    const end = (offsets[count - 1] as number) + 1
    return errorsIn(text.slice(0, end).replace(NO_BREAK, ' ') + text.slice(end)) !== given
  }
  if (!matters(offsets.length)) return undefined
  let harmless = 0
  let enough = offsets.length
  while (enough - harmless > 1) {
    const middle = (harmless + enough) >> 1
    if (matters(middle)) enough = middle
    else harmless = middle
  }
  return text.slice(0, offsets[enough - 1]).split('\n').length
}

export const noBreakProblem = 'has a no-break space (U+00A0 or similar): type a normal space there'
