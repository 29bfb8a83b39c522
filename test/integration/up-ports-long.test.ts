/** Every port of `meseta up`, with every kind of credential. See test/support/ports/table.ts. */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { portsIn } from '../../src/adapters/nats/nats-server.ts'
import { RunningUp } from '../support/meseta.ts'
import { programProblem } from '../support/needs.ts'
import { closeConnections, dial, send } from '../support/ports/connections.ts'
import { wrongOutcomes } from '../support/ports/table.ts'
import { type Up, upPorts } from '../support/ports/up.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('the ports of "meseta up"')
const slow = { timeoutMs: 300_000 }
const flags = ['--agents', '1', '--brokers', '2', '--http-port', '0', '--processes', 'shared']
let running: RunningUp
let up: Up

test.before(async () => {
  const former = await new RunningUp(flags).ready()
  await former.stop()
  running = await new RunningUp(flags, former.directory).ready()
  const brokers = [1, 2].map((number) => {
    const log = readFileSync(join(running.directory, 'logs', `nats-server-${number}.log`), 'utf8')
    return portsIn(log.slice(log.lastIndexOf('Starting nats-server')), true)!
  })
  const [agent] = JSON.parse((await running.run('agent', 'ls', '-o', 'json')).stdout)
  up = {
    secret: running.variables.MESETA_TOKEN!,
    formerSecret: former.variables.MESETA_TOKEN!,
    ports: {
      clients: brokers.map(({ client }) => client),
      routes: brokers.map(({ route }) => route!),
      gateway: Number(new URL(running.webAddress).port),
      agent: agent.agent_info.port,
    },
  }
})
test.after.each(closeConnections)
test.after(() => running.stop())

test.skipIf(programProblem('ss'))('every listening socket has a row', () => {
  const lines = execFileSync('ss', ['-Hlntup'], { encoding: 'utf8' }).split('\n')
  const own = lines.filter((line) => running.pids.some((pid) => line.includes(`pid=${pid},`)))
  const { clients, routes, gateway, agent } = up.ports
  assert.equal(
    own.map((line) => line.split(/\s+/)[4]).sort(),
    [...clients, ...routes, gateway, agent].map((port) => `127.0.0.1:${port}`).sort(),
  )
})

test('only an address that the user has opened herself signs her in', async () => {
  const signsIn = async (site: string) => {
    const socket = await dial('127.0.0.1', up.ports.gateway)
    const page = await send(socket, 'GET /ui/sign-in', { headers: { 'sec-fetch-site': site } })
    return /<form[^>]* data-opened/.test((await page.toArray()).join(''))
  }
  assert.equal(await Promise.all(['none', 'cross-site', 'same-site'].map(signsIn)), [
    true,
    false,
    false,
  ])
})

for (const port of upPorts) {
  test(`${port.name}: only the secret of this start is admitted`, slow, async () => {
    assert.is((await wrongOutcomes(port, up)).join('\n'), '')
  })
}

test.run()
