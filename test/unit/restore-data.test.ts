/** What `backup restore-data` decides without a cluster. */
import type { Status } from '../../protocol/log/index.ts'
import { copyOf } from '../../src/backup/data/copy-service.ts'
import { isQuorumLost } from '../../src/backup/data/restore/quorum.ts'
import { matchVolumes } from '../../src/backup/data/storage.ts'
import { service } from '../../src/workloads/service-spec.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('restoring the data of a service')

function documentOf(fields: object) {
  const read = service.read({ command: 'db', ...fields })
  if (!read.ok) throw new Error(read.error.map(({ problem }) => problem).join('; '))
  return read.value
}

test('a volume that only one side has is left alone, and named', () => {
  const { folders, notes } = matchVolumes(['data', 'cache'], ['data', 'uploads'])
  assert.equal([...folders], [['data', 'data']])
  assert.match(notes.join('\n'), /no volume cache now.*\nthe backup has no volume uploads/)
})

test('a single volume fits any single one, but several fit no others', () => {
  assert.equal([...matchVolumes(['data'], ['@db']).folders], [['data', '@db']])
  assert.throws(() => matchVolumes(['a', 'b'], ['c']), /has none of them/)
})

test('a copy of a service shares no storage, port, route or project with it', () => {
  const shared = { name: 'media' }
  const live = documentOf({
    ports: { http: 8080, sql: { host: 5432, service: 5432 } },
    storage: { data: 10, media: shared },
    sidecar: { scan: { command: 'scan', storage: { input: shared } } },
    route: { listen: 80 },
    aliases: ['postgres'],
    place: { same_host: 'shop' },
    labels: { 'com.docker.compose.project': 'shop', tier: 'db' },
  })
  const own = { name: 'copy.media', size: 50 }
  const wanted = documentOf({
    ports: { http: 0, sql: { service: 5432 } },
    storage: { data: 10, media: own },
    sidecar: { scan: { command: 'scan', storage: { input: own } } },
    labels: { tier: 'db' },
  })
  const copy = copyOf(
    live,
    (name) => `copy.${name}`,
    () => 50,
  )
  assert.equal(documentOf(copy), wanted)
})

test('only a dump into storage can ask for that storage to be empty', () => {
  const dump = { dump: 'dump', restore: 'load', empty: true }
  assert.is(documentOf({ storage: 10, backup: dump }).backup?.empty, true)
  assert.throws(() => documentOf({ backup: dump }), /has no storage/)
  const files = { data: 'storage', empty: true }
  assert.throws(() => documentOf({ storage: 10, backup: files }), /only for a dump/)
})

test('a state has lost its quorum only if most members answer without their data', () => {
  const ensemble = { version: 2, replicas: ['0', '1', '2'], quorum: 2 }
  const none = { version: -1, replicas: [], quorum: 1 }
  const isLost = (...statuses: Status[]) =>
    isQuorumLost(
      new Map(
        statuses.map((status, at) => [
          `${at}`,
          { status, ensemble: ['EMPTY', 'JOINING'].includes(status) ? none : ensemble },
        ]),
      ),
    )
  assert.ok(isLost('EMPTY', 'RETURNING', 'EMPTY'))
  assert.ok(isLost('VOTING', 'JOINING', 'CORRUPT'))
  assert.not.ok(isLost('RETURNING', 'EMPTY', 'RETURNING'))
  assert.not.ok(isLost('RETURNING', 'EMPTY'))
  assert.not.ok(isLost('EMPTY', 'JOINING', 'JOINING'))
})

test.run()
