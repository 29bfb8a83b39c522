/**
 * The files by which a recorded process is found again, whoever started it (`SpawnOptions.record`). Their
 * paths are the record's prefix and a suffix:
 * - `.shim`: who the process is: a line of /proc/PID/stat, or one like it, and perhaps `cgroup=FOLDER`, the
 *   control group that holds all that it started. Created exclusively: it is the right to start the command,
 *   and whoever creates it first has made sure that nobody else does;
 * - `.pid`: the same line, there once the process begins. It leads a session and a process group;
 * - `.exit`: the exit status and a line break; 128 + n for signal n, as shells say it. There soon after the
 *   process is gone, unless its launcher was killed too;
 * - `.usage`: what a measured process has used, there before `.exit`. A symbolic link, which takes one system call
 *   and no block of the disk. Its text is `DURATION,CPU,PEAK` in ms, ms and KiB. An estimate begins with `~`, and an
 *   unknown figure is empty;
 * - `.stopping`: a symbolic link, there once the process is told to stop. Its launcher then waits for all that it started;
 * - `.job`: a symbolic link, there if an ended process has left the results of a job;
 * - `.principal`: a symbolic link to `principal=NAME`, there if the framework of a task or an executor has one;
 * - `.plan`: what was prepared for it, and must be undone after its end;
 * - `.setup`: a directory of whoever prepared it, for what it needs while it lives.
 */
import type { TaskUsage } from '../../protocol/v1/status.ts'

export const suffixes = {
  shim: '.shim',
  pid: '.pid',
  exit: '.exit',
  usage: '.usage',
  stopping: '.stopping',
  job: '.job',
  principal: '.principal',
  plan: '.plan',
  setup: '.setup',
} as const

/** The named pipes for its output, which exist only while it runs (output-pipes.ts). */
export const pipeSuffixes = {
  directory: '.pipes',
  stdoutPath: '.pipes/stdout',
  stderrPath: '.pipes/stderr',
  /** A symbolic link to the size at which the files are rotated, for the process that takes over the copying. */
  limit: '.pipes/limit',
} as const

/** A process as described by /proc/PID/stat: its pid, and its start time in ticks (field 22). */
export interface Identity {
  readonly pid: number
  readonly startTime: string
}

/** Parses `.shim` and `.pid`; undefined if they are incomplete. */
export function parseIdentity(text: string): Identity | undefined {
  if (!text.endsWith('\n')) return undefined
  // Field 2 is the program's name in parentheses, and may contain spaces and parentheses itself.
  const startTime = text
    .slice(text.lastIndexOf(')') + 2)
    .split(' ')[19]
    ?.trim()
  const pid = Number.parseInt(text, 10)
  return startTime === undefined || !Number.isSafeInteger(pid) ? undefined : { pid, startTime }
}

/** The control group in `.shim` and `.pid`. */
export function parseGroup(text: string): string | undefined {
  return / cgroup=(\/\S+)\n$/.exec(text)?.[1]
}

/** A line for `parseIdentity` and `parseGroup`. Missing fields are 0. */
export function formatIdentity({ pid, startTime }: Identity, group?: string): string {
  const place = group === undefined ? '' : ` cgroup=${group}`
  return `${pid} (command) S ${'0 '.repeat(18)}${startTime} 0${place}\n`
}

/** Parses `.exit`; undefined if it is incomplete. */
export function parseExit(text: string): number | undefined {
  return /^\d{1,3}\n$/.test(text) ? Number.parseInt(text, 10) : undefined
}

/** Parses the text of `.usage`; undefined if it is none. */
export function parseUsage(text: string): TaskUsage | undefined {
  const found = /^(\d{1,15}),(?:(~)?(\d{1,15}))?,(?:(~)?(\d{1,12}))?$/.exec(text)
  if (found === null) return undefined
  const [, durationMs, isCpuEstimated, cpuMs, isPeakEstimated, peakKb] = found
  return {
    duration_secs: Number(durationMs) / 1000,
    ...(cpuMs !== undefined && { cpu_secs: Number(cpuMs) / 1000 }),
    ...(peakKb !== undefined && { mem_peak_bytes: Number(peakKb) * 1024 }),
    ...(isCpuEstimated && { cpu_estimated: true }),
    ...(isPeakEstimated && { mem_estimated: true }),
  }
}
