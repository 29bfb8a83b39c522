/** Compose files under `meseta up`, on a test host. `npm run guestbook` does more, on three hosts. */
import { Guestbook, isSignedWith, soon } from '../guestbook/application.ts'
import { canBuildGuestbook } from '../guestbook/images.ts'
import { layerOf, StaticRegistry } from '../support/debian-images.ts'
import { Hosts, hostsProblem } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('Compose files under meseta up')
const onHost = test.skipIf(
  hostsProblem() ??
    (!canBuildGuestbook &&
      "the guestbook's programs are missing. As root, type: node src/setup.mjs --all"),
)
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
    const visits = async () => JSON.parse(await guestbook.run('curl -fsS 127.0.0.1:8080')).visits
    await soon('a visit in the cache', visits)
    const stranger = await host.try(
      'meseta run -- redis-cli -h cache.guestbook.meseta.internal ping',
    )
    assert.match(stranger.stdout, 'NOAUTH', stranger.stderr)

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

test.leaveRestToRelease()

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

/** It answers a datagram with the address of its sender, and logs that of each request. */
const diary = (version: number, exitCode = 0) => `
name: diary
services:
  web:
    image: guestbook-web:1
    user: root
    stop_grace_period: 1s
    deploy: { update_config: { monitor: 0s } }
    environment: { VERSION: "v${version}" }
    entrypoint:
      - python3
      - -uc
      - |
        import http.server, os, socket, threading
        print('this is', os.environ['VERSION'])
        threading.Thread(target=http.server.HTTPServer(('', 80), http.server.SimpleHTTPRequestHandler).serve_forever).start()
        udp = socket.socket(type=socket.SOCK_DGRAM)
        udp.bind(('', 53))
        while True:
          _, client = udp.recvfrom(100)
          udp.sendto(client[0].encode(), client)
    ports: ["8081:80", "8053:53/udp"]
    volumes: ["pages:/pages", "./notes:/notes"]
  check:
    image: guestbook-web:1
    user: root
    restart: "no"
    environment: { VERSION: "v${version}" }
    entrypoint: [python3, -c, "print('checked'); open('/marks/${exitCode}', 'w'); exit(${exitCode})"]
    volumes: ["marks:/marks"]
volumes:
  pages: { x-meseta: { size: 16M } }
  marks: { x-meseta: { size: 16M } }
`
const inDiary = (line: string, input = '') =>
  hosts.all[0].run(`mkdir -p /srv/diary; cd /srv/diary; ${line}`, input)
const inWeb = (code: string, flags = '') =>
  inDiary(`meseta service exec diary/web ${flags} -- python3 -c "${code}"`)

onHost('a script waits for a service that runs once, as for a job', slow, async () => {
  await inDiary('meseta apply -f -', diary(1))
  assert.is(
    JSON.parse(await inDiary('meseta job wait diary/check -o json 2>/dev/null'))[0].state,
    'finished',
  )
  assert.is(await inDiary('meseta job logs diary/check'), 'checked\n')
  await inDiary('meseta apply -f -', diary(1, 7))
  assert.is((await hosts.all[0].try('meseta job wait diary/check')).code, 7)
})

onHost('a program behind a published port sees the address of its client', slow, async () => {
  await inDiary('ip address add 192.0.2.9/32 dev lo')
  const ask = `perl -MIO::Socket::INET -e 'alarm 3; $s = IO::Socket::INET->new(Proto => "udp", LocalAddr => "192.0.2.9", PeerAddr => "127.0.0.1:8053"); $s->send("?"); $s->recv($a, 99); print $a'`
  await soon('the address over UDP', async () => (await inDiary(ask)) === '192.0.2.9')
  await inDiary('curl -fsS --interface 192.0.2.9 127.0.0.1:8081/pages/')
  await soon('the request', async () =>
    /^192.0.2.9 .*pages/m.test(await inDiary('meseta service logs diary/web --stderr')),
  )
})

onHost('a command runs as another user of the container', slow, async () => {
  await inWeb("open('/etc/passwd', 'a').write('late:x:4321:4322::/late:/bin/sh')")
  const who = "import os; print(os.getuid(), os.getgid(), os.environ['HOME'])"
  assert.is(await inWeb(who, '--user late'), '4321 4322 /late\n')
  assert.match(await inWeb(who, '-u absent').catch(String), 'no user absent')
})

onHost('the logs of a project have times, and include replaced instances', slow, async () => {
  const since = new Date().toISOString()
  await inDiary('meseta apply -f -', diary(2))
  const versions = async (flags: string) =>
    String(
      (await hosts.all[0].try(`meseta service logs ${flags}`)).stdout.match(/(?<=this is )v\d/g),
    )
  await soon('the update', async () => (await versions('diary')) === 'v2')
  assert.is(await versions('diary/ --replaced'), 'v1,v2')
  assert.is(await versions(`diary/web --all --since ${since}`), 'v2')
  await inDiary('meseta job wait diary/check')
  const timed = await inDiary('meseta service logs diary/ -t')
  assert.match(timed, /^diary~check-0-\w+ +stdout \| \S+Z checked$/m)
  assert.ok(/(\S+) this is v2/.exec(timed)[1] >= since)
})

onHost('a project is saved and restored, and the save names what it lacks', slow, async () => {
  await inWeb("open('/pages/one', 'w').write('dear diary')")
  const saved = await inDiary('meseta service save diary --file diary.tar 2>&1')
  assert.match(saved, /diary\/web at \/notes is not saved, because it is \/srv\/diary\/notes/)
  assert.is(
    await inDiary('tar tf diary.tar | sort | xargs'),
    'check-0.tar meseta-project.json web-0.tar\n',
  )
  await soon('the instance', () => inWeb("open('/pages/one', 'w').write('spoilt'); print()"))
  const refusal = (line: string) => inDiary(`meseta service restore ${line}`).catch(String)
  assert.match(
    await refusal('diary/ --file diary.tar'),
    'this replaces the data of the project diary',
  )
  assert.match(await refusal('diary/web --file diary.tar --yes'), 'the file of a whole project')
  await inDiary('head -c -2048 diary.tar >cut.tar')
  assert.match(await refusal('diary/ --file cut.tar --yes'), 'is cut off')
  await inDiary('meseta service restore diary/ --file diary.tar --yes')
  await soon(
    'the page',
    async () => (await inDiary('curl -fsS 127.0.0.1:8081/pages/one')) === 'dear diary',
  )
  await inDiary('meseta remove -f - --volumes --yes', diary(2))
})

onHost(
  'a service of root renames into its storage, or lets another user write there',
  slow,
  async () => {
    const asNobody = 'setpriv --reuid=65534 --regid=65534 --clear-groups'
    const commands = {
      renames: `touch new; chmod 600 new; perl -e 'rename "new", "data/rows" or die' && echo done`,
      drops: `chown nobody data; ${asNobody} touch data/rows && echo done`,
      unannounced: `perl -e '$< = $> = 65534; opendir D, $_ or die for "data", "$ENV{MESOS_SANDBOX}/data"' && echo done`,
    }
    const service = Object.fromEntries(
      Object.entries(commands).map(([name, command]) => [
        name,
        { command, user: 'root', storage: 16, restart: 'on-failure' },
      ]),
    )
    await hosts.all[0].write('/srv/diary/storage.json', JSON.stringify({ service }))
    await inDiary('meseta apply -f storage.json')
    for (const name of Object.keys(commands))
      assert.is(await inDiary(`meseta job wait ${name} && meseta job logs ${name}`), 'done\n')
    await inDiary('meseta remove -f storage.json --volumes --yes')
  },
)

onHost('an agent reads the VOLUME of an image that the command cannot read', slow, async () => {
  const [host] = hosts.all
  const registry = new StaticRegistry()
  const config = { Cmd: ['sleep', '999'], Volumes: { '/rows': {} } }
  registry.add('library/notes:1', config, [layerOf(['/bin/sleep'])])
  await host.copy(registry.folder, '/srv')
  await host.run('mkdir -p /srv/refusing; ln -s /bin/false /srv/refusing/skopeo')
  const file = 'name: private\nservices: { db: { image: "notes:1", stop_grace_period: 1s } }'
  const { stderr } = await host.try('PATH=/srv/refusing:$PATH meseta apply -f -', file)
  assert.not.match(stderr, 'cannot be read')
  const { document } = await guestbook.json('service info private/db')
  assert.match(JSON.stringify(document.storage), '/rows')
  await host.run('meseta remove -f - --volumes --yes', file)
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
  const namesake = await host.try('mkdir /srv/docs; cd /srv/docs; meseta remove -f -', cache('db'))
  assert.match(namesake.stderr, 'the project docs was applied from another folder')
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
