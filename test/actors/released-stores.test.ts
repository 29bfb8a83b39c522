/** Stores that earlier releases have written open, and hold what those showed of them (`test/data/release-*`). */
import { cpSync, existsSync, readdirSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import Value from 'typebox/value'
import agentModule, { type AgentOptions } from '../../actors/agent/index.ts'
import { entities, entitiesOf } from '../../actors/entities/index.ts'
import { log } from '../../actors/log/index.ts'
import masterModule, { type MasterOptions } from '../../actors/master/index.ts'
import schedulerModule from '../../actors/scheduler/index.ts'
import { state } from '../../actors/state/index.ts'
import { decode, encode } from '../../protocol/encoding/codec.ts'
import { FetchVariable, ListVariables, LocateState } from '../../protocol/state/index.ts'
import { levelStorage } from '../../src/adapters/storage/level-store.ts'
import { formatResources, resources } from '../../src/resources/index.ts'
import { pid } from '../../src/runtime/index.ts'
import { EXPIRY_MS, Look, Place, STATE_PATH, types } from '../release/recorded-cluster.ts'
import { type World, world } from '../support/nodes.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('released stores')
const data = fileURLToPath(new URL('../data', import.meta.url))

/** Gives a host in memory what a store of the release holds, byte by byte. */
async function install(w: World, host: string, store: string, path: string): Promise<void> {
  const copy = temporaryDirectory('released')
  cpSync(`${data}/${store}`, copy, { recursive: true })
  const released = await levelStorage.open(copy)
  const values = await released.range('', '\u{10ffff}~')
  await released.close()
  const target = await w.ports(host).storage.open(path)
  await w.run(target.commit(values.map(([key, value]) => ({ type: 'put', key, value }))))
  await w.run(target.close())
}

// biome-ignore lint/suspicious/noExplicitAny: documents of the wire, looked into by tests
type Answer = any

async function operate(
  w: World,
  type: string,
  subject = 'master',
  fields?: object,
): Promise<Answer> {
  const connection = await w.run(w.broker.transport('operator').connect({ name: 'operator' }))
  let answer: Uint8Array | undefined
  connection.subscribe('answer', (delivery) => {
    answer = delivery.data
  })
  connection.publish(
    `meseta.${subject}.call`,
    encode({ type, ...(fields && { [type.toLowerCase()]: fields }) }, 'json'),
    'answer',
  )
  await w.until(() => answer !== undefined)
  await w.run(connection.close())
  const decoded = decode(answer as Uint8Array)
  if (!decoded.ok) throw new Error(decoded.error)
  return Object.values(decoded.value.value as object).find((value) => typeof value === 'object')
}

test('a registry and an agent continue with everything that operators and frameworks made', async () => {
  const w = world()
  await install(w, 'solo', 'release-0.1.0/registry', '/master/log')
  await install(w, 'a1', 'release-0.1.0/agent', '/agent/meta')
  const years = { registry_max_agent_age_ms: 3_153_600_000_000 }
  const master = Value.Default(masterModule.options, { work_dir: '/master', ...years })
  const agent = Value.Default(agentModule.options, {
    work_dir: '/agent',
    hostname: 'host-a1',
    resources: 'cpus:4;mem:1024;disk:1024;ports:[31000-31099]',
    attributes: 'rack:r1;ssd:true',
  })
  const context = (node: string) => ({ ports: w.ports(node), cluster: 'meseta', node })
  await w.start('solo', {
    children: await masterModule.children(master as MasterOptions, context('solo')),
  })
  const started = Promise.resolve(agentModule.children(agent as AgentOptions, context('a1')))
  await w.start('a1', { children: await w.run(started) })
  await w.advance(10_000)

  const { agents } = await operate(w, 'GET_AGENTS')
  assert.equal(
    agents.map(({ agent_info, active, total_resources }: Answer) => ({
      id: agent_info.id.value,
      active,
      total: formatResources(resources(total_resources)),
    })),
    [
      {
        id: '19f257ce-473a-4c5f-8a97-c083e84ef386-S0',
        active: true,
        total: [
          'cpus:3; mem:1024; disk:928; ports:[31000-31099]',
          'cpus(reservations: [(DYNAMIC,eng,op)]):1',
          'disk(reservations: [(DYNAMIC,shop)]):32',
          'disk(reservations: [(DYNAMIC,shop)])[till:data]:64',
        ].join('; '),
      },
    ],
  )
  assert.equal((await operate(w, 'GET_WEIGHTS')).weight_infos, [
    { role: 'shop', weight: 2 },
    { role: 'batch', weight: 0.5 },
  ])
  const [quota] = (await operate(w, 'GET_QUOTA')).status.configs
  assert.equal(quota.guarantees, { cpus: { value: 1 }, mem: { value: 64 } })
  assert.equal(quota.limits, { cpus: { value: 3 }, mem: { value: 800 } })
  const [window] = (await operate(w, 'GET_MAINTENANCE_SCHEDULE')).schedule.windows
  assert.equal(window.machine_ids, [{ hostname: 'host-later' }, { hostname: 'host-too' }])
  const { tasks } = await operate(w, 'GET_TASKS')
  // Its host is another now: what ran there does not any more, and what nobody has acknowledged is still told.
  assert.equal(tasks.map(({ task_id, state }: Answer) => `${task_id.value} ${state}`).sort(), [
    'late TASK_FAILED',
    'running TASK_FAILED',
    'unheard TASK_FINISHED',
    'unheard-running TASK_FAILED',
  ])
  await w.stop()
})

test('a state keeps its variables and their versions', async () => {
  const w = world()
  await install(w, 's1', 'release-0.1.0/state', '/state')
  const replica = log({ path: '/state', node: 's1', replicas: ['s1'] })
  const node = await w.start('s1', { children: [replica, state({ node: 's1' })] })
  const probe = await w.probe(node)
  const names = await probe.ask(pid('state', 's1'), ListVariables, {})
  assert.equal(names, {
    ok: true,
    value: { names: ['count', 'empty', 'greeting', 'large', 'web/ä ö.*>'] },
  })
  const count = await probe.ask(pid('state', 's1'), FetchVariable, { name: 'count' })
  assert.is(count.ok && Buffer.from(count.value.value ?? []).toString(), '40')
  assert.is(count.ok && count.value.version, '5f089d76-b851-4d71-ab41-840d07f0fd92')
  const large = await probe.ask(pid('state', 's1'), FetchVariable, { name: 'large' })
  assert.is(large.ok && large.value.value?.length, 50_000)
  await w.stop()
})

test('a state that had missed two removals has no revived variable, and names the one that it changed', async () => {
  // Node b listed `delivered` and `changed` again, and then wrote a difference to `changed`.
  const w = world()
  const replicas = ['a', 'b', 'c']
  for (const node of replicas) {
    await install(w, node, `release-0.9.0/gap/${node}`, '/log')
    const children = [log({ path: '/log', node, replicas }), state({ node, follows: true })]
    await w.start(node, { children })
  }
  await w.advance(5_000)
  const probe = await w.probe(await w.start('client'))
  const ask = async (message, body) => {
    const { ok, value, error } = await probe.ask(pid('state', 'b'), message, body)
    assert.ok(ok, error?.message)
    return value
  }
  assert.equal((await ask(ListVariables, {})).names, ['changed', 'count', 'kept'])
  assert.equal((await ask(LocateState, {})).unreadable, { count: 1, names: ['changed'] })
  assert.is(Buffer.from((await ask(FetchVariable, { name: 'count' })).value).toString(), '1021')
  await w.stop()
})

/** Runs a master and a scheduler of these names on the stores of a release. */
async function resume(release: string, master: string, scheduler: string, join = false) {
  const w = world()
  await install(w, master, `${release}/registry`, '/work/log')
  await install(w, scheduler, `${release}/scheduler`, '/work/log')
  await install(w, scheduler, `${release}/election`, '/work/election')
  const modules = { [master]: masterModule, [scheduler]: schedulerModule }
  for (const [node, module] of Object.entries(modules)) {
    const options: Answer = Value.Default(module.options, { work_dir: '/work', join })
    const context = { ports: w.ports(node), cluster: 'meseta', node }
    await w.start(node, { children: await module.children(options, context) })
  }
  await w.advance(30_000)
  return w
}

test('a master and a scheduler of 0.3.0 continue as the only members of their logs', async () => {
  const w = await resume('release-0.3.0', 'm2', 'c2', true)

  assert.equal((await operate(w, 'GET_WEIGHTS')).weight_infos, [
    { role: 'before', weight: 2 },
    { role: 'after', weight: 3 },
  ])
  const { services } = await operate(w, 'GET_SERVICES', 'work')
  assert.equal(services.map(({ name }: Answer) => name).sort(), ['after', 'before'])
  await w.stop()
})

test('teams, services, storage and runs of 0.4.0 are all there', async () => {
  const w = await resume('release-0.4.0', 'master-1', 'scheduler')
  const namesOf = (list: Answer[]) => list.map(({ name }) => name).sort()

  assert.equal(namesOf((await operate(w, 'GET_TEAMS')).teams), ['lab'])
  assert.equal((await operate(w, 'GET_WEIGHTS')).weight_infos, [{ role: 'lab', weight: 2 }])
  assert.equal(namesOf((await operate(w, 'GET_SERVICES', 'work')).services), ['db', 'files'])
  const [uploads] = (await operate(w, 'GET_NAMED_STORAGE', 'work')).storage
  assert.equal([uploads.name, uploads.location.hostname], ['uploads', 'agent-1'])
  const [{ last }] = (await operate(w, 'GET_JOBS', 'work')).jobs
  assert.equal(last.progress, { count: 3, finished: 2, failed: 1, running: 0, waiting: 0 })
  await w.stop()
})

/** The releases that `npm run record-release` has recorded. */
const recorded = readdirSync(data).filter((name) => existsSync(`${data}/${name}/entities`))

for (const release of recorded) {
  test(`${release}: the team, the service with its storage, and the run are there`, async () => {
    const w = await resume(release, 'm', 's1')
    const [team] = (await operate(w, 'GET_TEAMS')).teams
    const [service] = (await operate(w, 'GET_SERVICES', 'work')).services
    const [{ last }] = (await operate(w, 'GET_JOBS', 'work')).jobs
    const [instance] = (await operate(w, 'GET_INSTANCES', 'work', { name: 'db' })).instances

    assert.equal([team.name, service.name, instance.hostname], ['lab', 'db', 'a1'])
    assert.equal((await operate(w, 'GET_WEIGHTS')).weight_infos, [{ role: 'lab', weight: 2 }])
    assert.equal(last.progress, { count: 3, finished: 3, failed: 0, running: 0, waiting: 0 })
    await w.stop()
  })

  test(`${release}: entities keep their states, data, keys and timers`, async () => {
    const w = world()
    await install(w, 'a', `${release}/entities`, STATE_PATH)
    await w.start('a', { children: [entities(types, { replicas: ['a'], path: STATE_PATH })] })
    const probe = await w.probe(await w.start('client'))
    const [orders, tills] = await probe.turn((cx) => types.map((type) => entitiesOf(cx, type)))
    await w.advance(10_000)

    assert.is(await w.run(tills.get('main').ask(Look, {})), 700)
    assert.is(await w.run(orders.get('paid').ask(Look, {})), 'paid')
    const repeat = orders.get('paid').ask(Place, { cents: 700 }, { key: 'placed' })
    assert.is(await w.run(repeat), 'unpaid', 'a repeat gets its first answer')
    assert.is(await w.run(orders.get('unpaid').ask(Look, {})), 'unpaid')
    await w.advance(EXPIRY_MS + 10_000)
    assert.is(await w.run(orders.get('unpaid').ask(Look, {})), 'expired')
    await w.stop()
  })
}

test.run()
