/** Turns a plan into one with preemption: a small cluster, and roles that want more than it has. */
import { stream } from '../../src/adapters/index.ts'
import { pick } from './chance.ts'
import type { FrameworkPlan, Habit, Order, Plan } from './plan.ts'

const roles = ['web', 'db', 'eng/a', 'eng/b']
/** Beside two frameworks that request exactly what they lack. */
const others: readonly Habit[] = [
  'waiting',
  'ganging',
  'storing',
  'requesting',
  'greedy',
  'executing',
  'hoarding',
]
/** In a steady world, tasks run longer than the chaos lasts, and nothing fails. */
const steadyMs = 120_000

export function withPreemption(plan: Plan): Plan {
  const draw = stream(plan.seed, 'preemption')
  const isSteady = draw.int(3) === 0
  // What protects the tasks of the first framework, which takes the whole cluster.
  const shield = pick(stream(plan.seed, 'shield'), ['nothing', 'nothing', 'volumes', 'guarantee'])
  const chaosMs = isSteady ? steadyMs : plan.chaosMs
  const frameworks = plan.frameworks.map(
    ({ name }, index): FrameworkPlan => ({
      name,
      habit:
        index === 0 && shield === 'volumes'
          ? 'storing'
          : index < 2
            ? 'waiting'
            : pick(draw, others),
      role: index < 2 ? roles[index]! : pick(draw, roles),
      tasks: 60,
      everyMs: 200 + draw.int(3000),
      runMsMax: isSteady ? steadyMs + 30_000 : pick(draw, [30_000, 120_000]),
      runMsMin: isSteady ? steadyMs : 5000,
      killed: isSteady ? 0 : pick(draw, [0, 0.05]),
      size: { cpus: pick(draw, [0.5, 1, 1, 2]), mem: pick(draw, [32, 64, 256]) },
      // The first one finds the cluster empty.
      startMs: index === 0 ? 0 : 10_000 + draw.int(15_000),
    }),
  )
  const cpus = plan.agents.reduce((sum, agent) => sum + agent.cpus, 0)
  const order = (type: Order['type'], role: string, amount: number): Order => {
    const at = 5000 + draw.int(15_000)
    return { at, forMs: 0, type, agent: plan.agents[0]!.name, role, amount }
  }
  const orders = [
    ...['web', 'db', 'eng'].flatMap((role) =>
      role === 'db' || draw.int(2) === 0
        ? [order('quota', role, 1 + draw.int(Math.ceil(cpus / 3)))]
        : [],
    ),
    order('weight', pick(draw, roles), draw.int(3)),
  ]
  const mode = pick(draw, ['guarantees', 'shares', 'shares'] as const)
  return {
    ...plan,
    preemption: {
      mode,
      graceMs: pick(draw, [0, 1000, 5000]),
      ...(isSteady && { settledMs: steadyMs - 5000 }),
    },
    frameworks,
    chaosMs,
    // Without a guarantee for everybody, shares matter more.
    orders: [
      ...orders.slice(mode === 'shares' ? -1 - draw.int(3) : 0),
      ...(shield === 'guarantee'
        ? [{ ...order('quota', 'web', Math.ceil(0.7 * cpus)), at: 0 }]
        : []),
      ...(isSteady ? [] : plan.orders),
    ],
    ...(isSteady && {
      faults: [],
      lost: [],
      weather: { ...plan.weather, tail: 0, drop: 0, duplicate: 0, reorder: 0, flip: 0, held: 0 },
    }),
  }
}
