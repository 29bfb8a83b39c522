/** Draws a chart of bars as the text of an SVG file. */
import { drawNotes, drawPage, letterWidth, linePitch, margin, text, width } from './svg.ts'

export interface BarChart {
  readonly title: string
  /** The conditions of the measurement. */
  readonly subtitle: string
  readonly groups: readonly BarGroup[]
  /** Sentences below the bars. */
  readonly notes?: readonly string[]
}

export interface BarGroup {
  readonly name: string
  readonly bars: ReadonlyArray<{
    readonly value: number
    /** Stands to the right of the bar. */
    readonly label: string
    /** Grey, because it is there for comparison. */
    readonly isReference: boolean
  }>
  /** A line below its bars. */
  readonly remark?: string
}

const longestBar = 350
const barHeight = 22
const barPitch = 27
const firstGroup = 88
const groupGap = 42

const style = `
  .reference + text { fill: #59636e }
  .bar { fill: #0969da }
  .reference { fill: #9198a1 }
  @media (prefers-color-scheme: dark) {
    .reference + text { fill: #9198a1 }
    .bar { fill: #4493f8 }
    .reference { fill: #656c76 }
  }
`

export function drawBars({ title, subtitle, groups, notes = [] }: BarChart): string {
  const largest = Math.max(...groups.flatMap(({ bars }) => bars.map(({ value }) => value)))
  const lines: string[] = []
  let y = firstGroup
  for (const { name, bars, remark } of groups) {
    lines.push(text(margin, y + 14, 'name', name))
    y += 22
    for (const { value, label, isReference } of bars) {
      const length = Math.max(2, Math.round((longestBar * value) / largest))
      const kind = isReference ? 'reference' : 'bar'
      lines.push(
        `<rect class="${kind}" x="${margin}" y="${y}" width="${length}" height="${barHeight}" rx="2"/>`,
        text(margin + length + 8, y + 17, 'label', label),
      )
      y += barPitch
    }
    if (remark !== undefined) {
      lines.push(text(margin, y + 14, 'subtitle', remark))
      y += linePitch
    }
    y += groupGap - barPitch
  }
  const letters = Math.max(subtitle.length, ...groups.map(({ name }) => name.length))
  const wide = Math.max(width, Math.ceil(2 * margin + letters * letterWidth))
  const below = drawNotes(notes, y, wide)
  return drawPage({ title, subtitle, width: wide, height: below.bottom, style }, [
    ...lines,
    ...below.elements,
  ])
}
