/**
 * Entities with a state of 1 KB that changes whole, on three replicas, with 256 requests in flight.
 *
 *     rates   turns/s of 10,000 entities and of one, beside bare writes to a State of three nodes
 *     peer    turns/s with 256 requests in flight and with one, beside XState on PostgreSQL if that is installed
 *     disk    the largest replica while 200 MB of entities are rewritten twenty times, and then only a tenth of them
 *     http    the same behind an HTTP front on each node, beside Restate if RESTATE names a project that has it
 *     scale   memory with 200,000 entities, and the pause after the kill of each node
 *
 * node build/benchmarks/entities.js [--quick] [--json] [--only PART] [--entities N] [--replicas N] [--profile DIR]
 *
 * BASELINE names the `dist/src/cli/main.js` of another release, whose State then takes the bare writes.
 */
import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { Agent, request } from 'node:http'
import { networkInterfaces } from 'node:os'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import Table from 'cli-table3'
import { connect as connectNats } from 'nats'
import { DescribeHost } from '../protocol/entities/index.ts'
import { LocateState, StoreVariable } from '../protocol/state/index.ts'
import { systemPorts } from '../src/adapters/index.ts'
import { natsTransport } from '../src/adapters/nats/nats.ts'
import { connectNotes, keepPutting, type Put } from '../src/bench/entities.ts'
import { entitiesModule } from '../src/bench/hosts.ts'
import { Processes, usageOf } from '../src/bench/processes.ts'
import { connectActors } from '../src/framework/asking.ts'
import { freePort } from '../src/host/up/occupied.ts'
import { installedFile } from '../src/installed.ts'
import { pid } from '../src/runtime/index.ts'
import { postgresPrograms, withPostgres } from './support/postgres.ts'
import { startRestate } from './support/restate.ts'
import { inWindows, median, percentile, untilSteady } from './support/statistics.ts'

const { values: flags } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
    only: { type: 'string' },
    /** Of the part `scale`. */
    entities: { type: 'string' },
    /** At most 3. The part `disk` is much faster with 1. */
    replicas: { type: 'string', default: '3' },
    /** Where each node writes a CPU profile at its end. */
    profile: { type: 'string' },
  },
})
const { quick, json, only, profile } = flags
const { RESTATE, BASELINE } = process.env
const main = installedFile('src/cli/main')
const names = ['a', 'b', 'c'].slice(0, Number(flags.replicas))
const many = quick ? 200 : 10_000
const windows = quick ? { count: 1, ms: 200 } : { count: 5, ms: 3000 }
const figures: Record<string, Record<string, number>> = {}

if (RESTATE !== undefined && Object.keys(networkInterfaces()).length > 1) {
  const again = ['sh', '-c', 'ip link set lo up && exec "$@"', 'sh', ...process.argv]
  // PostgreSQL needs a user other than root, and a user namespace has only one.
  const user = process.getuid?.() === 0 ? [] : ['--map-current-user', '--keep-caps']
  process.exit(spawnSync('unshare', [...user, '--net', ...again], { stdio: 'inherit' }).status ?? 1)
}

const fail = (error: unknown) => {
  throw error
}

/** Runs the nodes of a module. */
async function withNodes<T>(
  module: string,
  run: (nodes: Awaited<ReturnType<typeof startNodes>>) => Promise<T>,
  program = main,
): Promise<T> {
  const processes = new Processes()
  try {
    return await Promise.race([run(await startNodes(processes, module, program)), processes.failed])
  } finally {
    await processes.close(profile === undefined ? 'kill' : 'stop')
  }
}

async function startNodes(processes: Processes, module: string, program: string) {
  const broker = await processes.broker()
  const directories = names.map(() => processes.directory())
  const ports = [await freePort(0), await freePort(0), await freePort(0)]
  const start = (index: number) => {
    const probe = profile === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${profile}`]
    const own = [`--work-dir=${directories[index]}`, `--replicas=${names}`]
    if (module.includes('front')) own.push(`--port=${ports[index]}`)
    const args = [program, 'start', '--name', names[index]!, '--log-level', 'warn', module, ...own]
    return processes.start(names[index]!, [...probe, ...args], broker.url)
  }
  const running = await Promise.all(names.map((_, index) => start(index)))
  const pids = () => [broker, ...running].map((each) => each.pid)
  return { url: broker.url, ports, directories, running, start, pids }
}

async function connect(url: string) {
  const transport = natsTransport({ servers: [url] })
  return connectActors({ ports: systemPorts({ transport, log: { level: 'error' } }) })
}

/** Waits until a node hosts entities and has been asked for some. */
async function untilHosting(url: string, node: string): Promise<void> {
  const actors = await connect(url)
  const ask = () => actors.ask(pid('entities', node), DescribeHost, {}).catch(() => undefined)
  while (!(await ask())?.active) await pause(200)
  await actors.close()
}

async function measure(
  name: string,
  put: Put,
  entities: number,
  pids: () => number[],
  { ready, in_flight = 256 }: { ready?: () => Promise<unknown>; in_flight?: number } = {},
) {
  const load = keepPutting(put, { entities, bytes: 1024, in_flight }, fail)
  await ready?.()
  const warm_up_s = quick ? 0 : await untilSteady(load.count, in_flight === 1 ? 0 : entities)
  const cpuBefore = new Map([process.pid, ...pids()].map((each) => [each, usageOf(each).cpuMs]))
  const first = load.count()
  load.latenciesMs?.splice(0)
  const perSecond = median(await inWindows(windows, load.count))
  const [p50, p99] = [50, 99].map((percent) => percentile(load.latenciesMs ?? [], percent))
  // An idle connection to PostgreSQL may have ended, and its process with it.
  const cpuMs = [...cpuBefore].reduce((sum, [each, ms]) => sum + (usageOf(each).cpuMs - ms || 0), 0)
  const cpuEach = (cpuMs * 1000) / (load.count() - first)
  figures[name] = {
    per_second: perSecond,
    p50_ms: p50!,
    p99_ms: p99!,
    cpu_us_each: cpuEach,
    warm_up_s,
  }
  await load.stop()
}

const allHosting = (url: string) => () => Promise.all(names.map((name) => untilHosting(url, name)))

async function rates(): Promise<void> {
  await withNodes(entitiesModule, async ({ url, pids }) => {
    const { put, close } = await connectNotes(url)
    await measure('entities', put, many, pids, { ready: allHosting(url) })
    await measure('one entity', put, 1, pids)
    await close()
  })
  const bare = async ({ url, pids }: { url: string; pids: () => number[] }) => {
    const actors = await connect(url)
    const versions = new Map<string, string>()
    const put: Put = async (name, text) => {
      const body = { name, value: Buffer.from(text), version: versions.get(name) ?? '' }
      const { changed, version } = await actors.ask(pid('state', 'a'), StoreVariable, body, {
        timeoutMs: 60_000,
      })
      versions.set(name, version)
      if (!changed) await put(name, text)
    }
    while (
      !(await put('first', '').then(
        () => true,
        () => false,
      ))
    )
      await pause(200)
    await measure(BASELINE ? 'bare writes of BASELINE' : 'bare writes', put, many, pids)
    await actors.close()
  }
  await withNodes('state', bare, BASELINE)
}

async function peer(): Promise<void> {
  await withNodes(entitiesModule, async ({ url, pids }) => {
    const { put, close } = await connectNotes(url)
    await measure('entities, 256 in flight', put, many, pids, { ready: allHosting(url) })
    await measure('entities, 1 in flight', put, many, pids, { in_flight: 1 })
    figures['entities, 1 in flight']!.messages_each = await messagesEach(url, put)
    await close()
  })
  const programs = postgresPrograms()
  if (programs === undefined) return
  await withPostgres(programs, many, async ({ put, pids }) => {
    for (const in_flight of [256, 1]) {
      const name = `PostgreSQL, ${in_flight} in flight`
      await measure(name, put, many, pids, { in_flight })
      const ours = figures[`entities, ${in_flight} in flight`]!
      ours.ratio = ours.per_second! / figures[name]!.per_second!
    }
  })
}

/** How many messages pass the broker for each turn, with one in flight. */
async function messagesEach(url: string, put: Put): Promise<number> {
  const turns = quick ? 50 : 1000
  const connection = await connectNats({ servers: url })
  const all = connection.subscribe('>', { callback() {} })
  await connection.flush()
  for (let id = 0; id < turns; id++) await put(String(id), String(id).padEnd(1024))
  await connection.flush()
  await connection.close()
  return all.getReceived() / turns
}

async function disk(): Promise<void> {
  const bytes = 50_000
  const entities = quick ? 100 : 4000
  await withNodes(entitiesModule, async ({ url, directories }) => {
    const { put, close } = await connectNotes(url)
    const rewrite = async (name: string, changing: number, turns: number) => {
      const beginMs = performance.now()
      const load = keepPutting(put, { entities: changing, bytes, in_flight: 64 }, fail)
      let peak = 0
      while (load.count() < turns) {
        await pause(100)
        peak = Math.max(peak, ...directories.map(directoryBytes))
      }
      await load.stop()
      figures[name] = {
        data_mb: (entities * bytes) / 1e6,
        peak_mb: peak / 1e6,
        ratio: peak / (entities * bytes),
        seconds: (performance.now() - beginMs) / 1000,
      }
    }
    await rewrite('disk, all entities change', entities, 21 * entities)
    // Compaction now has to move the other entities.
    await rewrite('disk, a tenth of them change', entities / 10, 3 * entities)
    await close()
  })
}

function directoryBytes(path: string): number {
  const sizeOf = (name: string) => statSync(join(path, name), { throwIfNoEntry: false })?.size ?? 0
  return readdirSync(path).reduce((sum, name) => sum + sizeOf(name), 0)
}

/** Goes round the fronts, with one connection for each request in flight. */
function overHttp(ports: readonly number[]): Put {
  const agent = new Agent({ keepAlive: true })
  const headers = { 'content-type': 'application/json' }
  let sent = 0
  return (id, text) =>
    new Promise((resolve, reject) => {
      const to = { host: '127.0.0.1', port: ports[sent++ % ports.length], path: `/note/${id}/put` }
      request({ ...to, method: 'POST', agent, headers }, (response) => {
        const { statusCode } = response.resume()
        response.on('end', () =>
          statusCode === 200 ? resolve(null) : reject(new Error(`HTTP ${statusCode}`)),
        )
      })
        .on('error', reject)
        .end(JSON.stringify({ text }))
    })
}

async function http(): Promise<void> {
  await withNodes(
    installedFile('benchmarks/support/entities-front'),
    async ({ url, ports, pids }) => {
      await measure('HTTP', overHttp(ports), many, pids, { ready: allHosting(url) })
      await measure('HTTP, one entity', overHttp(ports), 1, pids)
    },
  )
  if (RESTATE === undefined) return
  const processes = new Processes()
  const { ports, pids, stop } = await startRestate(RESTATE, processes.directory())
  const put = overHttp(ports)
  // Its partitions start one by one.
  for (let id = 0; id < 200;)
    await put(String(id), '').then(
      () => id++,
      () => pause(200),
    )
  await measure('Restate', put, many, () => pids)
  await measure('Restate, one object', put, 1, () => pids)
  stop()
  await processes.close()
}

async function scale(): Promise<void> {
  const entities = Number(flags.entities ?? (quick ? 500 : 200_000))
  await withNodes(entitiesModule, async ({ url, running, start }) => {
    const { put, close } = await connectNotes(url)
    const peaks = { resident_mb: 0, anonymous_mb: 0 }
    const note = (index: number) => {
      const status = readFileSync(`/proc/${running[index]!.pid}/status`, 'latin1')
      const mb = (name: string) =>
        (Number(new RegExp(`${name}:\\s*(\\d+)`).exec(status)?.[1]) * 1024) / 1e6
      peaks.resident_mb = Math.max(peaks.resident_mb, mb('VmHWM'))
      peaks.anonymous_mb = Math.max(peaks.anonymous_mb, mb('RssAnon'))
    }
    const noteAll = () => {
      for (const index of names.keys()) note(index)
    }
    // Until the log has been compacted, and so is as large as it gets.
    const filling = keepPutting(put, { entities, bytes: 1024, in_flight: 256 }, fail)
    for (; filling.count() < 2.2 * entities; noteAll()) await pause(500)
    await filling.stop()
    let longestMs = 0
    const timed: Put = async (_id, text) => {
      const beginMs = performance.now()
      await put(String(Math.floor(Math.random() * entities)), text)
      longestMs = Math.max(longestMs, performance.now() - beginMs)
    }
    const load = keepPutting(timed, { entities, bytes: 1024, in_flight: 16 }, fail)
    for (const [index, name] of names.slice(0, quick ? 1 : 3).entries()) {
      await untilHosting(url, name)
      noteAll()
      longestMs = 0
      await running[index]!.kill()
      await pause(quick ? 2000 : 10_000)
      const beginMs = performance.now()
      running[index] = await start(index)
      await untilHosting(url, name)
      // Until it votes and has read the log, the next kill would end the quorum or wait for it.
      const actors = await connect(url)
      const isBehind = () =>
        actors.ask(pid('state-server', name), LocateState, {}).then(
          (own) => own.is_behind,
          () => true,
        )
      while (await isBehind()) await pause(200)
      await actors.close()
      const back_s = (performance.now() - beginMs) / 1000
      await pause(quick ? 0 : 3000)
      figures[`kill of ${name}`] = { longest_request_s: longestMs / 1000, back_s }
    }
    await load.stop()
    noteAll()
    figures[`largest node, ${entities} entities`] = peaks
    await close()
  })
}

for (const [name, run] of Object.entries({ rates, peer, disk, http, scale }))
  if ((only ?? name) === name) await run()

if (json) process.stdout.write(`${JSON.stringify(figures, null, 2)}\n`)
else {
  const table = new Table({ style: { head: [], border: [] } })
  const text = ([unit, value]: [string, number]) =>
    `${unit} ${value.toFixed(value < 10 ? 2 : value < 100 ? 1 : 0)}`
  for (const [name, own] of Object.entries(figures))
    table.push([name, Object.entries(own).map(text).join(', ')])
  process.stdout.write(`${table}\n`)
}
process.exit()
