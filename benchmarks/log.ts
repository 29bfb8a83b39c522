/**
 * Measures appends per second to a replicated log, and their latency. Each of its 1 or 3 replicas is a process
 * with a store of its own. The client is in this process, behind a real broker.
 *
 * The limit is the bare disk: a file that gets as many bytes as are in flight, then an fdatasync. Three
 * replicas on one disk pay for that three times. A real etcd with three processes gets the same values, in
 * turns with the log, if it is installed with h2load (Debian: etcd-server, nghttp2-client).
 *
 * Then it measures how long a replica takes to recover a log of a million small entries, from its disk and from
 * the other replicas.
 *
 *     node build/benchmarks/log.js [--quick] [--json] [--entries N] [--in-flight N] [--linger-ms N]
 */
import { fork } from 'node:child_process'
import { closeSync, fdatasyncSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import Table from 'cli-table3'
import { Append, CatchUp, Elect, Positions } from '../protocol/log.ts'
import { defaultCluster } from '../protocol/subjects.ts'
import { systemPorts } from '../src/adapters/index.ts'
import { natsTransport } from '../src/adapters/nats/nats.ts'
import { startNatsServer } from '../src/adapters/nats/nats-server.ts'
import { connectAsker } from '../src/framework/asking.ts'
import { installedFile } from '../src/installed.ts'
import { type ChildSpec, type Context, child, pid, startNode, table } from '../src/runtime/index.ts'
import { type EtcdCluster, hasEtcd, startEtcd } from './support/etcd.ts'
import { inWindows, median, percentile, spread } from './support/statistics.ts'

const { values: flags } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
    /** Length of the recovered log. */
    entries: { type: 'string' },
    /** Only three replicas, with so many appends in flight. */
    'in-flight': { type: 'string' },
    /** The log's option. Entities and replicated states use 20. */
    'linger-ms': { type: 'string', default: '0' },
  },
})
const { quick, json } = flags
const entries = Number(flags.entries ?? (quick ? 5000 : 1_000_000))
const fillInFlight = 1024
const turns = quick ? 1 : 5
const window = { count: 1, ms: quick ? 200 : 1000 }
const only = flags['in-flight']
const loads = [
  ...[1, 16, 256].map((inFlight) => ({ inFlight, bytes: 100 })),
  { inFlight: 256, bytes: 10 * 1024 },
].filter(({ inFlight }) => only === undefined || inFlight === Number(only))
if (loads.length === 0) {
  process.stderr.write('--in-flight must be 1, 16 or 256\n')
  process.exit(2)
}
/** Long enough for the compilation of everything that runs often. */
const warmUpMs = quick ? 100 : 5000
const electionRetryMs = 200

interface Load {
  readonly inFlight: number
  readonly bytes: number
}

interface Line extends Load {
  readonly replicas: number
  readonly perSecond: number
  readonly spread: number
  readonly p50Ms: number
  readonly p99Ms: number
  /** Entries per second that the bare disk accepts in groups of `inFlight`. */
  readonly limit: number
  readonly ratio: number
  /** Puts per second of an etcd with the same number of members, and the log's ratio to it. */
  readonly etcdPerSecond?: number
  readonly toEtcd?: number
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

function client(state: Client, writer: string, elected: () => void): ChildSpec {
  const to = pid('log-writer', writer)
  const append = (cx: Context, epoch: number): void => {
    const begin = cx.monotonic()
    const data = new Uint8Array(state.load.bytes)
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

/** Entries per second of a file that is synced after each group of `inFlight`. */
async function rawDisk({ inFlight, bytes }: Load): Promise<number> {
  const file = openSync(join(root, 'raw'), 'a')
  const group = Buffer.alloc(inFlight * bytes)
  let written = 0
  let stopping = false
  const write = () => {
    if (stopping) return
    writeSync(file, group)
    fdatasyncSync(file)
    written += inFlight
    setImmediate(write)
  }
  write()
  const rates = await inWindows({ ...window, count: 3 }, () => written)
  stopping = true
  closeSync(file)
  rmSync(join(root, 'raw'))
  return median(rates)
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

/** @param etcd measured in turns with the log, because the load of the machine changes under both */
async function measure(size: number, etcd?: EtcdCluster): Promise<Line[]> {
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
  const under = async (load: Load, spentMs: number): Promise<number> => {
    state.load = load
    const cell = node.cell('client')
    if (cell !== undefined) node.call(cell, () => state.fill())
    const rates = await inWindows({ ...window, ms: spentMs }, () => state.answered)
    state.load = pause
    while (state.running > 0) await new Promise((next) => setTimeout(next, 5))
    return median(rates)
  }
  const lines: Line[] = []
  await under({ inFlight: 64, bytes: 100 }, warmUpMs)
  await etcd?.putsPerSecond({ inFlight: 64, bytes: 100 }, warmUpMs)
  for (const load of loads) {
    state.latenciesMs = []
    const rates: number[] = []
    const peer: number[] = []
    for (let turn = 0; turn < turns; turn++) {
      rates.push(await under(load, window.ms))
      if (etcd !== undefined) peer.push(await etcd.putsPerSecond(load, window.ms))
    }
    const { latenciesMs } = state
    const [p50Ms, p99Ms] = [percentile(latenciesMs, 50), percentile(latenciesMs, 99)]
    const figures = { replicas: size, perSecond: median(rates), spread: spread(rates) }
    const toEtcd = median(peer.map((value, turn) => (rates[turn] ?? Number.NaN) / value))
    lines.push({
      ...load,
      ...figures,
      p50Ms,
      p99Ms,
      limit: Number.NaN,
      ratio: Number.NaN,
      ...(etcd !== undefined && { etcdPerSecond: median(peer), toEtcd }),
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
    return await measure(3, etcd)
  } finally {
    await etcd.stop()
  }
}

async function main(): Promise<{ lines: Line[]; recovery: Recovery }> {
  try {
    const measured = [
      ...(only === undefined ? await measure(1) : []),
      ...(await measureBesideEtcd()),
    ]
    const limits = new Map<Load, number>()
    for (const load of loads) limits.set(load, await rawDisk(load))
    const recovery = await measureRecovery()
    const lines = measured.map((line) => {
      const load = loads.find((one) => one.inFlight === line.inFlight && one.bytes === line.bytes)
      const limit = limits.get(load as Load) as number
      return { ...line, limit, ratio: line.perSecond / limit }
    })
    return { lines, recovery }
  } finally {
    rmSync(root, { recursive: true, force: true })
  }
}

const { lines, recovery } = await main()
if (json)
  process.stdout.write(`${JSON.stringify({ benchmark: 'log', lines, recovery }, null, 2)}\n`)
else {
  const report = new Table({
    head: [
      ...['replicas', 'in flight', 'bytes', 'appends/s', 'p50 ms', 'p99 ms', 'fdatasync', 'ratio'],
      ...['etcd', 'to etcd (target 1)'],
    ],
    style: { head: [], border: [] },
  })
  const percent = (value: number) => `${(100 * value).toFixed(0)} %`
  for (const line of lines) {
    report.push([
      line.replicas,
      line.inFlight,
      line.bytes,
      `${line.perSecond.toFixed(0)} ± ${percent(line.spread)}`,
      line.p50Ms.toFixed(1),
      line.p99Ms.toFixed(1),
      line.limit.toFixed(0),
      percent(line.ratio),
      line.etcdPerSecond?.toFixed(0) ?? '',
      line.toEtcd === undefined ? '' : `${line.toEtcd.toFixed(2)} x`,
    ])
  }
  process.stdout.write(`${report}\n`)
  const { loadSeconds, catchUpSeconds } = recovery
  process.stdout.write(
    `a replica of ${recovery.entries} entries votes again ${loadSeconds.toFixed(1)} s after its start, with an empty disk ${catchUpSeconds.toFixed(1)} s\n`,
  )
}
