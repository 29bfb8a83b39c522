/**
 * Runs fresh seeds of the whole cluster on a virtual clock. They depend on the date, so that each
 * day explores something new. A failure prints how to repeat it.
 */
import { assert, suite } from '../support/suite.ts'
import { drawPlan, stormSeed } from './draw.ts'
import { renderFailure } from './report.ts'
import { type Result, run } from './run.ts'
import { figuresOf, type StormFigure, stormGoals } from './storms.ts'

const test = suite('fresh seeds')
/** Number of seeds, the maximum cpu time, ms, and the maximum real time on a busy machine. */
const freshMax = 9
const budgetMs = 40_000
const wallMs = 400_000
const day = new Date().toISOString().slice(0, 10)

test('fresh seeds break no rule', { timeoutMs: 2 * wallMs }, async () => {
  const started = process.cpuUsage()
  const deadline = performance.now() + wallMs
  const inTime = () => cpuMsSince(started) < budgetMs && performance.now() < deadline
  let runs = 0
  while (runs < freshMax && inTime()) await runSeed(`${day}.${runs++}`)
  process.stdout.write(`${runs} fresh seeds: ${day}.0 to ${day}.${runs - 1}\n`)
  assert.ok(runs > 0)
})

test('ten minutes of a storm keep every promise', { timeoutMs: wallMs }, async () => {
  const seed = `${stormSeed}${day}`
  assert.is(drawPlan(seed).chaosMs, 600_000)
  const figures = figuresOf(await runSeed(seed))
  for (const name of Object.keys(stormGoals) as StormFigure[])
    assert.ok(figures[name] >= stormGoals[name], `${figures[name]} ${name} in ${seed}`)
})

async function runSeed(seed: string): Promise<Result> {
  const plan = drawPlan(seed)
  const result = await run(plan)
  assert.is(result.failure, undefined, result.failure && renderFailure(plan, result))
  return result
}

function cpuMsSince(started: NodeJS.CpuUsage): number {
  const { user, system } = process.cpuUsage(started)
  return (user + system) / 1000
}

test.run()
