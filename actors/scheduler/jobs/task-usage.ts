/** What the ended tasks of a run used, in the form in which each element stores it. */
import type { TaskUsage } from '../../../protocol/v1/status.ts'
import type { EndedTask } from '../../../src/usage/task-usage.ts'

/**
 * Whole numbers without names, because an array may have 100,000 of these, and a page of them is
 * written whenever one task ends. A figure is null if it is unknown.
 */
export type StoredUsage = readonly [
  durationMs: number | null,
  cpuMs: number | null,
  peakKb: number | null,
  /** A retry may raise the run's memory later. */
  askedMb: number,
  /** The sum of the flags of estimates. */
  flags: number,
]

const CPU_ESTIMATED = 1
const MEM_ESTIMATED = 2

export function storedUsage(usage: TaskUsage, askedMb: number): StoredUsage {
  const whole = (value: number | undefined, factor: number) =>
    value === undefined ? null : Math.round(value * factor)
  return [
    whole(usage.duration_secs, 1000),
    whole(usage.cpu_secs, 1000),
    whole(usage.mem_peak_bytes, 1 / 1024),
    askedMb,
    (usage.cpu_estimated ? CPU_ESTIMATED : 0) + (usage.mem_estimated ? MEM_ESTIMATED : 0),
  ]
}

/** @param cpus the cpus in the run's document */
export function usageFrom(stored: StoredUsage, cpus: number): Omit<EndedTask, 'isFinished'> {
  const [durationMs, cpuMs, peakKb, mem, flags] = stored
  const usage: TaskUsage = {}
  if (durationMs !== null) usage.duration_secs = durationMs / 1000
  if (cpuMs !== null) usage.cpu_secs = cpuMs / 1000
  if (peakKb !== null) usage.mem_peak_bytes = peakKb * 1024
  if (flags & CPU_ESTIMATED) usage.cpu_estimated = true
  if (flags & MEM_ESTIMATED) usage.mem_estimated = true
  return { usage, asked: { cpus, mem } }
}
