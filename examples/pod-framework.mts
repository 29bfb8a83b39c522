/**
 * A group of two tasks on one agent: a server, and a client that reaches it over loopback and knows its port from a
 * directory that both see. The server ends because the framework kills it. Run it beside `meseta up`:
 *
 *     npx tsx examples/pod-framework.mts
 */
import { connectScheduler, type Driver, Room } from 'meseta'
import { isTerminal, type Offer } from 'meseta/protocol'

// Each task is a Node process, and the tasks of a team cannot exceed their memory.
const need = { cpus: 0.1, mem: 128 }
let launched = false

const server = `
  const server = require('node:http').createServer((_, answer) => answer.end('hello'))
  server.listen(0, '127.0.0.1', () => require('node:fs').writeFileSync('shared/port', String(server.address().port)))`
const client = `
  const ask = async () => fetch('http://127.0.0.1:' + require('node:fs').readFileSync('shared/port', 'utf8'))
  const tryIt = () => ask().then(({ ok }) => process.exit(ok ? 0 : 1), () => setTimeout(tryIt, 100))
  tryIt()`

function launch(offer: Offer, driver: Driver): void {
  const room = new Room(offer)
  const source = {
    type: 'SANDBOX_PATH' as const,
    sandbox_path: { type: 'PARENT' as const, path: 'shared' },
  }
  const task = (id: string, program: string) => ({
    name: id,
    task_id: { value: id },
    agent_id: offer.agent_id,
    resources: room.take(need),
    command: { shell: false, value: process.execPath, arguments: ['node', '-e', program] },
    container: {
      type: 'MESOS' as const,
      volumes: [{ mode: 'RW' as const, container_path: 'shared', source }],
    },
  })
  const executor = {
    executor_id: { value: 'pod' },
    framework_id: { value: frameworkId },
    type: 'DEFAULT' as const,
    resources: room.take({ cpus: 0.01, mem: 32, disk: 32 }),
  }
  const tasks = [task('server', server), task('client', client)]
  driver.accept(
    [offer],
    [{ type: 'LAUNCH_GROUP', launch_group: { executor, task_group: { tasks } } }],
  )
}

const { frameworkId, ended } = await connectScheduler({
  framework: {
    name: 'pod',
    user: process.env.MESETA_FRAMEWORK_USER ?? 'nobody',
    failover_timeout: 60,
    // Agents that have GPUs offer nothing to a framework without it.
    capabilities: [{ type: 'GPU_RESOURCES' }],
  },
  callbacks: {
    offers(offers, driver) {
      for (const offer of offers) {
        if (launched || new Room(offer).lacks({ cpus: 0.21, mem: 288, disk: 32 }).length > 0)
          driver.decline([offer], { refuse_seconds: 5 })
        else {
          launched = true
          launch(offer, driver)
        }
      }
    },
    update({ task_id, state, message = '' }, driver) {
      console.log(`${task_id.value} ${state} ${message}`.trim())
      if (task_id.value === 'client' && state === 'TASK_FINISHED') driver.kill('server')
      if (isTerminal(state) && state !== 'TASK_FINISHED') driver.teardown()
    },
  },
})
await ended
