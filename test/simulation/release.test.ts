import { version } from '../../src/version.ts'
import { assert, suite } from '../support/suite.ts'
import { readMutants } from './mutants.ts'
import { readOptions } from './options.ts'
import { firstSeedOf, pathsOf, releaseRuns, soakRuns } from './release.ts'
import { simulatorOf, worldOf, worlds } from './worlds.ts'

const test = suite('the simulations of a release')
const release = releaseRuns.map(({ args }) => readOptions([...args]))
const soak = soakRuns.map(({ args }) => readOptions([...args]))
const campaigns = release.filter(({ mutants }) => !mutants)
const soakCampaigns = soak.filter(({ mutants }) => !mutants)

test('each run stops at its budget, and all together take at most 70 minutes', () => {
  for (const { name, args, minutes } of [...releaseRuns, ...soakRuns])
    assert.is(readOptions([...args]).minutes, minutes, name)
  const total = releaseRuns.reduce((sum, { minutes }) => sum + minutes, 0)
  assert.ok(total <= 70, `${total} minutes`)
})

test('a release and the soak test run every world', () => {
  // A name with a colon is a variant, which its world draws too.
  const wanted = worlds.filter((world) => !world.includes(':')).sort()
  for (const runs of [campaigns, soakCampaigns])
    assert.equal(runs.flatMap(({ world }) => world ?? []).sort(), wanted)
})

test('a release and the soak test hunt every planted bug', () => {
  for (const runs of [release, soak]) {
    const hunted = runs.filter(({ mutants }) => mutants).map(({ world }) => simulatorOf(world!))
    for (const { name, seed } of readMutants())
      assert.ok(hunted.includes(simulatorOf(worldOf(seed))), name)
  }
})

test('a release runs a world when it or its component has changed, and the soak test always', () => {
  const watched = releaseRuns.find(({ name }) => name === 'planted bugs entities')?.watches ?? []
  assert.equal(watched, pathsOf('entities'))
  for (const path of ['test/simulation/entities', 'actors/entities'])
    assert.ok(watched.includes(path), path)
  assert.not.ok(watched.includes('actors/allocator'))
  assert.ok(soakRuns.every(({ watches }) => watches === undefined))
})

test('the version decides the first seed, and a later version has later seeds', () => {
  assert.is(firstSeedOf('1.2.3'), 1_002_003_000_001)
  assert.is(firstSeedOf('1.2.3-rc.1'), firstSeedOf('1.2.3'))
  const firsts = ['0.6.0', '0.6.1', '0.6.10', '0.7.0', '0.10.0', '1.0.0'].map(firstSeedOf)
  for (const [index, first] of firsts.slice(1).entries()) assert.ok(first - firsts[index]! >= 1e6)
  for (const { from } of campaigns) assert.is(from, firstSeedOf(version))
})

test('the soak test repeats no seed of a release', () => {
  for (const { from } of soakCampaigns) assert.is(from - firstSeedOf(version), 500_000)
})

test.run()
