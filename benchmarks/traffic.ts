/**
 * A web service with ten instances under constant load from wrk. It is updated, reverted, moved off
 * a host, and loses its leading scheduler and master. The result is the number of failed requests.
 *
 * node build/benchmarks/traffic.js [--quick] [--json]
 *
 * The reference is the first step, without any event.
 */
import { parseArgs } from 'node:util'
import Table from 'cli-table3'
import { hasWrk, webUnderLoad } from './support/web-under-load.ts'

const { values: flags } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
  },
})

if (!hasWrk()) {
  process.stderr.write('skipped: wrk is not installed (Debian: apt-get install wrk)\n')
  if (flags.json) process.stdout.write('{}\n')
  process.exit(0)
}
const all = await webUnderLoad(
  flags.quick
    ? { instances: 2, connections: 4, steps: ['update to a new version'] }
    : {
        instances: 10,
        connections: 20,
        onStep: (load) => process.stderr.write(`${JSON.stringify(load)}\n`),
      },
)
if (flags.json)
  process.stdout.write(`${JSON.stringify({ benchmark: 'traffic', steps: all }, null, 2)}\n`)
else {
  const head = ['while', 'seconds', 'requests', 'failed', 'p50 ms', 'p99 ms']
  const table = new Table({ head, style: { head: [], border: [] } })
  for (const { step, seconds, requests, failed, p50Ms, p99Ms } of all)
    table.push([step, seconds.toFixed(0), requests, failed, p50Ms.toFixed(0), p99Ms.toFixed(0)])
  process.stdout.write(`${table}\n`)
}
