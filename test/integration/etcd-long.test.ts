/** The etcd of docs/databases.md, as the page has it but for hosts, addresses and ports. */
import { execFile } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { freePort } from '../../src/cli/commands/up/occupied.ts'
import { clusterFor } from '../support/cluster.ts'
import { Running } from '../support/meseta.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('etcd as services')
const [client, peer] = [await freePort(0), await freePort(0)]
const ports = `ports:[${client}-${client}, ${peer}-${peer}]`
const cluster = clusterFor(test, { agents: 3, resources: `cpus:1;mem:512;${ports}` })
const directory = temporaryDirectory('etcd')
const page = readFileSync(resolve(import.meta.dirname, '../../docs/databases.md'), 'utf8')
let node: Running | undefined

function begin(...args: string[]): Running {
  return new Running(args, { MESETA_NATS_URL: cluster().natsUrl })
}

test.before(async () => {
  node = begin('start', 'scheduler', '--work-dir', join(directory, 'scheduler'))
  await node.says(/became the leading scheduler/)
})
test.after(async () => {
  node?.child.kill('SIGTERM')
  await node?.ended
})

interface Member {
  readonly name: string
  readonly agent: string
  readonly address: string
  readonly data: string
}

const a = { name: 'a', agent: 'agent-1', address: '127.0.0.7', data: 'a' }
const b = { name: 'b', agent: 'agent-2', address: '127.0.0.8', data: 'b' }
const c = { name: 'c', agent: 'agent-3', address: '127.0.0.9', data: 'c' }

async function apply(members: readonly Member[], all: readonly Member[], state: string) {
  const documents = [...page.matchAll(/^```toml\n(.*?)^```/gms)].map(([, text]) => text ?? '')
  const text = documents.find((each) => each.startsWith('[service.etcd-a]')) ?? ''
  const peers = all.map(({ name, address }) => `${name}=http://${address}:${peer}`).join(',')
  const changed = members.map(({ name, agent, address, data }) =>
    text
      .replaceAll('etcd-a', `etcd-${name}`)
      .replace('--name a', `--name ${name}`)
      .replace(/^ADDRESS = .*$/m, `ADDRESS = "${address}"`)
      .replace(/^DATA = .*$/m, `DATA = "${join(directory, data)}"`)
      .replace(/^MEMBERS = .*$/m, `MEMBERS = "${peers}"`)
      .replace('STATE = "new"', `STATE = "${state}"`)
      .replace('host7', agent)
      .replaceAll('31379', String(client))
      .replaceAll('31380', String(peer)),
  )
  const path = join(directory, 'etcd.toml')
  writeFileSync(path, changed.join('\n'))
  const { code, stderr } = await begin('apply', '-f', path).ended
  assert.is(code, 0, stderr)
}

/** What a member says, once it answers. */
function ask({ address }: Member, ...args: string[]): Promise<string> {
  const env = { ...process.env, ETCDCTL_API: '3' }
  const words = [`--endpoints=http://${address}:${client}`, ...args]
  return until(async () => (await promisify(execFile)('etcdctl', words, { env })).stdout.trim(), {
    what: `an answer of ${address}`,
    timeoutMs: 120_000,
    intervalMs: 500,
  })
}

const isInstalled = ['/usr/bin/etcd', '/usr/bin/etcdctl'].every((path) => existsSync(path))
if (!isInstalled) process.stderr.write('etcd-server and etcd-client are not installed: not tried\n')
const run = isInstalled ? test : test.skip

run(
  'a lost member is replaced by one elsewhere, with all data',
  { timeoutMs: 300_000 },
  async () => {
    await apply([a, b, c], [a, b, c], 'new')
    assert.is(await ask(a, 'put', 'greeting', 'hello'), 'OK')
    const members = await ask(a, 'member', 'list')
    const lost = members.split('\n').find((line) => line.includes(c.address))
    await ask(a, 'member', 'remove', lost?.split(',')[0] ?? '')
    const next = { ...c, address: '127.0.0.10', data: 'c2' }
    await ask(a, 'member', 'add', 'c', `--peer-urls=http://${next.address}:${peer}`)
    await apply([next], [a, b, next], 'existing')
    assert.is(await ask(next, 'get', 'greeting', '--print-value-only'), 'hello')
  },
)

test.run()
