/** Keeps one worker running, and launches a short task every few seconds. Notes how each task ends. */
import { randomUUID } from 'node:crypto'
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import { connectScheduler, Room } from 'meseta'
import { isTerminal } from 'meseta/protocol'

const need = { cpus: 0.1, mem: 32 }
const stored = 'worker.json'
let worker = existsSync(stored) ? JSON.parse(readFileSync(stored, 'utf8')) : undefined
let nextMs = 0

function offers(all, driver) {
  for (const offer of all) {
    const room = new Room(offer)
    if (performance.now() < nextMs || room.lacks({ cpus: 0.2, mem: 64 }).length > 0) {
      driver.decline([offer], { refuse_seconds: 1 })
      continue
    }
    nextMs = performance.now() + 6000
    const task = (name, value) => ({
      name,
      task_id: { value: `${name}-${randomUUID()}` },
      agent_id: offer.agent_id,
      resources: room.take(need),
      command: { value },
    })
    const tasks = [task('short', 'true')]
    if (worker === undefined) {
      tasks.push(task('worker', 'sleep infinity'))
      worker = { taskId: tasks[1].task_id.value, agentId: offer.agent_id.value }
      writeFileSync(stored, JSON.stringify(worker))
    }
    driver.launch([offer], tasks, { refuse_seconds: 1 })
  }
}

function update({ task_id, state, reason = '' }) {
  if (isTerminal(state))
    appendFileSync('/srv/shared/in-javascript', `${task_id.value} ${state} ${reason}\n`)
}

const { ended } = await connectScheduler({
  framework: { name: 'in-javascript', user: 'nobody', checkpoint: true, failover_timeout: 600 },
  tasks: worker ? [worker] : [],
  callbacks: { offers, update },
})
await ended
