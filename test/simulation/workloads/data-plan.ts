/** Turns a seed into what an operator does with data, and into the crashes in between. */
import { stream } from '../../../src/adapters/index.ts'
import { pick } from '../chance.ts'

/** Two named storages, a path of the first host, and the volume of an instance. */
export const datasets = ['v', 'w', 'path', 'own'] as const
export type Dataset = (typeof datasets)[number]

const changes = [
  ...(['start', 'start', 'stop', 'restart', 'rename', 'rename', 'recreate', 'swap'] as const),
  ...(['share', 'move', 'move', 'save', 'load', 'crash scheduler', 'crash agent'] as const),
]

export interface DataAction {
  /** `save` and `load` are about one dataset. `back up` and `restore` are about the cluster. */
  readonly type: (typeof changes)[number] | 'back up' | 'update' | 'restore'
  readonly data: Dataset
  /** Until the next action. A writer needs longer than most pauses to stop. */
  readonly pauseMs: number
  /** Of a restore: the agents that return after it, one after another. */
  readonly late?: readonly LateAgent[]
}

export interface LateAgent {
  readonly agent: string
  /** Since the restore, or since the one before. */
  readonly afterMs: number
  /** Its host has lost its tasks. */
  readonly reboots: boolean
}

const ACTIONS = 30

export function drawDataPlan(seed: string): DataAction[] {
  const draw = stream(seed, 'data')
  const action = (type: DataAction['type'], data: Dataset = pick(draw, datasets)) => ({
    type,
    data,
    pauseMs: pick(draw, [0, 200, 1000, 3000, 12_000]),
  })
  const plan = [
    ...datasets.map((data) => action('start', data)),
    ...Array.from({ length: ACTIONS }, () => action(pick(draw, changes))),
  ]
  if (draw.int(3) === 0) return plan
  const [early, late] = [draw.int(ACTIONS), draw.int(ACTIONS)].sort((a, b) => a - b)
  const restore = action('restore')
  const backUp = action('back up')
  return plan.toSpliced(late!, 0, ...drawDisaster(seed, restore)).toSpliced(early!, 0, backUp)
}

/** An update that the backup lacks, and a restore that some agents miss. */
function drawDisaster(seed: string, restore: DataAction): DataAction[] {
  const draw = stream(seed, 'disaster')
  const late = pick(draw, [[], ['a1'], ['a2'], ['a1', 'a2'], ['a2', 'a1']]).map((agent) => ({
    agent,
    // After the longest, the master has given up on the agent.
    afterMs: pick(draw, [0, 3000, 25_000, 70_000, 620_000]),
    reboots: draw.int(3) === 0,
  }))
  const update: DataAction = { type: 'update', data: pick(draw, datasets), pauseMs: 20_000 }
  return [update, { ...restore, late }]
}
