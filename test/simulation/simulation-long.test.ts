/**
 * Whole clusters on a virtual clock: tests of the simulator itself. The long tests next to this
 * file check the product.
 */
import { assert, suite } from '../support/suite.ts'
import { drawPlan } from './draw.ts'
import type { Plan } from './plan.ts'
import { run } from './run.ts'
import { withRunner, withSimulator } from './runners.ts'
import { shrink } from './shrink.ts'

const test = suite('simulation')

test('a seed gives the same hash in another process', { timeoutMs: 120_000 }, async () => {
  const seed = 'small:twice'
  const { hash, events } = await run(drawPlan(seed))
  const other = await withSimulator('small', undefined, (program) =>
    withRunner(program, undefined, (ask) => ask({ seed })),
  )
  assert.is(other.outcome.hash, hash)
  assert.ok(events > 500, `${events} events`)
  assert.is.not((await run(drawPlan('small:thrice'))).hash, hash)
})

test('a failing plan is reduced to what it takes to fail', async () => {
  const plan = drawPlan('8')
  const [first, ...others] = plan.faults
  const last = others.at(-1)
  const failure = { rule: 'T1', reason: 'two faults together', atMs: 0, phase: 'chaos' }
  const perform = async ({ faults }: Plan) => {
    const both = [first, last].every((fault) => faults.some(({ at }) => at === fault?.at))
    return { failure: both ? failure : undefined }
  }
  const small = await shrink(plan, failure, 10_000, perform)
  assert.equal(small.plan.faults, [first, last])
  assert.is(small.plan.masters.length, 1)
  assert.equal(
    small.plan.agents.map(({ offsetMs, speed }) => [offsetMs, speed]),
    [[0, 1]],
  )
  assert.equal(
    small.plan.frameworks.map(({ tasks }) => tasks),
    [0],
  )
  assert.is(small.plan.weather.drop, 0)
})

test('only the part of a failing plan before the failure is kept', async () => {
  const plan = drawPlan('8')
  const end = plan.faults.at(1)?.at ?? 0
  const failure = { rule: 'T1', reason: 'it is late', atMs: end, phase: 'chaos' }
  const seen: Plan[] = []
  await shrink(plan, failure, 10_000, async (smaller) => {
    seen.push(smaller)
    return { failure: smaller.faults.length > 1 ? failure : undefined }
  })
  assert.ok(plan.faults.length > 2)
  assert.is(seen[0]?.faults.length, 2)
  assert.ok(seen.every(({ chaosMs }) => chaosMs === end))
})

test('a plan that fails after the chaos keeps as much as it takes', async () => {
  const plan = drawPlan('8')
  const failure = { rule: 'L', reason: 'it needs ten seconds', atMs: 200_000, phase: 'heal' }
  const small = await shrink(plan, failure, 10_000, async ({ chaosMs }) => ({
    failure: chaosMs >= 10_000 ? failure : undefined,
  }))
  assert.ok(plan.chaosMs > 30_000)
  assert.ok(small.plan.chaosMs >= 10_000 && small.plan.chaosMs < 15_000)
})

test.run()
