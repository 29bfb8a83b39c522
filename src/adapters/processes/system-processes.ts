/**
 * Operating-system processes behind the `Processes` port.
 *
 * Starting a process blocks the thread, and the larger the forking process, the longer it takes. So
 * those with a record are started by a launcher, a small separate program. The others are queued
 * and started in slices, with a turn of the event loop in between, because a burst must not delay
 * heartbeats.
 */
import { accessSync, constants } from 'node:fs'
import { symlink, unlink } from 'node:fs/promises'
import { succeeds } from '../../base/attempt.ts'
import { installedFile } from '../../installed.ts'
import {
  type Clock,
  ProcessError,
  type Processes,
  type RecordedOutput,
} from '../../runtime/ports.ts'
import { suffixes } from '../../runtime/process-record.ts'
import { clearGroup, groupFolders } from './cgroups.ts'
import { Launcher } from './launcher.ts'
import { copyOutput, removePipes } from './output-pipes.ts'
import { launcherCommand, systemPerl } from './perl-isolation.ts'
import { readProcName } from './proc-stat.ts'
import { hasProc, isRunning, readProcess, requirePid, someRunningInGroup } from './process-table.ts'
import { Reaper } from './reaper.ts'
import { endChildren, hasRemains, signalOrphans } from './remains.ts'
import { type Exit, start } from './start-process.ts'

/** Maximum number of pending starts; another one is refused with SPAWN_FAILED. */
const waitingStartsMax = 10_000

/** Maximum time for starts in one turn of the event loop, ms. */
const sliceMs = 5

export interface SystemProcessesOptions {
  readonly clock: Clock
  /** How often adopted processes are checked, ms. Default: 250. */
  readonly adoptedPollMs?: number
  /**
   * Path of a Perl for recorded processes. Empty: do not use one. Default: the system's Perl, if
   * it exists.
   */
  readonly perl?: string
  /**
   * Folders below which control groups may be created, best first. Default: this process's groups.
   */
  readonly cgroups?: readonly string[]
}

const launcherName = 'meseta-launcher'

const nodeProgram = installedFile('src/adapters/processes/launcher-main')

function findPerl(): string {
  // Its launcher reads /proc.
  return hasProc && succeeds(() => accessSync(systemPerl, constants.X_OK)) ? systemPerl : ''
}

export interface SystemProcesses extends Processes {
  /** Stops watching processes, whose `exited` then stays pending. Kills nothing. */
  close(): void
}

interface Adopted {
  readonly pid: number
  readonly startTime: string
  readonly ended: () => void
  readonly output: RecordedOutput | undefined
  /** When it was last checked. */
  parent?: number
}

export function systemProcesses(options: SystemProcessesOptions): SystemProcesses {
  const { clock, adoptedPollMs = 250, perl = findPerl() } = options
  const waiting: Array<() => void> = []
  const adopted = new Set<Adopted>()
  let pollTimer: unknown
  const closed = new AbortController()
  const remains = new Reaper(clock)
  /** What stops the copying of output that a killed launcher has left, by record. */
  const copying = new Map<string, () => void>()
  const watcher = { awaitEnd, endRemains }
  // The launcher needs the same module loader, but not the other options of this process, such as a
  // profiler.
  const nodeOptions = nodeProgram.endsWith('.ts') ? process.execArgv : []
  const { cgroups = groupFolders() } = options
  const plain = new Launcher([process.execPath, ...nodeOptions, nodeProgram, ...cgroups], watcher)
  const launcher =
    perl === '' ? plain : new Launcher(launcherCommand(perl, cgroups), watcher, plain)

  function startSome(): void {
    const end = clock.monotonic() + sliceMs
    do waiting.shift()!()
    while (waiting.length > 0 && clock.monotonic() < end)
    if (waiting.length > 0) clock.defer(startSome)
  }

  function poll(): void {
    pollTimer = undefined
    for (const process of adopted) {
      const stat = readProcess(process.pid)
      if (isRunning(stat) && stat.startTime === process.startTime) {
        keepOutput(process, stat.parent)
        continue
      }
      if (process.output !== undefined && hasRemains(process.output.record)) continue
      adopted.delete(process)
      if (process.output !== undefined) stopCopying(process.output.record)
      process.ended()
    }
    watch()
  }

  /** Without its launcher, a process would have to wait as soon as a pipe is full. */
  function keepOutput(process: Adopted, parent: number | undefined): void {
    const { output } = process
    if (output === undefined || parent === undefined || parent === process.parent) return
    process.parent = parent
    if (readProcName(parent) !== launcherName && !copying.has(output.record))
      copying.set(output.record, copyOutput(output))
  }

  function stopCopying(record: string): void {
    copying.get(record)?.()
    copying.delete(record)
  }

  function endRemains(record: string): void {
    unlink(record + suffixes.stopping).catch(() => undefined)
    remains.end(record)
    removePipes(record)
  }

  function watch(): void {
    if (adopted.size > 0) pollTimer ??= clock.setTimeout(poll, adoptedPollMs)
  }

  /** Resolves when a process that is not a child of this one has ended. */
  function awaitEnd(pid: number, startTime: string, output?: RecordedOutput): Promise<Exit> {
    return new Promise((resolve) => {
      const ended = (): void => resolve({ code: null, signal: null })
      const process = { pid, startTime, ended, output }
      adopted.add(process)
      if (output !== undefined) keepOutput(process, readProcess(pid)?.parent)
      watch()
    })
  }

  return {
    spawn(spawnOptions) {
      const underWay = waiting.length + launcher.starting
      if (underWay >= waitingStartsMax)
        return Promise.reject(new ProcessError('SPAWN_FAILED', `${underWay} starts are waiting`))
      if (spawnOptions.record !== undefined) return launcher.start(spawnOptions)
      return new Promise((resolve, reject) => {
        waiting.push(() => start(spawnOptions).then(resolve, reject))
        if (waiting.length === 1) clock.defer(startSome)
      })
    },
    async adopt(pid, startTime, output) {
      const stat = readProcess(pid)
      const isGone = !isRunning(stat) || stat.startTime !== startTime
      if (isGone && !(output !== undefined && hasRemains(output.record))) return undefined
      return { pid, startTime, exited: awaitEnd(pid, startTime, output) }
    },
    kill(pid, signal, group) {
      requirePid(pid)
      return group ? sendToGroup(pid, signal) : send(pid, signal)
    },
    groupAlive(pgid) {
      requirePid(pgid)
      if (!send(-pgid, 0)) return false
      const leader = readProcess(pgid)
      if (isRunning(leader) && leader.processGroup === pgid) return true
      // Signal 0 reaches zombies too.
      return someRunningInGroup(pgid)
    },
    async keepRemains(record, signal) {
      // The stop must go on if the disk takes nothing, or if this is its second signal.
      await symlink('stopping', record + suffixes.stopping).catch(() => undefined)
      void signalOrphans(record, signal, clock, closed.signal)
    },
    endChildren: (pid, signal) => endChildren(pid, signal, clock, closed.signal),
    endRemains,
    clearGroup,
    close() {
      closed.abort()
      launcher.close()
      remains.close()
      adopted.clear()
      for (const record of copying.keys()) stopCopying(record)
      clock.clearTimeout(pollTimer)
      pollTimer = undefined
    },
  }
}

/** The launcher reports a process at the fork, which may be before it has a group of its own. */
function sendToGroup(pid: number, signal: Parameters<typeof send>[1]): boolean {
  if (send(-pid, signal)) return true
  const wasEarly = readProcName(pid) === launcherName && send(pid, signal)
  return send(-pid, signal) || wasEarly
}

function send(target: number, signal: NodeJS.Signals | number): boolean {
  try {
    return process.kill(target, signal)
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    if (code === 'ESRCH') return false
    throw new ProcessError('DENIED', `cannot signal ${target}: ${message}`, { cause: error })
  }
}
