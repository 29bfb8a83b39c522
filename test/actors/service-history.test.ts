/** The versions of a service and its recent failures, on a whole cluster in memory. */
import { shownState } from '../../src/health/service-state.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('history of services')

const update = { healthy_after: 2, failures: 1 }
const name = 'web'

async function deploy(w: WorkWorld, fields: object): Promise<void> {
  await w.apply({ service: { web: { command: 'sleep infinity', update, ...fields } } })
  await w.reaches(name, 'running')
}

async function revert(w: WorkWorld, version?: number) {
  const answer = await w.call({ type: 'REVERT_SERVICE', revert_service: { name, version } })
  await w.reaches(name, 'running')
  return answer.error?.message ?? (await w.service(name)).version
}

const info = async (w: WorkWorld) =>
  (await w.call({ type: 'GET_SERVICE', get_service: { name } })).get_service

const versions = async (w: WorkWorld) =>
  (await w.call({ type: 'GET_VERSIONS', get_versions: { name } })).get_versions.versions

const outcomes = async (w: WorkWorld) =>
  (await versions(w)).map(({ number, outcome }) => `${number} ${outcome?.state}`)

test('a revert skips versions that failed, never ran, or were reverted', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await deploy(w, { env: { V: '1' } })
  await deploy(w, { command: 'exit 1' })
  await w.apply({ service: { web: { command: 'sleep infinity', cpus: 100 } } })
  await deploy(w, { env: { V: '4' } })
  assert.equal(await outcomes(w), ['1 worked', '2 failed', '3 undefined', '4 worked'])
  assert.is((await info(w)).reverts_to, 1)
  assert.is(await revert(w), 1)
  await deploy(w, { env: { V: '5' } })
  assert.is(await revert(w), 1)
  assert.match(await revert(w), 'has no other version that worked')
  assert.is(await revert(w, 4), 4)
  await w.stop()
})

test('many failed updates do not displace the versions that worked', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await deploy(w, { env: { V: '1' } })
  await deploy(w, { env: { V: '2' } })
  for (let code = 1; code <= 12; code++) await deploy(w, { command: `exit ${code}` })
  assert.is(await revert(w), 1)
  await w.stop()
})

test('a revert restores the whole document, by hand or after a failure', async () => {
  const w = await WorkWorld.start()
  const ports = ['http']
  await deploy(w, { ports, count: 2, route: 'old.test', place: { max_per: { host: 2 } } })
  const first = (await info(w)).document
  const hosts = async () => (await w.call({ type: 'GET_ROUTES' })).get_routes.routes[0].hosts
  const changed = { ports, count: 3, route: 'new.test', description: 'new', kill_grace: 1 }
  await deploy(w, { ...changed, command: 'exit 1' })
  assert.equal([(await info(w)).document, await hosts()], [first, ['old.test']])
  await deploy(w, { ...changed, command: 'sleep infinity; true' })
  assert.equal(await hosts(), ['new.test'])
  await revert(w)
  assert.equal([(await info(w)).document, await hosts()], [first, ['old.test']])
  await w.stop()
})

test('a revert does not undo scaling, and takes no route from another service', async () => {
  const w = await WorkWorld.start()
  const ports = ['http']
  await deploy(w, { ports, count: 1, route: 'old.test' })
  await deploy(w, { ports, count: 1, route: 'new.test' })
  await w.apply({ service: { other: { command: 'sleep infinity', ports, route: 'old.test' } } })
  await w.call({ type: 'SCALE_SERVICE', scale_service: { name, count: 3 } })
  assert.is(await revert(w), 1)
  assert.is((await w.service(name)).count, 3)
  const { shadowed } = (await w.call({ type: 'GET_ROUTES' })).get_routes
  assert.equal(shadowed, [{ service: 'web', at: 'old.test/', by: 'other' }])
  await w.stop()
})

test('a change of settings is a version too, and restarts nothing in either direction', async () => {
  const w = await WorkWorld.start()
  await deploy(w, { count: 2 })
  const instances = async () =>
    (await w.instances(name)).map(({ task_id, version }) => [task_id, version])
  const before = await instances()
  await deploy(w, { count: 2, description: 'new' })
  assert.equal(
    await instances(),
    before.map(([id]) => [id, 2]),
  )
  assert.is(await revert(w), 1)
  assert.equal([await instances(), (await info(w)).document.description], [before, undefined])
  await w.stop()
})

test('a revert that would make services wait for each other is refused', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await w.apply({ service: { db: { command: 'sleep infinity', update } } })
  await deploy(w, { after: 'db' })
  await deploy(w, {})
  await w.apply({ service: { db: { command: 'sleep infinity', update, after: 'web' } } })
  assert.match(await revert(w), 'would wait for the next one: web, db, web')
  await w.stop()
})

test('a version records its date and its author', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const beganMs = w.world.clock.now()
  await deploy(w, {})
  await w.call({ type: 'RESTART_SERVICE', restart_service: { name, author: 'ops@laptop' } })
  await w.call({ type: 'RESTART_SERVICE', restart_service: { name, author: 'other' } }, 'ci')
  const all = await versions(w)
  assert.ok(all.every(({ created }) => created * 1000 >= Math.floor(beganMs)))
  assert.equal(
    all.map(({ author }) => author),
    [undefined, 'ci'],
  )
  await w.stop()
})

test('the last failures are kept with their exit code and host, also after a revert', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await deploy(w, {})
  await deploy(w, { command: 'exit 3' })
  await deploy(w, { command: 'true' })
  const { failures } = await info(w)
  assert.equal(
    failures.map(({ version, exit_code, hostname }) => [version, exit_code, hostname]),
    [
      [2, 3, 'a1'],
      [3, 0, 'a1'],
    ],
  )
  await w.stop()
})

test('an instance that is killed as unhealthy has an exit code, too', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const health = { command: 'false', interval: 1, grace: 2, failures: 1 }
  await w.apply({ service: { web: { command: 'sleep infinity', health } } })
  await w.until(async () => (await info(w)).failures.length > 0)
  const [{ reason, exit_code }] = (await info(w)).failures
  assert.equal([reason, exit_code], ['its health check failed', 128 + 15])
  await w.stop()
})

test('a service is failing from its second failure in a row until it recovers', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const health = { command: 'false', interval: 1, grace: 2, failures: 1 }
  await w.apply({ service: { web: { command: 'sleep infinity', health } } })
  const shown = new Map<number, Set<string>>()
  await w.until(async () => {
    const { service, failures } = await info(w)
    shown.set(failures.length, (shown.get(failures.length) ?? new Set()).add(shownState(service)))
    assert.is(service.state, 'starting')
    return failures.length === 3
  })
  assert.equal([...(shown.get(1) ?? []), ...(shown.get(2) ?? [])], ['starting', 'failing'])
  await deploy(w, {})
  assert.is((await w.service(name)).keeps_failing, undefined)
  await w.stop()
})

test.run()
