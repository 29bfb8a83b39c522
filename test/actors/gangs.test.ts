/** Jobs whose tasks start together, on a whole cluster in memory. */
import type { Offer, TaskInfo } from '../../protocol/v1/index.ts'
import { type Driver, Room, type SchedulerOptions, scheduler } from '../../src/framework/index.ts'
import type { Context } from '../../src/runtime/index.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('gangs')

async function last(w: WorkWorld, name: string) {
  return (await w.call({ type: 'GET_JOB', get_job: { name } })).get_job.runs[0]
}

test('two gangs that together need more than the cluster has run one after the other', async () => {
  const w = await WorkWorld.start({ agents: 2, resources: 'cpus:5;mem:4096' })
  const gang = { command: 'sleep 20', cpus: 1, count: 8, together: true }
  await w.apply({ job: { one: gang, two: gang } })
  for (const name of ['one', 'two']) await w.call({ type: 'START_JOB', start_job: { name } })
  let most = 0
  await w.until(async () => {
    const running = w.running().length
    most = Math.max(most, running)
    const states = [(await last(w, 'one')).state, (await last(w, 'two')).state]
    return states.every((state) => state === 'finished')
  }, 600_000)
  assert.is(most, 8)
  await w.stop()
})

/** A framework with one gang, as its author may write it: it holds offers until all tasks fit, and not for ever. */
function gang(name: string, isRequesting: boolean, finished: string[]) {
  const need = { cpus: 1, mem: 64 }
  const size = 8
  let held: Offer[] = []
  let begun = 0
  let ended = 0
  let own: Context
  const giveBack = (driver: Driver) => {
    driver.decline(held, { refuse_seconds: own.random.int(10) })
    held = []
  }
  const offers = (all: readonly Offer[], driver: Driver) => {
    if (held.length === 0)
      own.after('give back', 2000 + own.random.int(8000), () => giveBack(driver))
    held.push(...all)
    const tasks = new Map<Offer, TaskInfo[]>(held.map((offer) => [offer, []]))
    let placed = 0
    for (const [offer, here] of tasks) {
      const room = new Room(offer)
      for (; placed < size && room.lacks(need).length === 0; placed++) {
        const task_id = { value: `${name}-${placed}` }
        const command = { value: 'sleep 20' }
        const resources = room.take(need)
        here.push({ name, task_id, agent_id: offer.agent_id, resources, command })
      }
    }
    if (placed < size || begun > 0) return
    begun = size
    own.cancel('give back')
    for (const [offer, here] of tasks) driver.launch([offer], here)
    held = []
    driver.suppress()
  }
  const options: SchedulerOptions = {
    framework: { name, user: 'nobody', failover_timeout: 60 },
    ...(isRequesting && { needs: [{ ...need, count: size, together: true }] }),
    callbacks: {
      offers,
      rescinded: (id) => {
        held = held.filter((offer) => offer.id.value !== id)
      },
      update: ({ state }) => {
        if (state === 'TASK_FINISHED' && ++ended === size) finished.push(name)
      },
    },
  }
  return scheduler(options, (_driver, cx) => {
    own = cx
  })
}

for (const isRequesting of [false, true]) {
  const how = isRequesting ? 'that say what they need' : 'that take what they are offered'
  test(`two frameworks ${how} both finish gangs for which there is no room together`, async () => {
    const w = await WorkWorld.start({ agents: 2, resources: 'cpus:5;mem:4096' })
    const finished: string[] = []
    for (const name of ['one', 'two']) {
      await w.world.start(name, { children: [gang(name, isRequesting, finished)] })
    }
    await w.until(async () => finished.length === 2, 600_000)
    assert.equal([...finished].sort(), ['one', 'two'])
    await w.stop()
  })
}

test('when one task of a gang fails, the others end and all start again', async () => {
  const w = await WorkWorld.start({ agents: 2 })
  await w.apply({
    job: { g: { command: 'sleep 3; exit 1', count: 3, together: true, retries: 1 } },
  })
  await w.call({ type: 'START_JOB', start_job: { name: 'g' } })
  await w.until(async () => (await last(w, 'g')).state === 'failed')
  assert.is((await last(w, 'g')).failures, 2)
  await w.until(async () => w.running().length === 0)
  await w.stop()
})

test('a gang larger than the cluster starts no task, and others get their turn', async () => {
  const w = await WorkWorld.start({ agents: 2 })
  await w.apply({
    job: {
      huge: { command: 'sleep 1', cpus: 1, count: 9, together: true },
      small: { command: 'sleep 1', cpus: 1, count: 2, together: true },
    },
  })
  await w.call({ type: 'START_JOB', start_job: { name: 'huge' } })
  await w.world.advance(1000)
  await w.call({ type: 'START_JOB', start_job: { name: 'small' } })
  await w.until(async () => (await last(w, 'small')).state === 'finished', 120_000)
  assert.is((await last(w, 'huge')).tasks.length, 0)
  const reason =
    'fits nowhere: all 9 must run together, and the cluster has room for 8; each wants 1 cpus'
  assert.is((await last(w, 'huge')).reason, reason)
  await w.stop()
})

test.run()
