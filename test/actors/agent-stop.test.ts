/** An agent that is stopped in order, and its tasks. See docs/operate/agents.md. */
import { ShutdownAgent, ShutdownFramework } from '../../protocol/agent/index.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { AgentLab } from '../support/agent-lab.ts'
import { ExecutorProgram, executorInfo, executorTask } from '../support/executor-program.ts'
import { commandTask } from '../support/scripted-master.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('agent: stops')
const forever = (id: string, more: Partial<TaskInfo> = {}) =>
  commandTask(id, `sleep infinity; ${id}`, more)
const graceMs = 5000

function start(more: object = {}): Promise<AgentLab> {
  const options = { kill_tasks_on_stop: true, stop_grace_max_ms: graceMs }
  return AgentLab.start({ ...options, ...more })
}

/** Commands that end in `deaf` do not mind SIGTERM. */
function deafen(lab: AgentLab): void {
  const isDeaf = ({ args }: { readonly args: readonly string[] }) =>
    args[1]?.endsWith('deaf') === true
  lab.world.ports('a').processes.script(isDeaf, { onTerminate: 'ignore' })
}

/** How long the agent takes to stop, ms. */
async function stopping(lab: AgentLab, meanwhile: () => unknown = () => undefined) {
  const { clock } = lab.world
  const begin = clock.monotonic()
  const stopped = lab.agent.stop().then(() => clock.monotonic() - begin)
  await lab.world.settle()
  await meanwhile()
  return lab.world.run(stopped)
}

test('by default a stopped agent leaves its tasks running, and recovers them later', async () => {
  const lab = await start({ kill_tasks_on_stop: false })
  await lab.run([forever('t1')])
  assert.is(await stopping(lab), 0)
  assert.equal(lab.alive, ['sleep infinity; t1'])
  await lab.startAgent()
  assert.equal(lab.master.statusesOf('t1'), ['TASK_STARTING', 'TASK_RUNNING'])
  await lab.world.stop()
})

test('an agent told to end its tasks leaves when all kills are acknowledged', async () => {
  const lab = await start()
  await lab.run([forever('t1'), forever('t2')])
  assert.ok((await stopping(lab)) < 1000)
  assert.equal(lab.alive, [])
  for (const id of ['t1', 't2']) {
    const states = ['TASK_STARTING', 'TASK_RUNNING', 'TASK_KILLING', 'TASK_KILLED']
    assert.equal(lab.master.statusesOf(id), states)
  }
  await lab.startAgent()
  assert.equal(lab.report().tasks, [])
  await lab.world.stop()
})

for (const [state, isEnded] of [
  ['stopping', true],
  ['running', false],
] as const)
  test(`tasks ${isEnded ? 'get their whole grace' : 'go on'} if systemd is ${state}`, async () => {
    const lab = await AgentLab.start()
    const { disk, processes } = lab.world.ports('a')
    await lab.world.run(disk.makeDirectory('/run/systemd/system'))
    const asksSystemd = ({ args }: { readonly args: readonly string[] }) =>
      args.join().includes('is-system-running')
    processes.script(asksSystemd, { runMs: 0, exitCode: isEnded ? 0 : 1 })
    deafen(lab)
    await lab.run([forever('deaf', { kill_policy: { grace_period: { nanoseconds: 40e9 } } })])
    const took = await stopping(lab)
    assert.is(Math.round(took / 10_000), isEnded ? 4 : 0)
    assert.is(lab.alive.length, isEnded ? 0 : 1)
    await lab.startAgent()
    await lab.world.advance(5000)
    if (isEnded) assert.equal(lab.outcome('deaf'), ['TASK_KILLED', 'REASON_AGENT_DRAINING'])
    await lab.world.stop()
  })

test('an agent without tasks leaves at once, registered or not', async () => {
  const lab = await start()
  assert.is(await stopping(lab), 0)
  await lab.world.crash(lab.node)
  await lab.boot()
  await lab.world.advance(5000)
  assert.is(await stopping(lab), 0)
  await lab.world.stop()
})

test('tasks have their own grace periods, limited by that of the agent', async () => {
  const lab = await start()
  deafen(lab)
  const grace = (seconds: number) => ({ grace_period: { nanoseconds: seconds * 1e9 } })
  const short = forever('short-deaf', { kill_policy: grace(1) })
  await lab.run([short, forever('long-deaf', { kill_policy: grace(60) })])
  const took = await stopping(lab, async () => {
    await lab.world.advance(900)
    assert.is(lab.alive.length, 2)
    await lab.world.advance(200)
    assert.equal(lab.alive, ['sleep infinity; long-deaf'])
  })
  assert.ok(took >= graceMs && took < graceMs + 1000, `${took}`)
  assert.is(lab.outcome('short-deaf')[0], 'TASK_KILLED')
  assert.is(lab.outcome('long-deaf')[0], 'TASK_KILLED')
  await lab.world.stop()
})

test('a kill or framework shutdown in progress takes no longer because the agent stops', async () => {
  const lab = await start()
  deafen(lab)
  const executor = executorInfo('e1', { shutdown_grace_period: { nanoseconds: 60e9 } })
  await lab.run([forever('deaf')])
  lab.master.kill(lab.node, 'deaf', 60_000)
  const program = await ExecutorProgram.start(lab.world, lab.node, 'e1')
  const framework_info = { user: 'root', name: 'other', id: { value: 'F2' }, checkpoint: true }
  await lab.run([executorTask('t1', executor)], { framework_info, executor })
  lab.master.send(lab.node, ShutdownFramework, { epoch: 1, framework_id: { value: 'F2' } })
  await lab.world.settle()
  assert.is(lab.alive.length, 2)
  const took = await stopping(lab)
  assert.ok(took >= graceMs && took < graceMs + 1000, `${took}`)
  assert.equal(lab.alive, [])
  assert.is(lab.outcome('deaf')[0], 'TASK_KILLED')
  assert.equal(program.take(), [])
  await lab.world.stop()
})

test('an agent that is stopping accepts no tasks', async () => {
  const lab = await start()
  deafen(lab)
  await lab.run([forever('deaf')])
  await stopping(lab, () => lab.run([forever('late')]))
  assert.equal(lab.outcome('late'), ['TASK_DROPPED', 'REASON_AGENT_DRAINING'])
  await lab.world.stop()
})

test('tasks that are about to start are killed before they do', async () => {
  const lab = await start()
  const latencyMs = (operation: string) => (operation === 'makeDirectory' ? 100 : 0)
  lab.world.ports('a').disk.setFaults({ latencyMs })
  await lab.run([forever('t1')])
  assert.ok((await stopping(lab)) < 1000)
  assert.equal(lab.outcome('t1'), ['TASK_KILLED', 'REASON_TASK_KILLED_DURING_LAUNCH'])
  await lab.world.advance(1000)
  assert.equal(lab.alive, [])
  await lab.world.stop()
})

test('a stopping agent waits a limited time for acknowledgements, and sends the rest at its next start', async () => {
  const lab = await start()
  await lab.run([forever('t1')])
  lab.master.acknowledges = false
  const took = await stopping(lab)
  assert.ok(took >= 2000 && took < 3000, `${took}`)
  // The first of those that are not acknowledged is all that the scheduler may see.
  assert.is(lab.outcome('t1')[0], 'TASK_KILLING')
  lab.master.acknowledges = true
  await lab.startAgent()
  await lab.world.advance(1000)
  assert.is(lab.outcome('t1')[0], 'TASK_KILLED')
  assert.equal(lab.alive, [])
  await lab.world.stop()
})

test('every acknowledgement extends the wait for the next', async () => {
  const lab = await start()
  await lab.run([forever('t1'), forever('t2')])
  lab.master.acknowledges = false
  const acknowledgeNext = async (task: string) => {
    await lab.world.advance(1500)
    lab.master.acknowledge(lab.node, lab.master.lastStatus(task)!)
    await lab.world.settle()
  }
  const took = await stopping(lab, async () => {
    for (const task of ['t1', 't1', 't2', 't2']) await acknowledgeNext(task)
  })
  assert.ok(took >= 6000 && took < 7000, `${took}`)
  assert.is(lab.outcome('t2')[0], 'TASK_KILLED')
  await lab.world.stop()
})

test('without a leader the agent still ends its tasks, and tells the next leader', async () => {
  const lab = await start()
  await lab.run([forever('t1')])
  lab.master.answers = false
  lab.master.ping(lab.node, false)
  lab.master.admits = false
  await lab.world.advance(1000)
  assert.ok((await stopping(lab)) < 3000)
  assert.equal(lab.alive, [])
  lab.master.answers = true
  lab.master.admits = true
  await lab.startAgent()
  await lab.world.advance(1000)
  assert.is(lab.outcome('t1')[0], 'TASK_KILLED')
  await lab.world.stop()
})

test('executors are told to shut down, and their last statuses are delivered', async () => {
  const lab = await start()
  const executor = executorInfo('e1', { shutdown_grace_period: { nanoseconds: 60e9 } })
  const program = await ExecutorProgram.start(lab.world, lab.node, 'e1')
  await lab.run([executorTask('t1', executor), executorTask('t2', executor)], { executor })
  await program.subscribe()
  const took = await stopping(lab, async () => {
    assert.is(program.take().at(-1), 'SHUTDOWN')
    await program.update('t1', 'TASK_KILLED')
  })
  assert.ok(took >= graceMs && took < graceMs + 1000, `${took}`)
  assert.is(lab.outcome('t1')[0], 'TASK_KILLED')
  assert.equal(lab.outcome('t2'), ['TASK_FAILED', 'REASON_EXECUTOR_TERMINATED'])
  assert.equal(lab.alive, [])
  await lab.world.stop()
})

test('an agent stopped during recovery finishes the recovery first', async () => {
  const lab = await start()
  await lab.run([forever('t1')])
  await lab.world.crash(lab.agent)
  lab.world.ports('a').disk.setFaults({ latencyMs: () => 20 })
  await lab.boot()
  assert.ok((await stopping(lab)) < 5000)
  assert.equal(lab.alive, [])
  lab.world.ports('a').disk.setFaults({})
  await lab.startAgent()
  await lab.world.advance(1000)
  assert.is(lab.outcome('t1')[0], 'TASK_KILLED')
  await lab.world.stop()
})

test('stopping an agent that is already leaving does not hurry it', async () => {
  const lab = await start({ kill_tasks_on_stop: false })
  deafen(lab)
  await lab.run([forever('deaf')])
  const { length } = lab.master.updates
  lab.master.send(lab.node, ShutdownAgent, { epoch: 1, message: 'removed' })
  await lab.world.settle()
  const took = await stopping(lab)
  assert.ok(took >= 10_000 && took < 11_000, `${took}`)
  assert.equal(lab.alive, [])
  assert.is(lab.master.updates.length, length)
  await lab.world.stop()
})

test.run()
