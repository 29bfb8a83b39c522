/** The result of `meseta bench framework`, as a document and for the terminal. */
import Type from 'typebox'
import type { Counters } from '../../../bench/counters.ts'
import type { FrameworkFigures } from '../../../bench/framework-watch.ts'
import type { Environment } from '../../../bench/machine.ts'
import { figure } from '../../../bench/testbed.ts'
import { renderTable } from '../../../terminal/listing.ts'
import { version } from '../../../version.ts'
import { busySavedWarning, busyWarning, environmentText } from './environment.ts'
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
export interface FrameworkCase {
  readonly agents: number
  readonly interval_ms: number
  /** -1: for ever. */
  readonly task_time_ms: number
}

/** As in `-o json`. */
export interface FrameworkReport extends FrameworkCase, FrameworkFigures {
  readonly benchmark: 'framework'
  readonly version: string
  readonly environment: Environment
  readonly compared?: SingleComparison
  readonly warnings: readonly string[]
}

const compared: Compared = [
  ['offers_per_second', 'offers per second', 'per_second.offers'],
  ['tasks_per_second', 'tasks per second', 'per_second.tasks_launched'],
  ['answer_p50_ms', 'answer to an offer, P50 in ms', 'answer_ms.p50'],
  ['answer_p99_ms', 'answer to an offer, P99 in ms', 'answer_ms.p99'],
  ['program_microseconds_each', 'program, µs for each offer', 'cpu.program.microseconds_each'],
]

/** @throws CommandError USAGE */
export function readSavedFramework(path: string, given: FrameworkCase) {
  return readSingle(path, 'framework', { per_second: Type.Object({}) }, given, (saved) => saved)
}

export function frameworkReport(
  given: FrameworkCase,
  figures: FrameworkFigures,
  environment: Environment,
  saved?: ReturnType<typeof readSavedFramework>,
): FrameworkReport {
  const { other_programs, cpu, offers_unanswered } = figures
  const busy = busyWarning([other_programs])
  const warnings = [
    busy,
    busy && !cpu.program && 'A framework that you start yourself counts as another program.',
    saved?.other_programs?.interfered && busySavedWarning,
    offers_unanswered > 0 &&
      `${several(offers_unanswered, 'sampled offer')} had no answer within 10 s. Decline what you do not use.`,
  ].filter((each) => typeof each === 'string')
  const report = { benchmark: 'framework' as const, version, environment, ...given, ...figures }
  return { ...report, ...(saved && { compared: compareSingle(compared, report, saved) }), warnings }
}

export function renderFramework(report: FrameworkReport, screen: Screen): string {
  const { seconds, counts, per_second, cpu, answer_ms: ms } = report
  const { bold, dim } = screen.color
  const table = (head: readonly string[], rows: readonly string[][]) =>
    renderTable(['', ...head.map(dim)], rows, [false, ...head.map(() => true)])
  const names = Object.keys(counts) as Array<keyof Counters>
  const answers = ms && [
    `answer to an offer, ms`,
    ...[ms.p50, ms.p90, ms.p99, ms.max].map(rounded),
    figure(ms.samples),
  ]
  return [
    `${bold('Benchmark of your framework')}: ${seconds.toFixed(1)} s of activity\n${environmentText(report)}`,
    table(
      ['TOTAL', 'PER SECOND'],
      names.map((name) => [name.replace('_', ' '), figure(counts[name]), figure(per_second[name])]),
    ),
    table(
      ['CPU SECONDS', 'SHARE OF A CORE'],
      Object.entries(cpu).map(([part, used]) => [
        part,
        used.seconds.toFixed(2),
        percent(used.cores),
      ]),
    ),
    ...(answers ? [table(['P50', 'P90', 'P99', 'MAX', 'SAMPLES'], [answers])] : []),
    ...renderSingle(compared, report.compared, screen),
    ...renderWarnings(report.warnings),
  ].join('\n')
}
