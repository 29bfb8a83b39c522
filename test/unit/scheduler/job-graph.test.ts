/** Jobs that run after others. */
import { followLastRuns } from '../../../actors/scheduler/jobs/awaiting.ts'
import { findCycle, missingParents, roundToRepair } from '../../../actors/scheduler/jobs/graph.ts'
import { retryRun } from '../../../actors/scheduler/jobs/runs.ts'
import { JobLab } from '../../support/jobs.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('graphs of jobs')

/** In round 1, `slow` has finished and `quick` has failed. */
function diamondAfterFailure() {
  const after = ['first']
  const lab = new JobLab().apply({
    first: {},
    slow: { after },
    quick: { after },
    last: { after: ['slow', 'quick'] },
  })
  return lab.start('first').end('first', 1).end('slow', 1).end('quick', 1, 'failed')
}

test('a child waits for all its parents of the same round', () => {
  const lab = diamondAfterFailure().start('first').end('first', 2).end('quick', 2)
  assert.equal(lab.causes('last'), [])
  assert.equal(missingParents(lab.job('last'), lab.lookUp), ['slow'])
  assert.equal(lab.end('slow', 2).causes('last'), ['after slow 2, quick 2'])
})

test('a retry completes its round, even after a later one', () => {
  const lab = diamondAfterFailure().start('first').end('first', 2).end('quick', 2).end('slow', 2)
  retryRun(lab.run('quick', 1))
  lab.evaluate().end('quick', 1)
  assert.equal(lab.causes('last'), ['after slow 2, quick 2', 'after slow 1, quick 1'])
})

test('starting a failed parent by hand completes its round', () => {
  const lab = diamondAfterFailure()
  lab.start('quick', { round: roundToRepair(lab.job('quick')) }).end('quick', 2)
  assert.equal(lab.causes('last'), ['after slow 1, quick 2'])
})

test('a parent that is started by hand otherwise belongs to no round', () => {
  const lab = diamondAfterFailure().start('slow').end('slow', 2)
  lab.start('first').end('first', 2).end('quick', 2)
  assert.equal(lab.causes('last'), [])
})

test('rounds that overtake each other stay apart, and each reaches the end', () => {
  const beside = { concurrency: 3 }
  const lab = new JobLab().apply({
    first: beside,
    middle: { ...beside, after: ['first'] },
    last: { after: ['first', 'middle'] },
  })
  for (const number of [1, 2, 3]) lab.start('first').end('first', number)
  for (const number of [3, 1, 2]) lab.end('middle', number)
  const causes = [3, 1, 2].map((number) => `after first ${number}, middle ${number}`)
  assert.equal(lab.causes('last'), causes)
  assert.equal(lab.states('last'), ['running', 'waiting', 'waiting'])
})

test('a round with two roots keeps them together', () => {
  const after = ['a', 'b']
  const lab = new JobLab().apply({
    a: {},
    b: {},
    x: { after },
    y: { after },
    z: { after: ['x', 'y'] },
  })
  const roots = (number) => lab.start('a').start('b').end('a', number).end('b', number)
  roots(1).end('x', 1).end('y', 1, 'failed')
  assert.equal(roots(2).end('y', 2).causes('z'), [])
  assert.equal(lab.end('x', 2).causes('z'), ['after x 2, y 2'])
})

test('of unrelated parents, only the latest result counts', () => {
  const lab = new JobLab().apply({ a: {}, b: {}, sum: { after: ['a', 'b'] } })
  lab.start('a').end('a', 1).start('a').end('a', 2).start('b').end('b', 1).start('b').end('b', 2)
  assert.equal(lab.causes('sum'), ['after a 2, b 1'])
})

test('a link survives when its parent is changed, or removed and applied anew', () => {
  const lab = new JobLab().apply({ parent: {}, child: { after: ['parent'] } })
  lab.start('parent').end('parent', 1)
  lab.apply({ parent: { cpus: 1 }, child: { cpus: 1, after: ['parent'] } })
  lab.start('parent').end('parent', 2)
  lab.jobs.delete('parent')
  lab.apply({ parent: {} }).start('parent').end('parent', 1)
  assert.equal(lab.causes('child'), ['after parent 1', 'after parent 2', 'after parent 1'])
})

test('a child waits until the tasks of a failed parent have ended or are unreachable', () => {
  const overdue = () =>
    new JobLab()
      .apply({ parent: { time_limit: '1m' }, child: { after: [{ job: 'parent', on: 'failure' }] } })
      .start('parent')
      .evaluate(60_000)
  const lab = overdue()
  assert.equal([lab.states('parent'), lab.causes('child')], [['failed'], []])
  lab.run('parent', 1).members[0]!.state = 'unreachable'
  assert.equal(lab.evaluate().causes('child'), ['after parent 1'])
  assert.equal(overdue().end('parent', 1).causes('child'), ['after parent 1'])
})

test('a new child does not follow earlier runs', () => {
  const lab = new JobLab().apply({ parent: {} }).start('parent').end('parent', 1)
  assert.equal(lab.apply({ child: { after: ['parent'] } }).causes('child'), [])
})

test('cycles of any length are found, and diamonds are none', () => {
  const cycleIn = (graph) =>
    findCycle(Object.keys(graph), (name) => ({
      after: (graph[name] ?? []).map((job) => ({ job })),
    }))
  assert.is(cycleIn({ a: ['a'] }), 'a, a')
  assert.is(cycleIn({ z: ['a'], a: ['b'], b: ['c'], c: ['a'] }), 'a, b, c, a')
  assert.is(cycleIn({ d: ['b', 'c'], b: ['a'], c: ['a'], e: ['absent'] }), undefined)
  const chain = Array.from({ length: 20_000 }, (_, at) => [`j${at}`, [`j${at + 1}`]])
  assert.is(cycleIn(Object.fromEntries(chain)), undefined)
})

/** As `job run --after` does. */
function submit(lab: JobLab, name: string, ...after: string[]): JobLab {
  delete lab.job(name)?.once
  const job = Object.assign(lab.apply({ [name]: { after } }).job(name), { one_off: true })
  followLastRuns(job, lab.lookUp, lab.nowMs)
  return lab.evaluate()
}

test('a chain that is submitted again follows the new runs, each once', () => {
  const lab = new JobLab().apply({ a: {} })
  for (const run of [1, 2]) {
    submit(submit(lab.start('a'), 'b', 'a'), 'c', 'b')
    assert.is(lab.causes('c').length, run - 1)
    // Its parent has ended, and has started it, just before it is submitted.
    submit(lab.end('a', run), 'b', 'a').end('b', run).end('c', run)
  }
  assert.equal(lab.causes('b'), ['after a 1', 'after a 2'])
  assert.equal(lab.causes('c'), ['after b 1', 'after b 2'])
  submit(submit(lab.start('a').end('a', 3, 'failed'), 'b', 'a'), 'c', 'b')
  assert.is(lab.causes('c').length, 2)
})

test('a submitted job follows no later run of its parent', () => {
  const lab = submit(submit(new JobLab().apply({ a: {} }).start('a'), 'b', 'a'), 'c', 'b')
  lab.end('a', 1).end('b', 1).end('c', 1)
  lab.start('a').end('a', 2).start('b').end('b', 2)
  assert.equal([lab.causes('b'), lab.causes('c')], [['after a 1', 'by hand'], ['after b 1']])
  assert.equal(submit(lab, 'd', 'c').causes('d'), ['after c 1'])
})

test('another run of a parent does not take the place of the one that has failed', () => {
  const lab = submit(new JobLab().apply({ a: {} }).start('a'), 'b', 'a').end('a', 1, 'failed')
  assert.equal(lab.start('a').end('a', 2).causes('b'), [])
  lab.jobs.delete('a')
  assert.equal(lab.apply({ a: {} }).start('a').end('a', 1).causes('b'), [])
})

test('a submitted job waits for the parents that have not succeeded', () => {
  const lab = new JobLab().apply({ a: {}, b: {} }).start('a').start('b').end('a', 1)
  submit(lab.end('b', 1, 'failed'), 'c', 'a', 'b')
  assert.equal(lab.causes('c'), [])
  retryRun(lab.run('b', 1))
  assert.equal(lab.evaluate().end('b', 1).causes('c'), ['after a 1, b 1'])
})

test.run()
