/** Breaks an assertion while a world runs, and hides the error as a supervisor would. */
import { invariant } from '../../src/base/invariant.ts'
import { assert, suite } from '../support/suite.ts'
import { drawPlan } from './draw.ts'
import { drawPlan as drawEntitiesPlan } from './entities/plan.ts'
import { runEntities } from './entities/run.ts'
import type { Outcome } from './outcome.ts'
import { run } from './run.ts'
import { drawDataPlan } from './workloads/data-plan.ts'
import { runData } from './workloads/data-run.ts'
import { drawWorkPlan } from './workloads/plan.ts'
import { runWork } from './workloads/run.ts'

const test = suite('assertions in a simulation')
const slow = { timeoutMs: 120_000 }

/** A world calls this for each line of its trace. */
function print(): void {
  assert.throws(() => invariant(false, 'all is well'), /broken invariant: all is well/)
}

const worlds: Record<string, () => Promise<Outcome>> = {
  small: () => run(drawPlan('small:1'), { print }),
  work: () => runWork(drawWorkPlan('1'), { print }),
  data: () => runData(drawDataPlan('1'), { print }),
}

for (const [name, simulate] of Object.entries(worlds)) {
  test(`a broken assertion ends a run of the world ${name}`, slow, async () => {
    const { failure } = await simulate()
    assert.is(failure?.rule, 'assertion')
    assert.match(failure!.reason, 'all is well')
  })
}

test('a broken assertion ends a run of entities at once', slow, async () => {
  const { findings, simulatedMs } = await runEntities(drawEntitiesPlan('1'), print)
  assert.is(findings[0]?.[0], 'assertion')
  assert.ok(simulatedMs < 5000, `${simulatedMs} ms`)
})

test.run()
