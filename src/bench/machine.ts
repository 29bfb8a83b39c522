/** The machine of a benchmark: what it is, and how much of its time other programs take. */
import { readFileSync } from 'node:fs'
import { availableParallelism, cpus, hostname, loadavg } from 'node:os'
import { attempt } from '../base/attempt.ts'

/** As in `-o json`. */
export interface Machine {
  readonly processor: string
  /** Those that the benchmark may use. */
  readonly cores: number
  /** The load average of the minute before the run. */
  readonly load: number
  readonly node: string
}

/** What a reader needs to cite a result, beside Meseta's version. As in `-o json`. */
export interface Environment extends Machine {
  /** The start of the run, in ISO 8601. */
  readonly date: string
  /** The version of nats-server. */
  readonly broker: string
}

export function describeMachine(): Machine {
  return {
    processor: cpus()[0]?.model.trim() ?? 'unknown',
    cores: availableParallelism(),
    load: loadavg()[0] ?? 0,
    node: process.versions.node,
  }
}

/** Of the cores that this process may use, since the boot. */
export interface MachineTimes {
  /** The same for all hosts that share a kernel, such as containers. */
  readonly bootId: string
  readonly cores: number
  readonly allMs: number
  readonly busyMs: number
  /** The part of `busyMs` that the benchmark's processes have used. */
  readonly ownMs: number
}

export function machineTimes(ownMs: number): MachineTimes {
  const cores = attempt(linuxCores) ?? otherCores()
  const total = (name: 'busyMs' | 'idleMs') => cores.reduce((sum, each) => sum + each[name], 0)
  const busyMs = total('busyMs')
  const bootId =
    attempt(() => readFileSync('/proc/sys/kernel/random/boot_id', 'latin1')) ?? hostname()
  return { bootId, cores: cores.length, allMs: busyMs + total('idleMs'), busyMs, ownMs }
}

/** Unlike Node, Linux also tells the time that a hypervisor has given to other machines. */
function linuxCores() {
  const list = /^Cpus_allowed_list:\s*(\S+)/m.exec(readFileSync('/proc/self/status', 'latin1'))![1]!
  const ranges = list.split(',').map((range) => range.split('-').map(Number))
  const lines = readFileSync('/proc/stat', 'latin1').matchAll(/^cpu(\d+) (.*)/gm)
  return [...lines]
    .filter(([, core]) => ranges.some(([low = 0, high = low]) => low <= +core! && +core! <= high))
    .map(([, , ticks = '']) => {
      const times = ticks.split(' ').map((each) => 10 * Number(each))
      // Soft interrupts carry the benchmark's own messages, so they count for nobody.
      const [user = 0, nice = 0, system = 0, idle = 0, iowait = 0, irq = 0, , steal = 0] = times
      return { busyMs: user + nice + system + irq + steal, idleMs: idle + iowait }
    })
}

function otherCores() {
  return cpus().map(({ times: { user, nice, sys, irq, idle } }) => ({
    busyMs: user + nice + sys + irq,
    idleMs: idle,
  }))
}

/** As in `-o json`. */
export interface OtherPrograms {
  /** Average number of cores that they used. */
  readonly cores: number
  readonly machine_cores: number
  /** Whether they took time that the benchmark might have used. */
  readonly interfered: boolean
}

/** Less is within the error of counting in ticks. */
const leastMs = 100
const leastCores = 0.25
const leastShare = 0.1

export function otherProgramsBetween(before: MachineTimes, after: MachineTimes): OtherPrograms {
  const spent = (name: 'allMs' | 'busyMs' | 'ownMs') => after[name] - before[name]
  const inCores = (ms: number) => (after.cores * ms) / Math.max(1, spent('allMs'))
  const othersMs = Math.max(0, spent('busyMs') - spent('ownMs')) || 0
  const cores = inCores(othersMs)
  // With enough idle cores, no process of the benchmark has had to wait.
  const isCrowded = inCores(spent('allMs') - spent('busyMs')) < Math.max(1, after.cores / 4)
  const isMuch = othersMs >= leastMs && cores >= Math.max(leastCores, leastShare * after.cores)
  return { cores, machine_cores: after.cores, interfered: isCrowded && isMuch }
}
