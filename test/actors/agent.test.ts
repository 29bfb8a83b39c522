/** What an agent does with the tasks it is sent: launching, killing, draining. */
import {
  DrainAgent,
  KillTask,
  RunTasks,
  ShutdownExecutor,
  ShutdownFramework,
} from '../../protocol/agent/index.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { AgentLab } from '../support/agent-lab.ts'
import { ExecutorProgram, executorInfo, executorTask } from '../support/executor-program.ts'
import { commandTask, testFramework } from '../support/scripted-master.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('agent: launches and kills')
const SANDBOXES = '/a/slaves/A1/frameworks/F1/executors'
const forever = (id: string, more: Partial<TaskInfo> = {}) =>
  commandTask(id, `sleep infinity; ${id}`, more)
/** What every launch waits for: the disk takes that long to make a sandbox. */
const slowSandboxes = (lab: AgentLab, ms: number) =>
  lab.world.ports('a').disk.setFaults({
    latencyMs: (operation) => (operation === 'makeDirectory' ? ms : 0),
  })

// ---- launching

test('the agent refuses tasks with unsupported features, and names the feature', async () => {
  const lab = await AgentLab.start()
  const value = 'sleep infinity'
  const { command: _, ...nothing } = commandTask('nothing', '')
  const image = { type: 'DOCKER', docker: { name: 'debian' } } as const
  const volumes = [{ mode: 'RO', container_path: 'x', host_path: '/' } as const]
  const network_infos = [{ name: 'bridge' }]
  const cases: ReadonlyArray<readonly [TaskInfo, RegExp]> = [
    [commandTask('a/b', value), /^the id of the task/],
    [nothing, /neither a command nor an executor/],
    [commandTask('uri', '', { command: { value, uris: [{ value: 'gopher://x/y' }] } }), /http/],
    [commandTask('image', value, { container: { type: 'MESOS', mesos: { image } } }), /images/],
    [commandTask('volume', value, { container: { type: 'MESOS', volumes } }), /volume 'x'/],
    [commandTask('network', value, { container: { type: 'MESOS', network_infos } }), /network/],
  ]
  for (const [task, message] of cases) {
    await lab.run([task])
    const id = task.task_id.value
    assert.equal(lab.outcome(id), ['TASK_ERROR', 'REASON_TASK_INVALID'], id)
    assert.match(lab.master.lastStatus(id)?.message ?? '', message)
  }
  assert.equal(lab.alive, [])
  await lab.world.stop()
})

test('an executor without a command does not start', async () => {
  const lab = await AgentLab.start()
  const executor = { executor_id: { value: 'e1' } }
  await lab.run([executorTask('t1', executor)], { executor })
  assert.equal(lab.outcome('t1'), ['TASK_ERROR', 'REASON_TASK_INVALID'])
  assert.equal(exits(lab), ['e1 -1'])
  await lab.world.stop()
})

test('one refused task does not affect others, but takes its task group along', async () => {
  const lab = await AgentLab.start()
  await lab.run([forever('good'), commandTask('b/d', 'true')])
  assert.equal(lab.outcome('b/d'), ['TASK_ERROR', 'REASON_TASK_INVALID'])
  assert.is(lab.outcome('good')[0], 'TASK_RUNNING')
  const executor = executorInfo('e1')
  await lab.run([executorTask('g1', executor), executorTask('g/2', executor)], {
    executor,
    group: true,
  })
  for (const id of ['g1', 'g/2']) {
    assert.equal(lab.outcome(id), ['TASK_ERROR', 'REASON_TASK_GROUP_INVALID'])
  }
  assert.equal(lab.alive, ['sleep infinity; good'])
  await lab.world.stop()
})

test('launches for another agent, or sent before registration, are ignored', async () => {
  const lab = await AgentLab.start()
  await lab.run([forever('t1')])
  const { length } = lab.master.updates
  await lab.run([forever('t1')])
  await lab.run([forever('t2', { agent_id: { value: 'A2' } })])
  await lab.world.advance(60_000)
  assert.is(lab.master.updates.length, length)
  assert.equal(lab.alive, ['sleep infinity; t1'])
  await lab.world.stop()
})

test('frameworks without the PARTITION_AWARE capability get TASK_LOST instead of TASK_DROPPED', async () => {
  const lab = await AgentLab.start()
  const { capabilities: _, ...framework_info } = testFramework
  const executor = executorInfo('e1')
  await lab.run([executorTask('t1', executor)], {
    framework_info,
    executor,
    launch_executor: false,
  })
  assert.equal(lab.outcome('t1'), ['TASK_LOST', 'REASON_EXECUTOR_TERMINATED'])
  await lab.world.stop()
})

test("a sandbox holds the output of its task, and is found by the executor's name", async () => {
  const lab = await AgentLab.start()
  await lab.run([commandTask('t1', 'echo hello')])
  await lab.world.advance(1)
  assert.is(lab.outcome('t1')[0], 'TASK_FINISHED')
  const { disk } = lab.world.ports('a')
  const output = await lab.world.run(disk.readFile(`${SANDBOXES}/t1/runs/latest/stdout`))
  assert.is(new TextDecoder().decode(output), 'hello\n')
  // The next run of the same name has a place of its own.
  const before = await lab.world.run(disk.readlink(`${SANDBOXES}/t1/runs/latest`))
  await lab.run([forever('t1')])
  const after = await lab.world.run(disk.readlink(`${SANDBOXES}/t1/runs/latest`))
  assert.is.not(after, before)
  assert.ok(await lab.exists(`${SANDBOXES}/t1/runs/${before}/stdout`))
  await lab.world.stop()
})

test('if the sandbox cannot be made, all tasks of the executor are dropped and its resources are free', async () => {
  const lab = await AgentLab.start()
  const { disk } = lab.world.ports('a')
  disk.setFaults({
    fail: (operation, path) =>
      operation === 'makeDirectory' && path.includes('/e1/') ? 'NO_SPACE' : undefined,
    latencyMs: (operation) => (operation === 'makeDirectory' ? 50 : 0),
  })
  const executor = executorInfo('e1')
  await lab.run([executorTask('first', executor)], { executor })
  await lab.run([executorTask('second', executor)], { executor, launch_executor: false })
  await lab.world.advance(1000)
  for (const id of ['first', 'second']) {
    assert.equal(lab.outcome(id), ['TASK_DROPPED', 'REASON_EXECUTOR_TERMINATED'])
    assert.match(lab.master.lastStatus(id)?.message ?? '', /^could not create the sandbox: /)
  }
  assert.equal(exits(lab), ['e1 -1'])
  assert.equal(lab.alive, [])
  disk.setFaults({})
  await lab.run([executorTask('third', executor)], { executor })
  assert.equal(lab.alive, ['sleep infinity; e1'])
  await lab.world.stop()
})

test('an executor starts once its sandbox exists, and gets its tasks in order', async () => {
  const lab = await AgentLab.start()
  slowSandboxes(lab, 100)
  const executor = executorInfo('e1')
  const program = await ExecutorProgram.start(lab.world, lab.node, 'e1')
  await lab.run([executorTask('t1', executor)], { executor })
  await lab.run([executorTask('t2', executor), executorTask('t3', executor)], {
    executor,
    launch_executor: false,
    group: true,
  })
  // Their own record is written by now.
  assert.equal(lab.alive, [])
  await lab.world.advance(1000)
  assert.equal(lab.alive, ['sleep infinity; e1'])
  await program.subscribe()
  assert.equal(program.take(), ['SUBSCRIBED', 'LAUNCH t1', 'LAUNCH_GROUP t2 t3'])
  await lab.world.stop()
})

/** Executors that the master was told the end of, with their status. */
function exits(lab: AgentLab): string[] {
  type Exit = { readonly executor_id: { readonly value: string }; readonly status: number }
  return lab
    .of<Exit>('EXITED_EXECUTOR')
    .map(({ executor_id, status }) => `${executor_id.value} ${status}`)
}

test('the resources of a refused executor are given back', async () => {
  const lab = await AgentLab.start()
  lab.master.send(lab.node, DrainAgent, { epoch: 1, config: {} })
  const executor = executorInfo('e1')
  await lab.run([executorTask('t1', executor)], { executor })
  assert.equal(lab.outcome('t1'), ['TASK_DROPPED', 'REASON_AGENT_DRAINING'])
  assert.equal(exits(lab), ['e1 -1'])
  // This one lives, as far as the master knows: nothing was taken for it.
  await lab.run([executorTask('t2', executor)], { executor, launch_executor: false })
  assert.equal(exits(lab), ['e1 -1'])
  await lab.world.stop()
})

test('if master and agent disagree on whether an executor is running, it is restarted', async () => {
  const lab = await AgentLab.start()
  const executor = executorInfo('e1')
  const program = await ExecutorProgram.start(lab.world, lab.node, 'e1')
  await lab.run([executorTask('t1', executor)], { executor })
  await program.subscribe()
  await lab.run([executorTask('t2', executor)], { executor })
  assert.equal(lab.outcome('t2'), ['TASK_DROPPED', 'REASON_EXECUTOR_TERMINATED'])
  assert.is(program.take().at(-1), 'SHUTDOWN')
  await lab.run([executorTask('t3', executor)], { executor, launch_executor: false })
  assert.equal(lab.outcome('t3'), ['TASK_DROPPED', 'REASON_EXECUTOR_TERMINATED'])
  await lab.world.advance(10_000)
  assert.equal(exits(lab), ['e1 137'])
  await lab.run([executorTask('t4', executor)], { executor })
  assert.equal(lab.alive, ['sleep infinity; e1'])
  await lab.world.stop()
})

// ---- killing

test('a task killed before it starts never starts, and reports one status', async () => {
  const lab = await AgentLab.start()
  slowSandboxes(lab, 100)
  await lab.run([forever('t1')])
  lab.master.kill(lab.node, 't1')
  lab.master.kill(lab.node, 't1')
  await lab.world.advance(10_000)
  assert.equal(lab.master.statusesOf('t1'), ['TASK_KILLED'])
  assert.is(lab.outcome('t1')[1], 'REASON_TASK_KILLED_DURING_LAUNCH')
  assert.equal(lab.alive, [])
  await lab.restart()
  await lab.world.advance(10_000)
  assert.equal(lab.master.statusesOf('t1'), ['TASK_KILLED'])
  await lab.world.stop()
})

test('a group member killed before its executor subscribes takes its group and the executor along', async () => {
  const lab = await AgentLab.start()
  const executor = executorInfo('e1')
  const group = [executorTask('g1', executor), executorTask('g2', executor)]
  const program = await ExecutorProgram.start(lab.world, lab.node, 'e1')
  await lab.run(group, { executor, group: true })
  lab.master.kill(lab.node, 'g2')
  await lab.world.settle()
  for (const id of ['g1', 'g2']) {
    assert.equal(lab.outcome(id), ['TASK_KILLED', 'REASON_TASK_KILLED_DURING_LAUNCH'])
  }
  await program.subscribe()
  assert.equal([...new Set(program.take())], ['SHUTDOWN'])
  await lab.world.advance(10_000)
  assert.equal(lab.alive, [])
  assert.equal(exits(lab), ['e1 137'])
  await lab.world.stop()
})

test('the last status of a preempted task names the role that waits', async () => {
  const lab = await AgentLab.start()
  await lab.run([forever('t1')])
  const ids = { framework_id: { value: 'F1' }, task_id: { value: 't1' } }
  lab.master.send(lab.node, KillTask, { epoch: 1, ...ids, preempted_for: 'prod' })
  await lab.world.advance(10_000)
  assert.equal(lab.outcome('t1'), ['TASK_KILLED', 'REASON_CONTAINER_PREEMPTED'])
  assert.is(lab.master.lastStatus('t1')?.message, "preempted for role 'prod'")
  await lab.world.stop()
})

test('the agent repeats a kill until the executor has ended the task', async () => {
  const lab = await AgentLab.start()
  const executor = executorInfo('e1')
  const program = await ExecutorProgram.start(lab.world, lab.node, 'e1')
  await lab.run([executorTask('t1', executor)], { executor })
  await program.subscribe()
  program.take()
  const kills = () => program.take().filter((event) => event === 'KILL t1').length
  lab.master.kill(lab.node, 't1')
  await lab.world.settle()
  assert.is(kills(), 1)
  await lab.world.advance(20_000)
  assert.is(kills(), 2)
  await program.update('t1', 'TASK_KILLED')
  await lab.world.advance(60_000)
  assert.is(kills(), 0)
  await lab.world.stop()
})

test('a task that is killed twice ends once', async () => {
  const lab = await AgentLab.start()
  await lab.run([forever('t1')])
  lab.master.kill(lab.node, 't1')
  lab.master.kill(lab.node, 't1')
  await lab.world.advance(60_000)
  lab.master.kill(lab.node, 't1')
  await lab.world.advance(60_000)
  assert.equal(lab.master.statusesOf('t1').slice(2), ['TASK_KILLING', 'TASK_KILLED'])
  await lab.world.stop()
})

test('killing an unknown task is answered with its status', async () => {
  const lab = await AgentLab.start()
  await lab.run([forever('t1')])
  lab.master.kill(lab.node, 'nobody')
  lab.master.send(lab.node, KillTask, {
    epoch: 1,
    framework_id: { value: 'F9' },
    task_id: { value: 'stranger' },
  })
  await lab.world.settle()
  assert.equal(lab.outcome('nobody'), ['TASK_DROPPED', 'REASON_EXECUTOR_TERMINATED'])
  // What it may know is not known of a framework that is not here.
  assert.equal(lab.outcome('stranger'), ['TASK_LOST', 'REASON_EXECUTOR_TERMINATED'])
  await lab.world.stop()
})

test('a kill is carried out while the agent is not registered, and reported afterwards', async () => {
  const lab = await AgentLab.start()
  await lab.run([forever('t1')])
  lab.master.admits = false
  lab.master.ping(lab.node, false)
  await lab.world.settle()
  lab.master.kill(lab.node, 't1')
  await lab.world.advance(5000)
  assert.equal(lab.alive, [])
  assert.is(lab.outcome('t1')[0], 'TASK_RUNNING')
  lab.master.admits = true
  await lab.world.advance(60_000)
  assert.equal(lab.master.statusesOf('t1').slice(-2), ['TASK_KILLING', 'TASK_KILLED'])
  await lab.world.stop()
})

test('when an executor ends its tasks end, and undelivered tasks are killed at once', async () => {
  const lab = await AgentLab.start()
  const executor = executorInfo('e1')
  const program = await ExecutorProgram.start(lab.world, lab.node, 'e1')
  await lab.run([executorTask('t1', executor)], { executor })
  await program.subscribe()
  slowSandboxes(lab, 100)
  await lab.run([executorTask('t2', executor)], { executor, launch_executor: false })
  const ids = { framework_id: { value: 'F1' }, executor_id: { value: 'e1' } }
  lab.master.send(lab.node, ShutdownExecutor, { epoch: 1, ...ids })
  await lab.world.settle()
  assert.is(program.take().at(-1), 'SHUTDOWN')
  await program.update('t1', 'TASK_KILLED')
  await lab.world.advance(10_000)
  assert.equal(lab.master.statusesOf('t1'), ['TASK_KILLED'])
  assert.match(lab.outcome('t2')[0] ?? '', /KILLED|FAILED/)
  assert.equal(exits(lab), ['e1 137'])
  await lab.world.stop()
})

test('the tasks of a removed framework end without status updates', async () => {
  const lab = await AgentLab.start()
  slowSandboxes(lab, 100)
  lab.master.acknowledges = false
  await lab.run([forever('t1')])
  await lab.world.advance(1000)
  await lab.run([forever('pending')])
  const { length } = lab.master.updates
  lab.master.send(lab.node, ShutdownFramework, { epoch: 1, framework_id: { value: 'F1' } })
  await lab.world.advance(60_000)
  assert.equal(lab.alive, [])
  assert.is(lab.master.updates.length, length)
  await lab.restart()
  assert.equal(lab.report().tasks, [])
  await lab.world.advance(60_000)
  assert.is(lab.master.updates.length, length)
  // Its id is free.
  await lab.run([forever('t1')])
  await lab.world.advance(1000)
  assert.equal(lab.alive, ['sleep infinity; t1'])
  await lab.world.stop()
})

test('a launch under the id of a removed framework is dropped while its former tasks end', async () => {
  const lab = await AgentLab.start()
  slowSandboxes(lab, 1000)
  await lab.run([forever('same')])
  lab.master.send(lab.node, ShutdownFramework, { epoch: 1, framework_id: { value: 'F1' } })
  await lab.run([forever('same'), forever('other')])
  await lab.world.advance(60_000)
  for (const id of ['same', 'other']) {
    assert.match(lab.master.lastStatus(id)?.state ?? '', /^TASK_(DROPPED|LOST)$/)
    assert.match(lab.master.lastStatus(id)?.message ?? '', /former tasks are ending/)
  }
  assert.equal(lab.alive, [])
  await lab.world.stop()
})

// ---- draining

test("a draining agent ends its tasks within the operator's time limit", async () => {
  const lab = await AgentLab.start()
  const deaf = { onTerminate: 'ignore' } as const
  lab.world.ports('a').processes.script(({ args }) => args[1]?.endsWith('deaf') === true, deaf)
  const grace_period = { nanoseconds: 60e9 }
  await lab.run([forever('deaf', { kill_policy: { grace_period } }), forever('t2')])
  const config = { max_grace_period: { nanoseconds: 10e9 } }
  lab.master.send(lab.node, DrainAgent, { epoch: 1, config })
  await lab.world.advance(9000)
  assert.equal(lab.alive, ['sleep infinity; deaf'])
  assert.equal(lab.outcome('deaf'), ['TASK_KILLING', 'REASON_AGENT_DRAINING'])
  assert.equal(lab.outcome('t2'), ['TASK_KILLED', 'REASON_AGENT_DRAINING'])
  await lab.world.advance(1000)
  assert.equal(lab.outcome('deaf'), ['TASK_KILLED', 'REASON_AGENT_DRAINING'])
  await lab.run([forever('t3')])
  assert.equal(lab.outcome('t3'), ['TASK_DROPPED', 'REASON_AGENT_DRAINING'])
  lab.master.send(lab.node, DrainAgent, { epoch: 1 })
  await lab.run([forever('t4')])
  assert.is(lab.outcome('t4')[0], 'TASK_RUNNING')
  await lab.world.stop()
})

test('tasks of an agent that is drained and marked gone end as gone by operator', async () => {
  const lab = await AgentLab.start()
  await lab.run([forever('t1')])
  const { capabilities: _, ...unaware } = testFramework
  const framework_info = { ...unaware, id: { value: 'F2' } }
  lab.master.send(lab.node, RunTasks, {
    epoch: 1,
    framework_info,
    tasks: [forever('t2')],
    launch_executor: true,
    group: false,
  })
  await lab.world.settle()
  lab.master.send(lab.node, DrainAgent, { epoch: 1, config: { mark_gone: true } })
  await lab.world.advance(10_000)
  assert.equal(lab.outcome('t1'), ['TASK_GONE_BY_OPERATOR', 'REASON_AGENT_DRAINING'])
  assert.equal(lab.outcome('t2'), ['TASK_KILLED', 'REASON_AGENT_DRAINING'])
  await lab.world.stop()
})

test('a task with a drain delay continues until its framework has replaced it or the delay has passed', async () => {
  const lab = await AgentLab.start()
  const kill_policy = { drain_delay: { nanoseconds: 60e9 } }
  await lab.run([forever('t1', { kill_policy }), forever('t2', { kill_policy }), forever('t3')])
  const config = { max_grace_period: { nanoseconds: 30e9 } }
  lab.master.send(lab.node, DrainAgent, { epoch: 1, config })
  await lab.world.advance(1000)
  assert.equal(lab.outcome('t1'), ['TASK_RUNNING', 'REASON_AGENT_DRAINING'])
  assert.equal(lab.outcome('t3'), ['TASK_KILLED', 'REASON_AGENT_DRAINING'])
  await lab.world.advance(20_000)
  // As after an interruption of the connection.
  lab.master.send(lab.node, DrainAgent, { epoch: 1, config })
  await lab.world.advance(3000)
  assert.equal(lab.alive, ['sleep infinity; t1', 'sleep infinity; t2'])
  // The task's end gets the last 5 s of the operator's period.
  await lab.world.advance(2000)
  assert.equal(lab.outcome('t1'), ['TASK_KILLED', 'REASON_AGENT_DRAINING'])
  lab.master.send(lab.node, DrainAgent, { epoch: 1 })
  await lab.run([forever('t4', { kill_policy })])
  lab.master.send(lab.node, DrainAgent, { epoch: 1, config: {} })
  await lab.world.advance(1000)
  lab.master.send(lab.node, DrainAgent, { epoch: 1 })
  await lab.world.advance(100_000)
  assert.equal(lab.alive, ['sleep infinity; t4'])
  await lab.world.stop()
})

test.run()
