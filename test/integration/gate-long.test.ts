/** Nodes from before the previous release never run in one cluster with those of this release. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readdirSync } from 'node:fs'
import { createServer } from 'node:https'
import { join } from 'node:path'
import { metaPath } from '../../actors/agent/disk/paths.ts'
import { encode } from '../../protocol/encoding/codec.ts'
import { serverPaths } from '../../protocol/hosts/servers.ts'
import { GetAgents } from '../../protocol/operator/index.ts'
import { sumKey } from '../../src/adapters/storage/checksummed-store.ts'
import { levelStorage } from '../../src/adapters/storage/level-store.ts'
import { callServer, trustOfServer } from '../../src/host/files/requests.ts'
import { recordName } from '../../src/host/machine/record.ts'
import { oldestNeighbour } from '../../src/version.ts'
import { clusterFor, mesetaCommand, userEnvironment } from '../support/cluster.ts'
import { type Ended, meseta, Running } from '../support/meseta.ts'
import { release } from '../support/released.ts'
import { freePorts, Server } from '../support/servers.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('the gate')
const slow = { timeoutMs: 120_000 }
const soon = { timeoutMs: 60_000 }
const directory = temporaryDirectory('gate')
const old = await release('0.2.0')
const cluster = clusterFor(test, {
  secured: false,
  program: old.command,
  masterFlags: { 'lease-ms': 3000 },
})

const env = () => ({ MESETA_NATS_URL: cluster().natsUrl })
const startLine = (name: string, module: string, ...flags: string[]) => [
  ...['start', '--name', name, module, '--work-dir', join(directory, name)],
  ...flags,
]

function assertRefused({ code, stderr }: Ended, nodes: RegExp): void {
  assert.is(code, 78, stderr)
  assert.match(stderr, nodes)
  assert.match(stderr, `Install Meseta ${oldestNeighbour} on all nodes first`)
}

async function assertStarts(line: readonly string[], variables = {}): Promise<void> {
  const node = new Running(line, { ...env(), ...variables })
  await node.says(/is up/).finally(() => node.child.kill())
  await node.ended
}

/** Runs a node of the old release for as long as `use` runs. */
async function besideOld(line: readonly string[], use: (log: () => string) => Promise<void>) {
  const options = { env: { ...userEnvironment(), ...env() } }
  const node = spawn(process.execPath, [...old.command, ...line], options)
  const ended = once(node, 'close')
  let log = ''
  for (const stream of [node.stdout, node.stderr]) stream.on('data', (text) => (log += text))
  try {
    await until(() => log.includes('is up'), { what: 'the old node', ...soon })
    await use(() => log)
  } finally {
    node.kill('SIGKILL')
    await ended
  }
}

/** Answers as a node of any kind and release does. Returns a function that ends it. */
async function standIn(node: string, kind: string, version: string): Promise<() => void> {
  const { connection, subjects } = cluster().client
  const answer = (subject: string, document: object) =>
    connection.subscribe(subject, ({ reply }) =>
      connection.publish(reply!, encode(document, 'json')),
    )
  const subscriptions = [
    answer('$SRV.PING.meseta', { metadata: { cluster: subjects.cluster, node } }),
    answer(subjects.nodeActors(node), { node, kind, version, actors: [], truncated: 0 }),
  ]
  await connection.flush()
  return () => {
    for (const each of subscriptions) each.close()
  }
}

test('no node starts beside old ones, and none stores anything', slow, async () => {
  const modules = [['master', '--join'], ['scheduler'], ['state']] as const
  for (const [module, ...flags] of modules) {
    const name = `new-${module}`
    assertRefused(await meseta(startLine(name, module, ...flags), env()), /agent-1 .*, master /)
    const entries = readdirSync(join(directory, name), { recursive: true, withFileTypes: true })
    const files = entries.filter((each) => each.isFile()).map((each) => each.name)
    assert.equal(files, [recordName])
  }
})

test(
  'nor does an agent, although it reads its store before it reaches a broker',
  slow,
  async () => {
    assertRefused(await meseta(startLine('new-agent', 'agent'), env()), /agent-1 .*, master /)
    const store = await levelStorage.open(metaPath(join(directory, 'new-agent')))
    assert.equal(await store.range('', `${sumKey}\0`).finally(() => store.close()), [])
  },
)

test('a node that runs as a task is never refused', slow, async () => {
  await assertStarts(['start', 'gateway', '--listen', '127.0.0.1:0'], { MESETA_SERVICE: 'web' })
})

test('all nodes move at once, although the registry lists an old agent', slow, async () => {
  await cluster().replaceAll(mesetaCommand())
  await cluster().agentsActive(1)
})

test(
  'an old agent cannot register, and keeps no node of an upgraded cluster from starting',
  slow,
  async () => {
    await besideOld(startLine('late', 'agent', '--hostname', 'late'), async (log) => {
      const isTold = () => /late runs Meseta 0\.2\.0, .* upgrade it first/.test(log())
      await until(isTold, { what: 'the refusal', ...soon })
      assert.is((await cluster().client.master(GetAgents)).get_agents.agents.length, 1)
      await assertStarts(startLine('s1', 'scheduler'))
      assert.match(
        (await meseta(['doctor'], env())).stdout,
        /bad +these nodes are older .*: late \(/,
      )
      // A gateway and the only master start again, although no master leads.
      await cluster().kill('master')
      await assertStarts(['start', 'gateway', '--listen', '127.0.0.1:0'])
      await cluster().start('master')
      await cluster().agentsActive(1)
    })
  },
)

test('an old master cannot become a member', slow, async () => {
  await besideOld(startLine('m2', 'master', '--no-log-auto-initialize'), async () => {
    const { code, stderr } = await meseta(['log', 'add', 'm2'], env())
    assert.is.not(code, 0)
    assert.match(stderr, /m2 runs an old Meseta, .* upgrade it first/)
  })
})

test('an old framework gets offers, and blocks no node', slow, async () => {
  const offers: unknown[] = []
  const framework = await old.framework.connectScheduler({
    servers: cluster().servers,
    framework: { name: 'old', user: 'root' },
    callbacks: { offers: (some) => void offers.push(...some) },
  })
  try {
    await until(() => offers.length > 0, { what: 'an offer', ...soon })
    await assertStarts(startLine('t1', 'state'))
  } finally {
    await framework.close()
  }
})

test("the previous release and a service's old node block nothing", slow, async () => {
  const ends = [
    await standIn('g1', 'gateway', oldestNeighbour),
    await standIn('shop-0', 'shop', '0.5.0'),
  ]
  await assertStarts(startLine('t1', 'state'))
  const { stdout } = await meseta(['doctor'], env())
  assert.match(stdout, /warn +these nodes of services .*: shop-0 \(0\.5\.0\)\n.*service restart/)
  assert.not.match(stdout, 'these nodes are older')
  for (const end of ends) end()
})

test('hosts and servers refuse each other if one is old', slow, async () => {
  const server = new Server('one', await freePorts())
  const printed = await server.start('init --no-agent')
  const [line = '', token = ''] = /join (\S+\.agent\.\S+) \S+/.exec(printed) ?? []
  const joinAs = (name: string) =>
    meseta([...line.split(' '), '--name', name, '--dir', join(directory, name), '--no-start'])
  const { host, port } = server
  const trust = trustOfServer(host)
  const body = { token, name: 'two', agent: 'new', release: '0.5.0' }
  const call = { method: 'POST', path: serverPaths.join, body } as const
  const refusal = await callServer(host, { address: '127.0.0.1', port }, trust, call).catch(String)
  assert.match(refusal, /two runs Meseta 0\.5\.0, .* upgrade it first/)
  assert.is((await joinAs('two')).code, 0)
  await server.stop()

  // It gives both answers that a host asks for at first.
  const answer = JSON.stringify({ ...host.list, certificate: trust.ca, release: '0.5.0' })
  const oldServer = createServer(trust, (_, response) => response.end(answer))
  await once(oldServer.listen(port, '127.0.0.1'), 'listening')
  try {
    const named = new RegExp(`the server at 127.0.0.1:${port} \\(0.5.0\\)`)
    assertRefused(await new Running(['daemon', '--dir', join(directory, 'two')]).ended, named)
    assert.not(existsSync(join(directory, 'two', 'agent')))
    assertRefused(await joinAs('three'), named)
  } finally {
    oldServer.close()
    oldServer.closeAllConnections()
  }
})

test.run()
