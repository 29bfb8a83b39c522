/** The load of the host according to /proc on Linux. Unknown on other systems. */

import { readUtf8OrEmpty } from '../../../src/runtime/disk-text.ts'
import type { Disk } from '../../../src/runtime/index.ts'

/** Between two samples. */
export interface HostUsage {
  /** Average number of busy processors. */
  readonly cpus: number
  /** Memory that is not available without swapping, MB. */
  readonly memMb: number
}

/** One sample. Times are in ticks since the host started. */
export interface HostSample {
  readonly busyTicks: number
  readonly allTicks: number
  readonly processors: number
  readonly memMb: number
}

export async function sampleHost(disk: Disk): Promise<HostSample | undefined> {
  const read = (name: string) => readUtf8OrEmpty(`/proc/${name}`, disk)
  return parseSample(await read('stat'), await read('meminfo'))
}

/** Parses /proc/stat and /proc/meminfo; undefined if they have another format. */
export function parseSample(stat: string, meminfo: string): HostSample | undefined {
  const [, ...fields] = /^cpu +(.*)$/m.exec(stat)?.[0].split(/ +/) ?? []
  // user nice system idle iowait irq softirq steal; time of guests is already part of user.
  const ticks = fields.slice(0, 8).map(Number)
  const totalKb = Number(/^MemTotal: +(\d+) kB$/m.exec(meminfo)?.[1])
  const availableKb = Number(/^MemAvailable: +(\d+) kB$/m.exec(meminfo)?.[1])
  if (ticks.length < 8 || ![...ticks, totalKb, availableKb].every(Number.isFinite)) return undefined
  const allTicks = ticks.reduce((sum, each) => sum + each, 0)
  return {
    busyTicks: allTicks - (ticks[3] ?? 0) - (ticks[4] ?? 0),
    allTicks,
    processors: stat.match(/^cpu\d+ /gm)?.length ?? 0,
    memMb: (totalKb - availableKb) / 1024,
  }
}

/** The load between two samples; undefined if no time has passed. */
export function usageBetween(before: HostSample, now: HostSample): HostUsage | undefined {
  const ticks = now.allTicks - before.allTicks
  if (ticks <= 0) return undefined
  const busy = (now.busyTicks - before.busyTicks) / ticks
  return { cpus: Math.max(0, busy) * now.processors, memMb: now.memMb }
}
