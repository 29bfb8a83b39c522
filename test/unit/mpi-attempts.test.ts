/** Which task `meseta mpi` follows. */
import { nextAttempt } from '../../src/engines/mpi/attempts.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('attempts of an MPI program')

const runWith = (task_id: string, more = {}) => ({ tasks: [{ index: 0, task_id }], ...more })

/** The run has these states in turn, and the master has launched these tasks. */
function watchOf(runs: object[], launched: string[]) {
  return {
    look: async () => runs.shift(),
    isLaunched: async (id: string) => launched.includes(id),
    pause: async () => assert.ok(runs.length > 0, 'it waits for more'),
  }
}

test('a launch that the master drops is passed over', async () => {
  const runs = [{ tasks: [] }, runWith('dropped'), runWith('dropped'), runWith('second')]
  const { task } = await nextAttempt(watchOf(runs, ['second']), undefined)
  assert.is(task.task_id, 'second')
})

test('an attempt is followed once, also if it has ended before the first look', async () => {
  const ended = runWith('short', { ended: 1 })
  const { task } = await nextAttempt(watchOf([ended], []), undefined)
  assert.is(task.task_id, 'short')
  const last = await nextAttempt(watchOf([runWith('short'), ended], ['short']), task)
  assert.equal(last, { run: ended, task: undefined })
})

test.run()
