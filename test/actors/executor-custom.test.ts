/** A framework's own executor, in the hands of its agent. */
import { basename } from 'node:path'
import {
  DrainAgent,
  FrameworkMessage,
  ShutdownExecutor,
  ShutdownFramework,
} from '../../protocol/agent/index.ts'
import { installedSdks } from '../../src/installed.ts'
import { AgentLab } from '../support/agent-lab.ts'
import { ExecutorProgram, executorInfo, executorTask } from '../support/executor-program.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('custom executor')
const executor = executorInfo('e1')
const ids = { framework_id: { value: 'F1' }, executor_id: { value: 'e1' } }

/** An agent that was told to launch `t1` on a new executor, whose program has not called yet. */
async function launched(options: object = {}, info = executor) {
  const lab = await AgentLab.start(options)
  const program = await ExecutorProgram.start(lab.world, lab.node, 'e1')
  await lab.run([executorTask('t1', info)], { executor: info })
  return { lab, program }
}

async function subscribed(options: object = {}, info = executor) {
  const scene = await launched(options, info)
  assert.is(await scene.program.subscribe(), undefined)
  assert.equal(scene.program.take(), ['SUBSCRIBED', 'LAUNCH t1'])
  return scene
}

type Exit = { readonly executor_id: { readonly value: string }; readonly status: number }
const exits = (lab: AgentLab) => lab.of<Exit>('EXITED_EXECUTOR').map(({ status }) => status)

/** The program that runs, as the agent sees it, exits or dies. */
function die(lab: AgentLab): void {
  const { processes } = lab.world.ports('a')
  processes.kill(processes.running()[0]!.pid, 'SIGKILL', true)
}

// ---- start

test('a program gets its subjects and its context in the environment', async () => {
  const { lab } = await launched({
    nats_url: 'nats://broker:4222',
    advertise_port: 6051,
  })
  const { PATH, MESOS_SANDBOX, MESOS_DIRECTORY, ...env } =
    lab.world.ports('a').processes.running()[0]?.options.env ?? {}
  assert.ok(PATH)
  assert.match(MESOS_SANDBOX ?? '', /^\/a\/slaves\/A1\/frameworks\/F1\/executors\/e1\/runs\//)
  assert.is(MESOS_DIRECTORY, MESOS_SANDBOX)
  const container = basename(MESOS_SANDBOX ?? '')
  assert.equal(env, {
    MESETA_NATS_URL: 'nats://broker:4222',
    MESETA_CLUSTER: 'meseta',
    MESETA_IP: '192.0.2.1',
    MESETA_EXECUTOR_CALL: `meseta.executor.A1.F1.e1.${container}.call`,
    MESETA_EXECUTOR_EVENT: `meseta.executor.A1.F1.e1.${container}.event`,
    MESETA_EXECUTOR_NODE: process.execPath,
    MESETA_EXECUTOR_PACKAGE: installedSdks.package,
    MESETA_EXECUTOR_PYTHONPATH: installedSdks.python,
    MESOS_FRAMEWORK_ID: 'F1',
    MESOS_EXECUTOR_ID: 'e1',
    MESOS_SLAVE_ID: 'A1',
    MESOS_CHECKPOINT: '1',
    MESOS_RECOVERY_TIMEOUT: '15mins',
    MESOS_SUBSCRIPTION_BACKOFF_MAX: '2secs',
    MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD: '10secs',
    MESOS_HTTP_COMMAND_EXECUTOR: '0',
    LANG: 'C.UTF-8',
    HOME: '/root',
    USER: 'root',
    LOGNAME: 'root',
    SHELL: '/bin/sh',
    MESOS_AGENT_ENDPOINT: '192.0.2.1:6051',
    MESOS_SLAVE_PID: 'slave(1)@192.0.2.1:6051',
  })
  await lab.world.stop()
})

test('its output is rotated like that of a task', async () => {
  const { lab } = await launched({ task_output_max: 10 })
  assert.is(lab.world.ports('a').processes.running()[0]?.options.outputBytesMax, 10e6)
  await lab.world.stop()
})

test("a program gets the address of the broker without the agent's login", async () => {
  const lab = await AgentLab.start()
  const { host, processes } = lab.world.ports('a')
  host.env = () => ({
    MESETA_NATS_URL: 'nats://meseta:secret@one:4222,two:4222',
    MESETA_AGENT_ENDPOINT: '127.0.0.1:7000',
  })
  await lab.run([executorTask('t1', executor)], { executor })
  const { env } = processes.running()[0]!.options
  assert.is(env.MESETA_NATS_URL, 'nats://one:4222,two:4222')
  assert.is(env.MESOS_AGENT_ENDPOINT, '127.0.0.1:7000')
  await lab.world.stop()
})

test('a subscribed executor learns its id and gets queued tasks in order, groups whole', async () => {
  const { lab, program } = await launched()
  const group = [executorTask('g1', executor), executorTask('g2', executor)]
  await lab.run(group, { executor, launch_executor: false, group: true })
  await lab.run([executorTask('t2', executor)], { executor, launch_executor: false })
  await program.subscribe()
  const [first] = program.events
  assert.is(first?.type, 'SUBSCRIBED')
  if (first?.type !== 'SUBSCRIBED') return
  const { executor_info, framework_info, agent_info, container_id } = first.subscribed
  assert.equal([executor_info.executor_id.value, framework_info.id?.value], ['e1', 'F1'])
  assert.equal([agent_info.id?.value, typeof container_id?.value], ['A1', 'string'])
  assert.equal(program.take(), ['SUBSCRIBED', 'LAUNCH t1', 'LAUNCH_GROUP g1 g2', 'LAUNCH t2'])
  await lab.world.stop()
})

test('an executor that does not subscribe in time is destroyed, and its tasks fail', async () => {
  const { lab } = await launched({ executor_registration_timeout_ms: 10_000 })
  await lab.world.advance(9000)
  assert.equal(lab.alive, ['sleep infinity; e1'])
  await lab.world.advance(2000)
  assert.equal(lab.outcome('t1'), ['TASK_FAILED', 'REASON_EXECUTOR_REGISTRATION_TIMEOUT'])
  assert.equal(lab.alive, [])
  assert.equal(exits(lab), [137])
  await lab.world.stop()
})

test('an executor that ends before it subscribes takes its tasks along', async () => {
  const { lab } = await launched({}, executorInfo('e1', { command: { value: 'exit 4' } }))
  await lab.world.advance(10)
  assert.equal(lab.outcome('t1'), ['TASK_FAILED', 'REASON_EXECUTOR_TERMINATED'])
  assert.is(lab.master.lastStatus('t1')?.message, 'the executor exited with status 4')
  assert.equal(exits(lab), [4])
  await lab.world.stop()
})

test('an executor that ends while a report lists it is reported after it', async () => {
  const { lab } = await subscribed()
  lab.master.admits = false
  lab.master.ping(lab.node, false)
  await lab.world.until(() => lab.master.heard.at(-1)?.type === 'REREGISTER_AGENT', 10_000)
  assert.is(lab.report().executors?.length, 1)
  die(lab)
  await lab.world.advance(50)
  assert.equal(exits(lab), [])
  lab.master.admits = true
  await lab.world.advance(10_000)
  assert.equal(exits(lab), [137])
  await lab.world.stop()
})

test('the end of its tasks says why an executor could not start', async () => {
  const lab = await AgentLab.start()
  lab.world.ports('a').processes.script('/bin/sh', 'DENIED')
  await lab.run([executorTask('t1', executor)], { executor })
  await lab.world.advance(1000)
  assert.equal(lab.outcome('t1'), ['TASK_FAILED', 'REASON_CONTAINER_LAUNCH_FAILED'])
  assert.match(lab.master.lastStatus('t1')?.message ?? '', /DENIED/)
  assert.equal(exits(lab), [-1])
  await lab.world.stop()
})

// ---- calls

test('calls are refused before SUBSCRIBE, in the name of others, and when they are empty', async () => {
  const { lab, program } = await launched()
  const update = { status: program.status('t1', 'TASK_RUNNING') }
  assert.is(await program.call({ type: 'UPDATE', update }), 'INVALID_MESSAGE')
  await program.subscribe()
  const other = { executor_id: { value: 'e2' } }
  assert.is(await program.call({ type: 'UPDATE', update, ...other }), 'UNKNOWN_EXECUTOR')
  assert.is(await program.call({ type: 'UPDATE' }), 'INVALID_MESSAGE')
  assert.is(await program.call({ type: 'NONSENSE' }), 'INVALID_MESSAGE')
  const { source: _, ...unsigned } = update.status
  assert.is(await program.call({ type: 'UPDATE', update: { status: unsigned } }), 'INVALID_MESSAGE')
  const staging = { ...update.status, state: 'TASK_STAGING' }
  assert.is(await program.call({ type: 'UPDATE', update: { status: staging } }), 'INVALID_MESSAGE')
  // Nobody looks at the ids of this one.
  assert.is(await program.call({ type: 'HEARTBEAT', ...other }), undefined)
  await lab.world.advance(1000)
  assert.equal(lab.master.statusesOf('t1'), [])
  await lab.world.stop()
})

test('an executor that speaks JSON is answered in JSON', async () => {
  const { lab, program } = await launched()
  program.format = 'json'
  await program.subscribe()
  assert.equal(program.take(), ['SUBSCRIBED', 'LAUNCH t1'])
  await program.update('t1', 'TASK_FINISHED')
  assert.equal(program.take(), ['ACKNOWLEDGED'])
  assert.is(lab.outcome('t1')[0], 'TASK_FINISHED')
  await lab.world.stop()
})

test('an update is acknowledged once it is on disk, and not before', async () => {
  const { lab, program } = await subscribed()
  lab.master.acknowledges = false
  await program.update('t1', 'TASK_RUNNING')
  assert.equal(program.take(), ['ACKNOWLEDGED'])
  await lab.world.crash(lab.agent)
  await lab.boot()
  await lab.world.until(() => lab.master.statusesOf('t1').length > 1, 30_000)
  assert.equal(lab.master.statusesOf('t1').slice(0, 2), ['TASK_RUNNING', 'TASK_RUNNING'])
  await lab.world.stop()
})

test('the agent adds sender, ids, time and source to an update', async () => {
  const { lab, program } = await subscribed()
  await program.update('t1', 'TASK_RUNNING', { message: 'at work' })
  const status = lab.master.lastStatus('t1')
  assert.equal(
    [status?.agent_id?.value, status?.executor_id?.value, status?.source, status?.message],
    ['A1', 'e1', 'SOURCE_EXECUTOR', 'at work'],
  )
  assert.is(status?.timestamp, lab.world.clock.now() / 1000)
  await lab.world.stop()
})

test("a status names its container, and the agent's address if the container has none", async () => {
  const { lab, program } = await subscribed({ ip: '10.1.2.3' })
  const host = [{ ip_addresses: [{ ip_address: '10.1.2.3' }] }]
  await program.update('t1', 'TASK_STARTING')
  const given = lab.master.lastStatus('t1')?.container_status
  assert.is(typeof given?.container_id?.value, 'string')
  assert.equal(given?.network_infos, host)
  const own = {
    container_id: { value: 'nested' },
    network_infos: [{ ip_addresses: [{ ip_address: '172.16.0.9' }] }],
  }
  await program.update('t1', 'TASK_RUNNING', { container_status: own })
  assert.equal(lab.master.lastStatus('t1')?.container_status, own)
  die(lab)
  await lab.world.advance(1000)
  assert.is(lab.outcome('t1')[0], 'TASK_FAILED')
  assert.equal(lab.master.lastStatus('t1')?.container_status, { network_infos: host })
  await lab.world.stop()
})

test('updates without effect are acknowledged and go no further', async () => {
  const { lab, program } = await subscribed()
  await program.update('stranger', 'TASK_FAILED')
  await program.update('t1', 'TASK_FINISHED')
  // Not even while the first end is unknown to the scheduler.
  await program.update('t1', 'TASK_FAILED')
  await lab.world.advance(1000)
  assert.equal(program.take(), ['ACKNOWLEDGED', 'ACKNOWLEDGED', 'ACKNOWLEDGED'])
  assert.equal(lab.master.statusesOf('stranger'), [])
  assert.equal(lab.master.statusesOf('t1'), ['TASK_FINISHED'])
  await lab.world.stop()
})

test('a task that runs although the agent ended it is killed', async () => {
  const { lab, program } = await subscribed()
  lab.master.acknowledges = false
  // It says that it does not have the task, and starts it all the same.
  await program.subscribe()
  assert.is(lab.outcome('t1')[0], 'TASK_DROPPED')
  program.take()
  await program.update('t1', 'TASK_STARTING')
  assert.equal(program.take(), ['ACKNOWLEDGED', 'KILL t1'])
  lab.master.acknowledges = true
  await lab.world.advance(60_000)
  program.take()
  await program.update('t1', 'TASK_RUNNING')
  assert.equal(program.take(), ['ACKNOWLEDGED', 'KILL t1'])
  await program.update('t1', 'TASK_KILLING')
  await program.update('t1', 'TASK_KILLED')
  assert.equal(program.take(), ['ACKNOWLEDGED', 'ACKNOWLEDGED'])
  assert.equal([...new Set(lab.master.statusesOf('t1'))], ['TASK_DROPPED'])
  await lab.world.stop()
})

test('an update that names another agent is not acknowledged', async () => {
  const { lab, program } = await subscribed()
  await program.update('t1', 'TASK_RUNNING', { agent_id: { value: 'A2' } })
  assert.equal(program.take(), [])
  assert.equal(lab.master.statusesOf('t1'), [])
  await lab.world.stop()
})

test('an executor continues after subscribing again, and its repeated updates are forwarded once', async () => {
  const { lab, program } = await subscribed()
  lab.master.acknowledges = false
  const status = await program.update('t1', 'TASK_RUNNING')
  program.take()
  await program.subscribe([], [status])
  assert.equal(program.take().sort(), ['ACKNOWLEDGED', 'SUBSCRIBED'])
  assert.equal(lab.master.statusesOf('t1'), ['TASK_RUNNING'])
  await lab.run([executorTask('t2', executor)], { executor, launch_executor: false })
  assert.equal(program.take(), ['LAUNCH t2'])
  await lab.world.stop()
})

test('of two copies of a SUBSCRIBE, the second drops no task that the first was answered with', async () => {
  const { lab, program } = await launched()
  await program.publish({ type: 'SUBSCRIBE', subscribe: {} })
  await program.publish({ type: 'SUBSCRIBE', subscribe: {} })
  await lab.world.advance(1000)
  assert.equal(program.take(), ['SUBSCRIBED', 'LAUNCH t1', 'SUBSCRIBED'])
  assert.equal(lab.outcome('t1'), [])
  await program.update('t1', 'TASK_RUNNING')
  await lab.world.advance(10_000)
  assert.equal(program.take(), ['ACKNOWLEDGED'])
  assert.equal(lab.master.statusesOf('t1'), ['TASK_RUNNING'])
  await lab.world.stop()
})

test('a delayed SUBSCRIBE drops no task that was sent after it was made', async () => {
  const { lab, program } = await launched()
  await program.publish({ type: 'SUBSCRIBE', subscribe: {} })
  await lab.world.advance(1000)
  const { mark } = program
  await lab.run([executorTask('t2', executor)], { executor, launch_executor: false })
  const second = [executorTask('g1', executor), executorTask('g2', executor)]
  await lab.run(second, { executor, launch_executor: false, group: true })
  assert.equal(program.take(), ['SUBSCRIBED', 'LAUNCH t1', 'LAUNCH t2', 'LAUNCH_GROUP g1 g2'])
  await lab.world.advance(60_000)
  program.take()
  // Made before any event came.
  await program.publish({ type: 'SUBSCRIBE', subscribe: {} })
  // Made when the first task was there, and the others were not.
  const unacknowledged_tasks = [executorTask('t1', executor)]
  await program.publish({ type: 'SUBSCRIBE', subscribe: { unacknowledged_tasks, mark } })
  await lab.world.advance(1000)
  assert.equal(program.take(), ['SUBSCRIBED', 'SUBSCRIBED'])
  for (const task of ['t1', 't2', 'g1', 'g2']) assert.equal(lab.outcome(task), [])
  await lab.world.stop()
})

test('tasks sent before the mark of a SUBSCRIBE that does not list them are lost, groups too', async () => {
  const { lab, program } = await subscribed()
  const group = [executorTask('g1', executor), executorTask('g2', executor)]
  await lab.run(group, { executor, launch_executor: false, group: true })
  await lab.run([executorTask('t2', executor)], { executor, launch_executor: false })
  assert.equal(program.take(), ['LAUNCH_GROUP g1 g2', 'LAUNCH t2'])
  await program.subscribe([executorTask('t2', executor)])
  for (const task of ['t1', 'g1', 'g2'])
    assert.equal(lab.outcome(task), ['TASK_DROPPED', 'REASON_AGENT_RESTARTED'])
  assert.equal(lab.outcome('t2'), [])
  await lab.world.stop()
})

test('a SUBSCRIBE without a valid mark drops nothing', async () => {
  const { lab, program } = await subscribed()
  const own = program.mark ?? ''
  for (const mark of [undefined, '', ' ', '1', `other${own}`, `${own}x`, `${own}e99`]) {
    const subscribe = mark === undefined ? {} : { mark }
    assert.is(await program.call({ type: 'SUBSCRIBE', subscribe }), undefined)
    assert.equal(lab.outcome('t1'), [], mark)
  }
  await lab.world.stop()
})

test('the executor is asked whether a task reached it until it says so or the task is dropped', async () => {
  const { lab, program } = await subscribed()
  await program.leave()
  await lab.run([executorTask('t2', executor)], { executor, launch_executor: false })
  const again = await ExecutorProgram.start(lab.world, lab.node, 'e1')
  const first = executorTask('t1', executor)
  await again.subscribe([first])
  assert.equal(again.take(), ['SUBSCRIBED'])
  await lab.world.advance(11_000)
  assert.equal(again.take(), ['HEARTBEAT', 'HEARTBEAT'])
  assert.equal(lab.outcome('t2'), [])
  await again.subscribe([first])
  assert.equal(lab.outcome('t1'), [])
  assert.equal(lab.outcome('t2'), ['TASK_DROPPED', 'REASON_AGENT_RESTARTED'])
  await lab.world.advance(14_000)
  assert.equal(again.take(), ['SUBSCRIBED', 'HEARTBEAT'])
  await lab.world.stop()
})

test('after an interruption of the broker, the agent asks the executor for messages that may be lost', async () => {
  const { lab, program } = await subscribed()
  const { broker } = lab.world
  broker.drop(({ subject }) => subject.endsWith('.event') || subject.endsWith('.call'))
  await lab.run([executorTask('t2', executor)], { executor, launch_executor: false })
  const finished = program.status('t1', 'TASK_FINISHED')
  await program.publish({ type: 'UPDATE', update: { status: finished } })
  await lab.world.settle()
  broker.disconnect('a')
  broker.heal()
  broker.reconnect('a')
  await lab.world.until(() => program.events.length > 0, 1000)
  assert.equal(program.take(), ['HEARTBEAT'])
  await program.subscribe([executorTask('t1', executor)], [finished])
  await lab.world.advance(1000)
  assert.equal([lab.outcome('t1')[0], lab.outcome('t2')[0]], ['TASK_FINISHED', 'TASK_DROPPED'])
  await lab.world.stop()
})

test('an executor that does not answer is asked to subscribe again', async () => {
  const lab = await AgentLab.start()
  await lab.run([executorTask('t1', executor)], { executor })
  const program = await ExecutorProgram.start(lab.world, lab.node, 'e1')
  await program.subscribe()
  await program.update('t1', 'TASK_RUNNING')
  program.take()
  await lab.world.crash(lab.agent)
  await lab.boot()
  const asked = () => program.events.filter(({ type }) => type === 'HEARTBEAT')
  await lab.world.until(() => asked().length === 2, 1500)
  assert.equal(asked(), [
    { type: 'HEARTBEAT', resubscribe: true },
    { type: 'HEARTBEAT', resubscribe: true },
  ])
  await program.subscribe()
  assert.is(program.take().at(-1), 'SUBSCRIBED')
  await lab.world.stop()
})

test('the statuses of a task still name its images after the agent has restarted', async () => {
  const { lab, program } = await subscribed()
  const images = [{ name: 'app', digest: `sha256:${'1'.repeat(64)}` }]
  await program.update('t1', 'TASK_RUNNING', { container_status: { images } })
  await lab.world.advance(1000)
  await lab.world.crash(lab.agent)
  await lab.boot()
  await program.subscribe()
  await program.update('t1', 'TASK_RUNNING', { healthy: true })
  await lab.world.until(() => lab.master.lastStatus('t1').healthy)
  assert.equal(lab.master.lastStatus('t1').container_status.images, images)
  await lab.world.stop()
})

test("messages that arrive after an executor's end do not affect its successor", async () => {
  const { lab, program } = await subscribed()
  die(lab)
  await lab.world.advance(1000)
  assert.is(lab.outcome('t1')[0], 'TASK_FAILED')
  await lab.run([executorTask('t2', executor)], { executor })
  assert.equal(lab.alive, ['sleep infinity; e1'])
  program.take()
  assert.is(await program.subscribe([executorTask('t1', executor)]), 'NO_RESPONDERS')
  const update = { status: program.status('t2', 'TASK_FINISHED') }
  assert.is(await program.call({ type: 'UPDATE', update }), 'NO_RESPONDERS')
  assert.equal(program.take(), [])
  const successor = await ExecutorProgram.start(lab.world, lab.node, 'e1')
  await successor.subscribe()
  assert.equal(successor.take(), ['SUBSCRIBED', 'LAUNCH t2'])
  await successor.update('t2', 'TASK_RUNNING')
  assert.equal(lab.master.statusesOf('t2'), ['TASK_RUNNING'])
  await lab.world.stop()
})

test('messages go both ways', async () => {
  const { lab, program } = await subscribed()
  const bytes = (text: string) => new TextEncoder().encode(text)
  await program.call({ type: 'MESSAGE', message: { data: bytes('up') } })
  const [message] = lab.of<{ readonly data: Uint8Array }>('EXECUTOR_MESSAGE')
  assert.equal(message?.data, bytes('up'))
  lab.master.send(lab.node, FrameworkMessage, { epoch: 1, ...ids, data: bytes('down') })
  await lab.world.settle()
  assert.equal(program.events, [{ type: 'MESSAGE', message: { data: bytes('down') } }])
  await lab.world.stop()
})

test('a kill is an event with the kill policy of the scheduler', async () => {
  const { lab, program } = await subscribed()
  lab.master.kill(lab.node, 't1')
  lab.master.kill(lab.node, 't1', 7000)
  await lab.world.settle()
  const kill = { task_id: { value: 't1' } }
  assert.equal(program.events, [
    { type: 'KILL', kill },
    { type: 'KILL', kill: { ...kill, kill_policy: { grace_period: { nanoseconds: 7e9 } } } },
  ])
  await lab.world.stop()
})

// ---- life and end

test('a program that does not listen keeps its tasks while it runs', async () => {
  const lab = await AgentLab.start({ executor_heartbeat_ms: 1000 })
  await lab.run([executorTask('t1', executor)], { executor })
  const caller = await ExecutorProgram.start(lab.world, lab.node, 'e1')
  await caller.subscribe()
  await caller.leave()
  await lab.world.advance(5000)
  const complaints = lab.world
    .troubles('a')
    .filter(({ message }) => /is not listening/.test(message))
  assert.is(complaints.length, 1)
  assert.equal(lab.alive, ['sleep infinity; e1'])
  const again = await ExecutorProgram.start(lab.world, lab.node, 'e1')
  await again.subscribe()
  await lab.world.advance(2000)
  assert.ok(again.take().includes('HEARTBEAT'))
  await lab.world.stop()
})

test("a program has its own grace period even if it is longer than the agent's, then it is killed", async () => {
  const info = executorInfo('e1', { shutdown_grace_period: { nanoseconds: 20e9 } })
  const { lab, program } = await subscribed({ executor_shutdown_grace_ms: 1000 }, info)
  lab.master.send(lab.node, ShutdownExecutor, { epoch: 1, ...ids })
  lab.master.send(lab.node, ShutdownExecutor, { epoch: 1, ...ids })
  await lab.world.advance(19_000)
  assert.equal(program.take(), ['SHUTDOWN', 'HEARTBEAT'])
  assert.equal(lab.alive, ['sleep infinity; e1'])
  await lab.world.advance(2000)
  assert.equal(lab.alive, [])
  assert.equal(lab.outcome('t1'), ['TASK_FAILED', 'REASON_EXECUTOR_TERMINATED'])
  assert.equal(exits(lab), [137])
  await lab.world.stop()
})

const framework_id = ids.framework_id
const limitedOrders: Record<string, (lab: AgentLab) => void> = {
  preemption: ({ master, node }) =>
    master.send(node, ShutdownExecutor, { epoch: 1, ...ids, max_grace_ms: 10_000 }),
  'the removal of its framework': ({ master, node }) =>
    master.send(node, ShutdownFramework, { epoch: 1, framework_id, max_grace_ms: 10_000 }),
  'a drain': ({ master, node }) =>
    master.send(node, DrainAgent, { epoch: 1, config: { max_grace_period: { nanoseconds: 8e9 } } }),
}

for (const [name, order] of Object.entries(limitedOrders)) {
  test(`a program that ignores all events cannot hold up ${name}`, async () => {
    const info = executorInfo('e1', { shutdown_grace_period: { nanoseconds: 86_400e9 } })
    const { lab } = await subscribed({}, info)
    order(lab)
    await lab.world.advance(9000)
    assert.equal(lab.alive, ['sleep infinity; e1'])
    await lab.world.advance(2000)
    assert.equal(lab.alive, [])
    await lab.world.stop()
  })
}

test('an executor that subscribes during its shutdown gets another SHUTDOWN and no tasks', async () => {
  const { lab, program } = await subscribed()
  lab.master.send(lab.node, ShutdownExecutor, { epoch: 1, ...ids })
  await lab.world.settle()
  program.take()
  await program.subscribe()
  assert.equal([...new Set(program.take())], ['SHUTDOWN'])
  await lab.run([executorTask('t2', executor)], { executor, launch_executor: false })
  assert.equal(lab.outcome('t2'), ['TASK_DROPPED', 'REASON_EXECUTOR_TERMINATED'])
  await lab.world.advance(10_000)
  await lab.world.stop()
})

test('updates sent before the end of an executor count, even if its exit is noticed first', async () => {
  let latencyMs = 20
  const lab = await AgentLab.start({}, { broker: { latencyMs: () => latencyMs } })
  const program = await ExecutorProgram.start(lab.world, lab.node, 'e1')
  await lab.run([executorTask('t1', executor)], { executor })
  await lab.world.until(() => lab.alive.length > 0)
  await program.subscribe()
  const status = program.status('t1', 'TASK_FINISHED')
  await program.publish({ type: 'UPDATE', update: { status } })
  die(lab)
  await lab.world.advance(1000)
  assert.equal(lab.master.statusesOf('t1'), ['TASK_FINISHED'])
  assert.equal(exits(lab), [137])
  latencyMs = 0
  await lab.world.stop()
})

test('without a broker, the end of a program is reported a little later', async () => {
  const { lab } = await subscribed()
  lab.world.broker.disconnect('a')
  die(lab)
  await lab.world.advance(5000)
  lab.world.broker.reconnect('a')
  await lab.world.until(() => lab.outcome('t1')[0] === 'TASK_FAILED', 120_000)
  await lab.world.stop()
})

test("if the executor's actor crashes, the program is killed and its tasks fail", async () => {
  const { lab } = await subscribed()
  const cell = [...lab.agent.cells()].find(({ id }) => id.startsWith('executor-'))
  lab.agent.call(cell!, () => {
    throw new Error('a fault')
  })
  await lab.world.advance(1000)
  assert.equal(lab.outcome('t1'), ['TASK_FAILED', 'REASON_EXECUTOR_TERMINATED'])
  assert.equal(lab.alive, [])
  assert.equal(exits(lab), [-1])
  await lab.world.stop()
})

test('an executor that calls itself idle is shut down, unless a task is on its way', async () => {
  const { lab, program } = await subscribed()
  await program.call({ type: 'HEARTBEAT', idle: true })
  assert.equal(program.take(), [])
  await program.update('t1', 'TASK_FINISHED')
  program.take()
  await program.call({ type: 'HEARTBEAT' })
  assert.equal(program.take(), [])
  await program.call({ type: 'HEARTBEAT', idle: true })
  assert.equal(program.take(), ['SHUTDOWN'])
  await lab.run([executorTask('t2', executor)], { executor, launch_executor: false })
  assert.equal(lab.outcome('t2'), ['TASK_DROPPED', 'REASON_EXECUTOR_TERMINATED'])
  await lab.world.stop()
})

test.run()
