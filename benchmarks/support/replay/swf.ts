/**
 * Reads a job log in the Standard Workload Format 2.2, which the Parallel Workloads Archive defines:
 * https://www.cs.huji.ac.il/labs/parallel/workload/swf.html
 */
import { readFileSync } from 'node:fs'
import { gunzipSync } from 'node:zlib'
import { err, ok, type Result } from '../../../protocol/result.ts'

/** What the log does not know is undefined. Times are in seconds. */
export interface LoggedJob {
  readonly submitted: number | undefined
  readonly seconds: number | undefined
  readonly processors: number | undefined
  readonly timeLimit: number | undefined
  readonly memoryKiBPerProcessor: number | undefined
  readonly user: number | undefined
}

export interface JobLog {
  /** The size of the cluster, from the comments `MaxNodes` and `MaxProcs`. */
  readonly nodes: number | undefined
  readonly processors: number | undefined
  readonly jobs: readonly LoggedJob[]
}

const FIELD_COUNT = 18
const UNKNOWN = -1
/** The format's own numbers of the fields, which start at 1. */
const fields = {
  job: 1,
  submitTime: 2,
  runTime: 4,
  allocatedProcessors: 5,
  usedMemory: 7,
  requestedProcessors: 8,
  requestedTime: 9,
  requestedMemory: 10,
  status: 11,
  user: 12,
} as const
/** A line with such a status has only a part of a job that was suspended. */
const partialStatuses: readonly unknown[] = [2, 3, 4]

type Line = (field: keyof typeof fields) => number | undefined

/** Reads a plain or gzipped file. The error names the file, and the line if one is invalid. */
export function readJobLog(path: string): Result<JobLog> {
  let text: string
  try {
    const bytes = readFileSync(path)
    const isGzipped = bytes[0] === 0x1f && bytes[1] === 0x8b
    // This decoder drops a byte-order mark, and accepts the Latin-1 names in comments of old logs.
    text = new TextDecoder().decode(isGzipped ? gunzipSync(bytes) : bytes)
  } catch (error) {
    return err(`cannot read ${path}: ${(error as Error).message}`)
  }
  const log = parseJobLog(text)
  return log.ok ? log : err(`${path}: ${log.error}`)
}

export function parseJobLog(text: string): Result<JobLog> {
  const jobs: LoggedJob[] = []
  const summarized = new Set<unknown>()
  const inParts = new Map<unknown, LoggedJob>()
  for (const [index, content] of text.split(/\r\n?|\n/).entries()) {
    const data = content.replace(/;.*/s, '').trim()
    if (data === '') continue
    const parsed = parseLine(data)
    if (!parsed.ok) return err(`line ${index + 1}: ${parsed.error}`)
    const line = parsed.value
    if (partialStatuses.includes(line('status'))) {
      const before = inParts.get(line('job'))
      const seconds = (before?.seconds ?? 0) + (line('runTime') ?? 0)
      inParts.set(line('job'), { ...(before ?? jobOf(line)), seconds })
    } else {
      summarized.add(line('job'))
      jobs.push(jobOf(line))
    }
  }
  for (const [number, job] of inParts) if (!summarized.has(number)) jobs.push(job)
  if (jobs.length === 0) return err('the log has no jobs')
  return ok({ nodes: header(text, 'MaxNodes'), processors: header(text, 'MaxProcs'), jobs })
}

function parseLine(data: string): Result<Line> {
  const words = data.split(/\s+/)
  // Some simulators add fields of their own at the end.
  if (words.length < FIELD_COUNT)
    return err(
      `expected the ${FIELD_COUNT} fields of the Standard Workload Format, found ${words.length}`,
    )
  const values = words.slice(0, FIELD_COUNT).map(Number)
  for (const number of Object.values(fields)) {
    const value = values[number - 1] as number
    if (Number.isFinite(value) && (value >= 0 || value === UNKNOWN)) continue
    const word = JSON.stringify(words[number - 1]?.slice(0, 20))
    return err(`field ${number} must be a number from 0, or -1 if it is unknown, but is ${word}`)
  }
  return ok((field) => {
    const value = values[fields[field] - 1]
    return value === UNKNOWN ? undefined : value
  })
}

/** A scheduler sees the requested amounts, so they come first. Logs also write 0 for "none". */
function jobOf(line: Line): LoggedJob {
  return {
    submitted: line('submitTime'),
    seconds: line('runTime'),
    processors: line('requestedProcessors') || line('allocatedProcessors') || undefined,
    timeLimit: line('requestedTime') || undefined,
    memoryKiBPerProcessor: line('requestedMemory') || line('usedMemory') || undefined,
    user: line('user'),
  }
}

function header(text: string, name: string): number | undefined {
  const [, value] = new RegExp(`^[ \\t]*;[ \\t]*${name}:[ \\t]*(\\d+)`, 'm').exec(text) ?? []
  return Number(value) || undefined
}
