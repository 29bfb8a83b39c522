/** Turns a seed into the losses and returns of a database's hosts, and what its operator does in between. */
import { stream } from '../../../src/adapters/index.ts'
import { pick } from '../chance.ts'
import { drawHealthyIoMs } from '../io-time.ts'

const actions = [
  ...(['write', 'write', 'write', 'lose host', 'lose host', 'lose host', 'power off'] as const),
  ...([
    'return',
    'return',
    'return',
    'restore',
    'restore',
    'follow advice',
    'follow advice',
  ] as const),
  ...([
    'interrupt',
    'interrupt',
    'interrupt',
    'kill',
    'kill',
    'load',
    'load',
    'wipe',
    'move',
  ] as const),
  ...(['deactivate', 'activate', 'crash scheduler'] as const),
]

export interface LossAction {
  /**
   * `lose host`: the data's host loses power, and the operator gives it up. `restore` begins a plain
   * `backup restore-data`, which goes on amid the next actions. `interrupt` and `kill` begin one, and end it.
   * `load` is `service restore`.
   */
  readonly type: (typeof actions)[number]
  /** Until the command is interrupted, or the host is given up. */
  readonly afterMs: number
  /** Until the next action. */
  readonly pauseMs: number
}

export interface LossPlan {
  readonly seed: number
  /** As for `world`. */
  readonly ioMs?: number
  /** Where a restore puts the data. */
  readonly into: 'files' | 'copy' | 'empty'
  /** The database has named storage, and none of its own. */
  readonly isNamed: boolean
  readonly actions: readonly LossAction[]
}

const ACTIONS = 24

/** A third of the seeds of the world `data` that are not restores of live data. */
export function isLossSeed(seed: string): boolean {
  return seed.startsWith('loss:') || stream(seed, 'losses').int(3) === 0
}

export function drawLossPlan(seed: string): LossPlan {
  const draw = stream(seed, 'loss')
  const into = pick(draw, ['files', 'copy', 'empty', 'empty'] as const)
  const action = (type: LossAction['type']) => ({
    type,
    afterMs: draw.int(pick(draw, [500, 3000, 9000])),
    pauseMs: pick(draw, [0, 300, 2000, 8000, 30_000]),
  })
  return {
    seed: 1 + draw.int(2 ** 30),
    ioMs: drawHealthyIoMs(seed),
    into,
    isNamed: into !== 'files' && draw.int(3) === 0,
    actions: [
      action('write'),
      action('lose host'),
      ...Array.from({ length: ACTIONS }, () => action(pick(draw, actions))),
    ],
  }
}
