import type { TaskStatus } from '../../../protocol/v1/status.ts'
import { ReportedTasks } from '../../../src/framework/reported-tasks.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('framework: which statuses are news')

const real = (byte: number) => ({ uuid: new Uint8Array(16).fill(byte) })
const copy = { executor_id: { value: 'e' }, reason: 'REASON_RECONCILIATION' } as const
const data = new Uint8Array([42])

/** Returns a function that says what the author is told at a time in seconds, or else the verdict. */
function task({
  isAware = true,
  hasVolume = false,
  lostAfterMs = undefined as number | undefined,
}) {
  const tasks = new ReportedTasks(isAware, lostAfterMs)
  tasks.launched('t', hasVolume)
  return (state: string, fields: Partial<TaskStatus> = {}, seconds = 0) => {
    const status = { task_id: { value: 't' }, state: `TASK_${state}`, ...fields } as TaskStatus
    const verdict = tasks.record(status, seconds * 1000)
    if (verdict.type !== 'tell') return verdict.type
    return `${verdict.status.state.slice(5)}${verdict.status.was_lost ? ' after its loss' : ''}`
  }
}

test('a task is lost after 30 s without its agent, and a return begins the count again', () => {
  const hear = task({})
  assert.is(hear('UNREACHABLE', {}, 0), 'UNREACHABLE')
  assert.is(hear('RUNNING', {}, 20), 'RUNNING')
  assert.is(hear('UNREACHABLE', {}, 25), 'UNREACHABLE')
  assert.is(hear('UNREACHABLE', {}, 54), 'skip')
  assert.is(hear('UNREACHABLE', {}, 55), 'LOST')
  assert.is(hear('UNREACHABLE', {}, 70), 'skip')
  assert.is(hear('RUNNING', {}, 80), 'kill')
  assert.is(hear('KILLED', real(1), 81), 'KILLED after its loss')
  assert.is(hear('KILLED', real(1), 82), 'skip')
})

test('a task with a volume is never lost, nor one whose author waits for ever', () => {
  for (const hear of [task({ hasVolume: true }), task({ lostAfterMs: Infinity })])
    assert.equal([hear('UNREACHABLE'), hear('UNREACHABLE', {}, 1e6)], ['UNREACHABLE', 'skip'])
})

test('without PARTITION_AWARE, every loss is one TASK_LOST', () => {
  for (const state of ['DROPPED', 'GONE', 'GONE_BY_OPERATOR', 'UNKNOWN'])
    assert.is(task({ isAware: false })(state), 'LOST', state)
  const hear = task({ isAware: false })
  const told = [hear('UNREACHABLE'), hear('UNREACHABLE', {}, 30), hear('GONE_BY_OPERATOR', {}, 40)]
  assert.equal(told, ['skip', 'LOST', 'skip'])
})

test('without PARTITION_AWARE, a task with a volume is lost at once, and may return', () => {
  const hear = task({ isAware: false, hasVolume: true })
  assert.is(hear('RUNNING', real(1)), 'RUNNING')
  assert.equal([hear('UNREACHABLE'), hear('UNREACHABLE', {}, 60)], ['LOST', 'skip'])
  assert.is(hear('RUNNING', {}, 70), 'RUNNING')
  assert.is(hear('UNREACHABLE', {}, 80), 'LOST')
  assert.is(hear('FINISHED', real(2), 90), 'FINISHED after its loss')
})

test("the master's copy of an end waits for the real one, unless that was acknowledged", () => {
  const waiting = task({})
  const late = task({})
  assert.equal([waiting('FINISHED', copy), waiting('FINISHED', real(1))], ['await', 'FINISHED'])
  assert.equal([late('FINISHED', copy), late('GONE', copy)], ['await', 'FINISHED'])
})

test('a real end with data follows an end that only the master has reported', () => {
  const gone = task({})
  const refused = task({})
  const command = task({})
  assert.equal([gone('GONE'), gone('FINISHED', real(1))], ['GONE', 'FINISHED after its loss'])
  assert.equal([refused('ERROR'), refused('ERROR', { ...real(1), data })], ['ERROR', 'ERROR'])
  assert.equal([command('FINISHED'), command('FINISHED', real(1))], ['FINISHED', 'skip'])
})

test('an older task is not killed because the master has refused another with its id', () => {
  const hear = task({})
  assert.equal([hear('ERROR'), hear('RUNNING')], ['ERROR', 'RUNNING'])
})

test.run()
