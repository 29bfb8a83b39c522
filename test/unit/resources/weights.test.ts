import { parseWeights } from '../../../src/resources/weights.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('weights')

const read = (...texts: string[]) => {
  const parsed = parseWeights(texts)
  return parsed.ok ? Object.fromEntries(parsed.value) : parsed.error
}

test('a weight is a role and a number above 0', () => {
  assert.equal(read('eng=0.5', 'ops=1e2', 'web=2.'), { eng: 0.5, ops: 100, web: 2 })
  assert.equal(read('eng/a=2', 'ops=.5'), { 'eng/a': 2, ops: 0.5 })
  for (const text of ['eng', 'eng=', '=2', 'eng=0', 'eng=-1', 'eng=Infinity', 'eng=two']) {
    assert.match(read(text), `'${text}' must be ROLE=WEIGHT`)
  }
})

test('a text may hold several weights', () => {
  assert.equal(read('eng=2,ops=3'), { eng: 2, ops: 3 })
  assert.equal(read('eng=2, ops=3,', 'web = 1'), { eng: 2, ops: 3, web: 1 })
  assert.equal(read('a,b=2'), { 'a,b': 2 }, 'this is the name of a role')
  assert.match(read('eng=2,5'), "'5' must be ROLE=WEIGHT")
  assert.match(read('eng=2,ops'), "'ops' must be ROLE=WEIGHT")
  assert.equal(read('eng=2', 'eng=3'), { eng: 3 }, 'the last one wins')
})

test.run()
