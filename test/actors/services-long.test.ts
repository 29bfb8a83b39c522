/** Services on a whole cluster in memory. */
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('services')

test('the wanted number of instances run, spread over the hosts, each with its own ports', async () => {
  const w = await WorkWorld.start()
  const changes = await w.apply({
    service: { web: { command: 'sleep infinity', count: 4, ports: ['http'] } },
  })
  assert.equal(changes, [{ kind: 'service', name: 'web', change: 'create', fields: [] }])
  await w.reaches('web', 'running')
  const instances = await w.instances('web')
  assert.equal(
    instances.map(({ index }) => index),
    [0, 1, 2, 3],
  )
  assert.equal(instances.filter(({ hostname }) => hostname === 'a1').length, 2)
  assert.is(new Set(instances.map(({ hostname, ports }) => `${hostname}:${ports.http}`)).size, 4)
  assert.is(w.running().length, 4)
  await w.stop()
})

test('instances are spread although other roles have the offers of some hosts', async () => {
  const w = await WorkWorld.start()
  const web = { command: 'sleep infinity', count: 2 }
  const service = { web, db: { ...web, storage: 10 }, 'shop/web': web, 'lab/web': web }
  await w.apply({ service })
  await w.until(async () => w.running().length === 8, 10_000)
  for (const name of Object.keys(service)) {
    const hosts = (await w.instances(name)).map(({ hostname }) => hostname)
    assert.equal(hosts.sort(), ['a1', 'a2'], name)
  }
  await w.stop()
})

test('an instance waits for no host that is full, and only seconds for one that is never offered', async () => {
  const w = await WorkWorld.start()
  const web = { command: 'sleep infinity', count: 3 }
  await w.apply({
    service: { big: { ...web, count: 1, cpus: 4, place: { on: { host: 'a2' } } } },
  })
  await w.reaches('big', 'running')
  await w.apply({ service: { web } })
  await w.until(async () => w.running().length === 4, 600)

  // The scheduler still believes that the host has room.
  const [{ agent_id }] = await w.instances('big')
  const deactivate_agent = { agent_id: { value: agent_id } }
  await w.request('meseta.master.call', { type: 'DEACTIVATE_AGENT', deactivate_agent })
  await w.call({ type: 'REMOVE_SERVICE', remove_service: { name: 'big' } })
  await w.apply({ service: { late: { ...web, count: 2 } } })
  await w.world.advance(2000)
  assert.is((await w.instances('late')).length, 1)
  await w.world.advance(1500)
  assert.is((await w.instances('late')).length, 2)
  await w.stop()
})

test('an ended instance is restarted, with growing pauses', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await w.apply({ service: { bad: { command: 'sleep 1; exit 3' } } })
  await w.until(async () => /failed 4 times: .*3/.test((await w.service('bad')).reason ?? ''))
  const beginMs = w.world.clock.monotonic()
  await w.until(async () => /failed 5 times/.test((await w.service('bad')).reason ?? ''))
  const pauseMs = w.world.clock.monotonic() - beginMs
  assert.ok(pauseMs > 8000 && pauseMs < 12_000, String(pauseMs))
  await w.stop()
})

test('an update replaces instances one by one, and never leaves too few', async () => {
  const w = await WorkWorld.start()
  const web = (command: string) => ({ service: { web: { command, count: 3 } } })
  await w.apply(web('sleep infinity'))
  await w.reaches('web', 'running')
  assert.is((await w.apply(web('sleep infinity; true')))[0].change, 'replace')
  let fewest = 3
  let most = 0
  await w.until(async () => {
    const { available, state } = await w.service('web')
    fewest = Math.min(fewest, available)
    most = Math.max(most, w.running().length)
    return state === 'running'
  })
  assert.equal([fewest, most], [3, 4])
  assert.ok(w.running().every((line) => line.endsWith('; true')))
  assert.is((await w.service('web')).outcome.reason, 'done')
  await w.stop()
})

test('a restart replaces all instances one by one, and none when the document is applied again', async () => {
  const w = await WorkWorld.start()
  const documents = { service: { web: { command: 'sleep infinity', count: 3 } } }
  await w.apply(documents)
  await w.reaches('web', 'running')
  const before = (await w.instances('web')).map(({ task_id }) => task_id)
  await w.call({ type: 'RESTART_SERVICE', restart_service: { name: 'web' } })
  let fewest = 3
  await w.until(async () => {
    const { available, state } = await w.service('web')
    fewest = Math.min(fewest, available)
    return state === 'running'
  })
  const after = (await w.instances('web')).map(({ task_id }) => task_id)
  assert.equal([fewest, after.length], [3, 3])
  assert.not.ok(after.some((id) => before.includes(id)))
  assert.is((await w.apply(documents))[0].change, 'none')
  const reverted = await w.call({ type: 'REVERT_SERVICE', revert_service: { name: 'web' } })
  assert.match(reverted.error.message, /runs 2/)
  await w.stop()
})

test('an instance is available once its health check passes', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const health = { command: 'exit 0', interval: '20s' }
  await w.apply({ service: { web: { command: 'sleep infinity', health } } })
  await w.reaches('web', 'running')
  const sick = { command: 'exit 1', interval: '5s', grace: '10s' }
  await w.apply({ service: { web: { command: 'sleep infinity', health: sick } } })
  await w.until(async () =>
    /0 has not passed its first health check/.test((await w.service('web')).reason ?? ''),
  )
  await w.until(async () =>
    /instance 0 failed/.test((await w.service('web')).outcome?.reason ?? ''),
  )
  assert.match((await w.service('web')).outcome.reason, /3 times: its health check failed/)
  await w.reaches('web', 'running')
  assert.is((await w.service('web')).version, 1)
  await w.stop()
})

test('an instance whose health check may fail forever is never killed, nor available', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const health = { command: 'exit 1', interval: '5s', grace: '1s', failures: 0 }
  await w.apply({ service: { web: { command: 'sleep infinity', health } } })
  await w.until(async () => (await w.service('web')).running === 1)
  const before = await w.instances('web')
  await w.world.advance(60_000)
  const after = await w.instances('web')
  assert.equal([after[0].task_id, after[0].state], [before[0].task_id, 'running'])
  assert.is((await w.service('web')).available, 0)
  await w.stop()
})

test('an update to a broken version is reverted, and the good instances never stop', async () => {
  const w = await WorkWorld.start()
  const web = (command: string) => ({ service: { web: { command, count: 3 } } })
  await w.apply(web('sleep infinity'))
  await w.reaches('web', 'running')
  const before = (await w.instances('web')).map(({ task_id }) => task_id)
  await w.apply(web('exit 1'))
  await w.until(async () => (await w.service('web')).outcome !== undefined)
  await w.reaches('web', 'running')
  assert.equal(
    (await w.instances('web')).map(({ task_id }) => task_id),
    before,
  )
  const { outcome, version } = await w.service('web')
  assert.match(outcome.reason, /instance 0 failed 3 times/)
  assert.is(version, 1)
  await w.stop()
})

test('canaries run beside all others until they are promoted', async () => {
  const w = await WorkWorld.start()
  const web = (command: string) => ({
    service: { web: { command, count: 3, update: { canary: 1, healthy_after: 1 } } },
  })
  await w.apply(web('sleep infinity'))
  await w.reaches('web', 'running')
  await w.apply(web('sleep infinity; true'))
  await w.until(async () => (await w.instances('web')).length === 4)
  await w.world.advance(3_600_000)
  const versions = async () => (await w.instances('web')).map(({ version }) => version).sort()
  assert.equal([(await w.service('web')).state, await versions()], ['canary', [1, 1, 1, 2]])
  await w.call({ type: 'PROMOTE_SERVICE', promote_service: { name: 'web' } })
  await w.reaches('web', 'running')
  assert.equal(await versions(), [2, 2, 2])
  await w.stop()
})

test('a service is scaled, and removed with all its instances', async () => {
  const w = await WorkWorld.start()
  await w.apply({ service: { web: { command: 'sleep infinity' } } })
  await w.reaches('web', 'running')
  const scale = (count: number) =>
    w.call({ type: 'SCALE_SERVICE', scale_service: { name: 'web', count } })
  await scale(5)
  await w.until(async () => w.running().length === 5)
  await w.reaches('web', 'running')
  await scale(2)
  await w.until(async () => w.running().length === 2)
  assert.equal(
    (await w.instances('web')).map(({ index }) => index),
    [0, 1],
  )
  await w.call({ type: 'REMOVE_SERVICE', remove_service: { name: 'web' } })
  await w.until(async () => w.running().length === 0)
  assert.is((await w.call({ type: 'GET_SERVICES' })).get_services.services.length, 0)
  await w.stop()
})

test('the next scheduler takes over the running instances, and starts none twice', async () => {
  const w = await WorkWorld.start({ schedulers: 3 })
  await w.apply({ service: { web: { command: 'sleep infinity', count: 4 } } })
  await w.reaches('web', 'running')
  const before = (await w.instances('web')).map(({ task_id }) => task_id)
  const [leader = ''] = w.leaders()
  await w.crash(leader)
  await w.until(async () => (await w.call({ type: 'GET_SERVICES' })) !== undefined)
  assert.is.not(w.leaders()[0], leader)
  await w.world.advance(60_000)
  assert.equal(
    (await w.instances('web')).map(({ task_id }) => task_id),
    before,
  )
  assert.is(w.running().length, 4)
  await w.stop()
})

test('when an operator ends the framework, the services start again under a new one', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await w.apply({ service: { web: { command: 'sleep infinity', count: 2 } } })
  await w.reaches('web', 'running')
  const before = (await w.instances('web')).map(({ task_id }) => task_id)
  const frameworks = async () => {
    const answer = await w.request('meseta.master.call', { type: 'GET_FRAMEWORKS' })
    return answer.get_frameworks.frameworks.map(
      (each: { framework_info: { id: object } }) => each.framework_info.id,
    )
  }
  const [framework_id] = await frameworks()
  await w.request('meseta.master.call', { type: 'TEARDOWN', teardown: { framework_id } })
  await w.until(
    async () => (await w.service('web'))?.state === 'running' && w.running().length === 2,
  )
  await w.world.advance(60_000)
  assert.is(w.running().length, 2)
  assert.ok((await w.instances('web')).every(({ task_id }) => !before.includes(task_id)))
  assert.is.not((await frameworks())[0].value, framework_id.value)
  await w.stop()
})

test('the scheduler subscribes as a framework with its first work, not before', async () => {
  const w = await WorkWorld.start()
  const names = async () =>
    (
      await w.request('meseta.master.call', { type: 'GET_FRAMEWORKS' })
    ).get_frameworks.frameworks.map(
      (each: { framework_info: { name: string } }) => each.framework_info.name,
    )
  await w.world.advance(60_000)
  assert.equal(await names(), [])
  await w.apply({ service: { web: { command: 'sleep infinity' } } })
  await w.reaches('web', 'running')
  assert.equal(await names(), ['services'])
  await w.stop()
})

test('a service that no agent can ever take says so, and starts when there is room', async () => {
  const w = await WorkWorld.start()
  const big = (cpus: number) => ({ service: { big: { command: 'sleep infinity', cpus } } })
  await w.apply(big(8))
  await w.until(async () => (await w.service('big')).reason?.startsWith('fits nowhere'))
  assert.is(
    (await w.service('big')).reason,
    'fits nowhere: wants 8 cpus, and no agent has more than 4',
  )
  await w.apply(big(2))
  await w.reaches('big', 'running')
  await w.stop()
})

test('a service starts after those that it needs; a circle is refused', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const web = { command: 'sleep infinity', after: ['db'] }
  await w.apply({ service: { web } })
  await w.until(
    async () => (await w.service('web')).reason === 'waits for db, which does not exist',
  )
  await w.apply({ service: { db: { command: 'sleep infinity' } } })
  await w.reaches('web', 'running')
  const circle = { service: { db: { command: 'sleep infinity', after: ['web'] } } }
  const refused = await w.call({ type: 'APPLY_WORK', apply_work: { work: circle } })
  assert.match(refused.error.message, /waits for the next one: db, web, db/)
  await w.stop()
})

test('proxies learn who serves: none that is about to end, and canaries with their share', async () => {
  const w = await WorkWorld.start()
  const route = { listen: 8080, drain: '5s' }
  const web = (command: string) => ({
    service: {
      web: { command, count: 2, ports: ['http'], route, update: { canary: 1, traffic: '5%' } },
    },
  })
  const targets = async () => {
    const { get_routes } = await w.call({ type: 'GET_ROUTES' })
    return get_routes.routes[0].targets as Array<{ version: number; weight: number; index: number }>
  }
  await w.apply(web('sleep infinity'))
  await w.reaches('web', 'running')
  assert.equal(
    (await targets()).map(({ weight }) => weight),
    [50, 50],
  )
  await w.apply(web('sleep infinity; true'))
  await w.reaches('web', 'canary')
  assert.equal(
    (await targets()).map(({ version, weight }) => [version, weight]),
    [
      [1, 47.5],
      [1, 47.5],
      [2, 5],
    ],
  )
  await w.call({ type: 'REVERT_SERVICE', revert_service: { name: 'web' } })
  await w.until(async () => (await targets()).length === 2, 3000)
  assert.is(w.running().length, 3, 'the canary ends what it has begun')
  await w.until(async () => w.running().length === 2, 10_000)
  await w.stop()
})

test('instances leave a draining agent after their replacements are available', async () => {
  const w = await WorkWorld.start()
  await w.apply({ service: { web: { command: 'sleep infinity' } } })
  await w.reaches('web', 'running')
  const [{ hostname: first }] = await w.instances('web')
  const call = async (type: string, more: object = {}) => {
    const { get_agents } = await w.request('meseta.master.call', { type: 'GET_AGENTS' })
    const infos = get_agents.agents.map(({ agent_info }: { agent_info: object }) => agent_info)
    const { id } = infos.find(({ hostname }: { hostname: string }) => hostname === first)
    const body = { agent_id: id, ...more }
    return w.request('meseta.master.call', { type, [type.toLowerCase()]: body })
  }
  await call('DRAIN_AGENT', { max_grace_period: { seconds: 60 } })
  let fewest = 1
  await w.until(async () => {
    const all = await w.instances('web')
    fewest = Math.min(fewest, all.filter(({ state }) => state === 'available').length)
    return all.length === 1 && all[0].hostname !== first
  }, 50_000)
  assert.is(fewest, 1)
  await w.stop()
})

test('a plan and the service tell of what does not exist', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const [change] = await w.apply({ service: { web: { command: 'sleep infinity', after: 'db' } } })
  assert.equal(change.warnings, ['waits for the service db, which does not exist'])
  assert.is((await w.service('web')).reason, 'waits for db, which does not exist')
  const [job] = await w.apply({ job: { a: { command: 'x', schedule: 'R1/2020-01-01T00:00/P1D' } } })
  assert.match(job.warnings[0], /^never runs by itself/)
  await w.stop()
})

test('the first service keeps a route that others claim, until it gives the route up', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const at = (route: unknown) => ({ command: 'sleep infinity', ports: ['http'], route })
  const table = async () => {
    const { routes, shadowed = [] } = (await w.call({ type: 'GET_ROUTES' })).get_routes
    return [
      ...routes.map((each) => `${each.service} ${each.listen} ${each.hosts}${each.path}`),
      ...shadowed.map(({ service, at, by }) => `${service} at ${at} by ${by}`),
    ]
  }
  await w.apply({ service: { api: at('api.test') } })
  await w.apply({ service: { web: at({ hosts: ['web.test'], path: '/a', listen: 80 }) } })
  const service = {
    api: at({ hosts: ['api.test', 'WEB.test'], path: '/%61' }),
    db: at({ kind: 'tcp', listen: 80 }),
    cache: at({ hosts: ['web.test'], path: '/a', listen: 81 }),
  }
  const planned = await w.call({
    type: 'APPLY_WORK',
    apply_work: { work: { service }, plan: true },
  })
  const changes = await w.apply({ service })
  assert.equal(changes, planned.apply_work.changes)
  for (const { warnings } of changes) assert.match(warnings[0], 'shadowed by the service web')
  const contested = [
    ...['api undefined api.test/%61', 'cache 81 /', 'web 80 web.test/a'],
    ...['api at web.test/a by web', 'cache at web.test/a by web', 'db at port 80 by web'],
  ]
  assert.equal(await table(), contested)

  const [leader = ''] = w.leaders()
  await w.crash(leader)
  await w.boot(leader)
  await w.until(async () => (await w.call({ type: 'GET_ROUTES' }))?.get_routes !== undefined)
  assert.equal(await table(), contested)

  await w.call({ type: 'REMOVE_SERVICE', remove_service: { name: 'web' } })
  assert.equal(await table(), [
    ...['api undefined api.test,WEB.test/%61', 'cache 81 /', 'db 80 /'],
    'cache at web.test/a by api',
  ])
  await w.stop()
})

test.run()
