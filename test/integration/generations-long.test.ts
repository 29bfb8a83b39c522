/** A server is replaced by a restore, joins again, and gets a new address. */
import { copyFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { brokersFileBeside } from '../../protocol/access/task-logins.ts'
import { serverPaths } from '../../protocol/hosts/servers.ts'
import { KnownBrokers } from '../../src/adapters/nats/known-brokers.ts'
import { exchangeNotices } from '../../src/host/files/generations.ts'
import { callServer, listOf } from '../../src/host/files/requests.ts'
import { noticesOf } from '../../src/security/servers/generations.ts'
import { certificateOf, createShared } from '../../src/security/servers/shared-authority.ts'
import { freePorts, patiently, Server } from '../support/servers.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('generations')
const servers: Server[] = []
test.after(() => Promise.all(servers.map((each) => each.stop())))

/** The brokers that a task finds once its own are gone, and its agent has joined this server. */
async function foundInTask(server: Server, ca: string): Promise<string[]> {
  const sandbox = temporaryDirectory('task')
  const gone = `127.0.0.1:${await freePorts()}`
  const known = new KnownBrokers(join(sandbox, 'login.creds'), [gone], () => ca)
  process.env.MESETA_COMMAND = join(sandbox, 'meseta')
  writeFileSync(brokersFileBeside(process.env.MESETA_COMMAND), `tls://127.0.0.1:${server.port + 1}`)
  await known.search().finally(() => delete process.env.MESETA_COMMAND)
  return known.addresses.filter((each) => each !== gone)
}

test('an old server retires only for a restore of its own cluster, and can join it', {
  timeoutMs: 600_000,
}, async () => {
  const old = new Server('old', await freePorts())
  const next = new Server('next', await freePorts())
  servers.push(old, next)
  const scratch = temporaryDirectory('backup')
  const place = { address: '127.0.0.1', port: old.port }
  await old.start('init --no-agent')
  const trust = { ca: certificateOf(old.host.shared) }
  await old.run(`backup save ${join(scratch, 'b')} --unencrypted`)

  const stranger = { ...createShared('meseta', scratch, new Date()), generation: 1 }
  assert.ok(await exchangeNotices(next.host, place, noticesOf(stranger)))
  assert.is((await listOf(next.host, place, trust))?.generation, undefined)

  const restored = await next.start(`init --no-agent --yes --from-backup ${join(scratch, 'b')}`)
  await until(() => old.host.server === undefined, { what: 'the retirement', ...patiently })
  assert.match((await old.try('server ls')).stderr, /old was retired.*\n.*join-token create server/)
  const list = await until(() => listOf(next.host, place, trust), {
    what: 'its list',
    ...patiently,
  })
  assert.match((await old.try('status')).stderr, /old was retired/)
  assert.match((await old.try('doctor')).stdout, /bad +the server old was retired/)
  assert.equal(
    [list.generation, list.servers.map(({ id }) => id)],
    [next.host.shared.generation, ['next']],
  )
  assert.equal(await foundInTask(next, trust.ca), [`127.0.0.1:${next.port + 1}`])
  const call = { path: serverPaths.authority }
  assert.is(await callServer(next.host, place, trust, call).catch(({ code }) => code), 'NOT_FOUND')

  const line = /meseta (join \S+\.server\..*)/.exec(restored)?.[1]
  assert.match(await old.run(`${line}`), /joined the cluster meseta as a server/)
  assert.equal([old.host.server?.port, old.host.file?.agent], [old.port, false])

  await old.run(`init --address 127.0.0.2 --dir ${old.host.directory}`)
  // The command waits only for the copy of its own server.
  const addresses = () => next.host.shared.servers.map(({ address }) => address).join()
  await until(() => addresses() === '127.0.0.1,127.0.0.2', {
    what: 'the new address',
    ...patiently,
  })
})

test('a retired server that leaves revokes an agent login that is newer than the backup', {
  timeoutMs: 600_000,
}, async () => {
  await Promise.all(servers.splice(0).map((each) => each.stop()))
  const old = new Server('old', await freePorts())
  const next = new Server('next', await freePorts())
  servers.push(old, next)
  const file = join(temporaryDirectory('backup'), 'b')
  const lines = await old.start('init --no-agent')
  await old.run(`backup save ${file} --unencrypted`)
  await old.run(`${/meseta (join \S+\.agent\..*)/.exec(lines)?.[1]}`)
  await next.start(`init --no-agent --yes --from-backup ${file}`)
  const isActive = async () => /\bactive/.test(await next.run('agent ls'))
  await until(isActive, { what: 'the agent', ...patiently })
  await until(() => old.host.server === undefined, { what: 'the retirement', ...patiently })

  const login = `${file}.creds`
  copyFileSync(old.host.agentCredentials, login)
  const withCopy = async () => (await next.try(`doctor --nats-credentials ${login}`)).stdout
  assert.match(await withCopy(), /^ok +broker at/m)

  const leave = `host leave --dir ${old.host.directory}`
  assert.match((await old.try(leave)).stderr, 'Example: meseta host leave --yes')
  const { code, stderr } = await old.try(`${leave} --yes`)
  assert.is(code, 0, stderr)
  assert.is(old.host.file, undefined)
  assert.match(await withCopy(), /^bad .*(revoked|authorization)/im)
  assert.is(await next.run('agent ls -o name'), '')
})

test.run()
