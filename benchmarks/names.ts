/**
 * What names cost, on three test hosts: the throughput of a connection by name, the time until a
 * change is in the kernel of every host, and the bytes that are sent for it among 1,000 services.
 *
 * node build/benchmarks/names.js [--quick] [--json]
 *
 * The references are a direct connection to the same instance, and the size of the whole table.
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
    rounds: { type: 'string', default: '7' },
  },
})
const [services, rounds] = [Number(flags.services), Number(flags.rounds)]

const sink = `require('node:net').createServer((socket) => socket.on('error', () => {}).resume())
  .listen(process.env.PORT)`

/** Prints the bytes per second that it could send to HOST PORT in 2 s. */
const source = `
const socket = require('node:net').connect(process.argv[2], process.argv[1], async () => {
  const [chunk, begin] = [Buffer.alloc(2 ** 20), performance.now()]
  while (performance.now() - begin < 2000) await new Promise((sent) => socket.write(chunk, sent))
  console.log(socket.bytesWritten / (performance.now() - begin) * 1000)
  process.exit()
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
  const { revision } = JSON.parse(readFileSync(directory + '/status.json'))
  console.log(JSON.stringify({ revision, ms: Date.now() }))
})
console.error('listening')`

interface Seen {
  readonly revision: string
  readonly ms: number
  readonly bytes: number
}

const soon = <T>(what: string, condition: () => Promise<T> | T) =>
  until(condition, { what, timeoutMs: 300_000, intervalMs: 500 })

async function startCluster(hosts: Hosts): Promise<[Host, Host, Host]> {
  const all = (await hosts.add(3)) as [Host, Host, Host]
  const start = (host: Host, module: string) =>
    host.start(`exec meseta start --nats nats://h1:4222 ${module} >/dev/null 2>&1`)
  await all[0].start('nats-server').says(/Server is ready/)
  for (const module of ['master', 'scheduler']) start(all[0], module)
  for (const host of all) start(host, `agent --attributes name:${host.name}`)
  await soon('all agents', async () => {
    const listed = await all[0].run('meseta service ls >/dev/null && meseta agent ls -o name')
    return listed.trim().split('\n').length === all.length
  })
  return all
}

/** The other services have a name and a port, but their instances wait: two cores cannot run 1,000. */
async function applyServices(server: Host) {
  const common = { cpus: 0.1, mem: 64, ports: { data: { service: 9 } } }
  const service: Record<string, object> = {
    sink: { ...common, command: ['/opt/node', '-e', sink], place: { on: { host: 'h2' } } },
    changing: { ...common, command: 'exec sleep 100000' },
  }
  for (let index = 2; index < services; index++)
    service[`other${index}`] = { ...common, command: 'true', cpus: 1000 }
  await server.write('/root/work.json', JSON.stringify({ service }))
  await server.run('meseta apply -f work.json')
  return soon('the instance', async () => {
    const [instance] = JSON.parse(await server.run('meseta service info sink -o json')).instances
    return instance.state === 'available' ? (instance.ports.data as number) : undefined
  })
}

async function throughputs(server: Host, [host, port]: readonly [string, number]) {
  const rates = { direct: [] as number[], byName: [] as number[] }
  const send = async (...to: string[]) => {
    const words = ['meseta', 'run', '--cpus', '0.1', '--attribute', 'name:h3', '--']
    return Number(await server.run([...words, '/opt/node', '-e', source, ...to])) / 1e6
  }
  for (let round = 0; round < rounds; round++) {
    rates.direct.push(await send(host, String(port)))
    rates.byName.push(await send('sink', '9'))
  }
  return { directMbPerSecond: median(rates.direct), byNameMbPerSecond: median(rates.byName) }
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
  const [times, sizes]: [number[], number[]] = [[], []]
  for (let round = 0; round < rounds; round++) {
    const known = seenBy(published).length
    await server.run(`meseta service scale changing ${round + 2}`)
    await soon('the new instance', async () => {
      const { service } = JSON.parse(await server.run('meseta service info changing -o json'))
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
  const port = await applyServices(all[0])
  const result = { ...(await throughputs(all[0], [all[1].address, port])), ...(await changes(all)) }
  if (flags.json)
    process.stdout.write(
      `${JSON.stringify({ benchmark: 'names', services, ...result }, null, 2)}\n`,
    )
  else {
    const { directMbPerSecond: direct, byNameMbPerSecond: byName } = result
    const table = new Table({ head: ['', 'result', 'reference'], style: { head: [], border: [] } })
    table.push(
      [
        'one connection by name',
        `${byName.toFixed(0)} MB/s (${((100 * byName) / direct).toFixed(0)} %)`,
        `direct: ${direct.toFixed(0)} MB/s`,
      ],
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
