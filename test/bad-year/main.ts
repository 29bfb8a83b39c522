/**
 * `npm run bad-year -- [--short] [--json] [--report DIR]`: what happens to a cluster in a bad year,
 * on test hosts and in about 15 minutes. See docs/CONTRIBUTING.md.
 *
 * Exit code 0 if the cluster survived it, 1 if not, 2 for bad usage or a machine without test hosts.
 */
import { parseArgs } from 'node:util'
import { hostsProblem } from '../support/hosts/index.ts'
import { kinds } from './audit.ts'
import { badYear, type Result } from './year.ts'

const { short, json, report } = readSettings()
const say = (line: string) =>
  process.stderr.write(`${process.uptime().toFixed(0).padStart(5)} s  ${line}\n`)
const result = await badYear({ short, reports: report, say })
process.stdout.write(`${json ? JSON.stringify(result) : render(result)}\n`)
process.exitCode = result.violations.length === 0 ? 0 : 1

function readSettings() {
  const flag = { type: 'boolean', default: false } as const
  try {
    const report = { type: 'string', default: 'reports' } as const
    const { values } = parseArgs({ options: { short: flag, json: flag, report } })
    const problem = hostsProblem()
    if (problem !== undefined) throw new Error(problem)
    return values
  } catch (error) {
    process.stderr.write(`${(error as Error).message}\n`)
    return process.exit(2)
  }
}

function render({ outages, violations, writes, requests, runs }: Result): string {
  const row = (name: string, cells: readonly string[]) =>
    name.padEnd(28) + cells.map((cell) => cell.padStart(10)).join('')
  const rows = Object.entries(outages).map(([event, longest]) =>
    row(
      event,
      kinds.map((kind) => `${longest[kind].toFixed(1)} s`),
    ),
  )
  return [
    '',
    row('longest outage', kinds),
    ...rows,
    '',
    'An outage is the time between two successes. Without faults it is 0.2 s, and 3 s for the job.',
    `${writes} writes were acknowledged, ${requests} requests answered and ${runs} runs started.`,
    ...(violations.length === 0 ? ['No write was lost, and no run started twice.'] : violations),
  ].join('\n')
}
