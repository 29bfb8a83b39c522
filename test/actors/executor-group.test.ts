/** Groups of tasks on the default executor. */
import { ShutdownExecutor } from '../../protocol/agent/index.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { AgentLab } from '../support/agent-lab.ts'
import { commandTask } from '../support/scripted-master.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('default executor')
const executor = { executor_id: { value: 'pod' }, type: 'DEFAULT' } as const
const framework_id = { value: 'F1' }
const forever = (id: string, more: Partial<TaskInfo> = {}) =>
  commandTask(id, `sleep infinity; ${id}`, more)

/** An agent with a group of tasks. */
async function start(...tasks: TaskInfo[]): Promise<AgentLab> {
  const lab = await AgentLab.start()
  await lab.run(tasks, { executor, group: true })
  await lab.world.advance(1)
  return lab
}

const states = (lab: AgentLab, ...ids: string[]) => ids.map((id) => lab.outcome(id)[0])

/** Ends the process of a task. */
function end(lab: AgentLab, id: string): void {
  const { processes } = lab.world.ports('a')
  const found = processes.running().find(({ options }) => options.args.at(-1)?.endsWith(`; ${id}`))
  processes.kill(found!.pid, 'SIGKILL', true)
}

test('each member runs in its own sandbox, and reports its container', async () => {
  const lab = await start(forever('a'), forever('b'))
  assert.equal(states(lab, 'a', 'b'), ['TASK_RUNNING', 'TASK_RUNNING'])
  assert.equal(lab.alive, ['sleep infinity; a', 'sleep infinity; b'])
  const { container_id } = lab.master.lastStatus('a')?.container_status ?? {}
  assert.ok(container_id?.parent)
  const sandbox = '/a/slaves/A1/frameworks/F1/executors/pod/runs/latest'
  assert.ok(await lab.exists(`${sandbox}/tasks/a/stdout`))
  await lab.world.stop()
})

test('at a shutdown, a sidecar runs until the main task has had its grace', async () => {
  const lab = await AgentLab.start()
  const isMain = ({ args }: { readonly args: readonly string[] }) => args.join().endsWith('main')
  lab.world.ports('a').processes.script(isMain, { onTerminate: { afterMs: 8000, exitCode: 0 } })
  const tasks = [forever('proxy', { lifecycle: { type: 'SIDECAR' } }), forever('main')]
  await lab.run(tasks, { executor, group: true })
  await lab.world.advance(1000)
  const { executor_id } = executor
  lab.master.send(lab.node, ShutdownExecutor, { epoch: 1, framework_id, executor_id })
  await lab.world.advance(7000)
  assert.is(lab.alive.length, 2)
  await lab.world.advance(2000)
  assert.equal(lab.alive, [])
  await lab.world.stop()
})

test('a failed member ends its group, but not other groups', async () => {
  const lab = await start(forever('a'), forever('b'))
  await lab.run([forever('c')], { executor, group: true, launch_executor: false })
  end(lab, 'a')
  await lab.world.advance(5000)
  assert.equal(states(lab, 'a', 'b', 'c'), ['TASK_FAILED', 'TASK_KILLED', 'TASK_RUNNING'])
  assert.equal(lab.alive, ['sleep infinity; c'])
  await lab.world.stop()
})

test('a member that finishes leaves the others running; the executor ends with the last one', async () => {
  const lab = await start(commandTask('a', 'true'), forever('b'))
  assert.equal(states(lab, 'a', 'b'), ['TASK_FINISHED', 'TASK_RUNNING'])
  lab.master.kill(lab.node, 'b')
  await lab.world.advance(5000)
  assert.is(lab.outcome('b')[0], 'TASK_KILLED')
  assert.is(lab.of<{ status: number }>('EXITED_EXECUTOR')[0]?.status, 0)
  await lab.world.stop()
})

test('a health check that fails just as its task ends does not count as the cause', async () => {
  const health_check = {
    type: 'COMMAND',
    command: { value: 'false' },
    delay_seconds: 1.9,
    interval_seconds: 0.01,
    grace_period_seconds: 0,
    consecutive_failures: 1,
  }
  const lab = await start(
    commandTask('a', 'sleep 2', { health_check }),
    forever('b', { health_check }),
  )
  await lab.world.advance(10_000)
  assert.equal(states(lab, 'a', 'b'), ['TASK_FINISHED', 'TASK_KILLED'])
  await lab.world.stop()
})

test('groups survive a restart of the agent', async () => {
  const lab = await start(forever('a'), forever('b'))
  await lab.restart()
  assert.equal(lab.alive, ['sleep infinity; a', 'sleep infinity; b'])
  end(lab, 'b')
  await lab.world.advance(5000)
  assert.equal(states(lab, 'a', 'b'), ['TASK_KILLED', 'TASK_FAILED'])
  assert.equal(lab.alive, [])
  await lab.world.stop()
})

test('an executor that is shut down ends all of its tasks', async () => {
  const lab = await start(forever('a'), forever('b'))
  const { executor_id } = executor
  lab.master.send(lab.node, ShutdownExecutor, { epoch: 1, framework_id, executor_id })
  await lab.world.advance(10_000)
  assert.equal(states(lab, 'a', 'b'), ['TASK_KILLED', 'TASK_KILLED'])
  assert.equal(lab.alive, [])
  await lab.world.stop()
})

test('members see a directory of their executor', async () => {
  const shared = { type: 'SANDBOX_PATH', sandbox_path: { type: 'PARENT', path: 'data' } } as const
  const volumes = [{ mode: 'RW', container_path: 'shared', source: shared } as const]
  const container = { type: 'MESOS', volumes } as const
  const lab = await start(forever('a', { container }), forever('b', { container }))
  assert.equal(states(lab, 'a', 'b'), ['TASK_RUNNING', 'TASK_RUNNING'])
  const { disk } = lab.world.ports('a')
  const sandbox = '/a/slaves/A1/frameworks/F1/executors/pod/runs/latest'
  const link = await lab.world.run(disk.readlink(`${sandbox}/tasks/b/shared`))
  assert.is(link, '../../data')
  await lab.world.stop()
})

test.run()
