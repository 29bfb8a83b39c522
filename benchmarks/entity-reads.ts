/**
 * What watchers and lists cost, on one node with a real broker and disk. Each figure has its ratio to the first one.
 *
 *     watchers  turns/s of one entity of 1 KB, without watchers and with 1,000, in one client or each in its own
 *     unused    turns/s of a type that has neither watchers nor an index, beside the release that BASELINE names
 *     pages     the time for a page of 100 by state, among 20,000 and among 200,000 entities
 *
 * node build/benchmarks/entity-reads.js [--quick] [--json] [--only PART]
 *
 * BASELINE is the `dist/src/cli/main.js` of another release.
 */
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { type ClientOf, entitiesOf } from '../actors/entities/index.ts'
import { defaultCluster } from '../protocol/subjects.ts'
import { systemPorts } from '../src/adapters/index.ts'
import { natsTransport } from '../src/adapters/nats/nats.ts'
import { connectNotes, keepPutting, type Put } from '../src/bench/entities.ts'
import { entitiesModule } from '../src/bench/hosts.ts'
import { Processes } from '../src/bench/processes.ts'
import { connectActors } from '../src/framework/asking.ts'
import { installedFile } from '../src/installed.ts'
import { Order } from './support/entity-orders.ts'
import { inWindows, median } from './support/statistics.ts'

type Orders = ClientOf<typeof Order>

const { quick, json, only } = parseArgs({
  options: { quick: { type: 'boolean' }, json: { type: 'boolean' }, only: { type: 'string' } },
}).values
const main = installedFile('src/cli/main')
const WATCHERS = quick ? 10 : 1_000
/** A crowd of clients is answered about once in this time. */
const WINDOW_MS = quick ? 100 : 2_000
const figures: Record<string, Record<string, number>> = {}

function report(name: string, values: Record<string, number>): void {
  figures[name] = values
  const texts = Object.entries(values).map(([unit, value]) => `${unit} ${+value.toPrecision(3)}`)
  if (!json) process.stdout.write(`${name}: ${texts.join(', ')}\n`)
}

async function startNode(processes: Processes, module: string, program = main): Promise<string> {
  const { url } = await processes.broker()
  const own = [`--work-dir=${processes.directory()}`, '--replicas=a']
  await processes.start(
    'a',
    [program, 'start', '--name', 'a', '--log-level', 'warn', module, ...own],
    url,
  )
  return url
}

async function startOrders(processes: Processes) {
  const url = await startNode(processes, installedFile('benchmarks/support/entity-orders'))
  const ports = systemPorts({
    transport: natsTransport({ servers: [url] }),
    log: { level: 'error' },
  })
  return connectActors({ ports, cluster: defaultCluster })
}

async function rateOf(
  put: Put,
  entities: number,
  in_flight: number,
  ms = WINDOW_MS,
): Promise<number> {
  const load = keepPutting(put, { entities, bytes: 1024, in_flight }, (error) => {
    throw error
  })
  const [rate] = await inWindows({ count: 1, ms }, load.count)
  await load.stop()
  return rate!
}

async function watchers(processes: Processes): Promise<void> {
  const actors = await startOrders(processes)
  const orders = entitiesOf(actors, Order)
  const put: Put = (id, text) => orders.get(id).send({ type: 'NOTE', text })
  await orders.get('0').create()
  const alone = new Map<number, number>()
  for (const inFlight of [64, 1]) await rateOf(put, 1, inFlight)
  for (const inFlight of [64, 1]) {
    alone.set(inFlight, await rateOf(put, 1, inFlight))
    report(`no watcher, ${inFlight} in flight`, { per_second: alone.get(inFlight)! })
  }
  const clients = { 'one client': () => orders, 'a client each': () => entitiesOf(actors, Order) }
  for (const [name, clientOf] of Object.entries(clients)) {
    await put('0', 'first')
    let updates = 0
    const watch = async (client: Orders) => {
      for await (const { state } of client.get('0').watch()) {
        updates++
        if (state?.context.text === 'last') return
      }
    }
    const all = Array.from({ length: WATCHERS }, () => watch(clientOf()))
    while (updates < WATCHERS) await pause(20)
    for (const [inFlight, rateAlone] of alone) {
      updates = 0
      const startMs = performance.now()
      const per_second = await rateOf(put, 1, inFlight)
      const updates_per_second = (1000 * updates) / (performance.now() - startMs)
      const ratio = per_second / rateAlone
      report(`${WATCHERS} watchers, ${name}, ${inFlight} in flight`, {
        per_second,
        ratio,
        updates_per_second,
      })
    }
    // The run ends only if every watcher sees the last state.
    await put('0', 'last')
    await Promise.all(all)
  }
  await actors.close()
}

async function unused(processes: Processes): Promise<void> {
  const { BASELINE } = process.env
  if (BASELINE === undefined) return
  const module = join(BASELINE, '../../../actors/bench-entities/index.js')
  const urls = await Promise.all([
    startNode(processes, module, BASELINE),
    startNode(processes, entitiesModule),
  ])
  const clients = await Promise.all(urls.map(connectNotes))
  const rates: number[][] = [[], []]
  // The two take turns, and the first four rounds warm them up.
  for (let round = 0; round < 9; round++)
    for (const [index, { put }] of clients.entries())
      rates[index]!.push(await rateOf(put, 1_000, 256, WINDOW_MS / 3))
  const [before, now] = rates.map((each) => median(each.slice(4))) as [number, number]
  report('neither, BASELINE', { per_second: before })
  report('neither', { per_second: now, ratio: now / before })
  for (const { close } of clients) await close()
}

async function pages(processes: Processes): Promise<void> {
  const actors = await startOrders(processes)
  const orders = entitiesOf(actors, Order)
  let created = 0
  let firstMs: number | undefined
  for (const size of quick ? [200, 400] : [20_000, 200_000]) {
    const create = async () => {
      while (created < size) await orders.get(`o-${created++}`).create()
    }
    await Promise.all(Array.from({ length: 512 }, create))
    const { unpaid } = await orders.counts()
    if (unpaid !== size) throw new Error(`it counts ${unpaid} of ${size} entities`)
    const timesMs: number[] = []
    for (let after: string | undefined; timesMs.length < (quick ? 10 : 2_000);) {
      const startMs = performance.now()
      after = (await orders.list({ state: 'unpaid', after })).next
      timesMs.push(performance.now() - startMs)
    }
    const p50_ms = median(timesMs)
    firstMs ??= p50_ms
    report(`a page among ${size}`, { p50_ms, ratio: p50_ms / firstMs })
  }
  await actors.close()
}

for (const [name, run] of Object.entries({ watchers, unused, pages })) {
  if ((only ?? name) !== name) continue
  const processes = new Processes()
  await Promise.race([run(processes), processes.failed]).finally(() => processes.close('kill'))
}
if (json) process.stdout.write(`${JSON.stringify(figures, null, 2)}\n`)
process.exit()
