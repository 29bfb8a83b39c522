/** Draws a workload as an SVG file: the tasks by their wait, and the cluster over time. */
import { drawNotes, drawPage, linePitch, margin, text, width } from '../../../bench/svg.ts'
import { figure } from '../../../bench/testbed.ts'
import type { Moment } from '../../../bench/workload/tally.ts'
import { originText } from './environment.ts'
import { percent } from './names.ts'
import {
  clusterText,
  frameworksText,
  timeText,
  type WaitBar,
  type WorkloadReport,
  waitBars,
} from './workload-report.ts'

const left = 112
const right = width - margin
const longestBar = 280
const plotHeight = 80
const panelPitch = plotHeight + 70

const style = `
  .axis { font-size: 15px; fill: #59636e }
  .end { text-anchor: end }
  .grid { stroke: #d1d9e0 }
  .bar { fill: #0969da }
  .missing { fill: #cf222e }
  @media (prefers-color-scheme: dark) {
    .axis { fill: #9198a1 }
    .grid { stroke: #3d444d }
    .bar { fill: #4493f8 }
    .missing { fill: #f85149 }
  }
`

interface Series {
  readonly name: string
  readonly remark: string
  /** The top of the axis. */
  readonly most: number
  readonly valueAt: (moment: Moment) => number
  readonly format: (value: number) => string
}

export function drawWorkload(report: WorkloadReport): string {
  const { wait_ms: ms, timeline, utilisation, fairness, per_second, warnings } = report
  const bars = waitBars(report)
  const barsTop = 102
  const panelsTop = barsTop + bars.length * linePitch + 46
  const busy: Series = {
    name: 'CPUs in use',
    remark: `mean ${percent(utilisation)}, fairness ${fairness?.toFixed(3) ?? '-'}`,
    most: 1,
    valueAt: (moment) => moment.utilisation,
    format: percent,
  }
  const waiting: Series = {
    name: 'Waiting tasks',
    remark: `${figure(per_second.tasks_started)} start per second`,
    most: roundUp(Math.max(10, ...timeline.map(({ tasks_waiting }) => tasks_waiting))),
    valueAt: (moment) => moment.tasks_waiting,
    format: figure,
  }
  const ofSlow = report.options.slow > 0 ? ' The bars leave out the tasks of slow frameworks.' : ''
  const notes = drawNotes(
    [`${frameworksText(report)}. Agents are simulated.${ofSlow}`, ...warnings, originText(report)],
    panelsTop + 2 * panelPitch - 14,
  )
  const title = 'From submission to TASK_RUNNING'
  const percentiles = ms ? `median ${timeText(ms.p50)}, P99 ${timeText(ms.p99)}` : 'no tasks'
  return drawPage({ title, subtitle: clusterText(report), height: notes.bottom, style }, [
    ...heading('Tasks by their wait', percentiles, barsTop),
    ...bars.flatMap((bar, at) => drawBar(bar, barsTop + 14 + at * linePitch)),
    ...drawSeries(busy, report, panelsTop),
    ...drawSeries(waiting, report, panelsTop + panelPitch),
    ...notes.elements,
  ])
}

function heading(name: string, remark: string, y: number): string[] {
  return [text(margin, y, 'name', name), text(right, y, 'subtitle end', remark)]
}

function drawBar({ name, label, length, hasStarted }: WaitBar, y: number): string[] {
  const pixels = Math.ceil(longestBar * length)
  return [
    text(left - 8, y + 14, 'axis end', name),
    `<rect class="${hasStarted ? 'bar' : 'missing'}" x="${left}" y="${y}" width="${pixels}" height="18" rx="2"/>`,
    text(left + pixels + 8, y + 15, 'label', label),
  ]
}

function drawSeries(series: Series, { timeline, seconds }: WorkloadReport, top: number): string[] {
  const { name, remark, most, valueAt, format } = series
  const bottom = top + 18 + plotHeight
  const xOf = (time: number) => (left + ((right - left) * time) / seconds).toFixed(1)
  const yOf = (value: number) => Math.round(bottom - plotHeight * Math.min(1, value / most))
  const points = timeline.map((moment) => `${xOf(moment.seconds)} ${yOf(valueAt(moment))}`)
  return [
    ...heading(name, remark, top),
    ...[0, most / 2, most].flatMap((value) => [
      `<path class="grid" d="M${left} ${yOf(value)}H${right}"/>`,
      text(left - 8, yOf(value) + 5, 'axis end', format(value)),
    ]),
    `<path class="bar" opacity="0.8" d="M${left} ${bottom} ${points.join(' ')}V${bottom}z"/>`,
    text(left, bottom + 20, 'axis', '0 s'),
    text(right, bottom + 20, 'axis end', timeText(1000 * seconds)),
  ]
}

/** To one significant digit. */
function roundUp(value: number): number {
  const unit = 10 ** Math.floor(Math.log10(value))
  return Math.ceil(value / unit) * unit
}
