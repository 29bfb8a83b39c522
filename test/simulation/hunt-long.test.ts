/** Plants a bug that every replica of the log shows with its first promise, so no test needs luck. */
import { assert, suite } from '../support/suite.ts'
import { hunt } from './hunt.ts'
import { findMutant } from './mutants.ts'

const test = suite('the hunt for planted bugs')
const slow = { timeoutMs: 120_000 }
const bug = { ...findMutant('promise not durable'), seed: 'log:1' }

test('the hunt finds a planted bug', slow, async () => {
  assert.equal(await hunt(bug, { from: 1, seeds: 1 }), {
    order: { seed: 'log:1' },
    rule: 'L5',
    runs: 1,
  })
})

test(
  'it tries other seeds after the recorded one, and finds no bug where there is none',
  slow,
  async () => {
    const error = await hunt({ ...bug, replace: bug.find }, { from: 1, seeds: 2 }).catch(String)
    assert.match(error, 'none of 2 runs fails only with it')
  },
)

test.run()
