/** Measures a load that is running: its rate, its latencies, and the CPU time of each part. */
import { createHistogram, type Histogram } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import { type BareLoad, receiveFlood } from './bare-nats.ts'
import { type MachineTimes, type OtherPrograms, otherProgramsBetween } from './machine.ts'
import { ownUsage } from './processes.ts'
import { clear, figure, reach, type Testbed } from './testbed.ts'

export type Unit = 'offers' | 'tasks' | 'messages' | 'requests' | 'turns'

export interface Latency {
  readonly p50: number
  readonly p90: number
  readonly p99: number
  readonly max: number
  readonly samples: number
}

export interface Cpu {
  readonly seconds: number
  /** Average number of busy cores. */
  readonly cores: number
  /** For each offer, task, message or request. */
  readonly microseconds_each: number
}

/** As in `-o json`. */
export interface Figures {
  readonly unit: Unit
  readonly count: number
  readonly seconds: number
  readonly per_second: number
  /** Half the range of the rates in five equal windows, as a fraction of `per_second`. */
  readonly spread: number
  readonly latency_ms?: Latency
  readonly cpu: Readonly<Record<string, Cpu>>
  /** On the host where they took the most. */
  readonly other_programs?: OtherPrograms
}

/** What bare NATS clients reach with the same messages. */
export interface Limit {
  readonly per_second: number
  /** Meseta's rate as a fraction of that. */
  readonly ratio: number
}

export interface Load {
  readonly unit: Unit
  /** The name of this process among the parts. */
  readonly part: string
  count(): number
  /** The load appends to it, ms. `measure` empties it. */
  readonly latenciesMs?: number[]
}

const windows = 5
const tickMs = 250

/** Lets the load run for a time, and reports its rate meanwhile. Resolves with each window's rate. */
async function watch(
  { signal, progress }: Testbed,
  step: string,
  { unit, count }: Pick<Load, 'unit' | 'count'>,
  durationMs: number,
  onTick: () => void,
): Promise<number[]> {
  const beginMs = performance.now()
  const first = count()
  const rates: number[] = []
  for (let window = 1; window <= windows; window++) {
    const fromMs = performance.now()
    const from = count()
    const endMs = beginMs + (window * durationMs) / windows
    do {
      await sleep(Math.max(1, Math.min(tickMs, endMs - performance.now())), undefined, { signal })
      onTick()
      const elapsedMs = performance.now() - beginMs
      const done = Math.min(100, (100 * elapsedMs) / durationMs).toFixed(0)
      progress(step, `${done} %, ${figure(((count() - first) * 1000) / elapsedMs)} ${unit}/s`)
    } while (performance.now() < endMs)
    rates.push(((count() - from) * 1000) / (performance.now() - fromMs))
  }
  return rates
}

/** Lets the load run while the compiler optimises the processes. */
export async function warmUp(
  testbed: Testbed,
  load: Load,
  least: number,
  ms: number,
): Promise<void> {
  await reach(testbed, 'starting the load', load.count, least)
  await watch(testbed, 'warming up', load, ms, () => load.latenciesMs?.splice(0))
}

/** A rate is steady once so many windows in a row beat the best before them by less than 5 %. */
const steadyWindows = 2
const warmUpWindowsMax = 10

/** Whether the rates of consecutive windows have stopped rising. */
export function isSteady(rates: readonly number[]): boolean {
  const rises = (rate: number, at: number) => rate >= 1.05 * Math.max(0, ...rates.slice(0, at))
  return rates.length > steadyWindows && !rates.map(rises).slice(-steadyWindows).includes(true)
}

/** The same as `warmUp`, for a load whose processes need longer the slower the machine is. */
export async function warmUpUntilSteady(
  testbed: Testbed,
  load: Load,
  least: number,
  windowMs: number,
): Promise<void> {
  await reach(testbed, 'starting the load', load.count, least)
  const rates: number[] = []
  while (!isSteady(rates) && rates.length < warmUpWindowsMax) {
    const fromMs = performance.now()
    const from = load.count()
    const step = `warming up until the rate is steady (${rates.length + 1})`
    await watch(testbed, step, load, windowMs, () => load.latenciesMs?.splice(0))
    rates.push((load.count() - from) / (performance.now() - fromMs))
  }
}

export async function measure(
  testbed: Testbed,
  load: Load,
  durationMs: number,
  step = 'measuring',
): Promise<Figures> {
  const { unit, part, latenciesMs } = load
  const histogram = createHistogram()
  const record = () => {
    for (const ms of latenciesMs?.splice(0) ?? [])
      histogram.record(Math.max(1, Math.round(ms * 1e6)))
  }
  const before = await timesOf(testbed, part)
  latenciesMs?.splice(0)
  const beginMs = performance.now()
  const first = load.count()
  const rates = await watch(testbed, step, load, durationMs, record)
  // A short time may pass without any, if an allocation cycle takes longer.
  await reach(testbed, step, () => load.count() - first, 1)
  if (latenciesMs) await reach(testbed, step, () => histogram.count + latenciesMs.length, 1)
  record()
  const count = load.count() - first
  const seconds = (performance.now() - beginMs) / 1000
  const spent = spentBetween(before, await timesOf(testbed, part), seconds, count)
  // If all windows were empty, the count came after them.
  const fastest = Math.max(...rates, count / seconds)
  return {
    unit,
    count,
    seconds,
    per_second: count / seconds,
    spread: (fastest - Math.min(...rates)) / 2 / (count / seconds),
    ...(latenciesMs && { latency_ms: latencyOf(histogram) }),
    ...spent,
  }
}

export function latencyOf(nanoseconds: Histogram): Latency {
  const ms = (percent: number) => nanoseconds.percentile(percent) / 1e6
  return { p50: ms(50), p90: ms(90), p99: ms(99), max: ms(100), samples: nanoseconds.count }
}

type CpuTimes = ReadonlyMap<string, number>

/** CPU times so far, ms. */
export interface Times {
  readonly parts: CpuTimes
  readonly machines: readonly MachineTimes[]
}

/**
 * @param own the name of this process, if it counts as a part
 * @param programMs of the user's program, which only a benchmark on one host has
 */
export async function timesOf(
  { hosts }: Testbed,
  own?: string,
  programMs?: number,
): Promise<Times> {
  const all = [...new Set(Object.values(hosts))]
  const [usages, machines] = await Promise.all([
    Promise.all(all.map((host) => host.usage())),
    Promise.all(all.map((host) => host.times())),
  ])
  const parts = new Map<string, number>()
  for (const { part, cpuMs } of usages.flat()) parts.set(part, (parts.get(part) ?? 0) + cpuMs)
  if (own !== undefined) parts.set(own, ownUsage().cpuMs)
  if (programMs !== undefined) parts.set('program', programMs)
  const ownMsOn = (id: string) =>
    machines.reduce((ms, { bootId, ownMs }) => (bootId === id ? ms + ownMs : ms), programMs ?? 0)
  return { parts, machines: machines.map((each) => ({ ...each, ownMs: ownMsOn(each.bootId) })) }
}

/** Where the time went. @param count of what `microseconds_each` refers to */
export function spentBetween(before: Times, after: Times, seconds: number, count: number) {
  const [worst] = after.machines
    .map((machine, at) => otherProgramsBetween(before.machines[at]!, machine))
    .sort((a, b) => Number(b.interfered) - Number(a.interfered) || b.cores - a.cores)
  return { cpu: cpuBetween(before.parts, after.parts, seconds, count), other_programs: worst! }
}

function cpuBetween(
  before: CpuTimes,
  after: CpuTimes,
  seconds: number,
  count: number,
): Record<string, Cpu> {
  const entries = [...after].map(([part, ms]): [string, Cpu] => {
    const used = (ms - (before.get(part) ?? 0)) / 1000
    const microseconds_each = count === 0 ? 0 : (used * 1e6) / count
    return [part, { seconds: used, cores: used / seconds, microseconds_each }]
  })
  return Object.fromEntries(entries.sort(([a], [b]) => (a < b ? -1 : 1)))
}

/** The rate of bare clients, for a part of the time that Meseta is measured for. */
export async function bareRate(
  testbed: Testbed,
  bare: BareLoad,
  durationMs: number,
): Promise<number> {
  const step = 'measuring bare NATS'
  const load: Load = { unit: 'messages', part: 'client', count: bare.count }
  const ms = Math.min(durationMs / 2, 2000)
  try {
    await reach(testbed, step, bare.count, 1)
    await sleep(ms / 4, undefined, { signal: testbed.signal })
    return (await measure(testbed, load, ms, step)).per_second
  } finally {
    bare.stop()
  }
}

/**
 * Messages per second from a bare client on the master's host to one in this process. It ends the
 * other processes first.
 */
export async function bareMessages(
  testbed: Testbed,
  bytes: number,
  durationMs: number,
): Promise<number> {
  testbed.progress('measuring bare NATS')
  await clear(testbed)
  const received = await receiveFlood(testbed.nats)
  await testbed.hosts.master.start({ part: 'publisher', bytes })
  const rate = await bareRate(testbed, received, durationMs)
  await clear(testbed)
  return rate
}

export function limitOf({ per_second }: Figures, bare: number): Limit {
  return { per_second: bare, ratio: per_second / bare }
}
