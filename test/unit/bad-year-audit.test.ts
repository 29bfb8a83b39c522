import { hiddenOutagesIn, longestGap, violationsIn, wrongStatusIn } from '../bad-year/audit.ts'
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

test('a run that left no trace on a disk still starts twice if it calls in twice', () => {
  const start = { run: '1', due: '12:00' }
  const records = { acknowledged: [], stored: [], starts: [start] }
  assert.equal(violationsIn({ ...records, calls: [start] }), [])
  assert.is(violationsIn({ ...records, calls: [start, start] })[0], 'run 1 started twice')
})

test('the status may be wrong for a while after the truth changes, or after its last right answer', () => {
  const wrongIn = (since, answers) => {
    const sample = ([at, isRight]) => ({
      event: 'cut',
      since,
      at: at * 1000,
      isRight,
      said: 'healthy',
    })
    return wrongStatusIn(answers.map(sample), 30_000)
  }
  const right = (at) => [at, true]
  const wrong = (at) => [at, false]
  assert.equal(wrongIn(100_000, [wrong(129), right(135), wrong(160)]), [])
  assert.equal(wrongIn(100_000, [wrong(131), wrong(140)]), [
    'cut: the status was wrong for 40 s, and said: healthy',
  ])
  assert.is(wrongIn(0, [right(5), wrong(36)]).length, 1)
})

test('the status must not be healthy when the site or the database has been down for too long', () => {
  const successes = { web: [0, 200_000], database: [0, 50_000, 100_000], job: [] }
  const hiddenAt = (...answers) =>
    hiddenOutagesIn(
      answers.map(([at, healthy]) => ({ event: 'hang', at: at * 1000, healthy, said: '' })),
      successes,
      60_000,
    )
  assert.equal(hiddenAt([60, true], [70, false]), [])
  assert.equal(hiddenAt([70, true], [80, true]), [
    'hang: the status was healthy when the web client had failed for 80 s',
  ])
})

test.run()
