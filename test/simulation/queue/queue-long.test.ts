/** Runs generated workloads through the queue. */
import { testSeed } from '../../support/seed.ts'
import { assert, suite } from '../../support/suite.ts'
import { renderFailure } from '../report.ts'
import { drawQueuePlan } from './draw.ts'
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

test.run()
