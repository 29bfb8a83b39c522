/** The planted bugs still fit the product. `npm run simulate -- --mutants` looks for them. */
import { assert, suite } from '../support/suite.ts'
import { keptPlans } from './kept-plans.ts'
import { plant, readMutants } from './mutants.ts'
import { worldOf, worlds } from './worlds.ts'

const test = suite('planted bugs')
const mutants = readMutants()

test('every planted bug has its text in the product, once', () => {
  const problems = mutants.flatMap((mutant) => {
    try {
      plant(mutant)
      return []
    } catch (error) {
      return (error as Error).message
    }
  })
  assert.is(problems.length, 0, problems.join('\n'))
})

test('a bug whose text is gone is refused', () => {
  assert.throws(() => plant({ ...mutants[0]!, find: 'no such text' }), /has its text 0 times/)
})

test('every planted bug has a name of its own, and a world', () => {
  assert.is(new Set(mutants.map(({ name }) => name)).size, mutants.length)
  for (const { name, seed } of mutants) assert.ok(worlds.includes(worldOf(seed)), name)
})

test('every kept plan belongs to a planted bug', () => {
  assert.equal(mutants.flatMap(({ plan }) => plan ?? []).sort(), keptPlans())
})

test.run()
