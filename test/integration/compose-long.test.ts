/** Compose files under `meseta up`, on a test host. `npm run guestbook` does more, on three hosts. */
import { Guestbook, isSignedWith, soon } from '../guestbook/application.ts'
import { canBuildGuestbook } from '../guestbook/images.ts'
import { Hosts, hostsProblem } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('Compose files under meseta up')
const onHost = hostsProblem() === undefined && canBuildGuestbook ? test : test.skip
const slow = { timeoutMs: 400_000 }
const hosts = new Hosts()
let guestbook: Guestbook

test.after(() => hosts.close())

onHost(
  'the example answers on its published port, and an edit replaces only its users',
  slow,
  async () => {
    const [host] = await hosts.add(1)
    guestbook = await Guestbook.install([host])
    await host.makeCommandsPatient()
    await host
      .start(
        'meseta up --work-dir /var/lib/meseta/up --agents 1 --resources "cpus:4;mem:4096;disk:4096"',
      )
      .says(/is running/)
    await soon('the scheduler', () => host.run('meseta service ls && echo'))
    await guestbook.run("sed -i 's/replicas: 2/replicas: 1/' compose.yaml")
    const planned = await guestbook.run('meseta plan -f compose.yaml')
    const applied = await guestbook.run('meseta apply -f compose.yaml')
    assert.is(planned, applied)
    assert.match(
      applied,
      /^warning: compose.yaml:\d+: services.web.build is not run: .*guestbook-web:1/,
    )
    assert.is(applied.match(/warning/g).length, 1, applied)
    assert.equal(await guestbook.entries(), [])
    await guestbook.run('curl -fsS --data first 127.0.0.1:8080')

    const again = await guestbook.run('SIGNING_KEY=sesame meseta apply -f compose.yaml')
    assert.match(again, /signing-key changes, which replaces the instances of guestbook\/web\n/)
    assert.match(again, /guestbook\/web +changes, and its tasks are replaced +secrets/)
    assert.is(again.match(/ stays /g).length, 3, again)
    await soon('the new key', async () => {
      const answer = JSON.parse(await guestbook.run('curl -fsS --data second 127.0.0.1:8080'))
      return isSignedWith('sesame', { text: 'second', ...answer })
    })
  },
)

/** Its `db` is not the guestbook's, and the file does not declare the port. */
const blog = (check: string, restart = 'no') => `
name: blog
services:
  db:
    image: redis:7
    stop_grace_period: 1s
    deploy: { update_config: { monitor: 0s } }
  migrate:
    image: guestbook-web:1
    command: [python3, -c, "import redis; assert ${check}"]
    restart: "${restart}"
    depends_on: [db]
  web:
    image: nginx:1.27
    depends_on: { migrate: { condition: service_completed_successfully } }
`

onHost('a service is applied only when the job that it waits for has succeeded', slow, async () => {
  const [host] = hosts.all
  const names = () => guestbook.run('meseta service ls --role blog -o name')
  const failed = await host.try('meseta apply -f -', blog('False'))
  assert.is(failed.code, 1)
  assert.match(
    failed.stderr,
    /job blog\/migrate did not succeed, so these were not applied: blog\/web/,
  )
  assert.is(await names(), 'blog/db\n')
  await host.run('meseta apply -f -', blog("redis.Redis('db').ping()", 'on-failure'))
  assert.is(await names(), 'blog/db\nblog/web\n')
  assert.is((await host.run('meseta remove -f -', blog('True'))).match(/is removed/g).length, 3)
})

const inbox = (worker: string) => `
name: inbox
services:
  web: { image: "redis:7", stop_grace_period: 1s }
  ${worker}:
    image: guestbook-web:1
    stop_grace_period: 1s
    entrypoint:
      - python3
      - -c
      - |
        import os, time
        while not os.path.exists('/in/scan'): time.sleep(0.2)
        for path in ['/out/text', '/in/done']:
          with open(path, 'w') as file: file.write(open('/in/scan').read())
    user: root
    volumes: ["./in:/in", "out:/out"]
volumes: { out: }
`

onHost('a folder is the live one, and an orphan goes without its data', slow, async () => {
  const [host] = hosts.all
  const run = (line: string, worker = 'worker') =>
    host.run(`mkdir -p /srv/inbox; cd /srv/inbox; ${line}`, inbox(worker))
  await run('meseta apply -f -')
  await run('echo page >scan; mv scan in')
  await soon('the copy', () => run('grep page in/done'))
  assert.equal(
    JSON.parse(await run('meseta plan -f - -o json')).map(({ change }) => change),
    ['none', 'none'],
  )

  await run('meseta service run --role inbox -n 0 other true')
  assert.match(
    await run('meseta plan -f - --remove-orphans', 'reader'),
    /inbox\/worker +is removed/,
  )
  await run('meseta apply -f - --remove-orphans', 'reader')
  assert.is(
    await run('meseta service ls --role inbox -o name | sort'),
    'inbox/other\ninbox/reader\ninbox/web\n',
  )
  assert.match(await run('meseta storage ls -o name'), 'inbox/out')
  await run('meseta remove -f - --volumes --yes', 'reader')
  assert.not.match(await run('meseta storage ls -o name'), 'inbox/')
  assert.is(await run('cat in/done'), 'page\n')
})

const cache = (name: string) => `
services:
  ${name}: { image: "redis:7", stop_grace_period: 1s, volumes: ["./rows:/rows"] }
`

onHost('a renamed service or project does not start beside its former self', slow, async () => {
  const [host] = hosts.all
  const apply = (folder: string, name: string, flags = '') =>
    host.try(`cd /srv/${folder}; meseta apply -f - ${flags}`, cache(name))
  await host.run('mkdir -p /srv/docs/rows; touch /srv/docs/rows/1')
  await apply('docs', 'db')
  await soon(
    'the instance',
    async () => (await guestbook.json('service ls --role docs'))[0].running > 0,
  )
  assert.match((await apply('docs', 'kv')).stderr, /but docs.db still writes there/)
  await host.run('mv /srv/docs /srv/notes')
  assert.match((await apply('notes', 'db')).stderr, /but docs.db seems to write there/)
  await host.run('cd /srv/notes; meseta plan -f - --share-data', cache('db'))
  assert.is((await apply('notes', 'db', '-p docs')).code, 0)
  await host.run('cd /srv/notes; meseta remove -f - -p docs --volumes --yes', cache('db'))
})

onHost('a removal keeps the data, unless it is told otherwise', slow, async () => {
  const [host] = hosts.all
  assert.match(
    await guestbook.run('meseta remove -f compose.yaml'),
    /data of storage guestbook\/db-data is kept/,
  )
  const rows = () => host.run('find /var/lib/meseta/up/agent-1/volumes -name PG_VERSION')
  assert.is.not(await rows(), '')
  const refused = await host.try('meseta remove -f guestbook/compose.yaml --volumes')
  assert.match(refused.stderr, /this deletes the data of storage guestbook\/db-data/)
  await guestbook.run('meseta remove -f compose.yaml --volumes --yes')
  await soon('the files to be deleted', async () => (await rows()) === '')
  assert.equal(await guestbook.json('secret ls'), [])
})

test.run()
