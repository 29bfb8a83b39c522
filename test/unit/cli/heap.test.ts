/** How far the heap of a node may grow. */
import { growthPercent } from '../../../src/host/node/heap.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('heap')

test('a small heap is left to V8', () => {
  for (const aliveMiB of [5, 20, 48]) assert.is(growthPercent(aliveMiB), 0)
})

test('a larger heap grows to 192 MiB if twice as much is alive by then', () => {
  assert.is(growthPercent(50), 92)
  assert.is(growthPercent(64), 50)
})

test('a large heap grows by 40 % at a time, which limits the number of collections', () => {
  for (const aliveMiB of [74, 100, 500, 4000]) assert.is(growthPercent(aliveMiB), 40)
})

test.run()
