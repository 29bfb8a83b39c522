/** Draws the rate and the waits of a cluster against its load. */
import { drawPage, letterWidth, margin, text, width } from '../../src/bench/svg.ts'
import { figure } from '../../src/bench/testbed.ts'

export interface Step {
  /** Percent of the cluster's CPUs. */
  readonly load: number
  /** Tasks per second. */
  readonly submitted: number
  readonly started: number
  readonly p50Ms: number
  readonly p99Ms: number
  readonly masterUs: number
}

export interface Curve {
  readonly name: string
  readonly steps: readonly Step[]
}

interface Axis {
  /** At equal distances. */
  readonly labels: readonly string[]
  /** From 0 at the first label to 1 at the last. */
  readonly place: (step: Step) => number
}

const left = 84
const right = width - 44
const panelHeight = 160
const ratesTop = 150
const waitsTop = 375

const style = `
  .grid { stroke: #9198a1; opacity: 0.4 }
  .y { text-anchor: end }
  .x { text-anchor: middle }
  polyline { fill: none; stroke: currentColor; stroke-width: 2.5 }
  circle { fill: currentColor }
  .curve0 { color: #2f81f7 }
  .curve1 { color: #db6d28; stroke-dasharray: 7 4 }
  .curve2 { color: #818b98 }
`

const waits: Axis = {
  labels: ['10 ms', '100 ms', '1 s', '10 s', '100 s'],
  place: ({ p99Ms }) => Math.log10(Math.max(1, p99Ms / 10)) / 4,
}

/** The text of an SVG file. */
export function drawSaturation(curves: readonly Curve[], subtitle: string): string {
  const steps = curves.flatMap((curve) => curve.steps)
  const load = linearAxis(steps, 'submitted')
  const bottom = waitsTop + panelHeight
  return drawPage({ title: 'A cluster under rising load', subtitle, height: bottom + 72, style }, [
    ...drawLegend(curves),
    text(margin, ratesTop - 20, 'name', 'Tasks started per second'),
    ...drawPanel(curves, ratesTop, load, linearAxis(steps, 'started')),
    text(margin, waitsTop - 20, 'name', 'P99 of their waits'),
    ...drawPanel(curves, waitsTop, load, waits),
    ...load.labels.map((label, at, { length }) =>
      text(xOf(at / (length - 1)), bottom + 26, 'subtitle x', label),
    ),
    text(xOf(0.5), bottom + 54, 'x', 'Tasks submitted per second'),
  ])
}

function xOf(place: number): number {
  return Math.round(left + place * (right - left))
}

function linearAxis(steps: readonly Step[], field: keyof Step): Axis {
  const most = Math.max(5, ...steps.map((step) => step[field]))
  const power = 10 ** Math.floor(Math.log10(most / 5))
  const gap = power * Math.ceil(most / 5 / power)
  const gaps = Math.ceil(most / gap)
  return {
    labels: Array.from({ length: gaps + 1 }, (_, at) => figure(at * gap)),
    place: (step) => step[field] / (gaps * gap),
  }
}

function drawLegend(curves: readonly Curve[]): string[] {
  let next = margin
  return curves.flatMap(({ name }, index) => {
    const x = next
    next += 40 + Math.round(name.length * letterWidth)
    return [
      `<polyline class="curve${index}" points="${x},88 ${x + 18},88"/>`,
      text(x + 24, 94, 'label', name),
    ]
  })
}

function drawPanel(curves: readonly Curve[], top: number, across: Axis, up: Axis): string[] {
  const yOf = (place: number) => Math.round(top + (1 - place) * panelHeight)
  const grid = up.labels.flatMap((label, at, { length }) => {
    const y = yOf(at / (length - 1))
    return [
      `<path class="grid" d="M${left} ${y}H${right}"/>`,
      text(left - 8, y + 6, 'subtitle y', label),
    ]
  })
  const lines = curves.map(({ steps }, index) => {
    const points = steps
      .toSorted((a, b) => a.load - b.load)
      .map((step) => [xOf(across.place(step)), yOf(up.place(step))])
    const dots = points.map(([x, y]) => `<circle cx="${x}" cy="${y}" r="4"/>`)
    return `<g class="curve${index}"><polyline points="${points.join(' ')}"/>${dots.join('')}</g>`
  })
  return [...grid, ...lines]
}
