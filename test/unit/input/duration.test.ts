import { parseDuration } from '../../../src/input/duration.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('durations as people write them')

const read = (text: string, alone?: 's' | 'ms') => {
  const found = parseDuration(text, alone)
  return found.ok ? found.value : found.error
}

test('each unit has its usual names, and several add up', () => {
  const durations: Record<string, number> = {
    '500ms': 500,
    '90s': 90_000,
    '1m': 60_000,
    '10min': 600_000,
    '10mins': 600_000,
    '5 minutes': 300_000,
    '2h': 7_200_000,
    '1hrs': 3_600_000,
    '1d': 86_400_000,
    '2 weeks': 14 * 86_400_000,
    '1h30m': 5_400_000,
    '2 hours 5 min': 7_500_000,
    '1 day, 2 hours': 93_600_000,
    '1.5h': 5_400_000,
    '.5s': 500,
    '0.1h': 360_000,
    ' 1 Hour ': 3_600_000,
    '0s': 0,
  }
  for (const [text, ms] of Object.entries(durations)) assert.is(read(text), ms, text)
})

test("a bare number uses the caller's unit, or is refused", () => {
  assert.is(read('90', 's'), 90_000)
  assert.is(read('1.5', 's'), 1500)
  assert.is(read('90', 'ms'), 90)
  assert.match(String(read('90')), /must be a duration/)
})

test('ambiguous durations are refused', () => {
  const texts = ['', ' ', 's', '-1s', '1e3', '1,5h', '1h3om', '1m30', '1:30', '5M', '1m1h', '1h1h']
  for (const text of [...texts, '5 apples', 'PT5M', 'Infinity', 'NaN', '1h-5m']) {
    assert.match(String(read(text, 's')), /must be a duration such as/, text)
  }
  assert.is(read('999999h'), 999_999 * 3_600_000)
  assert.match(String(read('110000d')), /more than 292 years/)
})

test.run()
