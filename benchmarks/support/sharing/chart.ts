/** Draws the cpus of each role over time as the text of an SVG file: fixed partitions above, shared below. */
import { drawPage, margin, text, width } from '../../../src/bench/svg.ts'
import { allocatedCpus, endOf, sum, type Trial, workingCpus } from './figures.ts'
import { AGENTS, CPUS, type Role, roles } from './workload.ts'

/** The colours of Okabe and Ito, which colour-blind readers can tell apart. */
const looks: Readonly<Record<Role, { readonly name: string; readonly colour: string }>> = {
  arrays: { name: 'Arrays', colour: '#56b4e9' },
  spark: { name: 'Spark', colour: '#e69f00' },
  dask: { name: 'Dask', colour: '#009e73' },
  mpi: { name: 'MPI', colour: '#cc79a7' },
}

const total = AGENTS * CPUS
const left = margin + 28
const right = width - margin
const plotHeight = 128
const panelPitch = plotHeight + 48
const firstPanel = 136
/** Each point is the mean over so many pixels. */
const step = 4

const style = `
  .axis { font-size: 15px; fill: #59636e }
  .end { text-anchor: end }
  .middle { text-anchor: middle }
  .grid { stroke: #d1d9e0 }
  .working { fill: none; stroke: #1f2328; stroke-width: 1.5; stroke-linejoin: round }
  @media (prefers-color-scheme: dark) {
    .axis { fill: #9198a1 }
    .grid { stroke: #3d444d }
    .working { stroke: #f0f6fc }
  }
`

export function drawShares(fixed: Trial, shared: Trial): string {
  const minutes = Math.ceil(Math.max(endOf(fixed), endOf(shared)) / 60)
  const bottom = firstPanel + panelPitch + plotHeight
  const every = Math.ceil(minutes / 10)
  const ticks = Array.from({ length: Math.ceil(minutes / every) }, (_, at) => at * every)
  const xOf = (minute: number) => Math.round(left + ((right - left) * minute) / minutes)
  const heading = {
    title: `Four engines on ${total} CPUs`,
    subtitle: 'The same jobs in real engines; units of work sleep',
  }
  return drawPage({ ...heading, height: bottom + 36, style }, [
    ...legend(92),
    ...panel('Fixed partitions', fixed, firstPanel, minutes * 60),
    ...panel('Shared', shared, firstPanel + panelPitch, minutes * 60),
    ...ticks.map((minute) => text(xOf(minute), bottom + 22, 'axis middle', String(minute))),
    text(right, bottom + 22, 'axis end', 'min'),
  ])
}

function legend(y: number): string[] {
  const xOf = (at: number) => margin + at * 98
  const last = xOf(roles.length)
  return [
    ...roles.flatMap((role, at) => [
      `<rect x="${xOf(at)}" y="${y - 13}" width="14" height="14" rx="2" fill="${looks[role].colour}"/>`,
      text(xOf(at) + 20, y, 'label', looks[role].name),
    ]),
    `<path class="working" d="M${last} ${y - 6}h20"/>`,
    text(last + 26, y, 'label', 'working'),
  ]
}

function panel(name: string, trial: Trial, top: number, seconds: number): string[] {
  const end = endOf(trial)
  const xOf = (time: number) => (left + ((right - left) * time) / seconds).toFixed(1)
  const yOf = (cpus: number) => (top + plotHeight * (1 - cpus / total)).toFixed(1)
  const count = Math.ceil(((end / seconds) * (right - left)) / step)
  const bins = Array.from({ length: count }, (_, at) => ({
    begin: (end * at) / count,
    end: (end * (at + 1)) / count,
  }))
  const line = (values: readonly number[]) =>
    bins.map((bin, at) => `${xOf((bin.begin + bin.end) / 2)} ${yOf(values[at] ?? 0)}`).join(' ')
  const cpus = bins.map((bin) => roles.map((role) => allocatedCpus(trial, bin, role)))
  // Each area reaches down to the axis, and the lower roles are drawn over it.
  const areas = roles.map((role, at) => {
    const heights = cpus.map((each) => sum(each.slice(0, at + 1)))
    const outline = `M${left} ${yOf(0)} ${line(heights)} ${xOf(end)} ${yOf(0)}z`
    return `<path fill="${looks[role].colour}" d="${outline}"/>`
  })
  const clock = `${Math.floor(Math.round(end) / 60)} min ${Math.round(end) % 60} s`
  return [
    text(left, top - 12, 'name', name),
    text(right, top - 12, 'subtitle end', `all done after ${clock}`),
    ...[0, total / 2, total].flatMap((each) => [
      `<path class="grid" d="M${left} ${yOf(each)}H${right}"/>`,
      text(left - 8, Number(yOf(each)) + 5, 'axis end', String(each)),
    ]),
    ...areas.reverse(),
    `<path class="working" d="M${line(bins.map((bin) => workingCpus(trial, bin)))}"/>`,
  ]
}
