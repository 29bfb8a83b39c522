/** What of an agent's tasks survives its process, and its host. */
import Value from 'typebox/value'
import agentModule from '../../actors/agent/index.ts'
import { ShutdownAgent, ShutdownFramework } from '../../protocol/agent/index.ts'
import type { TaskStatus } from '../../protocol/v1/status.ts'
import { isTerminal } from '../../protocol/v1/status.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { describeError } from '../../src/base/command-error.ts'
import { childrenOf } from '../../src/host/node/host.ts'
import { AgentLab } from '../support/agent-lab.ts'
import { ExecutorProgram, executorInfo, executorTask } from '../support/executor-program.ts'
import { create, reserve, reserved, volume } from '../support/operations.ts'
import { commandTask, testFramework } from '../support/scripted-master.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('agent: recovery')
const forever = (id: string, more: Partial<TaskInfo> = {}) =>
  commandTask(id, `sleep infinity; ${id}`, more)

/** The agent is not there for as long as `meanwhile` takes. */
async function away(lab: AgentLab, meanwhile: () => unknown): Promise<void> {
  await lab.world.crash(lab.agent)
  await meanwhile()
  await lab.startAgent()
}

const reported = (lab: AgentLab) => lab.report().tasks.map(({ task_id }) => task_id.value)
const uuids = (statuses: readonly TaskStatus[]) =>
  new Set(statuses.map(({ uuid }) => Buffer.from(uuid!).toString('hex')))
const heard = (lab: AgentLab, task: string) =>
  lab.master.updates.map(({ status }) => status).filter((status) => status.task_id.value === task)

// ---- commands

test('a running task is recovered unchanged', async () => {
  const lab = await AgentLab.start()
  await lab.run([forever('t1')])
  const [before] = lab.world.ports('a').processes.running()
  await lab.restart()
  const [after] = lab.world.ports('a').processes.running()
  assert.is(after?.pid, before?.pid)
  assert.equal(reported(lab), ['t1'])
  assert.equal(lab.master.statusesOf('t1'), ['TASK_STARTING', 'TASK_RUNNING'])
  lab.master.kill(lab.node, 't1')
  await lab.world.advance(1000)
  assert.is(lab.outcome('t1')[0], 'TASK_KILLED')
  await lab.world.stop()
})

test('a task that ended while the agent was down reports its exit status', async () => {
  const lab = await AgentLab.start()
  await lab.run([commandTask('good', 'sleep 10'), commandTask('bad', 'sleep 10; exit 3')])
  await away(lab, () => lab.world.advance(20_000))
  await lab.world.advance(1000)
  assert.is(lab.outcome('good')[0], 'TASK_FINISHED')
  assert.is(lab.outcome('bad')[0], 'TASK_FAILED')
  assert.is(lab.master.lastStatus('bad')?.message, 'Command exited with status 3')
  await lab.world.stop()
})

test('a task whose exit status was lost with its watcher has failed', async () => {
  const lab = await AgentLab.start()
  await lab.run([forever('t1')])
  const { disk, processes } = lab.world.ports('a')
  await away(lab, async () => {
    disk.setFaults({ fail: (operation) => (operation === 'write' ? 'IO' : undefined) })
    processes.kill(processes.running()[0]!.pid, 'SIGKILL', true)
    await lab.world.settle()
    disk.setFaults({})
  })
  await lab.world.advance(5000)
  assert.equal(lab.outcome('t1'), ['TASK_FAILED', 'REASON_EXECUTOR_TERMINATED'])
  await lab.world.stop()
})

test('containers end when the records of their agent are gone', async () => {
  const lab = await AgentLab.start()
  await lab.run([forever('t1')])
  const { storage, processes } = lab.world.ports('a')
  assert.is(processes.running().length, 1)
  await away(lab, () => storage.wipe())
  await lab.world.advance(1000)
  assert.equal(processes.running(), [])
  await lab.world.stop()
})

test('a task that had not started is dropped, and can never start', async () => {
  const lab = await AgentLab.start()
  const { disk } = lab.world.ports('a')
  // Its record is written at once, its sandbox is not.
  disk.setFaults({ latencyMs: (operation) => (operation === 'makeDirectory' ? 1000 : 0) })
  await lab.run([forever('t1')])
  disk.setFaults({})
  await lab.restart()
  await lab.world.advance(5000)
  assert.equal(lab.outcome('t1'), ['TASK_DROPPED', 'REASON_AGENT_RESTARTED'])
  assert.equal(lab.alive, [])
  await lab.world.stop()
})

test('whenever the agent dies, a task that it knew still runs or has ended exactly once', async () => {
  const outcomes = new Set<string>()
  for (let ms = 0; ms <= 120; ms += 5) {
    const lab = await AgentLab.start()
    const { disk } = lab.world.ports('a')
    disk.setFaults({ latencyMs: () => 10 })
    await lab.run([forever('t1')])
    await lab.world.advance(ms)
    await lab.world.crash(lab.agent)
    disk.setFaults({})
    await lab.startAgent()
    const known = reported(lab).includes('t1') || heard(lab, 't1').length > 0
    await lab.world.advance(20_000)
    const ends = heard(lab, 't1').filter(({ state }) => isTerminal(state))
    const state = known ? lab.outcome('t1')[0] : 'unknown'
    assert.is(lab.alive.length, state === 'TASK_RUNNING' ? 1 : 0, `${state} after ${ms} ms`)
    assert.is(uuids(ends).size, known && lab.alive.length === 0 ? 1 : 0, `${state} after ${ms} ms`)
    outcomes.add(`${state}`)
    await lab.world.stop()
  }
  // Its record is written at once here: it is never unknown.
  assert.equal([...outcomes], ['TASK_DROPPED', 'TASK_RUNNING'])
})

test('a kill in progress continues', async () => {
  const lab = await AgentLab.start()
  const { processes } = lab.world.ports('a')
  processes.script(({ args }) => args[1]?.endsWith('deaf') === true, { onTerminate: 'ignore' })
  await lab.run([forever('deaf')])
  lab.master.kill(lab.node, 'deaf')
  await lab.world.settle()
  assert.is(lab.outcome('deaf')[0], 'TASK_KILLING')
  await lab.restart()
  await lab.world.advance(10_000)
  const states = ['TASK_STARTING', 'TASK_RUNNING', 'TASK_KILLING', 'TASK_KILLED']
  assert.equal(lab.master.statusesOf('deaf'), states)
  await lab.world.stop()
})

test("a task's time limit runs on while the agent is down", async () => {
  const lab = await AgentLab.start()
  await lab.run([forever('t1', { max_completion_time: { nanoseconds: 100e9 } })])
  await lab.world.advance(60_000)
  await away(lab, () => lab.world.advance(10_000))
  await lab.world.advance(27_000)
  assert.is(lab.outcome('t1')[0], 'TASK_RUNNING')
  await lab.world.advance(5000)
  assert.equal(lab.outcome('t1'), ['TASK_FAILED', 'REASON_MAX_COMPLETION_TIME_REACHED'])
  await lab.world.stop()
})

test('all tasks of a framework that does not checkpoint end with the agent', async () => {
  const lab = await AgentLab.start()
  const framework_info = { ...testFramework, checkpoint: false }
  lab.master.acknowledges = false
  // The last one has ended, and its executor with it.
  await lab.run([forever('t1'), commandTask('t2', 'true')], { framework_info })
  await lab.world.advance(1)
  await lab.restart()
  await lab.world.advance(10_000)
  assert.equal(lab.alive, [])
  assert.equal(lab.report().frameworks, [])
  await lab.world.stop()
})

test('nothing is reported for a framework that has ended, whenever the agent dies', async () => {
  for (const dies of ['restart', 'reboot'] as const) {
    const lab = await AgentLab.start()
    const { processes } = lab.world.ports('a')
    processes.script(({ args }) => args[1]?.endsWith('deaf') === true, { onTerminate: 'ignore' })
    await lab.run([forever('deaf')])
    const { length } = lab.master.updates
    const end = { epoch: 1, framework_id: { value: 'F1' } }
    lab.master.send(lab.node, ShutdownFramework, end)
    await lab.world.settle()
    assert.is(lab.alive.length, 1)
    await lab[dies]()
    assert.equal(reported(lab), [])
    await lab.world.advance(10_000)
    assert.equal(lab.alive, [])
    assert.is(lab.master.updates.length, length)
    assert.equal(lab.kept, ['age', 'agent', 'boot', 'meter'])
    await lab.world.stop()
  }
})

// ---- custom executors

/** A framework's program with one task, subscribed. */
async function withProgram(lab: AgentLab) {
  const executor = executorInfo('e1')
  const program = await ExecutorProgram.start(lab.world, lab.node, 'e1')
  const task = executorTask('t1', executor)
  await lab.run([task], { executor })
  await program.subscribe()
  assert.equal(program.take(), ['SUBSCRIBED', 'LAUNCH t1'])
  return { executor, program, task }
}

test('an executor that outlived the agent is asked to subscribe, and continues', async () => {
  const lab = await AgentLab.start()
  const { executor, program } = await withProgram(lab)
  await program.update('t1', 'TASK_RUNNING')
  program.take()
  await lab.world.crash(lab.agent)
  await lab.boot()
  await lab.world.until(() => program.events.some(({ type }) => type === 'HEARTBEAT'), 1000)
  await program.subscribe()
  assert.is(program.take().at(-1), 'SUBSCRIBED')
  await program.update('t1', 'TASK_FINISHED')
  await lab.world.advance(5000)
  assert.is(lab.outcome('t1')[0], 'TASK_FINISHED')
  await lab.run([executorTask('t2', executor)], { executor, launch_executor: false })
  assert.is(program.take().at(-1), 'LAUNCH t2')
  await lab.world.stop()
})

test('an update that the executor repeats reaches the scheduler once', async () => {
  const lab = await AgentLab.start()
  const { program } = await withProgram(lab)
  const starting = await program.update('t1', 'TASK_STARTING')
  await program.update('t1', 'TASK_RUNNING')
  await lab.world.crash(lab.agent)
  await lab.boot()
  await lab.world.settle()
  program.take()
  // The acknowledgement of the first was lost.
  await program.subscribe([], [starting])
  assert.equal(program.take(), ['SUBSCRIBED', 'ACKNOWLEDGED'])
  await lab.world.advance(5000)
  assert.equal(
    lab.report().tasks.map(({ state }) => state),
    ['TASK_RUNNING'],
  )
  assert.equal(lab.master.statusesOf('t1'), ['TASK_STARTING', 'TASK_RUNNING'])
  await lab.world.stop()
})

test('a task that did not reach its executor is dropped when the executor returns', async () => {
  const lab = await AgentLab.start()
  const { program, task } = await withProgram(lab)
  await lab.world.crash(lab.agent)
  await lab.boot()
  await lab.world.settle()
  // It has the first task, of which it told nothing yet; of the second it never heard.
  await program.subscribe([task])
  await lab.world.advance(5000)
  assert.equal(lab.master.statusesOf('t1'), [])
  await lab.world.crash(lab.agent)
  await lab.boot()
  await lab.world.settle()
  await program.subscribe()
  await lab.world.advance(5000)
  assert.equal(lab.outcome('t1'), ['TASK_DROPPED', 'REASON_AGENT_RESTARTED'])
  await lab.world.stop()
})

test('a SUBSCRIBE sent before the agent restarted drops nothing', async () => {
  const lab = await AgentLab.start()
  const { program, task } = await withProgram(lab)
  const { mark } = program
  await lab.world.crash(lab.agent)
  await lab.boot()
  await program.publish({ type: 'SUBSCRIBE', subscribe: { mark } })
  await lab.world.advance(4000)
  assert.equal(lab.outcome('t1'), [])
  program.take()
  await lab.world.until(() => program.events.some(({ type }) => type === 'HEARTBEAT'), 5000)
  await program.subscribe([task])
  await program.update('t1', 'TASK_RUNNING')
  assert.is(lab.master.lastStatus('t1')?.state, 'TASK_RUNNING')
  await lab.world.stop()
})

test('an executor that does not return in time is destroyed, and its tasks are gone', async () => {
  const lab = await AgentLab.start({ executor_reregistration_timeout_ms: 2000 })
  const { program } = await withProgram(lab)
  await program.update('t1', 'TASK_RUNNING')
  await lab.restart()
  await lab.world.advance(5000)
  assert.equal(lab.outcome('t1'), ['TASK_GONE', 'REASON_EXECUTOR_REREGISTRATION_TIMEOUT'])
  assert.equal(lab.alive, [])
  await lab.world.stop()
})

test('the tasks of an executor that ended while the agent was down have ended too', async () => {
  const lab = await AgentLab.start()
  const { program } = await withProgram(lab)
  await program.update('t1', 'TASK_RUNNING')
  const { processes } = lab.world.ports('a')
  await away(lab, () => processes.kill(processes.running()[0]!.pid, 'SIGKILL', true))
  await lab.world.advance(5000)
  assert.equal(lab.outcome('t1'), ['TASK_FAILED', 'REASON_EXECUTOR_TERMINATED'])
  assert.is(lab.master.lastStatus('t1')?.message, 'the executor exited with status 137')
  await lab.world.stop()
})

test('an idle executor is kept for later tasks', async () => {
  const lab = await AgentLab.start()
  const { executor, program } = await withProgram(lab)
  await program.update('t1', 'TASK_FINISHED')
  await lab.world.crash(lab.agent)
  await lab.boot()
  await lab.world.settle()
  program.take()
  await program.subscribe()
  assert.equal(program.take(), ['SUBSCRIBED'])
  await lab.world.advance(10_000)
  await lab.run([executorTask('t2', executor)], { executor, launch_executor: false })
  assert.equal(program.take().slice(-1), ['LAUNCH t2'])
  await lab.world.stop()
})

// ---- the host and the work directory

test('after a reboot the agent keeps its id, and its tasks have failed', async () => {
  const lab = await AgentLab.start()
  await lab.run([forever('t1')])
  await lab.reboot()
  assert.is(lab.report().agent_info.id?.value, 'A1')
  await lab.world.advance(1000)
  assert.equal(lab.outcome('t1'), ['TASK_FAILED', 'REASON_EXECUTOR_TERMINATED'])
  assert.is(lab.master.lastStatus('t1')?.message, 'the host was rebooted')
  await lab.restart()
  assert.equal(reported(lab), [])
  await lab.world.stop()
})

test('an executor that was idle when the host went down may be started again', async () => {
  const lab = await AgentLab.start()
  const { executor, program } = await withProgram(lab)
  await program.update('t1', 'TASK_FINISHED')
  await lab.reboot()
  assert.equal(lab.report().executors, [])
  await lab.run([executorTask('t2', executor)], { executor })
  assert.equal(lab.alive, ['sleep infinity; e1'])
  await lab.world.stop()
})

test('after a reboot with less of a resource the agent gets a new id and a new history', async () => {
  const lab = await AgentLab.start()
  await lab.run([forever('t1')])
  lab.master.heard.length = 0
  lab.master.updates.length = 0
  await lab.reboot({ resources: 'cpus:8;mem:512;disk:1000' })
  assert.is(lab.master.heard[0]?.type, 'REGISTER_AGENT')
  await lab.world.advance(60_000)
  assert.equal(lab.master.updates, [])
  await lab.restart().then(
    () => assert.unreachable('it must not start with its first resources'),
    ({ code }: { code: string }) => assert.is(code, 'INCOMPATIBLE_AGENT'),
  )
  await lab.world.stop()
})

test('without a reboot the agent refuses to lose resources or attributes, and names the old ones', async () => {
  const attributes = 'rack:r1;slots:[1-4]'
  const lab = await AgentLab.start({ attributes })
  await lab.world.crash(lab.agent)
  const more = 'cpus:8;mem:1024;disk:1000'
  for (const [options, difference] of [
    [{ attributes, resources: 'cpus:2;mem:2048;disk:1000' }, /cpus:4.*cpus:2/],
    [{ attributes, resources: more, reconfiguration_policy: 'equal' }, /cpus:4.*cpus:8/],
    [{ attributes: 'rack:r2;slots:[1-4]' }, /rack:r1.*rack:r2/],
    [{ attributes: 'rack:r1;slots:[2-9]' }, /attributes changed/],
    [{ attributes: 'rack:r1' }, /attributes changed/],
  ] as const) {
    await lab.startAgent(options).then(
      () => assert.unreachable('it must not start'),
      ({ code, message }: { code: string; message: string }) => {
        assert.is(code, 'INCOMPATIBLE_AGENT')
        assert.match(message, difference)
      },
    )
  }
  await lab.startAgent({ attributes: 'rack:r1;slots:[1-8]', resources: more })
  assert.is(lab.report().agent_info.id?.value, 'A1')
  await lab.world.stop()
})

test('an agent that refuses to shrink names steps that work', async () => {
  const lab = await AgentLab.start()
  await lab.world.crash(lab.agent)
  const less = { work_dir: '/a', resources: 'cpus:2;mem:512;disk:1000' }
  const options = Value.Default(agentModule.options, { ...less }) as Record<string, unknown>
  const host = { name: 'a', cluster: 'meseta', ports: lab.world.ports('a') }
  const start = childrenOf({ module: agentModule, options, ...host })
  assert.match(
    await lab.world.run(start.then(() => 'it started', describeError)),
    /can only gain them.*\n.*previous settings.*meseta agent drain HOST --gone --yes/,
  )
  await lab.startAgent()
  lab.master.send(lab.node, ShutdownAgent, { epoch: 1, message: 'you are gone' })
  await lab.world.advance(10_000)
  await lab.startAgent(less)
  assert.match(lab.total, 'cpus:2; mem:512')
  await lab.world.stop()
})

test('an agent on a resized machine continues, and used resources are kept in full', async () => {
  for (const reboots of [false, true]) {
    const lab = await AgentLab.start({ resources: 'mem:1024' })
    const { disk, host } = lab.world.ports('a')
    await lab.run([forever('t1')])
    await lab.done(reserve(reserved('cpus', 2)))
    await lab.done(reserve(reserved('disk', 100)))
    await lab.done(create(volume('v1', 40)))
    const again = () => (reboots ? lab.reboot() : lab.restart())
    const held = [
      'cpus(reservations: [(DYNAMIC,eng)]):2',
      'disk(reservations: [(DYNAMIC,eng)]):60',
      'disk(reservations: [(DYNAMIC,eng)])[v1:data]:40',
    ].join('; ')
    disk.setCapacity(2 ** 40)
    Object.assign(host, { cpus: () => 16 })
    await again()
    assert.is(lab.report().agent_info.id?.value, 'A1')
    assert.is(lab.total, `mem:1024; cpus:14; disk:1043356; ports:[31000-32000]; ${held}`)
    disk.setCapacity(50 * 2 ** 20)
    Object.assign(host, { cpus: () => 1 })
    await again()
    assert.is(lab.report().agent_info.id?.value, 'A1')
    // Only a task that lives holds more than what is reserved.
    const used = reboots ? '' : 'cpus:0.1; '
    assert.is(lab.total, `mem:1024; ${used}ports:[31000-32000]; ${held}`)
    await lab.world.stop()
  }
})

test('a store with attributes written without spaces belongs to the same agent', async () => {
  const lab = await AgentLab.start({ attributes: 'site:BadHomburg' })
  await lab.world.crash(lab.agent)
  await lab.startAgent({ attributes: 'site:Bad Homburg' })
  const { agent_info } = lab.report()
  assert.is(agent_info.id?.value, 'A1')
  assert.is(agent_info.attributes?.[0]?.text?.value, 'Bad Homburg')
  await lab.world.stop()
})

test('a store with the port 0 belongs to the same agent, which now offers no ports', async () => {
  const lab = await AgentLab.start({ resources: 'cpus:1;ports:[0-0]' })
  await lab.world.crash(lab.agent)
  await lab.startAgent({ resources: 'cpus:1;ports:0' })
  const { agent_info } = lab.report()
  assert.is(agent_info.id?.value, 'A1')
  assert.not(agent_info.resources?.some(({ name }) => name === 'ports'))
  await lab.world.stop()
})

test('an agent does not touch a work directory that another agent uses', async () => {
  const lab = await AgentLab.start()
  await lab.boot().then(
    () => assert.unreachable('it must not start'),
    ({ code, message }: { code: string; message: string }) => {
      assert.is(code, 'USAGE')
      assert.match(message, /the work directory \/a is in use/)
    },
  )
  await lab.run([forever('t1')])
  assert.is(lab.outcome('t1')[0], 'TASK_RUNNING')
  await lab.world.stop()
})

test('an agent gives up when its store fails, and its next start recovers', async () => {
  const lab = await AgentLab.start()
  await lab.run([forever('t1')])
  lab.world.ports('a').storage.failNextCommit('/a/meta')
  await lab.run([forever('t2')])
  await lab.world.advance(120_000)
  assert.is(lab.agent.whereis('agent'), undefined)
  assert.equal(lab.alive, ['sleep infinity; t1'])
  await lab.restart()
  assert.equal(reported(lab), ['t1'])
  await lab.world.stop()
})

test.run()
