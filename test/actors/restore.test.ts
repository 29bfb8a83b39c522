/** Agents and frameworks return to masters with a restored registry, on a whole cluster in memory. */
import { type Registry, RestoreRegistry } from '../../protocol/master/registrar.ts'
import { readRegistry } from '../../src/registry/backup.ts'
import { pid } from '../../src/runtime/index.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('restored registry')

const web = (count: number) => ({ service: { web: { command: 'sleep infinity', count } } })

async function epochOf(w: WorkWorld, master = 'm'): Promise<number> {
  const ask = () => w.request('meseta.master.call', { type: 'GET_MASTER' })
  await w.until(async () => (await ask())?.get_master?.masters[0] === master)
  return (await ask()).get_master.epoch
}

async function changeLeader(w: WorkWorld, times: number): Promise<void> {
  for (let count = 0; count < times; count++) {
    await w.crash('m')
    await w.boot('m')
    await epochOf(w)
    await w.world.advance(3000)
  }
}

const operatorOn = (w: WorkWorld, node: string) => w.world.probe(w.nodes.get(node)!)

async function save(w: WorkWorld): Promise<Registry> {
  const operator = await operatorOn(w, 'm')
  const ask = async (to, message, body) => {
    const outcome = await operator.ask(to, message, body)
    if (!outcome.ok) throw outcome.error
    return outcome.value
  }
  const source = { cluster: 'meseta', node: 'm', alone: true }
  return (await readRegistry(ask, source, new Date(0))).registry
}

/** Replaces the master by one on an empty disk, and restores the registry a minute later. */
async function restore(w: WorkWorld, registry: Registry, from: string, to: string): Promise<void> {
  await w.crash(from)
  await w.boot(to)
  await w.world.advance(60_000)
  const operator = await operatorOn(w, to)
  assert.ok((await operator.ask(pid('registrar', to), RestoreRegistry, { registry })).ok)
  await w.world.advance(5000)
}

async function taskIds(w: WorkWorld): Promise<string[]> {
  const { get_tasks } = await w.request('meseta.master.call', { type: 'GET_TASKS' })
  return (get_tasks.tasks ?? []).map(({ task_id }) => task_id.value).sort()
}

/** The scheduler hears the master, and agents obey it. */
async function scalesTo(w: WorkWorld, count: number): Promise<void> {
  await w.apply(web(count))
  await w.until(async () => (await taskIds(w)).length === count, 10_000)
  await w.reaches('web', 'running')
}

for (const [before, after] of [
  [0, 0],
  [4, 0],
  [1, 6],
] as const) {
  test(`tasks go on after ${before} changes of leader before the backup, and ${after} after it`, async () => {
    const w = await WorkWorld.start()
    await changeLeader(w, before)
    await scalesTo(w, 2)
    const tasks = await taskIds(w)
    const registry = await save(w)
    await changeLeader(w, after)
    const lost = await epochOf(w)
    await restore(w, registry, 'm', 'm2')
    assert.ok((await epochOf(w, 'm2')) > lost)
    assert.equal(await taskIds(w), tasks)
    await scalesTo(w, 3)
    await w.stop()
  })
}

test('one backup can be restored twice', async () => {
  const w = await WorkWorld.start()
  await scalesTo(w, 2)
  const tasks = await taskIds(w)
  const registry = await save(w)
  await restore(w, registry, 'm', 'm2')
  await restore(w, registry, 'm2', 'm3')
  assert.equal(await taskIds(w), tasks)
  await scalesTo(w, 3)
  await w.stop()
})

test('an agent that is not in the backup keeps its tasks, even if it returns late', async () => {
  const w = await WorkWorld.start()
  await changeLeader(w, 2)
  await scalesTo(w, 2)
  const tasks = await taskIds(w)
  const registry = await save(w)
  await w.crash('a2')
  const admitted = registry.admitted.filter(({ hostname }) => hostname !== 'a2')
  await restore(w, { ...registry, admitted }, 'm', 'm2')
  await w.boot('a2')
  await w.world.advance(20_000)
  assert.equal(await taskIds(w), tasks)
  await w.stop()
})

test('agents ignore a lost master that returns, and say why they ignore an empty one', async () => {
  const w = await WorkWorld.start()
  await changeLeader(w, 3)
  await restore(w, await save(w), 'm', 'm2')
  assert.match(JSON.stringify(w.world.troubles('a1')), /earlier epoch.*registry restore/)
  await w.crash('m2')
  await w.boot('m')
  await w.world.advance(30_000)
  const { get_agents } = await w.request('meseta.master.call', { type: 'GET_AGENTS' })
  assert.equal(get_agents.agents ?? [], [])
  await w.stop()
})

test.run()
