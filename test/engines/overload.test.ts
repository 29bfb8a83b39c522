/**
 * Entities on a secure cluster of three hosts, under 2,000 callers on a fourth. The host that serves the state is frozen,
 * and then cut off. It checks that no transfer is lost, and prints how soon the rate returns.
 */
import { type Host, Hosts, hostsProblem, type Started } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'
import { type Instance, soon } from './support/cluster.ts'

const LOAD = { callers: 2000, accounts: 10_000, service: 'bank' }
const FAULT_MS = 20_000
const WATCH_MS = 45_000
/** A rate is the mean of this many seconds. */
const WINDOW = 5
const BACK_AT = 0.8
const bank = '/opt/meseta/test/support/bank'
const service = `
[service.bank]
module = "${bank}/bank.mjs"
count = 3
mem = "1GB"
storage = "1GB"
state_replicas = 3
place = { max_per = { host = 1 } }
update = { healthy_after = "1s" }
`

const test = suite('entities after an overload')
const hosts = new Hosts()
let servers: Host[]
let callers: Started

test.after(() => hosts.close())

const say = (text: string) => process.stderr.write(`[${process.uptime().toFixed()} s] ${text}\n`)
const json = async (line: string) => JSON.parse(await servers[0]!.run(`meseta ${line} -o json`))
const reports = () =>
  callers.stdout
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line))

/** The acknowledged transfers per second between two reports. */
const rateOf = (from, to) => (1000 * (to.acknowledged - from.acknowledged)) / (to.ms - from.ms)

function reportAfter(ms: number) {
  const found = () => reports().find((report) => report.ms >= ms)
  return until(found, { what: `a report: ${callers.stderr}`, timeoutMs: 300_000, intervalMs: 500 })
}

/** Causes a fault, and prints how soon after its end the first window begins whose rate is back. */
async function measure(host: Host, begin: string, end: string): Promise<void> {
  const before = reports().slice(-2 * WINDOW - 1)
  const rate = rateOf(before[0], before.at(-1))
  await host[begin]()
  await reportAfter(Date.now() + FAULT_MS)
  await host[end]()
  const endMs = Date.now()
  await reportAfter(endMs + WATCH_MS)
  const all = reports().filter(({ ms }) => ms >= before.at(-1).ms)
  const back = all.find(
    (from, at) =>
      from.ms >= endMs && all[at + WINDOW] && rateOf(from, all[at + WINDOW]) >= BACK_AT * rate,
  )
  const when = back ? `${((back.ms - endMs) / 1000).toFixed(1)} s after its end` : 'never'
  say(`${begin}: back at ${BACK_AT} of ${rate.toFixed()} transfers/s ${when}`)
  const rates = all.slice(1).map((to, at) => rateOf(all[at], to).toFixed())
  say(`each second from its start: ${rates.join(' ')}`)
}

async function start(): Promise<void> {
  const all = await hosts.add(4)
  servers = all.slice(0, 3)
  const [first, ...others] = servers as [Host, ...Host[]]
  const token = /meseta2\.server\.\S+/.exec(await first.run('meseta init'))![0]
  await Promise.all(others.map((host) => host.run(`meseta join ${token} ${first.address}`)))
  await first.write('/root/bank.toml', service)
  await first.run('meseta apply -f bank.toml')
  await soon('the bank', async () => (await json('service ls'))[0].available === 3)
  await all[3]!.run(
    'meseta join -',
    await first.run('meseta security issue operator tester --join'),
  )
  callers = all[3]!.start(['/opt/node', `${bank}/transfers.mjs`, JSON.stringify(LOAD)])
}

test.skipIf(hostsProblem())(
  'no transfer is lost in a freeze and a cut',
  { timeoutMs: 1_800_000 },
  async () => {
    await start()
    // Instance 0 is the first voter by name, so all writes pass through it.
    const instances: Instance[] = (await json('service info bank')).instances
    const { hostname } = instances.find(({ index }) => index === 0)!
    const host = servers.find(({ name }) => name === hostname)!
    await reportAfter(Date.now() + WATCH_MS)
    await measure(host, 'freeze', 'thaw')
    await measure(host, 'cut', 'heal')
    callers.child.stdin.end()
    const last = await until(() => reports().find(({ wrong }) => wrong), {
      what: 'the accounts',
      timeoutMs: 600_000,
      intervalMs: 1000,
    })
    say(`${last.acknowledged} transfers`)
    assert.equal(last.wrong, [])
  },
)

test.run()
