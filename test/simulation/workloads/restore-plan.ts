/** Turns a seed into a database, a restore of its data, and what goes wrong meanwhile. */
import { stream } from '../../../src/adapters/index.ts'
import { pick } from '../chance.ts'
import { drawHealthyIoMs } from '../io-time.ts'

const faults = [
  ...(['none', 'none', 'none', 'interrupt', 'kill', 'scheduler', 'master', 'agent'] as const),
  ...(['power', 'full disk', 'full disk', 'full disk and agent', 'dead host'] as const),
]

export interface RestorePlan {
  readonly seed: number
  /** As for `world`. */
  readonly ioMs?: number
  /** Where the data goes. In `place`, the disk has no room for a copy. */
  readonly into: 'files' | 'copy' | 'empty' | 'place'
  readonly count: number
  /** Until its server answers. `hangs`: on empty storage it never does. */
  readonly startMs: number
  readonly hangs: boolean
  /** What its health check asks for. */
  readonly check: 'none' | 'server' | 'data' | 'too much'
  /** 0: the check never ends it. */
  readonly failures: number
  /** Its client exits with 0 whatever happens. */
  readonly isSilent: boolean
  /** Its dump always has one size, and never equals the backup. `dated`: it also has the time. */
  readonly dump?: 'padded' | 'dated'
  /** The operator waits until it has started. */
  readonly isSettled: boolean
  readonly fault: (typeof faults)[number]
  /** Counted from the start of the command, or of its load. A disk fills during the load. */
  readonly faultMs: number
  readonly isFaultInLoad: boolean
  /** On a full disk: the server takes all room that comes free, and the load waits for room. */
  readonly isGreedy: boolean
}

export const graceMs = 60_000

/** A third of the seeds of the world `data`. */
export function isRestoreSeed(seed: string): boolean {
  return seed.startsWith('restore:') || stream(seed, 'variant').int(3) === 0
}

export function drawRestorePlan(seed: string): RestorePlan {
  const draw = stream(seed, 'restore')
  const fault = pick(draw, faults)
  const loaded = ['copy', 'empty'] as const
  const into = pick(
    draw,
    fault.startsWith('full') ? loaded : ([...loaded, ...loaded, 'files', 'place'] as const),
  )
  const check = pick(draw, [
    'none',
    'server',
    'server',
    'server',
    'data',
    'data',
    'too much',
  ] as const)
  const failures = pick(draw, [0, 3])
  // Nothing tells a restore about a slow server without a check, and a check ends one that is too slow.
  const slow =
    check === 'none' ? [] : [40_000, 40_000, ...(failures === 0 ? [100_000, 100_000] : [])]
  return {
    seed: 1 + draw.int(2 ** 30),
    ioMs: drawHealthyIoMs(seed),
    into,
    check,
    failures,
    fault,
    count: pick(draw, [1, 1, 2]),
    startMs: pick(draw, [0, 500, ...slow]),
    hangs: check !== 'none' && into === 'empty' && draw.int(8) === 0,
    isSilent: draw.int(3) > 0,
    isSettled: draw.int(2) === 0,
    faultMs: draw.int(4000),
    isFaultInLoad: into !== 'files' && draw.int(2) === 0,
    isGreedy: draw.int(2) === 0,
  }
}

/** Whether the restore must succeed. Any other may fail, but must then say so. */
export function mustSucceed(plan: RestorePlan): boolean {
  const { fault, hangs, into, check, startMs } = plan
  if ((fault !== 'none' && fault !== 'dead host') || hangs) return false
  if (startMs < 15_000 || into === 'files') return true
  if (into === 'place') return check === 'server' && startMs < graceMs
  return check === 'server' || startMs < graceMs
}
