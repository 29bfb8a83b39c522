/** The offers of slow frameworks keep nobody from a task that fits, and slow ones get time to answer. */
import { documents, quotaConfig } from '../support/allocation.ts'
import {
  type Document,
  launch,
  masterWorld,
  type TestFramework,
  task,
} from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('claims')

const amountOf = (offers: Document[], wanted = 'cpus'): number =>
  offers
    .flatMap(({ resources }) => resources)
    .reduce((sum, { name, scalar }) => sum + (name === wanted ? scalar.value : 0), 0)
const run = (framework: TestFramework, id: string, offer: Document, size: string) =>
  framework.accept(offer, [launch(task(id, offer, documents(size)))])
const request = (framework: TestFramework, size: string, fields = {}) =>
  framework.call('REQUEST', {
    request: { requests: [{ resources: documents(size), count: 1, ...fields }] },
  })
const decline = (framework: TestFramework, offers = framework.offers, refuse_seconds = 0) =>
  framework.call('DECLINE', {
    decline: { offer_ids: offers.map(({ id }) => id), filters: { refuse_seconds } },
  })

/** The role `team` has a limit, if one is given. */
async function cluster(totals: string[], limit?: string) {
  const m = await masterWorld({ agent_ping_timeout_ms: 3_600_000 })
  const agents = []
  for (const total of totals) agents.push(await m.agent(`a${agents.length}`, documents(total)))
  if (limit !== undefined)
    await m.operate({
      type: 'UPDATE_QUOTA',
      update_quota: { quota_configs: [quotaConfig('team', '', limit)] },
    })
  const join = (name: string, role = name) =>
    m.framework({ name, role, id: { value: name }, capabilities: [{ type: 'GPU_RESOURCES' }] })
  /** Declines offers until one has this much. */
  async function gets(
    framework: TestFramework,
    least: Record<string, number>,
    seconds = 5,
  ): Promise<boolean> {
    const fits = (offer: Document) =>
      Object.entries(least).every(([name, amount]) => amountOf([offer], name) >= amount)
    for (let step = 0; step < 10 * seconds; step++) {
      if (framework.offers.some(fits)) return true
      if (framework.offers.length > 0) await decline(framework)
      await m.world.advance(100)
    }
    return false
  }
  async function exclusive(name: string): Promise<Document[]> {
    const { offers = [] } = (await m.operate({ type: 'GET_OFFERS' })).get_offers
    return offers.filter(({ lent, framework_id }) => !lent && framework_id.value === name)
  }
  return { m, world: m.world, agents, join, gets, exclusive }
}

/** A task of `rival` fills the only agent. The frameworks of these names are slow, and have no offer. */
async function full(
  names: string[],
  { role = undefined as string | undefined, limit = undefined as string | undefined } = {},
) {
  const total = 'cpus:8;mem:1024;gpus:1;ports:[31000-31001]'
  const c = await cluster([total], limit)
  const slow: TestFramework[] = []
  for (const name of names) slow.push(await c.join(name, role))
  const rival = await c.join('rival')
  await c.gets(rival, { cpus: 9 }, 8)
  assert.ok(await c.gets(rival, { cpus: 8, mem: 1024 }))
  await rival.call('SUPPRESS')
  await run(rival, 'all', rival.offers[0], total)
  await c.world.advance(1000)
  async function free(): Promise<void> {
    await c.agents[0].update(rival, 'all', 'TASK_FINISHED')
    await c.world.advance(1000)
  }
  return { ...c, slow, rival, free }
}

/** `holder` has a protected offer of this size. */
async function held(size: string, options = {}) {
  const c = await full(['holder'], options)
  await request(c.slow[0], size)
  await c.free()
  assert.is((await c.exclusive('holder')).length, 1)
  return c
}

test('a framework that declines what it requests claims nothing', async () => {
  const { m, join, gets, exclusive } = await held('cpus:2')
  const before = await exclusive('holder')
  const liar = await join('liar')
  await request(liar, 'cpus:1')
  await gets(liar, { cpus: 9 })
  assert.equal(await exclusive('holder'), before)
  await m.stop()
})

test('a framework that declines an offer without its port still claims', async () => {
  const { m, join, gets } = await held('cpus:1;gpus:1;ports:[31000-31000]')
  await m.agent('portless', documents('cpus:1;gpus:1'))
  const waiter = await join('waiter')
  await gets(waiter, { gpus: 1 })
  await request(waiter, 'cpus:1;gpus:1;ports:[31000-31000]')
  await m.world.advance(10)
  await decline(waiter)
  assert.ok(await gets(waiter, { gpus: 1 }))
  await m.stop()
})

test('a slow framework that has claimed in vain leaves others more time to answer', async () => {
  const { m, world, slow, free, exclusive } = await full(['thinker', 'greedy'])
  const [thinker, greedy] = slow
  await request(thinker, 'cpus:1;gpus:1')
  // It seems to fit, because claims do not look at ports.
  await request(greedy, 'cpus:1;ports:[80-80]')
  await free()
  for (let step = 0; step < 30 && (await exclusive('thinker')).length > 0; step++)
    await world.advance(100)
  await thinker.call('REVIVE')
  await m.agent('next', documents('cpus:1;gpus:1'))
  await request(thinker, 'cpus:1;gpus:1', { count: 2 })
  await world.advance(3000)
  assert.is((await exclusive('thinker')).length, 1)
  await m.stop()
})

test('what a framework claims does not go to a frozen one with a smaller share', async () => {
  const { m, slow, free, rival, gets } = await full(['one', 'two', 'three'])
  for (const each of slow) await request(each, 'cpus:1;gpus:1')
  await free()
  await rival.call('REVIVE')
  await run(rival, 'first', await rival.offer(), 'cpus:1')
  await request(rival, 'cpus:1;gpus:1')
  assert.ok(await gets(rival, { gpus: 1 }, 3))
  await m.stop()
})

test('a framework claims the quota that offers of another agent use', async () => {
  const { m, join, gets } = await held('cpus:2', { role: 'team', limit: 'cpus:2' })
  await m.agent('disks', documents('cpus:4;disk:100'))
  const sibling = await join('sibling', 'team')
  await request(sibling, 'cpus:1;disk:10')
  assert.ok(await gets(sibling, { cpus: 1, disk: 10 }))
  await m.stop()
})

test('a framework with its share of what guarantees leave claims nothing', async () => {
  const { m, rival, gets } = await held('cpus:1')
  await m.operate({
    type: 'UPDATE_QUOTA',
    update_quota: { quota_configs: [quotaConfig('idle', 'cpus:4', '')] },
  })
  await rival.call('REVIVE')
  await run(rival, 'first', await rival.offer(), 'cpus:3')
  assert.not.ok(await gets(rival, { cpus: 1 }))
  await m.stop()
})

test('a framework still waits after a launch if the CPUs that it leaves lack memory', async () => {
  const { m, rival, gets } = await held('cpus:1;mem:512')
  await rival.call('REVIVE')
  await run(rival, 'first', await rival.offer(), 'cpus:1;mem:400')
  assert.ok(await gets(rival, { cpus: 1, mem: 400 }))
  await m.stop()
})

test('a framework waits again when its task ends', async () => {
  const { m, agents, slow, rival, free, gets } = await full(['holder'])
  await request(slow[0], 'cpus:9')
  await free()
  await rival.call('REVIVE')
  await run(rival, 'first', await rival.offer(), 'cpus:1;gpus:1')
  await run(rival, 'second', await rival.offer(), 'cpus:1')
  await decline(rival, [await rival.offer()])
  await request(slow[0], 'cpus:1;gpus:1')
  await agents[0].update(rival, 'first', 'TASK_FINISHED')
  assert.ok(await gets(rival, { gpus: 1 }))
  await m.stop()
})

test('a framework that has revived claims, however many useless offers it has declined', async () => {
  const { m, slow, join, gets, free } = await full(['holder'])
  await request(slow[0], 'cpus:1;gpus:1')
  await m.agent('plain', documents('cpus:4'))
  const waiter = await join('waiter')
  await run(waiter, 'first', await waiter.offer(), 'cpus:1')
  await waiter.call('REVIVE')
  await gets(waiter, { gpus: 1 }, 15)
  await free()
  assert.ok(await gets(waiter, { gpus: 1 }))
  await m.stop()
})

test('a framework that thinks for 15 s is spared for that long', async () => {
  const { m, world, slow, rival, free, gets } = await full(['thinker'])
  const [thinker] = slow
  await m.agent('plain', documents('mem:64'))
  const offer = await thinker.offer()
  await world.advance(15_000)
  await run(thinker, 'first', offer, 'mem:64')
  await request(thinker, 'cpus:1;gpus:1')
  await world.advance(1000)
  await free()
  await rival.call('REVIVE')
  await request(rival, 'cpus:1;gpus:1')
  assert.not.ok(await gets(rival, { gpus: 1 }, 14))
  await m.stop()
})

test('a waiting framework is not offered the rest of an agent while another decides about its CPUs', async () => {
  const { m, world, agents, rival, join } = await full([])
  const first = await join('first')
  await request(first, 'cpus:8')
  const second = await join('second')
  await second.call('REVIVE')
  await agents[0].update(rival, 'all', 'TASK_FINISHED')
  await decline(first, [await first.offer()])
  await world.advance(50)
  assert.equal(
    second.offers.map((offer) => amountOf([offer])),
    [8],
  )
  await m.stop()
})

test('the CPUs of a limit are not always offered on the same lent agent', async () => {
  const { m, join, gets } = await cluster(['cpus:4;gpus:1', 'cpus:4', 'cpus:4;disk:1'], 'cpus:4')
  await join('frozen')
  const limited = await join('limited', 'team')
  await gets(limited, { cpus: 9 })
  assert.ok(await gets(limited, { cpus: 1, gpus: 1 }, 30))
  assert.ok(await gets(limited, { cpus: 1, disk: 1 }, 30))
  await m.stop()
})

test('a lent offer that fits no requested task does not use up the limit', async () => {
  const { m, world, join, gets } = await cluster(['cpus:4'], 'cpus:4')
  const gang = await join('gang', 'team')
  await gang.offer()
  const other = await join('other')
  await gets(other, { cpus: 9 }, 2)
  await other.call('SUPPRESS')
  await request(gang, 'cpus:1;mem:64', { count: 4, together: true })
  await m.agent('whole', documents('cpus:4;mem:1024'))
  await world.advance(3000)
  assert.equal([amountOf(gang.offers), amountOf(gang.offers, 'mem')], [4, 256])
  await m.stop()
})

test('a gang with half of its limit in a lent offer gets the rest, beside an idle framework', async () => {
  const { m, join, gets } = await cluster(['cpus:16;mem:1024'], 'cpus:2')
  const gang = await join('gang', 'team')
  await decline(gang, [await gang.offer()])
  await request(gang, 'cpus:1;mem:64', { count: 2, together: true })
  await gang.offer()
  const idle = await join('idle')
  await gets(idle, { cpus: 99 }, 4)
  await run(idle, 'first', await idle.offer(), 'cpus:1')
  await gets(idle, { cpus: 99 }, 2)
  await m.operate({
    type: 'UPDATE_QUOTA',
    update_quota: { quota_configs: [quotaConfig('team', '', 'cpus:4')] },
  })
  await gets(idle, { cpus: 99 })
  assert.is(amountOf(gang.offers), 4)
  await m.stop()
})

test('a lent offer is rescinded when the offer of a nomination fills the limit', async () => {
  const { m, world, join } = await cluster(['cpus:2;mem:64'], 'cpus:4')
  const large = await join('large', 'team')
  await decline(large, [await large.offer()])
  const requests = ['cpus:2;mem:1', 'cpus:4'].map((size) => ({
    resources: documents(size),
    count: 1,
  }))
  await large.call('REQUEST', { request: { requests } })
  await large.offer()
  const small = await join('small')
  await request(small, 'cpus:1;disk:1', { count: 4 })
  await world.advance(6000)
  const agent = await m.agent('busy', documents('cpus:4;disk:4'))
  const offer = await small.offer()
  const ids = ['a', 'b', 'c', 'd']
  await small.accept(offer, [
    launch(...ids.map((id) => task(id, offer, documents('cpus:1;disk:1')))),
  ])
  await world.advance(4000)
  for (const id of ids) await agent.update(small, id, 'TASK_FINISHED')
  await world.advance(2000)
  assert.is(amountOf(large.offers), 4)
  await m.stop()
})

test.run()
