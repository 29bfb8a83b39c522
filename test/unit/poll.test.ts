import { poll, retry } from '../../src/base/time.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('polling and retrying')

/** Each pause passes at once. */
function fastClock() {
  let nowMs = 0
  return {
    monotonic: () => nowMs,
    setTimeout: (callback: () => void, ms: number) =>
      setImmediate(() => {
        nowMs += ms
        callback()
      }),
    clearTimeout: clearImmediate,
  }
}

test('a poll ends with the first truthy result', async () => {
  const clock = fastClock()
  assert.is(await poll(clock, { everyMs: 10 }, () => clock.monotonic() >= 30 && 'found'), 'found')
  assert.is(clock.monotonic(), 30)
})

test('a poll that runs out of time looks once more, and gives that result', async () => {
  const clock = fastClock()
  assert.is(await poll(clock, { everyMs: 10, forMs: 25, until: () => false }, clock.monotonic), 30)
})

test('a poll without time still looks once', async () => {
  let looks = 0
  await poll(fastClock(), { everyMs: 10, forMs: 0 }, () => ++looks > 1)
  assert.is(looks, 1)
})

test('a signal ends a poll with its reason', async () => {
  const stop = new AbortController()
  const polled = poll(fastClock(), { everyMs: 10, signal: stop.signal }, () => false)
  stop.abort('interrupted')
  assert.is(await polled.catch((reason) => reason), 'interrupted')
})

test('an attempt is repeated only after errors that may pass', async () => {
  const schedule = { everyMs: 10, mayPass: (error: unknown) => error === 'busy' }
  const failing =
    (...errors: string[]) =>
    async () => {
      if (errors.length > 0) throw errors.shift()
      return 0
    }
  assert.is(await retry(fastClock(), schedule, failing('busy', 'busy')), 0)
  const refused = retry(fastClock(), schedule, failing('busy', 'refused', 'busy'))
  assert.is(await refused.catch((error) => error), 'refused')
})

test('retries that run out of time reject with the last error', async () => {
  const clock = fastClock()
  const schedule = { everyMs: 10, forMs: 20, mayPass: () => true }
  const retried = retry(clock, schedule, () => Promise.reject(`at ${clock.monotonic()}`))
  assert.is(await retried.catch((error) => error), 'at 20')
})

test.run()
