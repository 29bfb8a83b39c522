/**
 * A framework that heeds maintenance: its service runs on some agent and, when that agent is asked for by
 * an inverse offer, moves to one that is not. Run it beside `meseta up`, and
 * `meseta maintenance schedule HOST --in 1h` for the host that it names; it ends when it has moved:
 *
 *     npx tsx examples/moving-framework.mts
 */
import { connectScheduler, type Driver, type Preemption, Room } from 'meseta'
import { type InverseOffer, isTerminal, type Offer } from 'meseta/protocol'

const need = { cpus: 0.1, mem: 32 }
/** The agent that the service is on. */
let home: Offer | undefined
let launches = 0
let isMoving = false

function offers(all: readonly Offer[], driver: Driver): void {
  for (const offer of all) {
    // An agent with a window of maintenance ahead is no place to move to.
    const room = new Room(offer)
    const useful = offer.unavailability === undefined && room.fits(need)
    if (home !== undefined || !useful) {
      driver.decline([offer], { refuse_seconds: 1 })
      continue
    }
    home = offer
    const taskId = `service-${++launches}`
    driver.launch([offer], [room.task(need, 'sleep 1000', { name: 'service', taskId })])
  }
}

function inverseOffers(all: readonly InverseOffer[], driver: Driver): void {
  // Accepting is a promise, for the operator to see; to keep it is the framework's own work.
  driver.acceptInverse(all)
  for (const { agent_id } of all) {
    if (agent_id?.value !== home?.agent_id.value) continue
    isMoving = true
    driver.kill(`service-${launches}`)
  }
}

/** Another role waits. Only the named tasks must go, not all on their agent. */
function preemption({ role, taskIds }: Preemption, driver: Driver): void {
  console.log(`giving ${taskIds.join(', ')} back to the role ${role}`)
  for (const taskId of taskIds) driver.kill(taskId)
}

const { ended } = await connectScheduler({
  framework: { name: 'moving' },
  callbacks: {
    offers,
    inverseOffers,
    preemption,
    update({ task_id, state }, driver) {
      console.log(`${task_id.value} ${state} on ${home?.hostname}`)
      if (isTerminal(state) && driver.tasks.size === 0) home = undefined
      if (state === 'TASK_RUNNING' && isMoving && launches > 1) driver.teardown()
    },
  },
})
await ended
