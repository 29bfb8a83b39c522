/** The results of a benchmark as tables and charts. */
import { hostname } from 'node:os'
import { isDeepStrictEqual } from 'node:util'
import { drawBars } from '../../../bench/bar-chart.ts'
import type { Environment } from '../../../bench/machine.ts'
import type { Cpu } from '../../../bench/measure.ts'
import type { CaseResult, Plan } from '../../../bench/plan.ts'
import { figure } from '../../../bench/testbed.ts'
import { renderTable } from '../../../terminal/listing.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { version } from '../../../version.ts'
import { type Comparison, compare, type Saved } from './comparison.ts'
import {
  busySavedWarning,
  busyText,
  type Differences,
  differencesOf,
  differencesText,
  environmentText,
  originText,
} from './environment.ts'
import { namesOf, percent } from './names.ts'
import { placementOf } from './orders.ts'
import { warningsOf } from './warnings.ts'

/** Without `runs`, it is the result of a single run. */
type Result = CaseResult & { readonly runs?: readonly number[]; readonly compared?: Comparison }

/** As in `-o json`. */
export interface Report {
  readonly benchmark: Plan['benchmark']
  readonly version: string
  readonly environment?: Environment
  /** Part -> the host that ran it. */
  readonly hosts: Readonly<Record<string, string>>
  readonly results: readonly Result[]
  /** The release of the saved run. */
  readonly compared_version?: string
  readonly differences?: Differences
  readonly warnings: readonly string[]
}

/** @param names the hosts of the tasks, in their order */
export function reportOf(
  plan: Plan,
  medians: readonly Result[],
  names: readonly string[] = [hostname()],
  saved?: Saved,
  environment?: Environment,
): Report {
  const hosts = placementOf(plan, names)
  const results = medians.map((result) => {
    const compared = saved && compare(result, saved)
    return { ...result, ...(compared && { compared }) }
  })
  const warnings = warningsOf(results)
  if (saved && !isDeepStrictEqual(saved.hosts, hosts))
    warnings.push('The saved run was on other hosts, which may explain a change.')
  if (saved?.results.some(({ other_programs }) => other_programs?.interfered))
    warnings.push(busySavedWarning)
  const own = { benchmark: plan.benchmark, version, ...(environment && { environment }) }
  const ofSaved = saved && {
    compared_version: saved.version,
    differences: differencesOf(saved, own),
  }
  return { ...own, hosts, results, ...ofSaved, warnings }
}

export type Screen = Pick<Terminal, 'color' | 'columns'>

/** What a benchmark counts, and where its latency begins and ends. */
const wording = {
  offers: {
    unit: 'offer',
    title: 'Offers',
    latency: 'from a decline to the next offer of that agent',
  },
  tasks: { unit: 'task', title: 'Tasks', latency: 'from ACCEPT to TASK_RUNNING' },
  actors: {
    unit: 'message or request',
    title: 'Messages and requests',
    latency: 'from a request to its answer',
  },
  entities: { unit: 'turn', title: 'Turns', latency: 'from a request to its answer' },
}

export function renderReport(report: Report, screen: Screen): string {
  const { benchmark, results, compared_version, warnings } = report
  const { common, own } = namesOf(results)
  const { bold, dim } = screen.color
  const table = (
    title: string,
    head: readonly string[],
    cells: (result: Result) => string[] | undefined,
  ) => {
    const rows = results.flatMap((result, at) => {
      const row = cells(result)
      return row === undefined ? [] : [[own[at]!, ...row]]
    })
    // Entities have no bare limit. The other reports keep their empty columns, which scripts may count.
    const isFilled = (_: string, column: number) =>
      benchmark !== 'entities' || rows.some((row) => row[column] !== '-')
    const titles = ['', ...head.map((each) => dim(each))].filter(isFilled)
    const filled = rows.map((row) => row.filter(isFilled))
    const right = [false, ...head.map(() => true)]
    return `${bold(title)}\n${renderTable(titles, filled, right)}`
  }
  const { unit, latency } = wording[benchmark]
  const beside = `Beside the saved run of ${compared_version}`
  const parts = [...new Set(results.flatMap(({ cpu }) => Object.keys(cpu)))].sort()
  return [
    `${bold(`Benchmark of ${benchmark}`)}${common && `: ${common}`}\n${hostsText(report)}\n${environmentText(report)}`,
    table(
      `Rate, ${statisticOf(results)}`,
      ['PER SECOND', 'ALL RUNS', 'SPREAD', 'BARE NATS', 'RATIO'],
      ({ per_second, runs = [], spread, bare_nats }) => [
        figure(per_second),
        runs.length > 1 ? `${figure(Math.min(...runs))} to ${figure(Math.max(...runs))}` : '-',
        `±${percent(spread)}`,
        bare_nats ? figure(bare_nats.per_second) : '-',
        bare_nats ? percent(bare_nats.ratio) : '-',
      ],
    ),
    table(
      `Latency ${latency}, ms`,
      ['P50', 'P90', 'P99', 'MAX', 'SAMPLES'],
      ({ latency_ms: ms }) =>
        ms && [...[ms.p50, ms.p90, ms.p99, ms.max].map(rounded), figure(ms.samples)],
    ),
    table(
      `CPU time for each ${unit}, and share of a core`,
      parts.map((part) => part.toUpperCase()),
      ({ cpu }) => parts.map((part) => cpuText(cpu[part])),
    ),
    ...(compared_version === undefined
      ? []
      : [
          table(beside, ['SAVED', 'NOW', 'CHANGE'], changeOf) + differencesText(report.differences),
        ]),
    renderChart(results, screen),
    ...renderWarnings(warnings),
  ].join('\n')
}

export function renderWarnings(warnings: readonly string[]): string[] {
  return warnings.map((warning) => `${warning.replaceAll('. ', '.\n')}\n`)
}

/** After an interruption, the last cases have a run less. */
function statisticOf(results: readonly Result[]): string {
  const counts = [...new Set(results.map(({ runs }) => runs?.length ?? 1))].sort((a, b) => a - b)
  if (counts.join() === '2') return 'the slower of 2 runs'
  return counts.at(-1) === 1 ? 'one run' : `median of ${counts.join(' or ')} runs`
}

function changeOf({ per_second, compared }: Result): string[] {
  if (compared === undefined) return ['-', figure(per_second), '-']
  return [figure(compared.per_second), figure(per_second), changeText(compared)]
}

function changeText({ ratio, within_noise, busy_machine }: Comparison): string {
  if (busy_machine) return busyText
  const change = `${ratio < 1 ? '-' : '+'}${percent(Math.abs(ratio - 1))}`
  return within_noise ? `${change}, within the noise` : change
}

function hostsText({ hosts }: Report): string {
  const names = [...new Set(Object.values(hosts))]
  if (names.length === 1) return `All parts ran on ${names[0]}.`
  const partsOn = (name: string) => Object.keys(hosts).filter((part) => hosts[part] === name)
  return `Hosts: ${names.map((name) => `${partsOn(name).join(' and ')} on ${name}`).join(', ')}.`
}

function cpuText(cpu: Cpu | undefined): string {
  if (cpu === undefined || !Number.isFinite(cpu.cores)) return '-'
  return `${rounded(cpu.microseconds_each)} µs (${percent(cpu.cores)})`
}

export function rounded(value: number): string {
  return value >= 1000 ? figure(value) : value.toLocaleString('en', { maximumSignificantDigits: 3 })
}

/** Bare NATS has no bar, because it would dwarf the others. */
function groupsOf(results: readonly Result[]) {
  const { own } = namesOf(results)
  return results.map(({ per_second, bare_nats, unit, compared }, at) => {
    const bars = [
      { value: per_second, label: `${figure(per_second)} ${unit}/s`, isReference: false },
    ]
    if (compared !== undefined) {
      const label = `${figure(compared.per_second)} saved`
      bars.push({ value: compared.per_second, label, isReference: true })
    }
    const remark = [
      compared && changeText(compared),
      bare_nats && `${percent(bare_nats.ratio)} of bare NATS`,
    ]
      .filter(Boolean)
      .join('; ')
    return { name: own[at]!, bars, ...(remark && { remark }) }
  })
}

function renderChart(results: readonly Result[], { color, columns }: Screen): string {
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
export function drawReport(report: Report): string {
  const { benchmark, results, warnings } = report
  const agents = results.some((each) => 'agents' in each) ? ' Agents are simulated.' : ''
  return drawBars({
    title: `${wording[benchmark].title} per second`,
    subtitle: namesOf(results).common,
    groups: groupsOf(results),
    notes: [`Each bar: ${statisticOf(results)}.${agents}`, ...warnings, originText(report)],
  })
}
