/** The state of the meter, and its record on disk. */
import type { UsageBatch, UsageDay } from '../../../protocol/master/usage.ts'
import type { Account, Rows } from '../../../src/usage/rows.ts'

/** How much of a task or an executor is counted. */
export interface Mark {
  seconds: number
  cpuSeconds: number
  /** Counted up to here, on the host's clock (`Meter.hostMs`). */
  untilMs: number
  hasEnded: boolean
}

/** A task, or an executor with resources of its own. */
export interface Holder extends Mark {
  readonly account: Account
  readonly held: { readonly cpus: number; readonly mem: number; readonly gpus: number }
  /** The container whose CPU time is its own, if there is one. */
  container(): string | undefined
  isLive(): boolean
  /** Whether a restarted agent would still find it. */
  isKnown(): boolean
  /** It may have ended while the agent was down, until this time on the monotonic clock. */
  readonly doubtedUntilMs: number
}

export interface Meter {
  readonly holders: Map<string, Holder>
  /** What is in no batch yet, by day. */
  readonly open: Map<number, Rows>
  /** Not acknowledged yet, oldest first. */
  batches: UsageBatch[]
  sequence: number
  /** Added to the monotonic clock, it gives a time that continues across restarts of the agent. */
  hostMs: number
  /** Added to the monotonic clock, it gives the leader's time of day. */
  leaderMs: number | undefined
  /** The next reading, on the monotonic clock. */
  dueMs: number
  /** When the processes were last measured, on the monotonic clock. */
  measuredMs: number
  /** Monotonic time from which the end of a task may cause a reading at once. */
  promptFromMs: number
  isReading: boolean
  /** Requests that wait for the next reading. */
  readonly collectors: Array<(batches: UsageBatch[]) => void>
}

/** Sums and marks are written together, so a restart neither loses nor repeats anything. */
export interface MeterRecord {
  /** The batches have their numbers under this id. */
  readonly agent: string
  readonly sequence: number
  readonly batches: UsageBatch[]
  readonly open: UsageDay[]
  readonly marks: ReadonlyArray<readonly [key: string, mark: Mark]>
}

export function newMeter(): Meter {
  return {
    holders: new Map(),
    open: new Map(),
    batches: [],
    sequence: 0,
    hostMs: 0,
    leaderMs: undefined,
    dueMs: Number.POSITIVE_INFINITY,
    measuredMs: Number.NEGATIVE_INFINITY,
    promptFromMs: Number.NEGATIVE_INFINITY,
    isReading: false,
    collectors: [],
  }
}
