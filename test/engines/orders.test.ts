/**
 * examples/orders on a secure cluster of three hosts, from the Debian package. A fourth host has the
 * shoppers and the payment provider. `MESETA_TEST_PACKAGE` names a package to use instead of building one.
 */
import { loadavg } from 'node:os'
import { basename } from 'node:path'
import { type Host, Hosts, hostsProblem, type Started } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'
import { testedPackage } from '../upgrade/packages.ts'
import { type Instance, soon } from './support/cluster.ts'

const PAUSE_MS_MAX = 15_000
/** Longer than any allowed pause, so the service must cope without the host. */
const FAULT_MS = 20_000
const SHOPPERS = 18
const PAYMENTS_PORT = 9000
const ROUTE_PORT = 8080
/** The shoppers choose their fronts themselves, because a proxy goes on sending requests to a frozen one. */
const FRONT_PORT = 31080

interface Request {
  readonly shopper: number
  readonly path: string
  readonly key?: string
  readonly body?: { readonly cents?: number }
  readonly status: number
  readonly answer: unknown
  readonly sentMs: number
  readonly tookMs: number
  readonly failures: readonly string[]
}

const test = suite('the order backend')
const hosts = new Hosts()
let servers: Host[]
let outside: Host
let shoppers: Started
let hasFailed = false

test.after(() => hosts.close())

const say = (text: string) => process.stderr.write(`[${process.uptime().toFixed()} s] ${text}\n`)
const json = async (line: string) => JSON.parse(await servers[0]!.run(`meseta ${line} -o json`))
const apply = () => servers[0]!.run('meseta apply -f orders/orders.toml')

/** What the shoppers have printed. */
function lines<Line = Request>(type: string): Line[] {
  const whole = shoppers.stdout.split('\n').slice(0, -1)
  return whole.map((line) => JSON.parse(line)).filter((line) => line.type === type)
}

/** Adds a test that needs the earlier ones. If it fails, it prints the logs. */
function step(name: string, body: () => Promise<unknown>): void {
  const add = test.skipIf(hostsProblem())
  add(name, { timeoutMs: 1_200_000 }, async () => {
    if (hasFailed) throw new Error('an earlier test has failed')
    try {
      await body()
    } catch (error) {
      hasFailed = true
      for (const host of servers ?? []) process.stderr.write(await logsOf(host).catch(String))
      throw error
    }
  })
}

async function logsOf(host: Host): Promise<string> {
  host.thaw()
  const journal = await host.journal('--output', 'cat', '--unit', 'meseta*', '--lines', '150')
  const tasks = await host.try(
    "find /var/lib/meseta -name 'std[oe][ur][tr]' -size +0 | xargs -r tail -v -n 150",
  )
  return `\n===== ${host.name}\n${journal}${tasks.stdout}`
}

async function edit(file: string, change: (text: string) => string): Promise<void> {
  const path = `/root/orders/${file}`
  await servers[0]!.write(path, change(await servers[0]!.run(['cat', path])))
}

async function hostOf(index: number): Promise<Host> {
  const instances: Instance[] = (await json('service info orders')).instances
  const { hostname } = instances.find((each) => each.index === index)!
  return servers.find(({ name }) => name === hostname)!
}

function atRest(): Promise<unknown> {
  return soon('all servers and instances', async () => {
    const members: Array<{ status: string }> = await json('server ls')
    const [service] = await json('service ls')
    const isReady = members.every(({ status }) => status === 'ready')
    if (isReady && service.state === 'running' && service.available === 3) return true
    throw new Error(JSON.stringify({ members, service }))
  })
}

/** Waits until each shopper has an answer to a request that was sent after this time. */
function servedAfter(timeMs: number): Promise<unknown> {
  const served = () =>
    lines('request').flatMap((each) => (each.sentMs > timeMs ? each.shopper : []))
  const options = { what: 'answers for all shoppers', timeoutMs: 120_000, intervalMs: 1000 }
  return until(() => new Set(served()).size === SHOPPERS, options)
}

/** Prints the longest wait of a request, from the start of a fault until the cluster has recovered. */
async function measure(fault: string, cause: () => Promise<unknown>): Promise<void> {
  const startMs = Date.now()
  await cause()
  await atRest()
  await servedAfter(Date.now())
  const requests = lines('request').filter(({ sentMs, tookMs }) => sentMs + tookMs >= startMs)
  const longest = requests.reduce((a, b) => (a.tookMs >= b.tookMs ? a : b))
  const seconds = (ms: number) => `${(ms / 1000).toFixed(1)} s`
  say(
    `${fault}: longest pause ${seconds(longest.tookMs)}, from ${seconds(longest.sentMs - startMs)} on; ` +
      `${requests.length} requests in ${seconds(Date.now() - startMs)}; load ${loadavg()[0]!.toFixed(1)}`,
  )
}

const orderOf = ({ path }: Request) => path.split('/')[2]!

/** What the writes to one order must have made of it. Checks their answers on the way. */
function replay(writes: readonly Request[]) {
  const order = { status: 'open', cents: 0, lines: [] as unknown[] }
  const answers = new Map<unknown, unknown>()
  for (const { path, key, body, answer } of writes) {
    if (!answers.has(key)) {
      if (key === 'pay') order.status = 'charging'
      if (body?.cents !== undefined) order.lines.push(body)
      order.cents += body?.cents ?? 0
      answers.set(key, { status: order.status, cents: order.cents })
    }
    const { status, cents } = answer as typeof order
    assert.equal({ status, cents }, answers.get(key), `the answer to ${path} with the key ${key}`)
  }
  return order.status === 'charging' ? { ...order, status: 'paid' } : order
}

step('three hosts with the Debian package run the example', async () => {
  const file = await testedPackage()
  const all = await hosts.add(4, { empty: true })
  servers = all.slice(0, 3)
  outside = all[3]!
  const install = async (host: Host) => {
    await host.copy(file, '/root')
    await host.run(`dpkg --install ${basename(file)}`)
    await host.makeCommandsPatient()
  }
  await Promise.all(servers.map(install))
  const [first, ...others] = servers as [Host, ...Host[]]
  const token = /meseta2\.server\.\S+/.exec(await first.run('meseta init'))![0]
  await Promise.all(others.map((host) => host.run(`meseta join ${token} ${first.address}`)))
  await first.run(`set -eo pipefail
    meseta security issue proxy proxy-1 --join | meseta join --dir /etc/meseta/proxy -
    chown -R meseta /etc/meseta/proxy
    echo MESETA_CONFIG=/etc/meseta/proxy/config.toml >/etc/default/meseta@proxy
    echo MESETA_PROXY_LISTEN=0.0.0.0:8000 >>/etc/default/meseta@proxy
    systemctl enable --now meseta@proxy`)
  await Promise.all(servers.map((host) => host.allow(ROUTE_PORT, FRONT_PORT)))
  await outside.allow(PAYMENTS_PORT)
  await Promise.all(servers.map((host) => host.run('sync -f /')))
  say('the cluster is up')

  await first.run('cp -r /usr/share/meseta/examples/orders /root')
  // In place of `npm install`, because the hosts have no network.
  await first.run(
    'cd /opt/meseta && cp -rL --parents node_modules/{zod,hono,@hono/node-server} /root/orders',
  )
  const payments = `http://${outside.address}:${PAYMENTS_PORT}`
  await edit('orders.toml', (text) => `${text}args = ["--payments", "${payments}"]\n`)
  await edit('orders.toml', (text) => text.replace('["http"]', `{ http.host = ${FRONT_PORT} }`))
  await apply()
  await atRest()
  assert.is(new Set(await Promise.all([0, 1, 2].map(hostOf))).size, 3)
})

step('through the route, each refusal has its status', async () => {
  const curl = `curl -s -o /dev/null -w '%{http_code}' ${servers[0]!.address}:${ROUTE_PORT}`
  const add = `/orders/o-17/ADD -H 'Idempotency-Key: tea' -d`
  for (const [request, status] of [
    ['/orders/o-17', 404],
    ['/orders/o-17/PAY -X POST', 404],
    ['/orders/o-17', 404],
    ['/orders/o-17 -X PUT -d ann', 400],
    [`/orders/o-17 -X PUT -d '{"customer": 7}'`, 400],
    [`/orders/o-17 -X PUT -d @<(printf %300000s x)`, 413],
    [`/orders/o-17 -X PUT -d '{"customer": "ann"}'`, 201],
    ['/orders/o-17/PAY -X POST', 409],
    [`${add} '{"name": "tea", "cents": 900}'`, 200],
    [`${add} '{"name": "tea", "cents": 800}'`, 422],
  ] as const)
    assert.is(Number(await outside.run(curl + request)), status, request.slice(0, 80))
})

step('it serves shoppers through all three fronts', async () => {
  const program = ['/opt/node', '/opt/meseta/test/engines/clients/shoppers.mjs']
  const fronts = servers.map(({ address }) => `http://${address}:${FRONT_PORT}`)
  shoppers = outside.start([...program, `${SHOPPERS}`, `${PAYMENTS_PORT}`, ...fronts])
  await measure('no fault', () => servedAfter(Date.now() + 5000))
})

// Instance 0 is the first voter by name, so all writes pass through it.
for (const [fault, index, begin, end] of [
  ['loses power', 0, 'powerOff', 'powerOn'],
  ['is cut off', 0, 'cut', 'heal'],
  ['is frozen', 0, 'freeze', 'thaw'],
  ['is cut off', 1, 'cut', 'heal'],
  ['is frozen', 2, 'freeze', 'thaw'],
] as const) {
  step(`it goes on while the host of instance ${index} ${fault}`, async () => {
    const host = await hostOf(index)
    await measure(`${host.name} with instance ${index} ${fault}`, async () => {
      await host[begin]()
      await servedAfter(Date.now() + FAULT_MS)
      await host[end]()
    })
  })
}

step('it goes on during an update to a version that renames a stored field', async () => {
  const rename = (text: string) => text.replaceAll(/\bitems\b/g, 'lines')
  const migration = `label: 'order',
    version: 2,
    migrate: ({ context: { items, ...rest }, ...stored }) => ({ ...stored, context: { ...rest, lines: items } }),`
  await edit('entities.mts', (text) => rename(text).replace("label: 'order',", migration))
  await edit('page.html', rename)
  await measure('update', apply)
})

step('every acknowledged write is read back, and each key has taken effect once', async () => {
  shoppers.child.stdin.end()
  const { code, stderr } = await shoppers.ended
  assert.is(code, 0, stderr)
  const requests = lines('request')
  assert.equal(
    requests.filter(({ status }) => status !== 200 && status !== 201),
    [],
  )

  const found = new Map(lines('found').map(({ path, answer }) => [path, answer]))
  const payments: Array<[string, number]> = []
  for (let shopper = 0; shopper < SHOPPERS; shopper++) {
    const customer = `c${shopper}`
    const writes = requests.filter((each) => each.shopper === shopper && each.key !== undefined)
    const total = { orders: 0, cents: 0 }
    for (const id of new Set(writes.map(orderOf))) {
      const { cents, ...wanted } = replay(writes.filter((each) => orderOf(each) === id))
      const stored = found.get(`/orders/${id}`) as { status: string }
      // On a slow machine, the test outlasts the first unpaid orders.
      if (wanted.status === 'open' && stored.status === 'expired') wanted.status = 'expired'
      assert.equal(stored, { ...wanted, customer, cents }, `the order ${id}`)
      if (wanted.status !== 'paid') continue
      payments.push([id, cents])
      total.orders++
      total.cents += cents
    }
    if (total.orders === 0) assert.is((found.get(`/customers/${customer}`) as Request).status, 404)
    else assert.equal(found.get(`/customers/${customer}`), total, `the customer ${customer}`)
  }

  const charges = lines<{ key: string; order: string; cents: number }>('charge')
  const taken = new Map(charges.map(({ key, order, cents }) => [key, [order, cents]]))
  assert.equal([...taken.values()].sort(), payments.sort(), 'each order is charged once')
  const repeated = requests.filter(({ failures }) => failures.length > 0).length
  say(`${requests.length} requests, of which ${repeated} were sent again after a failure`)
  say(`${taken.size} payments, for which the provider got ${charges.length} calls`)
})

step(`no request has waited for more than ${PAUSE_MS_MAX / 1000} s`, async () => {
  assert.equal(
    lines('request').filter(({ tookMs }) => tookMs > PAUSE_MS_MAX),
    [],
  )
})

test.run()
