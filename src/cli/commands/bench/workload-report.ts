/** The result of `meseta bench workload`, as a document and for the terminal. */
import { availableParallelism } from 'node:os'
import Type from 'typebox'
import { figure } from '../../../bench/testbed.ts'
import { sum } from '../../../bench/workload/jobs.ts'
import type { Workload, WorkloadResult } from '../../../bench/workload/run.ts'
import { type Counts, slowRole } from '../../../bench/workload/tally.ts'
import type { WaitFigures } from '../../../bench/workload/waits.ts'
import { renderTable } from '../../../terminal/listing.ts'
import { version } from '../../../version.ts'
import { bottlenecks } from './bottlenecks.ts'
import { busySavedWarning, environmentText } from './environment.ts'
import { percent, several } from './names.ts'
import { renderWarnings, rounded, type Screen } from './report.ts'
import {
  type Compared,
  compareSingle,
  readSingle,
  renderSingle,
  type SingleComparison,
} from './single-comparison.ts'

/** As in `-o json`. */
export interface WorkloadReport extends WorkloadResult {
  readonly benchmark: 'workload'
  readonly version: string
  readonly options: Workload
  readonly compared?: SingleComparison
  readonly warnings: readonly string[]
}

const compared: Compared = [
  ['wait_p50_ms', 'wait, P50 in ms', 'wait_ms.p50'],
  ['wait_p90_ms', 'wait, P90 in ms', 'wait_ms.p90'],
  ['wait_p99_ms', 'wait, P99 in ms', 'wait_ms.p99'],
  ['not_started', 'tasks not started', 'not_started'],
  ['tasks_per_second', 'tasks started per second', 'per_second.tasks_started'],
  ['fairness', 'fairness', 'fairness'],
  ['master_microseconds_each', 'master, µs for each task', 'cpu.master.microseconds_each'],
]

/** The teams must get the same jobs. The other options are what a comparison is about. @throws CommandError USAGE */
export function readSavedWorkload(
  path: string,
  { agents, frameworks, roles, load, seed }: Workload,
) {
  const jobs = { agents, frameworks, roles, load, seed }
  return readSingle(path, 'workload', { options: Type.Object({}) }, jobs, (saved) => saved.options)
}

/** With fewer tasks, one large job decides the 99th percentile. */
const leastTasks = 5000

export function workloadReport(
  options: Workload,
  result: WorkloadResult,
  cores = availableParallelism(),
  saved?: ReturnType<typeof readSavedWorkload>,
): WorkloadReport {
  const { roles, tasks } = result
  const notStarted = sum(roles.map(({ not_started }) => not_started))
  const warnings = [
    notStarted > 0 &&
      `${several(notStarted, 'task')} did not start. Each counts with its wait so far, so the true waits are longer.`,
    tasks < leastTasks && 'There were too few tasks for a steady P99. Use a longer --duration.',
    ...bottlenecks(options, result, cores),
    saved?.other_programs?.interfered === true && busySavedWarning,
  ].filter((each) => each !== false)
  const report = { benchmark: 'workload' as const, version, options, ...result }
  return { ...report, ...(saved && { compared: compareSingle(compared, report, saved) }), warnings }
}

export function clusterText({ options, cpus }: WorkloadReport): string {
  return `${several(options.agents, 'agent')} with ${figure(cpus)} CPUs, load ${percent(options.load)}${options.exclusive_offers ? ', exclusive offers' : ''}`
}

export function frameworksText({ options }: WorkloadReport): string {
  const { frameworks, roles, style, slow, think_ms, idle, frozen } = options
  const others = [
    slow > 0 && `${slow} slow (${think_ms / 1000}s)`,
    idle > 0 && `${idle} idle`,
    frozen > 0 && `${frozen} frozen`,
  ].filter(Boolean)
  const beside = others.length > 0 ? `, beside ${others.join(', ')}` : ''
  return `${several(frameworks, 'framework')} of style ${style} in ${several(roles, 'role')}${beside}`
}

export function timeText(ms: number): string {
  return ms < 1000 ? `${rounded(ms)} ms` : `${rounded(ms / 1000)} s`
}

export interface WaitBar {
  readonly name: string
  readonly label: string
  /** As a fraction of the longest bar. */
  readonly length: number
  readonly hasStarted: boolean
}

export function waitBars({ histogram, tasks: all, not_started }: WaitFigures): WaitBar[] {
  const most = Math.max(1, not_started, ...histogram.map(({ tasks }) => tasks))
  const bar = (name: string, tasks: number, hasStarted: boolean): WaitBar => ({
    name,
    label: tasks === 0 ? '0' : `${figure(tasks)} (${percent(tasks / all)})`,
    length: tasks / most,
    hasStarted,
  })
  return [
    ...histogram.map(({ below_ms, tasks }) =>
      bar(below_ms === null ? 'longer' : `< ${timeText(below_ms)}`, tasks, true),
    ),
    bar('not started', not_started, false),
  ]
}

export function renderWorkload(report: WorkloadReport, screen: Screen): string {
  const { seconds, roles, counts, per_second, cpu, utilisation, fairness, warnings } = report
  const { bold, dim } = screen.color
  const table = (title: string, head: readonly string[], rows: readonly string[][]) =>
    `${bold(title)}\n${renderTable(['', ...head.map(dim)], rows, [false, ...head.map(() => true)])}`
  const teams = roles.filter(({ role }) => role !== slowRole)
  const slow = roles.filter(({ role }) => role === slowRole)
  return [
    `${bold('Benchmark of a workload')}: ${clusterText(report)}, ${seconds.toFixed(1)} s\n${frameworksText(report)}\n${environmentText(report)}`,
    table(
      'Wait from submission to TASK_RUNNING, ms',
      ['TASKS', 'NOT STARTED', 'P50', 'P90', 'P99', 'MAX'],
      [...teams, { ...report, role: 'all teams' }, ...slow].map(
        ({ role, tasks, not_started, wait_ms: ms }) => [
          role,
          figure(tasks),
          figure(not_started),
          ...(ms ? [ms.p50, ms.p90, ms.p99, ms.max].map(rounded) : ['-', '-', '-', '-']),
        ],
      ),
    ),
    `${bold('Tasks of all teams by their wait')}\n${renderBars(waitBars(report), screen)}`,
    table(
      `Utilisation ${percent(utilisation)}, fairness ${fairness?.toFixed(3) ?? '-'}`,
      ['CPUS IN USE', 'FAIR SHARE', 'RATIO'],
      roles.map(({ role, cpus, fair_cpus }) => [
        role,
        rounded(cpus),
        rounded(fair_cpus),
        fair_cpus > 0 ? percent(cpus / fair_cpus) : '-',
      ]),
    ),
    table(
      'Rates',
      ['TOTAL', 'PER SECOND'],
      (Object.keys(counts) as Array<keyof Counts>).map((name) => [
        name.replace('_', ' '),
        figure(counts[name]),
        rounded(per_second[name]),
      ]),
    ),
    table(
      'CPU time',
      ['FOR EACH TASK', 'SHARE OF A CORE'],
      Object.entries(cpu)
        .filter(([, { cores }]) => Number.isFinite(cores))
        .map(([part, { microseconds_each, cores }]) => [
          part,
          counts.tasks_started > 0 ? `${rounded(microseconds_each)} µs` : '-',
          percent(cores),
        ]),
    ),
    ...renderSingle(compared, report.compared, screen),
    ...renderWarnings(warnings),
  ].join('\n')
}

function renderBars(bars: readonly WaitBar[], { color, columns }: Screen): string {
  const left = Math.max(...bars.map(({ name }) => name.length))
  const right = Math.max(...bars.map(({ label }) => label.length))
  const longest = Math.max(10, Math.min(columns(), 80) - left - right - 4)
  const lines = bars.map(({ name, label, length, hasStarted }) => {
    const paint = hasStarted ? color.blue : color.red
    const bar = length > 0 ? `${paint('█'.repeat(Math.ceil(longest * length)))} ` : ''
    return `${name.padStart(left)}  ${bar}${label}\n`
  })
  return lines.join('')
}
