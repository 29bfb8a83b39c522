/**
 * The state of the allocator's actor: its model of the cluster, the next run, and the run in
 * progress. Times are monotonic.
 */
import { Durations } from '../../src/base/metrics/percentiles.ts'
import { type Context, type Pid, pid } from '../../src/runtime/index.ts'
import { ResourceNames } from './bundles/bundle.ts'
import { type Cluster, newCluster } from './cluster.ts'
import type { Timings } from './reports/metrics.ts'
import { DeclineWait } from './runs/decline-wait.ts'
import type { Coverage } from './runs/order.ts'
import type { Run, Stage } from './runs/run.ts'
import type { Settings } from './settings.ts'
import { FIRST_PORTION } from './tuning.ts'

export interface AllocatorArgs {
  readonly settings: (names: ResourceNames) => Settings
  readonly recovery: RecoveryOptions
  /** Receives the allocations. Undefined: the actor `master` of the same node. */
  readonly master: Pid | undefined
}

export interface RecoveryOptions {
  /** Fraction of the previous agents that must return. */
  readonly factor: number
  /** Maximum duration of the pause, ms. */
  readonly timeoutMs: number
}

/** The pause after a failover ends when this many agents have registered. */
export interface AwaitedAgents {
  readonly agents: number
  /** The pause ends at this time in any case. */
  readonly untilMs: number
}

export interface AllocatorState {
  readonly cluster: Cluster
  /** Receives the allocations. */
  readonly master: Pid
  readonly recovery: RecoveryOptions
  /** No offers are made until this condition is met. Undefined: no pause. */
  awaited: AwaitedAgents | undefined
  /** Agents that the next run covers. */
  coverage: Coverage
  /** When the next run was requested. Undefined: no run is requested. */
  queuedMs: number | undefined
  /** The next run also serves idle clients. */
  isGeneral: boolean
  /** The next run's portion (runs/portions.ts). */
  portion: number
  /**
   * The pause between two runs is in progress, so only a general run may start (runs/pacing.ts).
   */
  isPausing: boolean
  /** A run is planned for the waiting clients that quotas may have held back. */
  isQuotaRunPlanned: boolean
  /** The next run is the periodic one over all agents. */
  intervalDue: boolean
  /** When the periodic run is or was due. */
  dueMs: number
  readonly declineWait: DeclineWait
  current: RunUnderWay | undefined
  readonly timings: Timings
}

export interface RunUnderWay {
  readonly run: Run
  readonly coverage: Coverage
  /** The remaining stages. Each covers all agents before the next one starts. */
  readonly stages: Stage[]
  /** Each stage ends after this many offers. */
  readonly portion: number
  /** Number of offers that this stage has made. */
  offered: number
  /** A stage has left out agents because its portion was full, so another run must follow. */
  isPartial: boolean
  /** Working time so far, without the pauses between slices. */
  ms: number
  /** The value of `ms` when the master last got a batch of offers. */
  sentMs: number
  /** How far the master is behind with the calls of frameworks, from its last answer. */
  backlogMs: number
  /** This is the periodic run. */
  readonly ofInterval: boolean
}

export function newState(
  { settings, recovery, master }: AllocatorArgs,
  cx: Context,
): AllocatorState {
  const names = new ResourceNames()
  const monotonic = () => cx.monotonic()
  return {
    cluster: newCluster(settings(names), names, cx.random),
    master: master ?? pid('master', cx.node),
    recovery,
    awaited: undefined,
    coverage: { isAll: false, named: new Set() },
    queuedMs: undefined,
    isGeneral: false,
    portion: FIRST_PORTION,
    isPausing: false,
    isQuotaRunPlanned: false,
    intervalDue: false,
    dueMs: cx.monotonic(),
    declineWait: new DeclineWait(),
    current: undefined,
    timings: { run: new Durations(monotonic), latency: new Durations(monotonic) },
  }
}
