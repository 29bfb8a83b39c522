/** The results of a benchmark as tables and charts. */
import { hostname } from 'node:os'
import { drawBars } from '../../../bench/bar-chart.ts'
import type { Cpu } from '../../../bench/measure.ts'
import type { Case, CaseResult, Plan } from '../../../bench/plan.ts'
import { figure } from '../../../bench/testbed.ts'
import { renderTable } from '../../../terminal/listing.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { version } from '../../../version.ts'
import { placementOf } from './orders.ts'

/** As in `-o json`. */
export interface Report {
  readonly benchmark: Plan['benchmark']
  readonly version: string
  /** Part -> the host that ran it. */
  readonly hosts: Readonly<Record<string, string>>
  readonly results: readonly CaseResult[]
}

/** @param hosts those of the tasks, in their order */
export function reportOf(
  plan: Plan,
  results: readonly CaseResult[],
  hosts: readonly string[] = [hostname()],
): Report {
  return { benchmark: plan.benchmark, version, hosts: placementOf(plan, hosts), results }
}

type Screen = Pick<Terminal, 'color' | 'columns'>

const latencies = {
  offers: 'from a decline to the next offer of that agent',
  tasks: 'from ACCEPT to TASK_RUNNING',
  actors: 'from a request to its answer',
  entities: 'from a request to its answer',
}

export function several(count: number, word: string): string {
  return `${figure(count)} ${word}${count === 1 ? '' : 's'}`
}

function wordsOf(given: Case): string[] {
  const inFlight = 'in_flight' in given ? [`${figure(given.in_flight ?? 0)} in flight`] : []
  if ('entities' in given) {
    const { entities, bytes } = given
    return [
      entities === 1 ? '1 entity' : `${figure(entities)} entities`,
      `${figure(bytes)} B`,
      ...inFlight,
    ]
  }
  if ('nodes' in given)
    return [several(given.nodes, 'node'), `${figure(given.bytes)} B`, inFlight[0] ?? 'one way']
  const { agents, frameworks, transport, interval_ms } = given
  const way = {
    nats: 'NATS',
    'nats-json': 'NATS with JSON',
    json: 'HTTP with JSON',
    protobuf: 'HTTP with protobuf',
  }[transport]
  const cluster = [several(agents, 'agent'), several(frameworks, 'framework')]
  return [...cluster, way, `interval ${figure(interval_ms)} ms`, ...inFlight]
}

/** What all cases have in common, and what sets each apart. The first word names a single case. */
export function namesOf(cases: readonly Case[]): {
  readonly common: string
  readonly own: string[]
} {
  const words = cases.map(wordsOf)
  const [first = []] = words
  const differs = first.map((word, at) => words.some((each) => each[at] !== word))
  if (!differs.includes(true)) differs[0] = true
  return {
    common: first.filter((_, at) => !differs[at]).join(', '),
    own: words.map((each) => each.filter((_, at) => differs[at]).join(', ')),
  }
}

export function renderReport(report: Report, screen: Screen): string {
  const { benchmark, results } = report
  const { common, own } = namesOf(results)
  const { bold, dim } = screen.color
  const table = (
    title: string,
    head: readonly string[],
    cells: (result: CaseResult) => string[] | undefined,
  ) => {
    const rows = results.flatMap((result, at) => {
      const row = cells(result)
      return row === undefined ? [] : [[own[at]!, ...row]]
    })
    const right = [false, ...head.map(() => true)]
    return `${bold(title)}\n${renderTable(
      ['', ...head].map((each) => each && dim(each)),
      rows,
      right,
    )}`
  }
  const unit = { offers: 'offer', tasks: 'task', actors: 'message or request', entities: 'turn' }[
    benchmark
  ]
  const parts = [...new Set(results.flatMap(({ cpu }) => Object.keys(cpu)))].sort()
  return [
    `${bold(`Benchmark of ${benchmark}`)}${common && `: ${common}`}\n${hostsText(report)}\n`,
    table(
      'Rate',
      ['PER SECOND', 'SPREAD', 'BARE NATS', 'RATIO'],
      ({ per_second, spread, bare_nats }) => [
        figure(per_second),
        `±${percent(spread)}`,
        bare_nats ? figure(bare_nats.per_second) : '-',
        bare_nats ? percent(bare_nats.ratio) : '-',
      ],
    ),
    table(
      `Latency ${latencies[benchmark]}, ms`,
      ['P50', 'P90', 'P99', 'MAX'],
      ({ latency_ms: ms }) => ms && [ms.p50, ms.p90, ms.p99, ms.max].map(rounded),
    ),
    table(
      `CPU time for each ${unit}, and share of a core`,
      parts.map((part) => part.toUpperCase()),
      ({ cpu }) => parts.map((part) => cpuText(cpu[part])),
    ),
    renderChart(results, screen),
    ...adviceOn(results),
  ].join('\n')
}

function hostsText({ hosts }: Report): string {
  const names = [...new Set(Object.values(hosts))]
  if (names.length === 1) return `All parts ran on ${names[0]}.`
  const partsOn = (name: string) => Object.keys(hosts).filter((part) => hosts[part] === name)
  return `Hosts: ${names.map((name) => `${partsOn(name).join(' and ')} on ${name}`).join(', ')}.`
}

/** A rate near agents / interval says nothing about the master. */
function adviceOn(results: readonly CaseResult[]): string[] {
  const { own } = namesOf(results)
  const lines = results.flatMap((result, at) => {
    if (!('offers_per_event' in result)) return []
    const most = (result.agents * 1000) / result.interval_ms
    if (result.per_second < 0.7 * most) return []
    return `With ${own[at]}, the interval allows only ${figure(most)} offers/s.\n`
  })
  return lines.length === 0
    ? []
    : [`${lines.join('')}For the master's limit, use more --agents or a shorter --interval.\n`]
}

function cpuText(cpu: Cpu | undefined): string {
  if (cpu === undefined || !Number.isFinite(cpu.cores)) return '-'
  return `${rounded(cpu.microseconds_each)} µs (${percent(cpu.cores)})`
}

export function percent(fraction: number): string {
  return `${(100 * fraction).toFixed(fraction > 0 && fraction < 0.01 ? 1 : 0)}%`
}

function rounded(value: number): string {
  return value >= 1000 ? figure(value) : value.toLocaleString('en', { maximumSignificantDigits: 3 })
}

function groupsOf(results: readonly CaseResult[]) {
  const { own } = namesOf(results)
  return results.map(({ per_second, bare_nats, unit }, at) => ({
    name: own[at]!,
    bars: [
      { value: per_second, label: `${figure(per_second)} ${unit}/s`, isReference: false },
      ...(bare_nats === undefined
        ? []
        : [
            {
              value: bare_nats.per_second,
              label: `${figure(bare_nats.per_second)} bare NATS`,
              isReference: true,
            },
          ]),
    ],
  }))
}

function renderChart(results: readonly CaseResult[], { color, columns }: Screen): string {
  const groups = groupsOf(results)
  const all = groups.flatMap(({ bars }) => bars)
  const largest = Math.max(...all.map(({ value }) => value))
  const left = Math.max(...groups.map(({ name }) => name.length)) + 2
  const right = Math.max(...all.map(({ label }) => label.length)) + 2
  const longest = Math.max(10, Math.min(columns(), 100) - left - right)
  const lines = groups.flatMap(({ name, bars }) =>
    bars.map(({ value, label, isReference }) => {
      const length = Math.max(1, Math.round((longest * value) / largest))
      const bar = isReference ? color.dim('░'.repeat(length)) : color.blue('█'.repeat(length))
      return `${(isReference ? '' : name).padEnd(left)}${bar} ${label}\n`
    }),
  )
  return lines.join('')
}

/** The text of an SVG file. */
export function drawReport({ benchmark, results }: Report): string {
  const what = {
    offers: 'Offers',
    tasks: 'Tasks',
    actors: 'Messages and requests',
    entities: 'Turns',
  }[benchmark]
  const subtitle = namesOf(results).common
  return drawBars({ title: `${what} per second`, subtitle, groups: groupsOf(results) })
}
