/**
 * Entities on three replicas, with more work than they can do.
 *
 *     fast     answered turns/s with the callers that saturate the nodes and with 16 times as many, and the elections
 *     slow     the same with turns of 15 ms
 *     backlog  50,000 messages beside requests, while the writer is killed: the longest time that each stands still
 *     repairs  the time of `meseta entity retry` and `discard` for 10,000 given-up messages or promises, and of as many turns
 *
 * node build/benchmarks/entity-overload.js [--quick] [--json] [--only PART]
 */
import { execFile } from 'node:child_process'
import { setTimeout as pause } from 'node:timers/promises'
import { parseArgs, promisify } from 'node:util'
import { entitiesOf } from '../actors/entities/index.ts'
import { Positions } from '../protocol/log/index.ts'
import { ListVariables } from '../protocol/state/index.ts'
import { systemPorts } from '../src/adapters/index.ts'
import { natsTransport } from '../src/adapters/nats/nats.ts'
import { Processes } from '../src/bench/processes.ts'
import { connectActors } from '../src/framework/asking.ts'
import { installedFile } from '../src/installed.ts'
import { pid } from '../src/runtime/index.ts'
import { Add, Bill, Counter, Invoice, Payment, Spread } from './support/entity-counters.ts'

const { quick, json, only } = parseArgs({
  options: { quick: { type: 'boolean' }, json: { type: 'boolean' }, only: { type: 'string' } },
}).values
const NAMES = ['a', 'b', 'c']
const ENTITIES = quick ? 200 : 10_000
const MESSAGES = quick ? 2_000 : 50_000
const FACTOR = 16
const figures: Record<string, Record<string, number>> = {}

type Cluster = Awaited<ReturnType<typeof startCluster>>

async function startCluster(processes: Processes) {
  const { url } = await processes.broker()
  const program = [installedFile('src/cli/main'), 'start', '--log-level', 'warn']
  const module = installedFile('benchmarks/support/entity-counters')
  const nodes = await Promise.all(
    NAMES.map((name) => {
      const own = [`--work-dir=${processes.directory()}`, `--replicas=${NAMES}`]
      return processes.start(name, [...program, '--name', name, module, ...own], url)
    }),
  )
  const transport = natsTransport({ servers: [url] })
  const actors = await connectActors({ ports: systemPorts({ transport, log: { level: 'error' } }) })
  const positions = (name: string) => actors.ask(pid('state-log', name), Positions, {})
  for (const name of NAMES)
    while ((await positions(name).catch(() => undefined))?.status !== 'VOTING') await pause(200)
  const counters = entitiesOf(actors, Counter)
  await counters.get('first').ask(Add, { ms: 0 })
  await pause(2_000)
  return { url, nodes, actors, counters, epoch: async () => (await positions('c')).promised }
}

/** Callers that each send their next request when the last one has ended. */
function load({ counters }: Cluster, ms: number) {
  const counts = { callers: 0, asked: 0, answered: 0, failed: 0, isStopped: false }
  const call = async () => {
    while (!counts.isStopped)
      await counters
        .get(String(counts.asked++ % ENTITIES))
        .ask(Add, { ms })
        .then(
          () => counts.answered++,
          () => counts.failed++,
        )
  }
  const raiseTo = (callers: number) => {
    for (; counts.callers < callers; counts.callers++) void call()
  }
  return Object.assign(counts, { raiseTo })
}

async function rates(cluster: Cluster, name: string, ms: number, saturating: number) {
  const callers = load(cluster, ms)
  const firstEpoch = await cluster.epoch()
  const rateWith = async (count: number, warmUpMs: number, forMs: number) => {
    callers.raiseTo(count)
    await pause(quick ? 100 : warmUpMs)
    const before = callers.answered
    const startMs = performance.now()
    await pause(quick ? 500 : forMs)
    return (1000 * (callers.answered - before)) / (performance.now() - startMs)
  }
  const saturated = await rateWith(saturating, ms === 0 ? 10_000 : 1_000, 4_000)
  const between = await rateWith(4 * saturating, 1_000, 4_000)
  // Longer than a caller waits before it sends its request again.
  const overloaded = await rateWith(FACTOR * saturating, 1_000, 14_000)
  callers.isStopped = true
  figures[name] = {
    callers: saturating,
    per_second: saturated,
    per_second_with_4_times: between,
    per_second_with_16_times: overloaded,
    ratio: overloaded / Math.max(saturated, between, overloaded),
    failed: callers.failed,
    elections: (await cluster.epoch()) - firstEpoch,
  }
}

async function backlog(cluster: Cluster) {
  const { actors, counters, nodes } = cluster
  const spread = (index: number) =>
    counters
      .get(`sender-${index}`)
      .ask(Spread, { first: (1_000 * index) % ENTITIES, count: 1_000, ms: 0 })
  await Promise.all(Array.from({ length: MESSAGES / 1_000 }, (_, index) => spread(index)))
  const callers = load(cluster, 0)
  callers.raiseTo(quick ? 64 : 4_096)
  const startMs = performance.now()
  const mail = new Standstill()
  const requests = new Standstill()
  const timer = setInterval(() => requests.note(callers.answered), 50)
  const query = { prefix: '@mail/', counts: true }
  let isKilled = false
  for (let left = MESSAGES; left > 0; await pause(200)) {
    left = (await actors.ask(pid('state', 'c'), ListVariables, query, { timeoutMs: 60_000 })).count!
    mail.note(left)
    if (isKilled || left > 0.7 * MESSAGES) continue
    isKilled = true
    await nodes[0]!.kill()
  }
  clearInterval(timer)
  callers.isStopped = true
  figures.backlog = {
    messages: MESSAGES,
    seconds: (performance.now() - startMs) / 1000,
    mail_still_s: mail.longestMs / 1000,
    requests_still_s: requests.longestMs / 1000,
    answered: callers.answered,
    failed: callers.failed,
  }
}

async function repairs({ url, actors, counters }: Cluster) {
  const invoices = entitiesOf(actors, Invoice)
  const payments = entitiesOf(actors, Payment)
  const command = (...args: string[]) =>
    promisify(execFile)(
      process.execPath,
      [installedFile('src/cli/main'), 'entity', ...args, `--nats=${url}`],
      { maxBuffer: Number.POSITIVE_INFINITY },
    )
  const secondsOf = async (run: () => Promise<unknown>) => {
    const startMs = performance.now()
    await run()
    return (performance.now() - startMs) / 1000
  }
  const forAll = (ask: (id: string) => Promise<unknown>) => {
    let next = 0
    const call = async () => {
      while (next < ENTITIES) await ask(String(next++))
    }
    return Promise.all(Array.from({ length: 256 }, call))
  }
  const untilStuck = async (type: string) => {
    const count = async () =>
      (await command('stuck', type, '-o', 'name')).stdout.split('\n').length - 1
    do await pause(quick ? 200 : 3_000)
    while ((await count()) < ENTITIES)
  }
  await forAll((id) => invoices.get(id).ask(Bill, {}))
  await untilStuck('invoice')
  const turns_s = await secondsOf(() => forAll((id) => counters.get(id).ask(Add, { ms: 0 })))
  const retry_messages_s = await secondsOf(() => command('retry', 'invoice'))
  await untilStuck('invoice')
  const discard_s = await secondsOf(() => command('discard', 'invoice'))
  const creations_s = await secondsOf(() => forAll((id) => payments.get(id).create(undefined)))
  await untilStuck('payment')
  const retry_promises_s = await secondsOf(() => command('retry', 'payment'))
  const times = { turns_s, retry_messages_s, discard_s, creations_s, retry_promises_s }
  figures.repairs = { items: ENTITIES, ...times }
}

/** The longest time for which a number has stayed the same. */
class Standstill {
  longestMs = 0
  #value: number | undefined
  #sinceMs = performance.now()

  note(value: number): void {
    this.longestMs = Math.max(this.longestMs, performance.now() - this.#sinceMs)
    if (value !== this.#value) this.#sinceMs = performance.now()
    this.#value = value
  }
}

const parts = {
  fast: (cluster: Cluster) => rates(cluster, 'fast', 0, quick ? 16 : 512),
  slow: (cluster: Cluster) => rates(cluster, 'slow', 15, quick ? 4 : 192),
  backlog,
  repairs,
}
for (const [name, run] of Object.entries(parts)) {
  if (name !== (only ?? name)) continue
  const processes = new Processes()
  try {
    const cluster = await startCluster(processes)
    await Promise.race([run(cluster), processes.failed])
    await cluster.actors.close()
  } finally {
    await processes.close('kill')
  }
  const texts = Object.entries(figures[name]!).map(
    ([unit, value]) => `${unit} ${+value.toPrecision(3)}`,
  )
  if (!json) process.stdout.write(`${name}: ${texts.join(', ')}\n`)
}
if (json) process.stdout.write(`${JSON.stringify(figures, null, 2)}\n`)
