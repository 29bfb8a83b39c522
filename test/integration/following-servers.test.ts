/** A login of `meseta init` finds the servers after they have changed. */
import { once } from 'node:events'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:https'
import { join } from 'node:path'
import { nkeys } from 'nats'
import { brokerName } from '../../protocol/hosts/broker-names.ts'
import { natsTransport } from '../../src/adapters/nats/nats.ts'
import { startNatsServer } from '../../src/adapters/nats/nats-server.ts'
import { connectionVariables } from '../../src/submit/framework-login.ts'
import { certificateAuthority } from '../support/certificates.ts'
import { freePorts } from '../support/servers.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('a login that follows the servers')
const authority = certificateAuthority(temporaryDirectory('authority'))
const { certFile, keyFile } = authority.issue('IP:127.0.0.1')
const started = []

test.after.each(() => Promise.all(started.splice(0).map((stop) => stop())))

/** A real broker, and a stand-in for the port on which its daemon lists the servers. */
async function server({ generation = 0, joins = undefined, name = undefined } = {}) {
  const port = await freePorts()
  const self = { address: '127.0.0.1', port, url: `tls://127.0.0.1:${port + 1}`, asked: 0 }
  const listener = createServer({ cert: readFileSync(certFile), key: readFileSync(keyFile) })
  listener.on('request', (_, response) => {
    self.asked++
    response.end(JSON.stringify(self.list ?? { generation, version: 1, servers: [self] }))
  })
  await once(listener.listen(port, self.address), 'listening')
  const broker = await startNatsServer({
    port: port + 1,
    routes: { port: port + 2, to: joins ? [`nats://127.0.0.1:${joins.port + 2}`] : [] },
    config: `server_name: "${name ?? brokerName(`s${port}`, generation)}"
      tls { cert_file: "${certFile}", key_file: "${keyFile}" }`,
  })
  started.push(broker.stop, () => listener.close())
  const powerOff = () => Promise.all([broker.kill(), listener.close()])
  const retire = (successor, itsGeneration) => {
    self.list = { generation: itsGeneration, version: 1, servers: [successor] }
    return broker.stop()
  }
  return Object.assign(self, { powerOff, retire })
}

function login() {
  const directory = temporaryDirectory('login')
  const credentialsFile = join(directory, 'ann.creds')
  const seed = Buffer.from(nkeys.createUser().getSeed())
  writeFileSync(
    credentialsFile,
    `-----BEGIN NATS USER JWT-----\ne30.e30.e30\n------END NATS USER JWT------\n
-----BEGIN USER NKEY SEED-----\n${seed}\n------END USER NKEY SEED------\n
${readFileSync(authority.caFile)}`,
  )
  const file = join(directory, 'ann.servers.json')
  /** As a new process would. */
  const connect = async ({ url }, options = {}) => {
    const transport = natsTransport({ servers: [url], credentialsFile, ...options })
    const connection = await transport.connect({ name: 'ann' })
    started.push(() => connection.close())
    return connection
  }
  const knows = ({ port }) => readFileSync(file, 'utf8').includes(`:${port + 1}"`)
  return { connect, knows, file, credentialsFile }
}

const failureOf = (connecting) => connecting.then(assert.unreachable, ({ message }) => message)

test('the next process finds a server that joined while an earlier one was connected', async () => {
  const ann = login()
  const first = await server()
  await ann.connect(first)
  const second = await server({ joins: first })
  await until(() => ann.knows(second), { what: 'the second server to be noted' })
  await first.powerOff()
  assert.ok((await ann.connect(first)).connected)
})

test('an old server sends new and running processes on to the restored cluster', async () => {
  const ann = login()
  const bob = login()
  const old = await server()
  const restored = await server({ generation: 7 })
  await (await ann.connect(old)).close()
  const running = await bob.connect(old)
  await old.retire(restored, 7)
  assert.ok((await ann.connect(old)).connected)
  await until(() => bob.knows(restored) && running.connected, { what: 'bob to reconnect' })
})

test('a login that has seen the restored cluster never uses an old server again', async () => {
  const ann = login()
  const old = await server()
  const restored = await server({ generation: 7 })
  const ofAnEarlierRelease = await server({ name: 'h1' })
  await ann.connect(restored)
  await restored.powerOff()
  for (const each of [old, ofAnEarlierRelease])
    assert.match(await failureOf(ann.connect(each)), /a restore from a backup has replaced it/)
})

test('"framework run" passes on the servers that its login has learned, and no replaced one', async () => {
  const ann = login()
  const old = await server()
  const restored = await server({ generation: 7 })
  const settings = { nats_url: old.url, nats_credentials: ann.credentialsFile, cluster: 'shop' }
  assert.is(connectionVariables(settings, {}).MESETA_NATS_URL, old.url)
  await (await ann.connect(old)).close()
  await old.retire(restored, 7)
  await ann.connect(old)
  assert.equal(connectionVariables({ ...settings, nats_ca: authority.caFile }, {}), {
    MESETA_NATS_URL: restored.url,
    MESETA_CLUSTER: 'shop',
    MESETA_NATS_CA: authority.caFile,
  })
})

test('a greeting alone does not end a generation', async () => {
  const ann = login()
  const real = await server()
  const boasting = await server({ name: brokerName('s', 9) })
  await ann.connect(boasting)
  assert.ok((await ann.connect(real)).connected)
})

test('other addresses in the settings replace those that it remembers', async () => {
  const ann = login()
  const first = await server()
  const other = await server()
  await ann.connect(first)
  await other.powerOff()
  const message = await failureOf(ann.connect(other))
  assert.match(message, /check that the servers run/)
  assert.not.match(message, /start one/)
})

test('brokers that are set up by hand are not followed, and their neighbouring port is left alone', async () => {
  const ann = login()
  const broker = await server({ name: 'b1' })
  await ann.connect(broker)
  await broker.retire(await server(), 0)
  await failureOf(ann.connect(broker))
  assert.equal([existsSync(ann.file), broker.asked], [false, 0])
})

for (const [who, variable, below] of [
  ['a unit', 'STATE_DIRECTORY', ''],
  ['a person', 'XDG_STATE_HOME', 'meseta/logins'],
] as const)
  test(`${who} that cannot write beside a login keeps the servers in a state directory`, async () => {
    const ann = login()
    const first = await server()
    mkdirSync(ann.file)
    const state = temporaryDirectory('state')
    process.env[variable] = state
    try {
      await (await ann.connect(first)).close()
      await first.retire(await server({ generation: 1 }), 1)
      assert.ok((await ann.connect(first)).connected)
      assert.ok(existsSync(join(state, below, 'ann.servers.json')))
    } finally {
      delete process.env[variable]
    }
  })

test.run()
