/** Which data a backup has, and which parts a user's names choose. */
import { pack } from '../../protocol/encoding/codec.ts'
import { isOfOtherCluster } from '../../src/backup/data/origin.ts'
import { partName } from '../../src/backup/data/part.ts'
import { plan, planStorage } from '../../src/backup/data/restore/plan.ts'
import { Unchosen } from '../../src/backup/data/restore/unchosen.ts'
import { partsNamed } from '../../src/backup/data/selection.ts'
import { unitsOf } from '../../src/backup/data/units.ts'
import { work } from '../../src/workloads/spec.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('the data that a backup has')
const own = { command: 'true', storage: 10 }
const withState = { module: 'a.mjs', storage: 10, state_replicas: 1 }
const dump = { dump: 'true', restore: 'true' }
const mounts = (name: string, read_only = false) => ({
  command: 'true',
  storage: { data: { name, size: 10, read_only } },
})

const limits = { fail: '', 'leave out': ', if it is small', save: ', of any size' }

/** By the name of the part. Every volume has data. */
function saved(documents: object, storage: string[] = []): Record<string, string> {
  const read = work.read(documents)
  assert.ok(read.ok, JSON.stringify(read))
  const services = new Map(Object.entries(read.value.service))
  const units = unitsOf({
    services,
    jobs: new Map(Object.entries(read.value.job)),
    storage: storage.map((name) => ({ name, size: 10 })),
    retained: [],
    indexes: new Map(
      Array.from(services, ([name, { count }]) => [name, [...Array(count || 1).keys()]]),
    ),
  })
  return Object.fromEntries(
    units.map(({ service, index, source, live, ifTooLarge }) => [
      partName(service, index),
      live ? `live ${live.volumes.join(' ')}${limits[ifTooLarge!]}` : source,
    ]),
  )
}

test('without a line, it has the state, and a live copy of all other storage', () => {
  const service = {
    stateless: { command: 'true' },
    shop: withState,
    uploads: { ...own, count: 2 },
    redis: mounts('cache'),
    mixed: { ...withState, storage: { data: 10, files: 10 } },
  }
  assert.equal(saved({ service }, ['cache']), {
    'data:shop': 'state',
    'data:uploads:0': 'live data',
    'data:uploads:1': 'live data',
    'data:redis': 'live @cache',
    'data:mixed': 'state',
    'data:mixed:0': 'live files',
  })
})

test('a line decides for all storage of its service', () => {
  const service = {
    cache: { ...mounts('cache'), backup: 'none' },
    sessions: { ...withState, backup: 'none' },
    db: { ...mounts('pg'), backup: dump },
    uploads: { ...mounts('media'), backup: 'storage' },
    resizer: mounts('media'),
    archive: { ...withState, storage: { data: 10, files: 10 }, backup: 'live' },
  }
  assert.equal(saved({ service }, ['cache', 'pg', 'media']), {
    'data:db': 'dump',
    'data:uploads': 'storage',
    'data:archive': 'state',
    'data:archive:0': 'live files, of any size',
  })
})

test('a suspended database, which can print no dump, has its files copied', () => {
  assert.equal(saved({ service: { db: { ...own, backup: dump, count: 0 } } }), {
    'data:db:0': 'live data, if it is small',
  })
})

test('the storage of jobs, and storage that nothing writes to, are parts of their own', () => {
  const job = {
    'lab/nightly': mounts('results'),
    render: { ...mounts('films'), backup: 'storage' },
    build: { ...mounts('objects'), backup: 'none' },
  }
  const service = { web: mounts('pages', true) }
  assert.equal(saved({ job, service }, ['lab/results', 'films', 'objects', 'pages', 'left']), {
    'data:@lab/results': 'live @results',
    'data:@films': 'storage',
    'data:@pages': 'live @pages',
    'data:@left': 'live @left, if it is small',
  })
})

test('named storage is left out only if all that write to it say so', () => {
  const none = (document: object) => ({ ...document, backup: 'none' })
  const service = {
    reader: none(mounts('a', true)),
    writer: none(mounts('b')),
    c: mounts('c', true),
  }
  const job = { a: mounts('a'), b: mounts('b'), c: none(mounts('c')) }
  assert.equal(Object.keys(saved({ service, job }, ['a', 'b', 'c'])), ['data:@a', 'data:@b'])
})

test('a name chooses a service first, and otherwise named storage or the job that has it', () => {
  const part = (name: string, users?: string[]) => ({ name, kind: 'data', content: { users } })
  const all = [
    part('data:db:0'),
    part('data:db:1'),
    part('data:@db', ['nightly']),
    part('data:@out'),
  ]
  const chosen = (given: string) => partsNamed(all, given).map(({ name }) => name)
  assert.equal(['db', 'data:db:1', '@db', 'nightly', 'out', 'other'].map(chosen), [
    ['data:db:0', 'data:db:1'],
    ['data:db:1'],
    ['data:@db'],
    ['data:@db'],
    ['data:@out'],
    [],
  ])
})

const live = { service: 'db', source: 'storage', live: { volumes: ['data'] } }
const places = (state: string) => [{ id: 'v', state, index: 0, hostname: 'h', agent_id: 'S' }]

test('a live copy replaces lost data only if it is named, and other data only by force', () => {
  const facts = { document: own, count: 1, index: 0, running: [], quorum: 'unknown' }
  const decide = (state: string, flags: object) => [
    plan({ service: 'db', saved: live }, { ...facts, places: places(state) }, flags, 0).to,
    planStorage(live, places(state), flags).to,
  ]
  assert.equal(decide('lost', {}), ['await choice', 'await choice'])
  assert.equal(decide('lost', { areNamed: true }), ['restore', 'restore'])
  assert.equal(decide('present', { areNamed: true }), ['leave out', 'leave out'])
  assert.equal(decide('unreachable', { areNamed: true, force: true }), ['refuse', 'refuse'])
  assert.equal(decide('present', { areNamed: true, force: true }), ['restore', 'restore'])
})

test('a state waits for the files of its service, or they would start empty', () => {
  const unchosen = new Unchosen(() => {})
  unchosen.add('data:db:0', live, places('lost'))
  const state = (service: string) => ({ service, source: 'state' })
  assert.ok(unchosen.holdsBack('data:db', state('db'), ['v']))
  assert.not.ok(unchosen.holdsBack('data:shop', state('shop'), ['other']))
  assert.equal([...unchosen.names], ['db'])
})

test('a backup is of another cluster unless their schedulers share an id', () => {
  const variables = [{ name: 'framework', value: pack({ id: 'B', former: ['A'] }) }]
  const older = { cluster: 'meseta', parts: [{ kind: 'scheduler', content: { variables } }] }
  const onlyData = {
    cluster: 'meseta',
    parts: [{ kind: 'data', content: { framework_ids: ['A'] } }],
  }
  for (const backup of [older, onlyData]) {
    assert.not.ok(isOfOtherCluster(backup, 'meseta', ['C', 'A']))
    assert.ok(isOfOtherCluster(backup, 'meseta', ['C']))
  }
  assert.ok(isOfOtherCluster({ cluster: 'staging', parts: [] }, 'meseta', ['A']))
})

test.run()
