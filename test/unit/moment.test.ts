import { parseMoment } from '../../src/input/moment.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('times in the past')
const local = (text: string) => new Date(text).getTime()
const nowMs = local('2026-03-01T10:00')

test('durations count back from now, and times without a zone are local', () => {
  for (const [text, ms] of [
    ['90', nowMs - 90_000],
    ['1h30m', nowMs - 5_400_000],
    [' 2 Days ago\r', nowMs - 172_800_000],
    ['9AM', local('2026-03-01T09:00')],
    ['12:30 am', local('2026-03-01T00:30')],
    ['22:48', local('2026-02-28T22:48')],
    ['2026-02-28 9:05', local('2026-02-28T09:05')],
    ['2026-02-28T09:05:07.250Z', Date.UTC(2026, 1, 28, 9, 5, 7, 250)],
    ['2026-02-28 09:05 UTC', Date.UTC(2026, 1, 28, 9, 5)],
    ['2026-02-28T09:05+02:00', Date.UTC(2026, 1, 28, 7, 5)],
  ] as const)
    assert.equal(parseMoment(text, nowMs), { startMs: ms, endMs: ms }, text)
})

test('a day, a month and a year last until the next one', () => {
  for (const [text, start, end] of [
    ['Today', '2026-03-01', '2026-03-02'],
    ['yesterday', '2026-02-28', '2026-03-01'],
    ['2025-12-31', '2025-12-31', '2026-01-01'],
    ['2026-02', '2026-02-01', '2026-03-01'],
    ['2025', '2025-01-01', '2026-01-01'],
  ] as const) {
    const period = { startMs: local(`${start}T00:00`), endMs: local(`${end}T00:00`) }
    assert.equal(parseMoment(text, nowMs), period, text)
  }
})

test('other text is not a time', () => {
  for (const text of ['', 'soon', '2026-02-30', '2026-13', '2026-02-28 25:00'])
    assert.is(parseMoment(text, nowMs), undefined, text)
})

test.run()
