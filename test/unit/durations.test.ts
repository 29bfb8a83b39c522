import { Durations } from '../../src/base/metrics/percentiles.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('durations')

test('a slow measurement leaves the percentiles after five minutes, but stays counted', () => {
  let nowMs = 0
  const durations = new Durations(() => nowMs)
  durations.add(900)
  nowMs = 240_000
  durations.add(3)
  assert.is(durations.gauges('write')['write/p99'], 900)
  nowMs = 300_000
  assert.is(durations.gauges('write')['write/p99'], 3)
  nowMs = 600_000
  const { 'write/p99': p99, 'write/count': count, 'write/sum': sum } = durations.gauges('write')
  assert.equal([p99, count, sum], [0, 2, 903])
})

test.run()
