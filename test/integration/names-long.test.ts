/**
 * Names across two test hosts with logins.
 *
 *     h1  server and agent
 *     h2  agent
 *     h3  not in the cluster
 *
 * The services `near` and `far` run on h2 and h1, in the host's network or behind a bridge. The
 * clients on h2 are commands in the namespaces of their tasks, which is quicker than `task exec`.
 */
import { type Host, Hosts, hostsProblem } from '../support/hosts/index.ts'
import { copyPrograms, dockerArchive } from '../support/image.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('names across hosts')
const onHosts = test.skipIf(hostsProblem())
const slow = { timeoutMs: 400_000 }
const hosts = new Hosts()
let h1: Host
let h2: Host

const soon = <T>(what: string, condition: () => Promise<T>) =>
  until(condition, { what, timeoutMs: 180_000, intervalMs: 500 })

/** Answers each line or datagram with its service and version. */
const server = `
import os, socket, threading
own = f"{os.environ['MESETA_SERVICE']} {os.environ['MESETA_VERSION']}\\n".encode()
address = os.environ.get('LISTEN', '')
def talk(client):
    for line in client.makefile(): client.send(own)
def datagrams():
    udp = socket.socket(type=socket.SOCK_DGRAM)
    udp.bind((address, int(os.environ['PORT_UDP'])))
    while True: udp.sendto(own, udp.recvfrom(100)[1])
threading.Thread(target=datagrams).start()
tcp = socket.create_server((address, int(os.environ['PORT_TCP'])))
while True: threading.Thread(target=talk, args=[tcp.accept()[0]]).start()
`

/** Sends a message to each `NAME[/udp]`, again for each line of its input, on the same sockets. */
const client = `
import socket, sys
def connect(target):
    name, _, udp = target.partition('/')
    own = socket.socket(type=socket.SOCK_DGRAM if udp else socket.SOCK_STREAM)
    own.settimeout(15)
    own.connect((name, 7))
    return own
def ask(own):
    try:
        own.send(b'?\\n')
        return own.recv(100).decode().strip()
    except OSError as error: return type(error).__name__
sockets = [connect(target) for target in sys.argv[1:]]
while True:
    print(','.join(map(ask, sockets)), flush=True)
    if not sys.stdin.readline(): break
`

const small = { cpus: 0.1, mem: 32, update: { healthy_after: 0 } }
function serviceOn(host: string, field: 'service' | 'to', more = {}) {
  const ports = {
    tcp: { [field]: 7, private: true },
    udp: { [field]: 7, protocol: 'udp', private: false },
  }
  return { ...small, command: ['python3', '-c', server], ports, place: { on: { host } }, ...more }
}
const idle = (net: string) => ({
  ...small,
  net,
  place: { on: { host: 'h2' } },
  command: `exec sleep ${net === 'host' ? 100_001 : 100_002}`,
})

async function apply(service: object, role = ''): Promise<void> {
  await h1.write('/root/work.json', JSON.stringify({ service }))
  await soon('the scheduler', () => h1.run(`meseta apply -f work.json ${role}`))
}

function inTask(net: 'host' | 'bridge', command: string): string {
  const pid = `$(pgrep -fx 'sleep ${net === 'host' ? 100_001 : 100_002}')`
  return `exec nsenter --target ${pid} --mount --net ${command}`
}
const asking = (net, targets: string) => inTask(net, `python3 /root/client.py ${targets}`)

async function answers(net, targets: string, expected: string): Promise<void> {
  await soon(`${targets} to answer from the network ${net}`, async () => {
    assert.is((await h2.run(asking(net, targets))).trim(), expected)
    return true
  })
}

/** Of names. The addresses behind a bridge are closed without them too. */
const traces = (host: Host) =>
  host.run(
    'nft list tables | grep meseta | grep -v _private; ip -4 route show table all | grep -F 240.86; pgrep -f "names/[m]ain"; true',
  )

test.after(() => hosts.close())

onHosts('hosts stay untouched until a service has a port with a number', slow, async () => {
  ;[h1, h2] = (await hosts.add(2)) as [Host, Host]
  await h2.run('echo 0 > /proc/sys/net/ipv4/ip_forward')
  const tokens = (await h1.run('meseta init')).match(/(?<=^ *meseta join )\S+/gm) ?? []
  // The root of a test host is an overlay, on which the overlays of images cannot write.
  const units = {
    'var-lib-meseta.mount': '[Mount]\nWhat=/run/disk/data\nWhere=/var/lib/meseta\nOptions=bind\n',
    'meseta.service.d/disk.conf': '[Unit]\nRequiresMountsFor=/var/lib/meseta\n',
  }
  for (const [name, text] of Object.entries(units))
    await h2.write(`/etc/systemd/system/${name}`, text)
  await h2.run('mkdir /run/disk/data && systemctl start var-lib-meseta.mount')
  await h2.run(`meseta join ${tokens[1]} ${h1.address}`)
  await h2.write('/root/client.py', client)
  await apply({ plain: idle('host'), bridged: idle('bridge') })
  await soon('both clients', async () => (await h2.run('pgrep -cf "^sleep 10000"')) === '2\n')
  assert.is((await traces(h1)) + (await traces(h2)), '')
})

onHosts('an agent keeps logouts from deleting the shared memory of tasks', slow, async () => {
  assert.match(await h2.run('systemd-analyze cat-config systemd/logind.conf'), /^RemoveIPC=no$/m)
})

onHosts(
  'a new host rotates output at 50 MB, unless a document has its own size',
  slow,
  async () => {
    const talking = (name: string, bytes: string) => ({
      ...idle('host'),
      command: `yes $(seq -s '' 400) | head -c ${bytes}; touch ${name}; exec sleep 1000`,
    })
    await apply({
      usual: talking('usual', '51MB'),
      own: { ...talking('own', '1500kB'), output_max: '1MB' },
    })
    for (const [name, megabytes] of Object.entries({ usual: 50, own: 1 })) {
      const find = `find /var/lib/meseta/agent/slaves -type f -name ${name} -execdir stat -c %s stdout.1 ';'`
      assert.is(Math.round(Number(await soon(name, () => h2.run(find))) / 1e6), megabytes)
    }
  },
)

onHosts('nothing is left when the last such service is removed', slow, async () => {
  await apply({ brief: serviceOn('h1', 'service', { count: 0 }) })
  await soon('the name', () => h2.run(inTask('host', 'getent hosts brief')))
  await soon('the scheduler', () =>
    h1.run('{ meseta service rm brief || test $? = 3; } && echo removed'),
  )
  await soon('the rules to go', async () => (await traces(h1)) + (await traces(h2)) === '')
  await soon(
    "the host's resolv.conf",
    async () => (await h2.run(inTask('host', 'cat /etc/resolv.conf'))) === '',
  )
})

onHosts('a host without private ports leads no other machine to a service', slow, async () => {
  await apply({ far: serviceOn('h1', 'service', { aliases: ['remote'] }) })
  await answers('bridge', 'far', 'far 1')
  const [outsider] = (await hosts.add(1, { empty: true })) as [Host]
  const [address = ''] = (await h2.run(inTask('host', 'getent hosts far'))).split(' ')
  await outsider.run(`ip route add 240.86.0.0/16 via ${h2.address}`)
  assert.is((await outsider.try(`timeout 2 bash -c ': </dev/tcp/${address}/7'`)).code, 124)
})

onHosts('on its host, a name leads to all ports of an unhealthy container', slow, async () => {
  const env = { PORT_TCP: '7', PORT_UDP: '7', LISTEN: 'open' }
  const health = { command: 'false', interval: '1m', failures: 0 }
  const open = serviceOn('h2', 'to', { ports: {}, all_ports: true, env, health })
  await apply({ open: { ...open, aliases: ['open.example.test'] } })
  await answers('host', 'open open/udp open-0', 'open 1,open 1,open 1')
  await answers('bridge', 'open open/udp open.example.test', 'open 1,open 1,open 1')

  const outsider = hosts.all[2] as Host
  const [inner] =
    /10\.87\.[\d.]+/.exec(await h2.run('nft list ruleset | grep -A1 "chain all_ports"')) ?? []
  await h2.run(`bash -c ': </dev/tcp/${inner}/7'`)
  await outsider.run(`ip route add ${inner} via ${h2.address}`)
  assert.is((await outsider.try(`timeout 2 bash -c ': </dev/tcp/${inner}/7'`)).code, 124)
})

onHosts("a container has its own names, and Docker's resolver", slow, async () => {
  const programs = temporaryDirectory('programs')
  copyPrograms(['getent', 'hostname', 'mv'], programs)
  await h2.copy(dockerArchive({}, programs), '/srv')
  const lookUp = (...names: string[]) => names.map((name) => `getent hosts ${name}`).join('; ')
  const command = `{
    echo $HOSTNAME $(hostname) $(hostname -f) $(hostname -i)
    echo options attempts:3 >>/etc/resolv.conf || echo read-only
    echo 192.0.2.9 added >>/etc/hosts
    ${lookUp('own', 'added', 'extra', 'host.docker.internal')}
  } >$MESOS_SANDBOX/draft; mv $MESOS_SANDBOX/draft $MESOS_SANDBOX/seen; exec sleep 100003`
  const names = { domainname: 'example.test', extra_hosts: { extra: 'fd00::7' } }
  await apply({
    own: { ...idle('bridge'), image: '/srv/image.tar', all_ports: true, command, ...names },
  })
  const seen = await soon('its output', () =>
    h2.run('find /var/lib/meseta -name seen -exec cat {} +'),
  )
  const lines = seen
    .trim()
    .split('\n')
    .map((line) => line.split(/\s+/))
  const address = lines[0]?.[3] ?? ''
  assert.match(address, /^10\.87\./)
  assert.equal(lines, [
    ['own-0', 'own-0', 'own-0.example.test', address],
    [address, 'own.meseta.internal'],
    ['192.0.2.9', 'added'],
    ['fd00::7', 'extra'],
    ['10.87.0.1', 'host.docker.internal'],
  ])
  assert.not.match(await h2.run('cat /etc/hosts'), 'added')

  const ask = `const client = new dns.promises.Resolver()
    client.setServers(['127.0.0.11'])
    client.resolve4('open').then(String).then(console.log)
    const packets = require('/opt/meseta/node_modules/dns-packet')
    net.connect(53, '127.0.0.11')
      .end(packets.streamEncode({ type: 'query', questions: [{ name: 'open', type: 'A' }] }))
      .on('data', (data) => console.log(packets.streamDecode(data).answers[0].data))`
  await h2.write('/root/ask.js', ask)
  const [open] = (await h2.run(inTask('host', 'getent hosts open'))).split(' ')
  const inOwn = `nsenter --net --target $(pgrep -fx 'sleep 100003') /opt/node -e "$(cat /root/ask.js)"`
  assert.is(await soon('the answers', () => h2.run(inOwn)), `${open}\n${open}\n`)
})

onHosts('running tasks reach services on any host and in any network', slow, async () => {
  await apply({
    near: serviceOn('h2', 'service'),
    far: serviceOn('h1', 'service', { aliases: ['remote'] }),
    near_bridge: serviceOn('h2', 'to'),
    far_bridge: serviceOn('h1', 'to'),
  })
  const names = ['near', 'far', 'near_bridge', 'far_bridge']
  const targets = [...names, ...names.map((name) => `${name}/udp`), 'remote', 'far-0']
  const expected = [...names, ...names, 'far', 'far'].map((name) => `${name} 1`).join()
  for (const net of ['host', 'bridge']) await answers(net, targets.join(' '), expected)
  assert.match(
    await soon('the scheduler', () => h1.run('meseta service info far')),
    /by name +far:7, far:7\/udp; also as remote/,
  )
})

onHosts('other machines reach no private port, and no address behind a host', slow, async () => {
  const outsider = hosts.all[2] as Host
  await outsider.run(`ip route replace 240.86.0.0/16 via ${h1.address}`)
  const ask = (target: string, port: string, type: string) => {
    const talk = `exec 3<>/dev/${type}/${target}/${port} && echo >&3 && head -c 3 <&3`
    return outsider.try(['timeout', type === 'udp' ? '60' : '2', 'bash', '-c', talk])
  }
  const attempts = ['far', 'far_bridge'].map(async (name) => {
    const info = await soon('the scheduler', () => h1.run(`meseta service info ${name}`))
    const [tcp = '', udp = ''] = ['tcp', 'udp'].map(
      (port) => new RegExp(`\\b${port}:(\\d+)`).exec(info)?.[1],
    )
    const [address = ''] = (await h2.run(inTask('host', `getent hosts ${name}`))).split(' ')
    const all = [ask('h1', udp, 'udp'), ask('h1', tcp, 'tcp'), ask(address, '7', 'tcp')]
    return (await Promise.all(all)).map(({ code, stdout }) => stdout || code)
  })
  const timedOut = 124
  for (const found of await Promise.all(attempts)) assert.equal(found, ['far', timedOut, timedOut])
})

onHosts(
  "an agent closes its host's loopback to bridges, and routes for nobody else",
  slow,
  async () => {
    assert.match(await h2.run('iptables -S INPUT'), /-d 127.0.0.0.8 -i meseta0 .* -j DROP/)
    assert.match(await h2.run('iptables -S FORWARD'), '-P FORWARD DROP')
  },
)

test.leaveRestToRelease()

onHosts('the rules return after a reload of firewalls that drop by default', slow, async () => {
  const open = 'iif lo accept; ct state established,related accept; iif eth0 accept'
  await h1.run('nft flush ruleset && iptables -P FORWARD DROP')
  await h2.run(
    'nft -f /dev/stdin <<<"$(cat)"',
    `flush ruleset
    table inet filter {
      chain input { type filter hook input priority 0; policy drop; ${open}; }
      chain forward { type filter hook forward priority 0; policy drop; }
    }`,
  )
  const names = ['near', 'far', 'near_bridge', 'far_bridge', 'open']
  await answers('bridge', names.join(' '), names.map((name) => `${name} 1`).join())
  await h1.run('nft list tables | grep _private')
})

/** Replaces the instance of `late`, and waits until the old one has left the network. */
async function renew(version: number): Promise<string> {
  await apply({ late: serviceOn('h2', 'to', { env: { ROUND: `${version}` } }) })
  await answers('bridge', 'late', `late ${version}`)
  return soon('one instance', async () => {
    const ports = (await h1.run('meseta service info late')).match(/(?<=\btcp:)\d+/g)
    return ports.length === 1 && ports[0]
  })
}

const mappings = () => h2.run('iptables -t nat -S CNI-HOSTPORT-DNAT | sort')

onHosts('saved rules do not outlast their reload', slow, async () => {
  await renew(1)
  const before = await mappings()
  await h2.run(`iptables-save >saved.iptables
    nft list tables | grep meseta_ | while read table; do echo delete $table; nft list $table; done >saved.nft`)
  const port = await renew(2)
  const right = await soon('the end of the old mappings', async () => {
    const now = await mappings()
    return now.length === before.length && now
  })
  await h2.run('iptables-restore saved.iptables && nft -f saved.nft')
  await soon('the right mappings', async () => (await mappings()) === right)
  await answers('bridge', 'late', 'late 2')
  await soon('the closed port', () =>
    h2.run(`nft list $(nft list tables | grep _private) | grep 'tcp . ${port}'`),
  )
  await h2.run("nft add chain $(nft list tables ip | grep meseta_ | cut -d' ' -f2-) version_saved")
  await soon(
    'new rules for names',
    async () => !(await h2.run('nft list chains')).includes('version_saved'),
  )
  const table = '$(nft list tables | grep _private)'
  await h2.run(
    `sed -n "/^${table}/,/^}/p" saved.nft >merged.nft && grep version_ merged.nft && nft -f merged.nft`,
  )
  await soon('the end of merged rules', () =>
    h2.run(`[ $(nft list ${table} | grep -c dport) = 1 ]`).then(() => true),
  )
})

onHosts('old mappings go even if they are restored while the agent writes', slow, async () => {
  const old = `--dports ${await renew(2)} `
  assert.match(await mappings(), old)
  // It restores the saved rules once, just before the agent deletes the old container's marker.
  const wrapper = '/usr/local/sbin/iptables-restore'
  await h2.write(
    wrapper,
    `#!/bin/bash
    changes=$(cat)
    [[ $changes = *'-D POSTROUTING'* ]] && /usr/sbin/iptables-restore /root/saved.iptables && rm "$0"
    exec /usr/sbin/iptables-restore "$@" <<<"$changes"`,
  )
  await h2.run(`iptables-save >saved.iptables && chmod +x ${wrapper}`)
  await renew(3)
  await soon('the reload', () => h2.run(`[ ! -e ${wrapper} ]`).then(() => true))
  await soon('the end of the old mappings', async () => !(await mappings()).includes(old))
  await answers('bridge', 'late', 'late 3')
})

onHosts('tasks start beside a filter that only nft can read', slow, async () => {
  const open = 'iif lo accept; ct state established,related accept; iif eth0 accept'
  await h2.write(
    '/root/native.nft',
    `flush ruleset
    table ip filter {
      chain INPUT { type filter hook input priority 0; policy drop; ${open}; }
      chain FORWARD { type filter hook forward priority 0; policy drop; }
    }\n`,
  )
  await h2.run('nft -f native.nft')
  await renew(4)
  await answers('bridge', 'far_bridge near_bridge', 'far_bridge 1,near_bridge 1')
  assert.is(await h2.run('nft list chain ip filter FORWARD | grep -c meseta0'), '3\n')
  assert.match(await h2.run('nft list ruleset inet'), /"meseta0" ip daddr 127.0.0.0.8 .* drop/)
  await h1.run('meseta service rm late --yes')
})

onHosts('an unhealthy instance has a name, but its service refuses', slow, async () => {
  const health = { command: 'false', interval: '1m', failures: 0 }
  await apply({ near: serviceOn('h1', 'service', { health }) }, '--role shop')
  await answers('host', 'near-0.shop.meseta.internal near', 'shop/near 1,near 1')
  const { stderr } = await h2.try(asking('bridge', 'near.shop.meseta.internal'))
  assert.match(stderr, 'ConnectionRefusedError')
})

onHosts('other names go to the name server of the host, even after a change', slow, async () => {
  const upstream = `
    require('node:dgram').createSocket('udp4', function (data, { port, address }) {
      const packets = require('/opt/meseta/node_modules/dns-packet')
      const { id, questions, questions: [{ name }] } = packets.decode(data)
      const answers = [{ name, type: 'A', data: '192.0.2.1' }]
      this.send(packets.encode({ type: 'response', id, questions, answers }), port, address)
    }).bind(53)`
  const started = h2.start(['/opt/node', '-e', upstream])
  // As a DHCP client does it.
  await h2.run('echo nameserver 127.0.0.1 >/etc/resolv.new && mv /etc/resolv.new /etc/resolv.conf')
  for (const net of ['host', 'bridge'] as const) {
    await answers(net, 'far', 'far 1')
    const found = await soon('an answer', () => h2.run(inTask(net, 'getent ahostsv4 example.test')))
    assert.match(found, /^192\.0\.2\.1 /)
  }
  started.kill()
})

onHosts('a connection outlasts changes, and datagrams follow an update', slow, async () => {
  const talk = h2.start(asking('bridge', 'far near/udp'))
  const hears = (line: string) =>
    soon(line, async () => {
      talk.child.stdin.write('\n')
      return talk.stdout.includes(line)
    })
  await hears('far 1,near 1')
  await apply({ near: serviceOn('h2', 'service', { env: { NEW: 'version' } }) })
  await hears('far 1,near 2')
  talk.kill()
})

onHosts('names work without scheduler and agent, and survive a flush', slow, async () => {
  await h1.run('systemctl stop meseta')
  await h2.run('systemctl stop meseta && nft delete $(nft list tables | grep "ip meseta")')
  await answers('host', 'far near_bridge open', 'far 1,near_bridge 1,open 1')
})

onHosts('a host has the last table after a power loss', slow, async () => {
  const [address] = (
    await soon('the name', () => h2.run(inTask('host', 'getent hosts far')))
  ).split(' ')
  await h2.reboot()
  await soon('the rules', async () => (await h2.run(`python3 client.py ${address}`)) === 'far 1\n')
})

onHosts('nothing is left when an agent without tasks stops', slow, async () => {
  await h2.run('systemctl stop meseta')
  await soon('the rules to go', async () => (await traces(h2)) === '')
  assert.not.match(await h2.run('nft list ruleset'), 'meseta_')
})

onHosts('a host that leaves takes its rules out of the firewall', slow, async () => {
  const rules = () => h1.run('nft list ruleset | grep -o "meseta_[0-9a-f]*" | sort -u')
  assert.is.not(await rules(), '')
  await h1.run('meseta host leave --yes')
  assert.is(await rules(), '')
})

test.run()
