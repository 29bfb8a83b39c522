/** biome-ignore-all lint/suspicious/noTemplateCurlyInString: Compose writes its variables like that */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { readWork } from '../../../src/submit/reading.ts'
import { withUsers } from '../../../src/workloads/import/compose/application/users.ts'
import { roleOfProject } from '../../../src/workloads/import/compose/checking.ts'
import { namesIn, warningLines } from '../../../src/workloads/import/compose/index.ts'
import { interpolate, parseEnvFile } from '../../../src/workloads/import/compose/variables.ts'
import { clusterWith, convert, load, web } from '../../support/compose.ts'
import { dockerArchive } from '../../support/image.ts'
import { meseta } from '../../support/meseta.ts'
import { imagesProblem } from '../../support/needs.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('Compose files')

const several = 'x-meseta: { hosts: several }\n'

/** `compose.yaml:4: services.web.init` */
const places = (findings) => findings.map((each) => each.split(' ').slice(0, 2).join(' '))

test('variables have defaults, alternatives and errors, which may be nested', () => {
  const unset = []
  const variables = {
    get: (name) => ({ A: 'a', EMPTY: '' })[name],
    onUnset: (name) => unset.push(name),
  }
  for (const [text, expected] of Object.entries({
    '$A ${A}b $$A $ $1 100$': 'a ab $A $ $1 100$',
    '${EMPTY:-d} ${EMPTY-d} ${NO-d}': 'd  d',
    '${A:+x} ${EMPTY:+x} ${EMPTY+x} ${NO+x}': 'x  x ',
    '${NO:-${NEITHER:-${A}}}!': 'a!',
    '${NO:-{"json": 1}}': '{"json": 1}',
    '${A:-${UNUSED:?not needed}}$GONE': 'a',
  }))
    assert.is(interpolate(text, variables).value, expected)
  assert.equal(unset, ['GONE'])
  assert.is(interpolate('${EMPTY:?set $A}', variables).error, 'needs the variable EMPTY: set a')
  for (const text of ['${A', '${A/x/y}', '${}'])
    assert.match(interpolate(text, variables).error, '$$')
})

test('a file of variables has quotes, comments, escapes and references', () => {
  const parse = (text, isRaw = false) =>
    parseEnvFile(text, { isRaw, onUnset() {}, lookup: (name, earlier) => earlier.get(name) })
  const text = String.raw`# a comment
export A = one # a comment
B=two# no comment
C="$A\t\"q\" \$A # kept" # a comment
D='$A\t it\'s'
E="first
second"
EMPTY=
UNSET
F: x=y`
  assert.equal(Object.fromEntries(parse(text).value), {
    A: 'one',
    B: 'two# no comment',
    C: 'one\t"q" $A # kept',
    D: "$A\\t it's",
    E: 'first\nsecond',
    EMPTY: '',
    F: 'x=y',
  })
  assert.is(parse('A="$B" # c', true).value.get('A'), '"$B" # c')
  assert.equal(parse('A="1\n2"\n\nB="open\n').error, {
    line: 4,
    problem: 'B has a quote that is not closed',
  })
  assert.is(parse('A=1\nmy password\n').error.line, 2)
})

test('a plain service behaves as under Docker: no limits, and all that its image says', async () => {
  assert.equal(await web(''), {
    image: 'docker://app',
    workdir: 'image',
    image_user: true,
    stop_signal: 'image',
    port_variables: false,
    cpus: 0.01,
    mem: 32,
    limits: { cpus: 'none', mem: 'none' },
    net: 'bridge',
    kill_grace: 10,
    count: 1,
    update: { healthy_after: 5 },
    all_ports: true,
    restart: 'never',
    place: { same_host: 'myshop' },
    labels: { 'com.docker.compose.project': 'myshop', 'com.docker.compose.service': 'web' },
  })
})

test('a command is arguments for the entrypoint, split without a shell', async () => {
  const { args } = await web(String.raw`command: "sh -c 'echo $$HOME' a\\ b \"\" x\"y z\""`)
  assert.equal(args, ['sh', '-c', 'echo $HOME', 'a b', '', 'xy z'])
  assert.equal((await web('command: []')).args, [])
  assert.equal((await web('entrypoint: /run -v, command: [1.10]')).command, ['/run', '-v', '1.10'])
  assert.equal((await web('entrypoint: "", command: ls')).command, ['ls'])
})

test('the shell wins over .env, and environment over env_file', async () => {
  const yaml = `services:
  web:
    image: app:\${TAG}
    env_file: [a.env, { path: b.env }, { path: missing.env, required: false }]
    environment: [OWN=1=2, PASSED, DROPPED, "PROJECT=\${COMPOSE_PROJECT_NAME}", X=$UNSET]`
  const files = {
    '.env': Buffer.from('\ufeffTAG=1\r\nPASSED=file\r\n', 'utf16le'),
    'a.env': 'A=a\nB=a\nOWN=a\nDROPPED=a',
    'b.env': 'B=${A}${TAG}',
  }
  const { web, warnings } = await convert(yaml, files, { environment: { PASSED: 'shell' } })
  assert.is(web.image, 'docker://app:1')
  assert.equal(web.env, { A: 'a', B: 'a1', OWN: '1=2', PASSED: 'shell', PROJECT: 'myshop', X: '' })
  assert.match(warnings.join(), /^compose.yaml:5: .* UNSET, which is not set/)
})

test('a project has a name, and a role of its own below that of the login', () => {
  const named = { 'compose.yaml': 'name: ${N:-blog}\nservices: {}' }
  assert.is(load(named).name, 'blog')
  assert.is(load({ ...named, '.env': 'COMPOSE_PROJECT_NAME=env' }).name, 'env')
  assert.is(load({ ...named, '.env': 'COMPOSE_PROJECT_NAME=env' }, { name: 'own' }).name, 'own')
  assert.throws(() => load({ 'compose.yaml': 'name: ${N:?}\nservices: {}' }), /:1: name needs/)
  const roles = [undefined, '*', 'lab', 'blog', 'lab/blog'].map((role) =>
    roleOfProject(load(named), role),
  )
  assert.equal(roles, ['blog', 'blog', 'lab/blog', 'blog', 'lab/blog'])
})

test('a login that may not use root runs the users that the file names', async () => {
  const restricted = async (side) => {
    const { work, web } = await convert(`services:
  web: { image: app, user: "999:999" }
  side: { image: app, network_mode: "service:web", ${side} }`)
    const documents = { service: { 'shop/web': web }, job: {} }
    const rules = { role: 'shop', mayUseRoot: false, cluster: clusterWith() }
    return withUsers(documents, work, rules, { note() {} }).service['shop/web']
  }
  const { user, image_user, sidecar } = await restricted('user: redis')
  assert.equal([user, image_user, sidecar.side.image_user], ['999:999', undefined, undefined])
  assert.match(
    await restricted('').catch(String),
    /compose.yaml:2: services.web needs a user for side/,
  )
})

test('published ports become routes, in the short and the long form', async () => {
  assert.equal((await web('ports: ["8080:80"]')).route, {
    kind: 'tcp',
    listen: 8080,
    port: 'tcp80',
  })
  const { ports, routes } = await web(
    'expose: [7], ports: ["53:53/udp", "[::]:90-91:80-81", { target: 80, published: "88", app_protocol: http }]',
  )
  assert.equal(Object.keys(ports), ['tcp7', 'tcp80', 'tcp81', 'udp53'])
  assert.equal(ports.udp53, { to: 53, protocol: 'udp', private: true })
  assert.equal(
    routes.map((route) => Object.values(route).join(' ')),
    ['udp 53 udp53', 'tcp 90 tcp80', 'tcp 91 tcp81', 'http 88 tcp80'],
  )
})

test('a port is private unless clients use it directly, and an address is kept', async () => {
  const { ports, routes } = await web(
    'expose: [1], ports: [2, "127.0.0.1::3", "127.0.0.1:4:4", "[::1]:4:4", "127.0.0.1:5:5", "5:5"]',
  )
  assert.equal(
    Object.keys(ports).filter((name) => !ports[name].private),
    ['tcp2'],
  )
  assert.equal(
    routes.map(({ address }) => address),
    [['127.0.0.1', '::1'], undefined],
  )
})

test('over several hosts, ports that the file does not declare come from its texts and from the images', async () => {
  const yaml = `services:
  front:
    image: nginx
    volumes: ["./site.conf:/etc/site.conf:ro"]
    environment: { QUEUE_HOST: mq, QUEUE_PORT: 5673, BASE: "db:16" }
    depends_on: [custom, unknown]
  api: { build: api }
  db: { image: "postgres:16" }
  queue: { image: app, container_name: mq }
  custom: { image: example.com/custom }
  unknown: { image: example.com/unknown }
  own: { image: app, command: serve --port 7000, scale: 2 }`
  const files = { 'site.conf': 'proxy_pass http://api:8000;', 'api/Dockerfile': 'EXPOSE 9 10/udp' }
  const configs = { 'example.com/custom': { ExposedPorts: { '4000/tcp': {} } } }
  const { work, notes } = await convert(yaml, files, { configs })
  assert.equal(
    Object.fromEntries(
      work.map(({ name, document }) => [name, Object.keys(document.ports ?? {}).join()]),
    ),
    {
      front: 'tcp80',
      api: 'tcp9,tcp8000,udp10',
      db: 'tcp5432',
      queue: 'tcp5673',
      custom: 'tcp4000',
      unknown: '',
      own: 'tcp7000',
    },
  )
  assert.match(notes[0], 'several hosts, because own has replicas')
  assert.match(notes[1], /^Ports found .*api:8000, api:9, api:10\/udp, db:5432/)
  assert.match(notes[2], /^warning: no port is known of unknown\. .*expose/)
})

test('over several hosts, a service keeps the ports of its running version', async () => {
  const file = (keys) => `${several}services: { web: { image: app, ${keys} } }`
  const cluster = clusterWith((await convert(file('expose: [5000]'))).work)
  const portsWith = async (keys) => (await convert(file(keys), {}, { cluster })).web.ports
  assert.equal(Object.keys(await portsWith('')), ['tcp5000'])
  assert.equal(Object.keys(await portsWith('expose: [1]')), ['tcp5000', 'tcp1'])
  assert.is(await portsWith('network_mode: host'), undefined)
})

const withSkopeo = test.skipIf(imagesProblem())

withSkopeo(
  'the import prints a document, with the ports and the health check of an image',
  { timeoutMs: 120_000 },
  async () => {
    const image = dockerArchive({
      ExposedPorts: { '4000/tcp': {}, '53/udp': {} },
      Healthcheck: { Test: ['CMD', 'check'] },
    })
    const yaml = `name: shop\n${several}services: { web: { image: "${image}" }, api: { image: "${image}" } }`
    const { directory } = load({ 'compose.yaml': yaml })
    const { stdout, stderr } = await meseta(['service', 'import', join(directory, 'compose.yaml')])
    assert.not.match(stderr, 'warning')
    writeFileSync(join(directory, 'shop.toml'), stdout)
    const { service } = readWork([join(directory, 'shop.toml')])
    assert.equal(Object.keys(service), ['shop/web', 'shop/api'])
    assert.equal(Object.keys(service['shop/api'].ports), ['tcp4000', 'udp53'])
    assert.equal(service['shop/api'].health.command, ['check'])
  },
)

test('volumes become storage, copies or directories of the host', async () => {
  const { storage, files, volumes } = await web(
    `volumes: ["data:/var/data/", /cache, "./empty:/uploads", "/srv:/srv:ro,z", "./app:/app",
      /app/node_modules, { type: bind, source: a.conf, target: /etc/a.conf }, "nas:/nas"]`,
    {
      'a.conf': 'a',
      'empty/.gitkeep': '',
      'app/main.js': '',
      'app/.git/HEAD': '',
      'app/node_modules/x.js': '',
    },
    `volumes:
  data: { x-meseta: { size: 2G } }
  nas: { driver_opts: { type: none, o: bind, device: /mnt/nas } }`,
  )
  assert.equal(
    Object.entries(storage).map(
      ([path, { name, size }]) => `${path} ${name.replace(/-\w{6}$/, '')} ${size}`,
    ),
    [
      '/var/data data 2048',
      '/cache anonymous-web-cache 1024',
      '/uploads folder-empty 1024',
      '/app copy-app 1024',
      '/app/node_modules anonymous-web-app-node_modules 1024',
    ],
  )
  assert.equal(files, {
    '/app/main.js': { source: './app/main.js', into_storage: true },
    '/etc/a.conf': { source: './a.conf', read_only: true },
  })
  assert.equal(volumes, ['/srv:/srv:ro', '/mnt/nas:/nas'])
})

test('configs become files, and secrets keep their bytes out of the document', async () => {
  const yaml = `services:
  web:
    image: app
    configs: [plain, { source: inline, target: /etc/x }]
    secrets: [password, { source: token, target: t }, { source: outer, target: /key }]
configs: { plain: { file: a.conf }, inline: { content: "v=$V" }, unused: { file: nowhere } }
secrets: { password: { file: pw }, token: { environment: V }, outer: { external: true, name: key } }`
  const { web, secrets, warnings } = await convert(yaml, {
    'a.conf': '',
    pw: 'sesame\n',
    '.env': 'V=1',
  })
  assert.equal(web.files, { '/plain': './a.conf', '/etc/x': { content: 'v=1' } })
  assert.equal(web.secrets, {
    '/run/secrets/password': 'password',
    '/run/secrets/t': 'token',
    '/key': 'key',
  })
  assert.equal(
    secrets.map(({ name, bytes }) => `${name}=${bytes}`),
    ['password=sesame\n', 'token=1'],
  )
  assert.equal(warnings, [])
})

test('health checks, resources, places and updates keep their meaning', async () => {
  const document =
    await web(`healthcheck: { test: curl localhost, interval: 1m30s }, mem_limit: 1.5g,
    deploy: { replicas: 4, resources: { limits: { cpus: "0.05" }, reservations: { memory: 268435456 } },
      placement: { constraints: [node.labels.zone == a.b, node.hostname != h1], max_replicas_per_node: 1 },
      update_config: { parallelism: 2, order: stop-first, failure_action: pause } },
    x-meseta: { class: spare, update: { deadline: 5m } }`)
  const { health, cpus, mem, limits, count, place, update } = document
  assert.equal(health, {
    command: 'curl localhost',
    interval: 90,
    timeout: 30,
    grace: 0,
    failures: 0,
  })
  assert.equal([cpus, mem, limits, count], [0.05, 256, { cpus: 0.05, mem: 1536 }, 4])
  assert.equal(place, { on: { zone: 'a\\.b' }, not_on: { host: 'h1' }, max_per: { host: 1 } })
  assert.equal(update, {
    healthy_after: 1,
    surge: 0,
    min_available: 2,
    on_failure: 'pause',
    deadline: '5m',
  })
  assert.is(document.class, 'spare')
  assert.is((await web('healthcheck: { test: [NONE] }')).health, undefined)
  assert.is((await web('volumes: ["/srv/db:/db"]')).update.surge, 0, 'never two writers')
})

test('a step that others wait for becomes a job, and a service that joins a network a sidecar', async () => {
  const completed = '{ condition: service_completed_successfully }'
  const yaml = `services:
  web:
    image: app
    volumes: ["data:/data"]
    depends_on:
      migrate: ${completed}
      chown: ${completed}
      db: { condition: service_healthy }
      seed: { condition: service_started }
      debug: { condition: service_started, required: false }
    pre_start: [{ command: warm up }]
  migrate: { image: app, depends_on: [db] }
  chown: { image: tools, volumes: ["data:/data"] }
  vpn: { image: vpn, network_mode: "service:web" }
  seed: { image: app, restart: "no" }
  db: { image: postgres, restart: always }
  debug: { image: app, profiles: [dev] }
volumes: { data: }`
  const { work, web, seed, db, errors } = await convert(yaml)
  assert.equal(errors, [])
  assert.equal(
    work.map(({ kind, name, needs }) => `${kind} ${name}: ${needs}`),
    [
      'service db: ',
      'job migrate: db',
      'job chown: ',
      'service seed: ',
      'service web: migrate,chown,db,seed',
    ],
  )
  assert.equal(web.after, ['db', { service: 'seed', on: 'start' }])
  assert.equal([Object.keys(web.init), Object.keys(web.sidecar)], [['pre-start-1'], ['vpn']])
  assert.equal([seed.restart, web.sidecar.vpn.restart, db.restart], ['never', 'never', undefined])
  const imported = await convert(yaml, {}, { cluster: null })
  assert.equal(imported.web.after[0], { service: 'chown', on: 'success' })
})

test('a built image does not change to Docker Hub because --images is forgotten', async () => {
  const yaml = 'services: { web: { build: . } }'
  for (const images of ['/srv/images', 'registry.example.com/team']) {
    const cluster = clusterWith((await convert(yaml, {}, { images })).work)
    assert.equal((await convert(yaml, {}, { cluster, images })).errors, [])
    assert.match((await convert(yaml, {}, { cluster })).errors.join(), /add --images as before/)
  }
  const cluster = clusterWith((await convert(yaml)).work)
  assert.equal((await convert(yaml, {}, { cluster })).errors, [])
})

test('restart means what it does in Docker', async () => {
  const restartOf = async (keys: string) => {
    const { restart, restart_max } = await web(keys)
    return [restart, restart_max]
  }
  assert.equal(await restartOf('restart: unless-stopped'), [undefined, undefined])
  assert.equal(await restartOf('restart: on-failure'), ['on-failure', undefined])
  assert.equal(await restartOf('restart: "on-failure:3"'), ['on-failure', 3])
  assert.equal(
    await restartOf('deploy: { restart_policy: { condition: on-failure, max_attempts: 2 } }'),
    ['on-failure', 2],
  )
})

test('a step without restart runs once, and what runs keeps its attempts until it changes', async () => {
  const yaml = `services:
  web: { image: app, depends_on: { step: { condition: service_completed_successfully } } }
  vpn: { image: vpn, network_mode: "service:web" }
  step: { image: app }`
  const { step, web, work } = await convert(yaml)
  assert.is(step.retries, 0)
  step.retries = 2
  web.sidecar.vpn.restart = 'on-failure'
  const again = await convert(yaml, {}, { cluster: clusterWith(work) })
  assert.equal(
    again.work.map(({ asBefore }) => asBefore),
    [step, web],
  )
})

test('a file must say whether a service keeps the former default of restart', async () => {
  const noted = { field: 'restart', keep: 'restart: on-failure', take: 'restart: "no"' }
  const cluster = clusterWith([], { formerDefaults: new Map([['db', [noted]]]) })
  const errorsOf = async (line: string) =>
    (await convert(`services:\n  db: { image: db, ${line} }`, {}, { cluster })).errors
  assert.match((await errorsOf('')).join(), /db does not set restart.*on-failure.*"no"/)
  assert.equal([await errorsOf(noted.keep), await errorsOf(noted.take)], [[], []])
})

test('one refusal names both former defaults that a file lacks', async () => {
  const noted = ['restart', 'reachable_from'].map((field) => ({ field, keep: 'a', take: 'b' }))
  const cluster = clusterWith([], { formerDefaults: new Map([['db', noted]]) })
  const lacking = async (top: string) => {
    const { errors } = await convert(`${top}\nservices: { db: { image: db } }`, {}, { cluster })
    return errors.join().match(/(?<=does not set )\w+/g)
  }
  assert.equal(await lacking(''), ['restart', 'reachable_from'])
  assert.equal(await lacking('x-meseta: { reachable_from: [] }'), ['restart'])
})

test('the options and names of a container keep their meaning', async () => {
  const { web, warnings, errors } = await convert(`services:
  web:
    image: app
    tmpfs: ["/run:size=16M,exec", /tmp]
    volumes: [{ type: tmpfs, target: /t, tmpfs: { size: 2097152, mode: 01777 } }]
    read_only: true
    cap_drop: [ALL]
    ulimits: { nproc: 100, memlock: { soft: -1, hard: -1 } }
    sysctls: [net.core.somaxconn=1024, vm.swappiness=1]
    shm_size: 268435456
    devices: [/dev/fuse, { source: /dev/a, target: /dev/b, permissions: r }]
    init: true
    privileged: true
    security_opt: ["no-new-privileges:true", "label=disable"]
    hostname: mail.example.org
    extra_hosts: ["host.docker.internal:host-gateway", "db=10.0.0.7", "db=[::1]"]
    labels: [a=b]
    logging: { driver: json-file, options: { max-size: 1m } }`)
  assert.equal(errors, [])
  const expected = {
    tmpfs: { '/run': 'size=16M,exec', '/tmp': '', '/t': 'size=2m,mode=01777' },
    read_only: true,
    cap_drop: ['ALL'],
    ulimits: { nproc: '100', memlock: '-1:-1' },
    sysctls: { 'net.core.somaxconn': '1024' },
    shm_size: 256,
    devices: ['/dev/fuse', '/dev/a:/dev/b:r'],
    init_process: true,
    privileged: true,
    no_new_privileges: true,
    hostname: 'mail.example.org',
    extra_hosts: { 'host.docker.internal': 'host-gateway', db: ['10.0.0.7', '::1'] },
  }
  for (const [field, value] of Object.entries(expected)) assert.equal(web[field], value)
  assert.is(web.labels.a, 'b')
  assert.equal(places(warnings), ['compose.yaml:9: services.web.sysctls.vm.swappiness'])
})

test('a subnet that a service names is reported, and a network that none uses is not', async () => {
  const { warnings } =
    await convert(`services: { web: { image: app, environment: [TRUST=10.1.0.0/16] } }
networks: { default: { ipam: { config: [{ subnet: 10.1.0.0/16 }] } }, idle: { internal: true } }`)
  assert.equal(places(warnings), ['compose.yaml:2: networks.default.ipam.config.0.subnet'])
})

test('a warning that holds for many services is printed once', async () => {
  const { project } = await convert(
    'services:\n  a: &a { image: app, tty: true }\n  b: *a\n  c: *a',
  )
  const lines = warningLines(project.findings.all)
  assert.is(lines.length, 1)
  assert.match(lines[0], /services.a.tty is not converted.* \(also b, c\)$/)
})

test('files, includes and extended services merge, each with its own folder', async () => {
  const yaml = `include: [lib/db.yaml]
services:
  web:
    extends: { file: lib/base.yaml, service: base }
    environment: [B=own]
    ports: ["80:80"]
    expose: [1]
    command: [one]`
  const { web, db, errors } = await convert(yaml, {
    'lib/base.yaml':
      'services: { base: { image: app, environment: { A: a, B: a }, volumes: ["./c:/c:ro"] } }',
    'lib/db.yaml': 'services: { db: { image: "postgres:$V" } }',
    'lib/.env': 'V=16',
    'lib/c': '',
    'compose.more.yaml': `services:
  web: { command: [two], ports: !override ["81:80"], expose: !reset [], environment: { A: !reset null, C: c } }`,
  })
  assert.equal(errors, [])
  assert.equal([web.env, web.args, web.files], [{ B: 'own', C: 'c' }, ['two'], { '/c': './lib/c' }])
  assert.equal([web.route.listen, Object.keys(web.ports)], [81, ['tcp80']])
  assert.is(db.image, 'docker://postgres:16')
})

test('profiles choose services, and a removal covers them all', async () => {
  const yaml =
    'services: { web: { image: app }, debug: { image: app, profiles: [dev], privileged: true } }'
  const names = async (files, options) =>
    (await convert(yaml, files, options)).work.map(({ name }) => name)
  assert.equal(await names(), ['web'])
  assert.equal((await convert(yaml)).warnings, [])
  assert.equal(await names({}, { profiles: ['dev'] }), ['web', 'debug'])
  assert.equal(await names({ '.env': 'COMPOSE_PROFILES=x,dev' }), ['web', 'debug'])
  assert.equal(namesIn(load({ 'compose.yaml': yaml })).work, ['web', 'debug'])
})

test('for a build, it says which image to build and how to name it', async () => {
  const yaml = 'services: { web: { build: { context: web, target: small } } }'
  for (const [images, image, advice] of [
    [undefined, 'docker://myshop-web', '-t REGISTRY/myshop-web --target small'],
    ['example.com/t/', 'docker://example.com/t/myshop-web', '-t example.com/t/myshop-web'],
    ['/srv', '/srv/myshop-web.tar', 'docker save -o /srv/myshop-web.tar myshop-web'],
  ]) {
    const { web, warnings } = await convert(yaml, {}, { images })
    assert.is(web.image, image)
    assert.match(warnings[0], advice)
  }
})

test('each key that is not converted is named with its line, also behind an anchor', async () => {
  const { warnings, errors } = await convert(`x-common: &common
  image: app
  cgroup_parent: a
  tty: false
services:
  web:
    <<: *common
    x-note: ours
    ports: ["127.0.0.1:80:80"]
    deploy:
      update_config:
        delay: 1s
    from_the_future: 1`)
  assert.equal(errors, [])
  assert.equal(places(warnings), [
    'compose.yaml:3: services.web.cgroup_parent',
    'compose.yaml:12: services.web.deploy.update_config.delay',
    'compose.yaml:13: services.web.from_the_future',
  ])
})

test('what cannot work is an error, and all errors are found at once', async () => {
  const { errors } = await convert(`services:
  a: { image: app, volumes: ["data:/data"], ports: ["80:80"], depends_on: [b] }
  b: { image: app, depends_on: [a] }
  c: { image: app, ports: ["80:81"] }
  d: { image: app, enviroment: [A=1] }
  e: { image: app, depends_on: [nobody] }
  f: { image: app, volumes: ["./a.conf:relative"] }
  g: { image: app, secrets: [undefined] }
  h: { image: "app:\${TAG:?choose one}" }
  i: { image: app, volumes_from: [nobody] }
  j: { image: app, command: "echo 'open" }
  k: { image: app, mem_limit: lots }
  l: { ports: 1 }
  m: { image: app, volumes: ["/var/run/docker.sock:/s"] }
volumes: { data: }`)
  const lines = new Set(errors.map((each) => Number(each.split(':')[1])))
  assert.equal([...lines], [3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14])
  assert.match(errors.join('\n'), /publishes 80, which leads to a:80/)
  assert.match(errors.join('\n'), /did you mean environment\?/)
})

test('no-new-privileges takes the values that Docker takes', async () => {
  const withValue = (value: string) =>
    convert(`services: { a: { image: app, security_opt: ["no-new-privileges:${value}"] } }`)
  for (const value of ['True', '1', 't']) assert.ok((await withValue(value)).a.no_new_privileges)
  for (const value of ['FALSE', '0']) assert.not.ok((await withValue(value)).a.no_new_privileges)
  assert.match((await withValue('maybe')).warnings.join(), /security_opt.0 is not converted/)
})

test('security_opt chooses the seccomp filter, and a profile goes with the document', async () => {
  const path = join(temporaryDirectory('profile'), 'a=b.json')
  const withOption = (option: string) =>
    convert(`services: { a: { image: app, security_opt: ["${option}"] } }`)
  assert.is((await withOption('seccomp:unconfined')).a.seccomp, 'unconfined')
  assert.is((await withOption('seccomp=builtin')).a.seccomp, 'default')
  assert.match((await withOption(`seccomp:${path}`)).warnings.join(), /does not exist/)
  writeFileSync(path, 'unconfined')
  assert.match((await withOption(`seccomp:${path}`)).warnings.join(), /not valid JSON/)
  writeFileSync(path, '\ufeff{\r\n  "defaultAction": "SCMP_ACT_LOG"\r\n}', 'utf16le')
  assert.is((await withOption(`seccomp:${path}`)).a.seccomp, '{"defaultAction":"SCMP_ACT_LOG"}')
})

test.run()
