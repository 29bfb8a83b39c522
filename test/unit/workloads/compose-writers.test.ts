/** What becomes of the data when a service or a project of Compose gets another name. */
import { mkdirSync, renameSync, statSync, symlinkSync } from 'node:fs'
import { liveWrites } from '../../../src/submit/compose/survey.ts'
import { orphansOf } from '../../../src/workloads/import/compose/application/orphans.ts'
import { refuseSecondWriters } from '../../../src/workloads/import/compose/application/writers.ts'
import { leftStorage } from '../../../src/workloads/import/compose/index.ts'
import { work } from '../../../src/workloads/spec.ts'
import { clusterWith, convert } from '../../support/compose.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('renaming in Compose')

const local = { localHosts: ['h1'], hasOtherHosts: false }
const service = (name: string, mount: string, image = 'pg:15') =>
  `${name}: { image: "${image}", volumes: ["${mount}"] }`

async function project(services: string, options = {}) {
  const yaml = `services: { ${services} }\nvolumes: { v: , w: , ext: { external: true } }`
  const converted = await convert(
    yaml,
    { 'pg/rows': '1' },
    { cluster: clusterWith([], local), ...options },
  )
  const role = converted.project.name
  const service = Object.fromEntries(converted.work.map((each) => [each.name, each.document]))
  return { ...converted, role, documents: work.read({ role, service }).value }
}

/** Empty if `next` may be applied while `former` runs. */
function refusal(former, next, { orphans = [], state = {}, instance = {} } = {}) {
  const running = former.documents.service
  const services = Object.keys(running).map((name) => ({ name, count: 1, ...state }))
  const send = async ({ type, get_service }) => {
    if (type === 'GET_SERVICES') return { get_services: { services } }
    if (type === 'GET_SERVICE') return { get_service: { document: running[get_service.name] } }
    return { get_instances: { instances: [{ hostname: 'h1', ...instance }] } }
  }
  const cluster = clusterWith(former.role === next.role ? former.work : [], local)
  const client = { subjects: {}, scheduler: { send } }
  const findWrites = (isWanted) => liveWrites(client, next.role, isWanted)
  return refuseSecondWriters({ ...next, orphans, cluster }, findWrites).then(
    () => '',
    ({ message, advice }) => `${message} ${advice}`,
  )
}

for (const source of ['v', 'ext', './pg', '/srv/pg'])
  test(`a renamed service gets ${source} only if its former self ends`, async () => {
    const former = await project(service('db', `${source}:/d`))
    const { directory } = former
    const next = await project(service('pg', `${source}:/d`, 'pg:16'), { directory })
    assert.match(
      await refusal(former, next),
      /myshop.db still writes.*--remove-orphans.*--share-data/s,
    )
    assert.is(await refusal(former, next, { orphans: [{ name: 'myshop/db' }] }), '')
    assert.is(await refusal(former, next, { state: { completed: 1 } }), '')
  })

const both = `${service('a', 'v:/d')}, ${service('b', 'v:/d')}`
const allowed = {
  'sharing within the file': [service('a', 'v:/d'), both],
  'sharing that runs already': [both, service('b', 'v:/d')],
  'a reader': [service('a', 'v:/d'), service('b', 'v:/d:ro')],
  'another volume': [service('a', 'v:/d'), service('b', 'w:/d')],
  'another program on an external volume': [service('a', 'ext:/d'), service('b', 'ext:/d', 'tar')],
  'a system path': [service('a', '/run/dbus:/d'), service('b', '/run/dbus:/d')],
  "another project's volume of that name": [service('a', 'v:/d'), service('a', 'v:/d'), 'blog'],
  'a copy of the project': [service('a', './pg:/d'), service('a', './pg:/d'), 'blog'],
  "another project's program on a path": [
    service('a', '/srv/m:/d'),
    service('a', '/srv/m:/d', 'tar'),
    'blog',
  ],
}
for (const [what, [former, next, name]] of Object.entries(allowed))
  test(`it allows ${what}`, async () => {
    assert.is(await refusal(await project(former), await project(next, { name })), '')
  })

for (const [how, change] of Object.entries({ renamed: renameSync, linked: symlinkSync }))
  test(`a project in a ${how} folder does not start beside its former self`, async () => {
    const former = await project(service('db', './pg:/d'))
    const directory = `${former.directory}2`
    change(former.directory, directory)
    const next = await project(service('db', './pg:/d'), { directory, name: 'notes' })
    assert.match(await refusal(former, next), /but myshop.db .*"-p myshop"/s)
    assert.is(await refusal(former, next, { instance: { hostname: 'h2' } }), '')
    mkdirSync(`${former.directory}/pg`, { recursive: true })
    // Not every file system knows when a folder was created.
    if (statSync(directory).birthtimeMs > 0)
      assert.match(await refusal(former, next, { instance: { started: 1 } }), /but myshop.db/)
  })

const configs = { kv: { Volumes: { '/var/my-data': {} } } }

test('the anonymous volume of a renamed service has left the file', async () => {
  const former = await project('db-old: { image: kv }', { configs })
  const next = await project('db: { image: kv }', { configs })
  const cluster = clusterWith(former.work)
  const names = [...cluster.storage, ...clusterWith(next.work).storage]
  assert.equal(leftStorage(next.project, names, clusterWith()), [names[0]])
  const notes: string[] = []
  const options = { isWanted: () => false, removes: true }
  orphansOf(next.project, 'myshop', cluster, options, { note: (line) => void notes.push(line) })
  assert.match(notes.join(), 'db-old has its data at /var/my-data for itself')
})

test("replicas find the data of their image's volume again without a warning", async () => {
  const cluster = clusterWith([], { hasOwnData: () => true })
  const { warnings } = await project('db: { image: kv, scale: 2 }', { configs, cluster })
  assert.not.match(warnings.join(), '0.3.0')
})

test.run()
