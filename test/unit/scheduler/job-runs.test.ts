/** The queue of a job's runs, and the elements of a run. */
import { settle } from '../../../actors/scheduler/jobs/reconciler.ts'
import {
  endRun,
  problemOfQueue,
  requestRun,
  retryRun,
  taskEnded,
  timesPreempted,
} from '../../../actors/scheduler/jobs/runs.ts'
import { withSettings } from '../../../actors/scheduler/jobs/settings.ts'
import { JobLab } from '../../support/jobs.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('runs of jobs')
const DAY_MS = 86_400_000

test('runs started by hand queue without a deadline, as many at a time as the job allows', () => {
  const lab = new JobLab().apply({ j: { concurrency: 2 } })
  for (let i = 0; i < 4; i++) lab.start('j')
  assert.equal(lab.evaluate(30 * DAY_MS).states('j'), ['running', 'running', 'waiting', 'waiting'])
  assert.equal(lab.end('j', 2).states('j'), ['running', 'finished', 'running', 'waiting'])
})

test('a run started by hand waits for resources, unless a job without a schedule has its own limit', () => {
  const start_within = '5m'
  const lab = new JobLab()
  lab.room = 0
  lab.apply({
    plain: {},
    limited: { start_within },
    daily: { start_within, schedule: '0 3 * * *' },
  })
  lab.start('plain').start('daily').start('limited').start('limited').evaluate(DAY_MS)
  assert.equal(lab.states('plain').concat(lab.states('daily')), ['waiting', 'waiting'])
  assert.equal(lab.states('limited'), ['missed', 'waiting'])
})

test('the queue takes 1,000 runs', () => {
  const job = new JobLab().apply({ j: {} }).job('j')
  for (let i = 0; i < 1000; i++) {
    assert.is(problemOfQueue(job), undefined)
    requestRun(job, { cause: 'by hand', by_hand: true }, 0)
  }
  assert.is(problemOfQueue(job), '1000 runs have not ended, which is the limit')
})

test('a run that fits nowhere lets its correction pass', () => {
  const lab = new JobLab()
  lab.room = 0
  lab
    .apply({ j: { cpus: 100 } })
    .start('j')
    .start('j')
    .apply({ j: { cpus: 1 } })
    .start('j')
  const fitsNowhere = ({ document }) => document.cpus === 100
  settle(lab.job('j'), { nowMs: lab.nowMs, job: lab.lookUp, fitsNowhere })
  lab.room = 1
  assert.equal(lab.evaluate().states('j'), ['waiting', 'waiting', 'running'])
})

test('the runs that ended last are kept', () => {
  const lab = new JobLab().apply({ j: { keep: 1, concurrency: 2 } })
  lab.start('j').start('j').end('j', 2).end('j', 1, 'failed')
  assert.equal(lab.states('j'), ['failed'])
})

test('beyond keep, runs that were started by hand stay for a week, and others go', () => {
  const lab = new JobLab().apply({ hand: {}, timed: {} })
  for (let run = 1; run <= 13; run++)
    lab.start('hand').end('hand', run).start('timed', { by_hand: false }).end('timed', run)
  const listed = () => [lab.states('hand').length, lab.states('timed').length]
  lab.evaluate(7 * DAY_MS - 1000)
  assert.equal(listed(), [13, 10])
  lab.evaluate(1000)
  assert.equal(listed(), [10, 10])
})

test('a job lists the last 1,000 of them', () => {
  const lab = new JobLab().apply({ j: {} })
  const request = { cause: 'by hand', by_hand: true }
  for (let run = 1; run <= 1005; run++)
    endRun(requestRun(lab.job('j'), request, lab.nowMs), 'finished', undefined, ++lab.nowMs)
  const { runs } = lab.evaluate().job('j')
  assert.equal([runs.length, runs[0]?.number], [1000, 6])
})

test('a scheduled run waits for room until the next one is due, or for its start_within', () => {
  const lab = new JobLab().apply({ nightly: {}, early: { start_within: '1h' } })
  const due = { cause: 'schedule', by_hand: false }
  lab.room = 0
  lab.start('nightly', due).start('early', due).evaluate(DAY_MS)
  assert.equal([lab.states('nightly'), lab.states('early')], [['waiting'], ['missed']])
  lab.start('nightly', due).evaluate(DAY_MS / 2)
  lab.room = 1
  assert.equal(lab.evaluate().states('nightly'), ['missed', 'running'])
})

test('on a fast schedule, a run that waits keeps its place', () => {
  const lab = new JobLab().apply({ j: {} })
  const due = { cause: 'schedule', by_hand: false }
  lab.room = 0
  assert.equal(lab.start('j', due).evaluate(60_000).start('j', due).states('j'), [
    'waiting',
    'skipped',
  ])
})

test('each element has its own attempts and pauses, and the others go on', () => {
  const lab = new JobLab().apply({ j: { count: 4, parallelism: 2, retries: 2 } }).start('j')
  const news = () => lab.launched.splice(0)
  assert.equal(news(), ['j 1 0 1', 'j 1 1 1'])
  lab.end('j', 1, 'failed', 0).evaluate(5000).end('j', 1, 'failed', 1)
  assert.equal(news(), ['j 1 2 1', 'j 1 3 1'])
  lab.end('j', 1, 'finished', 2).end('j', 1, 'finished', 3).evaluate(5000)
  assert.equal(news(), ['j 1 0 2'])
  lab.end('j', 1, 'failed', 0).evaluate(19_000).end('j', 1, 'finished', 1)
  assert.equal(news(), ['j 1 1 2'])
  lab.evaluate(1000).end('j', 1, 'failed', 0)
  assert.equal(news(), ['j 1 0 3'])
  assert.is(lab.run('j', 1).reason, '1 of 4 tasks failed; task 0: bad input')
})

test('a retry repeats what failed or never ran, with new attempts and the old document', () => {
  const lab = new JobLab().apply({ j: { count: 3, parallelism: 1, retries: 1 } }).start('j')
  lab.end('j', 1, 'failed', 0).evaluate(10_000).end('j', 1, 'finished', 1)
  const run = lab.run('j', 1)
  lab.room = 0
  lab.end('j', 1, 'failed', 0)
  endRun(run, 'stopped', undefined, lab.nowMs)
  lab.room = 1
  lab.apply({ j: { count: 1 } }).launched.length = 0
  retryRun(run)
  lab.evaluate().end('j', 1, 'failed', 0).end('j', 1, 'finished', 2).evaluate(10_000).end('j', 1)
  assert.equal(lab.launched, ['j 1 0 3', 'j 1 2 1', 'j 1 0 4'])
  assert.equal(lab.states('j'), ['finished'])
})

test('a gang starts again as a whole, and tasks that fail with the first are one failure', () => {
  const lab = new JobLab().apply({ j: { count: 3, together: true, retries: 1 } }).start('j')
  lab.end('j', 1, 'finished', 2).end('j', 1, 'failed', 0).end('j', 1, 'failed', 1).evaluate(10_000)
  assert.equal(lab.launched.slice(3), ['j 1 0 2', 'j 1 1 2', 'j 1 2 2'])
  assert.equal(lab.end('j', 1, 'failed', 1).states('j'), ['failed'])
})

test('a memory limit follows the request if it was equal to it, or would be below it', () => {
  for (const [limit, mem, expected] of [
    [100, 400, 400],
    [100, 50, 50],
    [200, 400, 400],
    [800, 400, 800],
    ['none', 400, 'none'],
  ] as const) {
    const lab = new JobLab().apply({ j: { mem: 100, limits: { mem: limit } } }).start('j')
    const changed = withSettings(lab.run('j', 1), { mem })
    assert.is(changed.ok && changed.value.limits?.mem, expected)
  }
})

test('each task of an array counts its own preemptions, and a gang counts them once', () => {
  const ends = [{ outcome: 'preempted' }, { outcome: 'failed', isReclaimed: true }] as const
  for (const together of [false, true]) {
    const lab = new JobLab().apply({ j: { count: 2, together, retries: 5 } }).start('j')
    const run = lab.run('j', 1)
    for (const end of [...ends, { outcome: 'failed' } as const]) {
      for (const task of run.members.filter(({ index }) => together || index === 0))
        taskEnded(run, task, { ...end, reason: '' }, lab.nowMs)
      lab.evaluate(DAY_MS)
    }
    assert.equal([timesPreempted(run, 0), timesPreempted(run, 1)], [2, together ? 2 : 0])
  }
})

test.run()
