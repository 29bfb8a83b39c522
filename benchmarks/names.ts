/**
 * What names and the network policy cost, on three test hosts with 1,000 services of 20 teams: the
 * throughput of a connection by name, new connections a second, the time until a change is in the kernel
 * of every host, and the bytes that are sent for it.
 *
 * node build/benchmarks/names.js [--json] [--services N] [--rounds N] [--seconds N]
 *
 * The references are a direct connection to the same instance, the same task with the rules of the policy
 * switched off, and the size of the whole table.
 */
import { parseArgs } from 'node:util'
import Table from 'cli-table3'
import { type Host, Hosts, hostsProblem } from '../test/support/hosts/index.ts'
import { until } from '../test/support/wait.ts'
import { median } from './support/statistics.ts'

const { values: flags } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
    services: { type: 'string', default: '1000' },
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: '1' },
  },
})
const services = Number(flags.services)
const rounds = Number(flags.rounds)
const measuredMs = Number(flags.seconds) * 1000
const TEAMS = 20

const sink = `require('node:net').createServer((socket) => socket.on('error', () => {}).resume())
  .listen(process.env.PORT)`

/** Prints the bytes per second that it could send to HOST PORT. */
const source = `
const socket = require('node:net').connect(process.argv[2], process.argv[1], async () => {
  const chunk = Buffer.alloc(2 ** 20)
  const begin = performance.now()
  while (performance.now() - begin < ${measuredMs}) await new Promise((sent) => socket.write(chunk, sent))
  console.log(socket.bytesWritten / (performance.now() - begin) * 1000)
  process.exit()
})`

/** Prints how many connections per second it could make to HOST PORT, eight at a time. */
const caller = `
require('node:dns').lookup(process.argv[1], (_, address) => {
  let count = 0
  const call = () => {
    const socket = require('node:net').connect(process.argv[2], address, () => {
      count++
      socket.resetAndDestroy()
      call()
    })
  }
  for (let index = 0; index < 8; index++) call()
  setTimeout(() => process.stdout.write(String(count / ${measuredMs} * 1000), process.exit), ${measuredMs})
})`

/** Prints each difference with its time and size. */
const listener = `
const { connect } = await import('/opt/meseta/node_modules/nats/index.js')
const { unpack } = await import('/opt/meseta/node_modules/msgpackr/node-index.js')
const nats = await connect({ servers: 'h1' })
nats.subscribe('meseta.names.event', { callback(_, { data }) {
  const { from, to } = unpack(data).names_changed
  if (from !== to) console.log(JSON.stringify({ revision: to, ms: Date.now(), bytes: data.length }))
} })
await nats.flush()
console.error('listening')`

/** Prints when the resolver of its host has loaded each revision. */
const watcher = `
const { readFileSync, watch } = require('node:fs')
const directory = '/var/lib/meseta/agent/names'
watch(directory, (_, name) => {
  if (name !== 'status.json') return
  const { revision, policy } = JSON.parse(readFileSync(directory + '/status.json'))
  if (revision === policy?.revision) console.log(JSON.stringify({ revision, ms: Date.now() }))
})
console.error('listening')`

/** The seconds for which each sender sleeps, by which it is found. */
const senders = { plain: 100_001, bridged: 100_002 }
type Sender = keyof typeof senders

interface Seen {
  readonly revision: string
  readonly ms: number
  readonly bytes: number
}

function reached(step: string): void {
  process.stderr.write(`${process.uptime().toFixed(0).padStart(4)} s  ${step}\n`)
}

const soon = <T>(what: string, condition: () => Promise<T> | T) =>
  until(condition, { what, timeoutMs: 300_000, intervalMs: 500 })

async function startCluster(hosts: Hosts): Promise<[Host, Host, Host]> {
  const all = (await hosts.add(3)) as [Host, Host, Host]
  const start = (host: Host, module: string) =>
    host.start(`exec meseta start --nats nats://h1:4222 ${module} >/dev/null 2>&1`)
  await all[0].start('nats-server').says(/Server is ready/)
  for (const module of ['master', 'scheduler']) start(all[0], module)
  for (const host of all) start(host, "agent --resources 'cpus:100;mem:100000;ports:[20000-32000]'")
  await soon('all agents', async () => {
    const listed = await all[0].run('meseta service ls >/dev/null && meseta agent ls -o name')
    return listed.trim().split('\n').length === all.length
  })
  return all
}

/** The measured services belong to `team0`. All others run on h1, and have a closed port each. */
async function applyServices(server: Host) {
  const on = (host: string) => ({ cpus: 0.01, mem: 64, place: { on: { host } } })
  const ports = { data: { service: 9 } }
  const idle = (seconds: number) => `exec sleep ${seconds}`
  const measured = {
    sink: { ...on('h2'), ports, mem: 512, command: ['/opt/node', '-e', sink] },
    changing: { ...on('h2'), ports, command: idle(100_000) },
    plain: { ...on('h3'), command: idle(senders.plain) },
    bridged: { ...on('h3'), net: 'bridge', command: idle(senders.bridged) },
  }
  for (let team = 0; team < TEAMS; team++) {
    const service: Record<string, object> = team === 0 ? { ...measured } : {}
    for (let index = Object.keys(measured).length; index < services; index++)
      if (index % TEAMS === team)
        service[`other${index}`] = { ...on('h1'), ports, command: idle(100_000) }
    await server.run('cat >work.json', JSON.stringify({ service }))
    // Test hosts may lack controllers. Their agents would then spend both cores on measuring 1,000 tasks.
    await server.run(`meseta team add team${team} --no-memory-limit --processes none`)
    await server.run(`meseta apply -f work.json --role team${team}`)
  }
  reached('all services are applied')
  const others = `${services - Object.keys(measured).length}\n`
  await soon('all services', async () => (await server.run("pgrep -cfx 'sleep 100000'")) === others)
  return soon('the instance', async () => {
    const [instance] = JSON.parse(
      await server.run('meseta service info team0/sink -o json'),
    ).instances
    return instance.state === 'available' ? (instance.ports.data as number) : undefined
  })
}

/** Runs a program with the network, the files and the user of a sender, and returns the number that it prints. */
async function measure(host: Host, sender: Sender, ...words: string[]): Promise<number> {
  const script = `pid=$(pgrep -fx 'sleep ${senders[sender]}')
    exec nsenter -t $pid --mount --net --setuid $(stat -c %u /proc/$pid/) /opt/node -e "$@"`
  return Number(await host.run(['bash', '-c', script, 'bash', ...words]))
}

/** A dormant table sees no packets, and keeps its chains, so the resolver leaves it alone. */
function switchPolicy(host: Host, isOn: boolean): Promise<string> {
  const flags = isOn ? '' : '{ flags dormant; }'
  return host.run(
    `nft list tables | grep _policy | while read -r table; do nft "add $table ${flags}"; done`,
  )
}

/** With and without the policy in turn, so that both meet the same load. */
async function rates(host: Host, sender: Sender, direct: readonly [string, string]) {
  const all: Record<string, number[]> = {}
  const add = async (name: string, ...words: string[]) => {
    all[name] = [...(all[name] ?? []), await measure(host, sender, ...words)]
  }
  for (let round = 0; round < rounds; round++) {
    for (const isOn of round % 2 === 0 ? [false, true] : [true, false]) {
      await switchPolicy(host, isOn)
      await add(`bytes ${isOn}`, source, 'sink', '9')
      await add(`connections ${isOn}`, caller, 'sink', '9')
      // Else the kernel would search ever longer for a port that no ended connection holds.
      await host.run('conntrack -F')
    }
    await switchPolicy(host, true)
    await add('direct', source, ...direct)
  }
  const of = (name: string) => median(all[name] ?? [])
  return {
    directMbPerSecond: of('direct') / 1e6,
    byNameMbPerSecond: of('bytes true') / 1e6,
    withoutPolicyMbPerSecond: of('bytes false') / 1e6,
    connectionsPerSecond: of('connections true'),
    withoutPolicyConnectionsPerSecond: of('connections false'),
  }
}

function rowsOf(where: string, given: Awaited<ReturnType<typeof rates>>): string[][] {
  const row = (what: string, unit: string, own: number, reference: string, other: number) => [
    `${what} ${where}`,
    `${own.toFixed(0)}${unit} (${((100 * own) / other).toFixed(0)} %)`,
    `${reference}: ${other.toFixed(0)}${unit}`,
  ]
  const { byNameMbPerSecond: byName, connectionsPerSecond: connections } = given
  const without = 'without the policy'
  return [
    row('one connection by name', ' MB/s', byName, 'direct', given.directMbPerSecond),
    row('one connection by name', ' MB/s', byName, without, given.withoutPolicyMbPerSecond),
    row('new connections', '/s', connections, without, given.withoutPolicyConnectionsPerSecond),
  ]
}

async function changes(all: readonly [Host, ...Host[]]) {
  const [server] = all
  const published = server.start(['/opt/node', '--input-type=module', '-e', listener])
  const loaded = all.map((host) => host.start(['/opt/node', '-e', watcher]))
  await Promise.all([published, ...loaded].map((each) => each.says(/listening/)))
  const seenBy = ({ stdout }: { readonly stdout: string }): Seen[] =>
    stdout
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line))
  const times: number[] = []
  const sizes: number[] = []
  for (let round = 0; round < rounds; round++) {
    const known = seenBy(published).length
    await server.run(`meseta service scale team0/changing ${round + 2}`)
    await soon('the new instance', async () => {
      const { service } = JSON.parse(await server.run('meseta service info team0/changing -o json'))
      return service.running === round + 2
    })
    const last = seenBy(published).at(-1) as Seen
    const arrivals = () =>
      loaded.map((each) => seenBy(each).find(({ revision }) => revision === last.revision)?.ms)
    await soon('all hosts to have it', () => !arrivals().includes(undefined))
    times.push(Math.max(...(arrivals() as number[])) - last.ms)
    sizes.push(
      seenBy(published)
        .slice(known)
        .reduce((sum, { bytes }) => sum + bytes, 0),
    )
  }
  const tableBytes = Number(await server.run('stat -c %s /var/lib/meseta/agent/names/table.json'))
  return {
    medianMs: median(times),
    slowestMs: Math.max(...times),
    changeBytes: median(sizes),
    tableBytes,
  }
}

const problem = flags.quick ? 'it has no quick form' : hostsProblem()
if (problem !== undefined) {
  process.stderr.write(`skipped: ${problem}\n`)
  if (flags.json) process.stdout.write('{}\n')
  process.exit(0)
}
const hosts = new Hosts()
try {
  const all = await startCluster(hosts)
  reached('the cluster runs')
  const port = await applyServices(all[0])
  reached('all services run')
  const direct = [all[1].address, String(port)] as const
  const plain = await rates(all[2], 'plain', direct)
  const bridged = await rates(all[2], 'bridged', direct)
  reached('the rates are measured')
  const result = { ...plain, bridged, ...(await changes(all)) }
  if (flags.json)
    process.stdout.write(
      `${JSON.stringify({ benchmark: 'names', services, ...result }, null, 2)}\n`,
    )
  else {
    const table = new Table({ head: ['', 'result', 'reference'], style: { head: [], border: [] } })
    table.push(
      ...rowsOf("from the host's network", result),
      ...rowsOf('from the bridge', result.bridged),
      [
        'a change is on all hosts after',
        `${result.medianMs} ms`,
        `slowest: ${result.slowestMs} ms`,
      ],
      [
        `sent for a new instance, among ${services} services`,
        `${result.changeBytes} bytes`,
        `stored table: ${result.tableBytes} bytes`,
      ],
    )
    process.stdout.write(`${table}\n`)
  }
} finally {
  await hosts.close()
}
