/**
 * An entity does what `createActor` does with the same machine. To try other machines, name their seeds:
 *
 *     MESETA_TEST_SEEDS=1-5000 node --import tsx test/actors/entities-xstate.test.ts
 */
import * as own from 'xstate'
import * as newest from 'xstate-newest'
import * as oldest from 'xstate-oldest'
import { assert, suite } from '../support/suite.ts'
import { compare } from './xstate/compare.ts'

const test = suite('entities and XState')

const MACHINES_PER_WORLD = 50
const chosen = process.env.MESETA_TEST_SEEDS?.split('-').map(Number)
const { warn } = console

// XState warns of each event to an actor that has stopped.
test.before(() => (console.warn = () => {}))
test.after(() => (console.warn = warn))

for (const [name, x, fault, usual] of [
  ['XState', own, 'nothing', [1, 40]],
  ['XState', own, 'a crash', [41, 90]],
  ['XState', own, 'an eviction', [91, 130]],
  ['XState', own, 'a new version', [131, 150]],
  ['the oldest XState', oldest, 'a crash', [151, 180]],
  ['the newest XState', newest, 'an eviction', [181, 200]],
]) {
  const [from, to = from] = chosen ?? usual
  for (let first = from; first <= to; first += MACHINES_PER_WORLD) {
    const length = Math.min(MACHINES_PER_WORLD, to - first + 1)
    const seeds = Array.from({ length }, (_, index) => first + index)
    test(`machines ${first} to ${seeds.at(-1)} agree with ${name}, with ${fault} after each step`, async () => {
      const { differences, checks } = await compare(x, seeds, fault)
      assert.equal(differences, [])
      assert.ok(checks >= 5 * length, 'most machines take all steps')
    })
  }
}

test.run()
