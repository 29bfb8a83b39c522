/** The processes of this machine, from `/proc` if it exists, else from `ps`. */
import { existsSync } from 'node:fs'
import { attempt } from '../../base/attempt.ts'
import { ProcessError } from '../../runtime/ports.ts'
import {
  type ProcessFacts,
  readProcDirectory,
  readProcEnvironment,
  readProcPids,
  readProcStat,
} from './proc-stat.ts'
import { type PsEntry, readPs } from './ps.ts'

export const hasProc = existsSync('/proc/self/stat')

/** How long the output of `ps` is reused, ms. */
const psFreshMs = 100
let seen: { readonly atMs: number; readonly all: Map<number, PsEntry> } | undefined

function byPs(): Map<number, PsEntry> {
  const nowMs = performance.now()
  if (seen === undefined || nowMs - seen.atMs > psFreshMs) seen = { atMs: nowMs, all: readPs() }
  return seen.all
}

export function readProcess(pid: number): ProcessFacts | undefined {
  if (hasProc) return readProcStat(pid)
  const known = byPs().get(pid)
  if (known !== undefined) return known
  // It may have been started since.
  seen = undefined
  return byPs().get(pid)
}

/** A zombie has ended; only its parent has not noticed yet. */
export function isRunning<Facts extends ProcessFacts>(facts: Facts | undefined): facts is Facts {
  return facts !== undefined && facts.state !== 'Z' && facts.state !== 'X'
}

/** The running processes. Examines every process of the machine, which takes some ms. */
export function running(): Map<number, ProcessFacts> {
  const pids = hasProc ? readProcPids() : [...byPs().keys()]
  const found = pids.map((pid) => [pid, readProcess(pid)] as const)
  return new Map(
    found.filter((entry): entry is readonly [number, ProcessFacts] => isRunning(entry[1])),
  )
}

/** Whether any process of the group runs. */
export function someRunningInGroup(pgid: number): boolean {
  return [...running().values()].some(({ processGroup }) => processGroup === pgid)
}

/**
 * Processes that were started with one of the paths in a variable, or that work there or below, and
 * their descendants.
 */
export function runningFor(paths: readonly string[]): number[] {
  const all = running()
  const belongs = hasProc ? procBelongs : psBelongs
  const found = [...all.keys()].filter((pid) => belongs(pid, paths))
  return [...withDescendants(all, new Set(found))].filter((pid) => pid !== process.pid)
}

function procBelongs(pid: number, paths: readonly string[]): boolean {
  const variables = readProcEnvironment(pid)
  const directory = `${readProcDirectory(pid)}/`
  return paths.some((path) => variables.includes(`=${path}\0`) || directory.startsWith(`${path}/`))
}

function psBelongs(pid: number, paths: readonly string[]): boolean {
  const line = `${byPs().get(pid)?.line} `
  return paths.some((path) => line.includes(`=${path} `))
}

export function withDescendants(
  all: ReadonlyMap<number, Pick<ProcessFacts, 'parent'>>,
  roots: ReadonlySet<number>,
): Set<number> {
  const found = new Set(roots)
  // A child may be listed before its parent.
  for (let before = -1; before !== found.size;) {
    before = found.size
    for (const [pid, { parent }] of all) if (found.has(parent)) found.add(pid)
  }
  return found
}

/** Kills one process at once, if it still exists and may be killed. */
export function forceEnd(pid: number): void {
  if (pid <= 1 || pid === process.pid) return
  attempt(() => process.kill(pid, 'SIGKILL'))
}

/** For kill(2), 0 means the own group and -1 every process. */
export function requirePid(pid: number): void {
  if (!Number.isSafeInteger(pid) || pid <= 1)
    throw new ProcessError('NOT_FOUND', `${pid} is not the id of a process that may be signalled`)
}
