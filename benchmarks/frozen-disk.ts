/**
 * The longest pause of entities on three nodes while the disk of one is frozen. Each node has a loop device for its
 * state and its log, and each is frozen in turn: both followers', and then the writer's. It needs root.
 * Old variables of the state are read meanwhile, as when entities are loaded. They are too many for its cache.
 *
 * node build/benchmarks/frozen-disk.js [--quick] [--json]
 *
 * BASELINE names the `dist/src/cli/main.js` of another release, which then runs the nodes.
 */
import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { closeSync, openSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import Table from 'cli-table3'
import { DescribeHost } from '../protocol/entities/index.ts'
import { Positions } from '../protocol/log/index.ts'
import { FetchVariable, LocateState, StoreVariable } from '../protocol/state/index.ts'
import { systemPorts } from '../src/adapters/index.ts'
import { natsTransport } from '../src/adapters/nats/nats.ts'
import { connectNotes, keepPutting, type Put } from '../src/bench/entities.ts'
import { Processes } from '../src/bench/processes.ts'
import { connectActors } from '../src/framework/asking.ts'
import { installedFile } from '../src/installed.ts'
import { pid } from '../src/runtime/index.ts'
import { type LoopDisk, loopDisk } from '../test/support/loop-disk.ts'

const { values: flags } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
  },
})
const main = process.env.BASELINE ?? installedFile('src/cli/main')
const module = join(main, '../../../actors/bench-entities/index.js')
const names = ['a', 'b', 'c']
const entities = 1000
const old = { variables: flags.quick ? 50 : 1500, bytes: 50_000, together: 50, pauseMs: 20 }
const patiently = { timeoutMs: 60_000 }
const [warmUpMs, frozenMs, thawedMs] = flags.quick ? [0, 1000, 500] : [2000, 8000, 3000]
/** Until a writer that has handed over has its role back. */
const returnMs = flags.quick ? 500 : 15_000

interface Row {
  readonly disk_of: string
  readonly longest_request_s: number
  /** Includes the time in which the node catches up. */
  readonly longest_after_thaw_s: number
  /** While it is frozen, as a part of the rate before. */
  readonly rate: number
}

async function measure(): Promise<Row[]> {
  await using stack = new AsyncDisposableStack()
  const processes = stack.adopt(new Processes(), (each) => each.close())
  const { url } = await processes.broker()
  const disks = new Map<string, LoopDisk>()
  for (const name of names) disks.set(name, await startNode(stack, name, url))
  const ports = systemPorts({
    transport: natsTransport({ servers: [url] }),
    log: { level: 'error' },
  })
  const actors = stack.adopt(await connectActors({ ports }), (each) => each.close())
  const notes = stack.adopt(await connectNotes(url), (each) => each.close())

  // Replicas join one by one, and a log of two needs both disks.
  for (const name of names) {
    const own = () => actors.ask(pid('state-log', name), Positions, {}).catch(() => {})
    const votes = (report: Awaited<ReturnType<typeof own>>) =>
      report?.status === 'VOTING' && report.replicas.length === names.length
    while (!votes(await own())) await pause(200)
  }

  let longestMs = 0
  const timed = async (request: Promise<unknown>): Promise<void> => {
    const beginMs = performance.now()
    await request
    longestMs = Math.max(longestMs, performance.now() - beginMs)
  }
  const put: Put = (id, text) => timed(notes.put(id, text))
  const failure = Promise.withResolvers<never>()
  const load = keepPutting(put, { entities, bytes: 1024, in_flight: 16 }, failure.reject)
  stack.defer(() => void load.stop())
  /** The turns a second within the time. */
  const during = async (ms: number): Promise<number> => {
    const before = load.count()
    longestMs = 0
    await Promise.race([pause(ms), failure.promise, processes.failed])
    return ((load.count() - before) * 1000) / ms
  }
  for (const name of names) {
    const describe = () => actors.ask(pid('entities', name), DescribeHost, {}).catch(() => {})
    while (!(await describe())?.active) await during(200)
  }
  const state = pid('state', 'b')
  const storeOld = (number: number) => {
    const variable = { name: `old-${number}`, version: '', value: randomBytes(old.bytes) }
    return actors.ask(state, StoreVariable, variable, patiently)
  }
  for (let first = 0; first < old.variables; first += old.together)
    await Promise.all(Array.from({ length: old.together }, (_, index) => storeOld(first + index)))
  const readOld: Put = async (number) => {
    await timed(actors.ask(state, FetchVariable, { name: `old-${number}` }, patiently))
    await pause(old.pauseMs)
  }
  const reads = { entities: old.variables, bytes: 0, in_flight: 1 }
  const reading = keepPutting(readOld, reads, failure.reject)
  stack.defer(() => void reading.stop())
  await during(warmUpMs)

  const rows: Row[] = []
  for (const [name, disk] of [...disks].reverse()) {
    const { server } = await actors.ask(pid('state', name), LocateState, { confirms_server: true })
    const isWriter = server !== undefined && (server === name || server.endsWith(`@${name}`))
    process.stderr.write(`freezing the disk of ${name}\n`)
    const usual = await during(thawedMs / 3)
    await disk.freeze()
    const rate = (await during(frozenMs)) / usual
    await disk.thaw()
    // The requests that hung throughout end now.
    const frozenLongestMs = longestMs
    await during(isWriter ? returnMs : thawedMs)
    rows.push({
      disk_of: isWriter ? 'the writer' : 'a follower',
      longest_request_s: Math.max(frozenLongestMs, longestMs) / 1000,
      longest_after_thaw_s: longestMs / 1000,
      rate,
    })
  }
  return rows
}

/** Starts a node whose state and log are on a new disk. */
async function startNode(stack: AsyncDisposableStack, name: string, url: string) {
  const disk = await loopDisk()
  const log = openSync(join(disk.path, 'log'), 'a')
  const own = [`--work-dir=${disk.path}`, `--replicas=${names}`]
  // The channel ends the node with this process.
  const node = spawn(process.execPath, [main, 'start', '--name', name, module, ...own], {
    env: { ...process.env, MESETA_NATS_URL: url },
    stdio: ['ignore', log, log, 'ipc'],
  })
  closeSync(log)
  const ended = once(node, 'exit')
  stack.defer(async () => {
    node.kill('SIGTERM')
    await disk[Symbol.asyncDispose]()
    await ended
  })
  await Promise.race([
    once(node, 'message'),
    ended.then(() => Promise.reject(new Error(`the node ${name} has ended`))),
  ])
  return disk
}

if (process.getuid?.() !== 0) process.stderr.write('frozen-disk needs root, and was left out\n')
else {
  const rows = await measure()
  const table = new Table({
    head: ['frozen disk', 'longest request', 'of those after the thaw', 'rate meanwhile'],
    style: { head: [], border: [] },
  })
  for (const { disk_of, longest_request_s, longest_after_thaw_s, rate } of rows)
    table.push([
      disk_of,
      ...[longest_request_s, longest_after_thaw_s].map((seconds) => `${seconds.toFixed(2)} s`),
      `${Math.round(100 * rate)} %`,
    ])
  const result = { benchmark: 'frozen-disk', target_s: 1, rows }
  process.stdout.write(`${flags.json ? JSON.stringify(result, null, 2) : table}\n`)
}
process.exit()
