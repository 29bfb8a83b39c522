/**
 * What crosses hosts, on three test hosts with logins and systemd. The cluster is set up by hand
 * with the program that writes format 2, and then upgraded.
 *
 *     h1      broker, master, scheduler, proxy, and the operator
 *     h2, h3  agents
 */
import { type Host, Hosts, hostsProblem } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('across hosts')
const onHosts = test.skipIf(hostsProblem())
const slow = { timeoutMs: 300_000 }
const hosts = new Hosts()
let server: Host
let agents: Host[]

const operator = 'MESETA_CONFIG=/root/meseta-security/credentials/admin.toml meseta'
const meseta = (line: string, input?: string) => server.run(`${operator} ${line}`, input)
const soon = <T>(what: string, condition: () => Promise<T>) =>
  until(condition, { what, timeoutMs: 120_000, intervalMs: 1000 })

const web = `
[service.web]
command = 'hostname >index.html; echo "serving on $(hostname)"; exec busybox httpd -f -p $PORT'
count = 2
ports = ["http"]
route = 8080
health = { http = "/", interval = "1s", failures = 0 }
update = { healthy_after = "1s" }
`

interface Instance {
  readonly index: number
  readonly task_id: string
  readonly hostname: string
}

async function instances(): Promise<Instance[]> {
  return JSON.parse(await meseta('service info web -o json')).instances
}

/** The hosts that answer some requests to the proxy. Rejects if a request fails. */
async function answering(): Promise<string> {
  const answers = await server.run('curl -fsS "http://h1:8080/?[1-20]"')
  return [...new Set(answers.trim().split('\n'))].sort().join()
}

async function installFormerRelease(host: Host): Promise<void> {
  await host.run(`set -e
    mkdir /opt/former
    tar xzf /opt/meseta/test/data/release-0.2.0/program.tar.gz -C /opt/former
    ln -s /opt/meseta/node_modules /opt/former
    sed -i s,/opt/meseta,/opt/former, /usr/bin/meseta`)
}

/** Gives a node its login and settings, and starts its unit. */
async function startNode(host: Host, unit: string, login: string, settings: string[] = []) {
  const token = await server.run(`meseta security issue ${login} --join`)
  const directory = `/etc/meseta/${unit}`
  await host.run(`meseta join --dir ${directory} - && chown -R meseta ${directory}`, token)
  const variables = [`MESETA_CONFIG=${directory}/config.toml`, ...settings]
  await host.write(`/etc/default/${unit}`, variables.join('\n'))
  await host.run(`systemctl enable --now ${unit}`)
}

test.after(() => hosts.close())

onHosts('a route leads to instances on other hosts', slow, async () => {
  ;[server, ...agents] = (await hosts.add(3)) as [Host, ...Host[]]
  await Promise.all(hosts.all.map(installFormerRelease))
  await server.run(`meseta security init --brokers h1 --masters m1 &&
    mkdir -p /etc/nats && cp meseta-security/brokers/h1/* /etc/nats`)
  await server.start('nats-server -c /etc/nats/nats.conf').says(/Server is ready/)
  await startNode(server, 'meseta-master', 'master m1', [
    'MESETA_MASTER_LEASE_MS=10000',
    'MESETA_MASTER_AGENT_PING_TIMEOUT_MS=6000',
  ])
  await startNode(server, 'meseta@scheduler', 'node scheduler')
  await startNode(server, 'meseta@proxy', 'node proxy', ['MESETA_PROXY_LISTEN=0.0.0.0:80'])
  for (const host of agents) {
    const resources = 'MESETA_AGENT_RESOURCES="cpus:2.5;mem:1024;ports:[31000-31999]"'
    await startNode(host, 'meseta-agent', `agent ${host.name}`, [resources])
  }
  // Without names it overlooks an agent that answers late, and the other would get both instances.
  await meseta('wait --timeout 5m m1 h2 h3')
  await server.write('/root/web.toml', web)
  await soon('the scheduler to take the service', () => meseta('apply -f web.toml'))
  await soon('both instances to answer', async () => (await answering()) === 'h2,h3')
})

onHosts('tasks run on while all nodes are upgraded at once', slow, async () => {
  const processes = () => Promise.all(agents.map((host) => host.run('pgrep --oldest -x busybox')))
  const before = await instances()
  const processesBefore = await processes()
  const unitsOf = (host: Host) =>
    host === server ? 'meseta-master meseta@scheduler meseta@proxy' : 'meseta-agent'
  for (const host of hosts.all) await host.run(`systemctl stop ${unitsOf(host)}`)
  for (const host of hosts.all) {
    await host.install()
    await host.run(`systemctl daemon-reload && systemctl start ${unitsOf(host)}`)
  }
  await meseta('wait --timeout 5m m1 scheduler h2 h3 proxy')
  await soon('both instances to answer', async () => (await answering()) === 'h2,h3')
  const ids = (all: Instance[]) => all.map(({ task_id }) => task_id).sort()
  assert.equal(ids(await soon('the scheduler to answer', instances)), ids(before))
  assert.equal(await processes(), processesBefore)
})

onHosts('logs and exec reach the host of each task', slow, async () => {
  const all = await instances()
  assert.equal(all.map(({ hostname }) => hostname).sort(), ['h2', 'h3'])
  for (const { index, task_id, hostname } of all) {
    assert.is(await meseta(`service logs web ${index}`), `serving on ${hostname}\n`)
    const output = await meseta(`task exec -i ${task_id} cat - index.html`, 'typed\n')
    assert.is(output, `typed\n${hostname}\n`)
  }
})

/** What `mpi-ring.c` printed: the messages in the order of the ranks, and the hosts. */
function ringOf(output: string) {
  const lines = output.trim().split('\n').sort()
  const parts = lines.map((line) => line.split(' on '))
  return { got: parts.map(([got]) => got), on: [...new Set(parts.map(([, on]) => on))].sort() }
}

const ring = { got: ['0 of 3 got 2', '1 of 3 got 0', '2 of 3 got 1'], on: ['h2', 'h3'] }

onHosts(
  'Open MPI passes messages between hosts that have bridges for containers',
  slow,
  async () => {
    for (const host of agents) {
      await host.run(`set -e
      for kind in openmpi mpich; do
        mpicc.$kind -o /usr/local/bin/ring-$kind /opt/meseta/test/data/mpi-ring.c
      done
      ip link add docker0 up type bridge
      ip address add 172.17.0.1/16 dev docker0
      ip link add veth0 up master docker0 type veth peer name veth1
      ip link set veth1 up`)
    }
    assert.equal(ringOf(await meseta('mpi -n 3 --cpus 1 ring-openmpi')), ring)
  },
)

onHosts('so does MPICH, and Ctrl-C ends its ranks on all hosts', slow, async () => {
  // It does not run to its end, because Debian's MPICH may hang there. See docs/run/parallel.md.
  const command = server.start(`exec env ${operator} mpi -n 3 --cpus 1 ring-mpich wait`)
  await command.says(/(got.*\n.*){3}/)
  assert.equal(ringOf(command.stdout), ring)
  command.kill('SIGINT')
  assert.is((await command.ended).code, 130)
  for (const host of agents) {
    await soon('the ranks to end', async () => (await host.try('pgrep ring-mpich')).code === 1)
  }
})

onHosts('a drain moves an instance to another host', slow, async () => {
  await meseta('agent drain h3 --wait')
  assert.is(await answering(), 'h2')
  const places = async () => (await instances()).map(({ hostname }) => hostname).join()
  await soon('both instances to be on h2', async () => (await places()) === 'h2,h2')
  await meseta('agent activate h3')
})

onHosts('an MPI program fails when one of its hosts loses power', slow, async () => {
  const command = server.start(`${operator} mpi -n 3 --cpus 1 ring-openmpi wait`)
  await command.says(/(got.*\n.*){3}/)
  await agents[1]!.powerOff()
  const { code, stderr } = await command.ended
  assert.is.not(code, 0)
  assert.match(stderr, 'h3')
  await soon('the ranks to end', async () => (await agents[0]!.try('pgrep ring-')).code === 1)
})

test.run()
