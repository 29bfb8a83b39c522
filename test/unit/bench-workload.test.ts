/** The jobs, the figures, the options and the report of `meseta bench workload`. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createColors } from 'picocolors'
import Type from 'typebox'
import Value from 'typebox/value'
import type { Offer, TaskInfo, TaskStatus } from '../../protocol/v1/index.ts'
import { stream } from '../../src/adapters/memory/seeded-random.ts'
import { Backlog } from '../../src/bench/workload/backlog.ts'
import { fairShares } from '../../src/bench/workload/fairness.ts'
import { divideLoad, type Job, jobsFor } from '../../src/bench/workload/jobs.ts'
import { slowRole, Tally } from '../../src/bench/workload/tally.ts'
import { workloadSettings } from '../../src/cli/commands/bench/settings.ts'
import { workloadOf } from '../../src/cli/commands/bench/workload.ts'
import { drawWorkload } from '../../src/cli/commands/bench/workload-chart.ts'
import {
  readSavedWorkload,
  renderWorkload,
  workloadReport,
} from '../../src/cli/commands/bench/workload-report.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('bench workload')
const options = (given: object) =>
  workloadOf(Value.Default(Type.Object(workloadSettings), given) as never)

/** A cluster of 10 CPUs, on which each task takes one. */
function setUp() {
  const clock = { ms: 0 }
  const tally = new Tally(10, ['a', 'b', slowRole], () => clock.ms)
  const job = (tasks: number): Job => ({
    submittedMs: clock.ms,
    tasks,
    each: { cpus: 1, mem: 0 },
    seconds: 1,
  })
  /** Returns a function that starts some of the tasks. */
  const submit = (role: string, tasks: number) => {
    const submitted = job(tasks)
    tally.submitted(role, submitted)
    return (count = tasks) => {
      for (let task = 0; task < count; task++) tally.started(role, submitted)
    }
  }
  const closeAt = (ms: number) => {
    clock.ms = ms
    tally.end()
    return tally.close()
  }
  return { clock, tally, job, submit, closeAt }
}

test('jobs keep the given number of CPUs busy on average', () => {
  let cpuSeconds = 0
  for (const { submittedMs, tasks, each, seconds } of jobsFor(1000, stream(1))) {
    if (submittedMs > 3600_000) break
    cpuSeconds += tasks * each.cpus * seconds
  }
  assert.ok(Math.abs(cpuSeconds / 3600 - 1000) < 50)
})

test('the second role asks for half as much as the first, however many frameworks it has', () => {
  assert.equal(
    divideLoad(5, 2).map(({ role, part }) => `${role} ${Math.round(18 * part)}`),
    ['team-1 4', 'team-2 3', 'team-1 4', 'team-2 3', 'team-1 4'],
  )
})

test('what a role does not ask for is divided among the others', () => {
  assert.equal(fairShares([100, 2, 5], 10), [4, 2, 4])
  assert.equal(fairShares([3, 0, 5], 10), [3, 0, 5])
})

test('a task that never starts counts with its wait so far, also if it is from the warm-up', () => {
  const { clock, tally, submit, closeAt } = setUp()
  const start = submit('a', 5)
  start(2)
  clock.ms = 10
  tally.begin()
  clock.ms = 20
  start(1)
  const { tasks, not_started, wait_ms, histogram } = closeAt(200)
  assert.equal([tasks, not_started, Math.round(wait_ms!.p50)], [3, 2, 200])
  assert.equal(
    histogram.filter((each) => each.tasks > 0),
    [{ below_ms: 30, tasks: 1 }],
  )
})

test('after the measurement, only the waits of its own tasks count', () => {
  const { clock, tally, submit, closeAt } = setUp()
  tally.begin()
  const start = submit('a', 1)
  clock.ms = 100
  tally.end()
  submit('a', 5)(2)
  clock.ms = 150
  start()
  assert.is(tally.tasksAwaited, 0)
  const { tasks, not_started, wait_ms, per_second } = closeAt(900)
  assert.equal([tasks, not_started, Math.round(wait_ms!.max)], [1, 0, 150])
  assert.equal([per_second.tasks_submitted, per_second.tasks_started], [10, 0])
})

test('fairness falls if a role starves, but not if it asks for little', () => {
  const figuresWith = (submitted: number, started: number) => {
    const { tally, submit, closeAt } = setUp()
    submit('a', 20)(8)
    submit('b', submitted)(started)
    tally.begin()
    const { utilisation, fairness } = closeAt(1000)
    return { utilisation, fairness }
  }
  assert.equal(figuresWith(2, 2), { utilisation: 1, fairness: 1 })
  assert.equal(figuresWith(20, 0), { utilisation: 0.8, fairness: 0.5 })
})

test('a dropped task is launched again and keeps its wait; a failed one ends the run', () => {
  const { clock, tally, job, closeAt } = setUp()
  const backlog = new Backlog('a', tally)
  const offer = { resources: [{ name: 'cpus', type: 'SCALAR', scalar: { value: 4 } }] } as Offer
  const report = ([task]: TaskInfo[], status: Omit<TaskStatus, 'task_id'>) =>
    backlog.update({ task_id: task!.task_id, ...status })
  tally.begin()
  backlog.add(job(1))
  clock.ms = 30
  assert.ok(report(backlog.place(offer), { state: 'TASK_LOST', reason: 'REASON_INVALID_OFFERS' }))
  clock.ms = 50
  const again = backlog.place(offer)
  report(again, { state: 'TASK_RUNNING' })
  report(again, { state: 'TASK_RUNNING' })
  const { tasks, wait_ms, counts } = closeAt(100)
  assert.equal([tasks, Math.round(wait_ms!.max), counts.tasks_retried], [1, 50, 1])
  assert.throws(() => report(again, { state: 'TASK_FAILED' }), /is TASK_FAILED/)
})

test('the report and the chart show tasks that did not start, and slow frameworks apart', () => {
  const { tally, submit, closeAt } = setUp()
  tally.begin()
  submit('a', 3)
  submit(slowRole, 2)
  const report = workloadReport(options({ slow: 1 }), { cpus: 10, cpu: {}, ...closeAt(500) })
  const text = renderWorkload(report, { color: createColors(false), columns: () => 80 })
  assert.match(text, /^b +0 +0 +- .*\nall teams +3 +3 +500 .*\nslow +2 +2 +500 /m)
  assert.match(text, /^not started +█+ 3 \(100%\)$/m)
  for (const output of [text, drawWorkload(report)]) {
    assert.match(output, '5 tasks did not start')
    assert.not.match(output, /NaN|undefined|null/)
  }
})

test('the report says which part was saturated, or that the machine was', () => {
  const { tally, closeAt } = setUp()
  tally.begin()
  const figures = closeAt(500)
  const saturated = (used: Record<string, number>, cores: number) => {
    const cpu = Object.fromEntries(
      Object.entries(used).map(([part, each]) => [part, { cores: each }]),
    )
    const { warnings } = workloadReport(options({}), { cpus: 10, cpu, ...figures }, cores)
    return warnings.filter((each) => each.includes('core')).map((each) => each.split(' needed')[0])
  }
  assert.equal(saturated({ master: 0.5, agents: 0.3 }, 2), [])
  assert.equal(saturated({ master: 0.9, agents: 0.3 }, 2), ['The master'])
  assert.equal(saturated({ master: 0.3, agents: 0.9 }, 2), ['The simulated agents'])
  assert.equal(saturated({ master: 0.7, agents: 0.5, frameworks: 0.6 }, 2), [
    'Together, the processes',
  ])
  assert.equal(saturated({ master: 0.7, agents: 0.5, frameworks: 0.6 }, 8), [])
})

test('the load is a percentage or a fraction', () => {
  const loads = ['70%', '70', '.7', '1.5', '2 %'].map((load) => options({ load }).load)
  assert.equal(loads, [0.7, 0.7, 0.7, 1.5, 0.02])
  for (const load of ['', '0', '500%', '0,7', 'high'])
    assert.throws(() => options({ load }), /--load: .* must be from 1% to 400%/)
})

test('runs with the same jobs are compared, and their other options are named', () => {
  const waiting = (ms: number) => {
    const { submit, closeAt } = setUp()
    submit('a', 3)
    return { cpus: 10, cpu: {}, ...closeAt(ms) }
  }
  const file = join(temporaryDirectory('saved'), 'saved.json')
  writeFileSync(file, JSON.stringify(workloadReport(options({}), waiting(100))))
  const now = options({ frozen: 1 })
  const report = workloadReport(now, waiting(200), 2, readSavedWorkload(file, now))
  const text = renderWorkload(report, { color: createColors(false), columns: () => 80 })
  assert.match(text, /^wait, P99 in ms +100 +200 +\+100%$.*differs in\n {2}frozen: 0, now 1\n\n/ms)
  assert.throws(() => readSavedWorkload(file, options({ seed: 2 })), /seed 1 instead of 2/)
})

test.run()
