/**
 * What charts have in common. They are SVG files for pages in light and dark mode. Viewers may lack
 * the fonts, so there is room for wider ones.
 */

// In pixels of an unscaled image. Text of 17 is still legible when a phone shows it 360 wide.
export const width = 560
export const margin = 16
/** A little more than the average of common fonts. */
export const letterWidth = 9.5
export const linePitch = 23

const baseStyle = `
  text { font: 17px -apple-system, "Segoe UI", "Noto Sans", Helvetica, Arial, sans-serif; fill: #1f2328 }
  .title { font-size: 21px; font-weight: 600 }
  .name { font-weight: 600 }
  .subtitle { fill: #59636e }
  .page { fill: #fff }
  @media (prefers-color-scheme: dark) {
    text { fill: #f0f6fc }
    .subtitle { fill: #9198a1 }
    .page { fill: #0d1117 }
  }`

export interface Page {
  readonly title: string
  /** The conditions of the measurement. */
  readonly subtitle: string
  /** Default: `width`. */
  readonly width?: number
  readonly height: number
  readonly style: string
}

/** The text of the file. */
export function drawPage(
  { title, subtitle, width: wide = width, height, style }: Page,
  elements: readonly string[],
): string {
  const size = `width="${wide}" height="${height}"`
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" ${size} viewBox="0 0 ${wide} ${height}" role="img">`,
    `<title>${escaped(title)}</title>`,
    `<style>${baseStyle}${style}</style>`,
    `<rect class="page" ${size} rx="6"/>`,
    text(margin, 36, 'title', title),
    text(margin, 62, 'subtitle', subtitle),
    ...elements,
    '</svg>\n',
  ].join('\n')
}

export function text(x: number, y: number, kind: string, content: string): string {
  return `<text class="${kind}" x="${x}" y="${y}">${escaped(content)}</text>`
}

/** Paragraphs from `top` downwards, wrapped to the width of the page. */
export function drawNotes(
  notes: readonly string[],
  top: number,
  wide = width,
): { readonly elements: string[]; readonly bottom: number } {
  const letters = Math.floor((wide - 2 * margin) / letterWidth)
  const wrapped = new RegExp(`\\S.{0,${letters - 1}}(?= |$)`, 'g')
  const elements: string[] = []
  let y = top
  for (const note of notes) {
    for (const [line] of note.matchAll(wrapped)) {
      elements.push(text(margin, y + 14, 'note', line))
      y += linePitch
    }
    y += 10
  }
  return { elements, bottom: y }
}

function escaped(content: string): string {
  return content.replaceAll('&', '&amp;').replaceAll('<', '&lt;')
}
