/** The scheduler starts no task on an agent that lacks a feature for it. Agents in memory have none. */
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('placement: features of agents')

test('a service that no agent can run waits and says why, while a plain one of its size starts', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const command = 'sleep infinity'
  await w.apply({ service: { apart: { command, net: 'none' }, plain: { command } } })
  await w.reaches('plain', 'running')
  assert.match((await w.service('apart')).reason, 'does not support separate networks')
  const { get_instances } = await w.call({
    type: 'GET_INSTANCES',
    get_instances: { name: 'apart' },
  })
  assert.equal(
    get_instances.instances.filter(({ agent_id }) => agent_id !== undefined),
    [],
  )
  await w.stop()
})

test.run()
