/** The life cycle of the scheduler of services and jobs, while a backup is restored into it. */
import { ReloadRecords, schedulerLeaderId } from '../../protocol/work/backups.ts'
import { pid } from '../../src/runtime/index.ts'
import { start } from '../support/restore-world.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('the leader of the schedulers')

function stateOn(w: WorkWorld, node: string): string {
  return w.nodes.get(node).cell(schedulerLeaderId).snapshot.value
}

async function afterLossOfScheduler() {
  const cluster = await start()
  const { w } = cluster
  await w.apply({ service: { web: { command: 'sleep infinity' } } })
  await w.reaches('web', 'running')
  const saved = await cluster.save()
  await w.crash('s1')
  return { ...cluster, saved }
}

test('only the elected scheduler runs, and says that it leads', async () => {
  const w = await WorkWorld.start({ agents: 1, schedulers: 3 })
  const operator = await w.world.probe(w.nodes.get('m'))
  const [leader] = w.leaders()
  for (const node of ['s1', 's2', 's3']) {
    assert.is(stateOn(w, node), node === leader ? 'running' : 'standby')
    const answer = await operator.ask(pid(schedulerLeaderId, node), ReloadRecords, {})
    assert.equal(answer.value, { leading: node === leader })
  }
  await w.until(async () => stateOn(w, leader) === 'running')
  await w.stop()
})

test('it waits for a restore, however often that begins, and then has the restored work', async () => {
  const { w, saved, bootScheduler, prepare } = await afterLossOfScheduler()
  await bootScheduler()
  await w.until(async () => stateOn(w, 's2') === 'running')
  const step = await prepare(saved)
  for (let attempt = 0; attempt < 3; attempt++) {
    await w.world.run(step.begin())
    await w.world.advance(2500)
    assert.is(stateOn(w, 's2'), 'awaitingRestore')
    assert.equal(w.leaders(), [])
  }
  assert.is(JSON.stringify(w.world.troubles('s2')).match(/waiting until/g).length, 1)
  await w.world.run(step.write())
  await w.until(async () => stateOn(w, 's2') === 'running')
  await w.reaches('web', 'running')
  await w.stop()
})

test('a restore that begins during the check for rivals is not overwritten', async () => {
  const { w, saved, bootScheduler, prepare, report } = await afterLossOfScheduler()
  const silent = await w.world.run(w.world.broker.transport('rival').connect({ name: 'rival' }))
  silent.subscribe('meseta.work.call', () => {})
  await bootScheduler()
  await w.until(async () => stateOn(w, 's2') === 'checkingRivals')
  const step = await prepare(saved)
  await w.world.run(step.begin())
  await w.world.advance(15_000)
  assert.is((await report()).phase, 'writing')
  assert.equal(w.leaders(), [])
  await w.world.run(silent.close())
  await w.world.run(step.write())
  await w.until(async () => stateOn(w, 's2') === 'running')
  await w.reaches('web', 'running')
  await w.stop()
})

test.run()
