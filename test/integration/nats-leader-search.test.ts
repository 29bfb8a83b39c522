/** Clients of a broker that is cut off from others. Real brokers without a route stand for that. */
import { randomUUID } from 'node:crypto'
import { type NatsTransportOptions, natsTransport } from '../../src/adapters/nats/nats.ts'
import { type NatsServer, startNatsServer } from '../../src/adapters/nats/nats-server.ts'
import { connectCluster } from '../../src/cluster/connection.ts'
import type { Connection } from '../../src/runtime/ports.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = suite('NATS leader search')
const subject = 'meseta.leader'
const brokers: NatsServer[] = []
const open: Connection[] = []
const urls = () => brokers.map(({ url }) => url)

test.before.each(async () => {
  brokers.push(await startNatsServer(), await startNatsServer())
})
test.after.each(async () => {
  for (const connection of open.splice(0)) await connection.close()
  for (const broker of brokers.splice(0)) await broker.stop()
})

/** A master that answers while it leads. */
async function masterAt({ url }: NatsServer) {
  const connection = await natsTransport({ servers: [url] }).connect({ name: 'master' })
  open.push(connection)
  const master = { connection, leads: true, asked: 0 }
  connection.subscribe(subject, ({ reply }) => {
    master.asked++
    if (master.leads) connection.publish(reply!, Buffer.from('{}'))
  })
  await connection.flush()
  return master
}

/** An agent that knows both brokers, and what it hears. */
async function agent(): Promise<string[]> {
  const transport = natsTransport({ servers: urls(), leader: { subject, pauseMs: 20 } })
  const connection = await transport.connect({ name: 'agent' })
  open.push(connection)
  const heard: string[] = []
  connection.onStatus(({ type }) => heard.push(type))
  connection.subscribe('ping', () => heard.push('ping'))
  return heard
}

async function askAsCommand(nats_url: string): Promise<unknown> {
  const options = { nats_url, nats_credentials: '', cluster: 'meseta', request_timeout_ms: 10_000 }
  const client = await connectCluster(options)
  open.push(client.connection)
  return client.request(subject, {})
}

test('a node moves once, with its subscriptions, to the broker where a leader answers', async () => {
  const former = await masterAt(brokers[0]!)
  const heard = await agent()
  await former.connection.close()
  const master = await masterAt(brokers[1]!)
  await until(() => master.asked > 5, { what: 'several checks' })
  master.connection.publish('ping', new Uint8Array())
  await until(() => heard.includes('ping'), { what: 'the ping' })
  assert.equal(heard, ['lost', 'disconnected', 'reconnected', 'ping'])
})

test('a node keeps its connection while no master leads', async () => {
  const former = await masterAt(brokers[0]!)
  const heard = await agent()
  const candidate = await masterAt(brokers[1]!)
  candidate.leads = false
  await former.connection.close()
  await until(() => candidate.asked > 1, { what: 'a second search' })
  assert.equal(heard, [])
})

test('a node remembers a broker that was down when it started', async () => {
  const { port } = brokers[1]!
  await brokers[1]!.stop()
  // Several, because each tries the brokers in a random order.
  const all = await Promise.all(Array.from({ length: 8 }, agent))
  brokers[1] = await startNatsServer({ port })
  await masterAt(brokers[1])
  await until(() => all.every((heard) => heard.includes('reconnected')), { what: 'all to move' })
})

test('the first request of a command reaches the leader, whichever broker it tries first', async () => {
  await masterAt(brokers[1]!)
  for (let run = 0; run < 10; run++) assert.equal(await askAsCommand(urls().join()), {})
})

test('a client that starts on a lone broker during an election does not wait a whole pause', async () => {
  const transport = natsTransport({ servers: urls(), search: { subject, pauseMs: 10_000 } })
  // Several, because each tries the brokers in a random order.
  const clients = await Promise.all(
    Array.from({ length: 8 }, () => transport.connect({ name: 'command' })),
  )
  open.push(...clients)
  await masterAt(brokers[1]!)
  const allReach = async () => (await Promise.all(clients.map(reaches))).every(Boolean)
  await until(allReach, { what: 'all to move', timeoutMs: 14_000 })
})

test('a command that knows one broker finds the leader through another that it announces', async () => {
  await masterAt(brokers[1]!)
  const config = `client_advertise: "127.0.0.1:${brokers[1]!.port}"`
  const own = await startNatsServer({ routes: { to: [] } })
  brokers.push(own)
  const to = [`nats-route://127.0.0.1:${own.routePort}`]
  brokers.push(await startNatsServer({ config, routes: { to } }))
  await until(() => askAsCommand(own.url), { what: 'an answer, once the route is up' })
})

test('a login that may not ask for the leader connects, and hears of no refusal', async () => {
  const user = `{ user: u, password: p, permissions: { publish: { deny: "${subject}" } } }`
  const config = `authorization { users: [${user}] }\nno_auth_user: u`
  for (const broker of brokers.splice(0)) {
    await broker.stop()
    brokers.push(await startNatsServer({ config }))
  }
  const heard = await agent()
  await open[0]!.flush()
  assert.equal(heard, [])
})

/** Starts three brokers with routes. Resolves with a function that restarts the first, alone or with its routes. */
async function cluster() {
  for (const broker of brokers.splice(0)) await broker.stop()
  for (let count = 0; count < 3; count++) {
    const to = brokers.map(({ routePort }) => `nats-route://127.0.0.1:${routePort}`)
    brokers.push(await startNatsServer({ routes: { to } }))
  }
  const restart = async (isAlone: boolean) => {
    const [{ port }, { routePort }] = brokers as [NatsServer, NatsServer]
    await brokers[0]!.stop()
    const to = isAlone ? [] : [`nats-route://127.0.0.1:${routePort}`]
    brokers[0] = await startNatsServer({ port, routes: { to } })
  }
  return restart
}

/** The addresses to which a client without a leader moves. */
async function program(options: Partial<NatsTransportOptions>) {
  const transport = natsTransport({
    servers: [brokers[0]!.url],
    search: { pauseMs: 50 },
    ...options,
  })
  const connection = await transport.connect({ name: 'program' })
  open.push(connection)
  const moves: string[] = []
  connection.onStatus((status) => {
    if (status.type === 'lost')
      moves.push(...(/(?<=moving to 127.0.0.1:)\d+/.exec(status.reason) ?? []))
  })
  return { connection, moves }
}

const reaches = (connection: Connection) =>
  new Promise((resolve) => {
    const inbox = `_INBOX.${randomUUID()}`
    connection.subscribe(inbox, ({ noResponders }) => resolve(!noResponders))
    connection.publish(subject, new Uint8Array(), inbox)
    // A reconnect loses the question.
    setTimeout(resolve, 200, false).unref()
  })

test('a program starts on a broker that reaches the majority, whichever it tries first', async () => {
  const restart = await cluster()
  await restart(true)
  await masterAt(brokers[1]!)
  await until(async () => reaches((await program({ servers: [brokers[2]!.url] })).connection), {
    what: 'the route',
  })
  for (let run = 0; run < 10; run++) {
    const { connection } = await program({ servers: urls(), search: {} })
    await connection.flush()
    assert.ok(await reaches(connection))
  }
})

test('a node leaves its own broker only while that is cut off', async () => {
  const restart = await cluster()
  await masterAt(brokers[2]!)
  const own = { ignoreClusterUpdates: true, reconnectWaitMs: 20 }
  const pinned = await program(own)
  const node = await program({ ...own, search: { pauseMs: 50, fallsBack: true } })
  await until(() => reaches(node.connection), { what: 'the routes' })
  await restart(true)
  await until(() => reaches(node.connection), { what: 'the node to move' })
  assert.not.ok(await reaches(pinned.connection))
  await restart(false)
  await until(() => node.moves.at(-1) === String(brokers[0]!.port), { what: 'the node to return' })
  await until(() => reaches(node.connection), { what: 'an answer' })
  assert.equal(pinned.moves, [])
})

test.run()
