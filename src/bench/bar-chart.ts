/** Draws a chart of bars as the text of an SVG file. */
import { drawPage, margin, text, width } from './svg.ts'

export interface BarChart {
  readonly title: string
  /** The conditions of the measurement. */
  readonly subtitle: string
  readonly groups: readonly BarGroup[]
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
}

const longestBar = 350
const barHeight = 22
const barPitch = 27
const firstGroup = 88
const groupGap = 42
/** A little more than the average of common fonts. */
const letterWidth = 9.5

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

export function drawBars({ title, subtitle, groups }: BarChart): string {
  const largest = Math.max(...groups.flatMap(({ bars }) => bars.map(({ value }) => value)))
  const lines: string[] = []
  let y = firstGroup
  for (const { name, bars } of groups) {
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
    y += groupGap - barPitch
  }
  const letters = Math.max(subtitle.length, ...groups.map(({ name }) => name.length))
  const needed = Math.ceil(2 * margin + letters * letterWidth)
  return drawPage({ title, subtitle, width: Math.max(width, needed), height: y, style }, lines)
}
