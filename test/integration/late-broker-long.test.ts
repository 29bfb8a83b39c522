/** A broker that starts while actors run. The test uses their login in place of a program. */
import { writeFileSync } from 'node:fs'
import { connect, credsAuthenticator } from 'nats'
import { freePorts, patiently, Server } from '../support/servers.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('a late broker')
const slow = { timeoutMs: 600_000 }
const one = new Server('one', await freePorts())
const two = new Server('two', await freePorts())
const connections = []
test.after(async () => {
  await Promise.all(connections.map((each) => each.close()))
  await Promise.all([one.stop(), two.stop()])
})

async function credentialsOfNewTask(role: string): Promise<string> {
  const command = 'cat "$MESETA_NATS_CREDENTIALS" && echo && echo is ready && exec sleep 1000'
  const file = one.host.path(`${role}.json`)
  const node = { command, login: ['actors', 'framework'] }
  writeFileSync(file, JSON.stringify({ role, service: { node } }))
  await one.run(`apply -f ${file}`)
  const printed = async () => {
    const { stdout } = await one.try(`service logs ${role}/node`)
    return stdout.includes('is ready') && stdout.replaceAll(/^\S+ +\| ?/gm, '')
  }
  return until(printed, { what: 'the task', ...patiently })
}

async function logIn({ port }: Server, credentials: string) {
  const connection = await connect({
    servers: `127.0.0.1:${port + 1}`,
    // With the key, a broker would end the connection at each reload.
    authenticator: (nonce) => ({
      ...credsAuthenticator(Buffer.from(credentials))(nonce),
      nkey: undefined,
    }),
    tls: { ca: credentials.slice(credentials.indexOf('-----BEGIN CERTIFICATE')) },
    reconnect: false,
  })
  connections.push(connection)
  return connection
}

test('it reaches an actor that subscribed before it started', slow, async () => {
  const lines = await one.start('init')
  const credentials = await credentialsOfNewTask('shop')
  const actor = await until(() => logIn(one, credentials), { what: 'the login', ...patiently })
  actor.subscribe('greeter', { callback: (_, message) => message.respond('hello') })
  await actor.flush()
  await two.start(`${/join \S+\.server\..*/.exec(lines)?.[0]} --no-agent`)
  const ask = async () => (await (await logIn(two, credentials)).request('greeter')).string()
  assert.is(await until(ask, { what: 'the answer', ...patiently }), 'hello')
})

test.run()
