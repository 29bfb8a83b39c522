/**
 * Finds the processes of a daemon that hang, as Kubernetes' liveness probes do. Unlike those, it counts only the time
 * in which a process could have answered. Waiting for a CPU, for swap or for a disk is not its fault, and a restart would not help.
 */
import { backoff, sleep, sleepUnless } from '../../base/time.ts'
import type { ProcessPorts, ProcessState } from './ports.ts'
import { systemProcessPorts } from './ports.ts'

/** Resolves if the process has answered. */
export type Probe = (signal: AbortSignal) => Promise<unknown>

export interface Patience {
  readonly periodMs: number
  /** The silence after which a process counts as hung. */
  readonly limitMs: number
  /** A further pause after an answer, so that an idle host rests. */
  readonly restMs?: number
}

/** How often a process was restarted, up to the last time. */
export interface Restarts {
  readonly name: string
  readonly count: number
  /** Of the last one, as the rest of a sentence about the process. */
  readonly reason: string
  readonly age_ms: number
}

export const usualHangTimeoutMs = 20_000
export const whileStopping: Patience = { periodMs: 1000, limitMs: 5000 }
const periodMsMax = 4000
/** Within the limit. A probe may still be answered when the later ones have been sent. */
const probes = 5
/** How far a limit grows. */
const factorMax = 16
const rememberMs = 3_600_000

/** Resolves with what the process does once it hangs, or with undefined at the signal. */
export async function untilHung(
  pid: number,
  probe: Probe,
  { periodMs, limitMs, restMs = 0 }: Patience,
  signal: AbortSignal,
  { clock, programs }: ProcessPorts,
): Promise<ProcessState | undefined> {
  /** The probes that may still be answered, oldest first. */
  const open: AbortController[] = []
  const keepProbes = (count: number) => {
    while (open.length > count) open.shift()?.abort('the probe is over')
  }
  let silentMs = 0
  let hasAnswered = false
  try {
    while (!signal.aborted) {
      const cpuMs = programs.cpuMsOf(pid)
      const attempt = new AbortController()
      open.push(attempt)
      keepProbes(probes)
      probe(attempt.signal).then(
        () => (hasAnswered = true),
        () => {},
      )
      // Periods are counted and no clock is read, so a host that was frozen loses at most one.
      await sleepUnless(signal, clock, periodMs)
      // Node runs timers before it reads input, so the answer may be waiting.
      if (!hasAnswered) await sleep(clock, 0)
      if (hasAnswered) {
        await sleepUnless(signal, clock, restMs)
        keepProbes(0)
        hasAnswered = false
        silentMs = 0
        continue
      }
      const state = programs.stateOf(pid)
      if (state === 'running') silentMs += Math.min(periodMs, programs.cpuMsOf(pid) - cpuMs)
      else if (state !== 'blocked') silentMs += periodMs
      if (silentMs >= limitMs && !signal.aborted) return state
    }
    return undefined
  } finally {
    keepProbes(0)
  }
}

interface History {
  readonly count: number
  readonly reason: string
  readonly atMs: number
  readonly limitMs: number
}

/** Watches the processes of one daemon, and remembers the restarts of each for an hour after its last. */
export class Liveness {
  readonly #ports: ProcessPorts
  readonly #patience: Patience
  readonly #histories = new Map<string, History>()

  /** @param hangTimeoutMs 0: no process counts as hung */
  constructor(hangTimeoutMs: number, ports: ProcessPorts = systemProcessPorts) {
    this.#ports = ports
    const limitMs = hangTimeoutMs || Number.POSITIVE_INFINITY
    const periodMs = Math.min(periodMsMax, Math.ceil(limitMs / probes))
    this.#patience = { limitMs, periodMs, restMs: 1.5 * periodMs }
  }

  get restarts(): Restarts[] {
    return [...this.#histories.keys()].flatMap((name) => {
      const { count, reason, atMs } = this.#historyOf(name)
      return count === 0
        ? []
        : { name, count, reason, age_ms: this.#ports.clock.monotonic() - atMs }
    })
  }

  noteRestart(name: string, reason: string, limitMs = this.#historyOf(name).limitMs): void {
    const count = this.#historyOf(name).count + 1
    this.#histories.set(name, { count, reason, atMs: this.#ports.clock.monotonic(), limitMs })
  }

  /** Resolves with the reason to kill the process, or with undefined at the signal. */
  async watch(
    name: string,
    pid: number,
    probe: Probe,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const { limitMs } = this.#historyOf(name)
    const state = await untilHung(pid, probe, { ...this.#patience, limitMs }, signal, this.#ports)
    if (state === undefined) return undefined
    const reason = `did not answer for ${limitMs / 1000} s while ${state}`
    // It may only have needed longer, and must not be killed at the same point again and again.
    const longerMs = backoff(limitMs, factorMax * this.#patience.limitMs)
    this.noteRestart(name, reason, state === 'stopped' ? limitMs : longerMs)
    return reason
  }

  #historyOf(name: string): History {
    const history = this.#histories.get(name)
    if (history !== undefined && this.#ports.clock.monotonic() - history.atMs < rememberMs)
      return history
    return { count: 0, reason: '', atMs: 0, limitMs: this.#patience.limitMs }
  }
}
