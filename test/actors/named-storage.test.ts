/** Named storage and groups on one host, on a whole cluster in memory. */
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('named storage and same_host')

const media = { name: 'media', size: '100MB' }
const program = (more: object = {}) => ({
  command: 'sleep infinity',
  update: { healthy_after: '1s' },
  ...more,
})
const sharing = (more: object = {}) => program({ storage: { data: media }, ...more })
const inShop = (more: object = {}) => program({ place: { same_host: 'shop' }, ...more })

async function running(w: WorkWorld, ...names: string[]): Promise<void> {
  for (const name of names) await w.reaches(name, 'running')
}

async function hostsOf(w: WorkWorld, ...names: string[]): Promise<string[]> {
  const hosts = new Set<string>()
  for (const name of names)
    for (const { hostname, state } of await w.instances(name))
      if (state !== 'unreachable' && state !== 'ending') hosts.add(hostname)
  return [...hosts]
}

async function agents(w: WorkWorld) {
  return (await w.request('meseta.master.call', { type: 'GET_AGENTS' })).get_agents.agents
}

async function agentId(w: WorkWorld, host: string | undefined) {
  return (await agents(w)).find(({ agent_info }) => agent_info.hostname === host).agent_info.id
}

/** Ids of the volumes that the agents have. */
async function volumes(w: WorkWorld): Promise<string[]> {
  return (await agents(w))
    .flatMap(({ total_resources }) => total_resources)
    .flatMap(({ disk }) => disk?.persistence?.id ?? [])
    .sort()
}

async function listed(w: WorkWorld, login?: string) {
  return (await w.call({ type: 'GET_NAMED_STORAGE' }, login)).get_named_storage.storage
}

async function remove(w: WorkWorld, ...names: string[]): Promise<void> {
  for (const name of names) await w.call({ type: 'REMOVE_SERVICE', remove_service: { name } })
}

const forget = (w: WorkWorld, name: string, keep = false) =>
  w.call({ type: 'FORGET_NAMED_STORAGE', forget_named_storage: { name, keep } })

const plan = (w: WorkWorld, work: object) =>
  w.call({ type: 'APPLY_WORK', apply_work: { work: { ...work }, plan: true } })

async function says(w: WorkWorld, name: string, pattern: RegExp): Promise<void> {
  await w.until(async () => pattern.test((await w.service(name)).reason ?? ''), 300_000)
}

test('services and jobs that share storage, also through others, run on one host with one volume', async () => {
  const w = await WorkWorld.start({ agents: 3 })
  const logs = { name: 'logs', size: '10MB' }
  const helper = { command: 'sleep infinity', storage: { logs } }
  await w.apply({
    service: {
      web: sharing({ count: 2 }),
      worker: sharing({ count: 2, sidecar: { helper } }),
      shipper: program({ storage: { logs: { name: 'logs' } } }),
    },
    job: { index: { command: 'sleep infinity', count: 2, storage: { data: { name: 'media' } } } },
  })
  await w.call({ type: 'START_JOB', start_job: { name: 'index' } })
  await running(w, 'web', 'worker', 'shipper')
  await w.until(async () => w.running().length === 9)
  assert.is(new Set(w.running().map((line) => line.split(':')[0])).size, 1)
  assert.is((await volumes(w)).length, 2)
  for (const name of ['web', 'worker']) assert.is((await w.service(name)).reason, undefined)
  const { services, jobs, used, size } = (await listed(w))[1]
  assert.equal([services, jobs, used, size], [['web', 'worker'], ['index'], true, 100])
  await w.removeJobs().catch(() => {})
  await w.stop()
})

test('it survives an update, a failover, a new agent id and the removal of its users', async () => {
  const w = await WorkWorld.start({ agents: 2, schedulers: 3 })
  const shop = (command: string) => ({
    service: {
      web: sharing({ command, place: { same_host: 'shop' } }),
      db: inShop({ storage: '10MB' }),
      cache: inShop(),
    },
  })
  const all = ['web', 'db', 'cache']
  await w.apply(shop('sleep infinity'))
  await running(w, ...all)
  const hosts = await hostsOf(w, ...all)
  const made = await volumes(w)
  const isAsBefore = async () => {
    await running(w, ...all)
    assert.equal([await hostsOf(w, ...all), await volumes(w)], [hosts, made])
  }
  await w.crash(w.leaders()[0] ?? '')
  await w.until(async () => (await w.call({ type: 'GET_SERVICES' })) !== undefined)
  await w.apply(shop('sleep infinity; true'))
  await isAsBefore()

  const [host = ''] = hosts
  const agent_id = await agentId(w, host)
  await w.crash(host)
  await w.request('meseta.master.call', { type: 'MARK_AGENT_GONE', mark_agent_gone: { agent_id } })
  await says(
    w,
    'cache',
    /the storage media is on a\d, which is down or gone.*storage restore media/,
  )
  await w.boot(host)
  await w.until(async () => (await agents(w)).length === 2 || !w.nodes.get(host)?.cell('agent'))
  if ((await agents(w)).length < 2) await w.boot(host)
  await isAsBefore()
  assert.not.equal(await agentId(w, host), agent_id)

  await remove(w, ...all)
  await w.until(async () => w.running().length === 0)
  await w.apply({ service: { cache: inShop() } })
  await running(w, 'cache')
  assert.equal(await hostsOf(w, 'cache'), hosts, 'a member without data returns to the data')
  await w.apply(shop('sleep infinity'))
  await isAsBefore()
  await w.stop()
})

test('without a size it must exist, and roles do not share it', async () => {
  const w = await WorkWorld.start()
  const web = program({ storage: { data: { name: 'media' } } })
  await w.apply({ role: 'a', service: { web: sharing() } })
  const refusal = await plan(w, { role: 'b', service: { web } })
  assert.match(refusal.error.message, 'meseta storage create b/media --size')
  const create = (request_id: string) =>
    w.call({ type: 'CREATE_STORAGE', create_storage: { name: 'b/media', size: 20 }, request_id })
  assert.equal(await create('first'), await create('first'))
  assert.match((await create('second')).error.message, /exists already/)
  await w.apply({ role: 'b', service: { web } })
  await running(w, 'a/web', 'b/web')
  assert.equal(
    (await listed(w)).map(({ name, role, size }) => [name, role, size]),
    [
      ['a/media', 'a', 100],
      ['b/media', 'b', 20],
    ],
  )
  assert.is((await volumes(w)).length, 2)
  await w.stop()
})

test('it is not deleted while anything mounts it', async () => {
  const w = await WorkWorld.start()
  const nightly = { command: 'true', storage: { data: media } }
  await w.apply({ service: { web: sharing() }, job: { nightly } })
  await running(w, 'web')
  assert.match((await forget(w, 'media', true)).error.message, /in use by service web: stop/)
  await remove(w, 'web')
  assert.match((await forget(w, 'media')).error.message, /in use by job nightly: remove/)
  await w.removeJobs()
  assert.equal((await listed(w))[0].former_services, ['web'])
  const { location } = (await forget(w, 'media')).forget_named_storage.storage
  assert.equal([location.volume], await volumes(w))
  assert.equal(await listed(w), [])
  await w.stop()
})

test('a quota counts it once', async () => {
  const w = await WorkWorld.start()
  const quota_configs = [{ role: 'a', limits: { disk: { value: 120 } } }]
  await w.request('meseta.master.call', { type: 'UPDATE_QUOTA', update_quota: { quota_configs } })
  await w.apply({ role: 'a', service: { web: sharing({ count: 3 }) } })
  await running(w, 'a/web')
  await w.apply({ role: 'a', service: { worker: sharing({ disk: '20MB' }) } }, { share_data: true })
  await running(w, 'a/worker')
  assert.is(w.running().length, 4)
  await w.stop()
})

test('a group begins on an agent that suits all its members, also those that start later', async () => {
  const w = await WorkWorld.start({ agents: 3, attributes: (index) => `rack:r${index}` })
  await w.apply({ service: { other: program({ cpus: 2, place: { on: { host: 'a1' } } }) } })
  await running(w, 'other')
  const place = { same_host: 'shop', not_on: { rack: 'r2' } }
  await w.apply({ service: { db: inShop(), web: program({ cpus: 3, place, after: ['db'] }) } })
  await running(w, 'db', 'web')
  assert.equal(await hostsOf(w, 'db', 'web'), ['a3'])

  const more = { service: { worker: inShop({ cpus: 2 }) } }
  const { warnings } = (await plan(w, more)).apply_work.changes[0]
  assert.equal(warnings, [
    'must run with its group on a3: lacks cpus (wants 2, 0.9 free) for the rest of the group. Ask for less, or make room on the agent.',
  ])
  await w.apply(more)
  await says(w, 'worker', /^must run on a3, with db; a3: lacks cpus \(wants 2, 0.9 free\)$/)
  const [{ reason }] = (await w.call({ type: 'GET_QUEUE' })).get_queue.queue
  assert.is(reason, (await w.service('worker')).reason)
  await w.stop()
})

test('a plan says how much disk a group lacks, and stops warning once the size is corrected', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await w.until(async () => (await agents(w)).length > 0)
  const sized = (size: string) => ({
    service: {
      db: inShop({ storage: '100MB' }),
      web: inShop({ storage: { data: { name: 'media', size } } }),
    },
  })
  const warnings = async (size: string) =>
    (await plan(w, sized(size))).apply_work.changes.flatMap(({ warnings = [] }) => warnings)
  assert.match(
    (await warnings('950MB')).join(),
    /none has room .* lacks disk \(wants 1050 MB, 1000 MB free\) for the rest of the group. Give its storage a smaller size/,
  )
  await w.apply(sized('2000MB'))
  await running(w, 'db')
  assert.equal(await warnings('500MB'), [])
  await w.stop()
})

test('a service that would no longer get named storage with data is refused', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await w.apply({ service: { web: sharing() } })
  await running(w, 'web')
  const refusalOf = async (storage: unknown) =>
    (await plan(w, { service: { web: program({ storage }) } })).error?.message
  for (const storage of [{ data: { ...media, name: 'other' } }, '100MB', undefined])
    assert.match(await refusalOf(storage), 'no longer gets the storage media,')
  assert.is(await refusalOf({ elsewhere: media }), undefined)
  await w.stop()
})

test('a plan warns if a placement excludes the host with the data', async () => {
  const w = await WorkWorld.start()
  const on = (host: string) => ({ service: { db: sharing({ place: { on: { host } } }) } })
  await w.apply(on('a2'))
  await running(w, 'db')
  const { warnings = [] } = (await plan(w, on('a1'))).apply_work.changes[0]
  assert.match(warnings.join(), /on a2: host is a2, not a1.*"meseta storage move media"/)
  await w.stop()
})

test('a plan warns if a service with named storage changes its user', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await w.apply({ service: { web: { ...sharing(), user: 'root' } } })
  await running(w, 'web')
  const { changes } = (await plan(w, { service: { web: { ...sharing(), user: 'nobody' } } }))
    .apply_work
  assert.match(changes[0].warnings.join(), /keep their owner.*service chown.*or set user to root$/)
  await w.stop()
})

test('a move names the live folders that keep a group on its host', async () => {
  const w = await WorkWorld.start({ agents: 2 })
  const place = { same_host: 'shop', on: { host: 'a1' } }
  const web = program({ place, labels: { 'compose.live.web:/src': '' } })
  await w.apply({ service: { db: sharing({ place }), web } })
  await running(w, 'db', 'web')
  const start_transfer = { name: 'db', index: 0, kind: 'move' }
  const { id } = (await w.call({ type: 'START_TRANSFER', start_transfer })).start_transfer.transfer
  await w.world.advance(5000)
  const answer = await w.call({ type: 'CONTINUE_TRANSFER', continue_transfer: { name: 'db', id } })
  assert.match(JSON.stringify(answer), /the live folders of web keep .*meseta plan/)
  await w.stop()
})

test('a group without data comes together, and follows when its host is drained or lost', async () => {
  const w = await WorkWorld.start({ agents: 3 })
  await w.apply({ service: { web: program({ count: 3 }), cache: program() } })
  await running(w, 'web', 'cache')
  await w.apply({ service: { web: inShop({ count: 3 }), cache: inShop() } })
  const gathers = async (left: readonly string[]) => {
    await w.until(async () => {
      const hosts = await hostsOf(w, 'web', 'cache')
      return hosts.length === 1 && !left.includes(hosts[0] ?? '')
    }, 900_000)
    await running(w, 'web', 'cache')
    const [host = '', ...others] = await hostsOf(w, 'web', 'cache')
    assert.equal(others, [])
    return host
  }
  const first = await gathers([])
  const drain_agent = { agent_id: await agentId(w, first) }
  await w.request('meseta.master.call', { type: 'DRAIN_AGENT', drain_agent })
  const second = await gathers([first])
  await w.crash(second)
  await gathers([first, second])
  await w.stop()
})

test('members whose data is on different hosts are refused, and keep running', async () => {
  const w = await WorkWorld.start()
  const on = (host: string) => program({ storage: '10MB', place: { on: { host } } })
  await w.apply({ service: { db: on('a1'), queue: on('a2') } })
  await running(w, 'db', 'queue')
  const member = inShop({ storage: '10MB' })
  const advice = /instance 0 of db is on a1.*"meseta service move queue 0 --to a1", and apply again/
  assert.match((await plan(w, { service: { db: member, queue: member } })).error.message, advice)
  await remove(w, 'queue')
  const { error } = await plan(w, { service: { db: member, queue: member } })
  assert.match(error.message, /A removed service must first be applied by itself/)
  assert.is((await volumes(w)).length, 2)
  await w.stop()
})

test('a service says that the host with its data is in maintenance', async () => {
  const w = await WorkWorld.start()
  await w.apply({ service: { db: program({ storage: { data: '100MB' } }) } })
  await running(w, 'db')
  const [hostname] = await hostsOf(w, 'db')
  const machines = [{ hostname }]
  const windows = [{ machine_ids: machines, unavailability: { start: { nanoseconds: 0 } } }]
  for (const call of [
    { type: 'UPDATE_MAINTENANCE_SCHEDULE', update_maintenance_schedule: { schedule: { windows } } },
    { type: 'START_MAINTENANCE', start_maintenance: { machines } },
  ])
    assert.equal(await w.request('meseta.master.call', call), {})
  await says(w, 'db', /which is in maintenance. "meseta maintenance stop a\d" brings it back/)
  await w.stop()
})

test.run()
