/** Runs the scheduler of services and jobs in simulated clusters. */
import { testSeed } from '../../support/seed.ts'
import { assert, suite } from '../../support/suite.ts'
import { drawWorkPlan } from './plan.ts'
import { runWork } from './run.ts'

const test = suite('the scheduler in simulation')
const slow = { timeoutMs: 400_000 }

function testWork(seed: string): void {
  test(`the services and jobs of seed ${seed} break no rule`, slow, async () => {
    const { failure } = await runWork(drawWorkPlan(seed))
    assert.is(failure, undefined, `npm run simulate -- --seed work:${seed}`)
  })
}

testWork(`calm:${testSeed}`)
testWork(`keys:${testSeed}`)
test.leaveRestToRelease()
testWork(`${testSeed}.1`)

test.run()
