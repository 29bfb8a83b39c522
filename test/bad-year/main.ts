/**
 * `npm run bad-year -- [--short | --only NAME,... | --busy MINUTES] [--json] [--report DIR]`: what happens to a
 * cluster in a bad year, on test hosts. See docs/CONTRIBUTING.md.
 *
 * Exit code 0 if the cluster survived it, 1 if not, 2 for bad usage or a machine without test hosts.
 */
import { parseArgs } from 'node:util'
import { hostsProblem } from '../support/hosts/index.ts'
import { kinds } from './audit.ts'
import { type EventName, events } from './events.ts'
import { badYear } from './run.ts'
import { pauseKinds, type Result } from './year.ts'

const { short, only, busyMs, json, report } = readSettings()
const say = (line: string) =>
  process.stderr.write(`${process.uptime().toFixed(0).padStart(5)} s  ${line}\n`)
const result = await badYear({ short, only, busyMs, reports: report, say })
process.stdout.write(`${json ? JSON.stringify(result) : render(result)}\n`)
process.exitCode = result.violations.length === 0 ? 0 : 1

function readSettings() {
  const flag = { type: 'boolean', default: false } as const
  try {
    const text = { type: 'string' } as const
    const report = { type: 'string', default: 'reports' } as const
    const { values } = parseArgs({
      options: { short: flag, json: flag, only: text, busy: text, report },
    })
    const only = values.only?.split(',') as EventName[] | undefined
    if (only?.some((name) => !Object.hasOwn(events, name)))
      throw new Error(`--only takes some of ${Object.keys(events).join(',')}`)
    const busyMs = values.busy === undefined ? undefined : Number(values.busy) * 60_000
    if (busyMs !== undefined && !(busyMs > 0)) throw new Error('--busy takes a number of minutes')
    const problem = hostsProblem()
    if (problem !== undefined) throw new Error(problem)
    return { ...values, only, busyMs }
  } catch (error) {
    process.stderr.write(`${(error as Error).message}\n`)
    return process.exit(2)
  }
}

function render({ outages, pauses, violations, writes, requests, runs, statuses }: Result): string {
  const row = (name: string, cells: readonly string[]) =>
    name.padEnd(28) + cells.map((cell) => cell.padStart(10)).join('')
  const rows = Object.entries(outages).map(([event, longest]) =>
    row(
      event,
      kinds.map((kind) => `${longest[kind].toFixed(1)} s`),
    ),
  )
  const pauseRows = Object.entries(pauses).map(([event, longest]) =>
    row(
      event,
      pauseKinds.map((kind) => `${longest[kind]?.toFixed(1)} s`),
    ),
  )
  const ofCuts = [
    row('longest pause', pauseKinds),
    ...pauseRows,
    '',
    'Without faults a pause is 0.5 to 2 s. For the servers, it runs from the end of the cut until all are ready.',
    '',
  ]
  return [
    '',
    ...(pauseRows.length > 0 ? ofCuts : []),
    row('longest outage', kinds),
    ...rows,
    '',
    'An outage is the time between two successes. Without faults it is 0.2 s, and 3 s for the job.',
    `${writes} writes were acknowledged, ${requests} requests answered and ${runs} runs started.`,
    `The status was compared with the truth ${statuses} times.`,
    ...(violations.length === 0
      ? [
          'No write was lost, no run started twice, no team gained a right, and the status was right.',
        ]
      : violations),
  ].join('\n')
}
