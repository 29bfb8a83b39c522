/**
 * A framework with the SDK: launches five commands where there is room, says what becomes of them, and
 * ends. Run it beside `meseta up`:
 *
 *     npx tsx examples/hello-framework.mts
 */
import { connectScheduler, type Driver, Room } from 'meseta'
import { isTerminal, type Offer } from 'meseta/protocol'

const need = { cpus: 0.1, mem: 32 }
let wanted = 5
let launched = 0
// A status may arrive twice.
const over = new Set<string>()

function offers(all: readonly Offer[], driver: Driver): void {
  for (const offer of all) {
    const room = new Room(offer)
    const tasks = []
    while (launched < wanted && room.lacks(need).length === 0) {
      const id = `hello-${++launched}`
      tasks.push({
        name: id,
        task_id: { value: id },
        agent_id: offer.agent_id,
        resources: room.take(need),
        command: { value: `echo ${id} on $(hostname)` },
      })
    }
    if (tasks.length > 0) driver.launch([offer], tasks)
    else driver.decline([offer], { refuse_seconds: 60 })
  }
}

const { frameworkId, ended } = await connectScheduler({
  framework: {
    name: 'hello',
    user: process.env.MESETA_FRAMEWORK_USER ?? 'nobody',
    failover_timeout: 60,
    // Agents that have GPUs offer nothing to a framework without it.
    capabilities: [{ type: 'GPU_RESOURCES' }],
  },
  callbacks: {
    offers,
    update(status, driver) {
      console.log(`${status.task_id.value} ${status.state}`)
      if (!isTerminal(status.state) || over.has(status.task_id.value)) return
      over.add(status.task_id.value)
      // This is not the fault of the command, so another task takes its place.
      if (status.state === 'TASK_LOST') {
        wanted++
        driver.revive()
      }
      if (over.size === wanted) driver.teardown()
    },
  },
})
console.log(`framework ${frameworkId}`)
await ended
