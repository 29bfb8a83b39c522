/** The monotonic time of a machine that is suspended, or whose wall clock is set. */
import { createHook } from 'node:async_hooks'
import { suspendAware, systemClock } from '../../../src/adapters/system/system-clock.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('ports: system clock')

/** A machine whose three clocks are moved by hand. */
function machine() {
  const time = { awake: 1_000, boot: 501_000, wall: 1_795_000_000_000 }
  const pass = (ms: number) => {
    time.awake += ms
    time.boot += ms
    time.wall += ms
  }
  const suspend = (ms: number) => {
    time.boot += ms
    time.wall += ms
  }
  const monotonic = suspendAware({
    awake: () => time.awake,
    sinceBoot: () => time.boot,
    wall: () => time.wall,
  })
  return { time, pass, suspend, monotonic }
}

test('time spent suspended counts', () => {
  const { pass, suspend, monotonic } = machine()
  const start = monotonic()
  pass(500)
  suspend(60_000)
  assert.is(monotonic() - start, 60_500)
  pass(500)
  suspend(30_000)
  assert.is(monotonic() - start, 91_000)
})

test('setting the wall clock does not move it', () => {
  const { time, pass, monotonic } = machine()
  const start = monotonic()
  for (const jump of [3_600_000, -7_200_000]) {
    time.wall += jump
    pass(100)
    monotonic()
  }
  assert.is(monotonic() - start, 200)
})

test('it never goes back', () => {
  const { time, suspend, monotonic } = machine()
  suspend(10_000)
  const late = monotonic()
  time.wall -= 20_000
  assert.ok(monotonic() >= late)
})

test('on this machine it advances with time', async () => {
  const start = systemClock.monotonic()
  await new Promise<void>((resolve) => systemClock.setTimeout(resolve, 5))
  const passed = systemClock.monotonic() - start
  assert.ok(passed >= 5 && passed < 60_000, `${passed} ms`)
})

test("short-lived timers that are cleared at once get none of Node's", async () => {
  let armed = 0
  const hook = createHook({ init: (_id, type) => void (type === 'Timeout' && armed++) }).enable()
  for (let count = 0; count < 1000; count++)
    systemClock.clearTimeout(systemClock.setTimeout(() => {}, 5000, { shortLived: true }))
  await Promise.resolve()
  hook.disable()
  assert.is(armed, 0)
})

test('a short-lived timer counts the time before it is armed', async () => {
  const fired: string[] = []
  const { promise, resolve } = Promise.withResolvers<void>()
  systemClock.setTimeout(() => fired.push('due'), 100, { shortLived: true })
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 110)
  // Counted from now, the first would come after this one.
  setTimeout(() => setImmediate(resolve), 50)
  await promise
  assert.equal(fired, ['due'])
})

test.run()
