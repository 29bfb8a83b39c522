/**
 * A framework that heeds maintenance: its service runs on some agent and, when that agent is asked for by
 * an inverse offer, moves to one that is not. Run it beside `meseta up`, and
 * `meseta maintenance schedule HOST --in 1h` for the host that it names; it ends when it has moved:
 *
 *     npx tsx examples/moving-framework.mts
 */
import { connectScheduler, type Driver, type Preemption, Room } from 'meseta'
import type { InverseOffer, Offer } from 'meseta/protocol'

const need = { cpus: 0.1, mem: 32 }
/** The agent that the service is on. */
let home: Offer | undefined
let launches = 0

function offers(all: readonly Offer[], driver: Driver): void {
  for (const offer of all) {
    // An agent with a window of maintenance ahead is no place to move to.
    const useful = offer.unavailability === undefined && new Room(offer).lacks(need).length === 0
    if (home !== undefined || !useful) {
      driver.decline([offer], { refuse_seconds: 1 })
      continue
    }
    home = offer
    const id = `service-${++launches}`
    const { agent_id } = offer
    const resources = new Room(offer).take(need)
    const command = { value: 'sleep 1000' }
    driver.launch([offer], [{ name: id, task_id: { value: id }, agent_id, resources, command }])
  }
}

function inverseOffers(all: readonly InverseOffer[], driver: Driver): void {
  // Accepting is a promise, for the operator to see; to keep it is the framework's own work.
  driver.acceptInverse(all)
  for (const { agent_id } of all) {
    if (agent_id?.value === home?.agent_id.value) driver.kill(`service-${launches}`)
  }
}

/** Another role waits. Only the named tasks must go, not all on their agent. */
function preemption({ role, taskIds }: Preemption, driver: Driver): void {
  console.log(`giving ${taskIds.join(', ')} back to the role ${role}`)
  for (const taskId of taskIds) driver.kill(taskId)
}

const { ended } = await connectScheduler({
  framework: {
    name: 'moving',
    user: process.env.MESETA_FRAMEWORK_USER ?? 'nobody',
    failover_timeout: 60,
    // Agents that have GPUs offer nothing to a framework without it.
    capabilities: [{ type: 'GPU_RESOURCES' }],
  },
  callbacks: {
    offers,
    inverseOffers,
    preemption,
    update({ task_id, state }, driver) {
      console.log(`${task_id.value} ${state} on ${home?.hostname}`)
      if (state === 'TASK_KILLED') home = undefined
      if (state === 'TASK_RUNNING' && launches === 2) driver.teardown()
    },
  },
})
await ended
