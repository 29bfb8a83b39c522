/** What a master does for a framework that has both small and large tasks, as a scheduler of services has. */
import { workloadLabel } from '../../protocol/master/usage.ts'
import { Room, scheduler } from '../../src/framework/index.ts'
import { floodedCluster } from '../support/flooded-cluster.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('nominations for schedulers')

/** Keeps the cluster full with an array of tasks of 20 s, and leaves it to the master to get room for one of 3 cpus. */
async function arrayAndService(c, fields) {
  const [small, large] = [1, 3].map((cpus) => ({ cpus, mem: 32 }))
  let launched = 0
  let isWanted = false
  let own = null
  const want = () => own.want([small, { ...large, ...fields, count: Number(isWanted) }])
  const callbacks = {
    subscribed(_, driver) {
      own = driver
      want()
    },
    offers([offer], driver) {
      const room = new Room(offer)
      const isLarge = isWanted && room.lacks(large).length === 0
      const [name, seconds] = isLarge ? ['large', 1e6] : ['small', 20]
      const task = {
        name,
        task_id: { value: `t${launched++}` },
        agent_id: offer.agent_id,
        resources: room.take(isLarge ? large : small),
        command: { value: `sleep ${seconds} # ${name}` },
        labels: {
          labels: [{ key: workloadLabel, value: `${isLarge ? 'service' : 'job'}/${name}` }],
        },
      }
      driver.launch([offer], [task], { refuse_seconds: 0 })
      isWanted &&= !isLarge
      want()
    },
  }
  const framework = { name: 'own', user: 'nobody', role: 'shop' }
  await c.w.world.start('own', { children: [scheduler({ framework, callbacks })] })
  await c.starts('small', 10_000, 4)
  isWanted = true
  want()
}

test('the master keeps room for a large task against the later tasks of its own framework', async () => {
  const c = await floodedCluster({ agents: 1 })
  await arrayAndService(c, { roomPriority: 2 })
  await c.starts('large', 42_000)
  await c.stop()
})

test('for a framework that orders its own tasks, the master keeps no room against those', async () => {
  const c = await floodedCluster({ agents: 1 })
  await arrayAndService(c, { roomPriority: 2, roomSelfOrdered: true })
  await c.w.world.advance(70_000)
  assert.equal(c.running('large'), [])
  await c.stop()
})

test("another framework cannot take kept room by calling its task a service, but the cluster's scheduler can", async () => {
  const c = await floodedCluster({ agents: 1 })
  const seconds = (index) => [5, 5, 5, 14][index] ?? 1000
  await c.framework('long', { cpus: 1, mem: 64, count: 7 }, { seconds })
  await c.w.world.advance(1000)
  await c.framework('large', { cpus: 3, mem: 64, count: 1 })
  await c.w.until(async () => (await c.why('large'))[0].nomination?.missing.cpus === 2, 30_000)
  await c.framework('false', { cpus: 1, mem: 64, count: 1, roomForService: true, roomPriority: 2 })
  await c.w.world.advance(5000)
  assert.equal(c.running('false'), [])
  await c.w.apply({ service: { 'shop/web': { command: 'sleep 1e6 # web', cpus: 1 } } })
  await c.starts('web', 3000)
  await c.stop()
})

test('with a nomination time-out of 0, the scheduler reserves nothing for a large job either', async () => {
  const c = await floodedCluster({ agents: 1, master: { nomination_timeout_ms: 0 } })
  await c.submit('long', { command: 'sleep 1000', time_limit: 3600 })
  await c.submit('large', { command: 'sleep 1', cpus: 4 })
  for (const name of ['first', 'second']) {
    await c.submit(name, { command: `sleep 1e6 # ${name}` })
    await c.starts(name, 3000)
  }
  await c.stop()
})

test('a preferred job kills nothing on an agent that is reserved for another role', async () => {
  const c = await floodedCluster({ agents: 1 })
  await c.submit('lab/low', { command: 'sleep 1e6 # low', cpus: 3 })
  await c.submit('shop/gang', { command: 'sleep 1', together: true, count: 2, cpus: 2 })
  await c.submit('lab/urgent', { command: 'sleep 1', cpus: 2, class: 'preferred' })
  await c.w.world.advance(200_000)
  assert.is(c.running('low').length, 1)
  await c.stop()
})

test.run()
