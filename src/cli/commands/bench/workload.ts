/** `meseta bench workload`: reads the options, runs the workload, and prints its report. */
import { writeFileSync } from 'node:fs'
import { exitCodes, usage } from '../../../base/command-error.ts'
import { onThisHost } from '../../../bench/testbed.ts'
import { measureWorkload, type Workload } from '../../../bench/workload/run.ts'
import type { Values } from '../../../settings/settings.ts'
import { renderJson } from '../../../terminal/listing.ts'
import type { Invocation, Outcome } from '../../options/command.ts'
import { checkWritable } from './files.ts'
import { untilInterrupted } from './interruption.ts'
import { agentsMax, countOf, durationOf, timeOf } from './plans.ts'
import { Progress } from './progress.ts'
import type { outputSetting, workloadSettings } from './settings.ts'
import { drawWorkload } from './workload-chart.ts'
import { readSavedWorkload, renderWorkload, workloadReport } from './workload-report.ts'

type Options = Values<typeof workloadSettings> & Values<typeof outputSetting>

const loadMax = 4
const usualGraceMs = 10_000

export async function workload({ options, terminal, sources }: Invocation<Options>): Outcome {
  const given = workloadOf(options)
  if (sources.flags.has('--think') && given.slow === 0)
    throw usage('--think applies only to slow frameworks', 'Add one with --slow 1.')
  if (options.chart !== '') checkWritable('--chart', options.chart)
  if (options.save !== '') checkWritable('--save', options.save)
  const saved = options.compare === '' ? undefined : readSavedWorkload(options.compare, given)
  const progress = new Progress(terminal)
  const show = (step: string, detail?: string) => progress.show(step, detail)
  const isComplete = await untilInterrupted(terminal, async (signal) => {
    const result = await onThisHost({ progress: show }, (testbed) =>
      measureWorkload(testbed, given, signal),
    ).finally(() => progress.clear())
    const report = workloadReport(given, result, result.environment?.cores, saved)
    terminal.out(options.output === 'json' ? renderJson(report) : renderWorkload(report, terminal))
    if (options.chart !== '') writeFileSync(options.chart, drawWorkload(report))
    if (options.save !== '') writeFileSync(options.save, renderJson(report))
    signal.throwIfAborted()
  })
  return isComplete ? exitCodes.ok : exitCodes.interrupted
}

/** @throws CommandError USAGE */
export function workloadOf(options: Values<typeof workloadSettings>): Workload {
  const { frameworks, style, slow, idle, frozen, grace, seed } = options
  const think_ms = timeOf('--think', options.think, 's', ['1ms', '10m'])
  return {
    agents: countOf('--agents', options.agents, agentsMax),
    frameworks,
    roles: Math.min(options.roles, frameworks),
    style,
    load: loadOf(options.load),
    slow,
    idle,
    frozen,
    think_ms,
    warm_up_ms: timeOf('--warm-up', options.warm_up, 's', ['0s', '1h']),
    duration_ms: durationOf(options),
    grace_ms:
      grace === ''
        ? usualGraceMs + (slow > 0 ? 3 * think_ms : 0)
        : timeOf('--grace', grace, 's', ['0s', '1h']),
    seed,
    ...(options.exclusive_offers && { exclusive_offers: true }),
  }
}

/** `70%`, `70` and `0.7` are the same: a plain number is a percentage if it is too large for a fraction. */
function loadOf(text: string): number {
  const [, digits, sign] = /^\s*(\d*\.?\d+)\s*(%?)\s*$/.exec(text) ?? []
  const number = Number(digits)
  const load = sign === '%' || number > loadMax ? number / 100 : number
  if (load >= 0.01 && load <= loadMax) return load
  throw usage(`--load: '${text}' must be from 1% to ${100 * loadMax}%, as in 70% or 0.7`)
}
