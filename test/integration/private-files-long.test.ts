/** What Meseta stores is its owner's alone, whatever the umask. */
import { chmodSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { levelStorage } from '../../src/adapters/storage/level-store.ts'
import { type Host, Hosts, hostsProblem } from '../support/hosts/index.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('the files that Meseta stores')
const onHost = test.skipIf(hostsProblem())
const slow = { timeoutMs: 600_000 }
const patiently = { timeoutMs: 170_000, intervalMs: 1000 }
const hosts = new Hosts()
test.after(() => hosts.close())

const readme = readFileSync(join(import.meta.dirname, '../../README.md'), 'utf8')
const [, shop = ''] = /`shop\.mjs`:\n\n```js\n(.*?)^```/ms.exec(readme) ?? []
const documents = `
[service.shop]
module = "./shop.mjs"
storage = "100MB"
state_replicas = 1
update = { healthy_after = "1s" }

[service.notes]
command = "echo note >data/note; echo note >note; echo note; exec sleep 999"
storage = "10MB"
net = "bridge"
files = { "shop.mjs" = "./shop.mjs" }
update = { healthy_after = "1s" }
`
/** Everybody can pass and list it, so only Meseta keeps others out. */
const project = '/srv/project'

async function newHost(): Promise<Host> {
  const [host] = (await hosts.add(1)) as [Host]
  await host.makeCommandsPatient()
  await host.run(`mkdir -m 755 ${project}; chmod 755 /root`)
  await host.write(`${project}/shop.mjs`, shop)
  await host.write(`${project}/work.toml`, documents)
  await host.run('touch /run/began')
  return host
}

const inProject = (command: string): string => `umask 022; cd ${project}; ${command}`

/** Services with entities, storage and files, a job, and a framework. */
async function work(host: Host): Promise<void> {
  await until(() => host.run(inProject('meseta service ls && echo')), {
    what: 'the scheduler',
    ...patiently,
  })
  await host.run(inProject('meseta apply -f work.toml'))
  await host.run(inProject('meseta entity create order o-17 --service shop'))
  await host.run(inProject('meseta job run --wait report -- sh -c "echo result | tee result"'))
  await host.run(inProject('meseta run -- sh -c "echo result | tee result"'))
}

/** Nothing in these is stored for a user, and tasks or other programs need them. */
const needed = [
  /\/bin\/meseta$/, // the command of tasks
  /\/bin\/meseta\.brokers$/, // where tasks find the brokers
  /\/names\/configs\/[^/]+$|\/meseta-up[^/]*\/(?:[^/]+\/)?hosts$/, // their resolv.conf and hosts
  /^\/etc\/meseta\/config\.toml$/, // the operator's settings
  /^\/var\/lib\/cni\//, // the addresses that the plugins of CNI note for all their users
]

/** The files that the host has got since it was made, and that a user without rights can read. */
async function readableByOthers(host: Host): Promise<string[]> {
  const changed = '-xdev -type f -cnewer /run/began'
  // The disk has what the host has added to the files of this machine.
  const listed = await host.run(`
    { find /run/disk/files ${changed} -printf '/%P\\0'; find /run /dev/shm ${changed} -print0; } 2>/dev/null |
      setpriv --reuid 4321 --regid 4321 --clear-groups xargs -0 sh -c 'for file; do test -r "$file" && echo "$file"; done; true' sh`)
  const paths = listed.split('\n').filter((path) => !/^$|^\/run\/(?:systemd|log)\//.test(path))
  assert.ok(
    paths.some((path) => needed[0].test(path)),
    'the search finds what is readable',
  )
  return paths.filter((path) => !needed.some((pattern) => pattern.test(path))).sort()
}

onHost(
  'a second user can read nothing of meseta up, nor of nodes that are started by hand',
  slow,
  async () => {
    const host = await newHost()
    host.start(inProject('exec meseta up --agents 1'))
    await work(host)
    host.start(inProject('exec meseta start --name by-hand ./shop.mjs'))
    host.start(inProject('exec meseta start --name s1 state --work-dir state'))
    host.start(inProject('exec meseta start --name a9 agent --work-dir agent'))
    await until(
      () => host.run(inProject('meseta entity create order o-18 --service by-hand && echo')),
      { what: 'the node', ...patiently },
    )
    await until(() => host.run(inProject('meseta store set a b --node s1 && echo')), {
      what: 'the state',
      ...patiently,
    })
    await until(
      () => host.run(inProject('meseta store save shop.state --service shop && ls agent/meta')),
      { what: 'the agent', ...patiently },
    )
    await host.run(inProject('meseta bench offers --agents 10 --duration 1s --runs 1'))
    assert.equal(await readableByOthers(host), [])
  },
)

onHost('a second user can read nothing of meseta init', slow, async () => {
  const host = await newHost()
  await host.run(inProject('meseta init'))
  await work(host)
  await host.run(inProject('meseta backup save cluster.backup --unencrypted'))
  assert.equal(await readableByOthers(host), [])
})

test('a store that others could read is closed when it is opened', async () => {
  const path = temporaryDirectory()
  chmodSync(path, 0o755)
  await (await levelStorage.open(path)).close()
  assert.is(statSync(path).mode & 0o777, 0o700)
})

test.run()
