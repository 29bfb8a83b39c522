/** An executor that speaks HTTP keeps its task while its agent restarts. */
import { readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { type Connected, connectScheduler, Room } from '../../src/framework/index.ts'
import { clusterFor } from '../support/cluster.ts'
import { startGateway, type TestGateway } from '../support/gateway.ts'
import { freePorts } from '../support/servers.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('gateway, executors of a restarted agent')
const slow = { timeoutMs: 120_000 }
const program = resolve(import.meta.dirname, '..', 'support', 'returning-executor.mjs')
/** Not an ephemeral port: the gateway's other listener could get it, and then restart on a new one. */
const port = await freePorts()
const states: string[] = []
const reasons: string[] = []
let gateway: TestGateway
let framework: Connected

test.after(async () => {
  await framework.close()
  await gateway.stop()
})
const cluster = clusterFor(test, {
  masterFlags: { 'lease-ms': 5000 },
  agentFlags: {
    'advertise-ip': '127.0.0.1',
    'advertise-port': port,
    'executor-reregistration-timeout-ms': 15_000,
  },
})

const serveAgent = () => startGateway(cluster(), ['--agents', `agent-1=127.0.0.1:${port}`])
const events = () => join(cluster().directory, 'events')
const subscriptions = () => readFileSync(events(), 'utf8').split('SUBSCRIBED').length - 1

test.before(async () => {
  gateway = await serveAgent()
  let isLaunched = false
  framework = await connectScheduler({
    servers: cluster().servers,
    ...cluster().login,
    framework: { name: 'returning', user: 'root', checkpoint: true, failover_timeout: 600 },
    callbacks: {
      offers(offers, driver) {
        const [offer] = offers
        if (isLaunched || offer === undefined) return driver.decline(offers)
        isLaunched = true
        const room = new Room(offer)
        const executor = {
          executor_id: { value: 'E' },
          command: { value: `exec ${process.execPath} ${program} ${events()}` },
          resources: room.take({ cpus: 0.1, mem: 256 }),
        }
        const resources = room.take({ cpus: 0.1 })
        const task = { name: 'one', task_id: { value: 'one' }, agent_id: offer.agent_id }
        driver.launch([offer], [{ ...task, executor, resources }])
      },
      update({ state, reason }) {
        states.push(state)
        reasons.push(`${state} ${reason}`)
      },
    },
  })
  await until(() => states.includes('TASK_RUNNING'), { what: 'the task', timeoutMs: 60_000 })
})

async function restartAgent(meanwhile: () => Promise<void> = async () => {}): Promise<void> {
  const before = subscriptions()
  await cluster().kill('agent-1')
  await meanwhile()
  await cluster().start('agent-1')
  await until(() => subscriptions() > before, { what: 'the executor to subscribe again' })
}

test('it subscribes again', slow, () => restartAgent())

test('it subscribes again at a gateway that has restarted too', slow, () =>
  restartAgent(async () => {
    await gateway.stop()
    gateway = await serveAgent()
  }),
)

test('it subscribes again while no master leads', slow, async () => {
  await restartAgent(() => cluster().kill('master'))
  await cluster().start('master')
  await cluster().agentsActive(1)
})

test('it still has its task, and ends it on request', slow, async () => {
  const kill_task = { task_id: { value: 'one' } }
  assert.is((await gateway.call({ type: 'KILL_TASK', kill_task })).status < 300, true)
  await until(() => states.at(-1) !== 'TASK_RUNNING', { what: 'the end', timeoutMs: 60_000 })
  assert.equal([...new Set(states)], ['TASK_RUNNING', 'TASK_KILLED'], reasons.join(', '))
})

test.run()
