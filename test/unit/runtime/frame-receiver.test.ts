import { systemClock } from '../../../src/adapters/index.ts'
import type { Delivery } from '../../../src/runtime/ports.ts'
import { FrameReceiver } from '../../../src/runtime/remote/frame-receiver.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('frame receiver')

const frame = (name: string, bytes = 1): Delivery => ({
  subject: name,
  data: new Uint8Array(bytes),
  noResponders: false,
})

/** A receiver that takes `frameMs` for each frame, and the frames that it decoded. */
function receiverOf(frameMs: number) {
  let nowMs = 0
  const decoded: string[] = []
  const scheduled = { count: 0 }
  const receiver = new FrameReceiver({
    clock: { ...systemClock, monotonic: () => nowMs },
    bytesMax: 64 * 2 ** 20,
    decode({ subject }) {
      nowMs += frameMs
      decoded.push(subject)
    },
    schedule() {
      scheduled.count++
    },
  })
  return { receiver, decoded, scheduled }
}

test('messages that decode quickly are decoded at once', () => {
  const { receiver, decoded, scheduled } = receiverOf(0)
  for (let n = 0; n < 1000; n++) receiver.receive(frame(`f${n}`))
  assert.is(decoded.length, 1000)
  assert.is(receiver.isBehind, false)
  assert.is(scheduled.count, 0)
})

test('after some milliseconds the rest waits for the next rounds, in order', () => {
  const { receiver, decoded, scheduled } = receiverOf(0.5)
  const names = Array.from({ length: 10 }, (_, n) => `f${n}`)
  for (const name of names) receiver.receive(frame(name))
  assert.equal(decoded, names.slice(0, 4))
  assert.ok(receiver.isBehind && scheduled.count > 0)
  assert.is(receiver.round(), true)
  assert.equal(decoded, names.slice(0, 8))
  // It stands behind those that wait.
  receiver.receive(frame('late'))
  assert.is(receiver.round(), false)
  assert.equal(decoded, [...names, 'late'])
  assert.is(receiver.isBehind, false)
})

test('the queue is bounded, and nothing is decoded after the end', () => {
  const { receiver, decoded } = receiverOf(10)
  receiver.receive(frame('first'))
  for (let n = 0; n < 5; n++) receiver.receive(frame(`f${n}`, 16 * 1024 * 1024))
  assert.equal(decoded, ['first', 'f0'])
  receiver.close()
  assert.is(receiver.round(), false)
  assert.equal(decoded, ['first', 'f0'])
})

test.run()
