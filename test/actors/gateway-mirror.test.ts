/** The mirror of a gateway, fed by a master that answers as the test says. */
import { mirrorFeed } from '../../actors/gateway/mirror/feed.ts'
import { Mirror } from '../../actors/gateway/mirror/index.ts'
import { decode, encode } from '../../protocol/encoding/codec.ts'
import type { ClusterEvent } from '../../protocol/master/events.ts'
import type { MasterState } from '../../protocol/operator/index.ts'
import { subjects } from '../../protocol/subjects.ts'
import type { Task, TaskState } from '../../protocol/v1/index.ts'
import { world } from '../support/nodes.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('mirror of a gateway')
const names = subjects('meseta')

function task(id: string, state: TaskState, timestamp = 1): Task {
  const task_id = { value: id }
  const statuses = [{ task_id, state, timestamp }]
  const framework_id = { value: 'F' }
  const agent_id = { value: 'A' }
  return { name: id, task_id, framework_id, agent_id, state, statuses }
}

/** What the master answers page by page: the tasks, one a page; the agent and the framework on the first. */
interface Master {
  tasks: Task[]
  refusal: { code: string; message: string } | undefined
  readings: number
  /** The last event that its state includes. */
  last_event: { epoch: number; sequence: number }
}

async function scene() {
  const w = world()
  const node = await w.start('n', { children: [] })
  const owner = await w.probe(node, 'owner')
  const others = await w.probe(node, 'others')
  const last_event = { epoch: 1, sequence: 0 }
  const master: Master = { tasks: [], refusal: undefined, readings: 0, last_event }
  await others.turn((cx) =>
    cx.subscribe(names.masterCall, ({ data, reply = '' }) => {
      const call = decode(data)
      assert.ok(call.ok)
      const { page_token } = call.value.value as { page_token?: string }
      const page = Number(page_token ?? 0)
      if (page === 0) master.readings++
      const answer =
        master.refusal === undefined
          ? {
              get_state: stateOf(master, page),
              last_event: master.last_event,
              next_page_token: nextOf(master, page),
            }
          : { error: master.refusal }
      cx.publish(reply, encode(answer))
    }),
  )
  const mirror = new Mirror()
  await owner.turn((cx) => cx.spawn(mirrorFeed({ mirror, timeoutMs: 1000, detector: cx.self })))
  /** An event without a number gets the next one. */
  const tell = async (kind: 'task' | 'leader', event: ClusterEvent) => {
    const numbered = { epoch: 1, sequence: event.sequence ?? ++last_event.sequence, ...event }
    await others.turn((cx) => cx.publish(names.event(kind, 'x'), encode(numbered, 'json')))
    await w.settle()
  }
  const read = async () => {
    const contents = mirror.read()
    contents.catch(() => {})
    await w.settle()
    return contents
  }
  return { w, master, mirror, tell, read }
}

function nextOf({ tasks }: Master, page: number): string | undefined {
  return page + 1 < tasks.length ? String(page + 1) : undefined
}

function stateOf({ tasks }: Master, page: number): MasterState {
  const agent_info = { hostname: 'a', id: { value: 'A' } }
  const framework_info = { user: 'root', name: 'f', id: { value: 'F' } }
  const framework = { framework_info, active: true, connected: true, recovered: false }
  return {
    get_agents: {
      agents: page === 0 ? [{ agent_info, active: true, version: '1' }] : [],
      recovered_agents: [],
    },
    get_frameworks: { frameworks: page === 0 ? [framework] : [], completed_frameworks: [] },
    get_executors: { executors: [] },
    get_tasks: {
      tasks: tasks.slice(page, page + 1),
      unreachable_tasks: [],
      completed_tasks: [],
    },
  }
}

function updated(id: string, state: TaskState, timestamp: number): ClusterEvent {
  const status = { task_id: { value: id }, state, timestamp }
  return { type: 'TASK_UPDATED', task_updated: { framework_id: { value: 'F' }, status, state } }
}

test('the mirror reads all pages for its first reader, and nothing without readers', async () => {
  const { w, master, read } = await scene()
  master.tasks = [task('one', 'TASK_RUNNING'), task('two', 'TASK_STAGING')]
  await w.advance(600_000)
  assert.is(master.readings, 0)
  const { agents, frameworks, tasks } = await read()
  assert.equal([agents.size, frameworks.size, tasks.size], [1, 1, 2])
  assert.equal(tasks.counts(), { TASK_RUNNING: 1, TASK_STAGING: 1 })
  assert.equal(tasks.find('F', 'one')?.document(), master.tasks[0])
  for (let reader = 0; reader < 1000; reader++) await read()
  assert.is(master.readings, 1)
  await w.advance(600_000)
  const { readings } = master
  assert.ok(readings > 10, 'it read again for a while')
  await w.advance(600_000)
  assert.is(master.readings, readings)
  assert.is((await read()).tasks.size, 2)
})

test('events change tasks at once; a late event changes nothing', async () => {
  const { master, mirror, tell, read } = await scene()
  master.tasks = [task('one', 'TASK_STAGING')]
  await read()
  const { version } = mirror
  const changed = mirror.changed(version)
  await tell('task', updated('one', 'TASK_RUNNING', 3))
  await changed
  assert.ok(mirror.version > version)
  const { tasks } = await read()
  assert.equal(tasks.countsOfAgent('A'), { TASK_RUNNING: 1 })
  const states = tasks
    .find('F', 'one')
    ?.document()
    .statuses?.map(({ state }) => state)
  assert.equal(states, ['TASK_STAGING', 'TASK_RUNNING'])
  await tell('task', updated('one', 'TASK_STARTING', 2))
  assert.equal(tasks.countsOfFramework('F'), { TASK_RUNNING: 1 })
  await tell('task', { type: 'TASK_ADDED', task_added: { task: task('two', 'TASK_STAGING') } })
  assert.is(tasks.size, 2)
})

test('a task that returns with its agent is no longer unreachable', async () => {
  const { master, tell, read } = await scene()
  master.tasks = [task('one', 'TASK_RUNNING'), task('old', 'TASK_RUNNING')]
  const { tasks } = await read()
  const added = (id: string, timestamp: number): ClusterEvent => ({
    type: 'TASK_ADDED',
    timestamp,
    task_added: { task: task(id, 'TASK_RUNNING') },
  })
  for (const [id, state] of [
    ['one', 'TASK_UNREACHABLE'],
    ['old', 'TASK_LOST'],
  ] as const) {
    await tell('task', updated(id, state, 50))
    await tell('task', added(id, 40))
    assert.is(tasks.find('F', id)?.state, state, 'an event from before the loss changes nothing')
    await tell('task', added(id, 60))
  }
  assert.equal(tasks.counts(), { TASK_RUNNING: 2 })
  assert.is(tasks.find('F', 'one')?.list, 'active')
})

test('a full read corrects what events missed, and reports only real changes', async () => {
  const { w, master, mirror, read } = await scene()
  master.tasks = [task('one', 'TASK_RUNNING')]
  const before = await read()
  const { version } = mirror
  await w.advance(2000)
  assert.ok(master.readings > 1)
  assert.is(mirror.version, version)
  const after = await read()
  assert.is(after.agents.get('A'), before.agents.get('A'), 'the same document')
  master.tasks = []
  await w.advance(2000)
  assert.is(mirror.version, version + 1)
  assert.is((await read()).tasks.size, 0)
})

test('when events get lost, the mirror reads at once and tells its listeners', async () => {
  const { w, master, mirror, tell, read } = await scene()
  master.tasks = [task('one', 'TASK_STAGING')]
  master.last_event = { epoch: 3, sequence: 7 }
  await read()
  const seen: string[] = []
  const stop = mirror.listen(
    ({ type }) => seen.push(type),
    () => seen.push(`missed, ${mirror.contents.tasks.size} tasks`),
  )
  await tell('task', { ...updated('one', 'TASK_STARTING', 2), epoch: 3, sequence: 7 })
  await tell('task', { ...updated('one', 'TASK_RUNNING', 3), epoch: 3, sequence: 8 })
  assert.is(master.readings, 1, 'events in order need no reading')
  master.tasks.push(task('two', 'TASK_RUNNING'))
  await tell('task', { ...updated('one', 'TASK_RUNNING', 4), epoch: 3, sequence: 10 })
  assert.is(master.readings, 2)
  assert.equal(seen, ['TASK_UPDATED', 'TASK_UPDATED', 'TASK_UPDATED', 'missed, 2 tasks'])
  for (let sequence = 12; sequence < 100; sequence += 2)
    await tell('task', { ...updated('one', 'TASK_RUNNING', sequence), epoch: 3, sequence })
  assert.is(master.readings, 2, 'constant losses do not burden the master')
  await w.advance(1000)
  assert.is(master.readings, 3)
  assert.is(seen.at(-1), 'missed, 2 tasks')
  await tell('task', { ...updated('one', 'TASK_RUNNING', 100), epoch: 4, sequence: 2 })
  assert.is(master.readings, 4, 'the first event of the next leader got lost')
  stop()
})

test('after the broker was away, the mirror reads at once and tells its listeners', async () => {
  const { w, mirror, read } = await scene()
  await read()
  let missed = 0
  const stop = mirror.listen(
    () => {},
    () => missed++,
  )
  w.broker.disconnect('n')
  w.broker.reconnect('n')
  await w.until(() => missed > 0)
  assert.is(missed, 1)
  stop()
})

test('listeners learn that the last events were lost, although no other event follows', async () => {
  const { w, master, mirror, read } = await scene()
  master.last_event = { epoch: 3, sequence: 7 }
  await read()
  let missed = 0
  mirror.listen(
    () => {},
    () => missed++,
  )
  await w.advance(3000)
  assert.is(missed, 0)
  master.tasks = [task('one', 'TASK_FINISHED')]
  master.last_event = { epoch: 3, sequence: 8 }
  await w.advance(3000)
  assert.is(missed, 1)
  master.last_event = { epoch: 4, sequence: 1 }
  await w.advance(3000)
  assert.is(missed, 2)
})

test('reads are refused while no master answers, and served again afterwards', async () => {
  const { w, master, read } = await scene()
  master.refusal = { code: 'NOT_LEADING', message: 'no' }
  for (let attempt = 0; attempt < 2; attempt++) {
    const error = await read().then(
      () => undefined,
      (reason: { code: string }) => reason.code,
    )
    assert.is(error, 'NOT_LEADING')
  }
  master.refusal = undefined
  await w.advance(1000)
  assert.is((await read()).agents.size, 1)
})

test('a client that changed something reads a state that contains the change', async () => {
  const { master, mirror, read } = await scene()
  await read()
  master.tasks = [task('one', 'TASK_RUNNING')]
  assert.is((await read()).tasks.size, 0)
  mirror.outdated()
  assert.is((await read()).tasks.size, 1)
})

test.run()
