/** What the ended tasks of a run used, in the form in which each element stores it. */
import type { TaskUsage } from '../../../protocol/v1/status.ts'
import { type EndedTask, summarize, type UsageSummary } from '../../../src/client/task-usage.ts'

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

/** @param cpus those of the run's document */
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

interface MeasuredRun {
  readonly ended_ms?: number
  readonly retried: number
  readonly members: readonly unknown[]
  readonly document: { readonly cpus: number }
  readonly elements: { values(): Iterable<{ readonly state: string; readonly used?: StoredUsage }> }
}

const summaries = new WeakMap<
  MeasuredRun,
  { readonly retried: number; readonly summary: UsageSummary | undefined }
>()

/** Only once the run and all its tasks have ended, so that its elements are read once. */
export function usageOfRun(run: MeasuredRun): UsageSummary | undefined {
  if (run.ended_ms === undefined || run.members.length > 0) return undefined
  if (summaries.get(run)?.retried !== run.retried)
    summaries.set(run, { retried: run.retried, summary: summarize(endedTasks(run)) })
  return summaries.get(run)?.summary
}

function* endedTasks({ elements, document }: MeasuredRun): Iterable<EndedTask> {
  for (const { used, state } of elements.values()) {
    if (used === undefined) continue
    const { usage, asked } = usageFrom(used, document.cpus)
    yield { usage, asked, isFinished: state === 'finished' }
  }
}
