/**
 * `npm run upgrade`: three servers and an agent go from the last release to this tree, with Debian
 * packages, as docs/operate/upgrading.md says. Meanwhile clients write to the PostgreSQL of a
 * Compose project, and two teams run a service with storage, one with entities, and a job.
 */
import { basename, join } from 'node:path'
import { Cluster } from '../bad-year/cluster.ts'
import { Guestbook, soon } from '../guestbook/application.ts'
import { canBuildGuestbook } from '../guestbook/images.ts'
import { type Host, Hosts, hostsProblem } from '../support/hosts/index.ts'
import { assert, refuse, suite } from '../support/suite.ts'
import { lastRelease } from './last-release.ts'
import { checkOut, debianPackageOf, historyProblem, testedPackage } from './packages.ts'

const { version, commit } = lastRelease()
const problem =
  historyProblem(commit) ??
  hostsProblem() ??
  (canBuildGuestbook ? undefined : 'run: node src/setup.mjs --all')
if (problem !== undefined) refuse(problem)

const former = await checkOut(commit)
const [formerPackage, newPackage] = await Promise.all([debianPackageOf(former), testedPackage()])

const settings = `
[agent]
resources = "cpus:8;mem:8192;disk:3000"
`
const ledger = `
[service.ledger]
command = "echo $PASSWORD >>data/starts; paste -s data/starts; exec sleep infinity"
storage = "10MB"
secrets = { PASSWORD = "password" }
`
const counters = `
[service.counters]
module = "/root/counter.mjs"
count = 3
storage = "100MB"
state_replicas = 3
update = { healthy_after = "3s" }
`
/** It has no retries, so any second start of a run is a fault. */
const tick = `
[job.tick]
command = "echo $MESETA_DUE >>/srv/starts"
schedule = "every 3s"
overlap = "allow"
retries = 0
`

const test = suite(`from ${version} to this release`)
const hosts = new Hosts()
const cluster = new Cluster(hosts, settings)
let guestbook: Guestbook
let keptInstances: string[]
let sent: string[]
let isBroken = false

test.after(() => hosts.close())

/** Each stage needs the ones before it, and would wait for a quarter of an hour without them. */
function stage(name: string, run: () => Promise<void>): void {
  test(name, { timeoutMs: 900_000 }, async () => {
    assert.not(isBroken, 'an earlier stage has failed')
    isBroken = true
    await run()
    isBroken = false
  })
}

/** A server that also has the proxy, the clients and the members' logins. */
const first = () => hosts.all[0]!
const as = (person: string, line: string) =>
  `MESETA_CONFIG=/root/${person}/config.toml meseta ${line}`
const starts = async () => (await cluster.agents[0]!.run('cat /srv/starts')).trim().split('\n')

async function install(host: Host, file: string): Promise<void> {
  await host.copy(file, '/root')
  await host.run(`dpkg --force-confold --install ${basename(file)}`)
}

async function issueLogins(proxy: string): Promise<void> {
  await first().run(`set -eo pipefail
    for name in ann bob; do meseta team member login $name | grep -o 'meseta1[.][^ ]*' | meseta join --dir /root/$name -; done
    rm -rf /etc/meseta/proxy
    meseta security issue proxy ${proxy} --join | meseta join --dir /etc/meseta/proxy -
    chown -R meseta /etc/meseta/proxy
    echo MESETA_CONFIG=/etc/meseta/proxy/config.toml >/etc/default/meseta@proxy
    echo MESETA_PROXY_LISTEN=0.0.0.0:8000 >>/etc/default/meseta@proxy
    systemctl restart meseta@proxy`)
}

async function instances(): Promise<string[]> {
  const tasks = (await cluster.meseta('task ls -o name')).trim().split('\n')
  return tasks.filter((id) => !id.includes('tick')).sort()
}

/** For each node, the numbers that its variable and its entity have acknowledged. */
async function counted(): Promise<number[][]> {
  const files = 'find /var/lib/meseta/agent/volumes -name acknowledged -o -name answered | sort'
  const text = await cluster.agents[0]!.run(`${files} | xargs paste -s`)
  return text.split('\n', 6).map((line) => line.split('\t').map(Number))
}

/** A number that was lost would be counted again. */
async function checkCounters(): Promise<void> {
  const before = await counted()
  const after = await soon('all three nodes to count', async () => {
    const now = await counted()
    return (
      [0, 1, 2, 3, 4, 5].every((file) => now[file]?.length > (before[file]?.length ?? 0)) && now
    )
  })
  for (const numbers of after) assert.equal(numbers, [...new Set(numbers)])
}

/** Waits until all hosts are back, and the job and the counters run. No instance may have been replaced. */
async function checkCluster(): Promise<void> {
  await soon('all members', () => cluster.checkMembers().then(() => true))
  const { length } = await starts()
  await soon('two more runs', async () => (await starts()).length >= length + 2)
  await checkCounters()
  await guestbook.atRest()
  assert.equal(await instances(), keptInstances)
  await first().run(as('ann', 'service info ledger'))
  for (const line of ['job run --user root escape -- true', 'service scale shop/ledger 0'])
    assert.match((await first().try(as('bob', line))).stderr, /DENIED|NOT_FOUND/)
}

async function upgrade(host: Host): Promise<void> {
  await install(host, newPackage)
  await host.run('systemctl restart meseta')
  await checkCluster()
  await guestbook.answersWith('an answer', () => true)
}

stage(`${version} runs a Compose project and the work of two teams`, async () => {
  const example = join(former, 'examples', 'guestbook')
  guestbook = await Guestbook.install(await hosts.add(4, { empty: true }), example)
  await first().copy(join(import.meta.dirname, 'counter.mjs'), '/root')
  for (const host of hosts.all) await install(host, formerPackage)
  await cluster.form(3, hosts.all)
  await cluster.agents[0]!.write('/srv/starts', '', 0o666)
  for (const line of ['add shop', 'add lab', 'member add shop ann', 'member add lab bob'])
    await cluster.meseta(`team ${line}`)
  await issueLogins('edge')
  await first().run(as('ann', 'secret set password'), 'sesame')
  await first().run(as('ann', 'apply -f -'), ledger)
  await first().run(as('ann', 'apply -f -'), counters)
  await first().run(as('bob', 'apply -f -'), tick)
  await guestbook.run('meseta apply -f compose.yaml')
  await guestbook.atRest()
  assert.equal(await guestbook.entries(), [])
  keptInstances = await instances()
  assert.is(keptInstances.length, 10)
  guestbook.startLoad(4, 100)
  await checkCluster()
})

stage('no request fails while the servers are upgraded, the leader last', async () => {
  const leader = await cluster.leader()
  for (const host of [...cluster.servers.filter((each) => each !== leader), leader])
    await upgrade(host)
})

stage('no request fails while the agent is upgraded', async () => {
  await upgrade(cluster.agents[0]!)
  sent = await guestbook.stopLoad()
})

stage('new keys restart only tasks with a login, and the cluster is healthy', async () => {
  await cluster.replaceKeys()
  await issueLogins('new-edge')
  const hasLogin = (id: string) => id.includes('counters')
  const renewed = await soon('new counters', async () => {
    const ids = (await instances()).filter((id) => hasLogin(id) && !keptInstances.includes(id))
    return ids.length === 3 && ids
  })
  keptInstances = [...keptInstances.filter((id) => !hasLogin(id)), ...renewed].sort()
  await checkCluster()
  await soon('health', async () => (await guestbook.json('status')).healthy)
})

stage('the unchanged Compose file plans no change', async () => {
  const plan = await first().run('cd guestbook && meseta plan -f compose.yaml -o json')
  assert.equal(
    JSON.parse(plan).map(({ change }) => change),
    Array(4).fill('none'),
  )
})

stage('new instances find all data and secrets, and no run has started twice', async () => {
  await cluster.meseta('service restart guestbook/db')
  await first().run(as('ann', 'service restart ledger'))
  await first().run(as('ann', 'service restart counters'))
  await guestbook.atRest()
  await checkCounters()
  assert.is((await instances()).filter((id) => !keptInstances.includes(id)).length, 5)
  assert.match(await first().run(as('ann', 'service logs ledger')), 'sesame\tsesame')
  assert.equal((await guestbook.entries()).sort(), sent.sort())
  const all = await starts()
  assert.equal(all, [...new Set(all)])
})

test.run()
