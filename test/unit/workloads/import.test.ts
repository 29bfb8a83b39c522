import { importDocuments } from '../../../src/workloads/import/index.ts'
import { work } from '../../../src/workloads/spec.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('import from Marathon and Chronos')

/** The documents as the scheduler reads them; faults fail the test. */
function imported(content: unknown) {
  const all = importDocuments(content)
  const given: Record<string, Record<string, unknown>> = { service: {}, job: {} }
  for (const { kind, name, document } of all)
    Object.assign(given[kind] as object, { [name]: document })
  const read = work.read(given)
  if (!read.ok) throw new Error(JSON.stringify(read.error))
  return { ...read.value, notes: all.flatMap(({ notes }) => notes) }
}

test('an image is imported with its volumes and files', () => {
  const { service, notes } = imported({
    id: '/nginx',
    container: {
      docker: { image: 'nginx:1.27' },
      volumes: [
        { hostPath: '/srv/site', containerPath: '/usr/share/nginx/html', mode: 'RO' },
        { containerPath: 'data', persistent: { size: 100 } },
      ],
    },
    fetch: [{ uri: 'https://example.com/site.tgz' }],
  })
  const { command, image, volumes, fetch } = service.nginx ?? {}
  assert.equal([command, image], [undefined, 'docker://nginx:1.27'])
  assert.equal(volumes, ['/srv/site:/usr/share/nginx/html:ro'])
  assert.equal(fetch, ['https://example.com/site.tgz'])
  assert.equal(service.nginx?.storage, { data: 100 })
  assert.match(notes.join(), /^the volume data starts empty/)
})

test('an app keeps its command, resources, ports and placement; other fields are listed', () => {
  const { service, notes } = imported({
    apps: [
      {
        id: '/shop/web',
        cmd: './serve --port $PORT0',
        instances: 4,
        cpus: 0.5,
        mem: 256,
        env: { MODE: 'live', KEY: { secret: 'key' } },
        constraints: [
          ['hostname', 'UNIQUE'],
          ['rack', 'LIKE', 'r[12]'],
          ['zone', 'GROUP_BY', '3'],
        ],
        dependencies: ['/shop/db'],
        portDefinitions: [{ port: 10001, name: 'http' }, { port: 0 }],
        upgradeStrategy: { minimumHealthCapacity: 0.5, maximumOverCapacity: 0.25 },
        healthChecks: [{ protocol: 'HTTP', path: '/up', portIndex: 1, intervalSeconds: 5 }],
        labels: {},
      },
    ],
  })
  const web = service['shop-web']
  assert.equal(
    [web?.command, web?.count, web?.cpus, web?.mem],
    ['./serve --port $PORT0', 4, 0.5, 256],
  )
  assert.equal(web?.env, { MODE: 'live' })
  assert.equal(web?.secrets, { KEY: 'key' })
  assert.equal(web?.ports, { http: { host: 0, service: 10001 }, port1: 0 })
  assert.equal(web?.after, ['shop-db'])
  assert.equal(web?.place, {
    spread: 'zone',
    on: { rack: 'r[12]' },
    not_on: {},
    max_per: { host: 1 },
  })
  assert.equal([web?.update.surge, web?.update.min_available], ['25%', '50%'])
  const times = { interval: 5, timeout: 20, failures: 3, grace: 300 }
  assert.equal(web?.health, { http: '/up', port: 'port1', ...times })
  assert.equal(
    notes.map((note) => note.split(' ')[0]),
    ['env:'],
  )
})

test('apps are found in groups, and fixed ports stay fixed', () => {
  const { service } = imported({
    id: '/',
    groups: [{ id: '/a', apps: [{ id: '/a/b', cmd: 'x', ports: [8080], requirePorts: true }] }],
  })
  assert.equal(service['a-b']?.ports, { port0: 8080 })
})

test('paths are relative to their group, whose dependencies hold for all its apps', () => {
  const app = (id: string, dependencies: string[] | null = null) => ({ id, cmd: 'x', dependencies })
  const { service, notes } = imported({
    id: 'shop',
    apps: [app('live-web')],
    groups: [
      { id: 'data', apps: [app('db'), app('cache', ['db'])] },
      { id: 'live', dependencies: ['../data'], apps: [app('web')], pods: [{ id: 'pod' }] },
    ],
  })
  assert.equal(
    Object.fromEntries(Object.entries(service).map(([name, { after }]) => [name, after])),
    {
      'shop-live-web': [],
      'shop-data-db': [],
      'shop-data-cache': ['shop-data-db'],
      'shop-live-web-2': ['shop-data-db', 'shop-data-cache'],
    },
  )
  assert.match(notes.join(), /^the pod .shop.live.pod is not converted.*another app has the name/)
})

test('an exported app has null and empty lists for what is not set', () => {
  const container = { docker: { image: 'web', network: 'HOST', portMappings: [] }, volumes: null }
  const app = { id: '/web', env: null, healthChecks: null, upgradeStrategy: null, container }
  assert.equal(imported({ app }).service.web?.ports, { default: 0 })
  assert.equal(imported({ ...app, ports: [] }).service.web?.ports, {})
})

test("an image runs as in Docker, unless it is for Mesos' containerizer", () => {
  const of = (container: object) => {
    const { command, args, user, image_user, stop_signal, workdir } =
      imported({ id: '/a', args: ['-v'], container }).service.a ?? {}
    return [command, args, user, image_user, stop_signal, workdir]
  }
  const docker = { image: 'web' }
  assert.equal(of({ docker }), [undefined, ['-v'], undefined, true, 'image', 'image'])
  assert.equal(of({ type: 'MESOS', docker }).filter(Boolean), [['-v']])
  const parameters = Object.entries({ user: '33', 'stop-signal': 'QUIT', workdir: '/app' })
  const own = { ...docker, parameters: parameters.map(([key, value]) => ({ key, value })) }
  assert.equal(of({ docker: own }).slice(2), ['33', true, 'SIGQUIT', '/app'])
})

test('service ports and VIP labels become names, and volumes and secrets keep their paths', () => {
  const portMappings = [
    { name: 'sql', containerPort: 5432, servicePort: 10001, labels: { VIP_0: '/shop/pg:5433' } },
    { name: 'dns', containerPort: 53, protocol: 'udp,tcp' },
    { name: 'log', containerPort: 514, servicePort: 10002, protocol: 'udp' },
  ]
  const volumes = [
    { containerPath: '/var/lib/db', hostPath: 'data', mode: 'RW' },
    { containerPath: 'data', persistent: { size: 100 } },
    { containerPath: 'key', secret: 'secret0' },
  ]
  const { service } = imported({
    id: '/db',
    networks: [{ mode: 'container/bridge' }],
    container: { docker: { image: 'db' }, portMappings, volumes },
    secrets: { secret0: { source: '/shop/key' } },
  })
  const { ports, aliases, storage, secrets } = service.db ?? {}
  assert.equal(ports, {
    sql: { host: 0, to: 5432, service: 5433 },
    dns: { host: 0, to: 53 },
    log: { host: 0, to: 514, service: 10002, protocol: 'udp' },
    'dns-udp': { host: 0, to: 53, protocol: 'udp' },
  })
  assert.equal(aliases, ['shoppg', 'shoppg.marathon.l4lb.thisdcos.directory'])
  assert.equal([storage, secrets], [{ '/var/lib/db': 100 }, { './key': 'shop-key' }])
})

test('a job keeps its image and its files', () => {
  const { job, notes } = imported({
    name: 'tidy',
    schedule: 'R//PT1H',
    command: '',
    arguments: ['--all'],
    parents: null,
    uris: ['file:///srv/a.tgz'],
    container: {
      image: 'tidy',
      network: 'BRIDGE',
      volumes: [{ hostPath: '/a', containerPath: '/b' }],
    },
  })
  const { image, args, fetch, net, volumes } = job.tidy ?? {}
  assert.equal(
    [image, args, fetch, net, volumes, notes],
    ['docker://tidy', ['--all'], ['file:///srv/a.tgz'], 'bridge', ['/a:/b'], []],
  )
})

test('what Marathon-lb published becomes a route', () => {
  const { service, notes } = imported({
    id: '/web',
    container: { docker: { image: 'web:1', portMappings: [{ containerPort: 8080, hostPort: 0 }] } },
    labels: {
      HAPROXY_GROUP: 'external',
      HAPROXY_0_VHOST: 'shop.example.com,www.example.com',
      HAPROXY_0_PATH: '/shop',
      HAPROXY_0_MODE: 'http',
      team: 'a',
    },
  })
  const { hosts, path, port } = service.web?.route ?? {}
  assert.equal([hosts, path, port], [['shop.example.com', 'www.example.com'], '/shop', 'port0'])
  assert.match(notes[0] ?? '', /HAPROXY_0_MODE is left out/)
  assert.is(service.web?.labels?.team, 'a')
  assert.equal(service.web?.ports, { port0: { host: 0, to: 8080 } })
})

test('all constraints on one attribute hold', () => {
  const { service, job } = imported([
    {
      id: '/web',
      cmd: 'x',
      constraints: [
        ['hostname', 'UNLIKE', 'h1'],
        ['hostname', 'UNLIKE', '(?i)H2'],
        ['hostname', 'UNLIKE', 'h3'],
        ['rack', 'MAX_PER', '2'],
        ['rack', 'UNIQUE'],
      ],
    },
  ])
  assert.equal(service.web?.place.not_on, { host: 'h1|(?:(?i)H2)|h3' })
  assert.equal(service.web?.place.max_per, { rack: 1 })
  assert.equal(job, {})
  const constraints = [
    ['hostname', 'UNLIKE', 'h1'],
    ['hostname', 'UNLIKE', 'h2'],
    ['rack', 'EQUALS', 'r.1'],
  ]
  const chronos = imported({ name: 'dump', command: 'dump', schedule: 'R//P1D', constraints })
  const { on, not_on } = chronos.job.dump?.place ?? {}
  assert.equal([on, not_on], [{ rack: 'r\\.1' }, { host: 'h1|h2' }])
})

test('constraints that cannot be combined are noted', () => {
  const { notes } = imported({
    id: '/web',
    cmd: 'x',
    constraints: [
      ['rack', 'LIKE', 'r.*'],
      ['rack', 'LIKE', '.*1'],
      ['rack', 'GROUP_BY'],
      ['hostname', 'GROUP_BY'],
    ],
  })
  assert.match(notes[0] ?? '', /rack must match r\.\* and \.\*1/)
  assert.match(notes[1] ?? '', /over rack, and not also over host/)
})

test('an instance that Marathon never killed for its health check is never killed', () => {
  const healthChecks = [{ protocol: 'TCP', maxConsecutiveFailures: 0 }]
  const { service } = imported({ id: '/web', cmd: 'x', ports: [0], healthChecks })
  assert.is(service.web?.health?.failures, 0)
})

test('no field that is left out goes unmentioned, unless it has its default', () => {
  const usual = {
    id: '/web',
    cmd: 'x',
    backoffSeconds: 1,
    killSelection: 'YOUNGEST_FIRST',
    tasksRunning: 2,
    acceptedResourceRoles: ['*'],
    networks: [{ mode: 'host' }],
    executor: '',
    unreachableStrategy: { inactiveAfterSeconds: 0, expungeAfterSeconds: 0 },
    container: { docker: { image: 'web:1', privileged: false, parameters: [] }, volumes: [] },
    fetch: [{ uri: 'https://example.com/a', extract: true, executable: false, cache: false }],
  }
  assert.equal(imported(usual).notes, [])
  const parameters = [{ key: 'shm-size', value: '1g' }]
  const { notes } = imported({
    ...usual,
    container: { docker: { image: 'web:1', privileged: true, parameters } },
    fetch: [{ uri: 'https://example.com/a', extract: false, executable: true, destPath: 'b' }],
    portDefinitions: [{ port: 0 }, { port: 0, labels: { scrape: 'yes' } }],
    healthChecks: [{ protocol: 'HTTP', port: 8080 }],
    unreachableStrategy: { inactiveAfterSeconds: 300, expungeAfterSeconds: 600 },
    brandNew: 1,
  })
  assert.equal(
    notes.map((note) => note.replace(/ is not converted: .+/, '')),
    [
      ...['unreachableStrategy', 'container.docker.privileged'],
      ...['fetch.extract', 'fetch.executable', 'fetch.destPath', 'brandNew'],
      ...['the parameter shm-size', 'the label scrape of the port port1', 'healthChecks.port'],
    ],
  )
  const chronos = { name: 'dump', command: 'dump', schedule: 'R//P1D', successCount: 3 }
  const job = imported({ ...chronos, highPriority: true, executor: '/opt/run', epsilon: 'PT60S' })
  assert.is(job.job.dump?.class, 'preferred')
  assert.equal(job.notes, ['executor is not converted: the command runs without a custom executor'])
})

test('a job keeps its schedule and time zone, and runs after its parents', () => {
  const { job, notes } = imported([
    {
      name: 'nightly.dump',
      command: 'dump',
      schedule: 'R/2026-01-01T02:00:00Z/P1D',
      scheduleTimeZone: 'Europe/Berlin',
      softError: true,
      owner: 'ops@example.org',
    },
    { name: 'report', command: 'report', parents: ['nightly.dump'], retries: 5, concurrent: true },
  ])
  assert.is(job['nightly-dump']?.schedule, 'R/2026-01-01T02:00:00/P1D')
  assert.is(job['nightly-dump']?.zone, 'Europe/Berlin')
  assert.equal(job.report?.after, [{ job: 'nightly-dump', on: 'end' }])
  assert.equal([job.report?.retries, job.report?.overlap], [5, 'allow'])
  assert.match(notes.join(), /^owner is not converted/)
})

test('an import starts no second writer, no disabled job, and nothing without its volume', () => {
  const documentOf = (given: object) => importDocuments(given)[0]!.document
  const app = (volume: object, more = {}) => ({
    id: '/db',
    container: {
      docker: { image: 'db', forcePullImage: true },
      volumes: [{ containerPath: '/data', ...volume }],
    },
    ...more,
  })
  const onHost = { hostPath: '/srv/db', mode: 'RW' }
  const strategy = (maximumOverCapacity: number) => ({ upgradeStrategy: { maximumOverCapacity } })
  assert.equal(
    [
      app(onHost),
      app(onHost, strategy(1)),
      app(onHost, strategy(0.5)),
      app({ ...onHost, mode: 'RO' }),
    ].map((each) => documentOf(each).update),
    [{}, {}, { surge: '50%' }, { surge: '100%' }],
  )
  const { storage, pull_policy } = documentOf(app({ external: { name: 'ebs/db' } }))
  assert.equal([storage, pull_policy], [{ '/data': { name: 'ebs-db' } }, 'always'])
  for (const trigger of [{ schedule: 'R/2020-01-01T00:00:00Z/PT1H' }, { parents: ['a'] }]) {
    const { schedule, after } = documentOf({
      name: 'purge',
      command: 'purge',
      disabled: true,
      ...trigger,
    })
    assert.equal([schedule, after], [undefined, undefined])
  }
})

test.run()
