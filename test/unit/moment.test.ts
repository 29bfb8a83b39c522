import { parseMoment } from '../../src/base/input/moment.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('times in the past')
const local = (text: string) => new Date(text).getTime()
const nowMs = local('2026-03-01T10:00')

test('durations count back from now, and times without a zone are local', () => {
  for (const [text, ms] of [
    ['90s', nowMs - 90_000],
    ['1h30m', nowMs - 5_400_000],
    [' 2 Days ago\r', nowMs - 172_800_000],
    ['9AM', local('2026-03-01T09:00')],
    ['12:30 am', local('2026-03-01T00:30')],
    ['22:48', local('2026-02-28T22:48')],
    ['yesterday 9am', local('2026-02-28T09:00')],
    ['9 p.m.  yesterday', local('2026-02-28T21:00')],
    ['Today at 11:15', local('2026-03-01T11:15')],
    ['2025-12-30 9pm', local('2025-12-30T21:00')],
    ['2026-02-28 12pm -0130', Date.UTC(2026, 1, 28, 13, 30)],
    ['2026-02-28 9:05', local('2026-02-28T09:05')],
    ['2026-02-28T09:05:07.250Z', Date.UTC(2026, 1, 28, 9, 5, 7, 250)],
    ['2026-02-28 09:05 UTC', Date.UTC(2026, 1, 28, 9, 5)],
    ['2026-02-28T09:05+02:00', Date.UTC(2026, 1, 28, 7, 5)],
  ] as const)
    assert.equal(parseMoment(text, nowMs), { startMs: ms, endMs: ms }, text)
})

test('a time with seconds is one of the clock, and lasts for that second', () => {
  for (const [text, start] of [
    ['22:48:00', '2026-02-28T22:48:00'],
    ['01:28:30', '2026-03-01T01:28:30'],
    ['2026-03-01 01:28:30', '2026-03-01T01:28:30'],
  ] as const)
    assert.equal(parseMoment(text, nowMs), { startMs: local(start), endMs: local(start) + 1000 })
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

test('a long number is a Unix time', () => {
  assert.is(parseMoment('1774958400', nowMs)?.startMs, 1_774_958_400_000)
  assert.is(parseMoment('1774958400.25', nowMs)?.endMs, 1_774_958_400_250)
})

test('other text is not a time', () => {
  const ambiguous = ['2248', '0930', '9', 'yesterday 9', '25:00:00', '13pm', '9:61:00']
  for (const text of ['', 'soon', '2026-02-30', '2026-13', '2026-02-28 25:00', ...ambiguous])
    assert.is(parseMoment(text, nowMs), undefined, text)
})

test.run()
