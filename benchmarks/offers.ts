/**
 * `meseta bench offers` over nine sizes, with the time and the memory that the agents take to register.
 *
 * node build/benchmarks/offers.js [--quick] [--json] [--agents N] [--frameworks N] [--profile DIR]
 * [--interval-ms N] [--exclusive]
 */
import { parseArgs } from 'node:util'
import Table from 'cli-table3'
import type { OffersCase, OffersResult } from '../src/bench/frameworks.ts'
import { usualRuns } from '../src/bench/repeats.ts'
import { measurePlan, printReport } from './support/plans.ts'

const { values: flags } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
    /** One size only. */
    agents: { type: 'string' },
    frameworks: { type: 'string' },
    /** Where the master writes a CPU profile at its end. */
    profile: { type: 'string' },
    /** The allocation interval. */
    'interval-ms': { type: 'string', default: '10' },
    /** Each size also with `--exclusive-offers`, and both with compact offers, which load the master most. */
    exclusive: { type: 'boolean', default: false },
  },
})
const { quick, json } = flags
const agentCounts = flags.agents ? [Number(flags.agents)] : quick ? [100] : [100, 1000, 10_000]
const frameworkCounts = flags.frameworks
  ? [Number(flags.frameworks)]
  : quick
    ? [1, 10]
    : [1, 10, 100]
const interval_ms = Number(flags['interval-ms'])
const modes: ReadonlyArray<Pick<OffersCase, 'transport' | 'exclusive_offers'>> = flags.exclusive
  ? [false, true].map((exclusive_offers) => ({ transport: 'nats-compact', exclusive_offers }))
  : [{ transport: 'nats' }]
const cases = agentCounts.flatMap((agents) =>
  frameworkCounts.flatMap((frameworks) =>
    modes.map((mode) => ({ agents, frameworks, interval_ms, ...mode })),
  ),
)
const durationMs = quick ? 400 : 5000
const runs = quick || flags.profile ? 1 : usualRuns
const plan = { benchmark: 'offers', cases, durationMs } as const
const report = await measurePlan(plan, flags.profile, 'master', runs)

if (json) process.stdout.write(`${JSON.stringify(report, null, 2)}\n`)
else {
  printReport(report)
  const memory = new Table({
    head: ['agents', 'registered in s', 'master MiB', 'KiB/agent'],
    style: { head: [], border: [] },
  })
  for (const { agents, frameworks, registration } of report.results as OffersResult[]) {
    if (frameworks !== frameworkCounts[0]) continue
    memory.push([
      agents,
      registration.seconds.toFixed(2),
      (registration.master_bytes / 2 ** 20).toFixed(0),
      (registration.master_bytes_per_agent / 1024).toFixed(1),
    ])
  }
  process.stdout.write(`${memory}\n`)
}
