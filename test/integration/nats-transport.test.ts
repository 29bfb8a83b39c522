import { spawn } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { createConnection, createServer, type Server, type Socket } from 'node:net'
import { join } from 'node:path'
import { nkeys } from 'nats'
import { ProtocolHandler } from 'nats/lib/nats-base-client/internal_mod.js'
import { type NatsTransportOptions, natsTransport } from '../../src/adapters/nats/nats.ts'
import { type NatsServerOptions, startNatsServer } from '../../src/adapters/nats/nats-server.ts'
import { type ConnectionStatus, type Delivery, TransportError } from '../../src/runtime/ports.ts'
import { linuxProblem } from '../support/needs.ts'
import { isRunning, pause } from '../support/process.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('NATS transport, beyond the contract')
const bytes = (content: string) => new Uint8Array(Buffer.from(content))
const cleanups: Array<() => unknown> = []
test.after.each(async () => {
  for (const clean of cleanups.splice(0).reverse()) await clean()
})

async function startServer(options: NatsServerOptions = {}) {
  const server = await startNatsServer(options)
  cleanups.push(() => server.kill())
  return server
}

async function connect(url: string, options: Omit<NatsTransportOptions, 'servers'> = {}) {
  const connection = await natsTransport({ servers: url.split(','), ...options }).connect({
    name: 'test',
  })
  cleanups.push(() => connection.close())
  const statuses: ConnectionStatus[] = []
  connection.onStatus((status) => statuses.push(status))
  return { connection, statuses }
}

/** A port on loopback where nobody listens any more. */
async function closedPort(): Promise<number> {
  const server = await listen(createServer())
  const { port } = server.address() as { port: number }
  await new Promise((resolve) => server.close(resolve))
  return port
}

function listen(server: Server): Promise<Server> {
  return new Promise((resolve) => server.listen(0, '127.0.0.1', () => resolve(server)))
}

/** Takes the place of a broker until it has refused so many logins. */
async function refuseLogins(port: number, count: number): Promise<void> {
  let refused = 0
  const server = createServer((socket) => {
    socket.on('error', () => {})
    socket.write('INFO {"max_payload":1048576,"version":"2.9.10"}\r\n')
    socket.once('data', () => {
      refused++
      socket.end("-ERR 'Authorization Violation'\r\n")
    })
  })
  await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve))
  await until(() => refused >= count, { what: `${count} attempts` })
  await new Promise((resolve) => server.close(resolve))
}

/** A user of a key pair: their credentials file, and a configuration that lets nobody else in. */
function newUser() {
  const pair = nkeys.createUser()
  const seed = new TextDecoder().decode(pair.getSeed())
  return {
    config: `authorization { users: [ { nkey: ${pair.getPublicKey()} } ] }`,
    credentials: [
      '-----BEGIN NATS USER JWT-----\nunused\n------END NATS USER JWT------\n',
      `-----BEGIN USER NKEY SEED-----\n${seed}\n------END USER NKEY SEED------\n`,
    ].join('\n'),
  }
}

async function connectFailure(servers: string[], options = {}): Promise<TransportError> {
  const error = await natsTransport({ servers, ...options })
    .connect({ name: 'test' })
    .then(
      () => assert.unreachable(),
      (reason) => reason,
    )
  assert.instance(error, TransportError)
  assert.is(error.code, 'CONNECT_FAILED')
  return error
}

test('a missing broker is named, with advice', async () => {
  const port = await closedPort()
  const error = await connectFailure([`127.0.0.1:${port}`])
  assert.match(error.message, `no NATS server answers at 127.0.0.1:${port}`)
  assert.match(error.message, 'start one')
})

test('a peer that accepts the connection and says nothing is given up', async () => {
  const sockets: Socket[] = []
  const server = await listen(createServer((socket) => sockets.push(socket)))
  cleanups.push(
    () => server.close(),
    () => {
      for (const socket of sockets) socket.destroy()
    },
  )
  const { port } = server.address() as { port: number }
  const error = await connectFailure([`127.0.0.1:${port}`], { attemptTimeoutMs: 50 })
  assert.match(error.message, 'is open, but sends no NATS greeting')
})

/** Takes the place of a broker. `onLogin` decides when to call `admit`. */
async function fakeBroker(
  onConnect: (greet: (urls?: string[]) => void) => void,
  onLogin = (admit: () => void) => admit(),
): Promise<{ readonly address: string; stop(): void }> {
  const sockets: Socket[] = []
  const server = createServer((socket) => {
    sockets.push(socket.on('error', () => {}))
    socket.on('data', (data) => data.includes('PING') && onLogin(() => socket.write('PONG\r\n')))
    onConnect((connect_urls = []) => {
      const info = { max_payload: 1_048_576, version: '2.9.10', connect_urls }
      socket.write(`INFO ${JSON.stringify(info)}\r\n`)
    })
  })
  const { port } = (await listen(server)).address() as { port: number }
  const stop = () => {
    server.close()
    for (const socket of sockets) socket.destroy()
  }
  cleanups.push(stop)
  return { address: `127.0.0.1:${port}`, stop }
}

test('a busy broker gets more time to greet and to log in than an absent one', async () => {
  const late = (act: () => void) => void setTimeout(act, 2200)
  const brokers = await Promise.all([
    fakeBroker((greet) => late(greet)),
    fakeBroker((greet) => greet(), late),
  ])
  for (const { connection } of await Promise.all(brokers.map(({ address }) => connect(address))))
    assert.is(connection.connected, true)
})

test('a client leaves a broker that stalls in the login, and waits for the last one', {
  timeoutMs: 60_000,
}, async () => {
  const delaysMs = [8000, 5500]
  const stall = (admit: () => void) => void setTimeout(admit, delaysMs.shift() ?? 0)
  const brokers = await Promise.all([0, 1].map(() => fakeBroker((greet) => greet(), stall)))
  const { connection } = await connect(brokers.map(({ address }) => address).join(','))
  assert.equal([connection.connected, delaysMs], [true, []])
})

test('a client remembers an announced broker that its own broker has lost', async () => {
  const other = await startServer()
  let announce = (_urls: string[]) => {}
  const first = await fakeBroker((greet) => {
    greet([`127.0.0.1:${other.port}`])
    announce = greet
  })
  const { connection, statuses } = await connect(first.address, { reconnectWaitMs: 10 })
  announce([])
  await connection.flush()
  first.stop()
  await until(() => statuses.at(-1)?.type === 'reconnected', { what: 'the other broker' })
})

test('a login that a reload of the broker interrupts is tried again', async () => {
  const { config, credentials } = newUser()
  const server = await startServer({ config })
  let attempts = 0
  const relay = createServer((client) => {
    const broker = createConnection(server.port, '127.0.0.1')
    for (const socket of [client, broker]) socket.on('error', () => {})
    cleanups.push(() => [client, broker].map((socket) => socket.destroy()))
    broker.pipe(client)
    if (++attempts > 2) client.pipe(broker)
    else client.once('data', () => server.reload(config))
  })
  const { port } = (await listen(relay)).address() as { port: number }
  cleanups.push(() => relay.close())
  const { connection } = await connect(`127.0.0.1:${port}`, { credentials: bytes(credentials) })
  assert.equal([connection.connected, attempts], [true, 3])
  const unknown = { credentials: bytes(newUser().credentials), reconnectWaitMs: 1 }
  const { message } = await connectFailure([`127.0.0.1:${port}`], unknown)
  assert.match(message, 'Authorization Violation')
  assert.is(attempts, 3 + 4)
})

test('a refused password is distinguished from a missing broker, and not retried', async () => {
  const config = 'authorization { user: agent, password: right }'
  const server = await startServer({ config })
  const error = await connectFailure([server.url], {
    user: 'agent',
    pass: 'wrong',
    connectTimeoutMs: 60_000,
  })
  assert.match(error.message, 'check the credentials')
  const { connection } = await connect(server.url, { user: 'agent', pass: 'right' })
  assert.is(connection.connected, true)
})

test('credentials in an address are used, and never appear in a refusal', async () => {
  const named = await startServer({ config: 'authorization { user: agent, password: "a@b%" }' })
  const { connection } = await connect(`nats://agent:a%40b%25@127.0.0.1:${named.port}`)
  assert.is(connection.connected, true)
  const secret = await startServer({ config: 'authorization { token: sesame }' })
  assert.is((await connect(`sesame@127.0.0.1:${secret.port}`)).connection.connected, true)
  const error = await connectFailure([`nats://agent:wrong@127.0.0.1:${named.port}`])
  assert.match(error.message, `nats://127.0.0.1:${named.port}`)
  assert.not.match(error.message, 'wrong@')
})

test('an invalid server address is refused without showing its password', async () => {
  for (const [address, sentence] of [
    ['ws://127.0.0.1:4222', 'is a WebSocket address'],
    ['https://127.0.0.1:4222', 'begins with nats:// or tls://'],
    ['nats://agent:sec', 'write host:port'],
  ] as const) {
    const error = await connectFailure([address], { connectTimeoutMs: 60_000 })
    assert.match(error.message, sentence)
    assert.not.match(error.message, 'sec"')
  }
})

test('a client that is refused for a while logs in again, and reports it once', async () => {
  const config = 'authorization { user: agent, password: right }'
  const server = await startServer({ config })
  const options = { user: 'agent', pass: 'right', reconnectWaitMs: 10 }
  const { connection, statuses } = await connect(server.url, options)
  const found: Delivery[] = []
  connection.subscribe('news', (delivery) => found.push(delivery))
  await connection.flush()
  await server.kill()
  await refuseLogins(server.port, 5)
  await startServer({ port: server.port, config })
  await until(() => connection.connected, { what: 'the return' })
  await connection.flush()
  connection.publish('news', bytes('again'))
  await until(() => found.length === 1, { what: 'the news' })
  // An attempt that meets a broker while it dies or starts has another reason, and its own report.
  const reported = statuses.filter(
    (status) => status.type !== 'lost' || status.reason.includes('Authorization Violation'),
  )
  assert.equal(
    reported.map(({ type }) => type),
    ['disconnected', 'lost', 'reconnected'],
  )
})

test('refused logins leave nothing behind that waits for the reconnection', async () => {
  const server = await startServer()
  await connect(server.url, { reconnectWaitMs: 10 })
  const { dialLoop } = ProtocolHandler.prototype
  cleanups.push(() => Object.assign(ProtocolHandler.prototype, { dialLoop }))
  let waiting = 0
  ProtocolHandler.prototype.dialLoop = function () {
    waiting++
    return dialLoop.call(this)
  }
  await server.kill()
  await refuseLogins(server.port, 5)
  assert.is(waiting, 1)
})

test('renewed credentials are used at the next login', async () => {
  const first = newUser()
  const second = newUser()
  const file = join(temporaryDirectory('credentials'), 'agent.creds')
  writeFileSync(file, first.credentials)
  const server = await startServer({ config: first.config })
  const options = { credentialsFile: file, reconnectWaitMs: 10 }
  const { connection, statuses } = await connect(server.url, options)
  await server.kill()
  await startServer({ port: server.port, config: second.config })
  await until(() => statuses.some(({ type }) => type === 'lost'), { what: 'the refusal' })
  // As one finds it while it is written.
  writeFileSync(file, '')
  writeFileSync(file, second.credentials)
  await until(() => connection.connected, { what: 'the return' })
  await connection.flush()
})

test('connect can wait for a broker that starts later', async () => {
  const port = await closedPort()
  const connecting = connect(`127.0.0.1:${port}`, { connectTimeoutMs: 10_000, reconnectWaitMs: 10 })
  await startServer({ port })
  assert.is((await connecting).connection.connected, true)
})

test('refused permissions are reported, and the connection stays open', async () => {
  const config = `authorization { users: [ { user: agent, password: p, permissions: {
    publish: { deny: "secret.>" }, subscribe: { deny: "secret.>" } } } ] }`
  const server = await startServer({ config })
  const { connection, statuses } = await connect(server.url, { user: 'agent', pass: 'p' })
  connection.publish('secret.plan', bytes(''))
  const subscription = connection.subscribe('secret.>', () => assert.unreachable())
  await until(() => statuses.length === 2, { what: 'both refusals' })
  assert.equal(statuses, [
    { type: 'denied', operation: 'publish', subject: 'secret.plan' },
    { type: 'denied', operation: 'subscribe', subject: 'secret.>' },
  ])
  subscription.close()
  await connection.flush()
  assert.is(connection.connected, true)
})

test('pings reveal a silent broker, and the client reconnects', async () => {
  const server = await startServer()
  const { connection, statuses } = await connect(server.url, {
    pingIntervalMs: 50,
    pingsOutstandingMax: 1,
    attemptTimeoutMs: 200,
    // The first login, too, may need several of these short attempts.
    connectTimeoutMs: 60_000,
    reconnectWaitMs: 10,
  })
  const types = () => statuses.map(({ type }) => type)
  await pause(server.pid)
  try {
    await until(() => types().includes('disconnected'), { what: 'the silence to be noticed' })
    assert.equal(types().slice(0, 2), ['lost', 'disconnected'])
  } finally {
    process.kill(server.pid, 'SIGCONT')
  }
  await until(() => types().includes('reconnected'), { what: 'the return' })
  // With such short pings, the client also leaves a broker that only waits for a processor.
  await until(() => connection.flush().then(() => true), { what: 'an answer of the broker' })
})

test('after a broker has fallen silent, the client tries another one first', async () => {
  const dialled: number[] = []
  const startSilentBroker = async () => {
    const server = createServer((socket) => {
      dialled.push(socket.localPort!)
      socket.on('error', () => undefined)
      socket.write('INFO {"max_payload":1048576,"version":"2.9.10"}\r\n')
      // It confirms only the login.
      socket.once('data', () => socket.write('PONG\r\n'))
    })
    await listen(server)
    cleanups.push(() => server.close())
    return `127.0.0.1:${(server.address() as { port: number }).port}`
  }
  const servers = [await startSilentBroker(), await startSilentBroker()]
  const options = { servers, pingIntervalMs: 50, pingsOutstandingMax: 1, reconnectWaitMs: 1 }
  const connection = await natsTransport(options).connect({ name: 'test' })
  cleanups.push(() => connection.close())
  await until(() => dialled.length >= 2, { what: 'a second attempt' })
  assert.is.not(dialled[1], dialled[0])
})

test('the client leaves a broker that sends nonsense, and connects again', async () => {
  let logins = 0
  const server = createServer((socket) => {
    socket.on('error', () => undefined)
    socket.write('INFO {"max_payload":1048576,"version":"2.9.10"}\r\n')
    socket.on('data', (bytes) => {
      if (!bytes.includes('PING')) return
      socket.write('PONG\r\n')
      if (++logins === 1) setImmediate(() => socket.write('nonsense\r\n'))
    })
  })
  await listen(server)
  const { port } = server.address() as { port: number }
  const { connection, statuses } = await connect(`127.0.0.1:${port}`, { reconnectWaitMs: 10 })
  await until(() => statuses.some(({ type }) => type === 'reconnected'), { what: 'the return' })
  assert.is(statuses[0]?.type, 'disconnected')
  await connection.close()
  server.close()
})

test('the queue of unsent messages is bounded while the broker reads nothing', async () => {
  const server = await startServer()
  const pendingBytesMax = 8 * 1_048_576
  const { connection, statuses } = await connect(server.url, { pendingBytesMax })
  await pause(server.pid)
  try {
    const payload = new Uint8Array(1_048_576)
    for (let index = 0; index < 40; index++) {
      connection.publish('bulk', payload)
      assert.ok(connection.pendingBytes() <= pendingBytesMax + 64)
    }
    assert.equal(
      statuses.map(({ type }) => type),
      ['lost'],
    )
    assert.match(JSON.stringify(statuses), 'wait to be sent')
  } finally {
    process.kill(server.pid, 'SIGCONT')
  }
  await connection.flush()
  assert.is(connection.pendingBytes(), 0)
})

test('the client leaves a frozen broker even with many unsent messages', async () => {
  const server = await startServer()
  const { connection, statuses } = await connect(server.url, {
    pingIntervalMs: 2000,
    pingsOutstandingMax: 1,
  })
  await pause(server.pid)
  try {
    for (let index = 0; index < 20; index++) connection.publish('bulk', new Uint8Array(1_000_000))
    assert.ok(connection.pendingBytes() > 1_000_000)
    await until(() => !connection.connected, { what: 'the broker to be given up' })
    assert.is(connection.pendingBytes(), 0)
  } finally {
    process.kill(server.pid, 'SIGCONT')
  }
  await until(() => statuses.at(-1)?.type === 'reconnected', { what: 'the return' })
})

test('messages published while the broker is away never arrive later', async () => {
  const server = await startServer()
  const { connection, statuses } = await connect(server.url, { reconnectWaitMs: 10 })
  const found: Delivery[] = []
  connection.subscribe('news', (delivery) => found.push(delivery))
  await connection.flush()
  await server.kill()
  await until(() => !connection.connected, { what: 'the loss of the broker' })
  for (let index = 0; index < 100; index++) connection.publish('news', bytes('old'))
  assert.is(connection.pendingBytes(), 0)
  await startServer({ port: server.port, maxPayload: 2_048 })
  await until(() => statuses.at(-1)?.type === 'reconnected', { what: 'the return' })
  connection.publish('news', bytes('new'))
  await until(() => found.length > 0, { what: 'the news' })
  assert.equal(
    found.map(({ data }) => Buffer.from(data).toString()),
    ['new'],
  )
  assert.is(connection.maxPayload, 2_048)
})

test('close does not wait for ever for a silent broker', async () => {
  const server = await startServer()
  const { connection } = await connect(server.url)
  await pause(server.pid)
  try {
    connection.publish('x', bytes(''))
    const flushed = connection.flush().then(
      () => 'taken',
      (error: TransportError) => error.code,
    )
    await connection.close()
    assert.is(await flushed, 'CONNECTION_CLOSED')
  } finally {
    process.kill(server.pid, 'SIGCONT')
  }
})

// Elsewhere there is no way to bind a process to its parent.
const onLinux = test.skipIf(linuxProblem())
onLinux('a server does not outlive the process that started it', async () => {
  const module = join(import.meta.dirname, '../../src/adapters/nats/nats-server.ts')
  const script = `
    const { startNatsServer } = await import(${JSON.stringify(module)})
    const server = await startNatsServer()
    process.stdout.write(String(server.pid) + '\\n')`
  const child = spawn(process.execPath, ['--import', 'tsx', '--input-type=module', '-e', script], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  cleanups.push(() => child.kill('SIGKILL'))
  let output = ''
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    output += chunk
  })
  await until(() => output.includes('\n'), { what: 'the pid of the server' })
  const pid = Number(output)
  process.kill(pid, 0)
  child.kill('SIGKILL')
  await until(() => !isRunning(pid), { what: 'the end of the server' })
})

test.run()
