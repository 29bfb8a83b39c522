/** Takes the steps that sdk.ts lists, one for each line of its input. framework.py does the same. */
import { createInterface } from 'node:readline'
import { connectScheduler, Room } from '../../../src/framework/index.ts'

const size = Number(process.argv[2])
const need = { cpus: 0.1, mem: 32 }
const lines = createInterface({ input: process.stdin }).on('close', () => process.exit())
const input = lines[Symbol.asyncIterator]()
let missing = 0
let awaited = { state: '', count: 0, done: () => {} }

async function nextStep(): Promise<void> {
  process.stdout.write('\n')
  await input.next()
}

function untilUpdates(state: string, count: number): Promise<void> {
  return new Promise((done) => {
    awaited = { state, count, done }
  })
}

function launch(count: number): Promise<void> {
  missing = count
  driver.want([{ ...need, count }])
  return untilUpdates('TASK_RUNNING', count)
}

function kill(): Promise<void> {
  const ids = [...driver.tasks.keys()]
  for (const id of ids) driver.kill(id)
  return untilUpdates('TASK_KILLED', ids.length)
}

await nextStep()
const subscribed = Promise.withResolvers<void>()
const { driver, ended } = await connectScheduler({
  framework: { name: 'javascript' },
  callbacks: {
    subscribed: () => subscribed.resolve(),
    offers(offers, driver) {
      for (const offer of offers) {
        const room = new Room(offer)
        const tasks = []
        for (; missing > 0 && room.fits(need); missing--)
          tasks.push(room.task(need, 'sleep infinity'))
        driver.launch([offer], tasks, { refuse_seconds: 0 })
      }
      driver.want([{ ...need, count: missing }])
    },
    update({ state }) {
      if (state === awaited.state && --awaited.count === 0) awaited.done()
    },
  },
})
driver.want([])
await subscribed.promise
await nextStep()
await launch(1)
await nextStep()
await kill()
await nextStep()
await launch(size)
await nextStep()
driver.reconcile()
await untilUpdates('TASK_RUNNING', size)
await nextStep()
await kill()
await nextStep()
driver.teardown()
await ended
await nextStep()
