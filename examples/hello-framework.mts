/**
 * A framework with the SDK: launches five commands where there is room, says what becomes of them, and
 * ends. Run it beside `meseta up`:
 *
 *     npx tsx examples/hello-framework.mts
 */
import { connectScheduler, Room } from 'meseta'

const need = { cpus: 0.1, mem: 32 }
let missing = 5

const { frameworkId, ended } = await connectScheduler({
  framework: { name: 'hello' },
  callbacks: {
    offers(offers, driver) {
      for (const offer of offers) {
        const room = new Room(offer)
        const tasks = []
        for (; missing > 0 && room.fits(need); missing--)
          tasks.push(room.task(need, 'echo hello on $(hostname)', { name: 'hello' }))
        driver.launch([offer], tasks)
      }
    },
    update({ task_id, state }, driver) {
      console.log(`${task_id.value} ${state}`)
      // This is not the fault of the command, so another task takes its place.
      if (state === 'TASK_LOST') missing++
      if (missing === 0 && driver.tasks.size === 0) driver.teardown()
    },
  },
})
console.log(`framework ${frameworkId}`)
await ended
