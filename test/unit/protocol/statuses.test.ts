import { enteredAt, type TaskStatus, withStatus } from '../../../protocol/v1/status.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('statuses of a task')

test('a repeated state replaces its status, and keeps the time at which it was entered', () => {
  const states = ['TASK_STARTING', 'TASK_RUNNING', 'TASK_RUNNING', 'TASK_RUNNING'] as const
  const statuses = states
    .map((state, timestamp): TaskStatus => ({ task_id: { value: 't' }, state, timestamp }))
    .reduce<TaskStatus[]>(withStatus, [])
  assert.equal(
    statuses.map((status) => [status.state, enteredAt(status), status.timestamp]),
    [
      ['TASK_STARTING', 0, 0],
      ['TASK_RUNNING', 1, 3],
    ],
  )
})

test.run()
