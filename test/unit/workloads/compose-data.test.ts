import { join } from 'node:path'
import { orphansOf } from '../../../src/workloads/import/compose/application/orphans.ts'
import { deletablePaths, namesIn } from '../../../src/workloads/import/compose/index.ts'
import { clusterWith, convert, load } from '../../support/compose.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('the hosts and the data of Compose projects')

const here = { localHosts: ['agent-1', 'agent-2'], hasOtherHosts: false }

/** Converts again in the same folder, for a cluster that runs the first conversion. */
const again = (first, yaml: string, files = {}, { facts = {}, ...options } = {}) =>
  convert(yaml, files, {
    directory: first.directory,
    cluster: clusterWith(first.work, facts),
    ...options,
  })

const filled = (source: string) => ({ source, into_storage: true })
const discarding = '\nx-meseta: { folder_writes: discard }'

/** `/data: media/2024 ro`, without the digests of names. */
const storageOf = ({ storage = {} }) =>
  Object.entries(storage).map(([path, each]) => {
    if (typeof each === 'number') return `${path}: own`
    const source = [each.name.replace(/-[0-9a-f]{6}$/, ''), each.subpath].filter(Boolean).join('/')
    return `${path}: ${source}${each.read_only ? ' ro' : ''}${each.size ? '' : ' external'}`
  })

test("a volume with the name of another project's gets a warning, until it exists", async () => {
  const yaml =
    'services: { db: { image: app, volumes: ["a:/a", "b:/b"] } }\nvolumes: { a: { name: common }, b: }'
  const facts = { visibleStorage: ['blog/common', 'blog/b'] }
  const first = await convert(yaml, {}, { cluster: clusterWith([], facts) })
  assert.is(first.warnings.length, 1)
  assert.match(first.warnings[0], 'volumes.a does not share the data of blog/common')
  assert.equal((await again(first, yaml, {}, { facts })).warnings, [])
})

test('a project stays on one host, unless its file asks for several', async () => {
  const hostOf = async (keys: string, top = '') =>
    (await convert(`${top}\nservices: { db: { image: app }, web: { image: app, ${keys} } }`)).db
      .place?.same_host
  for (const keys of ['', 'scale: 1', 'deploy: { replicas: 0 }', 'x-meseta: { class: spare }'])
    assert.is(await hostOf(keys), 'myshop', keys)
  for (const keys of [
    'scale: 2',
    'deploy: { mode: global }',
    'deploy: { placement: { constraints: [node.hostname == a] } }',
    'x-meseta: { place: { on: { rack: a } } }',
  ])
    assert.is(await hostOf(keys), undefined, keys)
  assert.is(await hostOf('', 'x-meseta: { hosts: several }'), undefined)
  assert.is(await hostOf('scale: 2', 'x-meseta: { hosts: one }'), 'myshop')
})

test('services share volumes by their names, by subpaths and by volumes_from', async () => {
  const yaml = `services:
  web: { image: app, container_name: front, volumes: ["media:/media", /cache, "old:/old", "own:/own"] }
  worker:
    image: app
    volumes: [{ type: volume, source: media, target: /in, read_only: true, volume: { subpath: a/b } }]
  backup: { image: app, volumes_from: ["container:front:ro"] }
volumes: { media: , old: { external: true }, own: { name: pictures } }`
  const { web, worker, backup, errors, warnings, project } = await convert(yaml)
  assert.equal([errors, warnings], [[], []])
  const all = ['/media: media', '/cache: anonymous-web-cache', '/old: old', '/own: pictures']
  assert.equal(storageOf(web), all.with(2, '/old: old external'))
  assert.equal(storageOf(worker), ['/in: media/a/b ro'])
  assert.equal(storageOf(backup), all.map((each) => `${each} ro`).with(2, '/old: old ro external'))
  assert.equal([web.update.surge, backup.update.surge], [0, undefined], 'never two writers')
  const removed = Object.values(web.storage).map(({ name }) => namesIn(project).hasStorage(name))
  assert.equal(removed, [true, true, false, true])
})

test('a subpath must stay inside its volume', async () => {
  for (const subpath of ['../x', 'a/../..', '/a']) {
    const mount = `{ type: volume, source: v, target: /v, volume: { subpath: ${subpath} } }`
    const { errors } = await convert(`services: { a: { image: app, volumes: [${mount}] } }
volumes: { v: }`)
    assert.match(errors.join(), /subpath outside the volume/, subpath)
  }
})

test('over several hosts, a volume keeps its name, unless each host needs its own', async () => {
  const { db, web, node } = await convert(`services:
  db: { image: app, volumes: ["rows:/rows"] }
  web: { image: app, scale: 2, volumes: ["media:/media", /cache] }
  node: { image: app, deploy: { mode: global }, volumes: ["state:/state"] }
volumes: { rows: , media: , state: }`)
  assert.equal([db, web, node].map(storageOf), [
    ['/rows: rows'],
    ['/cache: own', '/media: media'],
    ['/state: own'],
  ])
})

const image = {
  Volumes: { '/data/': {}, '/run': {}, '/logs': {} },
  Healthcheck: { Test: ['CMD-SHELL', 'check'], Interval: 10e9, Timeout: 2e9, StartPeriod: 60e9 },
}
const database = (keys = '') =>
  `services: { db: { image: app, tmpfs: /run, volumes: ["logs:/logs"], ${keys} } }\nvolumes: { logs: }`

test("an image's volumes and health check count, unless the file says otherwise", async () => {
  const dbWith = async (keys: string) =>
    (await convert(database(keys), {}, { configs: { app: image } })).db
  assert.equal(storageOf(await dbWith('')), ['/data: anonymous-db-data', '/logs: logs'])
  const expected = {
    command: 'check',
    interval: 10,
    timeout: 2,
    grace: 60,
    start_interval: 5,
    failures: 0,
  }
  assert.equal((await dbWith('')).health, expected)
  assert.equal((await dbWith('healthcheck: { timeout: 7s, retries: 3 }')).health, {
    ...expected,
    timeout: 7,
  })
  assert.equal((await dbWith('healthcheck: { test: other }')).health, {
    ...expected,
    command: 'other',
  })
  assert.is((await dbWith('healthcheck: { disable: true }')).health, undefined)
})

test('whether an image can be read this time replaces no instance', async () => {
  const read = { configs: { app: image } }
  const unread = { configs: { app: null } }
  const known = await convert(database(), {}, read)
  const later = await again(known, database(), {}, unread)
  assert.equal([later.db, later.warnings], [known.db, []])

  const unknown = await convert(database(), {}, unread)
  assert.match(unknown.warnings.join(), /cannot be read here: app \(no route to host\)/)
  assert.equal((await again(unknown, database(), {}, read)).work[0].asBefore, unknown.db)
})

const paperless = `services:
  web: { image: app, volumes: ["./consume:/consume", "./app.conf:/app.conf:ro"] }
  db: { image: app }`

test('folders and files are the live ones where an agent is on this machine', async () => {
  const first = await convert(paperless, { 'app.conf': 'a' }, { cluster: clusterWith([], here) })
  const [consume, conf] = ['consume', 'app.conf'].map((name) => join(first.directory, name))
  assert.equal(first.web.volumes, [`${consume}:/consume`, `${conf}:/app.conf:ro`])
  assert.equal([first.livePaths, first.warnings], [[consume, conf], []])
  assert.equal(first.db.place, { on: { host: 'agent-1|agent-2' }, same_host: 'myshop' })

  const filled = await again(first, paperless, { 'consume/scan.pdf': 'x' }, { facts: here })
  assert.equal(filled.web, first.web)
  const edited = await again(first, paperless, { 'app.conf': 'b' }, { facts: here })
  assert.not.equal(edited.web.labels, first.web.labels, 'a changed file replaces the instance')
})

test('it says what keeps a project on this machine, if the cluster has others', async () => {
  const notesWith = async (facts: object) =>
    (await convert(paperless, { 'app.conf': 'a' }, { cluster: clusterWith([], facts) })).notes
  assert.match(
    (await notesWith({ localHosts: ['h1'] })).join(),
    /stays on this machine, because it mounts .*consume, .*app.conf\. .*folders: copy/,
  )
  assert.equal([await notesWith(here), await notesWith({})], [[], []])
})

test('a missing path of this machine is created, unless it is a file of the system', async () => {
  const yaml =
    'services: { web: { image: app, volumes: ["/no/such:/a:ro", "/etc/no-such:/b:ro"] } }'
  const { livePaths, warnings } = await convert(yaml, {}, { cluster: clusterWith([], here) })
  assert.equal(livePaths, ['/no/such'])
  assert.match(warnings.join(), 'is not mounted: /etc/no-such does not exist here')
})

test('beside other hosts, a file of the system is left out only if the service stays here', async () => {
  const cluster = clusterWith([], { localHosts: ['here'], hosts: ['here'], hasOtherHosts: true })
  const mounting = (more: string) =>
    convert(
      `services: { web: { image: app, volumes: [${more}"/etc/no-such:/b:ro"] } }`,
      { 'data/rows': '1' },
      { cluster },
    )
  const pinned = await mounting('"./data:/data", ')
  assert.equal(pinned.web.volumes, [`${join(pinned.directory, 'data')}:/data`])
  assert.match(pinned.warnings.join(), 'is not mounted: /etc/no-such')
  assert.equal((await mounting('')).web.volumes, ['/etc/no-such:/b:ro'])
})

test('a missing file is an empty folder, as in Docker, unless the service has run with it', async () => {
  const yaml = 'services: { web: { image: app, volumes: ["./ca.pem:/ca.pem:ro"] } }'
  const live = await convert(yaml, {}, { cluster: clusterWith([], here) })
  assert.equal([live.errors, live.livePaths], [[], [join(live.directory, 'ca.pem')]])
  assert.match(live.warnings.join(), 'becomes an empty folder, as in Docker')
  const elsewhere = await convert(yaml)
  assert.equal([elsewhere.errors, elsewhere.web.files], [[], undefined])
  const copied = await convert(yaml, { 'ca.pem': 'a' })
  const lost = await convert(yaml, {}, { cluster: clusterWith(copied.work) })
  assert.match(lost.errors.join(), 'ca.pem, which no longer exists')
})

test('it warns once that a service can change the files of a folder', async () => {
  const yaml = 'services: { web: { image: app, volumes: ["./conf:/conf"] } }'
  const withFiles = (text: string) =>
    convert(text, { 'conf/a': '' }, { cluster: clusterWith([], here) })
  const first = await withFiles(yaml)
  assert.match(first.warnings.join(), /can change your files.*folders: copy/)
  assert.equal((await again(first, yaml, {}, { facts: here })).warnings, [])
  for (const other of [yaml.replace(':/conf', '$&:ro'), `x-meseta: { folders: live }\n${yaml}`])
    assert.equal((await withFiles(other)).warnings, [], other)
})

test('it warns once that replicas share a volume, and says how each gets its own', async () => {
  const yaml =
    'services: { db: { image: app, scale: 2, volumes: ["rows:/v"] } }\nvolumes: { rows: }'
  const first = await convert(yaml)
  assert.match(first.warnings.join(), /is shared by all replicas.* anonymous volume \/v$/)
  assert.equal((await again(first, yaml)).warnings, [])
  const own = await convert(yaml.replace('rows:/v', '/v'))
  assert.equal([storageOf(own.db), own.warnings], [['/v: own'], []])
})

test('live folders stay when the file is applied from another machine', async () => {
  const first = await convert(paperless, { 'app.conf': 'a' }, { cluster: clusterWith([], here) })
  const elsewhere = await convert(
    paperless,
    { 'app.conf': 'b' },
    { cluster: clusterWith(first.work) },
  )
  assert.equal([elsewhere.web, elsewhere.db, elsewhere.livePaths], [first.web, first.db, []])
  assert.match(elsewhere.warnings[0], "on the project's host, not on this machine")
})

test('on several hosts, a folder with the data of a single instance is live, as before a removal', async () => {
  const yaml = `services:
  db: { image: app, volumes: ["./data:/data"] }
  web: { image: app, scale: 2, volumes: ["./html:/html"] }`
  const files = { 'data/dump': 'a', 'html/index': 'a' }
  const facts = { localHosts: ['h1'] }
  const cluster = clusterWith([], facts)
  const first = await convert(yaml, files, { cluster })
  assert.equal(first.db.volumes, [`${first.directory}/data:/data`])
  assert.equal(
    [first.db.place, first.web.files],
    [{ on: { host: 'h1' } }, { '/html': filled('./html') }],
  )
  const second = await again(first, yaml, {}, { facts })
  assert.equal([second.db.volumes, second.web.files], [first.db.volumes, first.web.files])

  const placed = yaml.replace(
    'app,',
    'app, deploy: { placement: { constraints: [node.hostname==h2] } },',
  )
  assert.equal((await convert(placed, files, { cluster })).db.files, { '/data': filled('./data') })
  const copied = await convert(yaml, files)
  assert.equal((await again(copied, yaml, {}, { facts })).db.files, copied.db.files)
})

test('a service that becomes a sidecar is removed, unlike one that leaves the file', async () => {
  const first = await convert(
    'services: { vpn: { image: a }, db: { image: a }, old: { image: a } }',
  )
  const yaml = 'services: { vpn: { image: a }, db: { image: a, network_mode: "service:vpn" } }'
  const { project, work } = await again(first, yaml)
  const isWanted = (_: string, name: string) => work.some((each) => each.name === name)
  const removed = orphansOf(
    project,
    'shop',
    clusterWith(first.work),
    { isWanted, removes: false },
    { note() {} },
  )
  assert.equal(
    removed.map(({ name }) => name),
    ['shop/db'],
  )
})

test('it warns of a dependency without replicas', async () => {
  const yaml = 'services: { db: { image: a, scale: 0 }, web: { image: a, depends_on: [db] } }'
  assert.match((await convert(yaml)).warnings.join(), 'has no replicas: web waits')
})

test('it says that a missing folder still shows the storage inside it', async () => {
  const { warnings } = await convert(`services:
  db: { image: a, volumes: ["./data/db:/db"] }
  backup: { image: a, volumes: ["./data:/src:ro"] }`)
  assert.match(warnings.join(), 'backup.volumes.0 shows only the storage inside it')
})

test('a project that runs elsewhere, or says so, gets no live folders', async () => {
  const remote = clusterWith([], { localHosts: ['h1'], hosts: ['h2'] })
  const copy = `x-meseta: { folders: copy }\n${paperless}`
  for (const [yaml, cluster] of [
    [paperless, remote],
    [copy, clusterWith([], here)],
  ]) {
    const { web } = await convert(yaml, { 'app.conf': 'a' }, { cluster })
    assert.equal([web.volumes, web.files], [undefined, { '/app.conf': './app.conf' }])
  }
})

test('"folders: copy" wins in a running project, unless a copy could hide data', async () => {
  const copying = async (yaml: string, facts: object = here) => {
    const first = await convert(
      yaml,
      { 'app.conf': 'a', 'consume/in/a': '' },
      { cluster: clusterWith([], here) },
    )
    return again(first, `x-meseta: { folders: copy }\n${yaml}`, {}, { facts })
  }
  const reading = paperless.replace(':/consume', ':/consume:ro')
  const free = await copying(reading)
  assert.equal(free.web.files, { '/consume': './consume', '/app.conf': './app.conf' })
  assert.equal(
    [free.web.volumes, free.db.place, free.warnings],
    [undefined, { same_host: 'myshop' }, []],
  )

  const writingInside = reading.replace('db: { image: app', '$&, volumes: ["./consume/in:/in"]')
  for (const yaml of [paperless, writingInside]) {
    const { web, warnings } = await copying(yaml)
    assert.equal(web.files, { '/app.conf': './app.conf' })
    assert.match(warnings[0], /web.volumes.0 stays live .* (web|db) writes to .*consume.*: add :ro/)
  }
  const elsewhere = await copying(reading, {})
  assert.is(elsewhere.web.files, undefined)
  assert.match(elsewhere.warnings.join(), "apply the file on the project's host")
})

test('each step that the note names frees a running project, and is then not named again', async () => {
  const facts = { localHosts: ['h1'] }
  const yaml = paperless.replace('db: { image: app', '$&, tmpfs: /run, volumes: [/cache]')
  const files = { 'app.conf': 'a', 'consume/a': '' }
  const first = await convert(yaml, files, { cluster: clusterWith([], facts) })
  assert.match(first.notes[0], /move, write .*folders: copy.*; mount [^,]*consume with :ro/)

  const copy = `x-meseta: { folders: copy }\n${yaml}`
  const second = await again(first, copy, {}, { facts })
  assert.equal(second.web.files, { '/app.conf': './app.conf' })
  assert.match(second.notes[0], /mounts [^,]*consume\. To let it move, mount [^,]*consume with :ro/)

  for (const mount of ['./consume:/consume:ro', 'inbox:/consume']) {
    const changed = `${copy.replace('./consume:/consume', mount)}\nvolumes: { inbox: }`
    const { web, db, notes, warnings } = await again(second, changed, {}, { facts })
    assert.equal([web.volumes, db.place.on, notes, warnings], [undefined, undefined, [], []])
  }
})

const notes =
  'services:\n  db: { image: app, volumes: ["./data:/data", "./app.conf:/etc/app.conf"] }'
const firstFiles = { 'data/rows': 'sunday', 'app.conf': 'a' }

test('elsewhere, no write is lost: a folder fills storage, and a file is read-only', async () => {
  for (const top of ['', '\nx-meseta: { folders: copy }']) {
    const first = await convert(notes + top, firstFiles)
    assert.equal([first.errors, storageOf(first.db)], [[], ['/data: copy-data']])
    assert.equal(first.db.files, {
      '/data': filled('./data'),
      '/etc/app.conf': { source: './app.conf', read_only: true },
    })
    assert.is(first.db.update.surge, 0)
    for (const facts of [{}, here]) {
      const second = await again(first, notes + top, {}, { facts })
      assert.equal([second.errors, second.db], [[], first.db])
    }
    const { db } = await again(first, notes + discarding)
    assert.equal([db.storage, db.files['/data']], [first.db.storage, filled('./data')])
  }
})

test('elsewhere, a single file of data is refused', async () => {
  for (const [name, content] of [
    ['app.sqlite', 'rows'],
    ['acme.json', ''],
  ]) {
    const yaml = `services: { db: { image: app, volumes: ["./${name}:/${name}"] } }`
    assert.match((await convert(yaml, { [name!]: content })).errors.join(), /is a file for data/)
  }
})

test('a running service that can write to its copies changes only when the file says how', async () => {
  const first = await convert(notes + discarding, firstFiles)
  assert.equal(first.db.files, { '/data': './data', '/etc/app.conf': './app.conf' })
  const { errors } = await again(first, notes)
  assert.is(errors.length, 2)
  assert.match(
    errors[0],
    /is a copy in the running db.*folder_writes: keep.*folder_writes: discard/,
  )
  for (const same of [notes + discarding, notes.replaceAll(/(:\/[\w/.]+)"/g, '$1:ro"')])
    assert.equal((await again(first, same)).db, first.db)
  const kept = await again(first, `${notes}\nx-meseta: { folder_writes: keep }`)
  assert.equal([kept.errors, storageOf(kept.db)], [[], ['/data: copy-data']])
  assert.equal((await again(kept, notes)).errors, [])
})

test('a folder that became storage stays storage, whatever it holds later', async () => {
  const first = await convert(paperless, { 'app.conf': 'a' })
  assert.equal(storageOf(first.web), ['/consume: folder-consume'])
  assert.match(
    first.warnings[0],
    /becomes the storage folder-consume-.* does not appear in consume on this machine/,
  )
  for (const facts of [{}, here]) {
    const later = await again(first, paperless, { 'consume/scan.pdf': 'x' }, { facts })
    assert.equal(later.web, first.web)
    assert.match(later.warnings[0], 'the files in consume do not arrive there')
  }
})

test('elsewhere, services share the same and nested folders', async () => {
  const { a, b, errors } = await convert(
    `services:
  a: { image: app, volumes: ["./data:/data", "./dags:/dags", "./site:/site:ro"] }
  b: { image: app, volumes: ["./data/in:/in:ro", "./dags:/d", "./site/uploads:/up"] }`,
    { 'dags/one.py': '', 'site/index.html': '' },
  )
  assert.equal(errors, [])
  assert.equal(storageOf(a), [
    '/data: folder-data',
    '/dags: copy-dags',
    '/site/uploads: folder-site-uploads ro',
  ])
  assert.equal(storageOf(b), [
    '/in: folder-data/in ro',
    '/d: copy-dags',
    '/up: folder-site-uploads',
  ])
  assert.equal(a.files, {
    '/dags': filled('./dags'),
    '/site/index.html': './site/index.html',
  })
  assert.equal(b.files, { '/d': filled('./dags') })
})

const earlier = `services:
  db:
    image: app
    expose: [5432]
    read_only: true
    volumes: ["rows:/rows", "./conf:/conf"]
    depends_on: { owner: { condition: service_completed_successfully } }
  owner: { image: app, volumes: ["rows:/rows"] }
  seed: { image: app, restart: "no" }
volumes: { rows: }`

/** Its documents in format 3. */
const task = {
  image: 'docker://app',
  workdir: 'image',
  image_user: true,
  stop_signal: 'image',
  port_variables: false,
  cpus: 0.1,
  mem: 128,
  limits: { cpus: 'none', mem: 'none' },
}
const instance = { ...task, net: 'bridge', kill_grace: 10, count: 1 }
const placed = [
  {
    kind: 'service',
    name: 'db',
    document: {
      ...instance,
      files: { '/conf': './conf' },
      ports: { tcp5432: { to: 5432 } },
      storage: { '/rows': 1024 },
      update: { healthy_after: 5 },
      init: { owner: task },
    },
  },
  { kind: 'job', name: 'seed', document: { ...instance, retries: 0, overlap: 'replace' } },
]

test('a project that 0.3.0 has placed keeps its documents, its storage and its hosts', async () => {
  const options = { cluster: clusterWith(placed, here), configs: { app: image } }
  const { work, db, errors } = await convert(earlier + discarding, { 'conf/a': '' }, options)
  assert.equal(errors, [])
  assert.equal(
    work.map(({ kind, name, asBefore }) => ({ kind, name, document: asBefore })),
    placed,
  )
  assert.equal([db.storage['/rows'], db.place, db.read_only], [1024, undefined, true])
  assert.equal([Object.keys(db.init), db.files], [['owner'], { '/conf': './conf' }])
})

test("a service of 0.3.0 with data keeps its host's name, unless the file gives it another", async () => {
  const files = { 'conf/a': '' }
  const changed = await convert(earlier, files, { cluster: clusterWith(placed) })
  for (const { db } of [changed, await again(changed, earlier, files)])
    assert.equal([db.all_ports, db.hostname], [undefined, undefined])
  const named = await again(changed, earlier.replace('read_only: true', 'hostname: mq'), files)
  assert.is(named.db.hostname, 'mq')
  assert.match(named.warnings.join(), "db.hostname takes the place of its host's name")
})

test("another service cannot mount an instance's own data, and gets no empty volume in its place", async () => {
  const yaml = earlier.replace('restart: "no"', 'volumes: ["rows:/r"]')
  const { errors } = await convert(yaml, { 'conf/a': '' }, { cluster: clusterWith(placed) })
  assert.match(errors.join(), /seed.volumes.0 shares rows with db at \/rows.* wipe only that one/)
})

test('data that a removed service has left is found again', async () => {
  const hasOwnData = (name: string, path: string) => `${name}${path}` === 'db/rows'
  const cluster = clusterWith([], { hasOwnData, hosts: ['h1', 'h2'] })
  const { db, warnings } = await convert(earlier, { 'conf/a': '' }, { cluster })
  assert.match(warnings.join(), /db continues with existing data.* set hostname/)
  assert.equal([db.storage, db.place], [{ '/rows': 1024, '/conf': 1024 }, undefined])
})

test('two volumes do not become one because the name of one is the key of the other', async () => {
  const { errors } = await convert(`services:
  a: { image: app, volumes: ["data:/a", "old:/b"] }
volumes: { data: , old: { external: true, name: data } }`)
  assert.match(errors.join(), /volumes.old would be the same storage as the volume data/)
})

const global = `services: { db: { image: app, deploy: { mode: global }, volumes: ["live:/v"] } }
volumes: { live: }`

test('own storage that cannot follow the name of its volume gets a warning', async () => {
  const first = await convert(global)
  const warningsAfter = async (from: string, to: string) =>
    (await again(first, global.replaceAll(from, to))).warnings.join()
  assert.not.match(await warningsAfter('app', 'app:2'), 'data')
  assert.match(await warningsAfter('live', 'scratch'), 'still has the data of the volume live')
  for (const [from, to] of [
    ['db', 'pg'],
    ['/v', '/w'],
  ])
    assert.match(
      await warningsAfter(from, to),
      'not get the data of live, which db has for itself at /v',
    )
})

test('another volume in the place of own storage does not get its data', async () => {
  const single = global.replace('mode: global', '')
  const { db } = await again(await convert(global), single.replaceAll('live', 'scratch'))
  assert.equal([storageOf(db), db.labels['compose.volume./v']], [['/v: scratch'], 'live'])
})

test('own storage without the name of its volume says so, and keeps running', async () => {
  const first = await convert(global)
  delete first.db.labels['compose.volume./v']
  const { work, warnings } = await again(first, global)
  assert.equal(work[0].asBefore.labels, first.db.labels)
  assert.match(warnings.join(), "whatever the volume's name")
  const hidden = await again(first, global, {}, { facts: { storage: new Set(['live']) } })
  assert.match(hidden.warnings.join(), 'gets the storage live, not the data that db has')
})

test('the data of a removed service keeps the name of its volume', async () => {
  const removed = new Map([['db', (await convert(global)).db]])
  const cluster = clusterWith([], { removed, hasOwnData: () => true })
  const { db, warnings } = await convert(global.replaceAll('live', 'scratch'), {}, { cluster })
  assert.match(warnings.join(), 'still has the data of the volume live')
  assert.is(db.labels['compose.volume./v'], 'live')
})

test('the volume of a mount that is replaced need not be declared', async () => {
  const { db, errors } = await convert(
    'services: { db: { extends: { file: base.yaml, service: db }, volumes: ["b:/v"] } }\nvolumes: { b: }',
    { 'base.yaml': 'services: { db: { image: app, volumes: ["a:/v"] } }' },
  )
  assert.equal([errors, storageOf(db)], [[], ['/v: b']])
})

test('own storage without a name may be deleted only where the file mounts a volume of its own', () => {
  const pathsOf = (yaml: string, named: string[] = []) => {
    const project = load({ 'compose.yaml': yaml })
    return deletablePaths(project, 'db', {}, { mayDelete: namesIn(project).hasStorage, named })
  }
  assert.equal(pathsOf(global), ['/v'])
  assert.equal(pathsOf(global, ['live']), [])
  assert.equal(pathsOf(global.replace('live: }', 'live: { external: true } }')), [])
  assert.equal(pathsOf(global.replace('"live:/v"', '')), [])
})

test.run()
