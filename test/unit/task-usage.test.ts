/** What ended tasks used, beside what they asked for: the judgement, its words and its stored forms. */
import { storedUsage, usageFrom } from '../../actors/scheduler/jobs/task-usage.ts'
import { pack } from '../../protocol/encoding/codec.ts'
import { parseUsage } from '../../src/runtime/process-record.ts'
import { usageOf } from '../../src/sandbox/task.ts'
import { oversizeText, usageColumns, usageFacts } from '../../src/terminal/task-usage.ts'
import { summarize } from '../../src/usage/task-usage.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('usage of ended tasks')

const MB = 2 ** 20
const usage = { duration_secs: 100, cpu_secs: 90, mem_peak_bytes: 120 * MB }
const asked = { cpus: 8, mem: 4096 }
const task = (used = {}, more = {}) => ({
  usage: { ...usage, ...used },
  asked,
  isFinished: true,
  state: 'finished',
  ...more,
})
const oversized = (...tasks) => summarize(tasks)?.oversized.join()

test('a request is far too large beyond four times the use, unless little is spare', () => {
  assert.is(oversized(task()), 'cpus,mem')
  assert.is(oversized(task({ cpu_secs: 200, mem_peak_bytes: 1024 * MB })), '')
  const idle = { cpu_secs: 0, mem_peak_bytes: MB }
  assert.is(oversized(task(idle, { asked: { cpus: 1, mem: 256 } })), '')
})

test('figures that say too little lead to no judgement', () => {
  assert.is(oversized(task({}, { isFinished: false })), '')
  assert.is(oversized(task({ duration_secs: 600 }, { isFinished: false })), 'cpus,mem')
  const short = { duration_secs: 1, cpu_secs: 0 }
  assert.is(oversized(task(short)), 'mem')
  assert.is(oversized(task({ ...short, mem_estimated: true })), '')
  assert.is(oversized(task(), task({ mem_peak_bytes: undefined })), 'cpus')
})

test('one task that needed the request justifies it for all, even if it failed', () => {
  const full = task({ mem_peak_bytes: 4096 * MB }, { isFinished: false })
  assert.is(oversized(task(), full, task()), 'cpus')
})

test('task info shows each figure beside its request', () => {
  const scalar = (name, value) => ({ name, type: 'SCALAR', scalar: { value } })
  const resources = [scalar('cpus', 0.1), scalar('cpus', 0.2), scalar('mem', 4096)]
  const statuses = [{ state: 'TASK_FINISHED', usage: { ...usage, mem_estimated: true } }]
  assert.equal(usageFacts(usageOf({ state: 'TASK_FINISHED', statuses, resources })), [
    ['duration', '1m40s'],
    ['cpu time', '1m30s, on average 0.9 of 0.3 CPUs'],
    ['peak memory', 'about 120 MB of 4096 MB'],
    ['note', 'The request of 4096 MB of memory was far too large: the task used about 120 MB.'],
  ])
})

test('a task that ran without being measured says so, and one that never ran says nothing', () => {
  const ended = (...states) =>
    usageOf({ state: states.at(-1), statuses: states.map((state) => ({ state })) })
  const texts = usageFacts(ended('TASK_RUNNING', 'TASK_GONE')).map(([, text]) => text)
  assert.equal(texts, ['unknown', 'unknown', 'unknown'])
  assert.equal([ended('TASK_ERROR'), ended('TASK_RUNNING')], [undefined, undefined])
})

test('the columns mark estimates and unknown figures, and notes follow only tables', () => {
  const cells = (row) => usageColumns.map(({ value }) => value(row)).join(' ')
  assert.is(cells(task({ cpu_estimated: true })), '1m40s ~1m30s ~0.9/8 120/4096')
  assert.is(cells({ usage: { duration_secs: 0.004 }, asked }), '4ms - -/8 -/4096')
  assert.is(cells({ state: 'running' }), '- - - -')
  const rows = [task(), task({ cpu_secs: 700 })]
  assert.is(
    oversizeText(rows, 'table'),
    '\nThe request of 4096 MB of memory was far too large: no task used more than 120 MB.\n',
  )
  assert.is(oversizeText(rows, 'json') + oversizeText(rows, 'name'), '')
})

test('the record of a process keeps estimates, zeros and unknown figures apart', () => {
  assert.equal(parseUsage('1500,0,~2'), {
    duration_secs: 1.5,
    cpu_secs: 0,
    mem_peak_bytes: 2048,
    mem_estimated: true,
  })
  assert.equal(parseUsage('7,,'), { duration_secs: 0.007 })
  for (const text of ['', '1,2', '1,~,', '-1,2,3']) assert.is(parseUsage(text), undefined)
})

test('an element of an array stores its figures in 20 bytes at most, and loses none', () => {
  const large = { duration_secs: 86_400.001, cpu_secs: 600_000.5, mem_peak_bytes: 4000 * MB }
  for (const each of [{ ...large, cpu_estimated: true }, { duration_secs: 0 }]) {
    const stored = storedUsage(each, 4096)
    assert.ok(pack(stored).length <= 20)
    assert.equal(usageFrom(stored, 8), { usage: each, asked })
  }
})

test.run()
