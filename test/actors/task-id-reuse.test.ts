import { KnownTasks } from '../../src/framework/known-tasks.ts'
import { realAgent } from '../support/gateway-world.ts'
import { type Document, launch, masterWorld, scalar, task } from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('a task id that is used again')

const aware = { checkpoint: true, capabilities: [{ type: 'PARTITION_AWARE' as const }] }

/** A real agent on which the task `web` has ended. The framework has yet to acknowledge that. */
async function afterFirstTask(first: Document = { command: { value: 'exit 1' } }) {
  const m = await masterWorld()
  await realAgent(m)
  const { world } = m
  const framework = await m.framework(aware)
  const web = (offer: Document) => task('web', offer, [scalar('cpus', 1), scalar('mem', 32)])
  const acknowledge = ({ agent_id, task_id, uuid }: Document) =>
    framework.call('ACKNOWLEDGE', { acknowledge: { agent_id, task_id, uuid } })
  let read = 0
  /** Acknowledges statuses up to the first in another state, and returns that one. */
  const statusAfter = async (passing: RegExp): Promise<Document> => {
    for (;;) {
      await world.until(() => framework.updates.length > read, 120_000)
      const status = framework.updates[read++]
      if (!passing.test(status.state)) return status
      await acknowledge(status)
    }
  }
  const before = await framework.offer()
  await framework.accept(before, [launch({ ...web(before), ...first })])
  const end = await statusAfter(/STARTING|RUNNING/)
  await framework.offer()
  const relaunch = () => {
    const [offer] = framework.offers
    return framework.accept(offer, [launch(web(offer))])
  }
  const running = () => world.ports('a').processes.running().length
  /** The broker loses the master's next message to the agent that contains this text. */
  const lose = (text: string) => {
    let isLost = false
    world.broker.drop(({ to, data }) => {
      if (isLost || to !== 'a' || !Buffer.from(data).includes(text)) return false
      isLost = true
      return true
    })
  }
  const stop = async () => {
    await framework.call('TEARDOWN')
    await world.until(() => running() === 0)
    await m.stop()
  }
  return { m: { ...m, stop }, framework, end, acknowledge, relaunch, statusAfter, running, lose }
}

test('the task runs although its launch follows the acknowledgement at once', async () => {
  const { m, end, acknowledge, relaunch, statusAfter, running } = await afterFirstTask()
  assert.is(end.state, 'TASK_FAILED')
  await Promise.all([acknowledge(end), relaunch()])
  assert.is((await statusAfter(/STARTING/)).state, 'TASK_RUNNING')
  assert.is(running(), 1)
  await m.stop()
})

test('the same holds after a launch that the agent refused', async () => {
  const docker = { container: { type: 'DOCKER', docker: { image: 'shop' } } }
  const { m, end, acknowledge, relaunch, statusAfter } = await afterFirstTask(docker)
  assert.equal([end.state, end.source], ['TASK_ERROR', 'SOURCE_AGENT'])
  await Promise.all([acknowledge(end), relaunch()])
  assert.is((await statusAfter(/STARTING/)).state, 'TASK_RUNNING')
  await m.stop()
})

test('a kill right after the launch ends the new task', async () => {
  const { m, framework, end, acknowledge, relaunch, statusAfter, running } = await afterFirstTask()
  const kill = () => framework.call('KILL', { kill: { task_id: end.task_id } })
  await Promise.all([acknowledge(end), relaunch(), kill()])
  assert.is((await statusAfter(/STARTING|RUNNING/)).state, 'TASK_KILLED')
  assert.is(running(), 0)
  await m.stop()
})

test('the task runs although the acknowledgement was lost on its way to the agent', async () => {
  const { m, end, acknowledge, relaunch, statusAfter, lose } = await afterFirstTask()
  lose('ACKNOWLEDGE_UPDATE')
  await acknowledge(end)
  await m.world.advance(30_000)
  await relaunch()
  assert.is((await statusAfter(/STARTING/)).state, 'TASK_RUNNING')
  await m.stop()
})

test('a lost launch is dropped, and not taken for the former task', async () => {
  const { m, end, acknowledge, relaunch, statusAfter, running, lose } = await afterFirstTask()
  lose('ACKNOWLEDGE_UPDATE')
  lose('RUN_TASKS')
  await Promise.all([acknowledge(end), relaunch()])
  const { state, reason } = await statusAfter(/STARTING/)
  // The agent has forgotten the framework by then, and its capability PARTITION_AWARE with it.
  assert.equal([state, reason], ['TASK_DROPPED', 'REASON_RECONCILIATION'])
  assert.is(running(), 0)
  await m.stop()
})

test('a repetition of the former end does not end the new task', async () => {
  const m = await masterWorld()
  const agent = await m.agent('a')
  const framework = await m.framework(aware)
  const start = async () => {
    const offer = await framework.offer()
    await framework.accept(offer, [launch(task('web', offer))])
  }
  await start()
  await agent.update(framework, 'web', 'TASK_FAILED')
  const { agent_id, task_id, uuid } = framework.updates[0]
  await framework.call('ACKNOWLEDGE', { acknowledge: { agent_id, task_id, uuid } })
  await start()
  await agent.update(framework, 'web', 'TASK_FAILED')
  assert.equal(framework.fates, ['TASK_FAILED'])
  const { tasks } = (await m.operate({ type: 'GET_TASKS' })).get_tasks
  assert.is(tasks[0].state, 'TASK_STAGING')
  await m.stop()
})

const endWith = (byte: number) =>
  ({
    task_id: { value: 'web' },
    state: 'TASK_FAILED',
    uuid: new Uint8Array(16).fill(byte),
  }) as const

test('the SDK tells the end of the former task from that of the new one', () => {
  const tasks = new KnownTasks()
  tasks.launched('web', 'a1', 0)
  tasks.heard(endWith(1), 1)
  assert.not(tasks.isEndOfFormer(endWith(1)), 'without a new task, it is an ordinary repetition')
  tasks.launched('web', 'a1', 2)
  assert.equal(
    [1, 2].map(endWith).map((end) => tasks.isEndOfFormer(end)),
    [true, false],
  )
})

test('the SDK knows a late end also after the id was used again twice', () => {
  const tasks = new KnownTasks()
  for (const byte of [1, 2]) {
    tasks.launched('web', 'a1', 0)
    tasks.heard(endWith(byte), 0)
  }
  tasks.launched('web', 'a1', 0)
  assert.equal(
    [1, 2, 3].map(endWith).map((end) => tasks.isEndOfFormer(end)),
    [true, true, false],
  )
})

test.run()
