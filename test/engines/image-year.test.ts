/** A year of one application with PostgreSQL: updates from a private registry on small disks, and faults. */
import { rmSync } from 'node:fs'
import { layerOf, mediaTypes, postgresql, StaticRegistry } from '../support/debian-images.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'
import { addPostgres, baseLayer, edited, path } from './applications/images.ts'
import { Cluster, soon } from './support/cluster.ts'

const test = suite('a year of images')
// The agents' disks are mostly filled by a file, which must not count against the headroom.
// The root of a test host is an overlay, on which the overlays of images cannot write.
const agent = { gc_disk_headroom: 0.01, work_dir: '/run/disk/agent' }
const cluster = new Cluster(test, { agents: 2, agent })

const RELEASE_MB = 40
const FREE_MB = 400
const address = 'h1:5000'
const login = 'shop:secret'

const registry = new StaticRegistry(undefined, mediaTypes.docker, 1)
let layers: string[] = []

const nginxConf = `daemon off;
user root;
pid /run/registry.pid;
events {}
http {
  access_log off;
  server {
    listen 5000;
    root /srv;
    auth_basic private;
    auth_basic_user_file /etc/registry.users;
    location ~ /manifests/ { types {} default_type ${mediaTypes.docker.manifest}; }
  }
}`

const compose = `name: shop
x-quick: &quick
  restart: always
  stop_grace_period: 5s
  x-meseta: { update: { healthy_after: 1s, failures: 1 } }
services:
  db:
    <<: *quick
    image: ${address}/library/postgres:15
    environment: { POSTGRES_USER: shop, POSTGRES_PASSWORD: shop, POSTGRES_DB: shop }
    volumes: ["data:/var/lib/postgresql/data"]
  app:
    <<: *quick
    image: ${address}/app:\${TAG}
    pull_policy: \${POLICY:-missing}
    init: true
    healthcheck: { test: test -e /tmp/up, start_period: 5m, start_interval: 1s }
    environment: { PGHOST: db, PGUSER: shop, PGPASSWORD: shop }
volumes: { data: }
`

/** What must run, and how many rows the database must have. */
const expected = { tag: 0, release: 0, app: '', db: '', rows: 0 }

async function upload(): Promise<void> {
  await cluster.server.copy(registry.folder, '/srv')
  rmSync(registry.folder, { recursive: true })
}

/** Returns its digest. */
async function push(release: number, tag: number, isBroken = false): Promise<string> {
  const own = edited(
    layerOf(['/bin/sleep']),
    `echo ${release} >release; head -c ${RELEASE_MB}M /dev/zero >program`,
  )
  const config = {
    Cmd: ['sh', '-c', isBroken ? 'exit 1' : 'touch /tmp/up; exec sleep infinity'],
    Env: [`PATH=${path}`],
  }
  const digest = registry.add(`app:${tag}`, config, [...layers, own])
  rmSync(own, { recursive: true })
  await upload()
  return digest
}

const apply = (tag: number, variables = '') =>
  cluster.server.run(`TAG=${tag} ${variables} meseta apply -f compose.yaml`)
const exec = (service: string, line: string) =>
  cluster.server.run(['meseta', 'service', 'exec', `shop/${service}`, '--', 'sh', '-c', line])
const sql = (text: string) => `psql -qtAc '${text}'`

interface Info {
  readonly service: { readonly state: string; readonly version: number; readonly available: number }
  readonly images?: Record<string, string>
  readonly instances: ReadonlyArray<{ readonly task_id: string; readonly agent_id: string }>
}

/** Waits until the service is steady, with another instance than `former`. */
function steady(name: string, former?: Info): Promise<Info> {
  const look = async () => {
    const info = await cluster.json<Info>(`service info shop/${name}`)
    const [instance, ...others] = info.instances
    const isNew = instance?.task_id !== former?.instances[0]?.task_id
    if (info.service.state === 'running' && others.length === 0 && isNew) return info
    throw new Error(JSON.stringify(info.service))
  }
  return until(look, { what: `${name} to be steady`, timeoutMs: 300_000, intervalMs: 3000 })
}

/** Checks the digest, the release that really runs and the rows, and adds a row. */
async function check(step: string): Promise<void> {
  assert.equal(Object.values((await steady('app')).images ?? {}), [expected.app], step)
  const statements = ['select count(*) from steps', 'insert into steps default values']
  const line = ['cat /release', ...statements.map(sql)].join(' && ')
  const seen = await soon('the database', () => exec('app', line))
  assert.is(seen, `${expected.release}\n${expected.rows++}\n`, step)
  cluster.say(step)
}

/** Its tag may have moved, but it has had only one image. */
async function checkDatabase(former?: Info): Promise<void> {
  const { images = {}, service } = await steady('db', former)
  assert.equal([Object.values(images), service.version], [[expected.db], 1])
}

/** @param by `tag`: a new one. Otherwise the release takes the place of the present tag's image */
async function update(release: number, by: 'tag' | 'pull' | 'policy', isBroken = false) {
  const tag = by === 'tag' ? release : expected.tag
  const digest = await push(release, tag, isBroken)
  if (by === 'pull') {
    const { code, stdout, stderr } = await cluster.server.try('meseta service pull -p shop')
    assert.match(stdout + stderr, `${expected.app.slice(0, 19)} -> ${digest.slice(0, 19)}`)
    assert.is(code, isBroken ? 1 : 0, stdout + stderr)
  } else {
    const changes = await apply(tag, by === 'policy' ? 'POLICY=always' : '')
    assert.match(changes, /app +changes, and its tasks are replaced/)
  }
  if (!isBroken) Object.assign(expected, { tag, release, app: digest })
  await check(`update ${release}`)
}

const startRegistry = () =>
  cluster.server.run('systemd-run --unit registry nginx -e stderr -c /etc/registry.conf')

cluster.test('a private image says where its login goes, and starts with it', async () => {
  const { server, agents } = cluster
  layers = [baseLayer(), layerOf([`${postgresql.bin}/psql`])]
  expected.db = addPostgres(registry, layers[0]!)
  expected.app = await push(0, 0)
  await server.write('/etc/registry.conf', nginxConf)
  await server.write('/etc/registry.users', login.replace(':', ':{PLAIN}'))
  await server.write('/root/compose.yaml', compose)
  await server.run('mkdir -p /var/lib/nginx')
  await server.allow(5000)
  await startRegistry()
  const insecure = `[[registry]]\nlocation = "${address}"\ninsecure = true\n`
  for (const host of agents) {
    await host.write('/etc/containers/registries.conf', insecure)
    await host.run(
      `fallocate -l $(($(df -m --output=avail /var/lib/meseta | tail -n 1) - ${FREE_MB}))M /var/lib/meseta/filler; sync -f /var/lib/meseta`,
    )
  }
  await apply(0)
  await soon('the advice', async () =>
    /secret set registry-login/.test(await cluster.meseta('service info shop/app')),
  )
  await cluster.meseta(
    'secret set shop/registry-login',
    JSON.stringify({ auths: { [address]: { auth: btoa(login) } } }),
  )
  await Promise.all([steady('app'), steady('db')])
  await soon('the database', () => exec('app', `${sql('create table steps (id serial)')} && echo`))
  await check('the first release')
})

cluster.test('a moved tag is an update, and one that has not moved is none', async () => {
  await update(1, 'pull')
  assert.not.match(await cluster.meseta('service pull -p shop'), '->')
  assert.is((await steady('app')).service.version, 2)
  await update(2, 'policy')
})

cluster.test('a broken image is reverted, also under the same tag', async () => {
  await update(3, 'tag', true)
  await update(4, 'pull', true)
})

cluster.test('a crash does not bring the newer image of a tag', async () => {
  registry.add('library/postgres:15', { Cmd: ['sh', '-c', 'exit 1'] }, layers)
  await upload()
  for (const [name, program] of [
    ['db', 'postgres'],
    ['app', 'sleep'],
  ] as const) {
    const before = await steady(name)
    // A test host has processes of its own.
    await (await cluster.hostOf(`shop/${name}`, 0)).run(`kill -9 $(pgrep -ox ${program})`)
    await steady(name, before)
    await checkDatabase()
    await check(`a crash of ${name}`)
  }
})

cluster.test('the hosts reboot while the registry is down', async () => {
  const app = await steady('app')
  const db = await steady('db')
  await cluster.server.run('systemctl stop registry')
  await Promise.all(cluster.agents.map((host) => host.reboot()))
  await Promise.all([steady('app', app), checkDatabase(db)])
  await check('a reboot')
  const { code, stderr } = await cluster.server.try('meseta service pull shop/app')
  assert.equal([code, /stays as it is: cannot fetch/.test(stderr)], [1, true], stderr)
  await startRegistry()
})

cluster.test('a save is restored on another host, with the image that wrote it', async () => {
  const db = await steady('db')
  const lost = await cluster.hostOf('shop/db', 0)
  await cluster.meseta('service save shop/db --file db.tar')
  await lost.powerOff()
  await cluster.meseta(`agent gone ${db.instances[0]?.agent_id} --yes`)
  await soon('the restore', () =>
    cluster.meseta('service restore shop/db --file db.tar --yes && echo'),
  )
  await checkDatabase(db)
  assert.is.not(await cluster.hostOf('shop/db', 0), lost)
  await check('a restore')
})

cluster.test('sixteen more updates fit on a disk that holds only half of them', async () => {
  for (let release = 5; release <= 20; release++) await update(release, 'tag')
  await checkDatabase()
})

test.run()
