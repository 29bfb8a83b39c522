/** Plants a bug that every replica of the log shows with its first promise, so no test needs luck. */
import { assert, suite } from '../support/suite.ts'
import { type HuntOptions, huntMutants } from './hunt.ts'
import { findMutant, type ListedMutant } from './mutants.ts'

const test = suite('the hunt for planted bugs')
const slow = { timeoutMs: 120_000 }
const bug = { ...findMutant('promise not durable'), seed: 'log:1' }
const harmless = { ...bug, replace: bug.find }

async function hunt(mutant: ListedMutant, options: Partial<HuntOptions> = {}) {
  const lines: string[] = []
  const print = (text: string) => lines.push(text.replace(mutant.name, '').trim())
  const all = { from: 1, seeds: 2, jobs: 1, record: false, print, ...options }
  return { code: await huntMutants([mutant], all), lines }
}

test('the hunt replays a planted bug from its seed, however little time it has', slow, async () => {
  assert.equal(await hunt(bug, { minutes: 1e-6 }), {
    code: 0,
    lines: ['seed log:1 --instant: L5', '1 of 1 bugs found, 1 by their recorded seeds'],
  })
})

test(
  'it tries other seeds after the recorded one, and finds no bug where there is none',
  slow,
  async () => {
    const { code, lines } = await hunt(harmless)
    assert.is(code, 1)
    assert.is(lines[0], 'seed log:1: does not show it')
    assert.match(lines[1]!, 'NOT found in 1 other runs')
  },
)

test('it starts no search after its time, and says how to search longer', slow, async () => {
  const { code, lines } = await hunt(harmless, { minutes: 1e-6 })
  assert.is(code, 1)
  assert.match(lines[1]!, 'NOT found in 0 other runs')
  assert.match(lines[1]!, "npm run simulate -- --mutants 'promise not durable' --record")
})

test('a search that replaces the recorded seed says how to record its own', slow, async () => {
  // The recorded run ends before the first promise.
  const endEarly = {
    file: 'test/simulation/runner.ts',
    find: 'until: order.until',
    replace: "until: order.seed === 'log:1' ? 0.001 : undefined",
  }
  const { code, lines } = await hunt({ ...bug, also: [endEarly] })
  assert.is(code, 0)
  assert.equal(lines, [
    'seed log:1: does not show it',
    'seed log:2: L5, in run 1 of a search\n  replace its recorded seed: ' +
      "npm run simulate -- --mutants 'promise not durable' --record --from 2",
    '1 of 1 bugs found, 0 by their recorded seeds',
  ])
})

test.run()
