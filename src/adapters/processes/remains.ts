/**
 * What is left of a recorded process that is told to stop. A shell or another wrapper often ends at once,
 * while the program that it has started still saves its data. launcher.pl waits in the same way.
 */
import { lstatSync, readFileSync } from 'node:fs'
import { attempt } from '../../base/attempt.ts'
import { sleep } from '../../base/time.ts'
import type { Clock } from '../../runtime/ports.ts'
import { parseGroup, parseIdentity, suffixes } from '../../runtime/process-record.ts'
import type { ProcessFacts } from './proc-stat.ts'
import { isRunning, readProcess, running, runningFor } from './process-table.ts'

type Signal = NodeJS.Signals | number
type Table = ReadonlyMap<number, ProcessFacts>

/** Pause between two looks at processes that are ending, ms. */
export const remainsPollMs = 50

/** Whether a process that was told to stop has left others that still run. Call it when that process is gone. */
export function hasRemains(record: string): boolean {
  return isStopping(record) && remainsOf(record).size > 0
}

/** Passes the signal on to the daemons of a recorded process, once that process is gone. */
export async function signalOrphans(
  record: string,
  signal: Signal,
  clock: Clock,
  closed: AbortSignal,
): Promise<void> {
  const first = parseIdentity(identityOf(record))
  if (first === undefined) return
  const told = new Set<number>()
  while (!closed.aborted) {
    await sleep(clock, remainsPollMs)
    if (!isStopping(record)) return
    const stat = readProcess(first.pid)
    if (isRunning(stat) && stat.startTime === first.startTime) continue
    const remains = remainsOf(record)
    if (remains.size === 0) return
    // A parent ends its children in its own way, as PostgreSQL does.
    const orphans = [...remains].filter(([, { parent }]) => !remains.has(parent))
    signalOutside(first.pid, orphans, signal, told)
  }
}

export async function endChildren(
  pid: number,
  signal: Signal,
  clock: Clock,
  closed: AbortSignal,
): Promise<void> {
  const told = new Set<number>()
  while (!closed.aborted) {
    await sleep(clock, remainsPollMs)
    // Unless it is process 1, the orphans in its group have another parent.
    const children = [...running()].filter(
      ([each, { parent, processGroup }]) =>
        parent === pid || (processGroup === pid && each !== pid),
    )
    if (children.length === 0) return
    signalOutside(pid, children, signal, told)
  }
}

/** The members of the group have had the signal, and many programs take a second one as an order to hurry. */
function signalOutside(
  group: number,
  processes: Iterable<readonly [number, ProcessFacts]>,
  signal: Signal,
  told: Set<number>,
): void {
  for (const [pid, { processGroup }] of processes) {
    if (processGroup === group || told.has(pid)) continue
    told.add(pid)
    attempt(() => process.kill(pid, signal))
  }
}

function isStopping(record: string): boolean {
  return attempt(() => lstatSync(record + suffixes.stopping)) !== undefined
}

function identityOf(record: string): string {
  return attempt(() => readFileSync(record + suffixes.pid, 'utf8')) ?? ''
}

function remainsOf(record: string): Table {
  const identity = identityOf(record)
  const cgroup = parseGroup(identity)
  const pids = cgroup === undefined ? looseRemains(record, identity) : membersOf(cgroup)
  const remains = new Map<number, ProcessFacts>()
  for (const pid of pids) {
    const facts = readProcess(pid)
    if (isRunning(facts)) remains.set(pid, facts)
  }
  return remains
}

function membersOf(cgroup: string): number[] {
  const text = attempt(() => readFileSync(`${cgroup}/cgroup.procs`, 'utf8')) ?? ''
  return text.split('\n').filter(Boolean).map(Number)
}

function looseRemains(record: string, identity: string): number[] {
  const group = parseIdentity(identity)?.pid
  const members = [...running()].filter(([, { processGroup }]) => processGroup === group)
  return [...members.map(([pid]) => pid), ...runningFor([record])]
}
