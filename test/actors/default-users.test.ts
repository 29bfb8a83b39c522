/** The user of a service or job that names none, on a whole cluster in memory. */
import { featuresInOffer } from '../../protocol/v1/agent.ts'
import { missingFeature, missingInOffer } from '../../src/workloads/fit/features.ts'
import { assert, suite } from '../support/suite.ts'
import { WorkWorld } from '../support/work-world.ts'

const test = suite('scheduler: default users')
const command = 'sleep infinity'
const image = '/app.tar'

/** The fields `user` and `image_user` of a service, as they are stored. */
async function stored(w: WorkWorld, document: object, part = (all) => all) {
  await w.apply({ service: { web: { count: 0, ...document } } })
  const { get_service } = await w.call({ type: 'GET_SERVICE', get_service: { name: 'web' } })
  const { user, image_user } = part(get_service.document)
  return [user, image_user]
}

function uids(w: WorkWorld) {
  const running = w.world.ports('a1').processes.running()
  return running.map(({ options }) => options.uid ?? 0)
}

test('only a document that says so runs as root', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  await w.apply({ service: { plain: { command } }, job: { batch: { command } } })
  await w.call({ type: 'START_JOB', start_job: { name: 'batch' } })
  await w.until(async () => uids(w).length === 2)
  assert.equal(uids(w), [65_530, 65_530])
  await w.apply({ service: { mighty: { command, user: 'root' } } })
  await w.reaches('mighty', 'running')
  assert.equal(uids(w), [65_530, 65_530, 0])
  await w.stop()
})

test('an image keeps its own user, and each part gets the default of its kind', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  assert.equal(await stored(w, { image }), [undefined, true])
  assert.equal(await stored(w, { image, user: 'nobody' }), ['nobody', undefined])
  assert.equal(await stored(w, { image, image_user: false }), ['meseta-task', false])
  const mixed = { command, user: 'root', init: { a: { command } }, sidecar: { b: { image } } }
  assert.equal(await stored(w, mixed, ({ init }) => init.a), ['meseta-task', undefined])
  assert.equal(await stored(w, mixed, ({ sidecar }) => sidecar.b), [undefined, true])
  await w.stop()
})

test('a part without an image takes a user of the host from its main task', async () => {
  const w = await WorkWorld.start({ agents: 1 })
  const rest = { user: 'nobody', init: { a: { command } } }
  const ofPart = (main: object) => stored(w, { ...main, ...rest }, ({ init }) => init.a)
  assert.equal(await ofPart({ command }), ['nobody', undefined])
  assert.equal(await ofPart({ image }), ['meseta-task', undefined])
  await w.stop()
})

test("the scheduler's --user replaces both defaults, unless it is root", async () => {
  for (const [user, ofCommand, ofImage] of [
    ['nobody', ['nobody', undefined], ['nobody', undefined]],
    ['root', ['meseta-task', undefined], [undefined, true]],
  ]) {
    const w = await WorkWorld.start({ agents: 1, scheduler: { user } })
    assert.equal(await stored(w, { command }), ofCommand)
    assert.equal(await stored(w, { image }), ofImage)
    await w.stop()
  }
})

test('an agent of root that switches no users gets no such task, and the reason says so', async () => {
  const w = await WorkWorld.start({ agents: 1, agent: { switch_user: false } })
  await w.apply({ service: { plain: { command }, mighty: { command, user: 'root' } } })
  await w.reaches('mighty', 'running')
  assert.match((await w.service('plain')).reason, 'does not support the user meseta-task')
  assert.equal(uids(w), [0])
  await w.stop()
})

// COMPAT(0.9.0): its agents do not know the user.
test('an agent that does not list the user gets no such task', () => {
  const features = [{ name: 'storage' }]
  assert.match(missingFeature({ features }, ['task_user']).why, 'upgrade the agent')
  assert.ok(missingInOffer(featuresInOffer(features), ['task_user']))
  assert.not(missingInOffer(featuresInOffer([...features, { name: 'task_user' }]), ['task_user']))
})

test.run()
