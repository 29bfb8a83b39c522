/**
 * A framework that goes on where it was: it runs three tasks at each start and numbers them over all its
 * lives. The number stands in a state, a replicated log that survives framework, masters and agents. Run it
 * beside `meseta up` and `meseta start --name s1 state`, twice:
 *
 *     npx tsx examples/state-framework.mts
 *
 * The cluster of `meseta bench framework --faults` has no state, so start one with the program:
 *
 *     meseta bench framework --faults -- sh -c \
 *       'meseta start --name s1 state --work-dir $(mktemp -d) & exec npx tsx examples/state-framework.mts'
 *
 * On a secure cluster, the state's node and this program both need the login `actors` of one role:
 *
 *     meseta service run s1 --login actors --mem 256MB -- meseta start --name s1 state --work-dir state
 *     meseta framework run numbered --login actors -- npx tsx examples/state-framework.mts
 */
import { setTimeout } from 'node:timers/promises'
import { connectScheduler, connectState, type Driver, Room } from 'meseta'
import { isTerminal, type Offer } from 'meseta/protocol'

const need = { cpus: 0.1, mem: 32 }
const state = await connectState({ nodes: ['s1'] })

/** Takes three numbers that nobody else gets, whoever else runs. */
async function takeNumbers(): Promise<number[]> {
  for (;;) {
    const { version, value } = await state.fetch('last number')
    const last = value === undefined ? 0 : Number(new TextDecoder().decode(value))
    const next = new TextEncoder().encode(String(last + 3))
    const { changed } = await state.store('last number', next, version)
    if (changed) return [last + 1, last + 2, last + 3]
  }
}

/** The state's node may still be starting. */
async function takeNumbersPatiently(): Promise<number[]> {
  for (;;) {
    try {
      return await takeNumbers()
    } catch (error) {
      console.error(`waiting for the state: ${(error as Error).message}`)
      await setTimeout(1000)
    }
  }
}

const waiting = await takeNumbersPatiently()
/** The number of each task that was launched, by its id. */
const numbers = new Map<string, number>()

function offers(all: readonly Offer[], driver: Driver): void {
  for (const offer of all) {
    const room = new Room(offer)
    const tasks = []
    while (waiting.length > 0 && room.fits(need)) {
      const number = waiting.shift()!
      const task = room.task(need, `echo ${number}`, { name: `numbered-${number}` })
      numbers.set(task.task_id.value, number)
      tasks.push(task)
    }
    driver.launch([offer], tasks)
  }
}

const { ended } = await connectScheduler({
  framework: { name: 'numbered' },
  callbacks: {
    offers,
    update({ task_id, state: now }, driver) {
      const number = numbers.get(task_id.value)
      if (number !== undefined && isTerminal(now)) console.log(`numbered-${number} ${now}`)
      if (number !== undefined && now === 'TASK_LOST') waiting.push(number)
      if (waiting.length === 0 && driver.tasks.size === 0) driver.teardown()
    },
  },
})
await ended
await state.close()
process.exit(0)
