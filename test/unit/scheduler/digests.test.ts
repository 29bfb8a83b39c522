/** Which image of a name the instances of a version get. */
import { imagesHook } from '../../../actors/scheduler/placement/launch/images.ts'
import { followImages } from '../../../actors/scheduler/services/images.ts'
import { versionOf } from '../../../actors/scheduler/services/service.ts'
import { imageChoice } from '../../../actors/scheduler/services/updates/digests.ts'
import { applyDocument, restart } from '../../../actors/scheduler/services/updates/updates.ts'
import { amendVersion, revertTarget } from '../../../actors/scheduler/services/updates/versions.ts'
import { ServiceWorkload } from '../../../actors/scheduler/services/workload.ts'
import { service as serviceField } from '../../../src/workloads/service-spec.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('digests of versions')

const app = 'docker://host:5000/app:1'
const tool = 'docker://tool'
const [one, two, three] = ['1', '2', '3'].map((digit) => `sha256:${digit.repeat(64)}`)
const DAY_MS = 86_400_000

function applied(fields, present?, nowMs = 0) {
  return applyDocument('s', serviceField.read({ image: app, ...fields }).value, present, nowMs)
    .service
}

/** The image as an agent gets it, and the record of its task. */
function launch(service) {
  const task = { task_id: `s-${service.members.length}-0123abcd`, version: service.target }
  service.members.push(task)
  const info = { name: 's', container: { mesos: { image: { docker: { name: app } } } } }
  const group = { imageChoice: (version, name) => imageChoice(service, version, name) }
  return {
    task,
    ...imagesHook.addTo(info, group, task).container.mesos.image,
  }
}

function report(service, task, digest, name = app, id = task.task_id) {
  const workload = new ServiceWorkload(service, {})
  const state = { tasks: new Map([[task.task_id, { workload, task }]]), workloads: new Map() }
  const container_status = { images: [{ name, digest }] }
  followImages(state, { task_id: { value: id }, state: 'TASK_FAILED', container_status })
}

/** Its wanted version has worked with this digest. */
function worked(service, digest) {
  report(service, launch(service).task, digest)
  service.stable = service.target
  delete service.update
  amendVersion(service, service.target, { outcome: { state: 'worked', ended_ms: service.target } })
  return service
}

test('the first instance decides the digest, and one that got another is replaced', () => {
  const service = applied({ count: 2 })
  const first = launch(service)
  const second = launch(service)
  assert.equal([first.digest, first.cached, first.pull_policy], [undefined, false, 'newer'])
  report(service, first.task, one)
  report(service, second.task, two)
  assert.equal(service.ending, [second.task.task_id])
  const third = launch(service)
  assert.equal([third.digest, third.cached], [one, undefined])
})

test('an init task reports its own image', () => {
  const service = applied({ init: { setup: { image: tool } } })
  const { task } = launch(service)
  report(service, task, two, tool, `${task.task_id}.setup`)
  report(service, task, one)
  assert.equal(versionOf(service).images, { [tool]: two, [app]: one })
})

test('an instance that was launched with the digest stays, whatever it reports', () => {
  const service = worked(applied({}), one)
  report(service, { task_id: 'older', version: 1 }, two)
  assert.equal([versionOf(service).images, service.ending], [{ [app]: one }, undefined])
})

test('a change of the document, or of a secret, keeps the digest', () => {
  const service = applied({ env: { A: 'b' } }, worked(applied({}), one))
  restart(service, 0, undefined, {})
  assert.equal([service.target, launch(service).digest], [3, one])
})

test('an archive from another download is another image', () => {
  const from = (url, env = {}) => ({ image: 'app.tar', fetch: url, env })
  const service = applied(from('https://example.com/1/app.tar'))
  report(service, { task_id: 'first', version: 1 }, one, 'app.tar')
  const digestsAfter = (fields) => versionOf(applied(fields, service)).images
  assert.equal(digestsAfter(from('https://example.com/1/app.tar', { A: 'b' })), { 'app.tar': one })
  assert.is(digestsAfter(from('https://example.com/2/app.tar')), undefined)
})

test('a restart takes the newest image, and a revert returns to the one before', () => {
  const service = worked(applied({}), one)
  restart(service, 0)
  const { cached, digest, retention } = launch(service)
  assert.equal([cached, digest, retention.former], [false, one, [{ name: app, digest: one }]])
  assert.is(revertTarget(worked(service, two))?.number, 1)
  restart(service, 0, undefined, { [app]: three, [tool]: three })
  assert.equal(versionOf(service).images, { [app]: three })
})

test('pull_policy decides whether a changed document takes the newest image', () => {
  const takesNewest = (pull_policy, nowMs) =>
    launch(applied({ pull_policy, env: { A: 'b' } }, worked(applied({}), one), nowMs)).cached ===
    false
  const policies = [
    'missing',
    'never',
    'Always',
    { main: 'always' },
    'daily',
    'every_1d12h',
    'weekly',
  ]
  assert.equal(
    policies.map((each) => takesNewest(each, 0)),
    [false, false, true, true, false, false, false],
  )
  assert.equal(
    policies.map((each) => takesNewest(each, 2 * DAY_MS)),
    [false, false, true, true, true, true, false],
  )
  assert.is(launch(applied({ pull_policy: 'never', count: 2 })).pull_policy, 'never')
  assert.match(
    serviceField.read({ image: app, pull_policy: 'often' }).error[0].problem,
    'every_12h',
  )
})

test.run()
