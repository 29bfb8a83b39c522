/**
 * The `Processes` port in memory: scripted processes on the virtual clock.
 *
 * One object is the process table of one simulated host. It outlives the node: processes live on
 * when the agent's process dies, and end with the host.
 */
import { constants } from 'node:os'
import {
  type Clock,
  DiskError,
  ProcessError,
  type Processes,
  type ProcessHandle,
  type SpawnOptions,
  type TimerHandle,
} from '../../runtime/ports.ts'
import { formatIdentity, type Identity, suffixes } from '../../runtime/process-record.ts'
import { requirePid } from '../processes/process-table.ts'
import { type Exit, shellStatus } from '../processes/start-process.ts'
import type { MemoryDisk } from './memory-disk.ts'
import { type Behaviour, standardBehaviour } from './scripted-commands.ts'
import { never, Timing } from './timing.ts'

export type { Behaviour } from './scripted-commands.ts'

type Signal = Parameters<Processes['kill']>[1]

export interface MemoryProcessesOptions {
  readonly clock: Clock
  /** Where scripted output and records are written. */
  readonly disk: MemoryDisk
  /** Default: starts and notices of exits take no time. */
  readonly timing?: Timing
}

interface RunningProcess {
  readonly pid: number
  readonly pgid: number
  readonly options: SpawnOptions
}

export interface MemoryProcesses extends Processes {
  /**
   * Sets the behaviour of programs for which `match` returns true. The newest script wins over
   * older ones and over the standard commands. With `NOT_FOUND`, `DENIED` or `SPAWN_FAILED` they
   * cannot start.
   */
  script(
    match: string | ((options: SpawnOptions) => boolean),
    behaviour: Behaviour | ProcessError['code'] | ((options: SpawnOptions) => Behaviour),
  ): void
  /** The running processes in the order of their start: the ground truth for checkers. */
  running(): RunningProcess[]
  /**
   * The node's process dies: its handles never report anything again, and all processes live on.
   */
  endProcess(): void
  /** The host dies: every process ends, and nobody is told. */
  crash(): void
}

/** One entry of the table. */
interface Entry extends RunningProcess {
  /** The parent; undefined for a process started by the port. */
  readonly starter: Entry | undefined
  readonly behaviour: Behaviour
  readonly startTime: string
  readonly waiters: Array<(outcome: Exit) => void>
  timer: TimerHandle
  /** When it ends by itself or, while it is stopped, its remaining run time. Infinity: never. */
  due: number
  /** How it ends by itself. */
  outcome: Exit
  stopped: boolean
  /** Tells its program that it has ended. */
  over: () => void
}

export function memoryProcesses(options: MemoryProcessesOptions): MemoryProcesses {
  const { clock, disk, timing = new Timing(clock) } = options
  const table = new Map<number, Entry>()
  const scripts: Array<(spawned: SpawnOptions) => Behaviour | ProcessError['code'] | undefined> = []
  let nextPid = 1000
  let incarnation = 0
  /** Counts the boots of the host. */
  let boots = 0

  function behaviourOf(spawned: SpawnOptions): Behaviour {
    let found: Behaviour | ProcessError['code'] | undefined
    for (const script of scripts) {
      found = script(spawned)
      if (found !== undefined) break
    }
    found ??= standardBehaviour(spawned) ?? 'NOT_FOUND'
    if (typeof found === 'string')
      throw new ProcessError(found, `cannot start ${spawned.command}: ${found} (scripted)`)
    return found
  }

  /** A shell is started in any case, and reports that there is no such program. */
  function recordedBehaviour(spawned: SpawnOptions): Behaviour {
    try {
      return behaviourOf(spawned)
    } catch (error) {
      if (error instanceof ProcessError && error.code === 'NOT_FOUND') {
        return { runMs: 0, exitCode: 127 }
      }
      throw error
    }
  }

  function newIdentity(): Identity {
    return { pid: nextPid++, startTime: String(Math.floor(clock.monotonic() / 10)) }
  }

  function start(
    spawned: SpawnOptions,
    behaviour: Behaviour,
    starter?: Entry,
    identity = newIdentity(),
  ): Entry {
    const { pid } = identity
    const leads = behaviour.ownSession || spawned.detached || spawned.record !== undefined
    const entry: Entry = {
      ...identity,
      starter,
      pgid: starter !== undefined && !behaviour.ownSession ? starter.pgid : leads ? pid : 1,
      options: spawned,
      behaviour,
      waiters: [],
      timer: undefined,
      due: Number.POSITIVE_INFINITY,
      outcome: { code: 0, signal: null },
      stopped: false,
      over: () => undefined,
    }
    table.set(pid, entry)
    const { program } = behaviour
    if (program !== undefined) entry.over = program((code) => end(entry, { code, signal: null }))
    if (behaviour.runMs !== undefined)
      endLater(entry, behaviour.runMs, { code: behaviour.exitCode ?? 0, signal: null })
    for (const fork of behaviour.forks ?? []) start(spawned, fork, entry)
    return entry
  }

  function endLater(entry: Entry, delayMs: number, outcome: Exit): void {
    // While the process is stopped, `due` counts from zero.
    const due = (entry.stopped ? 0 : clock.monotonic()) + delayMs
    if (due >= entry.due) return
    entry.due = due
    entry.outcome = outcome
    if (!entry.stopped) arm(entry)
  }

  function arm(entry: Entry): void {
    clock.clearTimeout(entry.timer)
    if (entry.due === Number.POSITIVE_INFINITY) return
    const delayMs = entry.due - clock.monotonic()
    entry.timer = clock.setTimeout(() => end(entry, entry.outcome), delayMs)
  }

  function end(entry: Entry, outcome: Exit): void {
    if (!table.delete(entry.pid)) return
    clock.clearTimeout(entry.timer)
    entry.over()
    const { record } = entry.options
    const tell = () => {
      for (const waiter of entry.waiters) waiter(outcome)
    }
    if (record !== undefined && entry.starter === undefined) {
      endRemains(record)
      inLauncher(() => {
        writeExit(record, shellStatus(outcome))
        tell()
      })
    } else tell()
  }

  /** A launcher acts a step later, unless the host has died by then. */
  function inLauncher(act: () => void): void {
    const boot = boots
    if (timing.takesTime) void timing.stepElsewhere().then(() => boot === boots && act())
    else act()
  }

  function endRemains(record: string): void {
    for (const other of [...table.values()])
      if (other.options.record === record) end(other, { code: null, signal: 'SIGKILL' })
  }

  /** Records are written by a launcher, which does not die with the node. */
  function claim(record: string, identity: Identity): void {
    const line = new TextEncoder().encode(formatIdentity(identity))
    try {
      disk.writeElsewhere(`${record}${suffixes.shim}`, line, 'create')
      disk.writeElsewhere(`${record}${suffixes.pid}`, line, 'replace')
    } catch (error) {
      throw new ProcessError('SPAWN_FAILED', `cannot claim ${record}: ${(error as Error).message}`)
    }
  }

  function writeExit(record: string, status: number): void {
    try {
      const line = new TextEncoder().encode(`${status}\n`)
      disk.writeElsewhere(`${record}${suffixes.exit}`, line, 'replace')
    } catch (error) {
      // Its directory may have been removed in the meantime, or its disk is full.
      if (!(error instanceof DiskError)) throw error
    }
  }

  function stop(entry: Entry): void {
    if (entry.stopped) return
    entry.stopped = true
    clock.clearTimeout(entry.timer)
    entry.due -= clock.monotonic()
  }

  function resume(entry: Entry): void {
    if (!entry.stopped) return
    entry.stopped = false
    entry.due += clock.monotonic()
    arm(entry)
  }

  function deliver(entry: Entry, sent: Signal): void {
    const [signal = 'SIGTERM'] =
      Object.entries(constants.signals).find((known) => known.includes(sent)) ?? []
    const { onTerminate = 'end' } = entry.behaviour
    if (signal === 'SIGSTOP') stop(entry)
    else if (signal === 'SIGCONT') resume(entry)
    else if (signal === 'SIGKILL' || onTerminate === 'end') end(entry, { code: null, signal })
    else if (onTerminate !== 'ignore')
      endLater(entry, onTerminate.afterMs, { code: onTerminate.exitCode, signal: null })
  }

  /** @param born the incarnation of the node that gets the handle */
  function handle(entry: Entry, born: number, told: (outcome: Exit) => Exit): ProcessHandle {
    const exited = new Promise<Exit>((resolve) => {
      entry.waiters.push((outcome) => {
        if (born !== incarnation) return
        if (timing.takesTime) void timing.step().then(() => resolve(told(outcome)))
        else resolve(told(outcome))
      })
    })
    return { pid: entry.pid, startTime: entry.startTime, exited }
  }

  function launch(spawned: SpawnOptions, caller: number): ProcessHandle {
    const { record, stdoutPath } = spawned
    const identity = newIdentity()
    if (record !== undefined) claim(record, identity)
    // Not earlier, because its script considers the process started.
    const behaviour = record === undefined ? behaviourOf(spawned) : recordedBehaviour(spawned)
    if (behaviour.stdout !== undefined && stdoutPath !== undefined)
      disk.writeElsewhere(stdoutPath, new TextEncoder().encode(behaviour.stdout), 'append')
    const entry = start(spawned, behaviour, undefined, identity)
    if (record === undefined) return handle(entry, caller, (outcome) => outcome)
    const used = spawned.measure && behaviour.usage && { usage: behaviour.usage }
    return handle(entry, caller, (outcome) => ({
      code: shellStatus(outcome),
      signal: null,
      ...used,
    }))
  }

  return {
    async spawn(spawned) {
      const { record, cwd } = spawned
      const boot = boots
      const caller = incarnation
      if ((await disk.stat(cwd)) === undefined)
        throw new ProcessError('NOT_FOUND', `working directory ${cwd} does not exist`)
      // A launcher carries out a request even if the node has died since.
      if (timing.takesTime && record !== undefined) await timing.stepElsewhere()
      // The host may have died in the meantime. Then nothing is started, and nobody is told.
      if (boot !== boots) return never()
      if (!timing.takesTime) return launch(spawned, incarnation)
      const launched = timing.late(() => launch(spawned, caller))
      return caller === incarnation ? launched : launched.then(never, never)
    },
    async adopt(pid, startTime) {
      const entry = table.get(pid)
      if (entry === undefined || entry.startTime !== startTime) return undefined
      return handle(entry, incarnation, () => ({ code: null, signal: null }))
    },
    kill(pid, signal, group) {
      requirePid(pid)
      const hit = [...table.values()].filter((entry) => (group ? entry.pgid : entry.pid) === pid)
      for (const entry of hit) deliver(entry, signal)
      return hit.length > 0
    },
    endRemains,
    // There are none, because everything that a record has started is known without them.
    clearGroup: () => true,
    groupAlive: (pgid) => [...table.values()].some((entry) => entry.pgid === pgid),
    script(match, behaviour) {
      const matches =
        typeof match === 'string' ? (spawned: SpawnOptions) => spawned.command === match : match
      scripts.unshift((spawned) => {
        if (!matches(spawned)) return undefined
        return typeof behaviour === 'function' ? behaviour(spawned) : behaviour
      })
    },
    running: () => [...table.values()].map(({ pid, pgid, options }) => ({ pid, pgid, options })),
    endProcess() {
      incarnation += 1
      timing.endProcess()
    },
    crash() {
      incarnation += 1
      boots += 1
      timing.endProcess()
      for (const entry of table.values()) {
        clock.clearTimeout(entry.timer)
        entry.over()
      }
      table.clear()
    },
  }
}
