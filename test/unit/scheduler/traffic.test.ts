import { weightsOf } from '../../../actors/scheduler/services/traffic/traffic.ts'
import { fc } from '../../support/property.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('shares of traffic')

const instances = (counts: Readonly<Record<number, number>>) =>
  Object.entries(counts).flatMap(([version, count]) =>
    Array.from({ length: count }, () => ({ version: Number(version) })),
  )

test('without shares each instance gets the same', () => {
  assert.equal(
    [...weightsOf(instances({ 1: 3, 2: 1 }), {})],
    [
      [1, 25],
      [2, 25],
    ],
  )
})

test('a version with a share has it, however many instances it has', () => {
  assert.equal(
    [...weightsOf(instances({ 1: 5, 2: 1 }), { 2: 5 })],
    [
      [1, 19],
      [2, 5],
    ],
  )
  assert.equal(
    [...weightsOf(instances({ 1: 2, 2: 2 }), { 1: 90, 2: 10 })],
    [
      [1, 45],
      [2, 5],
    ],
  )
  assert.equal(
    [...weightsOf(instances({ 1: 2, 2: 1 }), { 2: 0 })],
    [
      [1, 50],
      [2, 0],
    ],
  )
})

test('the shares add up to 100 % as long as there are instances', async () => {
  const counts = fc.dictionary(fc.constantFrom('1', '2', '3'), fc.integer({ min: 1, max: 9 }))
  const shares = fc.dictionary(fc.constantFrom('1', '2', '3'), fc.integer({ min: 0, max: 33 }))
  await fc.assert(
    fc.property(counts, shares, (present, given) => {
      const all = instances(present)
      const weights = weightsOf(all, given)
      const sum = all.reduce((total, { version }) => total + (weights.get(version) ?? 0), 0)
      assert.ok(all.length === 0 || Math.abs(sum - 100) < 0.1, `${sum}`)
    }),
  )
})

test.run()
