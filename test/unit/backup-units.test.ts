/** Which data a backup has, and which parts a user's names choose. */
import { pack } from '../../protocol/encoding/codec.ts'
import { isOfOtherCluster } from '../../src/backup/data/origin.ts'
import { plan, planStorage } from '../../src/backup/data/restore/plan.ts'
import { Unchosen } from '../../src/backup/data/restore/unchosen.ts'
import { partsNamed } from '../../src/backup/data/selection.ts'
import { matchVolumes } from '../../src/backup/data/storage.ts'
import { nameOf, unitsOf } from '../../src/backup/data/units.ts'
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
function saved(
  documents: object,
  storage: string[] = [],
  retained: object[] = [],
): Record<string, string> {
  const read = work.read(documents)
  assert.ok(read.ok, JSON.stringify(read))
  const services = new Map(Object.entries(read.value.service))
  const units = unitsOf({
    services,
    jobs: new Map(Object.entries(read.value.job)),
    storage: storage.map((name) => ({ name, size: 10 })),
    retained,
    indexes: new Map(
      Array.from(services, ([name, { count }]) => [name, [...Array(count || 1).keys()]]),
    ),
  })
  return Object.fromEntries(
    units.map((unit) => [
      nameOf(unit),
      unit.live ? `live ${unit.live.volumes.join(' ')}${limits[unit.ifTooLarge!]}` : unit.source,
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

test('it has the volumes of instances that were scaled away, and dropped volumes', () => {
  const service = {
    web: own,
    db: { ...own, backup: dump },
    cache: { ...own, backup: 'none' },
    stateless: { command: 'true' },
  }
  const retained = Object.keys(service).flatMap((service) => [
    { service, index: 0, volumes: { old: 10 } },
    { service, index: 1, volumes: { data: 10, old: 10 } },
  ])
  assert.equal(saved({ service }, [], retained), {
    'data:web:0': 'live data old',
    'data:web:1': 'live data old',
    'data:db:0': 'dump',
    'data:db:0:left': 'live old, of any size',
    'data:db:1': 'live data old, of any size',
    'data:stateless:0': 'live old',
    'data:stateless:1': 'live data old',
  })
})

test('the replicas of a suspended state are copied as files', () => {
  const retained = [{ service: 'shop', index: 0, volumes: { data: 10 } }]
  const parts = saved({ service: { shop: { ...withState, count: 0 } } }, [], retained)
  assert.is(parts['data:shop:0'], 'live data')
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

test('a dropped volume goes only into a volume of its name', () => {
  const part = { service: 'db', saved: { ...live, idle: true, left: ['data'] } }
  const facts = { count: 1, index: 0, running: [], places: places('lost') }
  const decide = (storage: object) => plan(part, { ...facts, document: { storage } }, {}, 0).to
  assert.equal([decide({ files: 10 }), decide({ data: 10 })], ['leave out', 'restore'])
  const { folders, notes } = matchVolumes(['old', 'data'], ['files'], undefined, ['old'])
  assert.equal([...folders], [['data', 'files']])
  assert.match(notes[1], 'has no volume old now')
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
