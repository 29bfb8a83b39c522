/**
 * A framework that says what its tasks need, and is offered just that. Run it beside `meseta up`:
 *
 *     npx tsx examples/sized-framework.mts
 */
import { connectScheduler, type Driver, Room } from 'meseta'
import { isTerminal, type Offer } from 'meseta/protocol'

const need = { cpus: 0.5, mem: 64 }
/** Tasks to launch. */
let missing = 3
let launched = 0
// A status may arrive twice.
const running = new Set<string>()

function ask(driver: Driver): void {
  driver.want([{ ...need, count: missing }])
}

function offers(all: readonly Offer[], driver: Driver): void {
  const launches = all.map((offer) => {
    const room = new Room(offer)
    const tasks = []
    while (missing > 0 && room.lacks(need).length === 0) {
      missing--
      const id = `sized-${++launched}`
      running.add(id)
      const resources = room.take(need)
      const command = { value: 'sleep 1' }
      tasks.push({ name: id, task_id: { value: id }, agent_id: offer.agent_id, resources, command })
    }
    const sizes = offer.resources?.map(({ name, scalar }) => `${name}:${scalar?.value}`)
    console.log(`offered ${sizes?.join(' ')} for ${tasks.length} tasks`)
    return { offer, tasks }
  })
  // First, or the master may offer as much again after the launch.
  ask(driver)
  for (const { offer, tasks } of launches) driver.launch([offer], tasks)
}

const { ended } = await connectScheduler({
  framework: {
    name: 'sized',
    user: process.env.MESETA_FRAMEWORK_USER ?? 'nobody',
    failover_timeout: 60,
    // Agents that have GPUs offer nothing to a framework without it.
    capabilities: [{ type: 'GPU_RESOURCES' }],
  },
  needs: [{ ...need, count: missing }],
  callbacks: {
    unsatisfiable: ([first]) => console.log(`no agent can ever take a task: ${first?.reason}`),
    offers,
    update({ task_id, state }, driver) {
      if (!isTerminal(state) || !running.delete(task_id.value)) return
      // These are not the fault of the command, so another task takes its place.
      if (state === 'TASK_KILLED' || state === 'TASK_LOST') {
        missing++
        ask(driver)
      }
      if (running.size === 0 && missing === 0) driver.teardown()
    },
  },
})
await ended
