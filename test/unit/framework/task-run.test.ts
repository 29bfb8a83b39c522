/** The promises of TaskRun: every task that never started is launched again, no other is, and it ends. */
import type { OfferOperation } from '../../../protocol/v1/offer.ts'
import type { TaskState, TaskStatus } from '../../../protocol/v1/status.ts'
import { type Driver, TaskRun } from '../../../src/framework/index.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('TaskRun')

/** A subscribed run, with a driver that records its launches. */
function start(names: readonly string[], namesPartitionAware = false) {
  const ends: string[][] = []
  let launched: string[] = []
  const run = new TaskRun({
    tasks: names.map((name) => ({ name, command: 'true', cpus: 1, mem: 1 })),
    onDone: (all) => ends.push(all.map(({ taskId, state }) => `${taskId} ${state}`)),
  })
  const ignore = () => {}
  const driver = {
    ...{
      useRawStatuses: ignore,
      request: ignore,
      suppress: ignore,
      revive: ignore,
      decline: ignore,
    },
    namesPartitionAware,
    accept(_offers: unknown, [{ launch }]: [OfferOperation]) {
      launched = (launch?.task_infos ?? []).map(({ task_id }) => task_id.value)
    },
  } as unknown as Driver
  const subscribe = () => run.callbacks.subscribed?.({ frameworkId: 'f' }, driver)
  subscribe()
  const ids = { id: { value: 'o' }, framework_id: { value: 'f' }, agent_id: { value: 'agent' } }
  const resources = ['cpus', 'mem'].map((name) => ({
    name,
    type: 'SCALAR' as const,
    scalar: { value: 9 },
  }))
  return {
    ends,
    subscribe,
    /** Returns the ids of the tasks that it launches. */
    offer(): string[] {
      launched = []
      run.callbacks.offers?.([{ ...ids, hostname: 'host', resources }], driver)
      return launched
    },
    update(value: string, state: TaskState, reason?: TaskStatus['reason']): void {
      const status = {
        task_id: { value },
        agent_id: ids.agent_id,
        state,
        ...(reason && { reason }),
      }
      void (run.callbacks.update as (status: TaskStatus, driver: Driver) => void)(status, driver)
    },
  }
}

test('without tasks it is done when it has subscribed, and only once', () => {
  const { ends, subscribe } = start([])
  subscribe()
  assert.equal(ends, [[]])
})

test('it refuses two tasks with one name', () => {
  assert.throws(() => start(['a', 'a']), /two tasks have the name 'a'/)
})

test('offers that are no longer valid never use up the attempts of a task', () => {
  const { ends, offer, update } = start(['a'])
  for (let round = 0; round < 50; round++)
    update(offer()[0]!, 'TASK_DROPPED', 'REASON_INVALID_OFFERS')
  update(offer()[0]!, 'TASK_FINISHED')
  assert.equal(ends, [['a.51 TASK_FINISHED']])
})

test('it gives up a task that its agents keep dropping', () => {
  const { ends, offer, update } = start(['a'])
  for (let round = 0; round < 20; round++) update(offer()[0]!, 'TASK_DROPPED')
  assert.equal(ends, [['a.20 TASK_LOST']])
})

test("a relaunched task does not take another task's name as its id", () => {
  const { offer, update } = start(['a', 'a.2'])
  offer()
  update('a', 'TASK_DROPPED')
  assert.equal(offer(), ['a.3'])
})

test('an unreachable task ends as lost, and is not launched again', () => {
  const { ends, offer, update } = start(['a'])
  offer()
  update('a', 'TASK_UNREACHABLE')
  assert.equal([ends, offer()], [[['a TASK_LOST']], []])
})

test('with PARTITION_AWARE it waits for an unreachable task', () => {
  const { ends, offer, update } = start(['a'], true)
  offer()
  update('a', 'TASK_UNREACHABLE')
  assert.equal([ends, offer()], [[], []])
  update('a', 'TASK_FINISHED')
  assert.equal(ends, [['a TASK_FINISHED']])
})

test('it takes over the tasks of an earlier instance, and launches only the others', () => {
  const { ends, offer, update } = start(['a', 'b', 'c', 'd'])
  update('b', 'TASK_RUNNING', 'REASON_RECONCILIATION')
  update('c.2', 'TASK_FINISHED')
  update('d', 'TASK_GONE', 'REASON_RECONCILIATION')
  update('stranger', 'TASK_RUNNING')
  assert.equal(offer(), ['a'])
  for (const id of ['a', 'b']) update(id, 'TASK_FINISHED')
  assert.equal(ends, [['a TASK_FINISHED', 'b TASK_FINISHED', 'c.2 TASK_FINISHED', 'd TASK_LOST']])
})

test.run()
