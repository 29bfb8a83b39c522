import { SteadyClock } from '../../../src/runtime/steady-clock.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('steady clock')
const hourMs = 3_600_000

function clocks() {
  const host = { wallMs: 1e12, monotonicMs: 0 }
  const steady = new SteadyClock({ now: () => host.wallMs, monotonic: () => host.monotonicMs })
  const pass = (ms: number) => {
    host.wallMs += ms
    host.monotonicMs += ms
    return steady.now()
  }
  return { host, steady, pass }
}

test('after a step of an hour it runs a tenth faster or slower, until it agrees with the host', () => {
  for (const sign of [1, -1]) {
    const { host, steady, pass } = clocks()
    host.wallMs += sign * hourMs
    assert.is(steady.now(), 1e12)
    assert.is(pass(1000), 1e12 + 1000 + sign * 100)
    assert.is(pass(10 * hourMs), host.wallMs)
  }
})

test('a step that is undone leaves almost no trace', () => {
  const { host, steady, pass } = clocks()
  host.wallMs += hourMs
  steady.now()
  pass(10_000)
  host.wallMs -= hourMs
  assert.is(steady.now(), host.wallMs + 1000)
  assert.is(pass(10_000), host.wallMs)
})

test('a difference of more than three hours applies at once', () => {
  const { host, steady } = clocks()
  host.wallMs += 4 * hourMs
  assert.is(steady.now(), host.wallMs)
  steady.advanceTo(host.wallMs + 4 * hourMs)
  assert.is(steady.now(), host.wallMs)
  steady.advanceTo(host.wallMs + hourMs)
  assert.is(steady.now(), host.wallMs + hourMs)
})

test.run()
