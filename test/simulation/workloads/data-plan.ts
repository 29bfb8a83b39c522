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
  readonly type: (typeof changes)[number] | 'back up' | 'restore'
  readonly data: Dataset
  /** Until the next action. A writer needs longer than most pauses to stop. */
  readonly pauseMs: number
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
  return plan.toSpliced(late!, 0, action('restore')).toSpliced(early!, 0, action('back up'))
}
