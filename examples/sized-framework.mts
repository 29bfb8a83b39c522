/**
 * A framework that says what its tasks need, and is offered just that. Run it beside `meseta up`:
 *
 *     npx tsx examples/sized-framework.mts
 */
import { connectScheduler, type Driver, Room } from 'meseta'
import type { Offer } from 'meseta/protocol'

const need = { cpus: 0.5, mem: 64 }
/** Tasks to launch. */
let missing = 3

function ask(driver: Driver): void {
  driver.want([{ ...need, count: missing }])
}

function offers(all: readonly Offer[], driver: Driver): void {
  const launches = all.map((offer) => {
    const room = new Room(offer)
    const tasks = []
    for (; missing > 0 && room.fits(need); missing--)
      tasks.push(room.task(need, 'sleep 1', { name: 'sized' }))
    const sizes = offer.resources?.map(({ name, scalar }) => `${name}:${scalar?.value}`)
    console.log(`offered ${sizes?.join(' ')} for ${tasks.length} tasks`)
    return { offer, tasks }
  })
  // First, or the master may offer as much again after the launch.
  ask(driver)
  for (const { offer, tasks } of launches) driver.launch([offer], tasks)
}

const { ended } = await connectScheduler({
  framework: { name: 'sized' },
  needs: [{ ...need, count: missing }],
  callbacks: {
    unsatisfiable: ([first]) => console.log(`no agent can ever take a task: ${first?.reason}`),
    offers,
    update({ state, was_lost }, driver) {
      if (was_lost) return
      // These are not the fault of the command, so another task takes its place.
      if (state === 'TASK_KILLED' || state === 'TASK_LOST') {
        missing++
        ask(driver)
      }
      if (driver.tasks.size === 0 && missing === 0) driver.teardown()
    },
  },
})
await ended
