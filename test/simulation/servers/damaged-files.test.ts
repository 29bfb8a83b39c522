/** A host starts without one of its files, and its operator does what the error says. */
import type { CommandError } from '../../../src/base/command-error.ts'
import { damageOf } from '../../../src/host/files/damage.ts'
import { parseShared } from '../../../src/security/servers/shared-authority.ts'
import { assert, suite } from '../../support/suite.ts'
import { Computer } from './computer.ts'
import type { Operator } from './operator.ts'
import { runServers } from './run.ts'

const test = suite('damaged files of a host')

type Story = (operator: Operator, host: Computer, error: CommandError | undefined) => Promise<void>

/** Two servers, and a third host that loses the file while it is off. */
function story(role: 'server' | 'agent', file: string, outcome: string, tell: Story): void {
  for (const fate of ['missing', 'empty'])
    test(`with a ${fate} ${file}, the ${role} ${outcome}`, async () => {
      const { failure } = await runServers('servers:1', {}, async (operator) => {
        const { world } = operator
        await operator.init(new Computer(world), { agent: false })
        await operator.addServer(new Computer(world), { agent: false })
        const host = new Computer(world)
        operator.agents.push(host)
        await (role === 'server' ? operator.addServer(host) : operator.rejoinAgents())
        await operator.settle()
        host.powerOff()
        const path = host.view.path(file)
        if (fate === 'missing') host.files.remove(path)
        else host.files.rewrite(path, '')
        host.powerOn()
        await world.pass(20_000)
        await tell(operator, host, damageOf(host.view))
        await operator.awaitUp(host)
        await operator.settle()
        assert.equal([damageOf(host.view), host.tasksEndedMs], [undefined, undefined])
        assert.is(host.program('agent')?.kind, 'agent')
      })
      assert.is(failure?.reason, undefined)
    })
}

const derived = ['host.json', 'servers.json', 'server/server.json', 'server/security/ca.pem']
for (const file of [...derived, 'server/broker/key.pem'])
  story('server', file, 'writes it again', async (_operator, host) =>
    assert.ok(host.files.read(host.view.path(file))),
  )

for (const file of ['host.json', 'servers.json', 'agent.creds'])
  story('agent', file, 'names it, and joins again', async (operator, host, error) => {
    assert.is(error?.message, `${host.view.path(file)} is missing or empty`)
    assert.match(error.advice, '"meseta join-token create agent"')
    await operator.rejoinAgents()
  })

const keys = 'server/security/shared.json'

story('server', keys, 'names it, and replaces itself', async (operator, host, error) => {
  assert.match(error?.message, host.view.path(keys))
  assert.match(error?.advice, `"--replace ${host.name}`)
  operator.servers = operator.servers.filter((each) => each !== host)
  await operator.addServer(host, { replace: host.name })
})

story('server', keys, 'takes a backup if no other is left', async (operator, host, error) => {
  assert.match(error?.advice, 'meseta init --from-backup FILE --yes')
  const saved = parseShared(host.log!.text)
  for (const other of operator.servers) if (other !== host) other.powerOff()
  await operator.init(host, {}, saved)
})

test.run()
