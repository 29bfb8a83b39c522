/**
 * A framework that goes on where it was: it runs three tasks at each start and numbers them over all its
 * lives. The number stands in a state, a replicated log that survives framework, masters and agents. Run it
 * beside `meseta up` and `meseta start --name s1 state`, twice:
 *
 *     npx tsx examples/state-framework.mts
 *
 * On a secure cluster, the state's node and this program both need the login `actors` of one role:
 *
 *     meseta service run s1 --login actors --mem 256MB -- meseta start --name s1 state --work-dir state
 *     meseta framework run numbered --login actors -- npx tsx examples/state-framework.mts
 */
import { connectScheduler, connectState, type Driver, Room } from 'meseta'
import type { Offer } from 'meseta/protocol'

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

const waiting = await takeNumbers()
const count = waiting.length
// A status may arrive twice.
const finished = new Set<string>()

function offers(all: readonly Offer[], driver: Driver): void {
  for (const offer of all) {
    const room = new Room(offer)
    const tasks = []
    while (waiting.length > 0 && room.lacks(need).length === 0) {
      const id = `numbered-${waiting.shift()}`
      const command = { value: `echo ${id}` }
      const resources = room.take(need)
      tasks.push({ name: id, task_id: { value: id }, agent_id: offer.agent_id, resources, command })
    }
    if (tasks.length > 0) driver.launch([offer], tasks)
    else driver.decline([offer], { refuse_seconds: 60 })
  }
}

const { ended } = await connectScheduler({
  framework: {
    name: 'numbered',
    user: process.env.MESETA_FRAMEWORK_USER ?? 'nobody',
    // Agents that have GPUs offer nothing to a framework without it.
    capabilities: [{ type: 'GPU_RESOURCES' }],
  },
  callbacks: {
    offers,
    update({ task_id, state: now }, driver) {
      if (now === 'TASK_FINISHED') console.log(`${task_id.value} ${now}`)
      if (now === 'TASK_FINISHED' && finished.add(task_id.value).size === count) driver.teardown()
    },
  },
})
await ended
await state.close()
process.exit(0)
