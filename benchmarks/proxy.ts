/**
 * Requests per second through the proxy of services, from wrk to an nginx that answers with a few bytes:
 * GET, and POST with 100 bytes.
 *
 * node build/benchmarks/proxy.js [--quick] [--json] [--profile DIR]
 *
 * The reference is HAProxy with one thread, in front of the same nginx. The two take turns.
 * On Debian or Ubuntu, `sudo apt-get install wrk nginx haproxy` installs the three programs.
 */
import { execFile, spawn } from 'node:child_process'
import { existsSync, writeFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs, promisify } from 'node:util'
import Table from 'cli-table3'
import { usageOf } from '../src/bench/processes.ts'
import { freePort } from '../src/host/up/occupied.ts'
import { type BenchCluster, startBenchCluster } from './support/bench-cluster.ts'
import { median, spread } from './support/statistics.ts'
import { figuresIn } from './support/web-under-load.ts'
import { applyWork, schedulerClient } from './support/work.ts'

const { values: flags } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
    /** Where the proxy writes a CPU profile at its end. */
    profile: { type: 'string' },
  },
})
const rounds = flags.quick ? { count: 1, seconds: 1 } : { count: 5, seconds: 3 }
const connections = 32

/** Debian has nginx and HAProxy in /usr/sbin, which only root's PATH contains. */
const folders = [...(process.env.PATH ?? '').split(delimiter), '/usr/sbin']
const program = (name: string): string =>
  folders.map((folder) => join(folder, name)).find(existsSync) ?? ''

const missing = ['wrk', 'nginx', 'haproxy'].filter((name) => program(name) === '')
// It does not install them, because Debian would start nginx and HAProxy as services.
if (missing.length > 0) {
  const skipped = `it needs ${missing.join(', ')} (Debian, Ubuntu: sudo apt-get install ${missing.join(' ')})`
  process.stderr.write(`skipped: ${skipped}\n`)
  if (flags.json) process.stdout.write(`${JSON.stringify({ benchmark: 'proxy', skipped })}\n`)
  process.exit(0)
}

interface Contender {
  readonly name: string
  readonly port: number
  readonly pid: number
}

/** Starts nginx as a service, and a proxy with its route. */
async function startMeseta(bench: BenchCluster, nginxPort: number): Promise<Contender> {
  await bench.start('master', ['--work-dir', bench.directory()])
  await bench.start('agent', [
    ...['--work-dir', bench.directory(), '--kill-tasks-on-stop', '--no-names', '--ip', '127.0.0.1'],
    ...['--resources', `cpus:1;mem:1024;ports:[${nginxPort}-${nginxPort}]`],
  ])
  await bench.start('scheduler', ['--work-dir', bench.directory()])
  const execArgv = flags.profile ? ['--cpu-prof', `--cpu-prof-dir=${flags.profile}`] : []
  const listen = ['--listen', `127.0.0.1:${await freePort(0)}`]
  const { pid } = await bench.start('proxy', listen, { execArgv })
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi']
  const content = `daemon off; master_process off; pid nginx.pid; events {}
    http {
      access_log off; keepalive_requests 1000000000;
      ${paths.map((name) => `${name}_temp_path .;`).join(' ')}
      server { listen 127.0.0.1:${nginxPort}; return 200 "hello"; }
    }`
  const port = await freePort(0)
  const command = [program('nginx'), '-e', 'stderr', '-p', '.', '-c', 'nginx.conf']
  const files = { 'nginx.conf': { content } }
  const client = await schedulerClient(bench)
  await applyWork(client, {
    service: { web: { command, files, ports: ['http'], route: { listen: port } } },
  })
  await client.close()
  return { name: 'Meseta', port, pid }
}

async function startHaproxy(bench: BenchCluster, nginxPort: number): Promise<Contender> {
  const port = await freePort(0)
  const configuration = join(bench.directory(), 'haproxy.cfg')
  const lines = [
    ...['global', 'nbthread 1', 'maxconn 1000', 'defaults', 'mode http', 'option forwardfor'],
    ...['connect', 'client', 'server'].map((name) => `timeout ${name} 10s`),
    ...['listen web', `bind 127.0.0.1:${port}`, `server nginx 127.0.0.1:${nginxPort}`],
  ]
  writeFileSync(configuration, `${lines.join('\n')}\n`)
  const child = spawn(program('haproxy'), ['-q', '-db', '-f', configuration], { stdio: 'inherit' })
  child.unref()
  process.on('exit', () => child.kill())
  return { name: 'HAProxy, one thread', port, pid: child.pid! }
}

async function load(
  { name, port, pid }: Contender,
  options: readonly string[],
): Promise<{ rate: number; micros: number }> {
  const url = `http://127.0.0.1:${port}/`
  while (!(await fetch(url).catch(() => undefined))?.ok) await sleep(100)
  const before = usageOf(pid).cpuMs
  const args = ['-t1', `-c${connections}`, `-d${rounds.seconds}s`, ...options, url]
  const { stdout } = await promisify(execFile)(program('wrk'), args)
  const { requests, seconds, failed } = figuresIn(stdout)
  if (failed > 0) throw new Error(`${failed} requests through ${name} failed`)
  return { rate: requests / seconds, micros: ((usageOf(pid).cpuMs - before) * 1000) / requests }
}

async function measure() {
  const bench = await startBenchCluster()
  try {
    const nginxPort = await freePort(0)
    const contenders = [await startMeseta(bench, nginxPort), await startHaproxy(bench, nginxPort)]
    const script = join(bench.directory(), 'post.lua')
    writeFileSync(script, 'wrk.method = "POST"\nwrk.body = string.rep("x", 100)\n')
    const cases = Object.entries({ GET: [], POST: ['--script', script] }).flatMap(
      ([method, options]) => contenders.map((contender) => ({ contender, method, options })),
    )
    const results = cases.map((): Array<Awaited<ReturnType<typeof load>>> => [])
    for (let round = 0; round <= rounds.count; round++) {
      for (const [index, { contender, options }] of cases.entries()) {
        const result = await load(contender, options)
        // In the first round, Node compiles.
        if (round > 0) results[index]!.push(result)
      }
    }
    return cases.map(({ contender: { name }, method }, index) => {
      const rates = results[index]!.map(({ rate }) => rate)
      const cpuMicros = median(results[index]!.map(({ micros }) => micros))
      return { name, method, requestsPerSecond: median(rates), spread: spread(rates), cpuMicros }
    })
  } finally {
    await bench.stop()
  }
}

const figures = await measure()
if (flags.json) process.stdout.write(`${JSON.stringify({ benchmark: 'proxy', figures })}\n`)
else {
  const head = ['', 'method', 'requests/s', 'of HAProxy', 'of GET', 'CPU µs/request']
  const table = new Table({ head, style: { head: [], border: [] } })
  for (const { name, method, requestsPerSecond: rate, spread, cpuMicros } of figures) {
    const references = [
      figures.findLast((each) => each.method === method)!,
      figures.find((each) => each.name === name)!,
    ]
    table.push([
      name,
      method,
      `${rate.toFixed(0)} ± ${(spread * 100).toFixed(0)} %`,
      ...references.map(({ requestsPerSecond }) => (rate / requestsPerSecond).toFixed(2)),
      cpuMicros.toFixed(0),
    ])
  }
  process.stdout.write(`${table}\n`)
}
