/** When failed health checks are told, and when they end a task. */
import { applyCheckResult, type Health } from '../../../actors/executor/health.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('health')
const rules = { grace_period_seconds: 10, consecutive_failures: 2 }
const fresh = (): Health => ({ sinceMs: 1000, healthy: undefined, failures: 0 })

test('failures within the grace period count only after a success', () => {
  const health = fresh()
  assert.equal(applyCheckResult(health, false, 11_000, rules), { tell: false, kill: false })
  assert.is(health.healthy, undefined)
  assert.equal(applyCheckResult(health, true, 2000, rules), { tell: true, kill: false })
  assert.equal(applyCheckResult(health, false, 3000, rules), { tell: true, kill: false })
  assert.is(health.healthy, false)
})

test('each counted failure is reported, the last one kills, and a success resets the count', () => {
  const health = fresh()
  assert.equal(applyCheckResult(health, false, 11_001, rules), { tell: true, kill: false })
  assert.equal(applyCheckResult(health, true, 12_000, rules), { tell: true, kill: false })
  assert.equal(applyCheckResult(health, true, 13_000, rules), { tell: false, kill: false })
  assert.equal(applyCheckResult(health, false, 14_000, rules), { tell: true, kill: false })
  assert.equal(applyCheckResult(health, false, 15_000, rules), { tell: true, kill: true })
})

test('the defaults are those of Mesos: 10 s of grace and 3 failures', () => {
  const health = fresh()
  assert.not(applyCheckResult(health, false, 11_000, {}).tell)
  const verdicts = [1, 2, 3].map((n) => applyCheckResult(health, false, 11_000 + n, {}).kill)
  assert.equal(verdicts, [false, false, true])
})

test.run()
