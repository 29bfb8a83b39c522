/** Copies, moves, proxies and leaving, as docs/operate/hosts.md says. Each test builds on the one before. */
import { serverPaths } from '../../protocol/hosts/servers.ts'
import { signedNotice } from '../../src/host/files/notices.ts'
import { type Host, Hosts, hostsProblem } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('copied hosts')
const onHosts = test.skipIf(hostsProblem())
const hosts = new Hosts()
const slow = { timeoutMs: 400_000 }
const patiently = { timeoutMs: 180_000, intervalMs: 1000 }
let server: Host
let original: Host
let clone: Host
let plainLine: string

test.after(() => hosts.close())

const valueAt = (proxy: Host) => proxy.run(`curl -fs -H 'Host: db' http://127.0.0.1/value`)
const serves = (proxy: Host, value: string) =>
  until(async () => (await valueAt(proxy)) === value, { what: `the value ${value}`, ...patiently })

/** Those that are valid. */
const logins = () => server.run('meseta security ls | grep "until revoked" | cut -d " " -f 1')

/** Resolves with its last words once the unit has ended, with the code that prevents a restart. */
async function refusal(host: Host): Promise<string> {
  const show = 'systemctl show -p ActiveState -p ExecMainStatus meseta'
  const hasEnded = async () => /=failed/.test(await host.run(show))
  await until(hasEnded, { what: `the daemon of ${host.name} to end`, ...patiently })
  assert.match(await host.run(show), /ExecMainStatus=78/)
  return host.journal('--unit', 'meseta', '--output', 'cat', '--lines', '8')
}

onHosts("a proxy needs a token that allows it, and a server's needs none", slow, async () => {
  ;[server, original, clone] = (await hosts.add(3)) as [Host, Host, Host]
  for (const host of hosts.all) await host.makeCommandsPatient()
  const printed = await server.run('meseta init --no-agent --proxy')
  plainLine = /meseta join \S+\.agent\..*/.exec(printed)?.[0] ?? printed

  const denied = await original.try(`${plainLine} --proxy`)
  assert.is(denied.code, 5, denied.stderr)
  await original.run(await server.run(/meseta join-token .*/.exec(denied.stderr)?.[0] ?? 'false'))

  await server.write(
    '/root/db.toml',
    `[service.db]
command = 'test -e data/value || printf old >data/value; exec busybox httpd -f -p $PORT -h data/'
storage = "10MB"
ports = ["http"]
route = { host = "db" }
update = { healthy_after = "1s" }`,
  )
  await server.run('meseta service update db.toml')
  for (const proxy of [server, original]) await serves(proxy, 'old')
  assert.is(await original.run("ps -o user= -p $(pgrep -f '[-]-name=proxy-h2')"), 'meseta\n')
})

onHosts(
  'a clone with the same name and machine id starts nothing, also by hand',
  slow,
  async () => {
    await original.run('printf new >$(find /var/lib/meseta/agent/volumes -name value)')
    await original.shutDown()
    await original.powerOn()
    await serves(server, 'new')
    await original.run('systemctl stop meseta')
    const paths = 'var/lib/meseta etc/meseta etc/hostname etc/machine-id etc/systemd/system'
    const disk = await original.run(`tar -C / -c ${paths} | base64`)
    await original.powerOff()
    await clone.run('base64 -d | tar -C / -xp && sync', disk)
    await clone.reboot()

    assert.match(await refusal(clone), /a copy of the disk of h2.*\n.*meseta host leave/)
    assert.is((await clone.try(plainLine)).code, 78)
    const byHand = await clone.try('meseta start agent --work-dir /var/lib/meseta/agent')
    assert.is(byHand.code, 78)
    assert.match(byHand.stderr, /is a copy from another machine \(h2\)/)
  },
)

onHosts('a host moves by one command, and its former machine stays out', slow, async () => {
  const agents = await server.run('meseta agent ls -o name')
  await clone.run('hostname h2 && meseta host adopt --yes')
  await serves(clone, 'new')
  assert.is(await server.run('meseta agent ls -o name'), agents)

  await clone.run('systemctl stop meseta')
  await original.powerOn()
  assert.match(await refusal(original), /h2 has moved to another machine/)
})

onHosts(
  'a copy leaves without a change in the cluster, and joins as a new host',
  slow,
  async () => {
    const before = await logins()
    assert.match(await original.run('meseta host leave --yes'), /The cluster is unchanged/)
    assert.is(await logins(), before)

    assert.is((await original.try(`${plainLine} --name h2`)).code, 2)
    assert.match(await original.run(plainLine), /^h2-\w{4} has joined/)
    assert.is(await original.run('find /var/lib/meseta -name value'), '')
    await clone.run('systemctl start meseta')
    await serves(clone, 'new')
  },
)

onHosts('a login that leaves cannot mark the silent agent of another as gone', slow, async () => {
  const agents = await server.run('meseta agent ls -o name | sort')
  await server.run('meseta security issue agent spare')
  const login = await server.run('cat $(find /var/lib/meseta -name spare.creds)')
  const { agent_info } = JSON.parse(await server.run('meseta agent ls -o json')).find(({ pid }) =>
    /agent-h2-\w{4}/.test(pid),
  )
  await original.run('systemctl stop meseta')

  const notice = signedNotice(login, { event: 'left', moves: 0, agent_id: agent_info.id.value })
  await server.run(
    `curl -fsk --json @- https://${server.address}:4322${serverPaths.host}`,
    JSON.stringify(notice),
  )

  assert.not.match(await logins(), /spare/)
  await original.run('systemctl start meseta')
  assert.is(await server.run('meseta agent ls -o name | sort'), agents)
})

onHosts('the proxy of a server follows a rotation, and can be removed', slow, async () => {
  const login = 'cat /var/lib/meseta/proxy/proxy.creds'
  const before = await server.run(login)
  await server.run('meseta security rotate proxy --yes')
  await until(async () => (await server.run(login)) !== before, { what: 'a login', ...patiently })

  await server.run('meseta init --no-proxy')
  assert.not.match(await logins(), /proxy-h1/)
  assert.is((await server.try("pgrep -f '[-]-name=proxy-h1'")).stdout, '')
})

onHosts('a host that leaves names its volumes first, and leaves nothing behind', slow, async () => {
  await clone.run('mkdir -p /srv/kept /var/lib/meseta/agent/bound && touch /srv/kept/file')
  await clone.run('mount --bind /srv/kept /var/lib/meseta/agent/bound')
  for (const login of ['proxy by-hand', 'node worker'])
    await clone.run('meseta join -', await server.run(`meseta security issue ${login} --join`))
  const token = await server.run('meseta security issue proxy shared --join')
  for (const host of [clone, original]) await host.run('meseta join -', token)
  await original.run('hostname other')
  const proxy = original.start(
    'MESETA_CONFIG=/etc/meseta/shared.toml exec meseta start --ready-file /root/ready proxy',
  )
  await until(() => original.run('ls /root/ready'), { what: 'the proxy', ...patiently })
  const asked = await clone.try('meseta host leave')
  assert.is(asked.code, 2)
  assert.match(asked.stderr, /these volumes:\n +\/var\/lib\/meseta\/agent\/volumes\/.*db/)
  assert.match(asked.stderr, /logins end too:\n +\/etc\/meseta\/by-hand.creds/)

  const left = await clone.try('meseta host leave --yes')
  proxy.kill()
  await original.run('hostname h2')
  assert.match(left.stdout, /h2 has left the cluster/, left.stderr)
  assert.equal(left.stderr.match(/.*not revoked.*/g), [
    'The login shared is not revoked, because it is in use on other.',
  ])
  assert.is(await clone.run('find /var/lib/meseta /srv/kept -type f'), '/srv/kept/file\n')
  assert.is((await clone.try("pgrep -a 'busybox|node|meseta'")).stdout, '')
  assert.is((await clone.try('systemctl is-enabled meseta')).stdout, 'disabled\n')
  assert.not.match(await clone.run('cat /etc/meseta/config.toml'), /^nats_/m)
  assert.not.match(await logins(), /^(agent-h2|proxy-h2|by-hand|worker)$/m)
  assert.match(await logins(), /^shared$/m)
  assert.is((await server.run('meseta agent ls -o name')).trim().split('\n').length, 1)
})

onHosts('after new keys, an agent with a proxy is told which line it needs', slow, async () => {
  await original.run(await server.run('meseta join-token create agent --proxy'))
  const steps = await server.run('meseta security replace-keys --yes')
  assert.not.match(steps, 'security issue proxy proxy-h2')
  const plain = await original.try(/meseta join \S+\.agent\..*/.exec(steps)?.[0] ?? steps)
  assert.match(plain.stderr, /not ready: proxy-h2-\w+ has a login of the former keys/)

  const create = /with a proxy \(h2-\w+\).*\n +(.*)/.exec(steps)?.[1] ?? steps
  await original.run(`${(await server.run(create)).trim()} --yes`)
  assert.match(await logins(), /^proxy-h2-\w+$/m)
})

test.run()
