/** What operators and their tools read from a gateway, beside a real master in memory. */
import { gatewayWorld, realAgent } from '../support/gateway-world.ts'
import { type Document, launch, masterWorld, scalar, task } from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('gateway: reads')

test('a gateway is not ready while no master leads, and again when one does', async () => {
  const m = await masterWorld()
  const g = await gatewayWorld(m)
  const pages = async () => [(await g.get('/readyz')).status, (await g.get('/redirect')).status]
  assert.equal(await pages(), [200, 307])
  await m.world.crash(m.node)
  await m.world.advance(2000)
  assert.equal(await pages(), [503, 503])
  assert.is((await g.get('/readyz')).headers.get('meseta-error'), 'NO_LEADER')
  await m.failOver()
  await m.world.advance(5000)
  assert.equal(await pages(), [200, 307])
  await m.stop()
})

test('events tell a gateway that an agent is deactivated, is back and is reactivated', async () => {
  const m = await masterWorld()
  const agent = await m.agent('a1')
  const g = await gatewayWorld(m)
  const active = async () =>
    (await g.get('/slaves')).body.slaves.map((each: Document) => each.active)
  assert.equal(await active(), [true])
  const agent_id = { value: agent.id }
  await m.operate({ type: 'DEACTIVATE_AGENT', deactivate_agent: { agent_id } })
  assert.equal(await active(), [false])
  await m.operate({ type: 'REACTIVATE_AGENT', reactivate_agent: { agent_id } })
  assert.equal(await active(), [true])
  await agent.die()
  assert.equal(await active(), [false])
  await agent.start()
  await agent.reregister()
  assert.equal(await active(), [true])
  await m.stop()
})

test("an agent's state contains its reservations, and its executors those of commands", async () => {
  const m = await masterWorld()
  const id = await realAgent(m)
  const g = await gatewayWorld(m)
  const framework = await m.framework({ role: 'eng' })
  const offer = await framework.offer()
  assert.equal(
    (await g.get('/state')).body.frameworks[0].offers.map(
      ({ allocation_info }: Document) => allocation_info,
    ),
    [{ role: 'eng' }],
  )
  await framework.accept(offer, [launch({ ...task('t1', offer), command: { value: 'serve' } })])
  await framework.call('SUPPRESS')
  const reservations = [{ type: 'DYNAMIC', role: 'eng' }]
  const resources = [{ ...scalar('cpus', 2), reservations }]
  const agent_id = { value: id }
  const reserve_resources = { agent_id, resources }
  assert.is((await g.call({ type: 'RESERVE_RESOURCES', reserve_resources })).status, 202)
  const { body } = await g.get(`/agents/${id}/state`)
  assert.equal(body.reserved_resources, { eng: { cpus: 2, gpus: 0, mem: 0, disk: 0 } })
  assert.is(body.unreserved_resources.cpus, 2)
  const { executors } = (await g.call({ type: 'GET_EXECUTORS' }, `/agents/${id}/api/v1`)).body
    .get_executors
  assert.equal(
    executors.map(({ executor_info }: Document) => executor_info.executor_id.value),
    ['t1'],
  )
  assert.match(body.frameworks[0].executors[0].name, 'Command Executor (Task: t1)')
  assert.is(body.frameworks[0].executors[0].resources.cpus, 1)
  assert.is(body.frameworks[0].executors[0].role, 'eng')

  const page = (await g.get(`/agents/${id}/metrics`)).text
  for (const line of [
    'meseta_agent_registered 1',
    'meseta_agent_resources_capacity{resource="cpus"} 4',
    'meseta_agent_resources_allocated_bytes{resource="mem"} 0',
    'meseta_agent_executors{phase="running"} 1',
  ])
    assert.ok(page.includes(`${line}\n`), `${line} in ${page}`)

  const { roles } = (await g.get('/roles')).body
  assert.equal(roles.find(({ name }: Document) => name === 'eng').quota, {
    role: 'eng',
    guarantee: {},
    limit: {},
    consumed: { cpus: 3 },
  })
  // Lets the agent finish cleaning up.
  await framework.call('TEARDOWN')
  await m.world.advance(60_000)
  await m.stop()
})

test('an unknown agent is not found; a known one that does not answer is unavailable', async () => {
  const m = await masterWorld()
  const g = await gatewayWorld(m)
  assert.is((await g.get(`/agents/${'a'.repeat(9000)}/state`)).status, 404)
  const unknown = await g.get('/agents/nope/state')
  assert.is(unknown.status, 404)
  assert.match(unknown.text, 'The agent nope is not registered.')
  const silent = await m.agent('a1')
  assert.is((await g.get(`/agents/${silent.id}/state`)).status, 503)
  await m.stop()
})

test('metrics have the same names everywhere, and without a leader master/elected is 0', async () => {
  const m = await masterWorld()
  const g = await gatewayWorld(m)
  const snapshot = async () => (await g.get('/metrics/snapshot')).body
  const elected = async () => (await snapshot())['master/elected']
  assert.is(await elected(), 1)
  const get_metrics = { timeout: { nanoseconds: 5e9 } }
  const { body } = await g.call({ type: 'GET_METRICS', get_metrics })
  assert.equal(
    body.get_metrics.metrics.map(({ name }: Document) => name).sort(),
    Object.keys(await snapshot()).sort(),
    'the call has the same names',
  )
  await m.world.crash(m.node)
  await m.world.advance(2000)
  assert.is(await elected(), 0)
  await m.stop()
})

test.run()
