/** Services with data of their own, on a whole cluster in memory. */
import Value from 'typebox/value'
import agentModule from '../../actors/agent/index.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('storage of services')

const db = (more: object = {}) => ({
  service: { db: { command: 'sleep infinity', count: 2, storage: '100MB', ...more } },
})

interface Home {
  readonly index: number
  readonly agent_id: string
  readonly hostname: string
  readonly volumes: Readonly<Record<string, number>>
}

async function homes(w: WorkWorld): Promise<Home[]> {
  const answer = await w.call({ type: 'GET_STORAGE', get_storage: { name: 'db' } })
  return answer.get_storage.homes
}

/** Ids of the volumes that the agents have. */
async function volumes(w: WorkWorld): Promise<string[]> {
  const { get_agents } = await w.request('meseta.master.call', { type: 'GET_AGENTS' })
  return get_agents.agents
    .flatMap((agent: { total_resources: object[] }) => agent.total_resources)
    .flatMap(
      (each: { disk?: { persistence?: { id: string } } }) => each.disk?.persistence?.id ?? [],
    )
    .sort()
}

test('an instance returns to its volume after an update, a failure and a fail-over', async () => {
  const w = await WorkWorld.start({ agents: 3, schedulers: 3 })
  await w.apply(db())
  await w.reaches('db', 'running')
  const before = await homes(w)
  const made = before.flatMap((home) => Object.keys(home.volumes)).sort()
  assert.equal(await volumes(w), made)
  assert.is(new Set(before.map(({ hostname }) => hostname)).size, 2)
  const places = async () =>
    (await w.instances('db')).map(({ index, hostname }) => ({ index, hostname }))
  const first = await places()

  await w.apply(db({ command: 'sleep infinity; true' }))
  await w.reaches('db', 'running')
  assert.equal(await places(), first)

  await w.crash(w.leaders()[0] ?? '')
  await w.until(async () => (await w.call({ type: 'GET_SERVICES' })) !== undefined)
  await w.apply(db({ command: 'sleep infinity; false' }))
  await w.reaches('db', 'running')
  assert.equal(await places(), first)
  assert.equal(await volumes(w), made)
  await w.stop()
})

test('data outlives its service until it is deleted', async () => {
  const w = await WorkWorld.start()
  await w.apply(db({ count: 1 }))
  await w.reaches('db', 'running')
  const before = await homes(w)
  const forget = (request_id = 'first') =>
    w.call({ type: 'FORGET_STORAGE', forget_storage: { name: 'db' }, request_id })
  assert.match((await forget()).error.message, /in use by its instances 0/)
  await w.call({ type: 'REMOVE_SERVICE', remove_service: { name: 'db' } })
  await w.until(async () => w.running().length === 0)
  assert.equal((await homes(w))[0]?.volumes, before[0]?.volumes)
  await w.apply(db({ count: 1 }))
  await w.reaches('db', 'running')
  assert.equal((await homes(w))[0]?.volumes, before[0]?.volumes)
  await w.call({ type: 'REMOVE_SERVICE', remove_service: { name: 'db' } })
  await w.until(async () => w.running().length === 0)
  const forgotten = await forget()
  assert.is(forgotten.forget_storage.homes.length, 1)
  assert.equal(await forget(), forgotten, 'a repeated request gets the same answer')
  assert.is((await forget('second')).error.code, 'NOT_FOUND')
  await w.apply(db({ count: 1 }))
  await w.reaches('db', 'running')
  assert.is.not(
    Object.keys((await homes(w))[0]?.volumes ?? {})[0],
    Object.keys(before[0]?.volumes ?? {})[0],
  )
  await w.stop()
})

test('while the agent with its data is away, an instance waits, and says for what', async () => {
  const w = await WorkWorld.start({ agents: 2 })
  await w.apply(db({ count: 1 }))
  await w.reaches('db', 'running')
  const [home] = await homes(w)
  await w.crash(home?.hostname ?? '')
  await w.until(async () => (await w.instances('db'))[0]?.state === 'unreachable', 300_000)
  await w.until(async () => /its data is on/.test((await w.service('db')).reason ?? ''), 300_000)
  assert.is((await w.instances('db')).length, 1)
  await w.boot(home?.hostname ?? '')
  await w.reaches('db', 'running')
  assert.is((await w.instances('db'))[0].hostname, home?.hostname)
  await w.stop()
})

/** Starts a1 on its disk with other options. */
async function bootAgent(w: WorkWorld, given: object): Promise<void> {
  const all = { work_dir: '/a', resources: 'cpus:2;mem:2048;disk:1000', ...given }
  const options = Value.Default(agentModule.options, all) as never
  const context = { ports: w.world.ports('a1'), cluster: 'meseta', node: 'a1' }
  const children = await w.world.run(Promise.resolve(agentModule.children(options, context)))
  await w.world.start('a1', { children })
}

/** Runs one instance, and returns its home. */
async function running(w: WorkWorld, more: object = {}): Promise<Home> {
  await w.apply(db({ count: 1, ...more }))
  await w.reaches('db', 'running')
  return (await homes(w))[0] as Home
}

/** Waits for the instance to run on another agent id, and checks that it has its old volume. */
async function returns(w: WorkWorld, before: Home): Promise<void> {
  await w.until(async () => {
    const instances = await w.instances('db')
    return instances.length === 1 && instances[0].agent_id !== before.agent_id
  }, 900_000)
  await w.reaches('db', 'running')
  const [after] = await homes(w)
  assert.equal(after?.volumes, before.volumes)
  assert.is(after?.agent_id, (await w.instances('db'))[0].agent_id)
  assert.equal(await volumes(w), Object.keys(before.volumes))
}

const markGone = (w: WorkWorld, { agent_id }: Home) =>
  w.request('meseta.master.call', {
    type: 'MARK_AGENT_GONE',
    mark_agent_gone: { agent_id: { value: agent_id } },
  })

test('an instance follows its volume when the agent was marked gone and starts again', async () => {
  const w = await WorkWorld.start()
  const home = await running(w)
  await markGone(w, home)
  await w.world.advance(60_000)
  assert.equal(w.running(), [], 'it does not start on the other agent')
  await w.boot(home.hostname)
  await returns(w, home)
  await w.stop()
})

test('an instance whose data is out of reach holds up no other instance', async () => {
  const w = await WorkWorld.start({ agents: 3 })
  await w.apply(db())
  await w.reaches('db', 'running')
  const [first, second] = (await homes(w)) as [Home, Home]
  const runs = (index: number) => async () =>
    (await w.instances('db')).some((each) => each.index === index && each.state === 'available')
  for (const home of [first, second]) {
    await w.crash(home.hostname)
    await markGone(w, home)
  }
  await w.until(async () => (await w.instances('db')).length === 0)
  await w.boot(second.hostname)
  await w.world.advance(60_000)
  if (!w.nodes.get(second.hostname)?.cell('agent')) await w.boot(second.hostname)
  await w.until(runs(1))
  await w.call({ type: 'SCALE_SERVICE', scale_service: { name: 'db', count: 3 } })
  await w.until(runs(2))
  assert.match((await w.service('db')).reason, `instance 0 waits: its data is on ${first.hostname}`)
  await w.stop()
})

test('an unreachable instance makes way when its volume returns with a new agent', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const home = await running(w, { place: { max_per: { host: 1 } } })
  await w.crash('a1')
  await w.until(async () => (await w.instances('db'))[0]?.state === 'unreachable', 300_000)
  const ports = w.world.ports('a1')
  ports.host.bootId = async () => 'another boot'
  // As `meseta start` does for a machine that has had another name.
  await bootAgent(w, {
    hostname: 'renamed',
    former_hostnames: [home.hostname],
    attributes: 'rack:r2',
  })
  await returns(w, home)
  assert.is((await homes(w))[0]?.hostname, 'renamed')
  await w.stop()
})

test('a volume on a statically reserved disk is found again', async () => {
  const resources = 'cpus(services):4;mem(services):4096;disk(services):1000'
  const w = await WorkWorld.start({ agents: 1, resources })
  const home = await running(w)
  await w.apply(db({ count: 1, command: 'sleep infinity; true' }))
  await w.until(async () => w.running().join().includes('; true'))
  assert.equal(await volumes(w), Object.keys(home.volumes))
  await w.stop()
})

test('an instance does not start if the directory of its volume is missing', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await running(w)
  await w.world.run(w.world.ports('a1').disk.removeTree('/a/volumes'))
  await w.call({ type: 'RESTART_SERVICE', restart_service: { name: 'db' } })
  await w.until(async () =>
    /the directory of the volume db-0-\w+-data is missing/.test(
      JSON.stringify(await w.service('db')),
    ),
  )
  assert.equal(w.running(), [])
  await w.stop()
})

test('a plan warns of changes after which instances cannot use their data', async () => {
  const w = await WorkWorld.start({ agents: 2 })
  await w.apply(db())
  await w.reaches('db', 'running')
  const warningsFor = async (more) => {
    const answer = await w.call({ type: 'APPLY_WORK', apply_work: { work: db(more), plan: true } })
    return answer.apply_work.changes[0].warnings ?? []
  }
  assert.match((await warningsFor({ user: 'nobody' })).join(), 'keep their owner')
  assert.equal(await warningsFor({ storage: { data: '200MB', log: '10MB' }, cpus: 1 }), [])
  await w.stop()
})

test.run()
