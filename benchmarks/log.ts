/**
 * Measures appends per second to a replicated log, and their latency. Each replica is a process with a store of
 * its own. The client is in this process, behind a real broker. Entries are random bytes, which no store can compress.
 *
 *     peer       three replicas, in turns with a real etcd of three processes if it is installed with h2load
 *                (Debian: etcd-server, nghttp2-client)
 *     disk       one replica, in turns with the bare disk: a file that gets as many bytes as are in flight, then an fdatasync
 *     recovery   how long a replica takes to recover a million small entries, from its disk and from the other replicas
 *
 * Both sides warm up first. Each figure is the median of five rounds, and each ratio the median of their ratios.
 *
 *     node build/benchmarks/log.js [--quick] [--json] [--only PART] [--entries N] [--in-flight N] [--linger-ms N]
 */
import { fork } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { closeSync, fdatasyncSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import Table from 'cli-table3'
import { Append, CatchUp, Elect, Positions } from '../protocol/log/index.ts'
import { defaultCluster } from '../protocol/subjects.ts'
import { systemPorts } from '../src/adapters/index.ts'
import { natsTransport } from '../src/adapters/nats/nats.ts'
import { startNatsServer } from '../src/adapters/nats/nats-server.ts'
import { usageOf } from '../src/bench/processes.ts'
import { connectAsker } from '../src/framework/asking.ts'
import { installedFile } from '../src/installed.ts'
import { type ChildSpec, type Context, child, pid, startNode, table } from '../src/runtime/index.ts'
import { hasEtcd, startEtcd } from './support/etcd.ts'
import { median, percentile, spread } from './support/statistics.ts'

const { values: flags } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
    only: { type: 'string' },
    /** Length of the recovered log. */
    entries: { type: 'string' },
    /** Only the loads with so many appends in flight. */
    'in-flight': { type: 'string' },
    /** The log's option. */
    'linger-ms': { type: 'string', default: '' },
  },
})
const { quick, json, only } = flags
const entries = Number(flags.entries ?? (quick ? 5000 : 1_000_000))
const fillInFlight = 1024
const rounds = quick ? 1 : 5
const roundMs = quick ? 200 : 1000
/** The start of each round is not counted. */
const leadMs = 50
/** Long enough for the compilation of everything that runs often: at first, and then for each load. */
const warmUpMs = quick ? { first: 100, each: 0 } : { first: 6000, each: 2000 }
const electionRetryMs = 200
/** Large entries come last, because the stores work on them for a while afterwards. */
const loads = [
  ...[256, 16, 1].map((inFlight) => ({ inFlight, bytes: 100 })),
  { inFlight: 256, bytes: 10 * 1024 },
].filter(({ inFlight }) => inFlight === Number(flags['in-flight'] ?? inFlight))
if (loads.length === 0) refuse('--in-flight must be 1, 16 or 256')
if (![undefined, 'peer', 'disk', 'recovery'].includes(only))
  refuse('--only must be peer, disk or recovery')

function refuse(problem: string): never {
  process.stderr.write(`${problem}\n`)
  process.exit(2)
}

interface Load {
  readonly inFlight: number
  readonly bytes: number
}

/** What the log takes turns with. */
interface Reference {
  readonly name: string
  perSecond(load: Load, ms: number): Promise<number>
}

interface Line extends Load {
  readonly replicas: number
  readonly perSecond: number
  readonly spread: number
  readonly p50Ms: number
  readonly p99Ms: number
  /** Of the replicas, the broker and the client together. */
  readonly cpuUsEach: number
  readonly reference?: { readonly name: string; readonly perSecond: number; readonly ratio: number }
}

const root = mkdtempSync(join(tmpdir(), 'meseta-bench-'))
const replicaModule = installedFile('benchmarks/support/log-node')

/** Keeps a number of appends pending, each followed by the next. */
interface Client {
  load: Load
  running: number
  answered: number
  latenciesMs: number[]
  /** Starts as many appends as the load demands; a turn of the client. */
  fill: () => void
}

const pause: Load = { inFlight: 0, bytes: 0 }
const noise = new Uint8Array(randomBytes(2 ** 20))

function client(state: Client, writer: string, elected: () => void): ChildSpec {
  const to = pid('log-writer', writer)
  const append = (cx: Context, epoch: number): void => {
    const begin = cx.monotonic()
    const at = cx.random.int(noise.length - state.load.bytes)
    const data = noise.subarray(at, at + state.load.bytes)
    state.running++
    cx.ask(to, Append, { epoch, data }, { timeoutMs: 60_000 }, (outcome) => {
      if (!outcome.ok) throw new Error(`an append failed: ${outcome.error.message}`)
      state.running--
      state.answered++
      state.latenciesMs.push(cx.monotonic() - begin)
      state.fill()
    })
  }
  const elect = (cx: Context): void => {
    cx.ask(to, Elect, {}, { timeoutMs: 60_000 }, (outcome) => {
      if (!outcome.ok) {
        cx.after('elect', electionRetryMs, () => elect(cx))
        return
      }
      const { epoch } = outcome.value
      state.fill = () => {
        while (state.running < state.load.inFlight) append(cx, epoch)
      }
      elected()
    })
  }
  return child({
    id: 'client',
    args: undefined,
    behaviour: table({
      label: 'client',
      messages: [],
      init: (_args, cx) => elect(cx),
      handlers: {},
    }),
  })
}

/** A file that is synced after each group of `inFlight` entries. */
const bareDisk: Reference = {
  name: 'fdatasync',
  async perSecond({ inFlight, bytes }, ms) {
    const path = join(root, 'bare')
    const file = openSync(path, 'a')
    const group = randomBytes(inFlight * bytes)
    const beginMs = performance.now()
    let written = 0
    for (; performance.now() - beginMs < ms; written += inFlight) {
      writeSync(file, group)
      fdatasyncSync(file)
      // The client's node must go on answering heartbeats.
      await nextTurn()
    }
    const perSecond = (1000 * written) / (performance.now() - beginMs)
    closeSync(file)
    rmSync(path)
    return perSecond
  },
}

async function startReplica(url: string, name: string, all: readonly string[]) {
  const path = join(root, `${all.length}-${name}`)
  const process = fork(replicaModule, [url, name, path, flags['linger-ms'], ...all])
  await new Promise<void>((resolve, reject) => {
    process.once('message', () => resolve())
    process.once('exit', (code) => reject(new Error(`replica ${name} ended with ${code}`)))
  })
  return process
}

/** @param reference measured in turns with the log, because the load of the machine changes under both */
async function measure(size: number, reference?: Reference): Promise<Line[]> {
  const server = await startNatsServer()
  const names = Array.from({ length: size }, (_, i) => `replica-${i}`)
  const replicas = await Promise.all(names.map((name) => startReplica(server.url, name, names)))
  const state: Client = {
    load: pause,
    running: 0,
    answered: 0,
    latenciesMs: [],
    fill: () => undefined,
  }
  let elected = () => {}
  const ready = new Promise<void>((resolve) => {
    elected = resolve
  })
  const node = await startNode({
    name: 'client',
    ports: systemPorts({
      transport: natsTransport({ servers: [server.url] }),
      log: { level: 'warn' },
    }),
    children: [client(state, names[0] as string, elected)],
    // With a restarted client the figures would not be comparable.
    supervision: { intensity: 0 },
    onFailure: () => process.exit(1),
  })
  await ready
  const pids = [process.pid, server.pid, ...replicas.map((replica) => replica.pid!)]
  const cpuMs = () => pids.reduce((sum, each) => sum + usageOf(each).cpuMs, 0)
  const under = async (load: Load, ms: number) => {
    state.load = load
    const cell = node.cell('client')
    if (cell !== undefined) node.call(cell, () => state.fill())
    await sleep(leadMs)
    const before = { ms: performance.now(), answered: state.answered, cpuMs: cpuMs() }
    await sleep(ms)
    const count = state.answered - before.answered
    const perSecond = (1000 * count) / (performance.now() - before.ms)
    const cpuUsEach = (1000 * (cpuMs() - before.cpuMs)) / count
    state.load = pause
    while (state.running > 0) await sleep(5)
    return { perSecond, cpuUsEach }
  }
  const lines: Line[] = []
  await under({ inFlight: 4, bytes: 100 }, warmUpMs.first)
  for (const load of loads) {
    await under(load, warmUpMs.each)
    // The references are compiled already, and only fill their caches.
    await reference?.perSecond(load, roundMs / 2)
    state.latenciesMs = []
    const own: Array<Awaited<ReturnType<typeof under>>> = []
    const others: number[] = []
    for (let round = 0; round < rounds; round++) {
      own.push(await under(load, roundMs))
      if (reference !== undefined) others.push(await reference.perSecond(load, roundMs))
    }
    const rates = own.map(({ perSecond }) => perSecond)
    const ratio = median(others.map((other, round) => rates[round]! / other))
    lines.push({
      ...load,
      replicas: size,
      perSecond: median(rates),
      spread: spread(rates),
      p50Ms: percentile(state.latenciesMs, 50),
      p99Ms: percentile(state.latenciesMs, 99),
      cpuUsEach: median(own.map(({ cpuUsEach }) => cpuUsEach)),
      ...(reference && { reference: { name: reference.name, perSecond: median(others), ratio } }),
    })
  }
  await node.stop()
  for (const replica of replicas) {
    const ended = new Promise((resolve) => replica.once('exit', resolve))
    replica.kill('SIGKILL')
    await ended
  }
  await server.stop()
  return lines
}

interface Recovery {
  readonly entries: number
  /** Time until a killed replica votes again with all entries from its disk. */
  readonly loadSeconds: number
  /** The same with an empty disk, from the others. */
  readonly catchUpSeconds: number
}

/** Fills a log with three replicas, and lets one of them recover in two ways. */
async function measureRecovery(): Promise<Recovery> {
  const server = await startNatsServer()
  const names = ['recovering-0', 'recovering-1', 'recovering-2']
  const last = names[2] as string
  const start = (name: string) => startReplica(server.url, name, names)
  const replicas = new Map<string, Awaited<ReturnType<typeof startReplica>>>()
  for (const name of names) replicas.set(name, await start(name))
  const transport = natsTransport({ servers: [server.url] })
  const { ask, close } = await connectAsker(
    systemPorts({ transport, log: { level: 'warn' } }),
    defaultCluster,
  )
  const votesTo = async (name: string, end: number) => {
    for (;;) {
      const replica = pid('log', name)
      // Nobody writes, so it must ask how long the log is.
      const known = await ask(replica, CatchUp, {}, 60_000).catch(() => undefined)
      const is = known && (await ask(replica, Positions, {}).catch(() => undefined))
      if (is?.status === 'VOTING' && is.learned >= end) return
      await new Promise((resolve) => setTimeout(resolve, 10))
    }
  }
  const restart = async (empty: boolean, end: number): Promise<number> => {
    const replica = replicas.get(last)
    const ended = new Promise((resolve) => replica?.once('exit', resolve))
    replica?.kill('SIGKILL')
    await ended
    if (empty) rmSync(join(root, `${names.length}-${last}`), { recursive: true })
    const begin = performance.now()
    replicas.set(last, await start(last))
    await votesTo(last, end)
    return (performance.now() - begin) / 1000
  }
  try {
    const writer = pid('log-writer', names[0] as string)
    const elect = async (): Promise<number> => {
      const elected = await ask(writer, Elect, {}, 60_000).catch(() => undefined)
      if (elected !== undefined) return elected.epoch
      await new Promise((resolve) => setTimeout(resolve, electionRetryMs))
      return elect()
    }
    const epoch = await elect()
    let left = entries
    let end = 0
    const one = async () => {
      while (left-- > 0) {
        const { position } = await ask(writer, Append, { epoch, data: new Uint8Array(100) }, 60_000)
        end = Math.max(end, position)
      }
    }
    await Promise.all(Array.from({ length: fillInFlight }, one))
    // A replica with an empty disk needs the votes of both others.
    for (const name of names) await votesTo(name, end)
    const loadSeconds = await restart(false, end)
    return { entries, loadSeconds, catchUpSeconds: await restart(true, end) }
  } finally {
    await close()
    for (const replica of replicas.values()) {
      const ended = new Promise((resolve) => replica.once('exit', resolve))
      replica.kill('SIGKILL')
      await ended
    }
    await server.stop()
  }
}

/** Three replicas beside an etcd, if that is installed. */
async function measureBesideEtcd(): Promise<Line[]> {
  if (!hasEtcd()) {
    process.stderr.write(
      'etcd or h2load is not installed (Debian: etcd-server, nghttp2-client): there is no peer to compare with\n',
    )
    return measure(3)
  }
  const etcd = await startEtcd(root)
  try {
    return await measure(3, { name: 'etcd', perSecond: etcd.putsPerSecond })
  } finally {
    await etcd.stop()
  }
}

async function main(): Promise<{ lines: Line[]; recovery: Recovery | undefined }> {
  const runs = (part: string) => (only ?? part) === part
  try {
    const lines = [
      ...(runs('peer') ? await measureBesideEtcd() : []),
      ...(runs('disk') ? await measure(1, bareDisk) : []),
    ]
    return { lines, recovery: runs('recovery') ? await measureRecovery() : undefined }
  } finally {
    rmSync(root, { recursive: true, force: true })
  }
}

function printLines(lines: readonly Line[]): void {
  const report = new Table({
    head: [
      ...['replicas', 'in flight', 'bytes', 'appends/s', 'p50 ms', 'p99 ms', 'CPU us'],
      ...['reference', 'ratio'],
    ],
    style: { head: [], border: [] },
  })
  for (const { reference, ...line } of lines) {
    report.push([
      line.replicas,
      line.inFlight,
      line.bytes,
      `${line.perSecond.toFixed(0)} ± ${(100 * line.spread).toFixed(0)} %`,
      line.p50Ms.toFixed(1),
      line.p99Ms.toFixed(1),
      line.cpuUsEach.toFixed(0),
      reference === undefined ? '' : `${reference.name}: ${reference.perSecond.toFixed(0)}`,
      reference?.ratio.toFixed(2) ?? '',
    ])
  }
  process.stdout.write(`${report}\n`)
}

function printRecovery({ entries, loadSeconds, catchUpSeconds }: Recovery): void {
  process.stdout.write(
    `a replica of ${entries} entries votes again ${loadSeconds.toFixed(1)} s after its start, with an empty disk ${catchUpSeconds.toFixed(1)} s\n`,
  )
}

const { lines, recovery } = await main()
if (json)
  process.stdout.write(`${JSON.stringify({ benchmark: 'log', lines, recovery }, null, 2)}\n`)
else {
  if (lines.length > 0) printLines(lines)
  if (recovery !== undefined) printRecovery(recovery)
}
