import { isOlder, isTooOld, oldestNeighbour, version } from '../../src/version.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('comparing releases')

test('releases are ordered by their numbers', () => {
  const ordered = ['0.9.0', '0.9.1', '0.10.0', '1.0.0']
  for (const [at, release] of ordered.entries())
    assert.equal(
      ordered.filter((each) => isOlder(each, release)),
      ordered.slice(0, at),
    )
})

test('a node that tells no release is too old, and a simulated one is not', () => {
  assert.equal([undefined, '0.5.0'].map(isTooOld), [true, true])
  assert.equal([oldestNeighbour, version, 'simulated'].map(isTooOld), [false, false, false])
})

test.run()
