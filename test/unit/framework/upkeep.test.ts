import { decode } from '../../../protocol/encoding/codec.ts'
import { Driver } from '../../../src/framework/driver.ts'
import { KnownOperations } from '../../../src/framework/known-operations.ts'
import { KnownTasks } from '../../../src/framework/known-tasks.ts'
import { ReportedTasks } from '../../../src/framework/reported-tasks.ts'
import { startUpkeep } from '../../../src/framework/upkeep.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('upkeep of a scheduler')

test('the acknowledgement of an end does not overtake a question about the task', () => {
  const sent = []
  const mailbox = []
  const timers = new Map()
  const cx = {
    monotonic: () => 0,
    after: (id, _delayMs, run) => timers.set(id, run),
    publish: (_subject, data) => sent.push(decode(data).value.value.type),
  }
  const tasks = new KnownTasks()
  const operations = new KnownOperations()
  const driver = new Driver(cx, 'f', 'call', tasks, operations, new ReportedTasks(true))
  driver.attach(
    (turn) => mailbox.push(turn),
    () => {},
  )
  tasks.launched('short', 'a1', 0)
  const state = { driver, tasks, operations, frameworkId: 'f', options: {}, heartbeatMs: 15_000 }
  driver.asTurn(() => startUpkeep(state, cx))
  sent.length = 0

  // The end of the task waits in the mailbox while the timer of the next question runs.
  const end = { task_id: { value: 'short' }, agent_id: { value: 'a1' }, uuid: new Uint8Array(16) }
  mailbox.push(() => driver.asTurn(() => driver.acknowledge(end)))
  timers.get('reconcile')()
  for (const turn of mailbox) turn()
  assert.equal(sent, ['RECONCILE', 'ACKNOWLEDGE'])
})

test('an answer that comes after the end of a task repeats that end', () => {
  const tasks = new KnownTasks()
  const about = (state, reason) => ({ task_id: { value: 't' }, state, reason })
  const answer = about('TASK_GONE', 'REASON_RECONCILIATION')
  tasks.launched('t', 'a1', 0)
  tasks.markAllUnreconciled()
  tasks.unreconciled()
  tasks.heard(about('TASK_DROPPED', 'REASON_INVALID_OFFERS'), 1)
  assert.is(tasks.withKnownEnd(answer).state, 'TASK_DROPPED')
  tasks.launched('t', 'a1', 2)
  assert.is(tasks.withKnownEnd(answer).state, 'TASK_GONE')
})

test.run()
