/** What a seed decides about a world of entities: its nodes, its settings and its faults. */
import { CLOCK_DRIFT } from '../../../protocol/log/index.ts'
import { stream } from '../../../src/adapters/index.ts'
import { pick, spread } from '../chance.ts'
import { drawIoMs } from '../io-time.ts'
import { SCHEDULER } from './cluster-jobs.ts'
import type { Overload } from './overload.ts'

/** These take a process, so a host has only one of them at a time. */
const ofProcesses = ['kill', 'crash', 'wipe', 'stop', 'freeze'] as const
const ofNetwork = ['isolate', 'cut', 'route', 'disconnect', 'jam', 'lose', 'delay'] as const

export interface Fault {
  /** An `update` gives its node the other version, so the second one is a revert. */
  readonly type:
    | 'update'
    | (typeof ofProcesses)[number]
    | (typeof ofNetwork)[number]
    | 'stall'
    | 'broker'
  readonly host: string
  /** The other side of a fault of the network. */
  readonly others: readonly string[]
  readonly atMs: number
  readonly forMs: number
  /** It waits for the next turn of an entity on its host, and begins this much later. */
  readonly afterTurnMs?: number
}

export type Plan = ReturnType<typeof drawPlan>

/** Longer than an entity remembers a caller. */
const LONG_MS = 660_000
const kinds = Object.entries({
  usual: 7,
  update: 2,
  revert: 4,
  full: 3,
  split: 2,
  large: 1,
  long: 1,
  money: 3,
  overflow: 2,
  overload: 2,
  unhealthy: 3,
  jobs: 3,
}).flatMap(([kind, weight]) => Array<string>(weight).fill(kind))

/**
 * A prefix such as `revert:` chooses the kind of world. Three kinds end with an update of all nodes: `update`,
 * `revert`, where a first update is taken back, and `full`, where version 1 has room for few variables. Two kinds
 * also move money (money.ts): `money`, and `overflow`, whose state cannot keep all that is given up. In
 * `unhealthy`, a first update never passes its health check, and a second one does. `overload` begins with overload.ts.
 * `jobs` adds a scheduler, workflows that use it (cluster-jobs.ts), and an update.
 * In `large`, the log is compacted while a replica is away. In `long`, a node is frozen for longer than entities
 * remember callers. In `split`, a node loses the other nodes, but keeps some of its callers.
 */
export function drawPlan(seed: string) {
  const draw = stream(seed, 'plan')
  const kind = kinds.find((each) => seed.startsWith(`${each}:`)) ?? pick(draw, kinds)
  const replicas = ['n1', 'n2', 'n3']
  const nodes = [...replicas, 'n4', 'n5'].slice(0, 3 + draw.int(3))
  const clients = ['c1', 'c2']
  const schedulers = kind === 'jobs' ? [SCHEDULER] : []
  const all = [...nodes, ...clients, ...schedulers]
  const latencyMs = pick(draw, [1, 5, 25])
  const forMs = 40_000
  const types = [...ofProcesses, ...ofNetwork, 'stall', 'broker'] as const
  // A world with few kinds of faults gets further into each.
  const chosen = [pick(draw, types), ...types.filter(() => draw.int(2) === 0)]
  const unlucky = pick(draw, replicas)
  const drawFault = (type: Fault['type'], given?: string): Fault => {
    const host = given ?? (type === 'wipe' ? unlucky : pick(draw, draw.int(4) > 0 ? nodes : all))
    const rest = all.filter((each) => each !== host)
    return {
      type,
      host,
      others: [pick(draw, rest), ...rest.filter(() => draw.int(2) === 0)],
      atMs: draw.int(forMs),
      forMs: draw.int(pick(draw, [300, 3_000, 3_000, 8_000, 20_000])),
      ...(draw.int(3) > 0 && { afterTurnMs: draw.int(2) * draw.int(6 * latencyMs) }),
    }
  }
  const faults = Array.from({ length: 3 + draw.int(10) }, () => drawFault(pick(draw, chosen)))
  const reverted =
    kind === 'revert' ? nodes.slice(0, 1 + draw.int(2)) : kind === 'unhealthy' ? [unlucky] : []
  const updated = ['update', 'revert', 'full', 'unhealthy', 'jobs'].includes(kind)
    ? [...reverted, ...reverted, ...nodes]
    : []
  const firstMs = kind === 'full' ? 20_000 : 4_000
  for (const [index, node] of updated.entries()) {
    const atMs = firstMs + Math.round((index * (forMs - firstMs)) / updated.length)
    faults.push({ ...drawFault('update', node), atMs, forMs: 500 })
  }
  for (const host of [...schedulers, ...schedulers]) faults.push(drawFault('kill', host))
  if (kind === 'large') faults.push({ ...drawFault('kill', unlucky), atMs: 0, forMs })
  if (kind === 'long')
    faults.push({ ...drawFault('freeze', pick(draw, nodes)), forMs: LONG_MS, afterTurnMs: 0 })
  const offsetMs = pick(draw, [0, 50, 2_000, 120_000])
  const clockOf = () => ({
    offsetMs: Math.round(spread(draw, offsetMs)),
    speed: 1 + spread(draw, CLOCK_DRIFT / 2),
  })
  const plan = {
    seed,
    kind,
    replicas,
    nodes,
    clients,
    schedulers,
    /** The hosts that send requests. */
    callers: [...clients, ...nodes.filter(() => draw.int(3) === 0)],
    clocks: new Map(all.map((name) => [name, clockOf()])),
    offsetMs,
    latencyMs,
    commitMs: pick(draw, [0, 3, 30]),
    /** The longest step of a call to a port during the faults. Unless it is 0, the log is also truncated often. */
    ioMs: kind === 'overload' ? Math.min(drawIoMs(seed), 2) : drawIoMs(seed),
    idleMs: pick(draw, [1, 3_000, 120_000, 120_000]),
    activeBytes: pick(draw, [1, 12_000, 50_000_000, 50_000_000]),
    variablesMax: kind === 'full' ? pick(draw, [15, 30, 60]) : undefined,
    hasMoney: kind === 'money' || kind === 'overflow',
    /** With 1, a flaky reminder is given up. A full state would have no room to keep it. */
    messageAttemptsMax:
      kind !== 'full' && kind !== 'overflow' && draw.int(3) === 0 ? 1 : Number.POSITIVE_INFINITY,
    /** The mean time between two requests. */
    paceMs: pick(draw, [50, 100, 200]),
    forMs,
    faults: faults.sort((a, b) => a.atMs - b.atMs),
    /** Of the jobs' promises, in each version. */
    runningMax: [1, 2].map((version) => pick(stream(seed, 'limits', version), [undefined, 4, 10])),
    attemptsPerSecondMax: [1, 2].map((version) =>
      ['usual', 'unhealthy'].includes(kind)
        ? pick(stream(seed, 'rates', version), [undefined, 8])
        : undefined,
    ),
    /** Its first update never becomes healthy. */
    unhealthy: kind === 'unhealthy' ? unlucky : undefined,
    overload: kind === 'overload' ? drawOverload(seed, nodes) : undefined,
  }
  if (kind === 'overload') return { ...plan, latencyMs: 1, commitMs: 3, forMs: 10_000, faults: [] }
  if (kind === 'jobs') return { ...plan, paceMs: 500 }
  if (kind === 'overflow') return { ...plan, variablesMax: 300, paceMs: 200 }
  if (kind !== 'split') return plan
  // The node with the singleton is cut off from the other nodes, but not from all callers. Then nodes die in turns.
  const clocks = new Map(replicas.map((name, at) => [name, { offsetMs: 900 * at, speed: 1 }]))
  const split: Fault = {
    type: 'route',
    host: 'n1',
    others: ['n2', 'n3', 'c1'],
    atMs: 2_000,
    forMs: 13_000,
  }
  const kills = [0, 1, 2, 3].map((at) => {
    const aimed = { atMs: 17_000 + 2_500 * at, forMs: 200, afterTurnMs: draw.int(100) }
    return { ...drawFault('kill', pick(draw, replicas)), ...aimed }
  })
  const fixed = { offsetMs: 2_000, latencyMs: 20, paceMs: 100, forMs: 26_000 }
  const memory = { idleMs: 120_000, activeBytes: 50_000_000 }
  return {
    ...plan,
    ...fixed,
    ...memory,
    nodes: replicas,
    callers: clients,
    runningMax: [],
    clocks,
    faults: [split, ...kills],
  }
}

function drawOverload(seed: string, nodes: readonly string[]): Overload {
  const draw = stream(seed, 'overload')
  // Fewer and longer turns make as long a queue, and cost a fraction to simulate.
  const scale = pick(stream(seed, 'scale'), [1, 5, 5, 5])
  return {
    turnMs: scale * pick(draw, [15, 40]),
    callers: pick(draw, [1_000, 2_500]) / scale,
    entities: pick(draw, [30, 5_000]),
    timeoutMs: pick(draw, [6_000, 60_000]),
    killed: pick(draw, nodes),
  }
}
