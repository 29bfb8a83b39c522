import { RegisterAgent } from '../../protocol/agent/index.ts'
import { version } from '../../src/version.ts'
import { MASTER, masterWorld } from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('master: copies of agents')

const newcomers = [
  ['a copy under another host name is refused', { ip: '10.0.0.9' }, [], false],
  ['a host that knows its former name is admitted', { ip: '10.0.0.9' }, ['a1'], true],
  ['a renamed host with the same address is admitted', {}, [], true],
] as const

for (const [name, info, former, isAdmitted] of newcomers) {
  test(`while an agent restarts, ${name}`, async () => {
    const m = await masterWorld()
    const agent = await m.agent('a1')
    await agent.die()
    const probe = await m.world.probe(agent.node, 'agent-1')
    const agent_info = { hostname: 'other', ...info }
    const body = { agent_info, version, former_hostnames: [...former] }
    assert.is((await probe.ask(MASTER, RegisterAgent, body)).ok, isAdmitted)
    const { agents } = (await m.operate({ type: 'GET_AGENTS' })).get_agents
    assert.equal([agents.length, agents[0].agent_info.hostname], [1, isAdmitted ? 'other' : 'a1'])
    await m.stop()
  })
}

test.run()
