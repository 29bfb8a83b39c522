/**
 * Memory and CPU time of an idle `meseta up --agents 1` and of an idle server, each with all of its processes.
 *
 * node build/benchmarks/idle.js [--quick] [--json]
 *
 * Memory is the proportional set size, in which a shared page counts once. So that other programs take no share of
 * Node's own pages, each side runs a copy of its file. The reference is a Node process that only waits.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, copyFileSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import Table from 'cli-table3'
import { usageOf } from '../src/bench/processes.ts'
import { freePort } from '../src/host/up/occupied.ts'
import { installedFile } from '../src/installed.ts'

const { values: flags } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
  },
})
/** V8 returns the memory that starting took within about a minute. */
const settleMs = flags.quick ? 5000 : 60_000
const windowMs = flags.quick ? 1000 : 30_000

const up = [
  installedFile('src/cli/main'),
  'up',
  '--temporary',
  '--agents=1',
  '--port=0',
  '--http-port=0',
]
const init = [installedFile('src/cli/main'), 'init', '--foreground', '--address=127.0.0.1']
const programs = {
  'a server with an agent, from meseta init': [...init, `--port=${await freePort(24_322)}`],
  'meseta up --agents 1': up,
  'the same with --processes separate': [...up, '--processes=separate'],
  'a Node process that waits': ['-e', 'setInterval(() => {}, 1e6)'],
}

/** The process and its descendants. */
function family(pid: number): number[] {
  const children = readdirSync(`/proc/${pid}/task`).flatMap(
    (thread) => readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8').match(/\d+/g) ?? [],
  )
  return [pid, ...children.map(Number).flatMap(family)]
}

function pssMiB(pid: number): number {
  return Number(/^Pss: +(\d+)/m.exec(readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8'))![1]) / 1024
}

async function measure(what: string, args: readonly string[]) {
  const directory = mkdtempSync(join(tmpdir(), 'meseta-bench-'))
  const node = join(directory, 'node')
  copyFileSync(process.execPath, node)
  // Parts of a server may run as another user.
  chmodSync(directory, 0o755)
  const server = args.includes('init') && {
    MESETA_INIT_DIR: join(directory, 'server'),
    MESETA_GATEWAY_LISTEN: `127.0.0.1:${await freePort(0)}`,
    // Names would load rules into this machine's firewall.
    MESETA_AGENT_NAMES: 'false',
  }
  const env = { ...process.env, XDG_STATE_HOME: directory, ...server }
  const child = spawn(node, args, {
    env,
    stdio: ['ignore', 'ignore', server ? 'ignore' : 'inherit'],
  })
  const ended = once(child, 'exit')
  try {
    await sleep(settleMs)
    const before = new Map(family(child.pid!).map((pid) => [pid, usageOf(pid).cpuMs]))
    await sleep(windowMs)
    // A process that only helps with start-up may have ended meanwhile.
    const pids = family(child.pid!).filter((pid) => before.has(pid))
    const sum = (of: (pid: number) => number) => pids.reduce((total, pid) => total + of(pid), 0)
    const cpuMs = sum((pid) => usageOf(pid).cpuMs - before.get(pid)!)
    return { what, processes: pids.length, pssMiB: sum(pssMiB), cpu: cpuMs / windowMs }
  } finally {
    child.kill()
    await ended
    rmSync(directory, { recursive: true, force: true })
  }
}

const figures = await Promise.all(Object.entries(programs).map((each) => measure(...each)))
if (flags.json) process.stdout.write(`${JSON.stringify({ benchmark: 'idle', figures })}\n`)
else {
  const table = new Table({
    head: ['', 'processes', 'PSS MiB', 'CPU'],
    style: { head: [], border: [] },
  })
  for (const { what, processes, pssMiB, cpu } of figures)
    table.push([what, processes, pssMiB.toFixed(0), `${(cpu * 100).toFixed(1)} %`])
  process.stdout.write(`${table}\n`)
}
