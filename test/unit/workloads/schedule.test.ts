import { readSchedule } from '../../../src/workloads/schedule.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('schedules')
/** The second 02:30 of that night in Berlin. */
const nowMs = Date.parse('2026-10-25T01:30Z')

function next(rule: string, afterMs: number): number | undefined {
  const read = readSchedule(rule, 'Europe/Berlin', nowMs)
  if (!read.ok) throw new Error(read.error)
  return read.value.next(afterMs)
}

test('a time beyond the end of the calendar never comes', () => {
  for (const period of ['P999999Y', 'PT99999999999H', `P${'9'.repeat(400)}D`]) {
    assert.is(next(`R//${period}`, nowMs - 1), nowMs)
    assert.is(next(`R//${period}`, nowMs), undefined)
  }
  assert.is(next('R//P99999Y', Date.UTC(210_000, 0)), undefined)
})

test('a start in the repeated hour keeps its instant', () => {
  assert.is(next('R1//PT1H', nowMs - 1), nowMs)
  assert.is(next('R/2026-10-25T02:30+01:00/PT6H', nowMs), nowMs + 6 * 3_600_000)
})

test('either the day or the weekday must match', () => {
  assert.is(next('0 3 */2 * 2', nowMs), Date.parse('2026-10-25T02:00Z'))
  assert.is(next('0 3 * * 2#1', nowMs), Date.parse('2026-11-03T02:00Z'))
})

test.run()
