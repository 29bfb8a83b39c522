/**
 * `npm run upgrade`: three servers and two agents go from the last release to this tree, back, and
 * forward again, with Debian packages, as docs/operate/upgrading.md says. Meanwhile clients write to
 * the PostgreSQL of a Compose project, and the programs of `work/` run: two teams that call each
 * other, a Redis that runs as root, entities, a job, and a framework on each SDK of the last release.
 */
import { soon } from '../guestbook/application.ts'
import { canBuildGuestbook } from '../guestbook/images.ts'
import { type Host, Hosts, hostsProblem } from '../support/hosts/index.ts'
import { assert, refuse, suite } from '../support/suite.ts'
import { type Choice, followInCompose, followInToml, formerDefaultsIn } from './advice.ts'
import { startInJavaScript } from './frameworks.ts'
import { lastRelease } from './last-release.ts'
import { as, issueLogins, type Person } from './logins.ts'
import { checkOut, debianPackageOf, historyProblem, testedPackage } from './packages.ts'
import { files, people, Site } from './site.ts'
import { addTaskUser, install, removeFirewallRules } from './steps.ts'

const { version, commit } = lastRelease()
const problem =
  historyProblem(commit) ??
  hostsProblem() ??
  (canBuildGuestbook ? undefined : 'run: node src/setup.mjs --all')
if (problem !== undefined) refuse(problem)

const former = await checkOut(commit)
const [formerPackage, newPackage] = await Promise.all([debianPackageOf(former), testedPackage()])

const test = suite(`from ${version} to this release`)
const hosts = new Hosts()
let site: Site
let sent: string[]
/** What `apply` has said about each person's unchanged file. */
const refusals = new Map<Person, string>()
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

async function restartWith(debianPackage: string, host: Host): Promise<void> {
  await install(host, debianPackage)
  await host.run('systemctl restart meseta')
  await site.checkWork()
}

/** Applies a copy of the person's file, with the lines that its refusal has offered. */
async function applyWith(choice: Choice, person: Person): Promise<void> {
  const file = await site.desk.run(`cat work/${files[person]}`)
  await site.desk.write('/root/work/edited.toml', followInToml(file, refusals.get(person)!, choice))
  await site.run(person, 'apply -f edited.toml')
}

/** Whether a task of the team lab gets an answer from a service of the team shop. */
async function labReaches(service: string): Promise<boolean> {
  const call = `curl -fsSo /dev/null -m 5 ${service}.shop.meseta.internal`
  const said = await site.run('bob', `service exec analyst -- sh -c '${call}; echo $?'`)
  return said.trim() === '0'
}

const projectServices = ['cache', 'db', 'nginx', 'web'].map((name) => `guestbook/${name}`)
const formerDefaults = [
  'private: lab/stock',
  ...[...projectServices, 'lab/stock', 'shop/prices'].map((name) => `reachable_from: ${name}`),
  ...projectServices.map((name) => `restart: ${name}`),
  ...['redis', 'visitor'].map((name) => `user: ${name}`),
]

stage(`${version} runs all the work with its defaults`, async () => {
  site = await Site.create(hosts, former, formerPackage)
  await site.startWork()
  assert.is((await site.newTasks()).length, 19)
  assert.is(await site.run('admin', 'service exec redis -- id -un'), 'root\n')
  await site.cluster.backUp()
  assert.ok((await site.guestbook.json('status')).healthy)
})

stage('doctor lists the servers that are not upgraded yet', async () => {
  const leader = await site.cluster.leader()
  for (const host of site.cluster.servers.filter((each) => each !== leader)) {
    await restartWith(newPackage, host)
    const behind = (await site.doctor(host)).find(({ check }) => check === 'node-versions')
    assert.match(behind?.what ?? '', `(${version})`)
  }
})

stage('no task restarts and no request fails while the leader and the agents follow', async () => {
  for (const host of [await site.cluster.leader(), ...site.cluster.agents]) {
    await restartWith(newPackage, host)
    await site.checkRights()
  }
  await site.checkRequests()
})

stage('doctor lists what still has a former default', async () => {
  assert.equal(formerDefaultsIn(await site.doctor()), formerDefaults)
})

stage('new work gets the new defaults', async () => {
  await site.run('admin', 'apply -f later.toml')
  await site.guestbook.atRest()
  assert.equal(await site.newTasks(), ['shop/menu', 'whoami'])
  assert.is(await site.desk.run('cat /srv/shared/whoami'), 'meseta-task\n')
  await soon('the menu to listen', () => site.run('ann', 'service exec buyer -- curl -fsS menu'))
  assert.equal([await labReaches('prices'), await labReaches('menu')], [true, false])
})

stage(`no task restarts and no request fails on the way back to ${version}`, async () => {
  await site.cluster.backUp()
  for (const agent of site.cluster.agents) await addTaskUser(agent)
  for (const agent of site.cluster.agents) {
    await restartWith(formerPackage, agent)
    await removeFirewallRules(agent)
  }
  for (const server of site.cluster.servers) await restartWith(formerPackage, server)
  await site.checkRequests()
})

stage(`${version} runs the new work too, and opens its ports`, async () => {
  await site.checkRights()
  assert.ok(await labReaches('menu'))
  await site.run('admin', 'service restart whoami')
  await site.guestbook.atRest()
  assert.equal(await site.newTasks(), ['whoami'])
  assert.is(await site.desk.run('cat /srv/shared/whoami'), 'meseta-task\nmeseta-task\n')
})

stage('no task restarts and no request fails in the second upgrade', async () => {
  for (const host of [...site.cluster.servers, ...site.cluster.agents])
    await restartWith(newPackage, host)
  await site.checkRequests()
  await site.checkRights()
  assert.equal(formerDefaultsIn(await site.doctor()), formerDefaults)
  assert.not(await labReaches('menu'))
})

stage('the unchanged files are refused, and pass with the lines that keep the values', async () => {
  const compose = await site.guestbook.run('! meseta apply -f compose.yaml')
  const yaml = await site.guestbook.run('cat compose.yaml')
  await site.desk.write('/root/guestbook/compose.yaml', followInCompose(yaml, compose))
  await site.guestbook.run('meseta apply -f compose.yaml')
  for (const person of people) {
    const { code, stderr } = await site.desk.try(as(person, `apply -f ${files[person]}`))
    assert.is.not(code, 0)
    refusals.set(person, stderr)
    await applyWith('keep', person)
  }
  assert.equal(formerDefaultsIn(await site.doctor()), [])
  await site.guestbook.atRest()
  // The changelog says that a later release may send other files for the same module.
  assert.equal(
    (await site.newTasks()).filter((name) => name !== 'shop/counters'),
    [],
  )
  await site.checkRequests()
  sent = await site.guestbook.stopLoad()
})

stage('the lines that take the new defaults close the teams, and keep the data', async () => {
  const [handOver] = /(?<=meseta )service chown NAME \S+/.exec(refusals.get('admin')!)!
  await site.run('admin', `${handOver.replace('NAME', 'redis')} --yes`)
  await applyWith('take', 'admin')
  await site.guestbook.atRest()
  assert.equal(await site.newTasks(), ['redis', 'visitor'])
  assert.is(await site.run('admin', 'service exec redis -- id -un'), 'meseta-task\n')
  await site.checkWork()
  await applyWith('take', 'ann')
  await soon('the shop to close', async () => !(await labReaches('prices')))
  await applyWith('keep', 'ann')
  await soon('the shop to open', () => labReaches('prices'))
  await site.checkWork()
})

stage('new keys restart only tasks with a login, and the frameworks keep their tasks', async () => {
  await site.cluster.replaceKeys()
  await issueLogins(site.desk, 'new-edge')
  await startInJavaScript(site.desk)
  const renewed: string[] = []
  await soon('new tasks', async () => renewed.push(...(await site.newTasks())) >= 4)
  assert.equal(renewed.sort(), ['lab/in-python', ...Array(3).fill('shop/counters')])
  await site.checkWork()
  await site.checkRights()
  await soon('health', async () => (await site.guestbook.json('status')).healthy)
})

stage('new instances find all data and secrets', async () => {
  await site.run('admin', 'service restart guestbook/db')
  await site.run('ann', 'service restart ledger')
  await site.guestbook.atRest()
  assert.equal(await site.newTasks(), ['guestbook/db', 'shop/ledger'])
  await site.checkWork()
  assert.match(await site.run('ann', 'service logs ledger'), 'sesame\tsesame')
  assert.equal((await site.guestbook.entries()).sort(), sent.sort())
})

test.run()
