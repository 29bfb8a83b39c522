/**
 * Plans that once found a bug no longer violate a rule, and do so again with that bug planted.
 */
import { assert, suite } from '../support/suite.ts'
import { huntPlan, huntSeeds } from './hunt.ts'
import { keptPlans, readPlan } from './kept-plans.ts'
import { readFindings, readMutants } from './mutants.ts'
import { renderFailure } from './report.ts'
import { run } from './run.ts'

const test = suite('kept plans')

for (const name of keptPlans()) {
  test(`the kept plan ${name} breaks no rule`, async () => {
    const plan = readPlan(name)
    const result = await run(plan)
    assert.is(result.failure, undefined, result.failure && renderFailure(plan, result))
  })
}

const findings = readFindings()
for (const mutant of readMutants()) {
  const { name, plan } = mutant
  if (plan === undefined) continue
  test(`the kept plan ${plan} shows its planted bug`, { timeoutMs: 240_000 }, async () => {
    const seen = await huntPlan(mutant, plan)
    const rule = typeof seen === 'object' ? seen.rule : seen
    const replay = `npm run simulate -- --mutants '${name}'`
    assert.is(rule, findings[name]?.rule, `it breaks ${rule ?? 'no rule'}: ${replay}`)
  })
}

test('the hunt finds a planted bug, and none where there is none', {
  timeoutMs: 120_000,
}, async () => {
  const bug = readMutants().find(({ name }) => name === 'quorum off by one')
  assert.ok(bug)
  // Its cluster is small, so that it takes a few seconds.
  const found = await huntSeeds(bug, { from: 193, seeds: 20 })
  assert.ok(typeof found === 'object', String(found))
  const none = await huntSeeds({ ...bug, replace: bug.find }, { from: found.seed, seeds: 1 })
  assert.is(none, 'in 1 seeds')
})

test.run()
