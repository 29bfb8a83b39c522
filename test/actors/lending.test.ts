import { Calls } from '../../actors/master/intake/messages.ts'
import { documents, quotaConfig } from '../support/allocation.ts'
import { launch, MASTER, masterWorld, scalar, task } from '../support/master-world.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('lent offers')

const AGENT = 'cpus:4;mem:1024;disk:1024;gpus:2;ports:[31000-31099]'
const DROPPED = 'TASK_LOST/REASON_INVALID_OFFERS'

const cpusOf = (offers) =>
  offers
    .flatMap(({ resources }) => resources)
    .reduce((sum, { name, scalar }) => sum + (name === 'cpus' ? scalar.value : 0), 0)
const run = (framework, id, offer, cpus) =>
  framework.accept(offer, [launch(task(id, offer, [scalar('cpus', cpus)]))])
const decline = (framework, offers, refuse_seconds = 0) =>
  framework.call('DECLINE', {
    decline: { offer_ids: offers.map(({ id }) => id), filters: { refuse_seconds } },
  })

async function cluster({ agents = 1, quotas = [], ...options } = {}) {
  const m = await masterWorld({ agent_ping_timeout_ms: 3_600_000, ...options })
  const all = []
  for (let i = 0; i < agents; i++) all.push(await m.agent(`a${i}`, documents(AGENT)))
  if (quotas.length > 0)
    await m.operate({ type: 'UPDATE_QUOTA', update_quota: { quota_configs: quotas } })
  const join = (name, role = name) =>
    m.framework({ name, role, id: { value: name }, capabilities: [{ type: 'GPU_RESOURCES' }] })
  const tasks = async () =>
    (await m.operate({ type: 'GET_TASKS' })).get_tasks.tasks.map(({ name }) => name).sort()
  return { m, world: m.world, agent: all[0], join, tasks }
}

/** `holder` has left its first offer unanswered, and `other` has just been offered resources. */
async function lent(options = {}, otherRole = 'other') {
  const c = await cluster(options)
  const holder = await c.join('holder')
  const held = await holder.offer()
  const other = await c.join('other', otherRole)
  return { ...c, holder, held, other, borrowed: await other.offer() }
}

/** For this many seconds, `other` fills every offer with tasks of one CPU, and one of them ends every 200 ms. */
function churn({ world, agent, other }) {
  const running = []
  let serial = 0
  return async (seconds, isDone = () => false) => {
    for (let step = 0; step < 5 * seconds && !isDone(); step++) {
      if (running.length > 0) await agent.update(other, running.shift(), 'TASK_FINISHED')
      for (const offer of other.offers) {
        const ids = Array.from({ length: cpusOf([offer]) }, () => `t${serial++}`)
        running.push(...ids)
        await other.accept(offer, [launch(...ids.map((id) => task(id, offer)))])
      }
      await decline(other, other.offers)
      await world.advance(200)
    }
  }
}

test('another framework is offered what lies unanswered, with ports and GPUs', async () => {
  const { m, holder, held, borrowed } = await lent()
  const plain = ({ resources }) => resources.map(({ allocation_info, ...rest }) => rest)
  assert.equal(plain(borrowed), plain(held))
  assert.equal(holder.offers, [held])
  const { agents } = (await m.operate({ type: 'GET_AGENTS' })).get_agents
  assert.is(cpusOf([{ resources: agents[0].offered_resources }]), 4)
  await m.stop()
})

test('with exclusive_offers, an offer blocks its resources', async () => {
  const { m, world, join } = await cluster({ exclusive_offers: true })
  await (await join('holder')).offer()
  const other = await join('other')
  await world.advance(30_000)
  assert.equal(other.offers, [])
  await m.stop()
})

test('a master that is behind with calls waits longer, but not for ever', async () => {
  const { m, world, agent, join } = await cluster()
  await (await join('holder')).offer()
  const other = await join('other')
  const offersAfter = async (seconds) => {
    for (let i = 0; i < seconds; i++) {
      await agent.probe.ask(MASTER, Calls, { calls: [], waited_ms: 60_000 })
      await world.advance(1000)
    }
    return other.offers.length
  }
  assert.equal([await offersAfter(8), await offersAfter(3)], [0, 1])
  await m.stop()
})

for (const [waited_ms, pauseMs] of [
  [20, 20],
  [60_000, 250],
])
  test(`a master that is ${waited_ms} ms behind gathers declined agents for ${pauseMs} ms`, async () => {
    const { m, world, agent, join } = await cluster({ agents: 3, allocation_interval_ms: 60_000 })
    const holder = await join('holder')
    await holder.offer()
    const other = await join('other')
    await agent.probe.ask(MASTER, Calls, { calls: [], waited_ms })
    for (const offer of holder.offers) await decline(holder, [offer], 60)
    assert.is(other.offers.length, 1)
    await world.advance(pauseMs)
    assert.is(other.offers.length, 3)
    await m.stop()
  })

test('the offer lasts while the others only decline', async () => {
  const { m, world, holder, held, other, tasks } = await lent()
  for (let i = 0; i < 20; i++) await decline(other, [await other.offer()], 1)
  await world.advance(100)
  assert.equal(holder.offers, [held])
  await run(holder, 'late', held, 4)
  assert.equal(await tasks(), ['late'])
  await m.stop()
})

test('a launch rescinds it, and operators see who took what', async () => {
  const { m, world, holder, held, other, borrowed } = await lent()
  await other.call('SUPPRESS')
  await run(other, 'quick', borrowed, 1)
  assert.equal(
    holder.of('RESCIND').map(({ rescind }) => rescind.offer_id),
    [held.id],
  )
  await world.advance(3000)
  assert.is(cpusOf(holder.offers), 3)
  const [{ lending }] = (await m.operate({ type: 'GET_FRAMEWORKS' })).get_frameworks.frameworks
  assert.equal([lending.offers_lent, lending.offers_taken], [1, 1])
  assert.equal([lending.taken[0].hostname, lending.taken[0].by.name], ['a0', 'other'])
  await m.stop()
})

for (const [cpus, expected, fates] of [
  [3, ['late', 'quick'], []],
  [4, ['quick'], [DROPPED]],
]) {
  test(`a late task of ${cpus} CPUs beside a borrower's 1 leaves ${expected}`, async () => {
    const { m, holder, held, other, borrowed, tasks } = await lent()
    await other.call('SUPPRESS')
    await run(other, 'quick', borrowed, 1)
    await run(holder, 'late', held, cpus)
    assert.equal(await tasks(), expected)
    assert.equal(holder.fates, fates)
    await m.stop()
  })
}

test("a late ACCEPT gets the resources of its framework's newer, protected offer", async () => {
  const { m, world, holder, held, other, borrowed, tasks } = await lent()
  await other.call('SUPPRESS')
  await run(other, 'quick', borrowed, 1)
  await world.advance(1500)
  await run(holder, 'late', held, 3)
  assert.equal([await tasks(), holder.fates, cpusOf(holder.offers)], [['late', 'quick'], [], 0])
  await m.stop()
})

test('a late ACCEPT that reserves, creates a volume and launches needs only what it uses', async () => {
  const { m, agent, holder, held, other, borrowed, tasks } = await lent()
  await other.call('SUPPRESS')
  await run(other, 'quick', borrowed, 1)
  const mine = { role: 'holder', reservation: {} }
  const [cpus, disk] = documents('cpus:3;disk:64').map((each) => ({ ...each, ...mine }))
  const mount = { persistence: { id: 'orders' }, volume: { mode: 'RW', container_path: 'data' } }
  const volume = { ...disk, disk: mount }
  await holder.accept(held, [
    { type: 'RESERVE', reserve: { resources: [cpus, disk] } },
    { type: 'CREATE', create: { volumes: [volume] } },
    launch(task('late', held, [cpus, volume])),
  ])
  assert.equal([await tasks(), holder.fates], [['late', 'quick'], []])
  assert.equal(agent.commands, ['RUN_TASKS', 'APPLY_OPERATION', 'APPLY_OPERATION', 'RUN_TASKS'])
  await m.stop()
})

test('an offer that an operator has rescinded cannot be accepted', async () => {
  const { m, holder, held, other } = await lent()
  await other.call('SUPPRESS')
  await m.operate({ type: 'RESCIND_OFFERS', rescind_offers: { all: true } })
  await run(holder, 'late', held, 1)
  assert.equal(holder.fates, [DROPPED])
  await m.stop()
})

test("a late ACCEPT waits for the borrower's answer, and keeps the order of calls", async () => {
  const { m, world, agent, holder, held, other, borrowed } = await lent()
  const accept = { offer_ids: [held.id], operations: [launch(task('late', held))] }
  holder.publish('ACCEPT', { accept })
  holder.publish('ACCEPT', { accept })
  holder.publish('KILL', { kill: { task_id: { value: 'late' } } })
  await world.advance(100)
  assert.equal(agent.commands, [])
  await decline(other, [borrowed])
  await world.settle()
  assert.equal(agent.commands, ['RUN_TASKS', 'KILL_TASK'])
  assert.equal([holder.fates, other.of('RESCIND')], [[], []])
  await m.stop()
})

test('if both want the same port, the prompt framework gets it', async () => {
  const { m, world, holder, held, other, borrowed, tasks } = await lent()
  const needs = documents('cpus:1;ports:[31000-31000]')
  const accept = { offer_ids: [held.id], operations: [launch(task('late', held, needs))] }
  holder.publish('ACCEPT', { accept })
  await world.advance(100)
  await other.accept(borrowed, [launch(task('quick', borrowed, needs))])
  await world.advance(1000)
  assert.equal([await tasks(), holder.fates], [['quick'], [DROPPED]])
  await m.stop()
})

const rangesOf = ({ resources }) => resources.find(({ name }) => name === 'ports').ranges.range
const runOnLowestPort = (framework, id, offer) => {
  const port = Math.min(...rangesOf(offer).map(({ begin }) => begin))
  const needs = documents(`cpus:0.01;ports:[${port}-${port}]`)
  return framework.accept(offer, [launch(task(id, offer, needs))])
}

/** `holder` has launched late with the port 31000. That task has ended, and `other` takes no offers. */
async function portUser() {
  const c = await lent()
  await c.other.call('SUPPRESS')
  await decline(c.other, [c.borrowed])
  await runOnLowestPort(c.holder, 'first', c.held)
  await c.agent.update(c.holder, 'first', 'TASK_FINISHED')
  const nextOffer = async () => {
    const offer = await c.holder.offer()
    await c.world.advance(600)
    return offer
  }
  return { ...c, nextOffer }
}

test('frameworks that take the lowest port of their offers take different ones', async () => {
  const { m, holder, other, nextOffer, tasks } = await portUser()
  const late = await nextOffer()
  const [{ begin }] = rangesOf(late)
  assert.equal(rangesOf(late), [{ begin, end: 31_099 }])
  await other.call('REVIVE')
  const borrowed = await other.offer()
  await other.call('SUPPRESS')
  await runOnLowestPort(other, 'quick', borrowed)
  await runOnLowestPort(holder, 'late', late)
  assert.equal([await tasks(), holder.fates], [['first', 'late', 'quick'], ['TASK_FINISHED']])
  await m.stop()
})

test('a slow framework is offered all ports again when it stops launching', async () => {
  const { m, world, holder, nextOffer } = await portUser()
  const offer = await nextOffer()
  await decline(holder, [offer], 3600)
  await world.advance(20_000)
  assert.equal(holder.offers, [])
  await world.advance(5000)
  assert.equal(holder.offers.map(rangesOf), [[{ begin: 31_000, end: 31_099 }]])
  await m.stop()
})

test('a slow framework that keeps launching is offered all ports now and then', async () => {
  const { m, agent, holder, nextOffer } = await portUser()
  let offer = await nextOffer()
  for (let i = 0; i < 80 && rangesOf(offer)[0].begin > 31_000; i++) {
    await runOnLowestPort(holder, `t${i}`, offer)
    await agent.update(holder, `t${i}`, 'TASK_FINISHED')
    offer = await nextOffer()
  }
  assert.is(rangesOf(offer)[0].begin, 31_000)
  await m.stop()
})

test('a slow framework that requests a certain port is offered it at once', async () => {
  const { m, holder, nextOffer } = await portUser()
  const resources = documents('cpus:1;ports:[31000-31000]')
  await holder.call('REQUEST', { request: { requests: [{ resources }] } })
  assert.is(rangesOf(await nextOffer())[0].begin, 31_000)
  await m.stop()
})

test('a framework that has lost a launch over a port is offered other ports next', async () => {
  const { m, holder, held, other, borrowed } = await lent()
  await other.call('SUPPRESS')
  await runOnLowestPort(other, 'quick', borrowed)
  await runOnLowestPort(holder, 'late', held)
  assert.equal(holder.fates, [DROPPED])
  const offer = await holder.offer()
  assert.is(cpusOf([offer]), 3.99)
  assert.ok(rangesOf(offer)[0].begin > 31_001)
  await m.stop()
})

test('a framework that ignores RESCIND gets a few protected offers instead of lent ones', async () => {
  const { m, world, holder, held, other } = await lent({ agents: 3 })
  await other.call('SUPPRESS')
  await run(
    other,
    'quick',
    other.offers.find(({ agent_id }) => agent_id.value === held.agent_id.value),
    1,
  )
  await decline(other, other.offers)
  await world.advance(1000)
  await run(holder, 'late', held, 1)
  await decline(holder, holder.offers, 1)
  await world.advance(8000)
  const { offers } = (await m.operate({ type: 'GET_OFFERS' })).get_offers
  assert.equal([cpusOf(offers), offers.filter(({ lent }) => lent)], [2, []])
  await m.stop()
})

test('the room in a limit is lent too, and the limit holds', async () => {
  const options = { agents: 3, quotas: [quotaConfig('holder', '', 'cpus:2;mem:512')] }
  const { m, world, holder, held, other, borrowed, tasks } = await lent(options, 'holder')
  assert.equal([cpusOf(holder.offers), cpusOf(other.offers)], [2, 2])
  assert.not.equal(borrowed.agent_id, held.agent_id)
  await other.call('SUPPRESS')
  await run(other, 'quick', borrowed, 2)
  await world.advance(2000)
  assert.is(cpusOf(holder.offers), 0)
  holder.publish('ACCEPT', {
    accept: { offer_ids: [held.id], operations: [launch(task('late', held))] },
  })
  await world.advance(2000)
  assert.equal([await tasks(), holder.fates], [['quick'], [DROPPED]])
  await m.stop()
})

test('the limit also holds before the lent offer is rescinded', async () => {
  const options = { agents: 3, quotas: [quotaConfig('holder', '', 'cpus:2;mem:512')] }
  const { m, world, holder, held, other, borrowed, tasks } = await lent(options, 'holder')
  for (const [framework, name, offer] of [
    [other, 'quick', borrowed],
    [holder, 'late', held],
  ])
    framework.publish('ACCEPT', {
      accept: {
        offer_ids: [offer.id],
        operations: [launch(task(name, offer, [scalar('cpus', 2)]))],
      },
    })
  await world.advance(4000)
  assert.equal([await tasks(), holder.fates], [['quick'], [DROPPED]])
  await m.stop()
})

test('a slow framework is not waited for again, until it has answered promptly', async () => {
  const { m, world, holder, held, other, borrowed } = await lent()
  const isOfferedAtOnce = async () => {
    await holder.offer()
    await other.call('REVIVE')
    await world.advance(10)
    const { offers } = other
    await other.call('SUPPRESS')
    await decline(other, offers)
    return offers.length > 0
  }
  await other.call('SUPPRESS')
  await decline(other, [borrowed])
  await decline(holder, [held], 1)
  assert.is(await isOfferedAtOnce(), true)
  await decline(holder, holder.offers)
  assert.is(await isOfferedAtOnce(), false)
  await m.stop()
})

test('on a full agent, a silent framework gathers its half, and loses it if it stays silent', async () => {
  const c = await lent()
  const work = churn(c)
  await work(1)
  await work(60, () => cpusOf(c.holder.offers) >= 2)
  await work(10)
  assert.is(cpusOf(c.holder.offers), 2)
  await work(30)
  assert.is(cpusOf(c.holder.offers), 0)
  assert.equal(c.other.of('RESCIND'), [])
  await c.m.stop()
})

test('a gang keeps its offers for as long as its request is repeated', async () => {
  const c = await lent()
  const work = churn(c)
  const requests = [{ resources: [scalar('cpus', 1)], count: 2, together: true }]
  for (let round = 0; round < 8; round++) {
    await c.holder.call('REQUEST', { request: { requests, dry_run: true, waiting: true } })
    await work(10)
    assert.is(cpusOf(c.holder.offers), 2)
  }
  await work(70, () => cpusOf(c.holder.offers) === 0)
  assert.is(cpusOf(c.holder.offers), 0)
  await c.m.stop()
})

test('a framework with a smaller share ends the protection of another', async () => {
  const { m, world, agent, join, holder, other, borrowed } = await lent()
  await other.call('SUPPRESS')
  await run(other, 'first', borrowed, 4)
  await world.advance(5000)
  await agent.update(other, 'first', 'TASK_FINISHED')
  await world.advance(4000)
  assert.is(cpusOf(holder.offers), 4)
  const large = await join('large')
  assert.is(cpusOf([await large.offer()]), 2)
  await large.call('REQUEST', { request: { requests: [{ resources: [scalar('cpus', 4)] }] } })
  await decline(large, large.offers)
  assert.is(cpusOf([await large.offer()]), 4)
  await m.stop()
})

test('a prompt launch earns a longer exclusive time', async () => {
  const { m, world, join } = await cluster()
  const worker = await join('worker')
  await run(worker, 'first', await worker.offer(), 1)
  await worker.offer()
  const other = await join('other')
  await world.advance(1200)
  assert.equal(other.offers, [])
  assert.is(cpusOf([await other.offer()]), 3)
  await m.stop()
})

test('a requested gang has the longer exclusive time at once', async () => {
  const { m, world, join } = await cluster()
  const gang = await join('gang')
  const requests = [{ resources: [scalar('cpus', 1)], count: 2, together: true }]
  await gang.call('REQUEST', { request: { requests, dry_run: true, waiting: true } })
  await decline(gang, [await gang.offer()])
  await gang.offer()
  const other = await join('other')
  await world.advance(1200)
  assert.equal(other.offers, [])
  await m.stop()
})

test('a framework that answers old and new offers together stays slow', async () => {
  const { m, world, holder, other } = await lent({ agents: 2 })
  await other.call('SUPPRESS')
  await decline(other, other.offers)
  const old = holder.offers
  await decline(holder, [old[0]])
  await world.until(() => holder.offers.length === 2, 3000)
  for (const offer of holder.offers) await decline(holder, [offer])
  await holder.offer()
  const { offers } = (await m.operate({ type: 'GET_OFFERS' })).get_offers
  assert.equal(new Set(offers.map(({ lent }) => lent)), new Set([true]))
  await m.stop()
})

/** `holder` has half of the agent in a protected offer, and the other half in a lent one. */
async function protectedHalf() {
  const c = await lent()
  await c.other.call('SUPPRESS')
  await run(c.other, 'first', c.borrowed, 4)
  await c.world.advance(5000)
  await c.agent.update(c.other, 'first', 'TASK_FINISHED')
  await c.world.advance(4000)
  const exclusiveCpus = async () => {
    const { offers } = (await c.m.operate({ type: 'GET_OFFERS' })).get_offers
    return cpusOf(
      offers.filter(({ lent, framework_id }) => !lent && framework_id.value === 'holder'),
    )
  }
  assert.is(await exclusiveCpus(), 2)
  return { ...c, exclusiveCpus }
}

test('an explanation names the protected CPUs of the framework', async () => {
  const { m } = await protectedHalf()
  const explain_offers = { framework_id: { value: 'holder' } }
  const answer = await m.operate({ type: 'EXPLAIN_OFFERS', explain_offers })
  assert.match(JSON.stringify(answer), /protected offers of cpus:2/)
  await m.stop()
})

test('a protected offer is not recalled for a task that would not fit anyway', async () => {
  const { m, world, join, exclusiveCpus } = await protectedHalf()
  const huge = await join('huge')
  await huge.call('REQUEST', { request: { requests: [{ resources: [scalar('cpus', 5)] }] } })
  await decline(huge, huge.offers)
  await world.advance(4000)
  assert.is(await exclusiveCpus(), 2)
  await m.stop()
})

const request = (framework, cpus, count) =>
  framework.call('REQUEST', {
    request: { requests: [{ resources: [scalar('cpus', cpus)], count }] },
  })

test('a framework that has its fair share recalls no protected offer', async () => {
  const { m, world, other, exclusiveCpus } = await protectedHalf()
  await other.call('REVIVE')
  await run(other, 'half', await other.offer(), 2)
  await request(other, 1)
  await world.advance(4000)
  assert.is(await exclusiveCpus(), 2)
  await m.stop()
})

test('a framework that has left CPUs unused recalls no protected offer', async () => {
  const { m, world, join, exclusiveCpus } = await protectedHalf()
  const light = await join('light')
  await run(light, 'small', await light.offer(), 0.5)
  await decline(light, [await light.offer()], 60)
  await world.advance(4000)
  assert.is(await exclusiveCpus(), 2)
  await m.stop()
})

test('a slow framework that has never asked for offers recalls none', async () => {
  const { m, world, join, other, exclusiveCpus } = await protectedHalf()
  await (await join('frozen')).offer()
  await world.advance(800)
  await other.call('REVIVE')
  const offer = await other.offer()
  await other.call('SUPPRESS')
  await run(other, 'half', offer, 2)
  await world.advance(4000)
  assert.is(await exclusiveCpus(), 2)
  await m.stop()
})

test('a protected offer gives way to the ACCEPT of an earlier offer', async () => {
  const c = await cluster()
  const late = await c.join('late')
  const idle = await c.join('idle')
  const other = await c.join('other')
  const early = await late.offer()
  await late.call('SUPPRESS')
  await idle.offer()
  const borrowed = await other.offer()
  await other.call('SUPPRESS')
  await run(other, 'first', borrowed, 4)
  await c.world.advance(5000)
  await c.agent.update(other, 'first', 'TASK_FINISHED')
  await c.world.advance(1000)
  await run(late, 'late', early, 4)
  assert.equal(late.fates, [])
  await c.m.stop()
})

test('a waiting framework gets declined and freed resources at once', async () => {
  const { m, world, agent, join } = await cluster({ allocation_interval_ms: 3_600_000 })
  const first = await join('first')
  const second = await join('second')
  await decline(first, first.offers)
  await world.advance(10)
  await second.call('SUPPRESS')
  await run(second, 'all', second.offers[0], 4)
  await first.call('REVIVE')
  await decline(first, [await first.offer()])
  await agent.update(second, 'all', 'TASK_FINISHED')
  await world.advance(10)
  assert.is(cpusOf(first.offers), 4)
  await m.stop()
})

test('idle frameworks take turns, one in each interval, whatever their shares', async () => {
  const { m, world, join } = await cluster()
  const all = [await join('busy')]
  await run(all[0], 'one', await all[0].offer(), 1)
  for (let i = 0; i < 5; i++) all.push(await join(`idle-${i}`))
  const declineFor = async (seconds) => {
    const before = all.map((each) => each.of('OFFERS').length)
    for (let step = 0; step < 10 * seconds; step++) {
      for (const each of all) if (each.offers.length > 0) await decline(each, each.offers)
      await world.advance(100)
    }
    return all.map((each, i) => each.of('OFFERS').length - before[i])
  }
  await declineFor(10)
  assert.equal(await declineFor(12), [2, 2, 2, 2, 2, 2])
  await m.stop()
})

test.run()
