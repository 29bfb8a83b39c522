/**
 * Who reaches whom, on test hosts: each kind of sender against each kind of port.
 *
 *     h1  server and agent; all senders, and receivers
 *     h2  agent with a second address; receivers
 *     h3  agent with an IPv6 address, which h1 reaches through relays; receivers
 *
 * The probes are commands with the network and the user of their tasks, which is quicker than `task exec`.
 */
import { COMPOSE_PROJECT_LABEL } from '../../src/workloads/task-spec.ts'
import { type Host, Hosts, hostsProblem } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('the network policy on hosts')
const onHosts = test.skipIf(hostsProblem())
const slow = { timeoutMs: 400_000 }
const hosts = new Hosts()
let h1: Host
let h2: Host
let h3: Host

const soon = <T>(what: string, condition: () => Promise<T>) =>
  until(condition, { what, timeoutMs: 120_000, intervalMs: 300 })

/** Answers on TCP and UDP, over IPv4 and IPv6, at its declared ports and at those in `MORE`. */
const server = `
import os, select, socket
names = ['PORT_TCP', 'PORT_UDP', 'PORT_WEB', 'MORE']
own = []
for port in {int(os.environ[name]) for name in names if name in os.environ}:
    own.append(socket.create_server(('', port), family=socket.AF_INET6, dualstack_ipv6=True))
    own.append(socket.socket(socket.AF_INET6, socket.SOCK_DGRAM))
    own[-1].bind(('', port))
while True:
    for ready in select.select(own, [], [])[0]:
        if ready.type == socket.SOCK_DGRAM: ready.sendto(b'!', ready.recvfrom(9)[1])
        else:
            with ready.accept()[0] as client: client.send(b'!')
`

/** Prints the outcome for each `tcp|udp HOST PORT [SOURCE]`. */
const client = `
import socket, sys
def outcome(protocol, host, port, source=None):
    kind = socket.SOCK_DGRAM if protocol == 'udp' else socket.SOCK_STREAM
    try:
        family, _, _, _, address = socket.getaddrinfo(host, port, type=kind)[0]
        with socket.socket(family, kind) as own:
            own.settimeout(5)
            if source: own.bind((source, 0))
            own.connect(address)
            if protocol == 'udp': own.send(b'?')
            return 'open' if own.recv(9) else 'ended'
    except (ConnectionRefusedError, PermissionError): return 'refused'
    except OSError as error: return type(error).__name__
for target in sys.argv[1:]: print(outcome(*target.split()))
`

const pair = (field: 'service' | 'to') => ({
  tcp: { [field]: 7 },
  udp: { [field]: 7, protocol: 'udp' },
})
const inHostNetwork = { ports: pair('service') }
const bridged = { ports: pair('to') }
const inProject = (name: string, project_networks = {}) => ({
  all_ports: true,
  labels: { [COMPOSE_PROJECT_LABEL]: name },
  project_networks: { own: ['default'], ...project_networks },
})
const container = { ...bridged, env: { MORE: '9' } }

/** By their full names. `lab` and `shop` are teams, and the other roles are projects. */
const services: Record<string, readonly [host: string, fields: object]> = {
  plain: ['h1', inHostNetwork],
  bridged: ['h1', bridged],
  'lab/plain': ['h1', inHostNetwork],
  'lab/bridged': ['h1', bridged],
  'lab/far': ['h2', inHostNetwork],
  'lab/far-bridged': ['h2', bridged],
  'lab/unnamed': ['h2', { ports: { tcp: {}, udp: { protocol: 'udp' } } }],
  'lab/shared': ['h2', { ...inHostNetwork, reachable_from: ['shop/blog'] }],
  'lab/six': ['h3', inHostNetwork],
  'shop/plain': ['h1', { ports: ['tcp'] }],
  'shop/bridged': ['h1', { net: 'bridge' }],
  'shop/blog/app': ['h1', { ...inProject('blog'), ...container }],
  'wiki/app': [
    'h1',
    {
      ...inProject('wiki', { shared: ['front'] }),
      ...container,
      ports: { ...pair('to'), web: { to: 8, private: false } },
    },
  ],
  'wiki/far': ['h2', { ...inProject('wiki'), ...bridged }],
  'edge/app': ['h1', inProject('edge', { shared: ['front'] })],
  'vault/app': ['h1', inProject('vault', { internal: true })],
}

const senders = {
  operator: 'plain',
  "operator's container": 'bridged',
  lab: 'lab/plain',
  "lab's container": 'lab/bridged',
  shop: 'shop/plain',
  "shop's container": 'shop/bridged',
  'shop/blog': 'shop/blog/app',
  wiki: 'wiki/app',
  edge: 'edge/app',
  vault: 'vault/app',
}
type Sender = keyof typeof senders

/** The senders that each receiver refuses. */
const ofShop: Sender[] = ['shop', "shop's container", 'shop/blog']
const refusals: Record<string, Sender[]> = {
  plain: [],
  bridged: [],
  'lab/plain': ofShop,
  'lab/bridged': ofShop,
  'lab/far': ofShop,
  'lab/far-bridged': ofShop,
  'lab/unnamed': ofShop,
  'lab/six': ofShop,
  'lab/shared': ['shop', "shop's container"],
  'shop/blog/app': ['lab', "lab's container", 'wiki', 'edge', 'vault'],
  'wiki/app': ['shop/blog', 'vault'],
  'wiki/far': ['shop/blog', 'edge', 'vault'],
}

interface Task {
  readonly pid: string
  readonly ports: Record<string, number>
  /** Behind the bridge. */
  readonly address: string | undefined
}
const tasks = new Map<string, Task>()
const taskOf = (name: string) => tasks.get(name) as Task
const hostOf = (name: string) => hosts.all.find((each) => each.name === services[name]?.[0]) as Host
const sixOf = (host: Host) => `fd00::${host.name.slice(1)}`

function documentOf(name: string, host: string, fields: object) {
  const command = ['python3', '-c', server, `task:${name}`]
  const small = { cpus: 0.01, mem: 64, update: { healthy_after: 0 } }
  return { ...small, command, place: { on: { host } }, ...fields }
}

async function apply(all: typeof services): Promise<void> {
  const roleOf = ([name]: [string, unknown]) => name.split('/').slice(0, -1).join('/')
  for (const [role, own] of Map.groupBy(Object.entries(all), roleOf)) {
    const documents = own.map(([name, given]) => [
      name.split('/').at(-1),
      documentOf(name, ...given),
    ])
    const service = Object.fromEntries(documents)
    await h1.run('cat >work.json', JSON.stringify({ service }))
    await h1.run(`meseta apply -f work.json ${role && `--role ${role}`}`)
  }
}

async function findTask(name: string, host = hostOf(name)): Promise<Task> {
  const script = `pid=$(pgrep -nf '^python3 .*task:${name}$') && echo $pid &&
    nsenter -t $pid -n ip -4 -br address show eth0`
  const found = await host.run(script)
  const { instances } = JSON.parse(await h1.run(`meseta service info ${name} -o json`))
  return {
    pid: found.split('\n')[0] as string,
    ports: instances[0].ports,
    address: /10\.87\.[\d.]+/.exec(found)?.[0],
  }
}

/** Runs a shell line with the network, the files and the user of a task on h1. */
function inTask(name: string, command: string): Promise<string> {
  const { pid } = taskOf(name)
  return h1.run(`nsenter -t ${pid} --mount --net --setuid $(stat -c %u /proc/${pid}/) ${command}`)
}

/** The outcomes, by target. */
async function probe(sender: Sender, targets: readonly string[]): Promise<Record<string, string>> {
  const words = targets.map((each) => `'${each}'`).join(' ')
  const lines = (await inTask(senders[sender], `python3 /srv/client.py ${words}`)).split('\n')
  return Object.fromEntries(targets.map((target, at) => [target, lines[at] as string]))
}

async function expect(sender: Sender, outcome: string, ...targets: string[]): Promise<void> {
  const expected = Object.fromEntries(targets.map((target) => [target, outcome]))
  assert.equal(await probe(sender, targets), expected, `from ${sender}`)
}

const becomes = (sender: Sender, outcome: string, ...targets: string[]) =>
  soon(`${targets} to be ${outcome}`, () => expect(sender, outcome, ...targets).then(() => true))

const domainOf = (name: string) => `${name.split('/').reverse().join('.')}.meseta.internal`

/** All ways to its TCP and UDP port. Containers have no route for IPv6, and a loopback of their own. */
function waysTo(name: string, isFromHostNetwork: boolean): string[] {
  const host = hostOf(name)
  const { ports, address } = taskOf(name)
  const overSix = isFromHostNetwork && address === undefined ? [sixOf(host)] : []
  const loopback = isFromHostNetwork && host === h1 ? ['127.0.0.1'] : []
  const addresses = [...(host === h3 ? [] : [host.address]), ...overSix, ...loopback]
  return (['tcp', 'udp'] as const).flatMap((protocol) => [
    ...(name === 'lab/unnamed' ? [] : [`${protocol} ${domainOf(name)} 7`]),
    // A server in the host's network answers a datagram from the address of the bridge.
    ...addresses
      .filter(() => protocol === 'tcp' || isFromHostNetwork || host !== h1 || address)
      .map((each) => `${protocol} ${each} ${ports[protocol]}`),
    ...(host === h1 && address !== undefined ? [`${protocol} ${address} 7`] : []),
  ])
}

test.after(() => hosts.close())

onHosts(
  'each kind of sender reaches the ports that are open to it, and no other',
  slow,
  async () => {
    ;[h1, h2, h3] = (await hosts.add(3)) as [Host, Host, Host]
    for (const host of hosts.all) {
      await host.makeCommandsPatient()
      await host.run(`ip address add ${sixOf(host)}/64 dev eth0 nodad`)
    }
    await h3.run(`printf '[agent]\\nip = "%s"\\n' ${sixOf(h3)} >>/etc/meseta/config.toml`)
    const [, token] = (await h1.run('meseta init --proxy')).match(/(?<=^ *meseta join )\S+/gm) ?? []
    await Promise.all([h2, h3].map((host) => host.run(`meseta join ${token} ${h1.address}`)))
    // Meseta must turn it on for its own bridge.
    await h1.run('sysctl -qw net.bridge.bridge-nf-call-ip{,6}tables=0')
    for (const host of hosts.all) await host.write('/srv/client.py', client)
    await soon('the scheduler', () => h1.run('meseta service ls >/dev/null && echo up'))
    await h1.run('meseta team add lab && meseta team add shop')
    await apply(services)
    for (const name of Object.keys(services))
      tasks.set(name, await soon(name, () => findTask(name)))
    const names = Object.keys(refusals)
    await becomes('operator', 'open', ...names.flatMap((name) => waysTo(name, true)))
    await becomes('shop', 'refused', `tcp ${sixOf(h2)} ${taskOf('lab/far').ports.tcp}`)

    for (const sender of Object.keys(senders) as Sender[]) {
      const isInHostNetwork = taskOf(senders[sender]).address === undefined
      const expected = names.flatMap((name) =>
        waysTo(name, isInHostNetwork).map((way) => [
          way,
          refusals[name]?.includes(sender) ? 'refused' : 'open',
        ]),
      )
      const outcomes = await probe(
        sender,
        expected.map(([way]) => way as string),
      )
      assert.equal(outcomes, Object.fromEntries(expected), `from ${sender}`)
    }
  },
)

onHosts("a project's published port is open, and its undeclared ports are not", slow, async () => {
  const { address, ports } = taskOf('wiki/app')
  const published = ['tcp app.wiki.meseta.internal 8', `tcp ${h1.address} ${ports.web}`]
  const undeclared = ['tcp app.wiki.meseta.internal 9', `tcp ${address} 9`, `udp ${address} 9`]
  await expect('shop/blog', 'open', ...published)
  await expect('shop/blog', 'refused', ...undeclared)
  await expect('edge', 'open', ...undeclared)
})

onHosts('a container with only internal networks does not reach the outside', slow, async () => {
  for (const host of [h1, h2]) host.start(['env', 'MORE=9000', 'python3', '-c', server])
  const outside = [`tcp ${h2.address} 9000`, `udp ${h2.address} 9000`, 'tcp 10.87.0.1 9000']
  for (const sender of ['wiki', "shop's container", 'shop'] as const)
    await becomes(sender, 'open', ...outside)
  await expect('vault', 'refused', ...outside)
})

onHosts('a container gains nothing by another address', slow, async () => {
  const inShop = (command: string) =>
    h1.run(`nsenter -t ${taskOf('shop/bridged').pid} -n ${command}`)
  const lab = taskOf('lab/bridged')
  await inShop('ip address add 10.87.200.1/16 dev eth0')
  await expect("shop's container", 'refused', `tcp ${lab.address} 7 10.87.200.1`)
  await expect("shop's container", 'open', `tcp ${taskOf('bridged').address} 7 10.87.200.1`)

  const [local] =
    /fe80:[\da-f:]+/.exec(await inTask('lab/bridged', 'ip -6 address show eth0')) ?? []
  await becomes("operator's container", 'open', `tcp ${local}%eth0 7`)
  await expect("shop's container", 'refused', `tcp ${local}%eth0 7`)
  await expect('shop', 'refused', `tcp ${local}%meseta0 7`)

  const taken = taskOf('bridged').address
  await inShop(`ip address add ${taken}/32 dev eth0`)
  await expect("shop's container", 'TimeoutError', `tcp ${lab.address} 7 ${taken}`)
  await inShop(`ip address delete ${taken}/32 dev eth0`)
})

onHosts('a broadcast reaches only the containers that are open to its sender', slow, async () => {
  const script = `
import socket
own = socket.socket(type=socket.SOCK_DGRAM)
own.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
own.settimeout(1)
own.sendto(b'?', ('10.87.255.255', 7))
while True: print(own.recvfrom(9)[1][0], flush=True)`
  await h1.write('/srv/broadcast.py', script)
  const reaches = async (sender: string, ...names: string[]) => {
    const answering = await inTask(sender, 'python3 /srv/broadcast.py 2>/dev/null; true')
    const expected = names.map((name) => taskOf(name).address)
    assert.equal(answering.trim().split('\n').sort(), expected.sort())
  }
  await reaches('shop/bridged', 'bridged', 'shop/blog/app', 'wiki/app')
  await reaches('vault/app', 'bridged', 'lab/bridged')
})

onHosts('an init task and a sidecar have the rules of their instance', slow, async () => {
  const target = "'tcp plain.lab.meseta.internal 7'"
  const init = { first: { command: `python3 /srv/client.py ${target} | grep refused`, mem: 64 } }
  const sidecar = { beside: { command: 'exec sleep 1000' } }
  await apply({
    'shop/group': ['h1', { ...bridged, init, sidecar }],
    'shop/plain-group': ['h1', { ...inHostNetwork, init, sidecar }],
  })
  const ways = ['group', 'plain-group'].map((name) => `tcp ${name}.shop.meseta.internal 7`)
  await becomes('shop', 'open', ...ways)
  await expect('lab', 'refused', ...ways)
})

onHosts('service info names the teams and projects that were refused', slow, async () => {
  const refused = async (name: string) => {
    const { access } = JSON.parse(await h1.run(`meseta service info ${name} -o json`))
    return access.refused.map(({ from }: { from: string }) => from).sort()
  }
  await soon('the reports', async () => {
    assert.equal(await refused('lab/six'), ['shop', 'shop/blog'])
    assert.equal(await refused('wiki/app'), ['shop/blog', 'vault'])
    return true
  })
  const printed = await h1.run('meseta service info lab/six')
  assert.match(printed, /^refused +shop\S* \(\w+ ago\), shop\S* \(\w+ ago\)\. To admit one/m)
})

onHosts('a route leads every task to a private and closed port on another host', slow, async () => {
  await apply({ 'lab/routed': ['h2', { ...bridged, route: { kind: 'tcp', listen: 7007 } }] })
  for (const sender of ['shop', "shop's container"] as const)
    await becomes(sender, 'open', `tcp ${h1.address} 7007`)
})

onHosts("doctor names a team's tasks only if the rules do not restrict them", slow, async () => {
  const warnings = async () => (await h1.try('meseta doctor')).stdout.match(/^warn +tasks of .*/gm)
  await apply({ 'shop/rooted': ['h2', { user: 'root' }] })
  assert.equal(await soon('the warning', warnings), [
    "warn  tasks of shop may reach the services of other teams (shop/rooted): each runs in the host's network as root, who belongs to no single team",
  ])
})

onHosts("an administrator's command in a team's role is a task of that team", slow, async () => {
  const command = "python3 /srv/client.py 'tcp plain.lab.meseta.internal 7'"
  const outcomeIn = (role: string) =>
    h1.run(`meseta run --role ${role} --cpus 0.01 -- ${command} 2>/dev/null`)
  assert.match(await outcomeIn('shop/eu'), /^refused$/m)
  assert.match(await outcomeIn('eng'), /^open$/m)
})

onHosts('reachable_from changes without a restart', slow, async () => {
  const ways = waysTo('lab/bridged', false)
  await apply({ 'lab/bridged': ['h1', { ...bridged, reachable_from: ['shop'] }] })
  await becomes("shop's container", 'open', ...ways)
  await apply({ 'lab/bridged': ['h1', bridged] })
  await becomes("shop's container", 'refused', ...ways)
  assert.equal(await findTask('lab/bridged'), taskOf('lab/bridged'))
})

async function whileResolverIsStopped(action: () => Promise<void>): Promise<void> {
  const resolver = "$(pgrep -f '[n]ames/main')"
  await h1.run(`kill -STOP ${resolver}`)
  await action().finally(() => h1.run(`kill -CONT ${resolver}`))
}

const waitingTasks = () => h1.run('find /var/lib/meseta -name "*.pending"')

async function expectToWait(name: string, fields: object): Promise<void> {
  await apply({ [name]: ['h1', fields] })
  await soon('it to wait', waitingTasks)
  assert.is((await h1.try(`pgrep -f '^python3 .*task:${name}$'`)).code, 1)
}

async function expectRefusalInNewTask(name: string): Promise<void> {
  tasks.set(name, await soon(name, () => findTask(name, h1)))
  assert.is(await inTask(name, "python3 /srv/client.py 'tcp 127.0.0.1 31999'"), 'refused\n')
}

onHosts('a task starts only when its host has its rules', slow, async () => {
  await whileResolverIsStopped(() => expectToWait('lab/late', { ports: { tcp: 31_999 } }))
  await becomes('lab', 'open', 'tcp 127.0.0.1 31999')
  await expect('shop', 'refused', 'tcp 127.0.0.1 31999')
})

onHosts('a task without ports need not wait if the host has the rules of its team', slow, () =>
  whileResolverIsStopped(async () => {
    await apply({ 'shop/quick': ['h1', {}] })
    await expectRefusalInNewTask('shop/quick')
    assert.is(await waitingTasks(), '')
  }),
)

onHosts("a new team's first task waits, although it has no ports", slow, async () => {
  await whileResolverIsStopped(async () => {
    await h1.run('meseta team add fresh')
    await expectToWait('fresh/first', {})
  })
  await expectRefusalInNewTask('fresh/first')
})

onHosts('on a host that cannot load its rules, tasks start and doctor says so', slow, async () => {
  const refusing = `#!/bin/sh
    [ "$1" = -f ] || exec /usr/sbin/nft "$@"
    rules=$(cat)
    case $rules in *_policy*) echo 'Operation not supported' >&2; exit 1;; esac
    echo "$rules" | /usr/sbin/nft -f -`
  await h2.write('/usr/local/sbin/nft', refusing, 0o755)
  await apply({ 'lab/anyway': ['h2', inHostNetwork] })
  await soon('the task', () => findTask('lab/anyway', h2))
  const findings = async () => (await h2.try('meseta doctor')).stdout
  assert.match(
    await findings(),
    /^warn +the tasks on h2 may reach the closed ports.*not supported/m,
  )
  await h2.run('rm /usr/local/sbin/nft')
  await soon('the rules', async () => /^ok +this host keeps its tasks from/m.test(await findings()))
})

onHosts('a host that leaves removes its rules', slow, async () => {
  assert.match(await h3.run('nft list tables'), '_policy')
  await h3.run('meseta host leave --yes')
  assert.not.match(await h3.run('nft list tables'), 'meseta')
})

onHosts('a host keeps its rules while its agent is down, and repairs them', slow, async () => {
  // Otherwise the daemon would start it again.
  await h1.run('kill -STOP $(cat /var/lib/meseta/daemon.pid)')
  await h1.run("kill -KILL $(pgrep -f '[-]-name=agent')")
  const ways = [...waysTo('lab/plain', true), ...waysTo('lab/far', true)]
  await expect('shop', 'refused', ...ways)
  await h1.run("nft delete table $(nft list tables | grep -o 'inet meseta_.*_policy')")
  await becomes('shop', 'refused', ...ways)
  await expect('lab', 'open', ...ways)
})

test.run()
