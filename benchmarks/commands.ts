/**
 * Measures how fast the command is: `version`, `--help` and `status` of a cluster with one agent.
 * `node -e 0` is the limit, and runs as often.
 *
 * node build/benchmarks/commands.js [--quick] [--json]
 */
import { spawnSync } from 'node:child_process'
import { parseArgs } from 'node:util'
import Table from 'cli-table3'
import { installedFile } from '../src/installed.ts'
import { agentsAdded, startBenchCluster } from './support/bench-cluster.ts'
import { median, spread } from './support/statistics.ts'

const { values: flags } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
  },
})
const runs = flags.quick ? 3 : 25

interface Line {
  readonly what: string
  /** Milliseconds from the start of the process to its end. */
  readonly median: number
  readonly spread: number
  /** Ratio to `node -e 0`. */
  readonly ratio: number
  readonly target: string
}

function elapsedMs(args: readonly string[]): number {
  const begin = performance.now()
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
  if (status !== 0) throw new Error(`${args.join(' ')} ended with ${status}: ${stderr}`)
  return performance.now() - begin
}

/** All take turns, so that other load on the machine affects each equally. */
function measure(url: string): Line[] {
  const meseta = installedFile('src/cli/main')
  const status = [meseta, 'status', '--nats', url, '--cluster', 'bench']
  const programs = [
    { what: 'node -e 0', args: ['-e', '0'], target: '' },
    { what: 'meseta version', args: [meseta, 'version'], target: '2 times' },
    { what: 'meseta --help', args: [meseta, '--help'], target: '2 times' },
    { what: 'meseta status', args: status, target: '2.5 times' },
  ]
  const times = programs.map((): number[] => [])
  for (let run = 0; run <= runs; run++) {
    for (const [index, { args }] of programs.entries()) {
      const ms = elapsedMs(args)
      // The first run fills the caches.
      if (run > 0) times[index]!.push(ms)
    }
  }
  const limit = median(times[0]!)
  return programs.map(({ what, target }, index) => {
    const found = times[index]!
    return {
      what,
      target,
      median: median(found),
      spread: spread(found),
      ratio: median(found) / limit,
    }
  })
}

const bench = await startBenchCluster()
try {
  await bench.start('master', ['--work-dir', bench.directory()])
  await agentsAdded(bench, 1, () =>
    bench.start('agent', ['--work-dir', bench.directory(), '--resources', 'cpus:1;mem:128']),
  )
  const lines = measure(bench.url)
  if (flags.json) process.stdout.write(`${JSON.stringify(lines)}\n`)
  else {
    const table = new Table({
      head: ['', 'median', 'times node -e 0', 'target'],
      style: { head: [] },
    })
    for (const { what, median, spread, ratio, target } of lines) {
      const figure = `${median.toFixed(0)} ms ± ${(spread * 100).toFixed(0)} %`
      table.push([what, figure, ratio.toFixed(1), target])
    }
    process.stdout.write(`${table.toString()}\n`)
  }
} finally {
  await bench.stop()
}
