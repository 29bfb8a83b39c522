/** An agent whose disk a running task fills. See docs/operate/agents.md. */
import { AgentLab } from '../support/agent-lab.ts'
import { commandTask } from '../support/scripted-master.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('agent: eviction')
const UNIT = 100_000
const sandboxOf = (task: string) => `/a/slaves/A1/frameworks/F1/executors/${task}/runs/latest`

/** A disk of 100 units, with the running tasks `hog` and `neighbour`. */
async function started() {
  const lab = await AgentLab.start()
  const { disk } = lab.world.ports('a')
  disk.setCapacity(100 * UNIT)
  await lab.restart()
  await lab.world.run(disk.makeDirectory('/a/volumes/roles/shop/db'))
  await lab.run(['hog', 'neighbour'].map((id) => commandTask(id, `sleep infinity; ${id}`)))
  const write = (path: string, units: number) =>
    lab.world.run(disk.writeFile(path, new Uint8Array(units * UNIT)))
  return { lab, write }
}

test('the task that fills the disk fails within seconds, and keeps only its output', async () => {
  const { lab, write } = await started()
  await write(`${sandboxOf('neighbour')}/cache`, 12)
  await write(`${sandboxOf('hog')}/core`, 80)
  await lab.world.advance(3000)
  assert.equal(lab.outcome('hog'), ['TASK_FAILED', 'REASON_CONTAINER_LIMITATION_DISK'])
  assert.match(lab.master.updates.at(-1).status.message, /^Evicted because the disk .* 8 MB/)
  assert.not(await lab.exists(`${sandboxOf('hog')}/core`))
  assert.ok(await lab.exists(`${sandboxOf('hog')}/stdout`))
  assert.equal(lab.alive, ['sleep infinity; neighbour'])
  await lab.world.stop()
})

test('the sandboxes of ended tasks go before any running task', async () => {
  const { lab, write } = await started()
  await lab.run([commandTask('old', 'true')])
  await lab.world.advance(1000)
  await write(`${sandboxOf('old')}/result`, 20)
  await write(`${sandboxOf('hog')}/core`, 75)
  await lab.world.advance(3000)
  assert.not(await lab.exists(sandboxOf('old')))
  assert.is(lab.alive.length, 2)
  await lab.world.stop()
})

test('no task is evicted for its storage, or if that would not end the shortage', async () => {
  const { lab, write } = await started()
  const { disk } = lab.world.ports('a')
  await lab.world.run(disk.symlink('/a/volumes/roles/shop/db', `${sandboxOf('hog')}/data`))
  await write(`${sandboxOf('neighbour')}/cache`, 2)
  for (const units of [90, 97]) {
    await write('/a/volumes/roles/shop/db/rows', units)
    await lab.world.advance(3000)
    assert.is(lab.alive.length, 2)
  }
  await lab.world.stop()
})

test.run()
