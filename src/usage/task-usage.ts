/**
 * Compares what ended tasks used with what they asked for, for the command, the scheduler and the
 * web UI. It imports nothing, because it also runs in browsers.
 */

/** As `TaskUsage` in the protocol. */
export interface Used {
  readonly duration_secs?: number
  readonly cpu_secs?: number
  readonly mem_peak_bytes?: number
  readonly cpu_estimated?: boolean
  readonly mem_estimated?: boolean
}

/** Memory in MB. */
export interface Asked {
  readonly cpus: number
  readonly mem: number
}

export interface EndedTask {
  readonly usage: Used
  readonly asked: Asked
  readonly isFinished: boolean
}

/** Of one or more tasks: the longest duration, the sum of CPU times, and the highest peak. */
export interface UsageSummary extends Used {
  /** Number of tasks with figures. */
  readonly tasks: number
  /** The highest average number of CPUs. */
  readonly cpus?: number
  /** The largest request. */
  readonly asked: Asked
  /** The requests that were far too large for all of them. */
  readonly oversized: (keyof Asked)[]
}

/** A request is far too large if it exceeds the use by this factor, and by `spareMin`. */
const factor = 4
const spareMin: Asked = { cpus: 1, mem: 256 }
/** In less time, an average says little, and samples are too few. */
const durationMinSecs = 3
/** A task that ended early for another reason may not have come to its real work. */
const unfinishedMinSecs = 600
const megabyte = 2 ** 20

/** Undefined without tasks. */
export function summarize(all: Iterable<EndedTask>): UsageSummary | undefined {
  const sum: { -readonly [Name in keyof UsageSummary]?: UsageSummary[Name] } = {}
  const most = { cpus: 0, mem: 0 }
  const canJudge = { cpus: false, mem: false }
  const isUnknown = { cpus: false, mem: false }
  let tasks = 0
  for (const { usage, asked, isFinished } of all) {
    const { duration_secs: secs, cpu_secs, mem_peak_bytes, cpu_estimated, mem_estimated } = usage
    const cpus = averageCpus(usage)
    tasks++
    if (secs !== undefined) sum.duration_secs = Math.max(sum.duration_secs ?? 0, secs)
    if (cpu_secs !== undefined) sum.cpu_secs = (sum.cpu_secs ?? 0) + cpu_secs
    if (cpus !== undefined) sum.cpus = Math.max(sum.cpus ?? 0, cpus)
    if (mem_peak_bytes !== undefined)
      sum.mem_peak_bytes = Math.max(sum.mem_peak_bytes ?? 0, mem_peak_bytes)
    if (cpu_estimated) sum.cpu_estimated = true
    if (mem_estimated) sum.mem_estimated = true
    most.cpus = Math.max(most.cpus, asked.cpus)
    most.mem = Math.max(most.mem, asked.mem)
    isUnknown.cpus ||= cpu_secs === undefined
    isUnknown.mem ||= mem_peak_bytes === undefined
    if (!isFinished && (secs ?? 0) < unfinishedMinSecs) continue
    const isLong = (secs ?? 0) >= durationMinSecs
    canJudge.cpus ||= isLong
    canJudge.mem ||= isLong || !mem_estimated
  }
  if (tasks === 0) return undefined
  if (sum.cpu_secs !== undefined) sum.cpu_secs = thousandths(sum.cpu_secs)
  const used = { cpus: sum.cpus ?? 0, mem: (sum.mem_peak_bytes ?? 0) / megabyte }
  const oversized = (['cpus', 'mem'] as const).filter(
    (name) =>
      canJudge[name] &&
      !isUnknown[name] &&
      most[name] > factor * used[name] &&
      most[name] - used[name] > spareMin[name],
  )
  return { ...sum, tasks, asked: most, oversized }
}

export function averageCpus({ cpu_secs, duration_secs }: Used): number | undefined {
  return cpu_secs === undefined || !duration_secs
    ? undefined
    : thousandths(cpu_secs / duration_secs)
}

function thousandths(value: number): number {
  return Math.round(value * 1000) / 1000
}

/** How the command or the web UI writes amounts. */
export interface Formats {
  readonly duration: (ms: number) => string
  readonly memory: (megabytes: number) => string
}

export function cpusText(cpus: number): string {
  return String(Math.round(cpus * 100) / 100)
}

/** The duration, the CPU time and the peak in words, each beside its request. Null is unknown. */
export function describeUsage(
  summary: UsageSummary | null,
  { duration, memory }: Formats,
): Record<'duration' | 'cpu' | 'memory', string> {
  const texts = { duration: 'unknown', cpu: 'unknown', memory: 'unknown' }
  if (summary === null) return texts
  const { tasks, asked, duration_secs, cpu_secs, cpus, mem_peak_bytes } = summary
  const upTo = tasks > 1 ? 'up to ' : ''
  if (duration_secs !== undefined) texts.duration = upTo + duration(duration_secs * 1000)
  if (cpu_secs !== undefined) {
    const time = about(summary.cpu_estimated) + duration(cpu_secs * 1000)
    const average =
      cpus === undefined ? '' : `, on average ${upTo}${cpusText(cpus)} of ${cpuCount(asked.cpus)}`
    texts.cpu = `${time}${tasks > 1 ? ' in all' : ''}${average}`
  }
  if (mem_peak_bytes !== undefined) {
    const peak = about(summary.mem_estimated) + memory(peakMb(mem_peak_bytes))
    texts.memory = `${upTo}${peak} of ${memory(asked.mem)}`
  }
  return texts
}

/** A sentence for each request that was far too large. */
export function oversizeNotes(summary: UsageSummary | null, { memory }: Formats): string[] {
  if (summary === null) return []
  const { tasks, asked, cpus = 0, mem_peak_bytes = 0, oversized } = summary
  const who = tasks > 1 ? 'no task used more than' : 'the task used'
  const peak = about(summary.mem_estimated) + memory(peakMb(mem_peak_bytes))
  return oversized.map((name) =>
    name === 'cpus'
      ? `The request of ${cpuCount(asked.cpus)} was far too large: ${who} ${cpusText(cpus)} on average.`
      : `The request of ${memory(asked.mem)} of memory was far too large: ${who} ${peak}.`,
  )
}

/** Rounded up, so that a request of this size would have been enough. */
export function peakMb(bytes: number): number {
  return Math.ceil(bytes / megabyte)
}

function about(isEstimated: boolean | undefined): string {
  return isEstimated ? 'about ' : ''
}

function cpuCount(cpus: number): string {
  return `${cpus} ${cpus === 1 ? 'CPU' : 'CPUs'}`
}
