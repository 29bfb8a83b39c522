import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { findTests, project, type SuiteName, selectTests } from '../runner/selection.ts'
import { budgetSeconds, filesOfTier, readEssentials, type Tier } from '../runner/tiers.ts'
import { costOf, readTimes } from '../runner/times.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('tiers of tests')
const essentials = readEssentials(join(project, 'test', 'tiers.txt'))
const filesOf = (name: SuiteName) => selectTests('test', { suite: name, patterns: [], added: [] })

/** @param shares the CPU time of each file, as a part of the quick tier's budget */
function choose(tier: Tier, shares: Record<string, number>, essential: string[] = []): string[] {
  const times = new Map(
    Object.entries(shares).map(([file, share]) => [
      file,
      { wallMs: 0, cpuMs: share * budgetSeconds.quick * 1000 },
    ]),
  )
  const listed = essential.map((file) => ({ tier: 'quick', file, covers: [] }))
  return [...filesOfTier(tier, Object.keys(shares), listed, times)].sort()
}

test('a tier takes the cheapest files that fit, so a new file displaces the most expensive', () => {
  assert.equal(choose('quick', { a: 0.5, b: 0.3, c: 0.6 }), ['a', 'b'])
  assert.equal(choose('quick', { a: 0.5, b: 0.3, c: 0.6, added: 0.3 }), ['added', 'b'])
})

test('an essential file comes first, and counts against the budget', () => {
  assert.equal(choose('quick', { a: 0.5, b: 0.3, c: 0.6 }, ['c']), ['b', 'c'])
})

test('a long file runs only if it is essential, and then also in the default tier', () => {
  const shares = { 'a-long.test.ts': 0, 'b-long.test.ts': 0, c: 1.1 }
  assert.equal(choose('default', shares, ['b-long.test.ts']), ['b-long.test.ts', 'c'])
})

test('every essential file exists, and names a tier', () => {
  const files = findTests('test')
  const wrong = essentials.filter(
    ({ tier, file }) => !(tier in budgetSeconds && files.includes(file)),
  )
  assert.equal(wrong, [], 'Correct test/tiers.txt.')
})

test('the quick tier has a file for each component, except those of benchmarks', () => {
  const covered = essentials.flatMap(({ tier, covers }) => (tier === 'quick' ? covers : []))
  const missing = readdirSync(join(project, 'actors'), { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => name)
    .filter((name) => ![...covered, 'bench-entities', 'simulated-agents'].includes(name))
  assert.equal(missing, [], 'Add a file to test/tiers.txt.')
})

test('the essential files leave each tier within its budget', () => {
  const times = readTimes(join(project, 'test', 'times.txt'))
  for (const tier of ['quick', 'default'] as const) {
    const ms = filesOf(tier).reduce((sum, file) => sum + costOf(file, times).cpuMs, 0)
    assert.ok(ms <= budgetSeconds[tier] * 1000, `${tier}: ${ms} ms`)
  }
})

test('CI runs all that npm test runs, and --long runs the rest', () => {
  const inCi = filesOf('ci')
  const usual = filesOf('default')
  assert.equal(
    usual.filter((file) => !inCi.includes(file)),
    [],
  )
  assert.equal([...usual, ...filesOf('long')].sort(), filesOf('all'))
})

test.run()
