import { RunQueue } from '../../../src/runtime/actor/run-queue.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('run queue')

/** How many messages each slice serves of one actor, whose messages take these milliseconds. */
function slicesOf(durations) {
  const waiting = [...durations]
  const deferred = []
  const slices = []
  let now = 0
  let served = 0
  const queue = new RunQueue({
    clock: { monotonic: () => now, defer: (run) => deferred.push(run) },
    serve(_cell, messages) {
      const taken = waiting.splice(0, messages)
      for (const ms of taken) now += ms
      served += taken.length
      return taken.length
    },
    afterSlice() {
      slices.push(served)
      served = 0
      return false
    },
  })
  queue.wake({ mailbox: { has: () => waiting.length > 0 }, meter: { add() {} } }, false)
  while (deferred.length > 0) deferred.shift()()
  return slices
}

test('short messages share a slice, so that their answers are sent together', () => {
  assert.equal(slicesOf(Array(1000).fill(0.001)), [1000])
})

test('the answer to a long message does not wait for the next one', () => {
  assert.equal(slicesOf([0.75, 0.75, 0.75, 3, 0.001, 0.001]), [1, 1, 1, 1, 2])
})

test('a slice ends after about two milliseconds', () => {
  assert.equal(slicesOf(Array(18).fill(0.375)), [6, 6, 6])
})

test.run()
