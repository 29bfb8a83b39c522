/** An agent on a disk that a task has filled: it stays, and makes room. */
import { AgentLab } from '../support/agent-lab.ts'
import { commandTask } from '../support/scripted-master.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('agent: full disk')
const capacity = 10_000_000
const sandboxOf = (task: string) => `/a/slaves/A1/frameworks/F1/executors/${task}/runs/latest`

/** An agent with a task that has ended, one that lives, and one that has just filled the disk. */
async function filled(): Promise<AgentLab> {
  const lab = await AgentLab.start()
  const { disk, storage } = lab.world.ports('a')
  disk.setCapacity(capacity)
  await lab.run([commandTask('old', 'true')])
  await lab.world.advance(1000)
  await lab.run([commandTask('neighbour', 'sleep infinity'), commandTask('hog', 'sleep 1')])
  const big = new Uint8Array(capacity - 10_000)
  await lab.world.run(disk.writeFile(`${sandboxOf('hog')}/big`, big))
  await lab.world.run(disk.writeFile(`${sandboxOf('neighbour')}/own`, new Uint8Array(100)))
  storage.setFull(true)
  return lab
}

/** The store finds room when the disk has some. */
async function untilRoom(lab: AgentLab): Promise<void> {
  const { disk, storage } = lab.world.ports('a')
  for (let seconds = 0; seconds < 30; seconds++) {
    await lab.world.advance(1000)
    if ((await lab.world.run(disk.space('/a'))).free > capacity / 20) break
  }
  storage.setFull(false)
  await lab.world.advance(10_000)
}

test('the leftovers of ended tasks are removed, a neighbour survives, and the agent accepts tasks again', async () => {
  const lab = await filled()
  const agent = lab.agent.whereis('agent')
  await untilRoom(lab)
  assert.is(lab.outcome('hog')[0], 'TASK_FINISHED')
  assert.not(await lab.exists(`${sandboxOf('hog')}/big`))
  assert.ok(await lab.exists(`${sandboxOf('hog')}/stdout`), 'what it has said stays')
  assert.ok(await lab.exists(`${sandboxOf('neighbour')}/own`))
  assert.equal(lab.alive, ['sleep infinity'])
  await lab.run([commandTask('next', 'true')])
  await lab.world.advance(1000)
  assert.is(lab.outcome('next')[0], 'TASK_FINISHED')
  assert.is(lab.agent.whereis('agent'), agent, 'it is still the same life')
  await lab.world.stop()
})

test('an agent that starts on a full disk frees space before it opens its store', async () => {
  const lab = await filled()
  await lab.world.crash(lab.agent)
  await lab.world.advance(2000)
  const { disk, storage } = lab.world.ports('a')
  const open = storage.open.bind(storage)
  // The store opens only if the disk has room by then.
  storage.open = async (...args) => {
    storage.setFull((await disk.space('/a')).free <= capacity / 20)
    return open(...args)
  }
  await lab.startAgent()
  await lab.world.advance(5000)
  assert.not(await lab.exists(`${sandboxOf('hog')}/big`))
  assert.is(lab.outcome('hog')[0], 'TASK_FINISHED')
  assert.equal(lab.alive, ['sleep infinity'])
  await lab.world.stop()
})

test('an agent waits while a running task keeps the disk full, and continues when there is space', async () => {
  const lab = await filled()
  const { disk, storage } = lab.world.ports('a')
  const own = new Uint8Array(capacity)
  await lab.world.run(disk.writeFile(`${sandboxOf('neighbour')}/own`, own)).catch(() => undefined)
  await lab.world.advance(600_000)
  assert.is(lab.outcome('hog')[0], 'TASK_RUNNING')
  await lab.world.run(disk.unlink(`${sandboxOf('neighbour')}/own`))
  storage.setFull(false)
  await lab.world.advance(10_000)
  assert.is(lab.outcome('hog')[0], 'TASK_FINISHED')
  await lab.world.stop()
})

test.run()
