/** What a framework is told of its executors. */
import { ExitedExecutor, RunTasks } from '../../protocol/agent/index.ts'
import {
  type Document,
  launch,
  MASTER,
  masterWorld,
  scalar,
  task,
} from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('master: executors')

test('the end of an executor is reported with its wait status', async () => {
  const m = await masterWorld()
  const agent = await m.agent('a1')
  const framework = await m.framework()
  const ends: Array<[said: number, told: number]> = [
    [0, 0],
    [3, 3 << 8],
    [128, 128 << 8],
    [137, 9],
    [255, 255 << 8],
    [-1, -1],
  ]
  for (const [status, told] of ends) {
    const offer = await framework.offer()
    const executor_id = { value: `e${status}` }
    const { command, ...rest } = task(`t${status}`, offer, [])
    const resources = offer.resources.filter(({ name }: Document) => name === 'cpus')
    const cpus = [{ ...resources[0], scalar: { value: 0.1 } }]
    const executor = { executor_id, command, resources: cpus }
    await framework.accept(offer, [launch({ ...rest, resources: cpus, executor } as never)])
    const exit = { framework_id: { value: framework.id }, executor_id, status }
    await agent.probe.send(MASTER, ExitedExecutor, exit)
    await m.world.settle()
    const { failure } = framework.of('FAILURE').at(-1)
    assert.equal([failure.executor_id, failure.status], [executor_id, told])
  }
  await m.stop()
})

test('a task with reuse goes to the running executor of its user, and is dropped without one', async () => {
  const m = await masterWorld()
  const agent = await m.agent('a1')
  const framework = await m.framework()
  const executor_id = { value: 'e' }
  const resources = [scalar('cpus', 0.1)]
  const command = { value: 'serve', user: 'ann' }
  const run = async (id: string, fields: object) => {
    const offer = await framework.offer()
    const { command: _, ...rest } = task(id, offer, resources)
    const executor = { executor_id, reuse: true, ...fields }
    await framework.accept(offer, [launch({ ...rest, executor })])
  }
  await run('early', { command: { user: 'ann' } })
  await run('first', { command, resources })
  await run('brief', { command: { user: 'ann' } })
  await run('other resources', { command, resources: [scalar('cpus', 0.2)] })
  await run('other user', { command: { user: 'bob' } })
  assert.equal(
    framework.updates.map(({ task_id, reason }) => [task_id.value, reason]),
    [
      ['early', 'REASON_EXECUTOR_TERMINATED'],
      ['other user', 'REASON_TASK_INVALID'],
    ],
  )
  const sent = agent
    .got(RunTasks)
    .map(({ tasks: [task], executor, launch_executor }: Document) => [
      task.name,
      task.executor.command.value,
      executor.command.value,
      launch_executor,
    ])
  assert.equal(sent, [
    ['first', 'serve', 'serve', true],
    ['brief', undefined, 'serve', false],
    ['other resources', undefined, 'serve', false],
  ])
  await m.stop()
})

test.run()
