/** Runs whole clusters on a virtual clock. A failure prints how to repeat it. */
import { testSeed } from '../support/seed.ts'
import { assert, suite } from '../support/suite.ts'
import { drawPlan, logSeed, membersSeed, preemptionSeed, smallSeed, stormSeed } from './draw.ts'
import { renderFailure } from './report.ts'
import { type Result, run } from './run.ts'
import { figuresOf, type StormFigure, stormGoals } from './storms.ts'

const test = suite('seeds')
const worlds = 6
const slow = { timeoutMs: 400_000 }

test('small worlds with many faults break no rule', slow, async () => {
  for (let index = 0; index < 3; index++) await runSeed(`${smallSeed}${testSeed}.${index}`)
})

test('a log whose news is slow and gets forgotten breaks no rule', slow, async () => {
  let losses = 0
  for (let index = 0; index < worlds; index++) {
    const { situations } = await runSeed(`${logSeed}${testSeed}.${index}`)
    losses += situations.get('a replica loses its disk after news') ?? 0
  }
  assert.ok(losses > 0)
})

test('a world with preemption breaks no rule', slow, async () => {
  await runSeed(`${preemptionSeed}${testSeed}`)
})

async function runSeed(seed: string): Promise<Result> {
  const plan = drawPlan(seed)
  const result = await run(plan)
  assert.is(result.failure, undefined, result.failure && renderFailure(plan, result))
  return result
}

test.leaveRestToRelease()

for (let index = 0; index < worlds; index++) {
  const seed = `${testSeed}.${index}`
  test(`the world of seed ${seed} breaks no rule`, slow, () => runSeed(seed))
}

test('a world whose masters are added and removed breaks no rule', slow, async () => {
  const { situations } = await runSeed(`${membersSeed}${testSeed}`)
  assert.ok(situations.has('the members of the log have changed'))
})

test('tasks are preempted until the shares have settled', slow, async () => {
  const { situations } = await runSeed(`${preemptionSeed}15`)
  assert.ok(situations.has('REASON_CONTAINER_PREEMPTED') && situations.has('shares have settled'))
})

test('ten minutes of a storm keep every promise', slow, async () => {
  const seed = `${stormSeed}${testSeed}`
  assert.is(drawPlan(seed).chaosMs, 600_000)
  const figures = figuresOf(await runSeed(seed))
  for (const name of Object.keys(stormGoals) as StormFigure[])
    assert.ok(figures[name] >= stormGoals[name], `${figures[name]} ${name} in ${seed}`)
})

test.run()
