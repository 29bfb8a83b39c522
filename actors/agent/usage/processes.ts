/**
 * Resource usage of containers' processes according to /proc on Linux. Unknown on other systems. A
 * container consists of its first process, the session that it leads, all of their descendants, and
 * the rest of its control group, if it has one.
 */

import { readUtf8OrEmpty } from '../../../src/runtime/disk-text.ts'
import {
  type Disk,
  type Identity,
  parseGroup,
  parseIdentity,
  recordSuffixes,
} from '../../../src/runtime/index.ts'

export interface ProcessUsage {
  readonly processes: number
  readonly threads: number
  /** Since their start, including ended children, s. */
  readonly userSeconds: number
  readonly systemSeconds: number
  readonly memoryBytes: number
}

interface Process {
  readonly pid: number
  readonly startTime: string
  readonly parent: number
  readonly session: number
  readonly usage: ProcessUsage
}

/** Linux' value on nearly all machines. */
const ticksPerSecond = 100
const pageBytes = 4096
/** Number of files read at a time. */
const batch = 64

/** Reads /proc once for all of these sandboxes, by path. Those without processes are left out. */
export async function usageIn(
  disk: Disk,
  sandboxes: readonly string[],
): Promise<Map<string, ProcessUsage>> {
  const records = await readAll(
    disk,
    sandboxes.map((path) => path + recordSuffixes.pid),
  )
  const groups = records.map(parseGroup)
  const members = await readAll(
    disk,
    groups.map((group) => group && `${group}/cgroup.procs`),
  )
  const firsts = records.flatMap((text, index) => {
    const first = parseIdentity(text)
    if (first === undefined) return []
    const pids = (members[index] ?? '').split('\n').filter(Boolean).map(Number)
    return [{ ...first, sandbox: sandboxes[index]!, pids }]
  })
  if (firsts.length === 0) return new Map()
  const names = (await disk.list('/proc').catch(() => [])).filter((name) => /^\d+$/.test(name))
  const stats = await readAll(
    disk,
    names.map((name) => `/proc/${name}/stat`),
  )
  return sumOf(
    firsts,
    stats.flatMap((text) => parseProcess(text) ?? []),
  )
}

/** Adds up the usage of each first process and everything that belongs to it, by sandbox. */
export function sumOf(
  given: ReadonlyArray<Identity & { readonly sandbox: string; readonly pids?: readonly number[] }>,
  processes: readonly Process[],
): Map<string, ProcessUsage> {
  const byPid = new Map(processes.map((process) => [process.pid, process]))
  // The session of an ended process may continue, and its id may have been reused.
  const live = given.filter(
    ({ pid, startTime }) => (byPid.get(pid)?.startTime ?? startTime) === startTime,
  )
  const firsts = new Map(
    given.flatMap(({ pids = [], sandbox }) => pids.map((pid) => [pid, sandbox] as const)),
  )
  for (const { pid, sandbox } of live) firsts.set(pid, sandbox)
  const ownerOf = (process: Process): string | undefined => {
    const seen = new Set<number>()
    for (let at: Process | undefined = process; at !== undefined && !seen.has(at.pid);) {
      const owner = firsts.get(at.pid) ?? firsts.get(at.session)
      if (owner !== undefined) return owner
      seen.add(at.pid)
      at = byPid.get(at.parent)
    }
    return undefined
  }
  const sums = new Map<string, ProcessUsage>()
  for (const process of processes) {
    const owner = ownerOf(process)
    if (owner === undefined) continue
    const before = sums.get(owner)
    sums.set(owner, before === undefined ? process.usage : add(before, process.usage))
  }
  return sums
}

function add(a: ProcessUsage, b: ProcessUsage): ProcessUsage {
  return {
    processes: a.processes + b.processes,
    threads: a.threads + b.threads,
    userSeconds: a.userSeconds + b.userSeconds,
    systemSeconds: a.systemSeconds + b.systemSeconds,
    memoryBytes: a.memoryBytes + b.memoryBytes,
  }
}

/** Parses a line of /proc/PID/stat. */
export function parseProcess(text: string): Process | undefined {
  // The program's name in parentheses may contain any character.
  const texts = text.slice(text.lastIndexOf(')') + 2).split(' ')
  const fields = texts.map(Number)
  const [, parent = 0, , session = 0] = fields
  const [user = 0, system = 0, childUser = 0, childSystem = 0] = fields.slice(11)
  const pid = Number.parseInt(text, 10)
  if (!Number.isSafeInteger(pid) || fields.length < 22) return undefined
  const usage = {
    processes: 1,
    threads: fields[17] ?? 1,
    userSeconds: (user + childUser) / ticksPerSecond,
    systemSeconds: (system + childSystem) / ticksPerSecond,
    memoryBytes: (fields[21] ?? 0) * pageBytes,
  }
  return { pid, startTime: texts[19]!, parent, session, usage }
}

/** Contents of files; empty for those that are gone. */
async function readAll(disk: Disk, paths: ReadonlyArray<string | undefined>): Promise<string[]> {
  const texts: string[] = []
  const read = (path: string | undefined) => (path === undefined ? '' : readUtf8OrEmpty(path, disk))
  for (let from = 0; from < paths.length; from += batch)
    texts.push(...(await Promise.all(paths.slice(from, from + batch).map(read))))
  return texts
}
