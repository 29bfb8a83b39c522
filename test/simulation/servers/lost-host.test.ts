/** A host that was declared lost reaches a server again. Rule G9 fails a story in which any other ends its tasks. */
import { askDaemon } from '../../../src/host/files/control.ts'
import { isLost, lostError } from '../../../src/host/files/loss.ts'
import { parseShared } from '../../../src/security/servers/shared-authority.ts'
import { assert, suite } from '../../support/suite.ts'
import { Computer } from './computer.ts'
import type { Operator } from './operator.ts'
import { runServers } from './run.ts'

const test = suite('a lost host')

/** A server, and a host with an agent. */
function story(title: string, tell: (operator: Operator, host: Computer) => Promise<void>): void {
  test(title, async () => {
    const { failure } = await runServers('servers:1', {}, async (operator) => {
      await operator.init(new Computer(operator.world), { agent: false })
      const host = new Computer(operator.world)
      operator.agents.push(host)
      await operator.rejoinAgents()
      await operator.settle()
      await tell(operator, host)
    })
    assert.is(failure?.reason, undefined)
  })
}

async function endsInTime({ world }: Operator, host: Computer): Promise<void> {
  assert.is(host.tasksEndedMs, undefined)
  host.isCut = false
  host.powerOn()
  await world.pass(30_000)
  assert.ok(host.tasksEndedMs, 'its tasks still run')
  assert.is(host.program('agent'), undefined)
}

const rotate = (operator: Operator) =>
  operator.change('security rotate agent', ({ authority }, now) => authority.rotate('agent', now))

story('it ends its tasks, stays out after a reboot, and can join anew', async (operator, host) => {
  host.isCut = true
  await operator.declareLost(host)
  await operator.world.pass(600_000)
  await endsInTime(operator, host)
  assert.is(host.daemon, undefined)

  host.powerOff()
  host.isCut = true
  host.powerOn()
  await operator.world.pass(20_000)
  assert.equal([host.daemon, isLost(host.view)], [undefined, true])

  Object.assign(host, { isCut: false, tasksEndedMs: undefined })
  operator.rules.lost.delete(host)
  operator.agents.push(host)
  await operator.rejoinAgents()
  await operator.world.pass(60_000)
  await operator.settle()
})

story('it ends its tasks although its disk is full', async (operator, host) => {
  host.isCut = host.disk.isFull = true
  await operator.declareLost(host)
  await endsInTime(operator, host)
  assert.is(host.daemon, undefined)
})

story('it ends its tasks although it has missed rotations', async (operator, host) => {
  host.isCut = true
  await rotate(operator)
  await rotate(operator)
  await operator.declareLost(host)
  await rotate(operator)
  await endsInTime(operator, host)
})

story('it ends its tasks as soon in a cluster whose hosts rarely ask', async (operator, host) => {
  await operator.change('many joins', ({ authority }, now) => {
    const login = { ...authority.find('agent-h2')!, name: 'agent-other', key: 'other' }
    const issued = [...authority.issued, ...Array(10_000).fill(login)]
    authority.amend('many joins', (keys) => ({ ...keys, issued }), now)
  })
  await operator.world.pass(10_000)
  await operator.declareLost(host)
  await endsInTime(operator, host)
})

story('it needs a token for its proxy to join anew, and says so', async (operator, host) => {
  await host.run(async (view) => view.saveFile({ ...view.file!, proxy: true }))
  host.isCut = true
  await operator.declareLost(host)
  await endsInTime(operator, host)
  assert.match(lostError(host.view).advice, '"meseta join-token create agent --proxy"')
  const refusal = await operator.join(host, await operator.joinLine('agent')).catch(String)
  assert.match(refusal, /the token admits no proxies/)
})

story('a refused login ends no task', async (operator, host) => {
  await rotate(operator)
  await operator.world.pass(120_000)
  await operator.rejoinAgents()
  await operator.change('security revoke', ({ authority }, now) =>
    authority.revoke('agent-h2', now),
  )
  await operator.world.pass(120_000)
  assert.equal([host.tasksEndedMs, host.program('agent')?.kind], [undefined, 'agent'])
})

story('it does not believe a server that cannot prove who it is', async (operator, host) => {
  host.isCut = true
  await operator.declareLost(host)
  const { listening } = operator.servers[0]!
  const { trust } = listening!
  listening!.trust = { ...trust, key: 'another key' }
  host.isCut = false
  await operator.world.pass(60_000)
  listening!.trust = trust
  await endsInTime(operator, host)
})

story('a new host with its name goes on, and keeps that name', async (operator, old) => {
  old.powerOff()
  const logins = operator.agentLoginsOf(old)
  const next = new Computer(operator.world)
  await operator.join(next, await operator.joinLine('agent'), { name: old.name })
  operator.agents.push(next)
  await operator.declareLost(old, logins)
  await endsInTime(operator, old)
  const refusal = await operator.join(old, await operator.joinLine('agent')).catch(String)
  assert.match(refusal, /another host already runs agent-h2/)
  await operator.settle()
})

story('a replaced server deletes its keys, and ends its tasks', async (operator, host) => {
  await operator.addServer(host)
  await operator.addServer(new Computer(operator.world), { agent: false })
  await operator.settle()
  host.isCut = true
  operator.servers = operator.servers.filter((each) => each !== host)
  operator.rules.lost.add(host)
  host.powerOff()
  await operator.addServer(new Computer(operator.world), { name: host.name, replace: host.name })
  await endsInTime(operator, host)
  await operator.settle()
  assert.equal([host.daemon, host.view.server], [undefined, undefined])
})

story('a server from before a restore retires, and ends its tasks', async (operator, host) => {
  await operator.addServer(host)
  await operator.settle()
  const saved = parseShared(host.log!.text)
  for (const each of operator.servers) each.powerOff()
  await operator.init(new Computer(operator.world), { agent: false }, saved)
  await operator.declareLost(host)
  await endsInTime(operator, host)
  await host.run((view) => askDaemon(view, 'reload'))
  await operator.world.pass(10_000)
  assert.is(host.daemon?.running?.summary(), 'h2 is retired as a server')
  assert.is(host.program('agent'), undefined)
})

test.run()
