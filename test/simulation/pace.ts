/**
 * The speed of a simulation. `brisk` has short time-outs, so that minutes of chaos show what would
 * otherwise take days. `real` has Mesos' defaults, for simulations of several hours that reveal
 * leaks, drifts and problems with long timers.
 */
import type { SchedulerOptions } from '../../src/framework/index.ts'

const paces = ['brisk', 'storm', 'real'] as const
export type Pace = (typeof paces)[number]

/** Settings of a pace; times in ms unless stated otherwise. */
export interface Settings {
  /** Options of the modules. */
  readonly master: object
  readonly agent: object
  /** How frameworks configure the SDK. */
  readonly scheduler: Required<
    Pick<SchedulerOptions, 'retryMs' | 'retryMsMax' | 'silenceMs' | 'reconcileEveryMs'>
  >
  /** A framework that is away for longer is removed, s. */
  readonly failoverSeconds: number
  /** How long a framework declines unused resources, s: while it wants more, and otherwise. */
  readonly refuseSeconds: { readonly wanting: number; readonly sated: number }
  /** Whether it revives offers when it wants more. */
  readonly isReviving: boolean
  /** How long an init system waits before it restarts a program. */
  readonly restartMs: number
  /** Factor for all pauses between periodic actions, relative to a brisk simulation. */
  readonly idleFactor: number
  /**
   * How long a master pings an agent before it gives up, and how long an agent waits before it
   * looks for another master.
   */
  readonly pingsMs: number
  /** Maximum time between two letters of a host (S2). */
  readonly letterMs: number
  /** Deadline for everything that must happen after the chaos. */
  readonly settledMs: number
  /** How often to check whether a phase is over, which inspects the whole cluster. */
  readonly lookMs: number
}

const minute = 60_000

const brisk: Settings = {
  master: {
    agent_ping_timeout_ms: 1000,
    max_agent_ping_timeouts: 3,
    agent_reregister_timeout_ms: 20_000,
    heartbeat_interval_ms: 3000,
    // A lost event is not repeated, so only this returns its offers.
    offer_timeout_ms: 15_000,
  },
  agent: {
    registration_backoff_ms: 200,
    update_retry_min_ms: 500,
    update_retry_max_ms: 5000,
    executor_shutdown_grace_ms: 1000,
    executor_registration_timeout_ms: 10_000,
    executor_heartbeat_ms: 3000,
  },
  scheduler: { retryMs: 50, retryMsMax: 2000, silenceMs: 5000, reconcileEveryMs: 30_000 },
  failoverSeconds: 1_000_000,
  refuseSeconds: { wanting: 0.5, sated: 2 },
  isReviving: false,
  restartMs: 1000,
  idleFactor: 1,
  pingsMs: 3000,
  letterMs: 2000,
  settledMs: 3 * minute,
  lookMs: 20,
}

const settings: Readonly<Record<Pace, Settings>> = {
  brisk,
  // So much happens here that extra work is unnecessary.
  storm: { ...brisk, refuseSeconds: { wanting: 1, sated: 5 }, letterMs: 5000 },
  real: {
    master: {
      offer_timeout_ms: 5 * minute,
      // Small enough to fill up within a simulation of some hours.
      max_completed_frameworks: 3,
      max_completed_tasks_per_framework: 20,
      max_unreachable_tasks_per_framework: 20,
      registry_max_agent_age_ms: 30 * minute,
    },
    agent: { gc_delay_ms: 20 * minute },
    scheduler: { retryMs: 100, retryMsMax: 5000, silenceMs: 30_000, reconcileEveryMs: 15 * minute },
    failoverSeconds: 600,
    refuseSeconds: { wanting: 5, sated: 600 },
    isReviving: true,
    restartMs: 10_000,
    idleFactor: 60,
    pingsMs: 75_000,
    letterMs: 2 * minute,
    settledMs: 60 * minute,
    lookMs: 1000,
  },
}

export function settingsOf({ pace }: { readonly pace: Pace }): Settings {
  return settings[pace]
}
