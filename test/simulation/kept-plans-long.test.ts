/** Plans that once found a bug break no rule. `npm run simulate -- --mutants` plants their bugs again. */
import { assert, suite } from '../support/suite.ts'
import { keptPlans, readPlan } from './kept-plans.ts'
import { renderFailure } from './report.ts'
import { run } from './run.ts'

const test = suite('kept plans')

for (const name of keptPlans()) {
  test(`the kept plan ${name} breaks no rule`, async () => {
    const plan = readPlan(name)
    const result = await run(plan)
    const replay = { seed: plan.seed, plan: name }
    assert.is(result.failure, undefined, result.failure && renderFailure(replay, result))
  })
}

test.run()
