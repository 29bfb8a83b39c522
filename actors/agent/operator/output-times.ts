/**
 * Records the length of outputs over time. Files do not contain the time of their lines, so the
 * agent checks their length regularly. Output since a given time starts at the last length noted
 * before it. That offset is never too late, and rarely much too early. The samples are only in
 * memory. For an existing file the agent knows that it had its current length at its last
 * modification.
 */
import type { FileStat } from '../../../src/runtime/index.ts'

interface Sample {
  /** Wall clock, ms. */
  readonly atMs: number
  readonly size: number
}

/** Samples by path of the file, oldest first. */
export type OutputTimes = Map<string, Sample[]>

/**
 * Maximum number of samples for one file. Beyond it every second one is dropped, so older ones are
 * further apart.
 */
const samplesMax = 200
/** Records the length of a file, if it has changed. */
export function recordLength(
  times: OutputTimes,
  path: string,
  { size, mtimeMs }: FileStat,
  atMs: number,
): void {
  const samples = times.get(path) ?? []
  const last = samples.at(-1)
  if (last?.size === size) return
  samples.push({ atMs: last === undefined ? Math.min(mtimeMs, atMs) : atMs, size })
  times.set(
    path,
    samples.length > samplesMax ? samples.filter((_, index) => index % 2 === 1) : samples,
  )
}

/**
 * The offset from which on a file contains everything since a given time, and perhaps a little
 * more.
 */
export function offsetSince(
  times: OutputTimes,
  path: string,
  { size, mtimeMs }: FileStat,
  sinceMs: number,
): number {
  if (mtimeMs < sinceMs) return size
  // The samples of a truncated file are meaningless.
  const before = times.get(path)?.findLast(({ atMs }) => atMs <= sinceMs)
  return before === undefined || before.size > size ? 0 : before.size
}
