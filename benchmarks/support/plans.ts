/** Runs the benchmarks of `meseta bench`. */
import type { Profile } from '../../src/bench/hosts.ts'
import { type CaseResult, type Plan, runPlan } from '../../src/bench/plan.ts'
import { inRounds, mediansOf } from '../../src/bench/repeats.ts'
import { onThisHost } from '../../src/bench/testbed.ts'
import { type Report, renderReport, reportOf } from '../../src/cli/commands/bench/report.ts'
import { freePort } from '../../src/host/up/occupied.ts'
import { systemTerminal } from '../../src/terminal/terminal.ts'

/** @param directory where the part writes a CPU profile, if anywhere */
export async function measurePlan(
  plan: Plan,
  directory?: string,
  part: Profile['part'] = 'master',
  runs = 1,
): Promise<Report> {
  const results: CaseResult[] = []
  const profile = directory === undefined ? undefined : { part, directory }
  await onThisHost({ profile }, (testbed) =>
    runPlan(
      testbed,
      inRounds(plan, runs),
      () => freePort(0),
      (event) => {
        if ('result' in event) results.push(event.result)
      },
    ),
  )
  return reportOf(plan, mediansOf(plan, results))
}

export function printReport(report: Report): void {
  process.stdout.write(`${renderReport(report, systemTerminal())}\n`)
}
