import { parseDuration } from '../../../src/base/input/duration.ts'
import { duration, table } from '../../../src/workloads/fields.ts'
import { readFile } from '../../../src/workloads/files.ts'
import { parseSchedule } from '../../../src/workloads/schedule-syntax.ts'
import { meseta } from '../../support/meseta.ts'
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

test('units may be in upper case, and hours, minutes and seconds may have colons', () => {
  const same: Record<string, string> = {
    '1H': '1h',
    '2D': '2d',
    '1W': '1w',
    '30S': '30s',
    '1H30M': '1h30m',
    '1M30S': '90s',
    '1:30:00': '90m',
    ' 00:00:05 ': '5s',
    '0:90:00': '90m',
    '100:00:01': '100h1s',
    '2-12:00:00': '60h',
    '2-12:30': '60h30m',
  }
  for (const [text, plain] of Object.entries(same)) {
    assert.type(read(text), 'number', text)
    assert.is(read(text), read(plain), text)
  }
})

test('a text with two readings is refused with both', () => {
  assert.is(
    read('90:00', 's'),
    'is ambiguous: write 90m for minutes and seconds, or 90h for hours and minutes',
  )
  assert.match(String(read('01:30')), /1m30s for minutes .* 1h30m for hours/)
  assert.match(String(read('5M')), /5m for minutes, or give months in days/)
  assert.match(String(read('1-12')), 'write 1d12h for days and hours')
})

test('documents have the same forms, with or without quotes', () => {
  const limitIn = (name: string, text: string) => {
    const file = readFile(name, Buffer.from(text))
    assert.ok(file.ok)
    const read = table({ limit: duration() }).read(file.value.content)
    return read.ok ? read.value.limit : read.error[0]?.problem
  }
  assert.is(limitIn('a.toml', 'limit = "1:30:00"'), 5400)
  assert.is(limitIn('a.toml', 'limit = 01:30:00'), 5400)
  assert.is(limitIn('a.yaml', 'limit: 1-0:00:00'), 86_400)
  assert.match(String(limitIn('a.yaml', 'limit: 90:00')), /^"90:00" is ambiguous: write 90m/)
  assert.match(String(limitIn('a.toml', 'limit = 2026-01-01')), /^must be a duration/)
})

test('a time of day is not taken for a period', async () => {
  const rule = parseSchedule('every 03:00:00', 'UTC')
  assert.match(rule.ok ? '' : rule.error, /"every 3h", or a time of day/)
  const { code, stderr } = await meseta(['task', 'logs', '--since', '10:30:00', 'web'])
  assert.equal([code, /not a time of day/.test(stderr)], [2, true])
})

test('malformed durations are refused', () => {
  const texts = [
    '',
    ' ',
    's',
    '-1s',
    '1e3',
    '1,5h',
    '1h3om',
    '1m30',
    '1:3:0',
    '2-24',
    '1m1h',
    '1h1h',
  ]
  for (const text of [...texts, '5 apples', 'PT5M', 'Infinity', 'NaN', '1h-5m']) {
    assert.match(String(read(text, 's')), /must be a duration such as/, text)
  }
  assert.is(read('999999h'), 999_999 * 3_600_000)
  assert.match(String(read('110000d')), /more than 292 years/)
})

test.run()
