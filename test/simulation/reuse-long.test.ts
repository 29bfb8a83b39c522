import type { Task } from '../../protocol/v1/index.ts'
import { testSeed } from '../support/seed.ts'
import { assert, suite } from '../support/suite.ts'
import { drawPlan, reuseSeed } from './draw.ts'
import { renderFailure } from './report.ts'
import { run } from './run.ts'
import { StagingHistory } from './staging-rules.ts'

const test = suite('simulation: task ids that are used again')

test('a task that stays staging breaks a rule, and a break starts its time anew', () => {
  const task = { task_id: { value: 'web' }, agent_id: { value: 'a1' } } as Task
  const history = new StagingHistory()
  history.look([task], 0)
  history.look([], 100_000)
  history.look([task], 110_000)
  history.look([task], 200_000)
  assert.throws(() => history.look([task], 240_000), /web stays staging on a1/)
})

test.leaveRestToRelease()

test('frameworks launch under the id of a task whose end they have just acknowledged', {
  timeoutMs: 240_000,
}, async () => {
  let reused = 0
  for (let seed = testSeed; reused === 0 && seed < testSeed + 10; seed++) {
    const plan = drawPlan(`${reuseSeed}${seed}`)
    const result = await run(plan)
    assert.is(result.failure, undefined, result.failure && renderFailure(plan, result))
    reused = result.situations.get('a task runs under a former id') ?? 0
  }
  assert.ok(reused > 0)
})

test.run()
