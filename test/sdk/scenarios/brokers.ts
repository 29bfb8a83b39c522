import { once } from 'node:events'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:https'
import { join } from 'node:path'
import { brokerName } from '../../../protocol/hosts/broker-names.ts'
import { GetFrameworks } from '../../../protocol/operator/index.ts'
import { nkeys } from '../../../src/adapters/nats/nats-keys.ts'
import * as assert from '../../support/assert.ts'
import { freePorts } from '../../support/servers.ts'
import { temporaryDirectory } from '../../support/temp.ts'
import { until } from '../../support/wait.ts'
import {
  broker,
  certificates,
  fails,
  joining,
  masterAt,
  pemOf,
  subscribes,
  tlsConfig,
} from '../brokers.ts'
import { plainCluster, type Sdk, Topic } from '../scenario.ts'

export const topic = new Topic('Brokers')

const routed = { routes: { to: [] } }

topic.scenario(
  'the only broker restarts, and refuses the login for a while',
  'the framework hears at once that it is disconnected, keeps trying, and subscribes again. Its tasks go on',
  async (sdk) => {
    const admitting = (token: string) => `authorization { token: ${token} }`
    const before = await broker(sdk, { config: admitting('right') })
    await masterAt(sdk, before, { token: 'right' })
    const program = await subscribes(sdk, { servers: `right@127.0.0.1:${before.port}` })
    await program.launch({ id: 'one', command: 'sleep 600' })
    await program.status('one', 'TASK_RUNNING')
    await sdk.together(before.kill)
    await program.next('disconnected', {}, 3000)
    const after = await broker(sdk, { port: before.port, config: admitting('other') })
    await until(() => /authorization violation/i.test(program.log), { what: 'the refusal' })
    await sdk.together(() => after.reload(admitting('right')))
    await program.next('subscribed')
    await program.do('framework.kill', { task: 'one' })
    await program.status('one', 'TASK_KILLED')
  },
)

topic.scenario(
  'its broker is lost for good',
  'the framework moves to one that the broker has announced, with the same login',
  async (sdk) => {
    const config = 'authorization { token: right }'
    const second = await broker(sdk, { ...routed, config })
    const first = await broker(sdk, joining(second, { config }))
    await masterAt(sdk, second, { token: 'right' })
    const program = await subscribes(sdk, { servers: `right@127.0.0.1:${first.port}` })
    await sdk.together(first.kill)
    await program.next('subscribed')
  },
)

topic.scenario(
  'its broker hangs, or that host loses power',
  'the framework gives it up after 6 s',
  async (sdk) => {
    const second = await broker(sdk, routed)
    const first = await broker(sdk, joining(second))
    await masterAt(sdk, second)
    const program = await subscribes(sdk, { servers: first.url })
    await sdk.together(() => process.kill(first.pid, 'SIGSTOP'))
    await program.next('subscribed', {}, 12_000)
  },
)

topic.scenario(
  'its broker answers, but is cut off from the leading master',
  'the framework moves to one through which the master answers, within 15 s',
  async (sdk) => {
    const first = await broker(sdk)
    const second = await broker(sdk)
    const cut = await masterAt(sdk, first)
    const program = await subscribes(sdk, { servers: [first.url, second.url] })
    const id = program.events.find(({ event }) => event === 'subscribed')?.id
    await sdk.together(cut)
    await masterAt(sdk, second)
    await program.next('subscribed', {}, 15_000)
    const { frameworks } = (await (await plainCluster()).client.master(GetFrameworks))
      .get_frameworks
    const own = frameworks.find(({ framework_info }) => framework_info.id?.value === id)
    assert.equal(own?.dropped_calls ?? [], [], 'its questions for the leader are not mistakes')
  },
)

topic.scenario(
  'there is no master yet',
  'the framework waits for one. If it is new, it can end at once',
  async (sdk) => {
    const alone = await broker(sdk)
    const waiting = sdk.program()
    const leaving = sdk.program()
    for (const program of [waiting, leaving]) await program.start({ servers: alone.url })
    await leaving.do('framework.teardown')
    assert.is((await leaving.next('ended', {}, 5000)).code, undefined)
    await masterAt(sdk, alone)
    await waiting.next('subscribed')
  },
)

/** A real broker, and a stand-in for the port on which its daemon lists the servers. */
async function server(sdk: Sdk, generation: number, joins?: { readonly port: number }) {
  const { forAddress } = await certificates()
  const self = await sdk.together(async () => {
    const port = await freePorts()
    const made = { address: '127.0.0.1', port, list: {} }
    made.list = { generation, servers: [{ address: made.address, port }] }
    const daemon = createServer(pemOf(forAddress), (_, answer) =>
      answer.end(JSON.stringify(made.list)),
    )
    await once(daemon.listen(port, made.address), 'listening')
    sdk.afterwards(() => daemon.close())
    return made
  })
  const own = await broker(sdk, {
    port: self.port + 1,
    routes: { port: self.port + 2, to: joins ? [`nats://127.0.0.1:${joins.port + 2}`] : [] },
    config: `server_name: "${brokerName(`s${self.port}`, generation)}"\n${tlsConfig(forAddress)}`,
  })
  return Object.assign(self, { broker: own })
}

/** A login as `meseta join` stores it. These brokers do not check it. */
async function login() {
  const { ca } = await certificates()
  const credentials = join(temporaryDirectory('login'), 'ann.creds')
  const block = (name: string, text: string) =>
    `-----BEGIN ${name}-----\n${text}\n------END ${name}------\n\n`
  const seed = Buffer.from(nkeys().createUser().getSeed()).toString()
  const blocks = [block('NATS USER JWT', 'e30.e30.e30'), block('USER NKEY SEED', seed)]
  writeFileSync(credentials, blocks.join('') + readFileSync(ca))
  const file = credentials.replace('.creds', '.servers.json')
  const knows = ({ port }: { readonly port: number }) =>
    existsSync(file) && readFileSync(file, 'utf8').includes(`:${port + 1}"`)
  return { credentials, knows, trust: { tls: { caFile: ca } } }
}

topic.scenario(
  'a cluster of `meseta init` grows, and loses the server that the program was given',
  'the next start finds the others in `NAME.servers.json` beside the login, which both SDKs share',
  async (sdk) => {
    const { credentials, knows, trust } = await login()
    const first = await server(sdk, 0)
    const leave = await masterAt(sdk, first.broker, trust)
    const program = await subscribes(sdk, { servers: first.broker.url, credentials })
    const second = await server(sdk, 0, first)
    await until(() => knows(second), { what: 'the second server to be noted' })
    await program.reset()
    await sdk.together(() => Promise.all([leave(), first.broker.kill()]))
    const logins = await sdk.together((): string[] => [])
    logins.push(credentials)
    await masterAt(sdk, second.broker, trust)
    for (const each of logins)
      await subscribes(sdk, { servers: first.broker.url, credentials: each })
  },
)

topic.scenario(
  'the cluster is restored on other servers',
  'an old server sends the framework there, and it never uses an old broker again',
  async (sdk) => {
    const { credentials, trust } = await login()
    const old = await server(sdk, 0)
    const restored = await server(sdk, 7)
    const leave = await masterAt(sdk, old.broker, trust)
    const program = await subscribes(sdk, { servers: old.broker.url, credentials })
    await sdk.together(() => {
      old.list = restored.list
      return Promise.all([leave(), old.broker.kill()])
    })
    await masterAt(sdk, restored.broker, trust)
    await program.next('subscribed')
    const another = await server(sdk, 0)
    const start = { servers: another.broker.url, credentials }
    await fails(sdk, start, /a restore from a backup has replaced it/)
  },
)
