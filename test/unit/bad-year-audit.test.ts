import { longestGap, violationsIn } from '../bad-year/audit.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('the audit of a bad year')

test('only an acknowledged write must be stored', () => {
  const violations = violationsIn({ acknowledged: [1, 2, 4], stored: [1, 3, 4], starts: [] })
  assert.equal(violations, ['the acknowledged write 2 is lost'])
})

test('a run starts twice if its number or its due time repeats', () => {
  const starts = [
    { run: '1', due: '12:00' },
    { run: '1', due: '12:01' },
    { run: '2', due: '12:01' },
  ]
  assert.equal(violationsIn({ acknowledged: [], stored: [], starts }), [
    'run 1 started twice',
    'the run due at 12:01 started twice',
  ])
})

test('an outage belongs to the period in which it ends', () => {
  const successes = [0, 1, 9, 10, 13]
  assert.equal([longestGap(successes, 5, 9), longestGap(successes, 9, 20)], [8, 3])
})

test.run()
