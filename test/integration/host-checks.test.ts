/** What commands find out about their own host, without a cluster. */
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { checkDaemon } from '../../src/host/doctor/daemon.ts'
import { askDaemon, serveControl } from '../../src/host/files/control.ts'
import { section } from '../../src/security/broker/tokens.ts'
import { meseta, Running } from '../support/meseta.ts'
import { freePorts, patiently, Server } from '../support/servers.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('checks of a host')

test("init sets nothing up if the gateway's port is taken", { timeoutMs: 120_000 }, async () => {
  const server = new Server('one', await freePorts())
  const { host, port } = server
  const other = createServer()
    .listen(port + 3, '127.0.0.1')
    .unref()
  await once(other, 'listening')
  const { stderr } = await server.try(
    `init --dir ${host.directory} --address 127.0.0.1 --port ${port}`,
  )
  other.close()
  assert.match(stderr, `port ${port + 3} is in use`)
  assert.match(stderr, /listen = .* under \[gateway\]/)
  assert.is(host.file, undefined)
})

test('doctor reports an agent that keeps exiting', async () => {
  const { host } = new Server('two', await freePorts())
  assert.equal(await checkDaemon(host), [])
  const waiting = { reason: 'agent-two ended (exit 78)', isLasting: true }
  const close = await serveControl(host, () => ({ pid: process.pid, waiting, restarts: [] }))
  const [finding] = await checkDaemon(host).finally(close)
  assert.is(finding?.level, 'bad')
  assert.match(`${finding?.what} ${finding?.next}`, /exit 78.*daemon\.log/)
})

/** The files of an agent whose only server is down. */
async function loneAgent(name: string) {
  const { host, port } = new Server(name, await freePorts())
  const servers = [{ id: 's', name: 's', address: '127.0.0.1', port }]
  writeFileSync(
    host.path('host.json'),
    JSON.stringify({ name, cluster: 'c', certificate: '', agent: true }),
  )
  writeFileSync(host.path('servers.json'), JSON.stringify({ version: 1, servers }))
  const claims = Buffer.from(JSON.stringify({ name: `agent-${name}` })).toString('base64url')
  writeFileSync(host.agentCredentials, section('NATS USER JWT', `head.${claims}.signature`), {
    mode: 0o600,
  })
  return { host, broker: `nats://127.0.0.1:${port + 1}` }
}

test("doctor measures the disk of the agent's own work_dir", { timeoutMs: 120_000 }, async () => {
  const { host, broker } = await loneAgent('three')
  const directory = temporaryDirectory('work')
  writeFileSync(host.config, `[agent]\nwork_dir = "${directory}"\n`)
  const { stdout } = await meseta([
    'doctor',
    '--nats',
    broker,
    '--nats-credentials',
    host.agentCredentials,
  ])
  assert.match(stdout, `MB free in ${directory}`)
})

test('the daemon has the umask 022, whatever that of the boot script', {
  timeoutMs: 240_000,
}, async () => {
  const { host } = await loneAgent('four')
  const usual = process.umask(0o077)
  const { child, ended } = new Running(['daemon', '--dir', host.directory])
  process.umask(usual)
  try {
    const { pid } = await until(() => askDaemon(host, 'status'), {
      what: 'the daemon',
      ...patiently,
    })
    assert.match(readFileSync(`/proc/${pid}/status`, 'utf8'), /^Umask:\s+0022$/m)
  } finally {
    child.kill('SIGTERM')
    await ended
  }
})

test.run()
