/** Who gets resources between two periodic runs, and how long the master waits when all are slow. */
import { launch, masterWorld, scalar, task } from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('precedence of frameworks')

const run = (framework, id, offer, cpus) =>
  framework.accept(offer, [launch(task(id, offer, [scalar('cpus', cpus)]))])
const decline = (framework, { id }) =>
  framework.call('DECLINE', { decline: { offer_ids: [id], filters: { refuse_seconds: 0 } } })

async function cluster(agents: number) {
  const hourMs = 3_600_000
  const m = await masterWorld({ agent_ping_timeout_ms: hourMs, allocation_interval_ms: hourMs })
  const all = []
  for (let i = 0; i < agents; i++) all.push(await m.agent(`a${i}`, [scalar('cpus', 4)]))
  const join = (name) => m.framework({ name, role: name, id: { value: name } })
  return { m, world: m.world, agent: all[0], join }
}

test('a framework that has launched gets what others decline at once', async () => {
  const { m, world, join } = await cluster(3)
  const other = await join('other')
  const worker = await join('worker')
  const [first, second, third] = other.offers
  await decline(other, first)
  await decline(other, second)
  await decline(worker, worker.offers[0])
  await run(worker, 'task', worker.offers[0], 4)
  await decline(other, third)
  await world.advance(10)
  assert.equal(
    worker.offers.map(({ agent_id }) => agent_id),
    [third.agent_id],
  )
  await m.stop()
})

/** `idle` has taken 400 ms to decline the only agent. */
async function afterSlowDecline() {
  const c = await cluster(1)
  const idle = await c.join('idle')
  await c.world.advance(400)
  await decline(idle, idle.offers[0])
  return { ...c, idle, other: await c.join('other') }
}

test('an idle framework gets what a task frees, and then rests', async () => {
  const { m, world, agent, idle, other } = await afterSlowDecline()
  const offer = await other.offer()
  await other.call('SUPPRESS')
  await other.accept(offer, [
    launch(...['a', 'b'].map((id) => task(id, offer, [scalar('cpus', 2)]))),
  ])
  const offersAfterEnd = async (id) => {
    await agent.update(other, id, 'TASK_FINISHED')
    await world.advance(10)
    const { offers } = idle
    for (const each of offers) await decline(idle, each)
    return offers.length
  }
  assert.equal([await offersAfterEnd('a'), await offersAfterEnd('b')], [1, 0])
  await m.stop()
})

test('an offer stays exclusive for longer if all other frameworks answer slowly too', async () => {
  const { m, world, other } = await afterSlowDecline()
  const isLentAfter = async (ms) => {
    await world.advance(ms)
    const { offers } = (await m.operate({ type: 'GET_OFFERS' })).get_offers
    return offers.find(({ id }) => id.value === other.offers[0].id.value).lent === true
  }
  assert.equal([await isLentAfter(1200), await isLentAfter(1000)], [false, true])
  await m.stop()
})

test.run()
