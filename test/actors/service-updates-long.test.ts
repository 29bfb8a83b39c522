/** Updates of services with programs that are hard to update, on a whole cluster in memory. */
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('updates of services')

/**
 * The program `member V` is up 8 s after its start, unless V is `broken`. The check `green` passes
 * while three members are up, and `up` while its own member is.
 */
function scriptMembers(w: WorkWorld, agents = ['a1', 'a2']) {
  const up = new Set<string>()
  const group = { fewest: 3, stopped: 0 }
  const { clock } = w.world
  for (const agent of agents) {
    const { processes } = w.world.ports(agent)
    const has = (word: string) => (options) => options.args.at(-1).startsWith(word)
    const idOf = ({ env }) => `${env.MESETA_INDEX} ${env.MESETA_VERSION}`
    processes.script(has('member'), (options) => ({
      ...(has('member crashing')(options) && { runMs: 14_000, exitCode: 1 }),
      program() {
        const isBroken = has('member broken')(options)
        const timer = clock.setTimeout(() => isBroken || up.add(idOf(options)), 8000)
        return () => {
          clock.clearTimeout(timer)
          up.delete(idOf(options))
          group.stopped++
          group.fewest = Math.min(group.fewest, up.size)
        }
      },
    }))
    const check = (passes: boolean) => ({ runMs: 0, exitCode: passes ? 0 : 1 })
    processes.script(has('green'), () => check(up.size === 3))
    processes.script(has('up'), (options) => check(up.has(idOf(options))))
  }
  return group
}

const store = (version: string, update: object = {}) => ({
  service: {
    db: {
      command: `member ${version}`,
      count: 3,
      storage: '10MB',
      health: { command: 'green', interval: 1, failures: 0, grace: 20 },
      update: { healthy_after: 1, deadline: 60, ...update },
    },
  },
})

for (const update of [{}, { min_available: 0, surge: 3 }]) {
  test(`members that check each other are replaced one at a time with ${JSON.stringify(update)}`, async () => {
    const w = await WorkWorld.start()
    const group = scriptMembers(w)
    await w.apply(store('1', update))
    await w.reaches('db', 'running')
    await w.apply(store('2', update))
    await w.reaches('db', 'running')
    assert.equal([group, (await w.service('db')).version], [{ fewest: 2, stopped: 3 }, 2])
    await w.stop()
  })
}

test('a broken version costs a group one member, also when the scheduler restarts', async () => {
  const w = await WorkWorld.start()
  const group = scriptMembers(w)
  await w.apply(store('1'))
  await w.reaches('db', 'running')
  await w.apply(store('broken'))
  await w.until(async () => group.stopped === 1)
  await w.crash('s1')
  await w.boot('s1')
  await w.until(async () => (await w.call({ type: 'GET_SERVICES' })) !== undefined)
  await w.reaches('db', 'paused')
  await w.call({ type: 'REVERT_SERVICE', revert_service: { name: 'db' } })
  await w.reaches('db', 'running')
  assert.equal([group, (await w.service('db')).version], [{ fewest: 2, stopped: 2 }, 1])
  await w.stop()
})

test('a group that has never worked gets its correction', async () => {
  const w = await WorkWorld.start()
  scriptMembers(w)
  await w.apply(store('broken'))
  await w.until(async () => (await w.service('db')).running === 3)
  await w.apply(store('2'))
  await w.reaches('db', 'running')
  await w.stop()
})

test('healthy_after counts from the first good check, so a late crash is noticed', async () => {
  const w = await WorkWorld.start()
  scriptMembers(w)
  const web = (version: string) => ({
    command: `member ${version}`,
    health: { command: 'up', interval: 1 },
    update: { healthy_after: 7, failures: 1 },
  })
  await w.apply({ service: { web: web('1') } })
  await w.reaches('web', 'running')
  const before = await w.instances('web')
  await w.apply({ service: { web: web('crashing') } })
  await w.reaches('web', 'running')
  assert.equal(await w.instances('web'), before)
  await w.stop()
})

test('a longer healthy_after does not free the running instances from the budget', async () => {
  const w = await WorkWorld.start()
  const web = (command: string, healthy_after: number) => ({
    service: { web: { command, count: 3, update: { healthy_after } } },
  })
  await w.apply(web('sleep infinity', 1))
  await w.reaches('web', 'running')
  await w.apply(web('sleep infinity; true', 300))
  await w.world.advance(20_000)
  assert.is((await w.service('web')).available, 3)
  await w.stop()
})

const tight = {
  'one on each host': { place: { max_per: { host: 1 } } },
  'a fixed port': { ports: { http: 31_000 } },
  'a full cluster': { cpus: 4 },
}

for (const [what, fields] of Object.entries(tight)) {
  test(`with ${what}, an old instance ends first if the budget allows`, async () => {
    const w = await WorkWorld.start()
    const web = (command: string, min_available: number) => ({
      service: {
        web: { command, count: 2, ...fields, update: { min_available, healthy_after: 1 } },
      },
    })
    const finish = async () => {
      let fewest = 2
      await w.until(async () => {
        const { available, state } = await w.service('web')
        fewest = Math.min(fewest, available)
        return state === 'running'
      })
      return [fewest, (await w.service('web')).version]
    }
    await w.apply(web('sleep infinity', 2))
    await w.reaches('web', 'running')
    await w.apply(web('sleep infinity; true', 2))
    await w.until(async () => /does not fit beside the old/.test((await w.service('web')).reason))
    assert.is((await w.service('web')).available, 2)
    await w.apply(web('sleep infinity; true', 1))
    assert.equal(await finish(), [1, 3])
    await w.apply(web('exit 1', 1))
    assert.equal(await finish(), [1, 3])
    await w.stop()
  })
}

test('a new leader does not count on an instance that the last one told to end', async () => {
  const w = await WorkWorld.start()
  for (const agent of ['a1', 'a2'])
    w.world
      .ports(agent)
      .processes.script('/bin/sh', { onTerminate: { afterMs: 40_000, exitCode: 0 } })
  const update = { min_available: 1, healthy_after: 1 }
  const web = (command: string, surge: number) => ({
    service: { web: { command, count: 2, cpus: 4, kill_grace: 60, update: { ...update, surge } } },
  })
  const ending = async () =>
    (await w.instances('web')).filter(({ state }) => state === 'ending').map(({ index }) => index)
  await w.apply(web('serve 1', 1))
  await w.reaches('web', 'running')
  await w.apply(web('serve 2', 1))
  await w.until(async () => (await ending()).length > 0)
  const before = await ending()
  // With this budget, a new decision would choose the other one.
  await w.apply(web('serve 2', 0))
  await w.crash('s1')
  await w.boot('s1')
  await w.until(async () => (await w.call({ type: 'GET_SERVICES' })) !== undefined)
  await w.world.advance(2000)
  assert.equal([before, await ending()], [[1], [1]])
  for (const node of ['m', 's1']) await w.crash(node)
  await w.boot('s1')
  await w.until(async () => (await w.call({ type: 'GET_SERVICES' })) !== undefined)
  assert.equal(await ending(), [1], 'also while no master leads')
  await w.boot('m')
  await w.reaches('web', 'running')
  await w.stop()
})

for (const how of ['scaled down', 'removed']) {
  test(`a longer kill_grace applies to a running instance that is ${how}`, async () => {
    const w = await WorkWorld.start({ agents: 1 })
    w.world.ports('a1').processes.script('/bin/sh', { onTerminate: 'ignore' })
    const web = (fields: object) => ({ service: { web: { command: 'serve', ...fields } } })
    await w.apply(web({ kill_grace: 2 }))
    await w.reaches('web', 'running')
    await w.apply(web({ kill_grace: 60, count: how === 'removed' ? 1 : 0 }))
    if (how === 'removed') await w.call({ type: 'REMOVE_SERVICE', remove_service: { name: 'web' } })
    await w.world.advance(50_000)
    assert.is(w.running().length, 1)
    await w.world.advance(20_000)
    assert.is(w.running().length, 0)
    await w.stop()
  })
}

test('an old instance stays while there is room beside it, or none anywhere', async () => {
  const w = await WorkWorld.start()
  const update = { min_available: 0, healthy_after: 10, deadline: 40 }
  await w.apply({ service: { web: { command: 'sleep infinity', update } } })
  await w.reaches('web', 'running')
  for (const cpus of [1, 100]) {
    await w.apply({ service: { web: { command: 'sleep infinity', cpus, update } } })
    await w.until(async () => {
      const { available, state } = await w.service('web')
      assert.ok(available >= 1)
      return state === 'running'
    })
  }
  await w.stop()
})

test('no instance ends for an update while a service in after is down', async () => {
  const w = await WorkWorld.start()
  const update = { surge: 0, healthy_after: 1 }
  const web = (command: string) => ({ command, after: 'db', update })
  await w.apply({ service: { db: { command: 'sleep infinity' }, web: web('sleep infinity') } })
  await w.reaches('web', 'running')
  const scale = (count: number) =>
    w.call({ type: 'SCALE_SERVICE', scale_service: { name: 'db', count } })
  await scale(0)
  await w.apply({ service: { web: web('sleep infinity; true') } })
  await w.world.advance(20_000)
  assert.is((await w.service('web')).available, 1)
  await scale(1)
  await w.reaches('web', 'running')
  await w.stop()
})

test('a newer update replaces an instance of the last one that never became healthy', async () => {
  const w = await WorkWorld.start()
  scriptMembers(w)
  const health = { command: 'up', interval: 1, failures: 0 }
  const web = (version: string) => ({ service: { web: { command: `member ${version}`, health } } })
  await w.apply(web('1'))
  await w.reaches('web', 'running')
  await w.apply(web('broken'))
  await w.until(async () => (await w.service('web')).running === 2)
  await w.apply(web('3'))
  await w.reaches('web', 'running')
  assert.is((await w.service('web')).version, 3)
  await w.stop()
})

const rebalance = (w: WorkWorld, name = 'web') =>
  w.call({ type: 'REBALANCE_SERVICE', rebalance_service: { name } })

for (const [surge, least] of [
  [1, 6],
  [0, 5],
]) {
  test(`rebalancing with a surge of ${surge} fills new hosts, within the budget`, async () => {
    const w = await WorkWorld.start({ agents: 1 })
    const update = { surge, healthy_after: 1 }
    const place = { not_on: { host: 'a4' } }
    await w.apply({ service: { web: { command: 'sleep infinity', count: 6, place, update } } })
    await w.reaches('web', 'running')
    assert.is((await rebalance(w)).rebalance_service.moving, 0)
    for (const name of ['a2', 'a3', 'a4']) await w.boot(name)
    await w.world.advance(5000)
    assert.is((await rebalance(w)).rebalance_service.moving, 4)
    let fewest = 6
    await w.until(async () => {
      const { available, moving, state } = await w.service('web')
      fewest = Math.min(fewest, available)
      return moving === undefined && state === 'running'
    })
    const hosts = (await w.instances('web')).map(({ hostname }) => hostname).sort()
    assert.equal([fewest, hosts.join(' ')], [least, 'a1 a1 a2 a2 a3 a3'])
    assert.is((await rebalance(w)).rebalance_service.moving, 0)
    await w.stop()
  })
}

test('rebalancing leaves out hosts without room, and refuses services with storage', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const command = 'sleep infinity'
  await w.apply({ service: { web: { command, count: 2, cpus: 1 }, db: { command, storage: 10 } } })
  await w.reaches('web', 'running')
  await w.boot('a2')
  await w.apply({ service: { big: { command, cpus: 3.5 } } })
  await w.reaches('big', 'running')
  assert.is((await rebalance(w)).rebalance_service.moving, 0)
  assert.match((await rebalance(w, 'db')).error.message, 'has storage')
  await w.stop()
})

test.run()
