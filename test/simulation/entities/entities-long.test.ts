/** Runs entities in simulated clusters. */
import { testSeed } from '../../support/seed.ts'
import { assert, suite } from '../../support/suite.ts'
import { drawPlan } from './plan.ts'
import { runEntities } from './run.ts'

const test = suite('entities in simulation')
const slow = { timeoutMs: 400_000 }

for (const seed of ['revert', 'full', 'split', 'large', 'overflow', 'unhealthy', 'jobs'].map(
  (kind) => `${kind}:${testSeed}`,
)) {
  test(`the entities of seed ${seed} break no rule`, slow, async () => {
    const { findings, answered } = await runEntities(drawPlan(seed))
    const repeat = `npm run simulate -- --seed entities:${seed} --trace`
    assert.is(findings.length, 0, [...findings.slice(0, 5), repeat].join('\n'))
    assert.ok(answered > 50)
  })
}

test.run()
