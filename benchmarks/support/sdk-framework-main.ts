/** A framework for benchmarks/python.ts. It declines all `offers`, or fills them with `tasks`. */
import type { Offer } from '../../protocol/v1/offer.ts'
import { connectScheduler, type Driver, Room } from '../../src/framework/index.ts'

const need = { cpus: 1, mem: 128 }
const filters = { refuse_seconds: 0 }
let launched = 0

function decline(offers: readonly Offer[], driver: Driver): void {
  driver.decline(offers, filters)
}

function launch(offers: readonly Offer[], driver: Driver): void {
  for (const offer of offers) {
    const room = new Room(offer)
    const tasks = []
    while (room.lacks(need).length === 0) {
      const ids = {
        name: 'task',
        task_id: { value: `task-${launched++}` },
        agent_id: offer.agent_id,
      }
      tasks.push({ ...ids, resources: room.take(need), command: { value: 'true' } })
    }
    if (tasks.length > 0) driver.launch([offer], tasks, filters)
    else decline([offer], driver)
  }
}

const { ended } = await connectScheduler({
  framework: { name: 'bench', user: 'nobody', checkpoint: true },
  callbacks: { offers: process.argv[2] === 'tasks' ? launch : decline },
})
await ended
