/** Runs generated workloads through the queue. */
import { testSeed } from '../../support/seed.ts'
import { assert, suite } from '../../support/suite.ts'
import { renderFailure } from '../report.ts'
import { drawQueuePlan } from './draw.ts'
import { endlessS, type QueuePlan, type Work } from './plan.ts'
import { runQueue } from './run.ts'

const test = suite('the queue in simulation')
const slow = { timeoutMs: 120_000 }

const seeds = Array.from({ length: 6 }, (_, index) => `queue:${testSeed + index}`)

for (const seed of seeds) {
  test(`the work of the world ${seed} starts as the rules say`, slow, async () => {
    const outcome = await runQueue(drawQueuePlan(seed))
    assert.is(outcome.failure, undefined, outcome.failure && renderFailure({ seed }, outcome))
  })
}

test('with preemption by shares, a service gets a host that arrays keep full', slow, async () => {
  const common = { owner: 'ann', class: 'normal', size: { cpus: 1, mem: 64, gpus: 0 } } as const
  const array = { ...common, role: 'shop', count: 50, atS: 0 }
  const service = { ...common, role: 'lab', count: 1, atS: 20, runS: endlessS }
  const work: Work[] = [
    { ...array, name: 'jobs', kind: 'job', runS: 12 },
    { ...array, name: 'tasks', kind: 'framework', runS: 16 },
    { ...service, name: 'web', kind: 'service', size: { ...common.size, cpus: 4 } },
  ]
  const plan: QueuePlan = {
    timing: testSeed,
    hosts: [{ name: 'a1', size: { cpus: 4, mem: 4096, gpus: 0 }, model: 'new' }],
    roles: ['lab', 'shop'].map((name) => ({ name, weight: 1, guarantee: {}, limit: {} })),
    work,
    preemption: 'shares',
    isWatched: true,
    endS: 150,
  }
  const { failure, lines } = await runQueue(plan)
  assert.is(failure, undefined, [...lines, failure?.reason].join('\n'))
})

test.run()
