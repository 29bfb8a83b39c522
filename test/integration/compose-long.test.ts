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

onHost('a removal keeps the data, unless it is told otherwise', slow, async () => {
  const [host] = hosts.all
  assert.match(
    await guestbook.run('meseta remove -f compose.yaml'),
    /data of guestbook\/db is kept/,
  )
  const rows = () => host.run('find /var/lib/meseta/up/agent-1/volumes -name PG_VERSION')
  assert.is.not(await rows(), '')
  const refused = await host.try('meseta remove -f guestbook/compose.yaml --volumes')
  assert.match(refused.stderr, /this deletes the data of guestbook\/db/)
  await guestbook.run('meseta remove -f compose.yaml --volumes --yes')
  await soon('the files to be deleted', async () => (await rows()) === '')
  assert.equal(await guestbook.json('secret ls'), [])
})

test.run()
