/** A cluster whose hosts restart, get other settings, and have their clocks set. */
import { judge } from '../../src/health/index.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('faults of hosts')
const hourMs = 3_600_000

async function agentsOf(w: WorkWorld) {
  return (await w.request('meseta.master.call', { type: 'GET_AGENTS' })).get_agents.agents
}

async function runsOf(w: WorkWorld, name: string) {
  return (await w.call({ type: 'GET_JOB', get_job: { name } })).get_job
}

test('an agent gains attributes and resources by a restart, and keeps its id and its tasks', async () => {
  const options = { agents: 1, resources: 'cpus:1;mem:512;disk:100', attributes: () => 'rack:r1' }
  const w = await WorkWorld.start(options)
  await w.apply({ service: { old: { command: 'sleep infinity', cpus: 1 } } })
  await w.reaches('old', 'running')
  const place = { on: { ssd: 'yes' } }
  await w.apply({ service: { next: { command: 'sleep infinity', cpus: 2, place } } })
  await w.world.advance(30_000)
  const [before] = await agentsOf(w)
  const [task] = await w.instances('old')

  await w.crash('a1')
  options.resources = 'cpus:3;mem:512;disk:100;licences:2'
  options.attributes = () => 'rack:r1;ssd:yes'
  await w.boot('a1')
  await w.reaches('next', 'running', 20_000)
  assert.equal((await agentsOf(w))[0].agent_info.id, before.agent_info.id)
  assert.is((await w.instances('old'))[0].task_id, task.task_id)
  assert.is(w.running().length, 2)
  await w.stop()
})

test('an agent that restarts at once registers once', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await w.until(async () => (await agentsOf(w)).length === 1)
  let registrations = 0
  w.nodes.get('m')!.intercept(({ type }) => {
    if (type === 'REREGISTER_AGENT') registrations++
    return 'deliver'
  })
  for (let restart = 1; restart <= 5; restart++) {
    await w.crash('a1')
    await w.boot('a1')
    await w.world.advance(5000)
    assert.is(registrations, restart)
    assert.is((await agentsOf(w))[0].active, true)
  }
  await w.stop()
})

test('the full disk of an agent is still named while the agent cannot start', async () => {
  const w = await WorkWorld.start({ agents: 2 })
  const problems = async () => {
    const answer = await w.request('meseta.master.call', { type: 'GET_AGENT_HEALTH' })
    const { problems } = judge({ reports: [], agents: answer.get_agent_health })
    return problems.map(({ cause, next }) => `${cause}. ${next}`).join('\n')
  }
  const { disk } = w.world.ports('a1')
  disk.setCapacity(1000)
  await w.world.run(disk.writeFile('/big', new Uint8Array(2000))).catch(() => undefined)
  await w.world.advance(40_000)
  assert.match(await problems(), 'has a full disk')

  await w.crash('a1')
  await w.world.advance(15_000)
  assert.match(await problems(), /^the agent \S+ does not answer, and its disk was full. Free.*$/)
  await w.world.advance(120_000)
  assert.match(await problems(), /^the agent \S+ is unreachable, and its disk was full. Free.*$/)

  disk.setCapacity(2 ** 30)
  await w.boot('a1')
  await w.until(async () => (await problems()) === '')
  await w.stop()
})

for (const stepMs of [hourMs, -hourMs]) {
  test(`jobs keep their pace and their time limits when the clock jumps by ${stepMs} ms`, async () => {
    const w = await WorkWorld.start({ agents: 1 })
    await w.apply({
      job: {
        often: { command: 'sleep 1', schedule: 'every 10s' },
        long: { command: 'sleep infinity', time_limit: '2m', retries: 0 },
      },
    })
    await w.call({ type: 'START_JOB', start_job: { name: 'long' } })
    await w.world.advance(15_000)
    w.world.clock.jump(stepMs)
    await w.world.advance(60_000)
    const { ended } = (await runsOf(w, 'often')).job
    assert.equal(Object.keys(ended), ['finished'])
    assert.ok(ended.finished >= 6 && ended.finished <= 9, `${ended.finished}`)
    assert.is((await runsOf(w, 'long')).job.last.state, 'running')
    await w.world.advance(70_000)
    assert.is((await runsOf(w, 'long')).job.last.state, 'failed')
    await w.stop()
  })
}

test('a scheduler that starts with its clock an hour behind continues the time of its records', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await w.apply({ job: { often: { command: 'sleep 1', schedule: 'every 10s' } } })
  await w.world.advance(25_000)
  await w.crash('s1')
  w.world.clock.jump(-hourMs)
  await w.boot('s1')
  await w.world.advance(60_000)
  const { finished } = (await runsOf(w, 'often')).job.ended
  assert.ok(finished >= 7, `${finished}`)
  await w.stop()
})

test.run()
