/**
 * Measures the actor runtime: the messages and requests of `meseta bench actors`, and starts, timers
 * and links on one node. Erlang/OTP takes turns with it, if it is installed (Debian: erlang-base).
 *
 * node build/benchmarks/actors.js [--quick] [--json] [--part NAME]
 *
 * Each figure for requests within a node comes from a new process of the release build. BASELINE names the
 * `dist/src/cli/main.js` of another release, which then runs in the same way. It copies its bodies in all rows.
 */
import { execFile } from 'node:child_process'
import { join, resolve } from 'node:path'
import { parseArgs, promisify } from 'node:util'
import Table from 'cli-table3'
import { systemClock, systemPorts } from '../src/adapters/index.ts'
import { memoryBroker } from '../src/adapters/memory/memory-broker.ts'
import type { ActorsCase, ActorsResult } from '../src/bench/actors.ts'
import type { CaseResult } from '../src/bench/plan.ts'
import {
  type ChildSpec,
  type Context,
  child,
  type Node,
  pid,
  startNode,
  table,
} from '../src/runtime/index.ts'
import { hasErlang, openErlang } from './support/erlang.ts'
import { measurePlan } from './support/plans.ts'
import { median, spread } from './support/statistics.ts'

const { values: flags } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
    /** Only one part: local, local-requests, messages, requests. */
    part: { type: 'string' },
  },
})
const { quick, json } = flags
const { BASELINE } = process.env
const repository = resolve(import.meta.dirname, '..', '..')
const durationMs = quick ? 300 : 2000
/** Shorter, because `meseta bench actors` first measures one-way messages for as long. */
const localRequestsMs = quick ? 100 : 700
/** Pairs of actors in libprocess' benchmark LargeNumberOfLinks. */
const pairs = quick ? 1000 : 5000
const rounds = 5
/** For a figure and its limit, in turns. */
const turns = quick ? 1 : 5

interface Line {
  readonly what: string
  readonly value: number
  readonly unit: '/s'
  readonly spread?: number
  /** The result of bare clients in the same run, in the same unit. */
  readonly limit?: number
  /** Fraction of the limit; above 1 is faster. */
  readonly ratio?: number
  readonly target?: string
  /** The result of Erlang with the same load, and Meseta's as a fraction of that. */
  readonly erlang?: { readonly value: number; readonly ratio: number }
  /** The same for the release in BASELINE. */
  readonly baseline?: { readonly value: number; readonly ratio: number }
}

const differences = `Both sides run the same load, with one thread for each node.
Meseta also: copies each payload that is not frozen, limits mailboxes, runs each turn through XState, and registers each actor by its id.
  It gives each request a time-out, and refuses it if its receiver dies. Between nodes, it checks each body, and goes through a broker.
Erlang also: gives each process its own heap, and can interrupt a process anywhere. Its plain processes have no gen_server.
  Within a node, it shares a payload of more than 64 bytes, which cannot change. Its nodes are connected directly.`

/** An actor that does nothing. */
const idle = table({ label: 'idle', messages: [], init: () => null, handlers: {} })

const runs = (part: string) => (flags.part ?? part) === part
const erlang = hasErlang() ? await openErlang(repository) : undefined
if (erlang === undefined)
  process.stderr.write(
    'Erlang is not installed (Debian: erlang-base): there is no peer to compare with\n',
  )
const lines = await measureAll().finally(() => erlang?.close())
if (json) process.stdout.write(`${JSON.stringify({ benchmark: 'actors', lines }, null, 2)}\n`)
else print(lines)

async function measureAll(): Promise<Line[]> {
  return [
    ...(await exchanges()),
    ...(runs('local-requests') ? await requestsWithinNode() : []),
    ...(runs('local') ? await onOneNode() : []),
  ]
}

/** Starts a child under the node's root, and returns a function that stops it. */
function host(node: Node, spec: ChildSpec): () => void {
  const root = node.cell('root')
  if (root === undefined) throw new Error('the node does not run')
  node.call(root, () => root.spawn(spec))
  return () => node.call(root, () => root.stop(pid(spec.id, node.name)))
}

/** An actor that runs the benchmark's turns. */
async function startStage(node: Node): Promise<(run: (cx: Context) => void) => void> {
  const stage = await new Promise<Context>((resolve) => {
    const behaviour = table({
      label: 'stage',
      messages: [],
      init: (_args, cx) => resolve(cx),
      handlers: {},
      exited: () => undefined,
    })
    host(node, child({ id: 'stage', behaviour, args: undefined }))
  })
  return (run) => {
    const cell = node.cell('stage')
    if (cell === undefined) throw new Error('the stage is dead')
    node.call(cell, () => run(stage))
  }
}

async function onOneNode(): Promise<Line[]> {
  const broker = memoryBroker({ clock: systemClock })
  const ports = systemPorts({ transport: broker.transport('one'), log: { level: 'error' } })
  const node = await startNode({ name: 'one', ports, children: [] })
  const turn = await startStage(node)
  try {
    return [
      rate(
        'start and stop of an actor',
        await repeated((done) => startAndStop(turn, done)),
        await erlang?.lives('starts', pairs, rounds),
      ),
      rate('timer set and cancelled', await repeated((done) => setTimers(turn, done))),
      rate(
        `exits told, ${pairs} linked pairs`,
        await repeated((done) => breakLinks(node, done)),
        await erlang?.lives('exits', pairs, rounds),
      ),
    ]
  } finally {
    await node.stop()
  }
}

/**
 * Operations per second over several runs of a function that returns their number. The first run is
 * a warm-up.
 */
async function repeated(run: (done: (operations: number) => void) => void): Promise<number[]> {
  const rates: number[] = []
  for (let round = 0; round <= rounds; round++) {
    const begin = performance.now()
    const operations = await new Promise<number>(run)
    if (round > 0) rates.push((operations / (performance.now() - begin)) * 1000)
  }
  return rates
}

function startAndStop(
  turn: (run: (cx: Context) => void) => void,
  done: (operations: number) => void,
): void {
  turn((cx) => {
    for (let i = 0; i < pairs; i++)
      cx.stop(cx.spawn(child({ id: `idle-${i}`, behaviour: idle, args: undefined })))
  })
  turn(() => done(pairs))
}

function setTimers(
  turn: (run: (cx: Context) => void) => void,
  done: (operations: number) => void,
): void {
  const timers = 20_000
  turn((cx) => {
    for (let i = 0; i < timers; i++) cx.after(`${i}`, 60_000, () => undefined)
  })
  turn((cx) => {
    for (let i = 0; i < timers; i++) cx.cancel(`${i}`)
  })
  turn(() => done(timers))
}

/** Links pairs of actors, stops one of each pair, and waits until the other has been told. */
function breakLinks(node: Node, done: (operations: number) => void): void {
  let told = 0
  const linker = table<null, [], string>({
    label: 'linker',
    messages: [],
    init(to, cx) {
      cx.link(pid(to, cx.node))
      return null
    },
    handlers: {},
    exited(_state, _notice, cx) {
      cx.stop()
      if (++told === pairs) done(pairs)
    },
  })
  const stops: Array<() => void> = []
  for (let i = 0; i < pairs; i++) {
    stops.push(host(node, child({ id: `linkee-${i}`, behaviour: idle, args: undefined })))
    host(node, child({ id: `linker-${i}`, behaviour: linker, args: `linkee-${i}` }))
  }
  for (const stop of stops) stop()
}

async function requestsWithinNode(): Promise<Line[]> {
  // The development build has the same code in many more modules.
  await promisify(execFile)(process.execPath, [join(repository, 'src', 'build.mjs')])
  return [
    ...(await copiedAndFrozen({ nodes: 1, bytes: 16, in_flight: 250 })),
    ...(await copiedAndFrozen({ nodes: 1, bytes: 128, in_flight: 1 })),
  ]
}

/** Both lines refer to the same runs of Erlang and of the baseline. */
async function copiedAndFrozen(given: ActorsCase): Promise<Line[]> {
  const main = join(repository, 'dist', 'src', 'cli', 'main.js')
  const ours = { copied: [] as number[], frozen: [] as number[] }
  const ofErlang: number[] = []
  const ofBaseline: number[] = []
  for (let turn = 0; turn < turns; turn++) {
    ours.copied.push(await requestRate(main, given))
    if (BASELINE) ofBaseline.push(await requestRate(BASELINE, given))
    ours.frozen.push(await requestRate(main, { ...given, frozen: true }))
    if (erlang !== undefined) ofErlang.push(await erlang.exchange(given, localRequestsMs))
  }
  const load = `local requests, ${given.in_flight} in flight, ${given.bytes} B`
  return Object.entries(ours).map(([body, rates]) => ({
    ...rate(`${load}, ${body}`, rates, ofErlang),
    ...(BASELINE && {
      baseline: {
        value: median(ofBaseline),
        ratio: median(ofBaseline.map((value, turn) => rates[turn]! / value)),
      },
    }),
  }))
}

/** Requests a second within a node, in a new process of the command `main`. */
async function requestRate(
  main: string,
  { bytes, in_flight, frozen }: ActorsCase,
): Promise<number> {
  const load = [`--bytes=${bytes}`, `--in-flight=${in_flight}`, ...(frozen ? ['--frozen'] : [])]
  const once = ['--nodes=1', `--duration=${localRequestsMs}ms`, '--runs=1', '--output=json']
  const args = [main, 'bench', 'actors', ...load, ...once]
  const { stdout } = await promisify(execFile)(process.execPath, args)
  const { results } = JSON.parse(stdout) as { results: ActorsResult[] }
  const requests = results.find(({ unit }) => unit === 'requests')
  if (requests === undefined) throw new Error(`${main} has measured no requests`)
  return requests.per_second
}

type Exchange = readonly [part: string, what: string, target: string, ActorsCase]

/** Messages and requests. Each is measured in turns with its limit and with Erlang, because the load of the machine changes. */
async function exchanges(): Promise<Line[]> {
  const all: readonly Exchange[] = [
    // V8 keeps up to 64 bytes on its heap, and needs the system's allocator for each larger copy.
    ['local', 'local messages, one way, 16 B', '1 M/s', { nodes: 1, bytes: 16 }],
    ['local', 'local messages, one way, 128 B', '', { nodes: 1, bytes: 128 }],
    ['messages', 'two nodes, one way, 128 B', '80 %', { nodes: 2, bytes: 128 }],
    ['messages', 'two nodes, one way, 1024 B', '80 %', { nodes: 2, bytes: 1024 }],
    [
      'requests',
      'two nodes, requests, 250 in flight',
      '80 %',
      { nodes: 2, bytes: 128, in_flight: 250 },
    ],
    [
      'requests',
      'two nodes, requests, 1 in flight',
      '80 %',
      { nodes: 2, bytes: 128, in_flight: 1 },
    ],
  ]
  const measured: Line[] = []
  for (const [part, what, target, given] of all) {
    if (!runs(part)) continue
    const results: CaseResult[] = []
    const ofErlang: number[] = []
    for (let turn = 0; turn < turns; turn++) {
      const report = await measurePlan({ benchmark: 'actors', cases: [given], durationMs })
      results.push(...report.results)
      if (erlang !== undefined) ofErlang.push(await erlang.exchange(given, durationMs))
    }
    const limits = results.flatMap(({ bare_nats }) => bare_nats ?? [])
    measured.push({
      ...rate(
        what,
        results.map(({ per_second }) => per_second),
        ofErlang,
      ),
      target,
      ...(limits.length > 0 && {
        limit: median(limits.map(({ per_second }) => per_second)),
        ratio: median(limits.map(({ ratio }) => ratio)),
      }),
    })
  }
  return measured
}

function rate(what: string, rates: readonly number[], ofErlang: readonly number[] = []): Line {
  const value = median(rates)
  const line = { what, value, unit: '/s', spread: spread(rates) } as const
  if (ofErlang.length === 0) return line
  return { ...line, erlang: { value: median(ofErlang), ratio: value / median(ofErlang) } }
}

function print(lines: readonly Line[]): void {
  const table = new Table({
    head: [
      '',
      'figure',
      'bare NATS',
      'ratio',
      'target',
      'Erlang',
      'ratio',
      ...(BASELINE ? ['BASELINE', 'ratio'] : []),
    ],
    style: { head: [], border: [] },
    colAligns: ['left', ...Array<'right'>(8).fill('right')],
  })
  const percent = (value: number) => `${(100 * value).toFixed(0)} %`
  const perSecond = (value: number) => `${Math.round(value).toLocaleString('en')}/s`
  for (const { what, value, spread, limit, ratio, target, erlang, baseline } of lines) {
    table.push([
      what,
      `${perSecond(value)}${spread === undefined ? '' : ` ± ${percent(spread)}`}`,
      limit === undefined ? '' : perSecond(limit),
      ratio === undefined ? '' : percent(ratio),
      target ?? '',
      erlang === undefined ? '' : perSecond(erlang.value),
      erlang === undefined ? '' : percent(erlang.ratio),
      ...(baseline === undefined ? [] : [perSecond(baseline.value), percent(baseline.ratio)]),
    ])
  }
  process.stdout.write(`${table}\n`)
  if (erlang !== undefined) process.stdout.write(`${differences}\n`)
}
