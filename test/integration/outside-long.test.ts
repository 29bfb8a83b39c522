/**
 * What a machine outside the cluster reaches through a host whose tasks run behind a bridge.
 *
 *     h1  server and agent
 *     h2  agent without names, with a second network behind it
 *     h3  not in the cluster. It routes all other networks through h2
 */
import { type Host, Hosts, hostsProblem } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('from outside')
const onHosts = test.skipIf(hostsProblem())
const slow = { timeoutMs: 400_000 }
const hosts = new Hosts()
let h1: Host
let h2: Host
let outsider: Host

const soon = <T>(what: string, condition: () => Promise<T>) =>
  until(condition, { what, timeoutMs: 120_000, intervalMs: 500 })

const listen = `exec python3 -c 'import signal, socket
all = [socket.create_server(("", port), family=socket.AF_INET6, dualstack_ipv6=True) for port in (80, 81, 82)]
signal.pause()'`
const neighbour = { ip: '10.50.0.2/80', ip6: 'fd50::2/80' }

async function connects(host: Host, target: string, prefix = ''): Promise<boolean> {
  return (await host.try(`${prefix} timeout 2 bash -c ': </dev/tcp/${target}'`)).code === 0
}

/** The names of the targets that the outsider reaches. */
async function reached(targets: Record<string, string>): Promise<string[]> {
  const answers = await Promise.all(Object.values(targets).map((each) => connects(outsider, each)))
  return Object.keys(targets).filter((_, index) => answers[index])
}

async function addNeighbour(): Promise<void> {
  await h2.write('/root/listen.sh', listen)
  await h2.run(`set -e; ip netns add lan; ip link add lan up type veth peer name eth0 netns lan
    ip addr add 10.50.0.1/24 dev lan; ip addr add fd50::1/64 dev lan nodad; ip addr add fd99::2/64 dev eth0 nodad
    ip netns exec lan sh -ec 'ip link set eth0 up; ip addr add 10.50.0.2/24 dev eth0; ip addr add fd50::2/64 dev eth0 nodad
      ip route add default via 10.50.0.1; ip route add default via fd50::1'
    systemd-run --property NetworkNamespacePath=/run/netns/lan sh /root/listen.sh`)
  await soon('the neighbour', () => connects(h2, neighbour.ip6))
}

/** Starts a service on h2. Resolves with a command that enters its network, and with its addresses. */
async function start(name: string, fields: object) {
  const service = {
    command: `${listen} ${name}`,
    cpus: 0.1,
    mem: 32,
    place: { on: { host: 'h2' } },
  }
  await h1.write(
    '/root/work.json',
    JSON.stringify({ service: { [name]: { ...service, ...fields } } }),
  )
  await soon('the scheduler', () => h1.run('meseta apply -f work.json'))
  const pid = await soon(name, () => h2.run(`pgrep -f '^python3 .* ${name}$'`))
  const inside = `nsenter --net --target ${pid.trim()}`
  const listed = await h2.run(`${inside} ip -brief addr show scope global`)
  const targets = listed.match(/[\da-f.:]+(?=\/)/g).map((address) => `${address}/80`)
  for (const target of targets) await soon(target, () => connects(h2, target))
  return { inside, targets }
}

const policyOf = async (program: string) => (await h2.run(`${program} -S FORWARD`)).split(/\s/)[2]

let web: Record<string, string>

test.after(() => hosts.close())

onHosts('only the ports that a document publishes pass the firewall', slow, async () => {
  ;[h1, h2] = await hosts.add(2)
  ;[outsider] = await hosts.add(1, { empty: true })
  await h2.run(`sysctl -w net.ipv4.ip_forward=0; iptables -A INPUT -s ${outsider.address} -j DROP`)
  await addNeighbour()
  await outsider.run(`ip addr add fd99::3/64 dev eth0 nodad; ip route replace default via fd99::2
    ip route replace default via ${h2.address}`)
  const tokens = (await h1.run('meseta init')).match(/(?<=^ *meseta join )\S+/gm) ?? []
  const settings = '[agent]\nnames = false\nnetwork_cni_config_dir = "/etc/cni/test"\n'
  await h2.write('/etc/meseta/config.toml', settings)
  await h2.run(`meseta join ${tokens[1]} ${h1.address}`)

  const ports = {
    sql: { to: 80 },
    open: { to: 81, private: false },
    fixed: { to: 82, host: 31_082 },
  }
  const { targets } = await start('web', { ports })
  const info = await h1.run('meseta service info web')
  assert.match(info, /^private ports +.*sql.*write private = false in it$/m)
  const mapped = Object.keys(ports).map((name) => [
    name,
    `${h2.address}/${new RegExp(`\\b${name}:(\\d+)`).exec(info)[1]}`,
  ])
  web = { ...Object.fromEntries(mapped), address: targets[0], neighbour: neighbour.ip }
  await soon('the other agent to be admitted', () => connects(h1, web.sql))
  assert.equal(await reached(web), ['open', 'fixed'])
})

onHosts('that holds after a reload of the firewall, even if the agent was down', slow, async () => {
  await h2.run('systemctl stop meseta && nft flush ruleset && systemctl start meseta')
  await soon('the mappings', () => connects(outsider, web.open))
  assert.equal(await reached(web), ['open', 'fixed'])
})

onHosts("an operator's networks route for nobody else, also with IPv6", slow, async () => {
  for (const [index, type] of ['bridge', 'ptp'].entries()) {
    const ranges = [[{ subnet: `10.6${index}.0.0/24` }], [{ subnet: `fd6${index}::/64` }]]
    const ipam = { type: 'host-local', ranges, routes: [{ dst: '0.0.0.0/0' }, { dst: '::/0' }] }
    const name = `own-${type}`
    const config = { cniVersion: '0.4.0', name, type, isGateway: true, ipMasq: true, ipam }
    await h2.write(`/etc/cni/test/${name}.conf`, JSON.stringify(config))
    const { inside, targets } = await start(name, { net: name })
    for (const target of Object.values(neighbour))
      await soon(`${target} from ${name}`, () => connects(h2, target, inside))
    web = { ...web, [`${type}4`]: targets[0], [`${type}6`]: targets[1], neighbour6: neighbour.ip6 }
  }
  assert.equal(await reached(web), ['open', 'fixed'])
})

onHosts('an administrator may make it a router, but not to the tasks', slow, async () => {
  await h2.run('iptables -P FORWARD ACCEPT && ip6tables -P FORWARD ACCEPT')
  await soon('the agent to notice', async () =>
    (await h2.journal()).includes('ip6tables has been set'),
  )
  assert.equal(await reached(web), ['open', 'fixed', 'neighbour', 'neighbour6'])
  assert.match((await h2.try('meseta doctor')).stdout, /^warn +this host forwards packets/m)
})

onHosts('a trusted address, as of Traefik or Prometheus, reaches private ports', slow, async () => {
  await h2.run(`echo 'trusted_networks = ["${outsider.address}"]' >>/etc/meseta/config.toml`)
  await h2.run('systemctl restart meseta')
  await soon('the private port', () => connects(outsider, web.sql))
  await h2.run("sed -i '/^trusted_networks/d' /etc/meseta/config.toml")
})

onHosts('a router stays one, and closes addresses with legacy iptables alone', slow, async () => {
  await h1.run('for name in web own-bridge own-ptp; do meseta service rm $name --yes; done')
  await h2.run(`update-alternatives --set iptables /usr/sbin/iptables-legacy && rm /usr/sbin/nft
    echo net.ipv4.ip_forward=1 >/etc/sysctl.d/router.conf && sync`)
  await h2.reboot()
  await h2.run('sysctl -w net.ipv4.ip_forward=1')
  await addNeighbour()
  const { targets } = await start('fixed', { ports: { http: { to: 80, host: 31_080 } } })
  const all = { fixed: `${h2.address}/31080`, address: targets[0], neighbour: neighbour.ip }
  assert.equal(await reached(all), ['fixed', 'neighbour'])
  assert.is(await policyOf('iptables'), 'ACCEPT')
  assert.not.match((await h2.try('meseta doctor')).stdout, 'this host forwards packets')
})

test.run()
