/** A year of schedules. What the clocks of the zones show comes from the runtime's own tables. */

import { terminalStatus } from '../../../actors/executor/command-state.ts'
import { split } from '../../../actors/scheduler/core/store-parts.ts'
import { applyJob } from '../../../actors/scheduler/jobs/changes.ts'
import { Followers } from '../../../actors/scheduler/jobs/followers.ts'
import type { Job } from '../../../actors/scheduler/jobs/job.ts'
import { decide, settle } from '../../../actors/scheduler/jobs/reconciler.ts'
import { jobFrom } from '../../../actors/scheduler/jobs/records.ts'
import { requestRun, taskEnded } from '../../../actors/scheduler/jobs/runs.ts'
import { JobWorkload, scheduleOf } from '../../../actors/scheduler/jobs/workload.ts'
import { pack, unpack } from '../../../protocol/encoding/codec.ts'
import { stream } from '../../../src/adapters/index.ts'
import { readSchedule } from '../../../src/workloads/schedule.ts'
import { job as field } from '../../../src/workloads/spec.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('schedules')
const beginMs = Date.UTC(2026, 0, 1)
const endMs = Date.UTC(2027, 0, 1)
const HOUR_MS = 3_600_000
const zones = [
  'Europe/Berlin',
  'America/New_York',
  'Australia/Lord_Howe',
  'America/Santiago',
  'Africa/Cairo',
]

function apply(given: object): Job {
  const read = field.read({ command: 'x', keep: 3, ...given })
  if (!read.ok) throw new Error(JSON.stringify(read.error))
  return applyJob('j', read.value, undefined, () => undefined, beginMs).job
}

const save = (job) => pack(job[split]().head)
const load = (written) => jobFrom({ document: unpack(written) })
const finished = { outcome: 'finished', reason: '' }

/**
 * Lives through the year, from one look to the next. At each of them the scheduler may die before or after what
 * it noted is written; the next one begins, some minutes later, with what was written.
 */
function yearOf(given: object, { dies = 0, seed = 'year' } = {}) {
  const random = stream(seed, 'deaths')
  let written = save(apply(given))
  let job = load(written)
  const launched: number[] = []
  const schedule = scheduleOf(job.document, job.anchor_ms)
  for (let nowMs = beginMs; nowMs < endMs;) {
    const context = { nowMs, schedule, job: () => undefined }
    while (settle(job, context));
    const { pending, nextEvaluationMs } = decide(job, context)
    for (const [run, missing] of pending) {
      for (const pendingTask of missing) {
        const task = { task_id: `${run.number}`, agent_id: 'a', host: 'a', places: {}, ports: {} }
        run.members.push({ ...pendingTask, ...task, launched_ms: nowMs, state: 'starting' })
      }
    }
    if (random.next() < dies) {
      job = load(written)
      nowMs += random.next() * 600_000
      continue
    }
    written = save(job)
    // Launched only now, and ended at once.
    for (const run of job.runs) {
      for (const task of [...run.members]) {
        launched.push(run.due_ms)
        taskEnded(run, task, finished, nowMs)
      }
    }
    written = save(job)
    if (random.next() < dies) job = load(written)
    nowMs = Math.max(nowMs + 1, nextEvaluationMs)
  }
  return { launched, runs: job.runs }
}

/** `2026-03-29 03:00`, as the clocks of the zone show it. */
function local(zone: string, ms: number): string {
  return new Date(ms).toLocaleString('sv-SE', { timeZone: zone }).slice(0, 16)
}

for (const zone of zones) {
  test(`${zone}: a nightly job runs once each night, also when the clocks change`, () => {
    // In each of the zones some night has no 02:30, 00:30 or 02:15, and another one has it twice.
    for (const [schedule, time] of [
      ['30 2 * * *', '02:30'],
      ['30 0 * * *', '00:30'],
      ['15 2 * * *', '02:15'],
    ] as const) {
      const { launched } = yearOf({ schedule, zone })
      const dates = launched.map((ms) => local(zone, ms).slice(0, 10))
      assert.ok(launched.length >= 364, `${launched.length} runs`)
      assert.is(new Set(dates).size, launched.length)
      const moved = launched.filter((ms) => local(zone, ms).slice(11) !== time)
      assert.ok(moved.length <= 1, moved.map((ms) => local(zone, ms)).join())
      // The clocks skip at most an hour, and it runs at the first instant after that.
      for (const ms of moved)
        assert.is.not(local(zone, ms).slice(11), local(zone, ms - 1).slice(11))
    }
  })

  test(`${zone}: an hourly job runs once an hour, whatever the clocks do`, () => {
    const changes = clockChanges(zone)
    assert.ok(changes.length >= 2)
    for (const schedule of ['every 1h', '0 * * * *']) {
      const read = readSchedule(schedule, zone, beginMs)
      assert.ok(read.ok)
      for (const changeMs of changes) {
        const points = [changeMs - 5 * HOUR_MS]
        for (let i = 0; i < 10; i++) points.push(read.value.next(points.at(-1) as number) as number)
        const gaps = points
          .slice(2)
          .map((ms, index) => (ms - (points[index + 1] as number)) / HOUR_MS)
        // Where the clocks change by half an hour, the full hours are that much nearer or further once.
        const odd = gaps.filter((gap) => gap !== 1)
        const isHalf = zone === 'Australia/Lord_Howe' && schedule !== 'every 1h'
        assert.ok(
          isHalf ? odd.length <= 1 && !odd.some((gap) => gap % 0.5) : odd.length === 0,
          gaps.join(),
        )
      }
    }
  })
}

/** Hours of the year in which the clocks of the zone are changed. */
function clockChanges(zone: string): number[] {
  const hours = Array.from({ length: 8760 }, (_, hour) => beginMs + hour * HOUR_MS)
  const offset = new Intl.DateTimeFormat('en', { timeZone: zone, timeZoneName: 'longOffset' })
  const offsetAt = (ms: number) => offset.formatToParts(ms).at(-1)?.value
  return hours.filter((ms) => offsetAt(ms + HOUR_MS) !== offsetAt(ms))
}

test('no run starts twice and every due time is accounted for, whenever the scheduler dies', () => {
  for (const seed of ['a', 'b', 'c', 'd']) {
    const { launched } = yearOf({ schedule: '0 */6 * * *' }, { dies: 0.3, seed })
    assert.is(new Set(launched).size, launched.length)
    assert.is(launched.length, 4 * 365)
  }
})

test('a run that takes longer than its interval is followed by the last one that was due', () => {
  const job = apply({ schedule: '0 * * * *' })
  const schedule = scheduleOf(job.document, job.anchor_ms)
  const begun: number[] = []
  for (let minute = 0; minute < 12 * 60; minute += 30) {
    const nowMs = beginMs + minute * 60_000
    const context = { nowMs, schedule, job: () => undefined }
    for (const run of job.runs) {
      const [task] = run.members
      if (task !== undefined && nowMs - task.launched_ms >= 2.5 * HOUR_MS)
        taskEnded(run, task, finished, nowMs)
    }
    while (settle(job, context));
    for (const [run, [pendingTask]] of decide(job, context).pending) {
      if (pendingTask === undefined) continue
      const task = { task_id: `${run.number}`, agent_id: 'a', host: 'a', places: {}, ports: {} }
      run.members.push({ ...pendingTask, ...task, launched_ms: nowMs, state: 'starting' })
      begun.push(minute / 60)
    }
  }
  assert.equal(begun, [0, 2.5, 5, 7.5, 10])
})

test('the 31st of each month stays the 31st after February', () => {
  const { launched } = yearOf({ schedule: 'R/2026-01-31T12:00/P1M' })
  const days = launched.map((ms) => new Date(ms).getUTCDate())
  assert.equal(days, [31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31])
})

test('an interval accepts the aliases of time zones that documents accept', () => {
  const { launched } = yearOf({ schedule: 'R1/2026-07-01T12:00/P1D', zone: 'PST' })
  assert.equal(launched, [Date.parse('2026-07-01T19:00Z')])
})

test('a start that is not a date is refused, with or without an offset', () => {
  for (const start of ['2026-13-01T00:00', '2026-13-01T00:00Z']) {
    const read = readSchedule(`R/${start}/P1D`, 'UTC', 0)
    assert.equal(read, { ok: false, error: `"${start}" is not a date` })
  }
})

test('a schedule with a number of runs ends', () => {
  assert.is(yearOf({ schedule: 'R3//P1D' }).launched.length, 3)
})

/** The state and reason of a run with retries left, after its running task ends with this status. */
function runAfter(status) {
  const job = apply({})
  const run = requestRun(job, { cause: 'by hand' }, beginMs)
  const member = { task_id: 't', index: 0, version: 1, state: 'running', running_ms: beginMs }
  Object.assign(run, { state: 'running', members: [member] })
  const failingHosts = { failed() {}, finished() {} }
  const state = {
    workloads: new Map(),
    followers: new Followers(),
    roles: { main: '*' },
    placement: { failingHosts },
  }
  new JobWorkload(job, state).ended(member, status, beginMs)
  return [run.state, run.reason]
}

const exitWith = (status) => terminalStatus({ exit: { status }, args: {} })

test('a task whose outcome is unknown is not retried, and its run says why', () => {
  const forgotten = (state) => ({ state, reason: 'REASON_RECONCILIATION', message: 'forgotten' })
  for (const status of [exitWith(undefined), forgotten('TASK_UNKNOWN'), forgotten('TASK_GONE')]) {
    const reason = `${status.message}; not retried, because it may have succeeded`
    assert.equal(runAfter(status), ['failed', reason])
  }
})

test('a task that failed, or whose host was rebooted, is retried', () => {
  const message = 'the host was rebooted'
  const rebooted = { state: 'TASK_FAILED', reason: 'REASON_EXECUTOR_TERMINATED', message }
  for (const status of [exitWith(1), rebooted])
    assert.equal(runAfter(status), ['running', status.message])
})

test.run()
