/** A framework that prints the output of one task, and then tries the status in its argument. */
import { isTerminal } from '../../../protocol/v1/status.ts'
import { connectScheduler, Room } from '../../../src/framework/index.ts'

const need = { cpus: 0.1, mem: 32 }

const { ended } = await connectScheduler({
  framework: { name: 'reader', user: process.env.MESETA_FRAMEWORK_USER ?? 'nobody' },
  callbacks: {
    offers(offers, driver) {
      for (const offer of offers) {
        const room = new Room(offer)
        if (driver.liveTasks > 0 || !room.fits(need)) driver.decline([offer])
        else driver.launch([offer], [room.task(need, 'id -un')])
      }
    },
    async update(status, driver) {
      if (!isTerminal(status.state)) return
      process.stdout.write(`output ${await driver.files.read(status)}`)
      const other = driver.files.read(JSON.parse(process.argv[2]!))
      console.log(`other ${await other.catch(({ code }) => code)}`)
      driver.teardown()
    },
  },
})
await ended
