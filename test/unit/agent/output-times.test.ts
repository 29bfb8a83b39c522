import {
  type OutputTimes,
  offsetSince,
  recordLength,
} from '../../../actors/agent/operator/output-times.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('agent: when outputs were written')
const file = (size: number, mtimeMs: number) => ({ kind: 'file', size, mtimeMs }) as const

test('output since a given time begins at the last length sampled before it', () => {
  const times: OutputTimes = new Map()
  recordLength(times, 'p', file(100, 5_000), 10_000)
  recordLength(times, 'p', file(100, 5_000), 20_000)
  recordLength(times, 'p', file(300, 28_000), 30_000)
  const now = file(450, 39_000)
  for (const [sinceMs, offset] of [
    [4_000, 0],
    // It had this length at its last change, before the agent looked.
    [5_000, 100],
    [29_000, 100],
    [30_000, 300],
    [39_000, 300],
    [39_001, 450],
  ] as const) {
    assert.is(offsetSince(times, 'p', now, sinceMs), offset, `since ${sinceMs}`)
  }
  assert.is(offsetSince(times, 'other', now, 30_000), 0, 'nothing was noted')
  assert.is(offsetSince(times, 'p', file(20, 39_000), 30_000), 0, 'it was cut short')
})

test('samples of a file are bounded, and older ones are further apart', () => {
  const times: OutputTimes = new Map()
  for (let i = 1; i <= 10_000; i++) recordLength(times, 'p', file(i, i), i)
  const notes = times.get('p') ?? []
  assert.ok(notes.length <= 200)
  assert.ok(offsetSince(times, 'p', file(10_000, 10_000), 9_999) >= 9_900)
  assert.ok(offsetSince(times, 'p', file(10_000, 10_000), 5_000) <= 5_000)
})

test.run()
