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
/** A group that was lost is launched again, with new ids. */
let attempt = 0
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
  const task = (name: string, program: string) =>
    room.task(need, [process.execPath, '-e', program], {
      name,
      taskId: `${name}-${attempt}`,
      container: { type: 'MESOS', volumes: [{ mode: 'RW', container_path: 'shared', source }] },
    })
  const executor = {
    executor_id: { value: `pod-${attempt}` },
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
  framework: { name: 'pod' },
  callbacks: {
    offers(offers, driver) {
      for (const offer of offers) {
        if (launched || !new Room(offer).fits({ cpus: 0.21, mem: 288, disk: 32 }))
          driver.decline([offer])
        else {
          launched = true
          attempt++
          launch(offer, driver)
        }
      }
    },
    update({ task_id, state, message = '', was_lost }, driver) {
      console.log(`${task_id.value} ${state} ${message}`.trim())
      if (was_lost) return
      if (state === 'TASK_FINISHED') driver.kill(`server-${attempt}`)
      else if (state === 'TASK_LOST') launched = driver.tasks.size > 0
      else if (isTerminal(state)) driver.teardown()
    },
  },
})
await ended
