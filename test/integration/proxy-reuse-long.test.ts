/** When the proxy reuses a connection to an instance, and when it must not. */

import { systemClock } from '../../src/adapters/index.ts'
import {
  answerMs,
  answers,
  ask,
  expire,
  head,
  instance,
  lead,
  ok,
  Peer,
  port,
  proxy,
  shortIdleMs,
  withProxy,
} from '../support/raw-proxy.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const test = withProxy(suite('proxy, reused connections'))

/** Sends a GET that opens a connection to the instance, and leaves that idle. */
async function idleConnection(next: () => Promise<Peer>, ...headers: string[]) {
  const client = new Peer(port).send(ask('GET /first'))
  const server = (await next()).send(`${ok('Content-Length: 5', ...headers)}first`)
  await client.gets(/first$/)
  client.received = ''
  server.received = ''
  return { client, server }
}

test('a reused connection passes the same odd answers as a new one', async () => {
  const { next } = await instance()
  const { client, server } = await idleConnection(next)
  const lengths = 'HTTP/1.1 200 OK\r\nContent-Length: 1\r\nContent-Length: 1\r\n\r\n'
  const rows: Array<[method: string, pieces: string[], expected: RegExp]> = [
    ['GET', [`${ok('Content-Length: 2', 'content-length: 2')}ok`], /^HTTP.1.1 200 .*\nok$/s],
    ['GET', ['HTTP/1.1 200 OK\nContent-Length: 2\n\nok'], /^HTTP.1.1 200 OK\r\n.*ok$/s],
    ['GET', [`${head('HTTP/1.1 100 Continue')}${ok('Content-Length: 2')}ok`], /^\S+ 200 .*ok$/s],
    ['GET', [answers.trailers ?? ''], /ok\r\n0\r\nSum: \xff\r\n\r\n$/],
    ['GET', [head('HTTP/1.1 304 Not Modified', 'Content-Length: 9')], /^\S+ 304 .*\r\n\r\n$/s],
    ['HEAD', [ok('Content-Length: 9')], /Content-Length: 9.*\r\n\r\n$/s],
    // A body that looks like a head is not repaired.
    ['GET', [ok(`Content-Length: ${lengths.length}`), lengths], new RegExp(`\n${lengths}$`)],
  ]
  for (const [index, [method, pieces, expected]] of rows.entries()) {
    client.received = ''
    client.send(ask(`${method} /${index}`))
    await server.gets(new RegExp(`${method} /${index} `))
    for (const piece of pieces) {
      server.send(piece)
      await client.gets(/\r\n\r\n/)
    }
    await client.gets(expected)
  }
})

test('what an instance sends on an idle connection reaches no client', async () => {
  const { next } = await instance()
  const { client, server } = await idleConnection(next)
  await server.send(head('HTTP/1.1 408 Request Timeout', 'Content-Length: 0')).all()
  client.send(ask('GET /'))
  ;(await next()).send(ok('Content-Length: 0'))
  assert.match(await client.gets(/\r\n\r\n/), /^HTTP.1.1 200 /)
})

test('a request goes to a new connection if the instance closes the idle one', async () => {
  const { next } = await instance()
  const closings: Array<(server: Peer, client: Peer) => Promise<unknown>> = [
    (server, client) =>
      server
        .end()
        .all()
        .then(() => client.send(ask('GET /again'))),
    async (server, client) => {
      client.send(ask('GET /again'))
      await server.gets(/again/)
      server.socket.resetAndDestroy()
    },
  ]
  for (const close of closings) {
    const { client, server } = await idleConnection(next)
    await close(server, client)
    ;(await next(/again/)).end(ok('Content-Length: 0', 'Connection: close'))
    assert.match(await client.gets(/\r\n\r\n/), /^HTTP.1.1 200 /)
  }
})

test('a connection is closed if the instance would not keep it', async () => {
  const { next } = await instance()
  for (const header of ['Connection: close', 'Keep-Alive: timeout=1'])
    assert.is(await (await idleConnection(next, header)).server.all(), '')
})

const order = (name: string, method = 'POST') =>
  `${ask(`${method} /${name}`, 'Content-Length: 4')}body`

/** Sends a request that must arrive on a new connection, and leaves that open. */
async function onNewConnection(next: (pattern: RegExp) => Promise<Peer>, request: string) {
  const client = new Peer(port).send(request)
  const server = (await next(/body$/)).send(`${ok('Content-Length: 4')}done`)
  await client.gets(/done$/)
  assert.ok(server.received.startsWith(request.split('\r')[0]), server.received)
  return server
}

/** An instance that has kept the connection of a POST, and an idle connection for the next one. */
async function probedInstance() {
  const { next } = await instance()
  const probe = await onNewConnection(next, order('probe'))
  await expire(shortIdleMs)
  await probe.all()
  return { next, server: await onNewConnection(next, order('first')) }
}

test('each POST has its own connection until the instance has kept one open', async () => {
  const { next } = await instance()
  const probe = await onNewConnection(next, order('probe'))
  assert.match((await onNewConnection(next, order('meanwhile'))).received, 'Connection: close')
  await probe.end().all()
  for (const name of ['second', 'third']) await onNewConnection(next, order(name))
})

test('then they share a connection, which the proxy closes after a short idle time', async () => {
  const { server } = await probedInstance()
  for (const request of [order('a'), order('b', 'PUT'), ask('DELETE /c')]) {
    const client = new Peer(port).send(request)
    await server.gets(new RegExp(request.split('\r')[0]))
    server.send(ok('Content-Length: 0'))
    await client.gets(/^HTTP.1.1 200 /)
  }
  await expire(shortIdleMs)
  await server.all()
})

test('a POST is not sent again if its reused connection breaks, and reuse ends', async () => {
  const { next, server } = await probedInstance()
  const client = new Peer(port).send(order('once'))
  await server.gets(/once/)
  server.socket.resetAndDestroy()
  assert.match(await client.all(), /^HTTP.1.1 502 /)
  for (const name of ['second', 'third']) await onNewConnection(next, order(name))
})

test('no request follows a body that the instance may have left unread', async () => {
  const early = `${ask('POST /last', 'Content-Length: 9')}body`
  for (const [request, status] of [
    [order('last'), '403 Forbidden'],
    [order('last'), '303 See Other'],
    [early, '200 OK'],
  ]) {
    const { next, server } = await probedInstance()
    assert.match((await onNewConnection(next, order('odd', 'GET'))).received, 'Connection: close')
    const client = new Peer(port).send(request)
    await server.gets(/last/)
    await server.send(head(`HTTP/1.1 ${status}`, 'Content-Length: 0')).all()
    await client.gets(new RegExp(status))
  }
})

test('connections to an instance that leaves are closed, a busy one after its answer', async () => {
  const { next } = await instance()
  const client = new Peer(port).send(ask('GET /'))
  const busy = await next()
  const { server: idle } = await idleConnection(next)
  lead([])
  await idle.all()
  assert.not.ok(busy.hasEnded)
  await busy.send(`${ok('Content-Length: 4')}late`).all()
  await client.gets(/late$/)
})

test('a route that changes to another port of a task leaves its old connections', async () => {
  const other = await instance()
  const first = await instance()
  const { client, server } = await idleConnection(first.next)
  const targets = proxy.table.get('web')?.targets.map((each) => ({ ...each, port: other.own }))
  lead([], { targets: targets ?? [] })
  client.send(ask('GET /moved'))
  ;(await other.next(/moved/)).end(ok('Content-Length: 0'))
  assert.is(await server.all(), '')
})

test('a reused connection has the same time for its answer', async () => {
  const { next } = await instance()
  const { client, server } = await idleConnection(next)
  client.send(ask('GET /slow'))
  await server.gets(/slow/)
  await expire(answerMs)
  assert.match(await client.all(), /^HTTP.1.1 504 /)
  await server.all()
})

test('a client that does not read holds up the instance, whose connection serves again', async () => {
  const { next } = await instance()
  const { client, server } = await idleConnection(next)
  const length = 40e6
  const counts = () => new Map(proxy.tallies()).get('web')?.of(1).received ?? 0
  const before = counts()
  let arrived = 0
  client.socket.removeAllListeners('data').pause()
  client.send(ask('GET /large'))
  await server.gets(/large/)
  server.send(ok(`Content-Length: ${length}`)).socket.write(Buffer.alloc(length, 'x'))
  // The proxy reads whenever the event loop turns, unless it has stopped.
  for (let turn = 0; turn < 2000; turn++) await new Promise<void>(systemClock.defer)
  assert.ok(counts() - before < length / 2, `the proxy has read ${counts() - before} bytes`)
  client.socket.resume().on('data', (data: Buffer) => {
    arrived += data.length - (arrived === 0 ? data.indexOf('\r\n\r\n') + 4 : 0)
  })
  await until(() => arrived === length, { what: 'the whole body' })
  client.send(ask('GET /next'))
  await server.gets(/next/)
  server.end(ok('Content-Length: 0'))
})

test.run()
