/** Runs operators' plans for data, and shows that each rule fails without a guard of the scheduler. */
import { RestoredVolumes } from '../../../actors/scheduler/adoption/volumes.ts'
import { ServiceWorkload } from '../../../actors/scheduler/services/workload.ts'
import { testSeed } from '../../support/seed.ts'
import { assert, suite } from '../../support/suite.ts'
import { drawHealthyIoMs } from '../io-time.ts'
import { type DataAction, type Dataset, drawDataPlan } from './data-plan.ts'
import { runData } from './data-run.ts'

const test = suite('data in simulation')
const slow = { timeoutMs: 200_000 }

const steps = (data: Dataset, ...types: Array<DataAction['type']>): DataAction[] =>
  types.map((type) => ({ type, data, pauseMs: 15_000 }))

test('named storage and the volume of an instance are moved, saved and loaded', slow, async () => {
  for (const data of ['v', 'own'] as const) {
    const { failure, done } = await runData(steps(data, 'start', 'move', 'save', 'restart', 'load'))
    assert.equal([failure, [...done]], [undefined, ['start', 'move', 'save', 'restart', 'load']])
  }
})

test('a service from a backup does not start beside its renamed successor', slow, async () => {
  for (const data of ['v', 'path'] as const)
    assert.is(
      (await runData(steps(data, 'start', 'back up', 'rename', 'restore'))).failure,
      undefined,
    )
})

test('agents that return one after another bring no older release back', slow, async () => {
  const updated = (['v', 'own', 'path'] as const).flatMap((data) => steps(data, 'update'))
  const late = [
    { agent: 'a2', afterMs: 25_000, reboots: false },
    { agent: 'a1', afterMs: 25_000, reboots: true },
  ]
  const restore: DataAction = { type: 'restore', data: 'v', pauseMs: 0, late }
  const plan = [...updated, ...steps('v', 'back up'), ...updated, restore]
  assert.is((await runData(plan)).failure, undefined)
})

const swapAtOnce: DataAction = { type: 'swap', data: 'v', pauseMs: 0 }

const guards = [
  {
    rule: /^D1: \S+ writes to [vw] beside/,
    name: 'the claims of outgoing instances',
    plan: [...steps('v', 'start'), swapAtOnce, ...steps('v', 'start')],
    owner: ServiceWorkload.prototype,
    without: { rollout: undefined },
  },
  {
    rule: /^D2: \S+ starts on an empty copy of v/,
    name: 'the doubts after a restore',
    plan: steps('v', 'back up', 'start', 'stop', 'restore', 'start'),
    owner: RestoredVolumes.prototype,
    without: { claimsOn: () => [] },
  },
]

test.leaveRestToRelease()

test(
  'the current document updates a service that was created anew since the backup',
  slow,
  async () => {
    const recreate: DataAction = { type: 'recreate', data: 'v', pauseMs: 0 }
    const plan = [...steps('v', 'start', 'back up'), recreate, ...steps('v', 'restore')]
    assert.is((await runData(plan)).failure, undefined)
  },
)

for (const seed of [`${testSeed}.1`, `${testSeed}.2`]) {
  test(`the data of seed ${seed} breaks no rule`, slow, async () => {
    const { failure } = await runData(drawDataPlan(seed), {}, drawHealthyIoMs(seed))
    assert.is(failure, undefined, `npm run simulate -- --seed data:${seed}`)
  })
}

for (const { rule, name, plan, owner, without } of guards) {
  test(`a rule is broken without ${name}, and only then`, slow, async () => {
    assert.is((await runData(plan)).failure, undefined)
    const guard = Object.fromEntries(Object.keys(without).map((key) => [key, owner[key]]))
    Object.assign(owner, without)
    const { failure } = await runData(plan).finally(() => Object.assign(owner, guard))
    assert.match(`${failure?.rule}: ${failure?.reason}`, rule)
  })
}

test.run()
