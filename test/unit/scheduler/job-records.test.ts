/** Jobs as they are stored. */
import { readFileSync } from 'node:fs'
import { Parts, split } from '../../../actors/scheduler/core/store-parts.ts'
import { changeDocument } from '../../../actors/scheduler/jobs/settings.ts'
import { tasksOf } from '../../../actors/scheduler/jobs/status.ts'
import { migrateJob } from '../../../actors/scheduler/migration/records.ts'
import { pack, unpack } from '../../../protocol/encoding/codec.ts'
import { JobLab } from '../../support/jobs.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('records of jobs')

/** The variables of one record. */
class Disk {
  variables = new Map()
  head
  bytes = 0
  #parts = new Parts()
  #leader = 1
  #names = 0

  write(job, { dies = false } = {}) {
    const commit = this.#parts.commit(
      'j',
      job[split](),
      `${this.#leader}`,
      () => `${++this.#names}`,
    )
    for (const [{ name }, value] of commit.parts) {
      this.variables.set(name, value)
      this.bytes += value.length
    }
    if (dies) return
    this.head = pack(commit.head)
    this.bytes += this.head.length
    for (const { name } of commit.garbage) this.variables.delete(name)
  }

  /** As the next leader does. */
  load() {
    this.#leader++
    const document = unpack(this.head)
    const all = [...this.variables].map(([name, value]) => ({ ...unpack(value), name }))
    this.#parts = new Parts(document.commits, all)
    return migrateJob({ document, parts: this.#parts }, { user: 'root' })
  }
}

const contents = ({ runs }) =>
  runs.map((run) => [run.state, run.document, run.env, [...tasksOf(run, run.elements.count)]])

test('large runs, their documents and their variables come back as they were', () => {
  const lab = new JobLab().apply({
    j: { count: 300, parallelism: 100, command: 'old', user: 'app' },
  })
  const disk = new Disk()
  disk.write(lab.start('j', { env: { LONG: 'x'.repeat(5000) } }).job('j'))
  lab
    .start('j')
    .apply({ j: { command: 'new', user: 'app' } })
    .start('j')
  disk.write(lab.end('j', 1, 'failed', 70).end('j', 1, 'finished', 3).job('j'))
  lab.run('j', 1).members[5].state = 'running'
  disk.write(lab.job('j'))
  const loaded = disk.load()
  assert.equal(contents(loaded), contents(lab.job('j')))
  assert.is(loaded.runs[0].members.filter(({ state }) => state === 'running').length, 1)
  assert.ok(disk.head.length < 2000)
})

test('a live task is written when it gains or loses a field, and only then', () => {
  const lab = new JobLab().apply({ j: { count: 300, parallelism: 100, user: 'app' } }).start('j')
  const disk = new Disk()
  const isWritten = () => {
    const before = disk.bytes
    disk.write(lab.job('j'))
    return disk.bytes - before > disk.head.length
  }
  const task = lab.run('j', 1).members[70]
  assert.equal([isWritten(), isWritten()], [true, false])
  task.leaving = true
  assert.equal([isWritten(), isWritten()], [true, false])
  delete task.leaving
  assert.equal([isWritten(), isWritten()], [true, false])
})

test('a changed run does not change the stored document that it shared with another', () => {
  const lab = new JobLab()
    .apply({ j: { mem: 10 } })
    .start('j')
    .start('j')
  const disk = new Disk()
  disk.write(lab.apply({ j: { mem: 20 } }).job('j'))
  for (const mem of [30, 40, 50]) {
    changeDocument(lab.run('j', 1), { ...lab.run('j', 1).document, mem })
    disk.write(lab.job('j'))
    const { runs } = lab.jobs.set('j', disk.load()).get('j')
    assert.equal([runs[0].document.mem, runs[1].document.mem], [mem, 10])
    assert.equal(runs[0].members[0].launched_with, { mem: 10 })
  }
})

test('parts count only with their head, even after later writes', () => {
  const lab = new JobLab().apply({ j: { count: 300 } }).start('j')
  const disk = new Disk()
  disk.write(lab.job('j'))
  disk.write(lab.end('j', 1, 'finished', 0).job('j'))
  disk.write(lab.end('j', 1, 'finished', 1).job('j'), { dies: true })
  lab.jobs.set('j', disk.load())
  disk.write(lab.end('j', 1, 'finished', 200).job('j'), { dies: true })
  lab.jobs.set('j', disk.load())
  disk.write(lab.end('j', 1, 'finished', 299).job('j'))
  const finished = [...disk.load().runs[0].elements.values()].map(({ index }) => index)
  assert.equal(finished.sort(), [0, 299])
})

test('the parts of a run go with it', () => {
  const lab = new JobLab().apply({ j: { count: 300, keep: 1, time_limit: 1 } }).start('j')
  const disk = new Disk()
  disk.write(lab.job('j'))
  lab.evaluate(2000).run('j', 1).members.length = 0
  disk.write(
    lab
      .apply({ j: { keep: 1 } })
      .start('j')
      .end('j', 2)
      .job('j'),
  )
  assert.is(disk.variables.size, 0)
})

test('a task causes no more bytes in a large array than in a small one', () => {
  const bytesOf = (count, room) => {
    const lab = Object.assign(new JobLab(), { room }).apply({ j: { count } }).start('j')
    const disk = new Disk()
    disk.write(lab.job('j'))
    disk.bytes = 0
    for (let index = 0; index < 64; index++) disk.write(lab.end('j', 1, 'finished', index).job('j'))
    return disk.bytes
  }
  assert.ok(bytesOf(100_000, 640) < 1.1 * bytesOf(300, 64))
})

/**
 * Stored in format 2. In run 1 of `array`, task 0 has finished, 1 has failed once, 2 runs, and
 * the others wait for the end of the pause. Run 2 waits. `copy` has followed `first`, and `then` still
 * waits for `array`.
 */
function released() {
  const path = new URL('../../data/release-0.2.0-jobs.json', import.meta.url)
  const lab = new JobLab()
  for (const document of Object.values(JSON.parse(readFileSync(path, 'utf8'))))
    lab.jobs.set(document.name, migrateJob({ document }, { user: 'root' }))
  lab.nowMs = lab.run('array', 1).begun_ms + 10_000
  return lab
}

test('jobs of release 0.2.0 go on in the middle of a run', () => {
  const lab = released().evaluate().evaluate(10_000)
  assert.equal(lab.launched, ['array 1 3 1', 'array 1 4 1', 'array 1 1 2'])
  for (const index of [1, 2, 3, 4]) lab.end('array', 1, 'finished', index)
  assert.equal(lab.states('array'), ['finished', 'running'])
  assert.equal(lab.run('array', 2).env, { SIZE: 'large' })
  assert.equal(lab.causes('then'), ['after first 1, array 1'])
  assert.equal(lab.causes('copy'), ['after first 1'])
})

test('jobs of release 0.2.0 come back as they were once they are written again', () => {
  for (const job of released().jobs.values()) {
    const disk = new Disk()
    disk.write(job)
    assert.equal(contents(disk.load()), contents(job))
  }
})

test('a failure that was stored as a text gets its cause, also in a page', () => {
  const lab = new JobLab().apply({ j: { count: 300 } }).start('j')
  const { elements } = lab.end('j', 1, 'failed', 70).run('j', 1)
  elements.set({ ...elements.get(70), reason: 'the init task j.fetch ended: status 1' })
  const disk = new Disk()
  disk.write(lab.job('j'))
  assert.is(disk.load().runs[0].elements.get(70).failed_part, 'fetch')
})

test.run()
